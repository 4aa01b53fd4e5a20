"""A resource that cannot start also blocks the resources that depend on it."""

from __future__ import annotations

from hashell.grammar.diagnostics import CheckWarning, NoNetwork
from hashell.prediction.forecast import node_loss_table
from hashell.tui.draft.draft import Finding
from hashell.tui.draft.unstartable_resources import find_unstartable, with_unstartable_stopped
from tests.grammar.constraint_text.constraints import configured

TEXT = """primitive disk Dummy
primitive vip IPaddr2 params ip=10.1.2.3
primitive web Dummy
primitive cache Dummy
primitive mail Dummy
primitive log Dummy
group site disk vip web
order cache-after-site site cache
colocation mail-with-web 100: mail web
"""


def test_dependents_of_an_unstartable_resource_are_unstartable() -> None:
    found = [
        Finding("vip", NoNetwork(owner="vip", message="no network")),
        Finding("log", CheckWarning(owner="log", message="something else")),
    ]
    reasons = find_unstartable(found, configured(TEXT))
    assert reasons == {"vip": "no network", "web": "it needs vip", "cache": "it needs vip"}


def test_node_loss_table_lists_unstartable_resources_separately() -> None:
    found = [Finding("vip", NoNetwork(owner="vip", message="no network"))]
    text = TEXT + "property stonith-enabled=false\n"
    lines = node_loss_table(with_unstartable_stopped(found, configured(text)))
    assert "nothing else is down" in lines[0] and lines[1] == "Not running even without a loss: cache, vip, web"
    assert not [line for line in lines[2:] if "vip" in line or "web" in line]
