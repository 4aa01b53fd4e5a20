"""Node commands on remote, guest and bundle nodes either work or are refused with an alternative."""

from __future__ import annotations

import pytest

from tests.support.hashellcommand import Hashell

SETUP = """\
primitive web1 ocf:pacemaker:remote params server=192.0.2.21
primitive vm ocf:pacemaker:Dummy meta remote-node=guest1
"""


@pytest.fixture(autouse=True)
def nodes(hashell: Hashell) -> None:
    result = hashell("configure", stdin=SETUP)
    assert result.code == 0, result.err


def test_node_show_gives_the_kind_of_each_node(hashell: Hashell) -> None:
    shown = hashell("node", "show").out
    assert "web1(web1): remote\n" in shown and "guest1(guest1): guest of vm\n" in shown


def test_standby_and_attributes_work(hashell: Hashell) -> None:
    assert hashell("node", "standby", "web1").code == 0
    assert hashell("node", "attribute", "guest1", "set", "rack", "7").code == 0
    assert "standby=on" in hashell("node", "show", "web1").out
    assert hashell("node", "attribute", "guest1", "show", "rack").out.endswith("value=7\n")
    assert hashell("node", "online", "--all").code == 0
    assert "standby" not in hashell("node", "show").out


@pytest.mark.parametrize(
    ("words", "remedy"),
    [
        (["fence", "guest1"], "resource restart vm"),
        (["clearstate", "guest1"], "resource restart vm"),
        (["delete", "guest1"], "resource meta vm delete remote-node"),
        (["delete", "web1"], "cluster remove-remote web1"),
    ],
)
def test_unsupported_node_command_names_the_alternative(hashell: Hashell, words: list[str], remedy: str) -> None:
    result = hashell("node", *words)
    assert result.code != 0 and remedy in result.err
