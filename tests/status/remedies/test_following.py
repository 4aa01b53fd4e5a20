"""Each command that the status suggests removes its problem from a simulated cluster, and interrupts nothing else."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.model.cib.document import CallOption
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.unresponsive_daemons import ATTRIBUTE as SILENT
from hashell.stack.crmd.state_tables import State
from hashell.stack.wire.cib import messages
from hashell.status.membership.lease_view import _UNWANTED, LeaseView
from tests.simulation.cluster_scenario import WITH_REMOTE, WITH_VOTER
from tests.simulation.daemons.executor import FenceResources
from tests.simulation.sites import COLD, DATABASE, REMOTE, TICKET, _primitive, combine_workloads
from tests.simulation.stall_cases import DEPENDENT
from tests.simulation.stalls import Stalls
from tests.simulation.waivers import Check
from tests.simulation.watchdogs import WatchdogScenario


def follows(*suggestions):
    """Declare the suggestions of `sources.py` that a test follows. `test_coverage.py` reads them."""
    return lambda test: test


def is_job(resource, action, *, recurring=False):
    return lambda job: (job.resource, job.action, bool(job.interval)) == (resource, action, recurring)


def with_operation(text):
    """Return the cold site, in which `a` has a further operation or another monitor."""
    changed = _primitive("a").replace("<operations>", f"<operations>{text}")
    if 'name="monitor"' in text:
        changed = changed.replace('<op id="a-monitor" name="monitor" interval="10s"/>', "")
    return replace(COLD, resources=COLD.resources.replace(_primitive("a"), changed))


def find_fence_target(incident):
    """Return a node other than n1 with everything on it that the loss of a node may interrupt."""
    return incident.n3, {"n3", *incident.n3.machine.active}


@pytest.fixture
def editor(monkeypatch):
    """Return a function that makes `configure edit` replace a word."""
    monkeypatch.delenv("VISUAL", raising=False)
    return lambda old, new: monkeypatch.setenv("EDITOR", f"sed -i s/{old}/{new}/")


# -- deliberate states -------------------------------------------------------------------------------------------


@follows("notices._stopped_notices: resource *")
def test_stopped_and_demoted_resources(begin):
    incident = begin(DATABASE)
    incident.run("resource stop a")
    incident.follow("a is stopped on purpose", "resource start")
    incident.run("resource demote database")
    incident.follow("database is demoted on purpose", "resource promote")
    assert incident.cluster.holders("a")
    assert incident.cluster.holders("b")


@follows("notices._stopped_notices: resource start")
def test_many_stopped_resources(begin):
    incident = begin()
    incident.run(*(f"configure primitive s{n} ocf:heartbeat:Dummy meta target-role=Stopped" for n in range(5)))
    incident.follow("stopped on purpose: s0", "resource start")
    assert incident.cluster.holders("s0")


@follows("problem_detection._not_running_problems: configure property")
def test_stop_all_resources(begin):
    incident = begin()
    incident.run("configure property stop-all-resources=true")
    incident.follow("stop-all-resources", "configure property")
    assert incident.read_status() == []


@follows(
    "notices._maintenance: maintenance off",
    "notices._maintenance: node ready",
    "notices._maintenance: resource maintenance",
    "notices._maintenance: resource manage",
)
def test_maintenance(begin):
    incident = begin()
    incident.run("maintenance on")
    incident.follow("cluster is in maintenance", "maintenance off")
    incident.run(f"node maintenance {incident.find_holder('a').name}")
    incident.follow("its resources are not monitored", "node ready")
    incident.run("resource maintenance site on")
    incident.follow("site is in maintenance", "resource maintenance")
    incident.run("resource unmanage a")
    incident.follow("a is unmanaged", "resource manage")
    assert incident.read_status() == []


def test_remote_node_in_maintenance_with_its_connection_host(begin):
    incident = begin(layout=WITH_REMOTE)
    remote = incident.cluster.remote
    incident.run(f"node maintenance {remote.host}")
    remote.crash_job()
    incident.follow(f"{REMOTE} is in maintenance", f"node ready {remote.host}", interrupts={"job"}, causes="job")
    assert incident.cluster.holders("job") == [REMOTE]


def test_remote_node_in_its_own_maintenance_and_that_of_its_connection_host(begin):
    incident = begin(layout=WITH_REMOTE)
    host = incident.cluster.remote.host
    incident.run(f"node maintenance {REMOTE}", f"node maintenance {host}")
    incident.follow(f"{REMOTE} is in maintenance:", f"node ready {REMOTE}")
    incident.follow(f"{REMOTE} is in maintenance", f"node ready {host}")
    assert incident.read_status() == []


@follows("notices._standby: node online")
def test_standby(begin):
    incident = begin()
    incident.run("node standby n2")
    incident.follow("n2 is in standby", "node online")


@follows("problem_detection.problems_of: resource clear")
def test_leftover_ban(begin):
    incident = begin()
    incident.run(f"resource ban a {incident.find_holder('a').name}")
    incident.follow("a is banned from", "resource clear")


@follows("notices._move_notices: resource clear")
def test_move_in_progress_is_cancelled(begin):
    incident = begin()
    home, target = incident.find_holder("a"), incident.find_idle_node("a")
    home.machine.takes["a", "stop"] = 15.0
    incident.type(f"configure location cli-prefer-a a inf: {target.name}")
    incident.follow("a is moving to", "resource clear", interrupts={"a"})
    assert incident.read_status() == []


@follows("notices._tickets: site ticket")
def test_missing_ticket_and_ticket_in_standby(begin):
    site = combine_workloads(["ticket"])
    incident = begin(replace(site, single=("a",)))
    incident.follow("is not granted", "site ticket grant")
    incident.run(f"site ticket standby {TICKET}")
    incident.follow("is in standby", "site ticket activate")
    assert incident.cluster.holders("ticketed")


@follows("notices._unmonitored_notices: configure monitor")
def test_missing_monitors(begin):
    incident = begin(DATABASE)
    path = "//op[@id='replica-primary']"
    incident.cluster.ask_cib(1, messages.command("cib_delete", section=path, options=CallOption.XPATH))
    incident.settle()
    incident.run("configure primitive bare ocf:heartbeat:Dummy")
    incident.follow("not monitored, so.*bare", "configure monitor")
    incident.follow("not monitored where promoted", "configure monitor")


@follows("notices._configuration_notices: configure edit")
def test_contradictory_constraint(begin, editor):
    incident = begin()
    incident.run("configure order first a b", "configure order second b a")
    editor("b.a$", "a\\\\x20site")
    incident.follow("configure edit second", "configure edit")


@follows("node_health.describe_health: node *")
def test_unhealthy_node(begin):
    incident = begin(node_health_strategy="migrate-on-red")
    incident.cluster.update_attribute(incident.n1, incident.n2, "#health-disk", "red")
    incident.follow("n2 is unhealthy", "node status-attr", interrupts=incident.n2.machine.active.copy())
    incident.run("node attribute n3 set '#health-fan' red")
    incident.follow("n3 is unhealthy", "node attribute")


# -- failures of resources ---------------------------------------------------------------------------------------


@follows("failure_messages.advise_on_failure: resource cleanup")
def test_recovered_failure(begin):
    incident = begin()
    incident.find_holder("a").machine.ends("a")
    incident.follow("a died.*running again", "resource cleanup")


def test_degraded_result(begin):
    incident = begin()
    repair = incident.break_agent(OcfCode.DEGRADED, is_job("a", "monitor", recurring=True))
    incident.follow("monitor of a failed", "resource cleanup", first=repair)


@follows("failure_messages.advise_on_failure: resource cleanup")
def test_blocked_resource(begin):
    incident = begin(with_operation('<op id="a-stop" name="stop" interval="0" on-fail="block"/>'))
    repair = incident.break_agent(OcfCode.UNKNOWN_ERROR, is_job("a", "stop"))
    incident.find_holder("a").machine.ends("a")
    incident.follow("a is blocked", "resource cleanup", first=repair)
    assert incident.cluster.holders("a")


@follows("notices._standby: resource cleanup")
def test_standby_after_a_failure(begin):
    incident = begin(with_operation('<op id="a-watch" name="monitor" interval="10s" on-fail="standby"/>'))
    incident.find_holder("a").machine.ends("a")
    incident.follow("in standby after a failure of a: it runs nothing", "resource cleanup")


@pytest.mark.parametrize("is_node_away", [True, False])
def test_start_that_failed_everywhere(begin, is_node_away):
    incident = begin(start_failure_is_fatal="true")
    repair = incident.break_agent(OcfCode.UNKNOWN_ERROR, is_job("bad", "start"))
    incident.run("configure primitive bad ocf:heartbeat:Dummy op monitor interval=10s")
    if is_node_away:
        incident.stop(incident.n3)
        incident.settle()
    incident.follow("bad is not running: start of bad failed", "resource cleanup", first=repair)
    assert incident.cluster.holders("bad")


def test_remedy_for_another_cause_names_that_cause(begin):
    incident = begin()
    incident.stop(incident.n3)
    incident.run("configure location only-n3 a rule -inf: '#uname' ne n3")
    incident.follow("a is not running: only-n3 keeps it off.*n3 is offline", "cluster start n3")


@follows("missing_nodes.find_excluded_nodes: resource refresh")
def test_agent_missing_on_one_node(begin):
    incident = begin()
    repair = incident.break_agent(OcfCode.NOT_INSTALLED, is_job("new", "monitor"), [incident.n3])
    incident.run("configure primitive new ocf:heartbeat:Dummy op monitor interval=10s")
    incident.follow("new cannot run on n3", "resource refresh", first=repair)


@pytest.mark.parametrize("code", [OcfCode.INVALID_PARAM, OcfCode.NOT_INSTALLED, OcfCode.NOT_CONFIGURED])
@pytest.mark.parametrize("action", ["monitor", "start"])
def test_corrected_parameter_needs_no_further_command(begin, code, action):
    incident = begin(start_failure_is_fatal="true")
    incident.break_agent(code, lambda job: job.action == action and job.params.get("fake") == "typo")
    incident.run("configure primitive new ocf:heartbeat:Dummy params fake=typo op monitor interval=10s")
    assert incident.find("new is not running")
    incident.run("resource param new set fake right")
    assert incident.cluster.holders("new")
    assert incident.read_status() == []


def test_parameter_that_is_still_wrong_is_probed_once_more(begin):
    incident, probes = begin(), []
    incident.break_agent(OcfCode.INVALID_PARAM, lambda job: job.resource == "new" and not probes.append(job))
    incident.run("configure primitive new ocf:heartbeat:Dummy params fake=typo", "resource param new set fake other")
    incident.cluster.net.run(30.0)
    assert [job.params["fake"] for job in probes] == ["typo"] * 3 + ["other"] * 3


@follows("failure_messages.advise_on_failure: configure edit")
def test_parameter_that_the_agent_blames(begin, editor):
    incident = begin()
    for machine in (node.machine for node in incident.cluster.nodes.values()):

        def end(job, done, code, reason="", end=machine._exit):
            is_wrong = job.params.get("fake") == "typo"
            end(job, done, *((OcfCode.INVALID_PARAM, "typo is invalid") if is_wrong else (code, reason)))

        machine._exit = end
    incident.run("configure primitive new ocf:heartbeat:Dummy params fake=typo op monitor interval=10s")
    editor("typo", "right")
    incident.follow("if its parameter fake is wrong", "configure edit")
    assert incident.cluster.holders("new")


@follows("failures._interpret: configure edit")
def test_timeout_that_is_too_short(begin, editor):
    incident = begin(start_failure_is_fatal="true")
    for node in incident.cluster.nodes.values():
        node.machine.takes["slow", "start"] = 8.0
    incident.run("configure primitive slow ocf:heartbeat:Dummy op start timeout=3s op monitor interval=10s")
    editor("timeout=3s", "timeout=30s")
    incident.follow("start timeout is 3s", "configure edit", "resource cleanup")
    assert incident.cluster.holders("slow")


@follows("failure_messages.describe_duplicate: resource cleanup")
def test_resource_that_was_active_twice(begin):
    incident = begin()
    incident.start_outside("a", incident.find_idle_node("a"))
    incident.follow("a was active on", "resource cleanup")


@follows("problem_detection._multiple_active_problems: resource cleanup")
def test_resource_that_is_blocked_on_two_nodes(begin):
    incident = begin()
    incident.run("resource meta a set multiple-active block")
    second = incident.find_idle_node("a")
    incident.start_outside("a", second)
    incident.follow("a is active on", "resource cleanup", first=lambda: second.machine.ends("a"))
    assert incident.read_status() == []


# -- nodes -------------------------------------------------------------------------------------------------------


@follows("board.start_command: cluster start")
def test_stopped_nodes(begin):
    incident = begin()
    incident.stop(incident.n3)
    incident.settle()
    incident.stop(incident.n2)
    incident.wait(lambda: not incident.n1.machine.active)
    incident.follow("no quorum.*restores a vote", "cluster start")
    incident.follow("n[23] is offline", "cluster start")
    assert incident.read_status() == []


@follows("problem_detection._without_quorum: cluster start")
def test_lost_majority(begin):
    incident = begin()
    for node in (incident.n2, incident.n3):
        node.power_off()
    incident.wait(lambda: not incident.n1.machine.active)
    incident.follow("no quorum.*if it is stopped", "cluster start", interrupts={"n3"})


@follows("problem_detection._missing_voters: cluster start")
def test_stopped_voter(begin):
    incident = begin(layout=WITH_VOTER)
    incident.n3.power_off()
    incident.settle()
    incident.follow("voter n3 is offline", "cluster start")


@follows("board.start_command: resource *")
def test_stopped_and_lost_remote_node(begin):
    incident = begin(layout=WITH_REMOTE)
    remote = incident.cluster.remote
    incident.run(f"resource stop {REMOTE}")
    incident.follow(f"{REMOTE} is offline", "resource start", interrupts={"job"})
    incident.run(f"resource param {REMOTE} set reconnect_interval 1h")
    incident.cluster.judge.waivers.grant(Check.NOT_FENCED, "it has no power", nodes=[REMOTE])
    incident.cluster.power.wrecks.append(remote)
    remote.power_off()
    incident.wait(lambda: incident.find(f"{REMOTE} is offline"))
    incident.settle()
    incident.follow(f"{REMOTE} is offline", "resource refresh", first=remote.boot, interrupts={"job"})


@follows("problem_detection._unresponsive_daemon_problems: node fence")
def test_hung_executor(begin):
    incident = begin()
    node, interrupts = find_fence_target(incident)
    incident.cluster.update_attribute(node, node, SILENT, f"lrmd={int(node.epoch)}")
    incident.follow("lrmd is not responding", "node fence", interrupts=interrupts)


def withhold_controller(node):
    """Keep a node's controller from starting again, until the node is reset."""
    spawn, boot = node._spawn, node.boot_id
    node._spawn = lambda name: None if name == "crmd" and node.boot_id == boot else spawn(name)


