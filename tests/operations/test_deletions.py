"""A deletion waits for the probes of every member that may run the resource."""

from __future__ import annotations

import pytest

from hashell.model.text.xml_format import parse
from hashell.operations.deletions import list_unprobed
from tests.stack.pengine.cibs import cib, options, primitive, ran, state


@pytest.mark.parametrize("fencing", ["true", "false"])
@pytest.mark.parametrize(
    ("changes", "is_probed", "unprobed"),
    [
        ({}, False, ["web"]),
        ({"join": "down"}, False, ["web"]),
        ({"join": "pending", "expected": "down"}, False, ["web"]),
        ({"join": "down"}, True, []),
        ({"join": "down", "crmd": "offline", "expected": "down"}, False, []),
    ],
)
def test_a_joining_node_must_probe_before_a_deletion(
    fencing: str, changes: dict[str, str], is_probed: bool, unprobed: list[str]
) -> None:
    stopped = ran("web", "stop")
    states = state(1, stopped) + state(2, stopped * is_probed)
    device = '<primitive id="power" class="stonith" type="fence_ipmilan"/>'
    root = parse(cib(primitive("web") + device, states=states, config=options(stonith_enabled=fencing)))
    root.find("status/node_state[@id='2']").attrib.update(changes)
    assert list_unprobed(root, ["web"]) == unprobed
