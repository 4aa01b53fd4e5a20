"""Remote nodes in a cluster whose scheduler is the policy engine: start, failures, moves, losses, orderly ends."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import AskCib
from tests.simulation.perfect import PerfectWorld
from tests.stack.crmd.remote.remotecluster import (
    CONNECTION,
    OPTIONS,
    RSC_OP,
    SERVICE,
    WITHOUT_MONITOR,
    ask,
    cluster,
    records,
    state,
)


def fenced(world: PerfectWorld) -> list[str]:
    return [name for host in world.hosts.values() for name in host.fencing]


def test_a_service_runs_on_a_remote_node_and_its_host_keeps_the_history() -> None:
    world, remote = cluster()
    assert list(remote.active) == ["d"]
    assert list(remote.links) == ["n1"]
    assert remote.operations == ["d_monitor_0", "d_start_0", "d_monitor_5000"]
    assert state(world).get("remote_node") == "true" and state(world).get("id") == "r1"
    assert records(world, "r1", "d") == {"d_last_0": ("0", "0"), "d_monitor_5000": ("0", "0")}
    assert records(world, "n1", "r1") == {"r1_last_0": ("0", "0"), "r1_monitor_10000": ("0", "0")}
    entry = world.cib.xpath("//lrm_resource[@id='r1']/lrm_rsc_op[@operation='start']")[0]
    assert entry.get("op-force-restart") == "  port server  "
    assert all("r1" in host.core.ctx.remotes for host in world.hosts.values())
    assert all("r1_start_0" not in host.operations for host in world.hosts.values()), "no agent runs for a connection"


def test_healthy_remote_node_causes_no_operations_or_cib_updates() -> None:
    world, remote = cluster()
    version, operations = world.cib.get("num_updates"), len(remote.operations)
    world.run(300)
    assert (world.cib.get("num_updates"), len(remote.operations)) == (version, operations)


def test_a_failed_service_is_started_again_there() -> None:
    world, remote = cluster()
    world.remotes.resource_dies(remote, "d")
    world.run_until(lambda: "d" in remote.active, 30)
    world.run(5)
    count = state(world).xpath("transient_attributes//nvpair[@name='fail-count-d#monitor_5000']/@value")
    assert count == ["value++"]  # as the attribute manager is told
    assert not world.hosts[1].fencing


@pytest.mark.parametrize("trouble", ["power_loss", "daemon_dies"])
def test_a_lost_remote_node_is_fenced_and_its_service_recovered(trouble: str) -> None:
    world, remote = cluster()
    getattr(world.remotes, trouble)(remote)
    fenced = lambda: [name for host in world.hosts.values() for name in host.fencing]  # noqa: E731
    world.run_until(lambda: bool(fenced()), 31)
    world.run_until(lambda: "d" in remote.active or bool(world.holders("d")), 60)
    world.run(30)
    assert fenced() == ["r1"]
    assert len(world.holders("d")) + len(remote.active) == 1
    assert list(remote.links) == ["n1"], "it is connected again after its fencing"


@pytest.mark.parametrize("age", [3, 100])
def test_externally_fenced_remote_node_is_not_fenced_again(age: int) -> None:
    """The age of the connection does not matter."""
    world, remote = cluster()
    world.run(age)
    world.fence(2, "r1", "reboot", lambda _ok: None)
    world.run(60)
    assert list(remote.active) == ["d"]
    assert not any(host.fencing for host in world.hosts.values())


def test_externally_fenced_remote_node_is_not_fenced_again_after_its_connection_moved() -> None:
    """A recent connection may date from after the fencing, but this one does not."""
    world, remote = cluster()
    world.configure("constraints", '<constraints><rsc_location id="l3" rsc="r1" node="n2" score="5000"/></constraints>')
    world.run_until(lambda: list(remote.links) == ["n2"], 30)
    world.fence(3, "r1", "reboot", lambda _ok: None)
    world.run(60)
    assert list(remote.active) == ["d"]
    assert not any(host.fencing for host in world.hosts.values())


def test_an_operation_in_flight_fails_with_the_connection() -> None:
    world, remote = cluster()
    remote.slow = True
    world.remotes.resource_dies(remote, "d")
    world.run(1)
    assert "d_stop_0" in remote.operations
    remote.slow = False
    world.remotes.daemon_dies(remote)
    world.run(0.05)
    assert records(world, "r1", "d")["d_last_0"] == ("1", "8")


def test_a_connection_moves_and_nothing_is_interrupted() -> None:
    world, remote = cluster()
    before = list(remote.operations)
    world.configure("constraints", '<constraints><rsc_location id="l3" rsc="r1" node="n2" score="5000"/></constraints>')
    world.run_until(lambda: list(remote.links) == ["n2"], 30)
    world.run(30)
    assert (remote.operations, list(remote.active)) == ([*before, "d_monitor_5000"], ["d"])
    assert not any(host.fencing for host in world.hosts.values())
    known = world.hosts[3].core.ctx.remotes.get("r1")
    assert known is not None and (known.here, known.host) == (True, "n2")
    # The new host hears of what happens there.
    world.remotes.resource_dies(remote, "d")
    world.run_until(lambda: "d" in remote.active, 30)


def test_dc_loss_while_a_previously_failed_connection_moves_fences_only_the_dc() -> None:
    """The former host reports the old failure to the next DC, and must also report the later reconnection."""
    world, remote = cluster()
    world.remotes.daemon_dies(remote)
    world.run(60)
    assert fenced(world) == ["r1"] and list(remote.links) == ["n1"] and world.dc() == "n3"
    world.configure("constraints", '<constraints><rsc_location id="l3" rsc="r1" node="n2" score="5000"/></constraints>')
    world.run_until(lambda: "n2" in remote.links, 30)
    lost = world.hosts[3]
    world.crash(3)
    world.run(60)
    assert lost.fencing + fenced(world) == ["r1", "n3"]
    assert list(remote.links) == ["n2"] and list(remote.active) == ["d"]


def test_connection_migrates_when_its_host_shuts_down() -> None:
    world, remote = cluster()
    before = list(remote.operations)
    host = world.hosts[1]
    host.do(lambda core: core.shutdown(world.now))
    world.run_until(lambda: not host.alive, 60)
    world.reap()
    world.run(10)
    assert (remote.operations, list(remote.active)) == ([*before, "d_monitor_5000"], ["d"])
    assert len(remote.links) == 1 and "n1" not in remote.links


def test_takeover_by_an_unknown_client_gets_the_remote_node_fenced() -> None:
    world, remote = cluster()
    world.hosts[1].do(lambda core: core.remote_taken_over("r1", world.now))
    world.run(30)
    assert [name for host in world.hosts.values() for name in host.fencing] == ["r1"]


@pytest.mark.parametrize("host", [1, 3])
def test_host_loss_does_not_disturb_the_remote_node(host: int) -> None:
    """The host may be the DC, n3. The next DC then rejoins all nodes and tells them of the remote nodes."""
    world, remote = cluster(host)
    attribute = fx.AttrdUpdate("r1", (("colour", "red"),), remote=True)
    world.hosts[2]._attributes(attribute)
    world.run(1)
    world.crash(host)
    world.run_until(lambda: bool(remote.links), 60)
    world.run(10)
    assert remote.operations.count("d_start_0") == 1, "what runs is adopted"
    assert list(remote.active) == ["d"] and not world.holders("d")
    assert remote.recurring, "and monitored anew"
    assert state(world).xpath("transient_attributes//nvpair[@name='colour']/@value") == ["red"]
    assert [name for one in world.hosts.values() for name in one.fencing] == [f"n{host}"]


def test_a_remote_node_that_stops_in_order_is_not_fenced() -> None:
    world, remote = cluster()
    world.hosts[1].do(lambda core: core.remote_wants_to_stop("r1", world.now))
    world.run_until(lambda: not remote.links, 30)
    assert remote.told_to_wait == [True]
    assert not remote.active
    assert not any(host.fencing for host in world.hosts.values())


def test_operations_without_a_connection_fail_at_once() -> None:
    world, remote = cluster()
    order = (
        '<message t="crmd" subt="request" crm_sys_from="tengine" crm_sys_to="lrmd" crm_task="lrm_invoke" src="n3">'
        '<crm_xml><rsc_op id="4" operation="start" operation_key="d_start_0" on_node="r1" on_node_uuid="r1" '
        'router_node="n2" transition-key="4:5:0:x"><primitive id="d" class="ocf" provider="heartbeat" type="Dummy"/>'
        '<attributes CRM_meta_timeout="20000"/></rsc_op></crm_xml></message>'
    )
    host = world.hosts[2]
    host.sent.clear()
    host.do(lambda core: core.peer_message("n3", etree.fromstring(order), world.now))
    answer = host.sent[0][1]
    assert answer.find(".//lrm_rsc_op").get("op-status") == "8"
    assert host.operations.count("d_start_0") == 0, "never on the node itself"


def test_a_controller_that_dies_connects_again_and_finds_all_in_place() -> None:
    world, remote = cluster()
    world.crash(1, machine=False)
    world.run(0.5)
    world.start(1)
    world.run(30)
    assert list(remote.links) == ["n1"]
    assert remote.operations.count("d_start_0") == 1 and list(remote.active) == ["d"]
    assert not any(host.fencing for host in world.hosts.values())


def test_a_remote_node_that_is_lost_with_the_controller_is_fenced_before_its_service_runs_elsewhere() -> None:
    world, remote = cluster()
    world.crash(1, machine=False)
    remote.alive = False  # as it seems from here: it is cut off, and d runs on
    world.run(0.5)
    world.start(1)
    world.run_until(lambda: bool(world.holders("d")) or any(host.fencing for host in world.hosts.values()), 120)
    assert not world.holders("d")


def test_a_service_on_a_remote_node_is_cleaned_up() -> None:
    world, remote = cluster()
    answers = ask(world, "lrm_delete", RSC_OP.format(node="r1", resource="d", provider="heartbeat"))
    assert answers[0].find(".//lrm_rsc_op").get("operation") == "delete"
    world.run(10)
    assert remote.operations.count("d_monitor_0") == 2 and remote.operations.count("d_start_0") == 1
    assert records(world, "r1", "d")["d_monitor_5000"] == ("0", "0")


def test_cleaning_up_a_connection_does_not_end_it() -> None:
    world, remote = cluster()
    ask(world, "lrm_delete", RSC_OP.format(node="n1", resource="r1", provider="pacemaker"))
    world.run(30)
    assert records(world, "n1", "r1") == {"r1_last_0": ("0", "0"), "r1_last_failure_0": ("0", "0"),
                                          "r1_monitor_10000": ("0", "0")}  # fmt: skip
    assert remote.operations.count("d_monitor_0") == 1 and list(remote.links) == ["n1"]


def test_reprobe_of_a_remote_node_probes_its_resources_again() -> None:
    world, remote = cluster()
    ask(world, "probe_again", '<crm_xml><data_for_probe_again on_node="r1" router_node="n1"/></crm_xml>')
    world.run(10)
    assert remote.operations.count("d_monitor_0") == 2
    assert list(remote.active) == ["d"] and remote.operations.count("d_start_0") == 1


def test_clients_are_told_of_remote_nodes() -> None:
    world, _ = cluster()
    node = ask(world, "node-info", "")[0].find(".//node")
    assert (node.get("uname"), node.get("remote_node")) == ("n1", "false")
    text = '<message t="crmd" crm_sys_from="tool" crm_sys_to="crmd" crm_task="node-info" uname="R1"/>'
    world.hosts[2].do(lambda core: core.client_request("tool", etree.fromstring(text), world.now))
    node = world.hosts[2].client_replies[-1].find(".//node")
    assert [node.get(name) for name in ("id", "uname", "crmd", "remote_node")] == ["r1", "r1", "member", "true"]


def test_in_maintenance_mode_a_remote_node_may_go_and_its_services_stay() -> None:
    world, remote = cluster()
    maintenance = '<nvpair id="o2" name="maintenance-mode" value="true"/>'
    world.configure("crm_config", OPTIONS.replace("</cluster", f"{maintenance}</cluster"))
    world.run_until(lambda: state(world).get("node_in_maintenance") == "1", 30)
    world.run(5)
    world.hosts[1].do(lambda core: core.remote_wants_to_stop("r1", world.now))
    assert remote.told_to_wait == [False]
    world.run(5)
    assert list(remote.active) == ["d"]
    world.configure("crm_config", OPTIONS.replace("</cluster", f"{maintenance.replace('true', 'false')}</cluster"))
    world.run_until(lambda: state(world).get("node_in_maintenance") == "0", 30)


@pytest.mark.parametrize(("name", "reason"), [("r2", "r1 has the same address"), ("n2", "a member of the cluster")])
def test_a_connection_that_would_harm_another_node_is_refused(name: str, reason: str) -> None:
    """A second connection to r1's address would displace the first, and r1 would be fenced."""
    world, remote = cluster()
    world.remotes.add(name)
    before = list(remote.operations)
    double = CONNECTION.replace('"r1', f'"{name}')
    world.configure("resources", f"<resources>{double}</resources>")
    world.run(120)
    assert [asked.node for asked in world.remotes.connects] == ["r1"]
    assert any(reason in line for host in world.hosts.values() for line in host.log)
    assert remote.operations == before and list(remote.links) == ["n1"]
    assert not any(host.fencing for host in world.hosts.values())
    assert [state.get("id") for state in world.cib.xpath("status/node_state[@uname='n2']")] == ["2"]


