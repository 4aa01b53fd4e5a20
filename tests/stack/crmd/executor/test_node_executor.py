"""Which agents run on cluster and remote nodes, and with which parameters."""

from __future__ import annotations

import pytest

from hashell.model.cib.document import CallOption
from hashell.model.operation.history import AgentTraits
from hashell.ra.agent_types import AgentId
from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.executor.history import agent_of
from hashell.stack.effects import AskCib, Effect
from tests.simulation.host import ControllerHost
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.stack.crmd.remote.remotecluster import cluster

_CHANGES = ("start", "promote", "demote", "stop", "reload", "reload-agent")
_VIP = '<primitive id="vip" class="ocf" provider="heartbeat" type="Dummy"/>'
_PROMOTED = """<crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/>
</cluster_property_set></crm_config><resources><clone id="c"><meta_attributes id="cm"><nvpair id="cp" name="promotable"
value="true"/></meta_attributes><primitive id="vip" class="ocf" provider="heartbeat" type="Dummy">
<instance_attributes id="i"><nvpair id="p" name="ip" value="10.0.0.1"/></instance_attributes></primitive></clone>
</resources><constraints><rsc_location id="here" rsc="c" role="Promoted" node="n1" score="100"/></constraints>"""


@pytest.fixture
def given(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Record the operations that change a resource, each with the address passed to the agent."""
    found: list[str] = []
    carry_out = ControllerHost._carry_out

    def note(self: ControllerHost, effect: Effect) -> None:
        order = effect.order if isinstance(effect, fx.OnRemote) else effect
        if isinstance(order, fx.ExecuteOperation) and order.operation.action in _CHANGES:
            found.append(f"{order.operation.key} {order.operation.parameters.get('ip', '')}".strip())
        carry_out(self, effect)

    monkeypatch.setattr(ControllerHost, "_carry_out", note)
    return found


@pytest.mark.parametrize("node", ["r1", "n2"])
def test_resource_is_stopped_with_its_start_parameters(given: list[str], node: str) -> None:
    """With the current parameters the agent would look for another address and leave the old one."""
    world, _ = cluster()
    place = f'<constraints><rsc_location id="here" rsc="vip" node="{node}" score="1000"/></constraints>'
    for address in ("10.0.0.1", "10.0.0.2"):
        parameter = f'<instance_attributes id="i"><nvpair id="p" name="ip" value="{address}"/></instance_attributes>'
        vip = f'<primitive id="vip" class="ocf" provider="heartbeat" type="Dummy">{parameter}</primitive>'
        world.configure("configuration", f"<configuration><resources>{vip}</resources>{place}</configuration>")
        world.run(10)
    _delete_vip(world)
    world.run(10)
    assert [each for each in given if each.startswith("vip")] == [
        "vip_start_0 10.0.0.1",
        "vip_stop_0 10.0.0.1",
        "vip_start_0 10.0.0.2",
        "vip_stop_0 10.0.0.2",
    ]


@pytest.mark.parametrize("reload", ["reload", "reload-agent"])
@pytest.mark.parametrize("forgets", [False, True])
def test_changed_parameters_use_the_reload_action_that_the_agent_supports(
    given: list[str], reload: str, forgets: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    traits = AgentTraits(reload, ("pid",))
    monkeypatch.setattr(AgentTraits, "of", classmethod(lambda _cls, _text: traits))
    world = PerfectWorld(1, scheduler=decide)
    world.start(1)
    world.run_until(world.settled, 60)
    for address in ("10.0.0.1", "10.0.0.2"):
        parameter = f'<instance_attributes id="i"><nvpair id="p" name="ip" value="{address}"/></instance_attributes>'
        vip = f'<primitive id="vip" class="ocf" provider="heartbeat" type="Dummy">{parameter}</primitive>'
        options = _PROMOTED.partition("<resources>")[0]
        world.configure("configuration", f"<configuration>{options}<resources>{vip}</resources></configuration>")
        world.run(10)
        if forgets:  # as after it was started anew beside a running executor
            world.hosts[1].core.lrm._traits.clear()
    assert given == ["vip_start_0 10.0.0.1", f"vip_{reload}_0 10.0.0.2"]


def test_a_promoted_resource_that_was_removed_is_demoted_and_stopped_with_its_parameters(given: list[str]) -> None:
    """The scheduler no longer has the parameters, and without them the agent finds nothing to stop."""
    world = PerfectWorld(1, scheduler=decide)
    world.start(1)
    world.run_until(world.settled, 60)
    world.configure("configuration", f"<configuration>{_PROMOTED}</configuration>")
    world.run(10)
    for path in ("//rsc_location[@id='here']", "//clone[@id='c']"):
        world._apply(1, AskCib(-1, "cib_delete", path, None, CallOption.XPATH), None)
    world.run(10)
    assert given == [f"vip_{action}_0 10.0.0.1" for action in ("start", "promote", "demote", "stop")]


def _delete_vip(world: PerfectWorld) -> None:
    for path in ("//rsc_location[@id='here']", "//primitive[@id='vip']"):
        world._apply(1, AskCib(-1, "cib_delete", path, None, CallOption.XPATH), None)


@pytest.fixture
def asked(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Record starts and stops, each with the agent that the executor has registered."""
    found: list[str] = []
    agents: dict[tuple[str, str], AgentId] = {}
    carry_out = ControllerHost._carry_out

    def note(self: ControllerHost, effect: Effect) -> None:
        order = effect.order if isinstance(effect, fx.OnRemote) else effect
        node = effect.node if isinstance(effect, fx.OnRemote) else self.name
        if isinstance(order, fx.RegisterResource):
            agents[node, order.resource] = order.agent
        if isinstance(order, fx.ExecuteOperation) and order.operation.key in ("vip_start_0", "vip_stop_0"):
            found.append(f"{order.operation.action} {agents[node, 'vip']}")
        carry_out(self, effect)

    monkeypatch.setattr(ControllerHost, "_carry_out", note)
    return found


def _configured(world: PerfectWorld, node: str, vip: str) -> None:
    place = f'<constraints><rsc_location id="here" rsc="vip" node="{node}" score="1000"/></constraints>'
    world.configure("configuration", f"<configuration><resources>{vip}</resources>{place}</configuration>")
    world.run(10)


@pytest.mark.parametrize("node", ["r1", "n2"])
@pytest.mark.parametrize(
    ("changed", "name"),
    [
        (_VIP.replace("Dummy", "Other"), "ocf:heartbeat:Other"),
        (_VIP.replace("heartbeat", "pacemaker"), "ocf:pacemaker:Dummy"),
        ('<primitive id="vip" class="systemd" type="vip"/>', "systemd:vip"),
    ],
)
def test_a_resource_is_stopped_by_the_agent_that_started_it(
    asked: list[str], node: str, changed: str, name: str
) -> None:
    """Another agent would find nothing to stop, so both services would run."""
    world, _ = cluster()
    _configured(world, node, _VIP)
    if "provider" not in changed:  # a modification takes no attribute away
        _delete_vip(world)
    _configured(world, node, changed)
    assert asked == ["start ocf:heartbeat:Dummy", "stop ocf:heartbeat:Dummy", f"start {name}"]
    kept = world.cib.xpath("//lrm_resource[@id='vip' and lrm_rsc_op/@operation='start']")
    assert [str(agent_of(each)) for each in kept] == [name]


def test_the_executor_remembers_the_agent_when_the_controller_dies(asked: list[str]) -> None:
    """The next controller probes with the agent that may be running the service, not the configured one."""
    world, _ = cluster()
    _configured(world, "n2", _VIP)
    world.crash(2, machine=False)
    world.configure("resources", f"<resources>{_VIP.replace('Dummy', 'Other')}</resources>")
    world.start(2)
    world.run_until(lambda: len(asked) > 2, 60)
    assert asked == ["start ocf:heartbeat:Dummy", "stop ocf:heartbeat:Dummy", "start ocf:heartbeat:Other"]


def test_current_agent_probes_too_if_the_earlier_agent_finds_nothing() -> None:
    """Its service may already run there, and would otherwise be started on a second node."""
    world, _ = cluster()
    world.hosts[1].core.lrm.state.resource("vip", AgentId("systemd", "", "earlier"), begins=False)
    _configured(world, "n2", _VIP)
    kept = world.cib.xpath("//node_state[@uname='n1']//lrm_resource[@id='vip']")
    assert [str(agent_of(each)) for each in kept] == ["ocf:heartbeat:Dummy"]


def test_failed_notification_blocks_only_the_demotion_that_it_announces(given: list[str]) -> None:
    world = PerfectWorld(1, scheduler=decide)
    world.start(1)
    world.run_until(world.settled, 60)
    world.machines[1].fail["vip", "notify"] = 2
    notifying = _PROMOTED.replace('id="cm">', 'id="cm"><nvpair id="cn" name="notify" value="true"/>')
    world.configure("configuration", f"<configuration>{notifying}</configuration>")
    world.run_until(lambda: "vip_promote_0 10.0.0.1" in given, 60)
    assert "vip_notify_0" in world.hosts[1].operations
    banning = notifying.replace('score="100"', 'score="-INFINITY"')
    world.configure("configuration", f"<configuration>{banning}</configuration>")
    world.run(10)
    assert "vip_demote_0 10.0.0.1" not in given
    world.machines[1].fail.clear()
    world.run_until(lambda: "vip_demote_0 10.0.0.1" in given, 120)