@follows("pending_nodes.find_missing_controller: node fence")
def test_node_without_a_controller(begin):
    incident = begin()
    withhold_controller(incident.n3)
    incident.stop(incident.n3)
    incident.settle()
    incident.n3.boot()
    incident.cluster.net.run(5.0)
    incident.n2.kill("crmd")  # the DC records all members when a node joins
    incident.cluster.net.run(10.0)
    incident.follow("n3 is pending", "node fence", interrupts={"n3"})


@follows("dc_waits._to_problem: node fence")
def test_recovery_that_waits_for_a_node_without_a_controller(begin):
    incident = begin(stonith_enabled="false")
    node = next(each for each in (incident.n3, incident.n2) if each.machine.active)
    interrupts = {node.name, *node.machine.active}
    withhold_controller(node)
    node.kill("crmd")
    incident.follow("repair its controller", "node fence", interrupts=interrupts)
    assert all(incident.cluster.holders(name) for name in COLD.single)


@follows("dc_waits._to_problem: node fence")
def test_node_that_refuses_actions(begin):
    incident = begin()
    node = next(each for each in (incident.n3, incident.n2) if each is not incident.stalls.find_dc())
    interrupts = {node.name, *node.machine.active}
    node.processes["crmd"].core.ctx.state = State.REC  # as older releases can stay
    incident.type("configure primitive new ocf:heartbeat:Dummy op monitor interval=10s")
    incident.follow("restart its controller", "node fence", interrupts=interrupts)
    assert incident.cluster.holders("new")


