"""The comparison of hosts with the CIB: with real agents and sockets, and with given answers from the nodes."""

from __future__ import annotations

import os
import socket
from collections.abc import Mapping
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from lxml import etree

from hashell.client.host import Host
from hashell.health import activity, host_checks, node_loss, probe_script
from hashell.health.context import Context, Scope
from hashell.health.requirements import Requirements, is_self_contained
from hashell.health.results import Check, State
from hashell.health.survey import Survey
from hashell.settings import NodeSettings
from tests.health.conftest import Settle
from tests.support.patience import wait_until

NODES = ("node1", "node2", "node3")
ADDRESS = "192.0.2.100"
IP = f"primitive ip IPaddr2 params ip={ADDRESS} op monitor interval=10s\n"
HOME = "location home {} 100: node1\n"
WEB = f"{IP}primitive web systemd:nginx op monitor interval=10s\ngroup site ip web\n{HOME.format('site')}"
APP = f"primitive app ocf:test:app\n{HOME.format('app')}"


def list_problems(context: Context) -> set[tuple[str, str, str]]:
    context.results += activity.check_activity(context)
    return {(each.id, each.node, each.resource) for each in context.results if each.state is State.PROBLEM}


def embed(context: Context, directory: Path, script: str) -> Context:
    """Make the nodes local hosts with a state directory each, and install `script` as ocf:test:app."""
    agent = directory / "resource.d/test/app"
    agent.parent.mkdir(parents=True)
    agent.write_text(f"#!/bin/sh\n{script}\n")
    agent.chmod(0o755)
    settings = {n: NodeSettings(name=n, embedded=True, ocf_root=directory, agent_dir=directory / n) for n in NODES}
    context.is_live, context.settings = True, settings["node1"]
    context.access = {node: Host(node, each, local=True) for node, each in settings.items()}
    return context


def test_agent_finds_where_a_resource_really_runs(settle: Settle, tmp_path: Path) -> None:
    (tmp_path / "node2").touch()
    context = embed(settle(APP), tmp_path, 'test "$1" != monitor || test -e "$HA_RSCTMP" || exit 7')
    assert list_problems(context) == {("activity", "node1", "app"), ("activity", "node2", "app")}


@pytest.mark.parametrize("task", ["migrate_to", "start", "stop"])
def test_resource_with_a_pending_operation_is_not_compared(
    settle: Settle, cib_file: Path, tmp_path: Path, task: str
) -> None:
    connection = settle(APP).connection
    cib = etree.XML(cib_file.read_bytes())
    (entry,) = cib.iterfind("status/node_state[@uname='node1']//lrm_resource[@id='app']/lrm_rsc_op")
    entry.attrib.update({"operation": task, "operation_key": f"app_{task}_0", "op-status": "-1", "rc-code": "193"})
    entry.attrib.update({"call-id": "-1", "migrate_source": "node1", "migrate_target": "node2"})
    entry.set("transition-magic", f"-1:193;{entry.get('transition-key')}")
    cib_file.write_bytes(etree.tostring(cib))
    context = Context(connection, Scope())
    (tmp_path / "node2").touch()
    assert not list_problems(embed(context, tmp_path, 'test "$1" != monitor || test -e "$HA_RSCTMP" || exit 7'))
    assert State.OK not in {check.state for check in context.results}


def test_agent_that_sees_the_whole_host_raises_no_alarm_on_embedded_nodes(settle: Settle, tmp_path: Path) -> None:
    assert not list_problems(embed(settle(APP), tmp_path, "exit 0"))


def test_no_agent_is_run_if_the_scope_excludes_agents(settle: Settle, tmp_path: Path) -> None:
    context = embed(settle(APP), tmp_path, f"touch {tmp_path}/ran")
    context.scope = Scope(agents=False)
    assert not list_problems(context) and not (tmp_path / "ran").exists()


def test_agent_that_is_killed_makes_the_result_unknown(settle: Settle, tmp_path: Path) -> None:
    script = "case $1/$HASHELL_NODE_NAME in monitor/node2) kill -9 $$;; monitor/node1|valid*) ;; *) exit 7;; esac"
    found = activity.check_activity(embed(settle(APP), tmp_path, script))
    (gap,) = (check for check in found if check.id == "activity")
    assert (gap.state, gap.node) == (State.UNKNOWN, "node2") and "app monitor" in gap.message