def transitions(world: PerfectWorld) -> int:
    return sum(" actions (" in line for host in world.hosts.values() for line in host.log)


def test_the_loss_of_a_connection_without_a_monitor_is_a_failure_of_it() -> None:
    world, remote = cluster(connection=WITHOUT_MONITOR)
    assert records(world, "n1", "r1") == {"r1_last_0": ("0", "0")}
    before = transitions(world)
    world.remotes.daemon_dies(remote)
    world.run(60)
    assert [name for host in world.hosts.values() for name in host.fencing] == ["r1"]
    assert list(remote.links) == ["n1"] and len(world.holders("d")) + len(remote.active) == 1
    assert transitions(world) - before < 12


def test_a_remote_node_that_dies_before_its_first_monitor_is_fenced() -> None:
    world, remote = cluster()
    world.remotes.daemon_dies(remote)
    world.run_until(lambda: not remote.links, 60)
    world.run_until(lambda: bool(remote.links) and world.hosts[1].core.hosting.connection("r1").is_established, 60)
    before = transitions(world)
    world.remotes.daemon_dies(remote)
    world.run(0.01)
    failure = world.cib.xpath("//lrm_resource[@id='r1']/lrm_rsc_op[@id='r1_last_failure_0']/@operation")
    assert failure == ["asyncmon"], "it is told at once, not by what is asked next"
    world.run(60)
    assert [name for host in world.hosts.values() for name in host.fencing] == ["r1", "r1"]
    assert list(remote.links) == ["n1"] and len(world.holders("d")) + len(remote.active) == 1
    assert transitions(world) - before < 15


