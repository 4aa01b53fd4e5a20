"""An isolated node returns while it is still stopping a resource after losing quorum, in virtual time."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.stack.crmd.executor.local_executor import LocalExecutor
from hashell.stack.crmd.scheduler_client.invocation import Scheduling
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.notices import notices_of
from hashell.why.nodes import explain_node
from hashell.why.resources import explain_resource
from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.node import Node

SLOW = 15.0
DROPOUT_TOLERANCE = 6.0
MONITOR = '<operations><op id="{0}-m" name="monitor" interval="10s"/></operations>'
PRIMITIVE = '<primitive id="{0}" class="ocf" provider="heartbeat" type="{1}">' + MONITOR + "</primitive>"


class WarmScenario(ClusterScenario):
    """The address `ip` goes with a clone of web servers, and `app` follows `db`."""

    def configuration(self) -> tuple[tuple[str, str], ...]:
        clone = f'<clone id="servers">{PRIMITIVE.format("server", "nginx")}</clone>'
        group = f'<group id="shop">{PRIMITIVE.format("db", "Dummy")}{PRIMITIVE.format("app", "Dummy")}</group>'
        beside = '<rsc_colocation id="beside" rsc="ip" with-rsc="servers" score="INFINITY"/>'
        after = '<rsc_order id="after" first="servers" then="ip"/>'
        return (
            *super().configuration(),
            ("resources", f"<resources>{PRIMITIVE.format('ip', 'IPaddr2')}{clone}{group}</resources>"),
            ("constraints", f"<constraints>{beside}{after}</constraints>"),
        )


class Stage:
    """`home` prefers the address and the shop, and cannot be fenced. The DC wins each election that it is in."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *, is_dc: bool) -> None:
        self.scenario = WarmScenario(6, rounds=0, verbose=True)
        self.cluster, self.net = self.scenario.cluster, self.scenario.net
        self.cluster.judge.covered |= {"ip"}
        self.cluster.judge.copied = frozenset({"server"})
        monkeypatch.setattr(Node, "cpu_time", lambda node, _process: (100 - node.id, 0))
        self.scenario.run()
        self.cluster.slow = 0.0
        self.cluster.judge.touch(*self.net.members)
        self.home = self.cluster.nodes[1 if is_dc else 2]
        self.prefer_home("ip", "shop")

    def prefer_home(self, *names: str) -> None:
        for name in names:
            rule = f'<rsc_location id="at-{name}" rsc="{name}" node="{self.home.name}" score="9000"/>'
            self.cluster.configure(1, "constraints", rule)
        self.net.run(8.0)
        assert self.serving() == [self.home]

    def pull_cable(self, slow: str) -> None:
        self.home.machine.takes[slow, "stop"] = SLOW
        self.cluster.power.failing = 1.0
        self.net.partition(tuple(n for n in self.net.members if n != self.home.id))
        self.net.run(DROPOUT_TOLERANCE + 4.0)
        assert self.home.machine.changing.get(slow) == "stop"
        del self.home.machine.takes[slow, "stop"]
        self.net.heal()

    def serving(self) -> list[Node]:
        speakers = [node for node in self.cluster.nodes.values() if node.machine.filter.speaks("ip")]
        return [n for n in speakers if "server" in n.machine.active and n.machine.changing.get("server") != "stop"]

    def down(self, seconds: float) -> float:
        """Return for how long the service is unavailable during the next seconds."""
        return sum(0.05 for _ in range(round(seconds * 20)) if self.net.run(0.05) or not self.serving())

    def told(self, name: str) -> str:
        explain = explain_node if name == self.home.name else explain_resource
        return repr(explain(self.cib(), name))

    def cib(self) -> etree._Element:
        return copy_tree(self.home.processes["cib"].core.document)


@pytest.mark.parametrize("is_dc", [False, True])
def test_address_fails_back_once_its_server_has_restarted(monkeypatch, is_dc: bool) -> None:
    stage = Stage(monkeypatch, is_dc=is_dc)
    stage.pull_cable("server")
    assert stage.down(5.0) == 0
    assert stage.cluster.holders("app") == [stage.home.name], "what has nothing to do with the slow stop waits for it"
    assert stage.down(SLOW) < 0.5
    assert stage.serving() == [stage.home]