# -- fencing -----------------------------------------------------------------------------------------------------


@follows("fencing_problems.report_fencing_disabled: configure property")
def test_disabled_fencing(begin):
    incident = begin(stonith_enabled="false")
    incident.follow("fencing is disabled", "configure property")


@follows("fencing_problems.report_unfenceable_nodes: resource start")
def test_stopped_fence_device(begin):
    incident = begin()
    incident.run("resource stop power")
    incident.follow("no other device can fence", "resource start")


def break_device(incident, monkeypatch):
    """Give the fence device a wrong password, with which it neither starts nor fences."""
    run, switch = FenceResources.run, incident.cluster.power.run

    def start(self, job, done):
        if job.action == "start" and job.params.get("password") == "typo":
            self._later(done, OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, "login denied"))
        else:
            run(self, job, done)

    def fence(by, job, done):
        incident.cluster.power.failing = float(job.params.get("password") == "typo")
        switch(by, job, done)

    monkeypatch.setattr(FenceResources, "run", start)
    incident.cluster.power.run = fence
    incident.run("resource param power set password typo")


@follows(
    "fencing_problems.report_failed_devices: configure edit", "fencing_problems.report_failed_devices: resource cleanup"
)
def test_failed_fence_device(begin, editor, monkeypatch):
    incident = begin(start_failure_is_fatal="true")
    break_device(incident, monkeypatch)
    editor("password=[^[:space:]]*", "password=right")
    incident.follow("may fail, as power is not running", "configure edit", "resource cleanup")


