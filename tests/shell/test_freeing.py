"""The end of a maintenance is asked about where a node is away, by whatever change it comes."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest
from lxml import etree

from hashell.grammar.cib import Cib
from hashell.grammar.edit import roles, values
from hashell.model.diagnostics import HashellError
from hashell.shell.commands.freeing import agree_to_edit
from hashell.shell.session import Session
from hashell.status.simulation.leaving import check_leaves_nothing
from tests.hashellcommand import Hashell
from tests.shell.runningcib import let_run

CONFIGURATION = """
property stonith-enabled=false
primitive web Dummy meta maintenance=true
primitive db Dummy
"""


@pytest.fixture
def cib(hashell: Hashell, cib_file: Path) -> etree._Element:
    assert hashell("-F", "configure", "load", "update", "-", stdin=CONFIGURATION).code == 0
    let_run(cib_file, web="node2", db="node1")
    return etree.parse(cib_file).getroot()


def questions(cib: etree._Element, edit: Callable[[Cib], object]) -> list[str]:
    asked: list[str] = []
    session = SimpleNamespace(has_agreed=False, is_file=False, cib=lambda: Cib(cib), confirm=asked.append)
    agree_to_edit(cast(Session, session), edit)
    return asked


def lose_node2(cib: etree._Element) -> None:
    state = cib.find("status/node_state[@uname='node2']")
    assert state is not None
    state.attrib.update({"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"})


@pytest.mark.parametrize(
    "edit",
    [
        lambda cib: values.delete_parameter(cib, "web", "maintenance", tag="meta_attributes"),
        lambda cib: roles.set_meta(cib, "web", "maintenance", "false", follow=True),
    ],
)
def test_however_it_ends(cib: etree._Element, edit: Callable[[Cib], object]) -> None:
    assert questions(cib, edit) == []
    lose_node2(cib)
    assert [one.partition(",")[0] for one in questions(cib, edit)] == ["web would be started"]


def test_another_change_is_not_asked_about(cib: etree._Element) -> None:
    lose_node2(cib)
    cib.set("have-quorum", "0")
    assert questions(cib, lambda cib: roles.set_target_role(cib, "db", "Stopped", follow=True)) == []


def test_a_node_is_not_forgotten_with_what_would_go_on_running_there(cib: etree._Element) -> None:
    check_leaves_nothing(cib, "node1")
    with pytest.raises(HashellError, match="web would go on running on node2"):
        check_leaves_nothing(cib, "node2")
    lose_node2(cib)
    with pytest.raises(HashellError, match="web may still run there"):
        check_leaves_nothing(cib, "node2")