def test_probes_that_fail_at_once_do_not_keep_the_cluster_busy() -> None:
    world, _ = cluster()
    world.hosts[1].core.hosting.executors["r1"].end()  # nobody else knows that there is no connection
    before = transitions(world)
    another = SERVICE.replace('"d', '"e')
    world.configure("resources", f"<resources>{another}</resources>")
    world.run(20)
    assert 10 < transitions(world) - before < 30


def maintenance(world: PerfectWorld, what: str, value: str) -> None:
    """Switch maintenance mode on or off: of the cluster, of the connection, or of the node."""
    pair = f'<nvpair id="mm" name="{what}" value="{value}"/>'
    if what == "maintenance-mode":
        world.configure("crm_config", OPTIONS.replace("</cluster", f"{pair}</cluster"))
    elif what == "node":
        attributes = f'<instance_attributes id="ma">{pair.replace("node", "maintenance")}</instance_attributes>'
        world.configure("nodes", f'<nodes><node id="r1" uname="r1" type="remote">{attributes}</node></nodes>')
    else:
        world.configure("resources", f'<resources><primitive id="r1"><meta_attributes id="ma">{pair}'
                        "</meta_attributes></primitive></resources>")  # fmt: skip


@pytest.mark.parametrize(
    ("what", "on", "off"),
    [
        ("maintenance-mode", "true", "false"),
        ("maintenance", "true", "false"),
        ("is-managed", "false", "true"),
        ("node", "true", "false"),
    ],
)
@pytest.mark.parametrize("asked", [True, False])
def test_a_remote_node_that_goes_in_maintenance_mode_is_not_fenced(what: str, on: str, off: str, asked: bool) -> None:
    world, remote = cluster()
    maintenance(world, what, on)
    world.run(5)
    if asked:
        world.hosts[1].do(lambda core: core.remote_wants_to_stop("r1", world.now))
        assert remote.told_to_wait == [False]
    remote.alive = what == "node"  # the connection itself is managed then, and made again at once
    world.remotes.daemon_dies(remote)
    world.run(60)
    if what != "node":
        stopped = world.cib.xpath("//lrm_resource[@id='r1']/lrm_rsc_op[@id='r1_last_0']")[0]
        assert (stopped.get("operation"), stopped.get("rc-code")) == ("stop", "0")
    assert list(remote.active) == ["d"] and not world.holders("d")
    remote.alive = True
    maintenance(world, what, off)
    world.run(60)
    assert list(remote.links) == ["n1"]
    assert list(remote.active) == ["d"] and not world.holders("d")
    assert remote.operations.count("d_start_0") == 1
    assert not any(host.fencing for host in world.hosts.values())


