"""What a command may touch, as those are told who ask before they have it carried out."""

from __future__ import annotations

import shlex

import pytest

from hashell.model.shell_command_side_effects import CommandTraits
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_side_effects import classify_command
from hashell.shell.command_table_classes import iter_unique_levels


def meant(command: str) -> CommandTraits:
    return classify_command(shlex.split(command))


@pytest.mark.parametrize(
    "command",
    [
        "node status-attr node1 set load 3",
        "node status-attr node1 delete load",
        "history session delete incident",
        "cluster health --fix",
        "ra validate ocf:pacemaker:Dummy",
        "-f script status",
        "status-quo",
        "up status",
        "",
    ],
)
def test_what_may_change_something_does_not_only_tell(command: str) -> None:
    assert not meant(command).tells


@pytest.mark.parametrize(
    "command", ["status", "st", "why web", "node status", "configure show", "cluster health", "help node fence"]
)
def test_what_only_tells(command: str) -> None:
    assert meant(command).tells and meant(command).is_open


def test_who_may_only_look_chooses_no_files() -> None:
    assert meant("history show /etc/shadow").tells and not meant("history show /etc/shadow").is_open


@pytest.mark.parametrize(
    "command", ["node fence node2", "node fence -y node2", "node stonith node2", "nod fen node2", "cluster kill node2"]
)
def test_what_cannot_be_taken_back_wants_the_name(command: str) -> None:
    assert meant(command).grave and meant(command).subject == "node2"


def test_nothing_is_declared_as_two_things() -> None:
    """`changes` is for what makes a cluster act, and needs one; what is tried on a copy needs none."""
    for path, level in iter_unique_levels(root_level()):
        for command in level.commands:
            name = " ".join((*path, command.name))
            assert not (command.tells and (command.changes or command.edits or command.confirmed)), name
            assert not (command.edits and any(each.completer in ("files", "load") for each in command.args)), name
