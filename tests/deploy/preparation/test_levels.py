"""Where a wizard's new fence device goes in the fencing topology."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.client.fencing.devices import read_topology
from hashell.deploy.preparation.levels import plan_levels, write_levels
from hashell.grammar.editable_cib import Cib

AGENTS = {"sbd": "fence_sbd", "dump": "fence_kdump", "outlet-a": "fence_apc", "power-a": "fence_redfish"}
ONLY_A = '<instance_attributes id="{0}-i"><nvpair id="{0}-p" name="pcmk_host_list" value="a"/></instance_attributes>'


def add_device_of_b(**targets):
    primitives = "".join(
        f'<primitive id="{name}" class="stonith" type="{agent}">{ONLY_A.format(name) * name.endswith("-a")}</primitive>'
        for name, agent in AGENTS.items()
    )
    levels = "".join(
        f'<fencing-level id="{key}{at}" {"target-pattern=" + repr(".*") if key == "all" else f"target={key!r}"} '
        f'index="{at}" devices="{devices}"/>'
        for key, text in targets.items()
        for at, devices in enumerate(text.split(), 1)
    )
    sections = f"<resources>{primitives}</resources><fencing-topology>{levels}</fencing-topology>"
    cib = Cib(etree.fromstring(f"<cib><configuration>{sections}</configuration></cib>"))
    before = read_topology(cib).levels_for("a")
    for node, planned in plan_levels(cib, {"a": "power-a", "b": "power-b"}, ["power-b"]).items():
        write_levels(cib, node, planned)
    assert read_topology(cib).levels_for("a") == before
    return " ".join(map(",".join, read_topology(cib).levels_for("b").values()))


@pytest.mark.parametrize(
    ("targets", "expected"),
    [
        ({}, ""),
        ({"b": "sbd"}, "power-b sbd"),
        ({"b": "dump watchdog"}, "dump power-b watchdog"),
        ({"all": "dump"}, "dump power-b"),
        ({"a": "dump power-a sbd"}, "dump power-b sbd"),
        ({"a": "power-a outlet-a watchdog"}, "power-b watchdog"),
        ({"a": "power-a,outlet-a sbd"}, "power-b sbd"),
        ({"a": "outlet-a"}, ""),
    ],
)
def test_new_device_is_used_and_no_level_is_lost(targets, expected):
    assert add_device_of_b(**targets) == expected