def test_a_remote_node_that_stays_away_after_maintenance_is_fenced_before_its_service_runs_elsewhere() -> None:
    world, remote = cluster()
    maintenance(world, "maintenance-mode", "true")
    world.run(5)
    remote.alive = False
    world.remotes.daemon_dies(remote)
    world.run(30)
    assert not any(host.fencing for host in world.hosts.values())
    maintenance(world, "maintenance-mode", "false")
    world.run_until(lambda: bool(world.holders("d")) or any(host.fencing for host in world.hosts.values()), 120)
    assert not world.holders("d")


def rename(world: PerfectWorld) -> None:
    """Rename r1 to r2 in one change."""
    configuration = etree.tostring(world.cib.find("configuration")).decode()
    text = configuration.replace('"r1', '"r2')
    world._apply(1, AskCib(-1, "cib_replace", "configuration", None, 8), text.encode())


@pytest.mark.parametrize("host", [1, 3])
def test_a_remote_node_is_renamed_in_one_change(host: int) -> None:
    world, _ = cluster(host)
    renamed = world.remotes.add("r2")
    rename(world)
    world.run(30)
    assert renamed.links and not world.remotes.machines["r1"].links
    assert list(renamed.active) == ["d"] and not world.holders("d")
    refused = world.cib.xpath("//lrm_resource[@id='r2']/lrm_rsc_op[@rc-code='2']")
    assert not refused, "it may run everywhere again"
    assert not any(one.fencing for one in world.hosts.values())


