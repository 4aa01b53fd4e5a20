"""The equivalents in the migration guides' command tables work.

The commands run on a CIB file. Those that query the ring or would change this host only have to exist, which
test_commands.py checks.
"""

from __future__ import annotations

import re
import shlex
from pathlib import Path

import pytest

from tests.support.hashellcommand import Hashell

DOCS = Path(__file__).resolve().parents[2] / "docs"
PAGES = ("start/alternatives.md", "migrate/pcs.md", "migrate/pacemaker.md")
_ROW = re.compile(r"^\| `(?!hashell).+` \| `hashell (.+?)`(?:, then .*)? \|$", re.MULTILINE)
COMMANDS = sorted({command for page in PAGES for command in _ROW.findall((DOCS / page).read_text(encoding="utf-8"))})
_NOT_HERE = ("corosync ", "cluster ", "monitor", "history ", "simulate -L", "node fence ")


def test_tables_contain_commands() -> None:
    assert len(COMMANDS) > 50


@pytest.mark.parametrize("command", [one for one in COMMANDS if not one.startswith(_NOT_HERE)])
def test_equivalent_command_succeeds_or_needs_a_live_cluster(hashell: Hashell, command: str) -> None:
    for name in ("web", "db", "vm100"):
        assert hashell("configure", "primitive", name, "ocf:pacemaker:Stateful").code == 0
    result = hashell("-F", *shlex.split(command))
    live = "needs a live cluster" in result.err
    assert result.code == 0 or live, result.err