@pytest.mark.parametrize("is_dc", [False, True])
def test_the_next_loss_does_not_wait_for_the_stop(monkeypatch, is_dc: bool) -> None:
    stage = Stage(monkeypatch, is_dc=is_dc)
    stage.pull_cable("server")
    stage.net.run(4.0)
    stage.cluster.power.repair()
    (second,) = stage.serving()
    second.power_off()
    assert stage.down(4.0) < 1.0
    assert stage.cluster.judge.fencings[second.name] == 1


@pytest.mark.parametrize("is_dc", [False, True])
def test_dependent_is_not_started_while_its_dependency_is_stopping(monkeypatch, is_dc: bool) -> None:
    stage = Stage(monkeypatch, is_dc=is_dc)
    stage.pull_cable("db")
    assert stage.net.run_until(lambda: bool(stage.cluster.holders("app")), SLOW)
    assert "db" in stage.home.machine.active and "db" not in stage.home.machine.changing


@pytest.mark.parametrize("is_dc", [False, True])
def test_slow_stop_that_finally_fails_gets_its_node_fenced(monkeypatch, is_dc: bool) -> None:
    stage = Stage(monkeypatch, is_dc=is_dc)
    stage.pull_cable("db")
    stage.home.machine.broken["db", "stop"] = 1
    stage.net.run(5.0)
    stage.cluster.power.repair()
    assert stage.home.up and stage.net.run_until(lambda: not stage.home.up, SLOW)


def test_a_stop_whose_result_gets_lost_is_ordered_again(monkeypatch) -> None:
    stage = Stage(monkeypatch, is_dc=False)
    stage.pull_cable("db")
    stage.net.run(5.0)
    with monkeypatch.context() as lost:
        lost.setattr(LocalExecutor, "_write", lambda *_: None)
        stage.net.run(10.0)
    assert not stage.cluster.holders("db")
    assert stage.net.run_until(lambda: bool(stage.cluster.holders("app")), 10.0)


def test_blocked_address_awaiting_its_stop_is_not_shown_as_failed(monkeypatch) -> None:
    stage = Stage(monkeypatch, is_dc=False)
    stage.prefer_home("site")
    stage.pull_cable("web")
    stage.net.run(5.0)
    assert "its expired lease blocks: vip web" in stage.told(stage.home.name)
    assert [notice.node for notice in notices_of(build_board(stage.cib())) if "was isolated" in notice.what] == ["n2"]
    stage.net.run(SLOW)
    assert stage.cluster.holders("web") == [stage.home.name]
    assert not build_board(stage.cib()).failures


@pytest.mark.parametrize("slow", ["server", "db"])
def test_the_stop_is_shown_and_named_as_the_cause(monkeypatch, slow: str) -> None:
    stage = Stage(monkeypatch, is_dc=False)
    stage.pull_cable(slow)
    stage.net.run(3.0)
    stopping = [(view.id, view.nodes) for view in build_board(stage.cib()).resources if view.role == "Stopping"]
    assert stopping == [(slow, ("n2",))]
    told = stage.told("db") if slow == "db" else repr(explain_resource(stage.cib(), "ip", "n2"))
    assert {"db": "db is being stopped on n2", "server": "server is still stopping on n2"}[slow] in told
    assert "configure delete going" not in told


def test_predecessor_of_a_clone_is_not_stopped_before_the_clone(monkeypatch) -> None:
    stage = Stage(monkeypatch, is_dc=False)
    stage.cluster.configure(1, "constraints", '<rsc_order id="below" first="db" then="servers"/>')
    stage.net.run(2.0)
    stage.pull_cable("server")
    stage.net.run(1.0)
    stage.cluster.set_standby(stage.home, True)
    stage.net.run(5.0)
    assert not stage.cluster.settled([1, 2, 3]), "whoever waits for the cluster would go on"
    assert stage.net.run_until(lambda: stage.home.machine.changing.get("db") == "stop", SLOW)
    assert "server" not in stage.home.machine.active