def test_a_removed_remote_node_does_not_block_its_address() -> None:
    """Its removal was not announced, and its state remains in the CIB."""
    world, _ = cluster()
    world.configure("status", '<status><node_state id="old" uname="old" remote_node="true"/></status>')
    for host in world.hosts.values():
        host.core.ctx.remotes.heard("old", world.now, here=True, host="n2", place="10.0.0.10 port 0")
    renamed = world.remotes.add("r2")
    another = CONNECTION.replace('"r1', '"r2').replace("10.0.0.9", "10.0.0.10")
    world.configure("resources", f"<resources>{another}</resources>")
    world.run_until(lambda: bool(renamed.links), 10)


def test_manually_failed_connection_keeps_its_parameter_digest() -> None:
    """Otherwise the scheduler attributes the failure to an earlier configuration and clears it."""
    world, _ = cluster()
    digest = "//node_state[@uname='n1']//lrm_resource[@id='r1']/lrm_rsc_op[@id='{}']/@op-restart-digest"
    before = world.cib.xpath(digest.format("r1_last_0"))
    host = world.hosts[1]
    order = RSC_OP.format(node="n1", resource="r1", provider="pacemaker").replace('type="x"', 'type="remote"')
    addressed = 'crm_sys_from="tool" crm_host_to="n1" crm_sys_to="lrmd"'
    text = f'<message t="crmd" {addressed} crm_task="lrm_fail">{order}</message>'
    host.do(lambda core: core.client_request("tool", etree.fromstring(text), world.now))
    world.run(0.01)
    assert before and world.cib.xpath(digest.format("r1_last_failure_0")) == before