@pytest.mark.parametrize("failure", ["exit 1", "echo ocf-exit-reason:no daemon; exit 1", "crm_attribute; exit 5"])
def test_probe_that_returns_an_error_does_not_pass(settle: Settle, tmp_path: Path, failure: str) -> None:
    script = f"case $1/$HASHELL_NODE_NAME in monitor/node2) {failure};; monitor/node1|valid*) ;; *) exit 7;; esac"
    found = activity.check_activity(embed(settle(APP), tmp_path, script))
    assert [(check.state, check.node) for check in found if check.id == "activity"] == [(State.UNKNOWN, "node2")]


@pytest.mark.parametrize(
    "cause", ["location never app -inf: node2", "primitive disk Dummy\norder first Mandatory: disk app"]
)
def test_probe_that_is_expected_to_miss_files_neither_passes_nor_fails(settle: Settle, site: Site, cause: str) -> None:
    for node, code in (("node2", 5), ("node3", 7)):
        site.facts[node]["app", "monitor"] = SimpleNamespace(code=code, reason="no file", uses_tools=False)
    found = activity.check_activity(make_live(settle(f"{APP}{cause}")))
    assert {check.state for check in found} == {State.NOTE}


def test_resource_that_cannot_be_observed_does_not_pass(settle: Settle, tmp_path: Path) -> None:
    context = embed(settle("primitive app ocf:test:app\nclone apps app"), tmp_path, "exit 0")
    assert [check.state for check in activity.check_activity(context)] == [State.NOTE]


def test_agent_cannot_change_the_cluster(tmp_path: Path) -> None:
    (tmp_path / "crm_attribute").write_text(f"#!/bin/sh\ntouch {tmp_path}/changed\n")
    (tmp_path / "crm_attribute").chmod(0o755)
    (tmp_path / "agent").write_text('crm_attribute -v 1 && "$HA_SBIN_DIR/crm_attribute" -v 1')
    variables = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "HA_SBIN_DIR": str(tmp_path)}
    result = probe_script.run_agent([["sh", str(tmp_path / "agent")]], "monitor", variables)
    assert (result["code"], result["uses_tools"], (tmp_path / "changed").exists()) == (0, True, False)