def test_clone_instances_on_other_nodes_are_managed_during_the_stop(monkeypatch) -> None:
    stage = Stage(monkeypatch, is_dc=False)
    stage.pull_cable("server")
    stage.net.run(2.0)
    other = stage.cluster.nodes[3]
    for standby in (True, False):
        stage.cluster.set_standby(other, standby)
        stage.net.run(2.0)
        assert ("server" in other.machine.active) is not standby


def test_failure_stays_recorded_across_a_dc_loss_during_its_stop(monkeypatch) -> None:
    stage = Stage(monkeypatch, is_dc=False)
    machine = stage.home.machine
    machine.takes["db", "stop"], machine.broken["db", "monitor"] = 8.0, 1
    assert stage.net.run_until(lambda: machine.changing.get("db") == "stop", SLOW)
    stage.cluster.nodes[1].power_off()
    stage.net.run(SLOW)
    assert [failure.resource for failure in build_board(stage.cib()).failures] == ["db"]


def test_cloned_group_does_not_start_a_member_after_one_that_is_stopping(monkeypatch) -> None:
    stage = Stage(monkeypatch, is_dc=True)
    stage.cluster.judge.copied |= {"low", "high"}
    members = "".join(PRIMITIVE.format(name, "Dummy") for name in ("low", "high"))
    stage.cluster.configure(1, "resources", f'<clone id="all"><group id="both">{members}</group></clone>')
    stage.net.run(3.0)
    stage.pull_cable("low")
    assert stage.net.run_until(lambda: "high" in stage.home.machine.active, SLOW)
    assert "low" in stage.home.machine.active and "low" not in stage.home.machine.changing


def test_healthy_resource_stays_with_a_restarting_clone_instance(monkeypatch) -> None:
    stage = Stage(monkeypatch, is_dc=False)
    stage.cluster.configure(1, "constraints", '<rsc_colocation id="near" rsc="ip" with-rsc="shop" score="500000"/>')
    machine = stage.home.machine
    machine.takes["server", "stop"], machine.broken["server", "monitor"] = 8.0, 1
    assert stage.net.run_until(lambda: machine.changing.get("server") == "stop", SLOW)
    stage.cluster.nodes[1].power_off()
    assert not stage.net.run_until(lambda: "app" not in machine.active, SLOW)


def test_new_dc_does_not_stop_a_resource_that_is_restarting_after_a_failure(monkeypatch) -> None:
    stage = Stage(monkeypatch, is_dc=False)
    machine = stage.home.machine
    machine.takes["app", "start"] = 5.0
    machine.ends("app")
    assert stage.net.run_until(lambda: machine.changing.get("app") == "start", SLOW)
    stage.cluster.nodes[1].power_off()
    assert not stage.net.run_until(lambda: machine.changing.get("app") == "stop", SLOW)
    assert stage.cluster.holders("app") == [stage.home.name]


@pytest.mark.parametrize("is_dc", [False, True])
def test_colocated_resource_waits_for_the_stop(monkeypatch, is_dc: bool) -> None:
    stage = Stage(monkeypatch, is_dc=is_dc)
    stage.cluster.configure(1, "resources", PRIMITIVE.format("mate", "Dummy"))
    stage.cluster.configure(1, "constraints", '<rsc_colocation id="with" rsc="mate" with-rsc="db" score="INFINITY"/>')
    stage.net.run(3.0)
    stage.pull_cable("db")
    assert not stage.cluster.holders("mate")
    assert stage.net.run_until(lambda: bool(stage.cluster.holders("mate")), SLOW)
    assert stage.home.machine.changing.get("db") != "stop"


def test_dependents_wait_and_fencing_proceeds_without_the_second_scheduler_result(monkeypatch) -> None:
    stage = Stage(monkeypatch, is_dc=False)
    answer = Scheduling.scheduled
    monkeypatch.setattr(
        Scheduling, "scheduled", lambda own, ref, graph, source: answer(own, ref, None if own._first else graph, source)
    )
    stage.pull_cable("db")
    stage.net.run(3.0)
    stage.cluster.power.repair()
    stage.cluster.nodes[3].power_off()
    assert stage.net.run_until(lambda: stage.cluster.judge.fencings["n3"] > 0, 3.0)
    assert stage.home.machine.changing.get("db") == "stop" and not stage.cluster.holders("app")
    assert stage.net.run_until(lambda: bool(stage.cluster.holders("app")), SLOW)
