"""A remote node that never answers delays other resources for one round of attempts, whatever the failure options."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.fencing_lease_policy import scheduler_input
from hashell.model.wait_reasons import WaitReason
from hashell.why.dc_waits import add_waits
from hashell.why.explanation import Explanation
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.simulation.remotes import RemoteMachine
from tests.stack.crmd.remote.remotecluster import CONNECTION, DEVICE, SERVICE, cluster, fenced
from tests.stack.crmd.transition.connection_rounds import NOT_FATAL, RECONNECTING, ROUND, find_dc


def _with_meta(name: str, value: str) -> str:
    meta = f'<meta_attributes id="r1-meta"><nvpair id="r1-x" name="{name}" value="{value}"/></meta_attributes>'
    return CONNECTION.replace("<operations>", f"{meta}<operations>")


def _start_without_remote(options: dict[str, str], connection: str = CONNECTION) -> tuple[PerfectWorld, RemoteMachine]:
    """Return a cluster whose DC cannot know what runs on the remote node r1, which is off."""
    world = PerfectWorld(3, listed=True, scheduler=lambda cib, number: decide(cib, number, world.now))
    remote = world.remotes.add("r1")
    remote.alive = False
    world.remotes.boot = lambda node: None  # type: ignore[method-assign]
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    find_dc(world).ctx.remotes.begin()  # as if the configuration predated its election
    # An unseen node would be fenced after the first failure. This one counts as down, like one that was fenced earlier.
    values = {"stonith-enabled": "true", "startup-fencing": "false", **options}
    pairs = "".join(f'<nvpair id="o-{name}" name="{name}" value="{value}"/>' for name, value in values.items())
    properties = f'<crm_config><cluster_property_set id="o">{pairs}</cluster_property_set></crm_config>'
    resources = f"<resources>{DEVICE}{connection}{SERVICE}</resources>"
    world.configure("configuration", f"<configuration>{properties}{resources}</configuration>")
    return world, remote


def _list_attempts(world: PerfectWorld) -> list[str]:
    """Return the host of each failed start that the DC has logged."""
    lines = [line for line in world.hosts[find_dc(world).ctx.node_id].log if "start of r1 failed on " in line]
    return [line.partition("failed on ")[2].split()[0] for line in lines]


def _assert_keeps_running(world: PerfectWorld) -> None:
    """Assert that d never waits for a further attempt. It has no stickiness, so the scheduler may move it."""
    attempts = len(_list_attempts(world))
    for _ in range(3 * ROUND):
        world.run(1)
        world.run_until(lambda: bool(world.holders("d")), 1)
    assert len(_list_attempts(world)) > attempts


@pytest.mark.parametrize(
    ("options", "connection"),
    [(NOT_FATAL, CONNECTION), ({}, _with_meta("failure-timeout", "20s")), ({}, RECONNECTING)],
    ids=["not_fatal", "failure_timeout", "reconnect_interval"],
)
def test_unreachable_node_is_fenced_once_after_every_host_has_tried(options: dict[str, str], connection: str) -> None:
    world, remote = _start_without_remote(options, connection)
    world.run_until(lambda: bool(world.holders("d")), ROUND)
    assert fenced(world) == ["r1"]
    assert sorted(_list_attempts(world)) == ["n1", "n2", "n3"]
    _assert_keeps_running(world)
    assert fenced(world) == ["r1"]
    remote.alive = True
    world.run_until(lambda: "d_monitor_0" in remote.operations, 45)


def test_resources_start_after_one_round_without_fencing() -> None:
    world, remote = _start_without_remote({**NOT_FATAL, "stonith-enabled": "false"})
    world.run_until(lambda: bool(world.holders("d")), ROUND)
    _assert_keeps_running(world)
    remote.alive = True
    world.run_until(lambda: "d_monitor_0" in remote.operations, 15)


def test_resource_with_exclusive_discovery_starts_in_a_later_round_without_fencing() -> None:
    world, _ = _start_without_remote({**NOT_FATAL, "stonith-enabled": "false"})
    world.run(2 * ROUND)
    service = SERVICE.replace('"d', '"e')
    places = "".join(
        f'<rsc_location id="e-{node}" rsc="e" node="{node}" score="0" resource-discovery="exclusive"/>'
        for node in ("r1", "n1")
    )
    sections = f"<resources>{service}</resources><constraints>{places}</constraints>"
    world.configure("configuration", f"<configuration>{sections}</configuration>")
    world.run_until(lambda: bool(world.holders("e")), 2 * ROUND)


def test_node_that_answers_the_last_host_is_not_fenced() -> None:
    world, remote = _start_without_remote(NOT_FATAL)
    world.run(75)
    remote.alive = True
    world.run(ROUND)
    assert remote.links and not fenced(world)


@pytest.mark.parametrize("options", [{}, NOT_FATAL], ids=["default", "not_fatal"])
def test_host_that_reaches_the_node_again_gets_another_attempt(options: dict[str, str]) -> None:
    world, remote = _start_without_remote(options)
    world.run(40)
    (first,) = _list_attempts(world)
    connect = world.remotes._connect

    def connect_through_firewall(host, node, number):
        if host.name == first:
            connect(host, node, number)
        else:
            host.do(lambda core: core.remote_refused(node.name, number, "refused", False, world.now))

    world.remotes._connect = connect_through_firewall  # type: ignore[method-assign]
    remote.alive = True
    world.run(2 * ROUND)
    assert remote.links and not fenced(world)


def test_node_in_maintenance_is_not_fenced_while_its_daemon_is_stopped() -> None:
    world, remote = cluster(connection=RECONNECTING)
    attributes = '<instance_attributes id="m"><nvpair id="mm" name="maintenance" value="true"/></instance_attributes>'
    nodes = f'<nodes><node id="r1" uname="r1" type="remote">{attributes}</node></nodes>'
    world.configure("configuration", f"<configuration>{nodes}</configuration>")
    world.run(10)
    remote.alive = False
    world.remotes.daemon_dies(remote)
    world.run(2 * ROUND)
    remote.alive = True
    world.run(60)
    assert remote.links and "d" in remote.active and not fenced(world)


def test_maintenance_window_that_has_ended_does_not_prevent_the_fencing() -> None:
    world, _ = _start_without_remote(NOT_FATAL)
    rule = '<rule id="r"><date_expression id="past" operation="in_range" start="2001-01-01" end="2001-01-02"/></rule>'
    pair = '<nvpair id="mm" name="maintenance" value="true"/>'
    attributes = f'<instance_attributes id="m">{rule}{pair}</instance_attributes>'
    nodes = f'<nodes><node id="r1" uname="r1" type="remote">{attributes}</node></nodes>'
    world.configure("configuration", f"<configuration>{nodes}</configuration>")
    world.run_until(lambda: bool(world.holders("d")), 2 * ROUND)
    assert fenced(world) == ["r1"]


def test_lease_analysis_does_not_see_the_added_constraints(monkeypatch: pytest.MonkeyPatch) -> None:
    analysed, find_coverage = [], scheduler_input.coverage_of

    def record(cib: etree._Element):
        analysed.append(len(cib.findall("configuration/constraints/*")))
        return find_coverage(cib)

    world, _ = _start_without_remote(NOT_FATAL)
    world.run_until(lambda: bool(world.holders("d")), ROUND)
    monkeypatch.setattr(scheduler_input, "coverage_of", record)
    service = SERVICE.replace('"d', '"e')
    world.configure("configuration", f"<configuration><resources>{service}</resources></configuration>")
    world.run(10)
    assert analysed and not any(analysed)


def test_each_host_gets_the_attempts_of_a_finite_threshold() -> None:
    world, _ = _start_without_remote(NOT_FATAL, _with_meta("migration-threshold", "2"))
    world.run_until(lambda: bool(fenced(world)), 2 * ROUND)
    assert sorted(_list_attempts(world)) == ["n1", "n1", "n2", "n2", "n3", "n3"]


def test_nothing_starts_while_fencing_fails_and_the_attempts_continue() -> None:
    world, remote = _start_without_remote(NOT_FATAL)
    world.fence = lambda by, target, action, done: world.at(1.0, lambda: done(False))  # type: ignore[method-assign]
    world.run(3 * ROUND)
    assert fenced(world) and not world.holders("d")
    remote.alive = True
    world.run_until(lambda: bool(world.holders("d") or remote.active), ROUND)


def test_transition_that_neither_connects_nor_fences_is_discarded(monkeypatch: pytest.MonkeyPatch) -> None:
    """The scheduler ignores a failure that has expired, so the bans alone would drop the remote node's probes."""
    schedule = decide

    def ignore_failures(cib: etree._Element, number: int, epoch: float) -> etree._Element:
        cib = copy_tree(cib)
        for entry in cib.xpath("//lrm_resource[@id='r1']/lrm_rsc_op[@operation='start' and @rc-code='1']"):
            entry.attrib.update({"operation": "stop", "operation_key": "r1_stop_0", "rc-code": "0", "op-status": "0"})
        return schedule(cib, number, epoch)

    monkeypatch.setitem(globals(), "decide", ignore_failures)
    world, _ = _start_without_remote(NOT_FATAL)
    for _ in range(2 * ROUND):
        world.run(1)
        assert not world.holders("d")
    assert len(_list_attempts(world)) > 3 and not fenced(world)


def test_why_names_the_connection_that_a_resource_waits_for() -> None:
    world, _ = _start_without_remote(NOT_FATAL)
    world.run(15)
    waits = find_dc(world).waits()
    assert [(wait.reason, wait.nodes) for wait in waits] == [(WaitReason.REMOTE_CONNECTION, ("r1",))]
    explanation = add_waits(Explanation(resource="d"), world.cib, waits)
    assert [cause.kind for cause in explanation.answers[0].causes] == ["wait-remote-connection"]
