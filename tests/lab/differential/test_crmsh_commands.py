"""The list of crmsh's commands, beside which docs/migrate/crmsh.md is held, is what the real crm lists."""

from __future__ import annotations

import re

from tests.lab.harness.peerlab import peerlab
from tests.tools.pages.crmsh_commands import COMMANDS


def test_the_list_is_what_crm_lists() -> None:
    ours = {name for names in COMMANDS.values() for name in names.split()}
    levels = {part for path in COMMANDS for part in path.split()}
    listed = peerlab("tool", "crm", "help").partition("Available commands:")[2]
    theirs = set(re.findall(r"^\t+([\w-]+)/? ", listed, re.MULTILINE))
    assert theirs - ours - levels == {"cd", "help", "ls", "quit", "root"}
    assert ours <= theirs
