"""The exit codes and warnings of the commands that validate a CIB."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

_CIB = """<cib validate-with="pacemaker-4.0" epoch="1" admin_epoch="0" num_updates="0"><configuration><crm_config>
<cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1" type="{}"/></nodes><resources {}/><constraints/></configuration><status/></cib>"""
_COMMANDS = ("hashell.cli simulate -R -x FILE", "hashell.cli configure verify", "hashell.agenttools crm_verify -x FILE")


def run(path: Path, command: str, *words: str) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "CIB_file": str(path), "HOME": str(path.parent)}
    arguments = [sys.executable, "-m", *command.replace("FILE", str(path)).split(), *words]
    return subprocess.run(arguments, env=environment, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("command", _COMMANDS)
def test_tolerated_violation_succeeds_with_a_warning(tmp_path: Path, command: str) -> None:
    path = tmp_path / "cib.xml"
    path.write_text(_CIB.format("member", 'colour="red"'))
    result = run(path, command)
    assert result.returncode == 0
    assert [line for line in result.stderr.splitlines() if "warning" in line.lower() and "colour" in line]


@pytest.mark.parametrize("command", _COMMANDS)
def test_refused_violation_fails(tmp_path: Path, command: str) -> None:
    path = tmp_path / "cib.xml"
    path.write_text(_CIB.format("guest", ""))
    result = run(path, command)
    assert result.returncode == 78 and "'guest'" in result.stderr


def test_changes_warn_only_of_the_violations_that_they_add(tmp_path: Path) -> None:
    path = tmp_path / "cib.xml"
    path.write_text(_CIB.format("member", ""))
    added = run(path, "hashell.agenttools cibadmin -M -o resources -X", '<resources colour="red"/>')
    assert added.returncode == 0 and "colour" in added.stderr
    for later in (
        run(path, "hashell.agenttools cibadmin -M -o nodes -X", '<node id="1" description="first"/>'),
        run(path, "hashell.cli configure property batch-limit=5"),
    ):
        assert later.returncode == 0 and "colour" not in later.stderr