@follows("fencing_problems.report_pending_fencing: configure edit")
def test_lost_node_with_a_failed_device(begin, editor, monkeypatch):
    incident = begin(start_failure_is_fatal="true")
    break_device(incident, monkeypatch)
    incident.n3.power_off()
    editor("password=[^[:space:]]*", "password=right")
    incident.follow("n3 is UNCLEAN.*check the device's parameters", "configure edit", interrupts={"n3"})


@follows("fencing_problems.report_pending_fencing: node clearstate")
def test_dead_node_with_a_failed_device(begin, monkeypatch):
    incident = begin(start_failure_is_fatal="true")
    break_device(incident, monkeypatch)
    incident.n3.power_off()
    incident.follow("n3 is UNCLEAN.*itself has no power", "node clearstate", causes="may fail, as power")


@follows("fencing_problems.report_pending_fencing: node clearstate")
def test_dead_node_whose_fencing_fails(begin):
    incident = begin()
    incident.cluster.power.failing = 1.0
    incident.n3.power_off()
    incident.follow("n3 is UNCLEAN.*repair fencing", "node clearstate")


@follows("fencing_problems.report_pending_fencing: node clearstate")
def test_dead_node_whose_device_is_banned_from_the_others(begin):
    incident = begin()
    incident.run("configure location only-n3 power rule -inf: '#uname' ne n3")
    incident.n3.power_off()
    incident.follow("n3 is UNCLEAN.*cannot be fenced", "node clearstate", causes="power")


