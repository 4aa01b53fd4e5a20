"""The scripts that run with another host's own Python work with 3.6, the version of SLES 15.

The syntax is always checked. The scripts also run if `python3.6` is in PATH.
"""

from __future__ import annotations

import ast
import io
import json
import shutil
import subprocess
import tarfile
from pathlib import Path

import pytest

from hashell.deploy.host_setup import latency
from hashell.health import probe_script
from hashell.history import collector

SCRIPTS = {
    "collector": Path(collector.__file__).read_text(),
    "probe": Path(probe_script.__file__).read_text(),
    "latency": latency._WATCH.decode(),
    "ansible": (Path(__file__).parents[1] / "contrib/ansible/library/hashell_apply.py").read_text(),
}
#: Modules, attributes and keyword arguments that later versions added, and that these scripts could plausibly use.
NEWER = {
    "annotations", "dataclasses", "zoneinfo", "tomllib", "removeprefix", "removesuffix", "capture_output", "text",
    "fromisoformat", "time_ns", "monotonic_ns", "nullcontext", "missing_ok", "isascii", "cached_property", "cache",
    "Literal", "Final", "Protocol", "TypedDict", "root_dir", "strict", "BadGzipFile",
}  # fmt: skip


@pytest.mark.parametrize("name", SCRIPTS)
def test_a_script_uses_nothing_newer_than_python_3_6(name: str) -> None:
    nodes = list(ast.walk(ast.parse(SCRIPTS[name], feature_version=(3, 6))))
    used = {node.attr for node in nodes if isinstance(node, ast.Attribute)}
    used |= {node.arg for node in nodes if isinstance(node, ast.keyword)}
    used |= {node.name for node in nodes if isinstance(node, ast.alias)}
    used |= {node.module for node in nodes if isinstance(node, ast.ImportFrom)}
    assert not used & NEWER
    evaluated = [node.annotation for node in nodes if isinstance(node, ast.arg)]
    evaluated += [node.returns for node in nodes if isinstance(node, ast.FunctionDef)]
    evaluated += [node.annotation for node in nodes if isinstance(node, ast.AnnAssign) and node.simple]
    assert [ast.unparse(each) for each in evaluated if isinstance(each, ast.Subscript | ast.BinOp)] == []


@pytest.mark.full  # Debian has no Python 3.6, and only `.ci/run --full` installs other interpreters.
def test_python_3_6_collects_logs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYENV_VERSION", "3.6")
    if not shutil.which("python3.6") or subprocess.run(["python3.6", "-V"], capture_output=True).returncode:
        pytest.skip("needs python3.6")
    (tmp_path / "node.log").write_text("gr\u00fc\u00df\n")
    (tmp_path / "pe-input-1.bz2").write_text("input")
    wanted = {"start": 0, "end": 2**33, "inputs": str(tmp_path), "logs": [f"{tmp_path}/*.log"], "files": [], "skip": [],
              "units": ["none"], "programs": ["none"], "syslogs": [], "commands": {"said": ["echo", "x"]}}  # fmt: skip
    words = ["python3.6", "-I", "-", json.dumps(wanted)]
    output = subprocess.run(words, input=SCRIPTS["collector"].encode(), capture_output=True, check=True).stdout
    with tarfile.open(fileobj=io.BytesIO(output.removeprefix(collector.GREETING))) as archive:
        assert archive.getnames() == ["node.log", "pengine/pe-input-1.bz2", "said", "collected.json"]
        assert archive.extractfile("node.log").read().decode() == "gr\u00fc\u00df\n"