def test_hung_agent_is_ended(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(probe_script, "COMMAND_TIMEOUT", 0.05)
    with pytest.raises(OSError):
        probe_script.run(["sleep", "600"])


@pytest.mark.parametrize("leader", ["wait", "trap '' TERM; wait"])
def test_slow_agent_gets_sigterm_and_then_sigkill(monkeypatch: pytest.MonkeyPatch, tmp_path: Path, leader: str) -> None:
    monkeypatch.setattr(probe_script, "COMMAND_TIMEOUT", 0.5)
    monkeypatch.setattr(probe_script, "KILL_DELAY", 0.5)
    child = f'echo $$ >{tmp_path}/pid; trap "touch {tmp_path}/asked" TERM; while :; do sleep 600; done'
    with pytest.raises(TimeoutError):
        probe_script.run(["sh", "-c", f"sh -c '{child}' & {leader}"])
    assert (tmp_path / "asked").exists()
    program = Path("/proc", (tmp_path / "pid").read_text().strip(), "exe")
    wait_until(lambda: not program.exists())


def test_server_that_accepts_nothing_is_told_from_a_closed_port(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(probe_script, "ANSWER_TIMEOUT", 0.2)
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = server.getsockname()
        monkeypatch.setattr(probe_script, "list_listeners", lambda: [{"port": address[1], "queue": 1}])
        assert probe_script.connect(*address, True) == "not accepted"
    assert probe_script.connect(*address) == "refused"


class Site:
    """Answers for three healthy nodes, with the address and nginx on node1. Tests change them."""

    def __init__(self) -> None:
        self.facts: dict[str, dict[Any, Any]] = {
            node: {
                "listeners": [],
                "addresses": [describe_address(node, f"192.0.2.{node[-1]}")],
                "web": unit("inactive"),
            }
            for node in NODES
        }
        self.facts["node1"] |= {"listeners": [listen("0.0.0.0", "nginx")], "web": unit("active")}
        self.facts["node1"]["addresses"].append(describe_address("node1", ADDRESS))
        self.network: dict[tuple[str, str], Any] = {}  #: by function and target address
        self.asked: list[Any] = []

    def ask(self, tasks: Mapping[str, Mapping[Any, Any]]) -> dict[str, dict[Any, Any]]:
        self.asked += [key for node in tasks for key in tasks[node]]
        return {node: {key: self._answer(node, key) for key in tasks[node]} for node in tasks}

    def _answer(self, node: str, key: Any) -> Any:
        if key[0] == "resolve":
            return self.network.get(("resolve", key[3]), ["mac-node1"])
        if key[0] == "connect":
            return self.network.get(("local" if key[-1] is True else "connect", key[1]), "open")
        return self.facts[node].get(key, False)


def describe_address(node: str, ip: str, name: str = "eth0") -> SimpleNamespace:
    return SimpleNamespace(name=name, mac=f"mac-{node}" * (name != "lo"), is_up=True, ip=ip, cidr=f"{ip}/24")


def listen(host: str, program: str, port: int = 80) -> SimpleNamespace:
    return SimpleNamespace(port=port, host=host, program=program, marks=[f"{program}.service"])


def unit(state: str) -> SimpleNamespace:
    return SimpleNamespace(output=f"ActiveState={state}")


@pytest.fixture
def site(monkeypatch: pytest.MonkeyPatch) -> Site:
    made = Site()
    monkeypatch.setattr(Survey, "ask", lambda _, tasks: made.ask(tasks))
    return made


def make_live(context: Context) -> Context:
    context.is_live, context.results = True, []
    context.access = {node: Host(node, context.settings) for node in NODES}
    return context


def test_network_answers_are_problems_only_if_the_nodes_differ(settle: Settle, site: Site) -> None:
    context, own = settle(WEB), [f"192.0.2.{number}" for number in (1, 2, 3)]
    cases: list[tuple[dict[tuple[str, str], Any], set[tuple[str, str, str]]]] = [
        ({}, set()),
        ({("resolve", ADDRESS): ["mac-node1", "stranger"]}, {("addresses", "node1", "ip")}),
        ({("resolve", ADDRESS): []}, {("addresses", "node1", "ip")}),
        ({("resolve", each): ["cloud"] for each in (ADDRESS, *own)} | {("connect", ADDRESS): "blocked"}, set()),
        ({("local", ADDRESS): "not accepted"}, {("services", "node1", "web")}),
        ({("connect", ADDRESS): "blocked"}, {("services", "node1", "web")}),
        ({("connect", each): "blocked" for each in (ADDRESS, *own)}, set()),
        ({("connect", own[1]): "blocked"}, {("target", "node2", "web")}),
    ]
    for site.network, expected in cases:
        assert list_problems(make_live(context)) == expected, site.network
    site.network = {("connect", ADDRESS): "refused"}  # peers that have the address connect to themselves
    for node in NODES[1:]:
        site.facts[node]["addresses"].append(describe_address(node, ADDRESS))
    assert {id for id, _, _ in list_problems(make_live(context))} == {"activity"}


def test_host_facts_are_compared_with_the_cib(settle: Settle, site: Site) -> None:
    context, local, here = settle(WEB), listen("127.0.0.1", "nginx"), site.facts["node2"]["addresses"]
    for node, key, value, expected in [
        ("node2", "web", unit("active"), {("activity", "node2", "web")}),
        ("node1", "web", unit("failed"), {("activity", "node1", "web")}),
        ("node2", "addresses", [*here, describe_address("node2", ADDRESS)], {("activity", "node2", "ip")}),
        ("node2", "addresses", [*here, describe_address("node2", ADDRESS, "lo")], set()),
        ("node1", "listeners", [local], {("services", "node1", "web")}),
        ("node1", "listeners", [local, listen("*", "haproxy", 443)], set()),
        ("node2", "listeners", [listen("*", "apache2")], {("target", "node2", "web")}),
        ("node2", "listeners", [listen("*", "systemd")], set()),
    ]:
        before, site.facts[node][key] = site.facts[node][key], value
        assert list_problems(make_live(context)) == expected, value
        site.facts[node][key] = before


def test_server_of_a_unit_is_not_taken_for_that_of_an_agent(settle: Settle, site: Site) -> None:
    site.facts["node2"]["listeners"] = [listen("*", "nginx")]
    context = settle(f"primitive shop ocf:heartbeat:nginx\n{HOME.format('shop')}")
    assert not list_problems(make_live(context))
    site.facts["node1"]["listeners"][0].marks = ["hashelld.service"]
    assert list_problems(make_live(context)) == {("target", "node2", "shop")}


@pytest.mark.parametrize(
    ("constraint", "other_port", "is_problem"),
    [
        ("order o Mandatory: ip web", 8080, True),
        ("order o Mandatory: ip web", 80, False),
        ("", 22, True),
        ("", 8080, False),
        ("colocation c -inf: web ip", 22, False),
        ("primitive dns Dummy\ncolocation c inf: dns ip\norder o Mandatory: ip web", 22, False),
    ],
)
def test_address_without_its_server_is_a_problem(
    settle: Settle, site: Site, constraint: str, other_port: int, is_problem: bool
) -> None:
    away = "primitive web systemd:nginx\nlocation away web 100: node2\n"
    context = make_live(settle(f"{IP}{away}{HOME.format('ip')}{constraint}"))
    site.facts["node2"] |= {"listeners": [listen("0.0.0.0", "nginx")], "web": unit("active")}
    site.facts["node1"] |= {"listeners": [listen("*", "systemd", other_port)], "web": unit("inactive")}
    assert list_problems(context) == ({("services", "node2", "web")} if is_problem else set())
    assert all(context.adviser.assess(each.command, "web") == "" for each in context.results if each.id == "services")


def test_mysql_gets_no_connection(settle: Settle, site: Site) -> None:
    site.facts["node1"]["listeners"] = [listen("*", "nginx", 3306)]
    assert not list_problems(make_live(settle(WEB)))
    assert not [key for key in site.asked if key[0] == "connect"]


def test_finding_is_withheld_if_the_cluster_acted_meanwhile(settle: Settle, site: Site) -> None:
    context = make_live(settle(WEB))
    site.facts["node2"]["web"] = unit("active")
    settle("location other site inf: node2")
    assert [check.state for check in activity.check_activity(context)] == [State.UNKNOWN]


@pytest.mark.parametrize(
    ("first", "curable", "lasting"),
    [
        ("ip", f"cannot bind to {ADDRESS}", "no licence"),
        ("disk", "/srv/app is missing", "Setup problem: couldn't find command: appd"),
    ],
)
def test_validation_counts_unless_another_resource_may_cure_it(
    settle: Settle, site: Site, first: str, curable: str, lasting: str
) -> None:
    members = f"{IP if first == 'ip' else 'primitive disk Dummy'}\nprimitive app ocf:test:app\n"
    for node, reason in zip(NODES, ("", curable, lasting)):
        site.facts[node]["app", "validate-all"] = SimpleNamespace(code=5 if reason else 0, reason=reason, output=reason)
    found = list_problems(make_live(settle(f"{members}group g {first} app\n{HOME.format('g')}")))
    assert found == {("target", "node3", "app")}


def test_dependencies_through_constraints_count(settle: Settle) -> None:
    plain = "".join(f"primitive {name} Dummy\n" for name in "abcd")
    query = settle(f"{IP}{plain}order o Mandatory: a b\ncolocation x inf: c a\ncolocation y inf: d ip").query
    assert {each.get("id") for each in query.primitives() if not is_self_contained(query, each)} == {"b", "c"}


def test_unfit_node_is_no_failover_target(settle: Settle) -> None:
    context = settle(WEB)
    for node, expected in (("node2", []), ("node3", ["no unit"])):
        context.results.append(Check("agents", State.PROBLEM, "no unit", "", node, "web"))
        assert [c.advice for c in node_loss.check_failover(context) if c.state is State.PROBLEM] == expected


def test_start_at_boot_is_a_problem_only_for_a_resource_that_must_run_once(
    settle: Settle, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "systemctl").write_text("#!/bin/sh\necho enabled\n")
    (tmp_path / "systemctl").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    others = "primitive lb systemd:haproxy\nclone lbs lb\nprimitive watched systemd:cron meta is-managed=false"
    context = settle(WEB + others)
    requirements = Requirements(context.query, context.settings, "node2", {})
    tops = context.cib.iterfind("configuration/resources/*")
    tests = [test for top in tops for test in requirements.list_for_boot(top, is_movable=True)]
    found = host_checks.evaluate(Host("node2", context.settings, local=True), tests)
    assert {check.resource: check.state for check in found} == {"web": State.PROBLEM, "lb": State.NOTE}