@follows("fencing_problems.report_pending_fencing: resource start")
def test_lost_node_with_a_stopped_device(begin):
    incident = begin()
    incident.run("resource stop power")
    incident.n3.power_off()
    incident.follow("n3 is UNCLEAN.*lets fencing proceed", "resource start", interrupts={"n3"})


@follows("fencing_problems.report_pending_fencing: maintenance off")
def test_node_lost_during_maintenance(begin):
    incident = begin()
    incident.run("maintenance on")
    incident.n3.power_off()
    incident.follow("n3 is UNCLEAN.*in maintenance", "maintenance off", interrupts={"n3"})


def stop_in_maintenance(begin, *others):
    """Stop n3 while it runs `a` under watchdog fencing, restart the `others` with it, and end the maintenance."""
    incident = begin(stalls=Stalls(WatchdogScenario(0), 300))
    incident.shows_fencing_history = True
    incident.run("configure location prefers-n3 a inf: n3", "maintenance on")
    assert incident.cluster.holders("a") == ["n3"]
    incident.cluster.judge.waivers.grant(Check.CLEAN_STOP, "the cluster is in maintenance", nodes=["n1", "n2", "n3"])
    nodes = [getattr(incident, name) for name in (*others, "n3")]
    for node in nodes:
        incident.stop(node)
    for node in nodes[:-1]:
        node.boot()
    incident.cluster.net.run(60.0)
    incident.type("configure property maintenance-mode=false")
    return incident


