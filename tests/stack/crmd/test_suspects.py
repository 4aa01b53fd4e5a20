"""Without quorum and under `freeze`, only what is known to have run here is restarted."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.crmd.suspects import suspects
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide

OPTIONS = (
    '<crm_config><cluster_property_set id="x"><nvpair id="x-f" name="stonith-enabled" value="false"/>'
    '<nvpair id="x-q" name="no-quorum-policy" value="freeze"/></cluster_property_set></crm_config>'
)
SERVICE = (
    '<resources><primitive id="a" class="ocf" provider="heartbeat" type="Dummy">'
    '<operations><op id="m" name="monitor" interval="10s"/></operations></primitive></resources>'
)


def alone() -> PerfectWorld:
    world = PerfectWorld(3, listed=True, scheduler=decide)
    world.start(1)
    world.run_until(world.settled, 60)
    world.configure("crm_config", OPTIONS)
    return world


def test_a_probe_that_fails_starts_nothing() -> None:
    world = alone()
    world.machines[1].fail["a", "monitor"] = 1
    world.configure("resources", SERVICE)
    world.run(30)
    assert world.hosts[1].operations == ["a_monitor_0", "a_stop_0"] and world.settled()


def test_what_was_found_running_is_restarted() -> None:
    world = alone()
    world.machines[1].active["a"] = None
    world.configure("resources", SERVICE)
    world.run(30)
    world.hosts[1].resource_dies("a")
    world.run(30)
    assert "a_start_0" in world.hosts[1].operations and world.holders("a") == [1]


@pytest.mark.parametrize(
    ("history", "suspected"),
    [("monitor=9 demote=0", True), ("monitor=190", False), ("monitor=1 start=0", False), ("demote=0", False)],
)
def test_what_has_followed_the_probe(history: str, suspected: bool) -> None:
    steps = enumerate((step.split("=") for step in history.split()), 1)
    ops = "".join(f'<lrm_rsc_op operation="{op}" rc-code="{rc}" call-id="{call}"/>' for call, (op, rc) in steps)
    lrm = f'<lrm><lrm_resources><lrm_resource id="a">{ops}</lrm_resource></lrm_resources></lrm>'
    cib = etree.fromstring(f'<cib><status><node_state crmd="1">{lrm}</node_state></status></cib>')
    assert ("a" in suspects(cib)) == suspected


@pytest.mark.parametrize(
    ("tag", "interval", "suspected"), [("clone", 0, True), ("group", 0, False), ("clone", 9, False)]
)
def test_what_runs_beside_it_or_is_monitored_since(tag: str, interval: int, suspected: bool) -> None:
    def state(ops: str) -> str:
        lrm = f'<lrm><lrm_resources><lrm_resource id="a">{ops}</lrm_resource></lrm_resources></lrm>'
        return f'<node_state crmd="1">{lrm}</node_state>'

    well = f'<lrm_rsc_op operation="monitor" rc-code="0" call-id="2" interval="{interval}"/>'
    failed = '<lrm_rsc_op operation="monitor" rc-code="1" call-id="1"/>'
    status = state(failed + well) if interval else state(failed) + state(well)
    resources = f'<configuration><resources><{tag}><primitive id="a"/></{tag}></resources></configuration>'
    assert ("a" in suspects(etree.fromstring(f"<cib>{resources}<status>{status}</status></cib>"))) == suspected


_ONE = '<meta_attributes id="one"><nvpair name="clone-max" value="1"/></meta_attributes>'


@pytest.mark.parametrize(
    ("own", "defaults", "single"),
    [
        (_ONE, "", True),
        ("", _ONE, True),
        ('<meta_attributes id-ref="one"/>', "", True),
        (_ONE.replace("1", "2"), _ONE, False),
    ],
    ids=["its own", "by default", "by reference", "more than the default"],
)
def test_the_only_instance_of_a_clone_belongs_where_it_runs(own: str, defaults: str, single: bool) -> None:
    lrm = '<lrm><lrm_resources><lrm_resource id="a">{}</lrm_resource></lrm_resources></lrm>'
    probes = (lrm.format(f'<lrm_rsc_op operation="monitor" rc-code="{rc}" call-id="1"/>') for rc in (0, 1))
    status = "".join(f'<node_state crmd="1">{each}</node_state>' for each in probes)
    resources = f'<resources><clone>{own}<primitive id="a"/></clone><clone>{_ONE}</clone></resources>'
    configuration = f"<configuration>{resources}<rsc_defaults>{defaults}</rsc_defaults></configuration>"
    cib = f"<cib>{configuration}<status>{status}</status></cib>"
    assert ("a" not in suspects(etree.fromstring(cib))) == single