def test_a_removed_remote_node_is_not_fenced_for_what_an_absent_member_remembers() -> None:
    """Its machine may be a member by now, as when `crm_node --remove` makes room for that."""
    world, _ = cluster()
    leaving = world.hosts[2]
    leaving.do(lambda core: core.shutdown(world.now))
    world.run_until(lambda: not leaving.alive, 60)
    world.reap()
    for path in ("//rsc_location", "//primitive[@id='d']", "//primitive[@id='r1']", "//node_state[@id='r1']"):
        if "state" in path:
            for host in world.hosts.values():
                host.core.ctx.remotes.forget("r1")
        world._apply(1, AskCib(-1, "cib_delete", path, None, CallOption.XPATH | CallOption.MULTIPLE), None)
        world.configure("nodes", '<nodes><node id="r1" type="remote" uname="r1"/></nodes>')
        world.run(20)
    assert not any(host.fencing for host in world.hosts.values())


def test_stopping_a_second_connection_does_not_replace_fencing() -> None:
    """A start from an earlier partition connects late. That fails the first connection and erases the history."""
    world, remote = cluster()
    dc = next(host.core.ctx for host in world.hosts.values() if host.core.ctx.is_dc)
    start = (
        f'<rsc_op id="1" operation="start" operation_key="r1_start_0" on_node="{dc.name}"'
        ' transition-key="1:1:0:00000000-0000-0000-0000-000000000000">'
        '<primitive id="r1" class="ocf" provider="pacemaker" type="remote"/>'
        '<attributes server="10.0.0.9" CRM_meta_timeout="30000"/></rsc_op>'
    )
    message = dc.request("lrm_invoke", "tengine", "lrmd", to=dc.name, payload=etree.fromstring(start), origin="test")
    world.configure(
        "resources", '<resources><primitive id="e" class="ocf" provider="heartbeat" type="Dummy"/></resources>'
    )
    world.run_until(lambda: dc.state is State.TE, 5)  # an idle DC executes no actions
    world.send_peer(dc.node_id, message, dc.name)
    for _ in range(100):
        world.run(0.1)
        assert len(world.holders("d")) + len(remote.active) <= 1
    assert world.hosts[dc.node_id].fencing == ["r1"]