@follows("fencing_problems.report_pending_fencing: cluster start")
@pytest.mark.parametrize("restarted", [(), ("n1", "n2")])
def test_node_stopped_with_running_resources_is_started(begin, restarted):
    incident = stop_in_maintenance(begin, *restarted)
    incident.follow("n3 is UNCLEAN.*stopped with resources still running", "cluster start")
    assert incident.cluster.holders("a") == ["n3"]


@follows("fencing_problems.report_pending_fencing: node clearstate")
def test_node_stopped_with_running_resources_is_powered_off(begin):
    incident = stop_in_maintenance(begin)
    incident.follow("n3 is UNCLEAN.*stopped with resources", "node clearstate", first=incident.n3.power_off)
    assert incident.cluster.holders("a") in (["n1"], ["n2"])


@follows("fencing_problems._report_postponement: node fence")
def test_postponed_fencing(begin):
    incident = begin(DEPENDENT, dropout_tolerance="120s")
    node, interrupts = find_fence_target(incident)
    incident.cluster.power.reports_state = False
    node.power_off()
    began = incident.cluster.now
    incident.follow("n3 is UNCLEAN.*ends the wait", "node fence", interrupts={"a", *interrupts})
    assert incident.cluster.now < began + 120


@follows(
    "problem_detection._lease: configure property",
    "lease_view._find_lease_obstacle: configure property",
    "lease_view._find_lease_obstacle: maintenance off",
)
def test_missing_lease(begin):
    incident = begin(fencing_lease="auto")
    incident.lease = LeaseView("none", _UNWANTED)
    incident.run("configure property no-quorum-policy=ignore")
    incident.follow("lease.*no-quorum-policy=ignore", "configure property")
    incident.run("maintenance on")
    incident.follow("lease.*maintenance-mode", "maintenance off")
    incident.lease = LeaseView("none", "the kernel lacks nftables")
    incident.follow("disables leases", "configure property")
