"""Many remote nodes that come at once, in a cluster whose scheduler is the policy engine."""

from __future__ import annotations

from types import SimpleNamespace

from lxml import etree

from hashell.stack.crmd.graph.transition import Transition, unpack
from hashell.stack.crmd.transition.remote_batch import RemoteBatch
from hashell.stack.crmd.transition.throttle import Throttle
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.simulation.remotes import RemoteMachine

COUNT = 12
OPTIONS = (
    '<crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/>'
    "</cluster_property_set></crm_config>"
)
SERVICE = '<clone id="all"><primitive id="d" class="ocf" provider="heartbeat" type="Dummy"/></clone>'
CONNECTION = (
    '<primitive id="r{0}" class="ocf" provider="pacemaker" type="remote"><operations>'
    '<op id="r{0}-m" name="monitor" interval="10s" timeout="20s"/><op id="r{0}-b" name="start" interval="0"'
    ' timeout="50s"/></operations></primitive>'
)


def begin(*, dead: int = 0) -> tuple[list[float], list[RemoteMachine], PerfectWorld]:
    """Add all remote nodes at once, the first `dead` unreachable, and record the times of the scheduler runs."""
    decisions: list[float] = []

    def noted(cib: etree._Element, number: int) -> etree._Element:
        decisions.append(world.now)
        return decide(cib, number)

    world = PerfectWorld(3, listed=True, scheduler=noted)
    machines = [world.remotes.add(f"r{number}") for number in range(COUNT)]
    for machine in machines[:dead]:
        machine.alive = False
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    decisions.clear()
    connections = "".join(CONNECTION.format(number) for number in range(COUNT))
    resources = f"<resources>{SERVICE}{connections}</resources>"
    world.configure("configuration", f"<configuration>{OPTIONS}{resources}</configuration>")
    return decisions, machines, world


def test_many_new_remote_nodes_share_few_scheduler_runs() -> None:
    decisions, machines, world = begin()
    world.run_until(lambda: all("d" in machine.active for machine in machines) and world.settled(), 60)
    assert len(decisions) < COUNT / 2


def starts(*nodes: str) -> Transition:
    """Return a graph that connects to remote nodes from n1 and starts a resource on each."""
    synapse = (
        '<synapse id="{0}"><action_set><rsc_op id="{0}" operation="start" on_node="{1}"{2}>'
        '<primitive id="{3}" class="ocf" provider="pacemaker" type="{4}"/></rsc_op></action_set></synapse>'
    )
    text = ""
    for number, node in enumerate(nodes):
        text += synapse.format(2 * number, "n1", "", node, "remote")
        text += synapse.format(2 * number + 1, node, ' router_node="n1"', f"d{number}", "Dummy")
    return unpack(etree.fromstring(f'<transition_graph transition_id="1">{text}</transition_graph>'))


def test_connected_nodes_wait_while_other_connections_make_progress() -> None:
    context = SimpleNamespace(now=0.0, emit=lambda _effect: None)
    newcomers, graph = RemoteBatch(context), starts("r1", "r2", "r3")  # type: ignore[arg-type]
    newcomers.expect(graph)
    assert not newcomers.waiting
    newcomers.came("r1")
    assert newcomers.waiting and not newcomers.complete
    graph.confirm(graph.actions[0])
    assert not newcomers.stuck()
    assert newcomers.stuck(), "nobody has come since"
    graph.confirm(graph.actions[2])
    newcomers.came("R3")
    assert newcomers.complete


def test_single_remote_node_does_not_wait() -> None:
    newcomers = RemoteBatch(SimpleNamespace(now=0.0, emit=lambda _effect: None))  # type: ignore[arg-type]
    newcomers.expect(starts("r1"))
    newcomers.came("r1")
    assert newcomers.complete


def test_remote_actions_do_not_count_against_the_hosts_job_limit() -> None:
    graph, throttle = starts(*(f"r{number}" for number in range(30))), Throttle()
    begun = []
    for synapse in graph.ready(lambda action: throttle.allows(action, graph.charges, 0)):
        graph.execute(synapse.actions[0])
        begun.append(synapse.actions[0].counted_as)
    assert begun.count("") == 30
    assert throttle.job_limit("n1") < begun.count("connection") < 30
