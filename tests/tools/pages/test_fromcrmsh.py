"""Every command of crmsh exists, or is refused with a reason."""

from __future__ import annotations

import pytest

from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import Level
from tests.tools.pages.crmsh_commands import COMMANDS


def level_at(path: str) -> Level | None:
    level: Level | None = root_level()
    for name in path.split():
        level = level and level.level(name)
    return level


@pytest.mark.parametrize("path", COMMANDS)
def test_every_command_of_crmsh_is_there_or_refused_with_a_reason(path: str) -> None:
    level = level_at(path)
    if level is None:
        parent, _, name = path.rpartition(" ")
        above = level_at(parent)
        assert above and dict(above.refused).get(name), f"level {path}"
        return
    refused = dict(level.refused)
    missing = [
        name for name in COMMANDS[path].split() if not (refused.get(name) or level.command(name) or level.level(name))
    ]
    assert not missing
    assert not [name for name in refused if level.command(name) or level.level(name)], "refused, and there"
