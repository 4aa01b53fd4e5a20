"""Who can fence whom, where location constraints keep devices off nodes."""

from __future__ import annotations

from copy import deepcopy
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.cib_file import CibFile
from hashell.client.fencing.devices import find_nodes_with_failed_fencing
from hashell.client.fencing.gaps import FencingGap, device_users, find_fencing_gaps
from hashell.client.sources import FileSource
from hashell.grammar.edit.nodes import set_node_attribute, set_transient
from hashell.grammar.edit.relocation import ban
from hashell.grammar.editable_cib import Cib
from hashell.operations.move import Move
from hashell.overview.live.snapshot_reader import Reader
from hashell.prediction.fault_tolerance import FaultSimulator, Loss
from hashell.prediction.impact import effects
from hashell.prediction.outages import fencing_warnings_for_stop
from hashell.prediction.plan import plan_of
from hashell.prediction.recorder import as_if_down
from hashell.prediction.tolerance_report import table_data, table_lines
from hashell.shell.command_traits import classify_command
from hashell.stack.stonithd.configuration import read_configuration
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.time_formats import host_now
from hashell.tui.cluster_changes.preview import forecast_command
from hashell.tui.config_editor.object_context import describe_fencing
from hashell.why.nodes import explain_node
from hashell.why.resources import explain_resource
from tests.grammar.constraint_text.constraints import configured
from tests.shell.runningcib import let_run
from tests.support.hashellcommand import Hashell

NODES = ("node1", "node2", "node3")
BASE = """\
node 1: node1 attributes rack=a
node 2: node2 attributes rack=a
node 3: node3 attributes rack=b
primitive web Dummy
primitive rest stonith:fence_x params pcmk_host_list="node2 node3"
primitive f stonith:fence_x params pcmk_host_list=node1
"""
SPARE = "primitive spare stonith:fence_x params pcmk_host_list=node1\n"
OFF_2, OFF_3 = "location off2 f -inf: node2\n", "location off3 f -inf: node3\n"
BARRED = {"node1": FencingGap("f", barred=True)}


def running(text: str, *lost: str) -> etree._Element:
    root = configured(BASE + text).root
    root.attrib.update({"have-quorum": "1", "dc-uuid": "2"})
    for number, name in enumerate(NODES, 1):
        here = {"in_ccm": "true", "crmd": "online", "join": "member"}
        if name in lost:
            here = {"in_ccm": "false", "crmd": "offline", "join": "down"}
        etree.SubElement(root.find("status"), "node_state", here, id=str(number), uname=name, expected="member")
    return root


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param("location own f -inf: node1\n" + OFF_2, {}, id="the third may"),
        pytest.param(OFF_2 + OFF_3, BARRED, id="only its target may"),
        pytest.param(OFF_2 + "location less f -5: node3\n", BARRED, id="any negative score"),
        pytest.param(OFF_2 + "location less f -5: node3\nlocation more f 9: node3\n", {}, id="scores add up"),
        pytest.param("location r f rule -inf: #uname ne node1\n", BARRED, id="a rule"),
        pytest.param("location r { web f } rule -inf: #uname ne node1\n", BARRED, id="a set"),
        pytest.param("tag t web f\nlocation r t rule -inf: #uname ne node1\n", BARRED, id="a tag"),
        pytest.param("location r /^f$/ rule -inf: #uname ne node1\n", BARRED, id="a pattern"),
        pytest.param("clone c f\nlocation r c rule -inf: #uname ne node1\n", BARRED, id="its clone"),
        pytest.param("location r web rule -inf: #uname ne node1\n", {}, id="of a service"),
        pytest.param(OFF_2 + OFF_3 + SPARE, {}, id="a spare device"),
        pytest.param(OFF_2 + OFF_3 + SPARE + "fencing_topology node1: f spare\n", {}, id="a second level"),
        pytest.param(OFF_2 + OFF_3 + SPARE + "fencing_topology node1: f,spare\n", BARRED, id="a level needs both"),
        pytest.param(OFF_2 + OFF_3 + "fencing_topology node1: gone f\n", BARRED, id="a level without its device"),
        pytest.param(
            SPARE.replace("\n", " meta target-role=Stopped\n") + "fencing_topology node1: f,spare\n",
            {"node1": FencingGap("spare")},
            id="half a level is stopped",
        ),
        pytest.param(OFF_2 + OFF_3 + "property stonith-watchdog-timeout=10s\n", {}, id="a watchdog"),
        pytest.param(
            "property symmetric-cluster=false\nlocation r rest rule 0: defined #uname\n", BARRED, id="wished nowhere"
        ),
    ],
)
def test_a_device_is_of_use_where_the_fencers_say(text: str, expected: dict[str, FencingGap]) -> None:
    root = running(text)
    assert find_fencing_gaps(root) == expected
    theirs = {name for name in NODES if any(spec.id == "f" for spec in read_configuration(root, name, 0).devices)}
    assert device_users(root, 0).get("f", set(NODES)) == theirs


def test_a_device_that_the_cluster_starts_by_a_status_attribute_is_of_use() -> None:
    root = running("location r f rule -inf: not_defined pingd or pingd lte 0\n")
    set_transient(root, "node1", "pingd", "100")
    assert find_fencing_gaps(root) == BARRED
    set_transient(root, "node2", "pingd", "100")
    assert not find_fencing_gaps(root)


def test_it_depends_on_who_is_up() -> None:
    root = running(OFF_2)
    assert not find_fencing_gaps(root)
    assert find_fencing_gaps(as_if_down(root, ["node3"])) == BARRED
    assert not find_fencing_gaps(as_if_down(root, ["node1", "node3"])), "nobody wants to fence what has stopped"
    assert not find_fencing_gaps(as_if_down(root, ["node2", "node3"])), "nobody is there who could miss it"


def test_the_stop_of_the_last_node_that_may_use_a_device_is_warned_of() -> None:
    (told,) = fencing_warnings_for_stop(running(OFF_2), ["node3"])
    assert told.message.startswith("no node can fence node1 any more, because no other online node may use f")
    assert not fencing_warnings_for_stop(running(OFF_2), ["node2"]) and not fencing_warnings_for_stop(
        running(OFF_2), ["node1", "node3"]
    )
    assert not fencing_warnings_for_stop(running(OFF_2 + "property stonith-enabled=false\n"), ["node3"])


def test_a_rule_with_a_date_is_judged_by_the_day_in_question() -> None:
    root = running(OFF_2 + "location until f rule -inf: #uname eq node3 and date lt 2001-01-01\n", "node1")
    assert not dict(build_board(root).unfenced) and dict(build_board(root, now=0).unfenced) == BARRED


def test_the_board_tells_it_before_and_after_the_loss() -> None:
    (told,) = (p for p in problems_of(build_board(running(OFF_2 + OFF_3))) if "cannot be fenced" in p.text)
    assert told.what.startswith("node1 cannot be fenced, as no other online node may use f")
    lost = running(OFF_2 + OFF_3, "node1")
    (told,) = (p for p in problems_of(build_board(lost)) if "cannot be fenced" in p.text)
    assert told.node == "node1" and told.remedy == "resource constraints f" and "node clearstate node1" in told.text
    assert "no other online node may use f" in str(explain_node(lost, "node1"))


def test_forecasts_count_on_no_fencing_that_nobody_can_do() -> None:
    assert not plan_of(running(OFF_2 + OFF_3, "node1")).fencing and "node1" in plan_of(running(OFF_2, "node1")).fencing
    assert effects(running(OFF_2), running(OFF_2 + OFF_3))[0].startswith("no node can fence node1 any more")
    survival = FaultSimulator(deepcopy(running(OFF_2)), 2, host_now())
    assert survival.outcome(Loss(nodes=("node1",))).unfenced == []
    assert survival.outcome(Loss(nodes=("node1", "node3"))).unfenced == ["node1"]


def test_a_device_that_is_parked_with_its_node_is_not_missed_in_the_monitor_either() -> None:
    text = "location r f rule -inf: #uname ne node2\n"
    root = running(text)
    set_node_attribute(Cib(root), "node2", "standby", "on")
    before = deepcopy(root)
    lrm = etree.SubElement(before.find("status/node_state[@id='2']"), "lrm", id="2")
    history = etree.SubElement(etree.SubElement(lrm, "lrm_resources"), "lrm_resource", {"class": "stonith"})
    history.attrib.update({"id": "f", "type": "fence_x"})
    start = {"operation": "start", "call-id": "1", "rc-code": "0", "op-status": "0", "interval": "0"}
    etree.SubElement(history, "lrm_rsc_op", start, id="f_last_0")
    reader = Reader()
    assert next(view for view in reader.read(before).board.resources if view.id == "f").nodes == ("node2",)
    for board in (reader.read(root).board, build_board(root)):
        assert [view.id for view in board.resources if view.inactive] == ["web", "rest"]


def test_nobody_is_advised_to_let_a_device_run_on_its_own_target() -> None:
    said = "\n".join(explain_resource(running("location own f -inf: node1\n" + OFF_2 + OFF_3), "f").lines())
    assert "configure delete off2" in said and "configure delete own" not in said


def test_what_ran_on_a_node_in_maintenance_starts_elsewhere_once_that_is_fenced(
    hashell: Hashell, cib_file: Path
) -> None:
    assert hashell("configure", "load", "update", "-", stdin=DEVICES + "primitive web Dummy\n").code == 0
    assert hashell("node", "maintenance", "node1").code == 0
    let_run(cib_file, web="node1")
    outcome = FaultSimulator(etree.parse(cib_file).getroot(), 1, host_now()).outcome(Loss(nodes=("node1",)))
    assert not outcome.down and [move[:2] for move in outcome.moved if move[0] == "web"] == [("web", "node1")]


DEVICES = """
property stonith-enabled=true
primitive f stonith:fence_embedded params pcmk_host_list=node1
primitive rest stonith:fence_embedded params pcmk_host_list="node2 node3"
location off2 f -inf: node2
"""


@pytest.mark.parametrize(
    ("command", "reason"),
    [
        ("configure location off3 f -inf: node3", "no other online node may use f"),
        ("resource ban f node3", "no other online node may use f"),
        ("resource stop f", "f is stopped"),
        ("resource param f set pcmk_host_list ndoe1", "no device covers it"),
        ("resource stop rest", ""),
        ("configure location off1 f -inf: node1", ""),
    ],
)
def test_whichever_command_leaves_a_node_unfenced_says_so(hashell: Hashell, command: str, reason: str) -> None:
    assert "no node can" not in hashell("configure", "load", "update", "-", stdin=DEVICES).err
    done = hashell(*command.split())
    assert done.code == 0 and done.err.count("no node can fence node1 any more") == bool(reason) and reason in done.err


@pytest.mark.parametrize("rest", ["node2", "node2 node3"])
def test_who_switches_fencing_on_is_told_of_the_nodes_that_no_device_is_for(hashell: Hashell, rest: str) -> None:
    devices = DEVICES.replace("=true", "=false").replace("node2 node3", rest)
    assert "no node can" not in hashell("configure", "load", "update", "-", stdin=devices).err
    done = hashell("configure", "property", "stonith-enabled=true")
    assert done.code == 0 and done.err.count("no node can fence node3 now that fencing is on") == (rest == "node2")


async def test_a_move_whose_constraint_stays_says_so_too(cib_file: Path) -> None:
    cib_file.write_bytes(etree.tostring(configured(BASE + OFF_2 + "location home f 50: node3\n").root))
    move = Move(CibFile(FileSource(cib_file)), "f", lambda cib: ban(cib, "f", "node3"), away_from=["node3"])
    await move.begin()
    let_run(cib_file, f="node1")
    assert "no node can fence node1 any more" in str((await move.end(settled=True))[-1])


def test_who_starts_a_device_that_no_other_node_may_use_is_told_that_it_is_not_enough(hashell: Hashell) -> None:
    hashell("configure", "load", "update", "-", stdin=DEVICES)
    hashell("resource", "stop", "f")
    assert "no node can" not in hashell("resource", "ban", "f", "node3").err
    assert "no node can fence node1 yet, because no other online node" in hashell("resource", "start", "f").err


def with_a_failed_device(cib_file: Path, text: str = "") -> etree._Element:
    cib_file.write_bytes(etree.tostring(configured(BASE + text).root))
    let_run(cib_file, web="node1", rest="node1", f="", **({"spare": "node2"} if text == SPARE else {}))
    root = etree.parse(cib_file).getroot()
    for probe in root.iterfind(".//lrm_rsc_op[@id='f_last_0']"):
        start = {"id": "f_last_failure_0", "operation": "start", "operation_key": "f_start_0", "rc-code": "1"}
        probe.attrib.update({**start, "transition-key": probe.get("transition-key").replace(":7:", ":0:")})
        set_transient(root, probe.get("on_node"), "fail-count-f#start_0", "INFINITY")
    cib_file.write_bytes(etree.tostring(root))
    return root


def test_who_stops_the_last_device_that_works_is_told(hashell: Hashell, cib_file: Path) -> None:
    assert describe_fencing(with_a_failed_device(cib_file, SPARE)).startswith("Every node has")
    assert "each node has a fencing device" in hashell("cluster", "health").out
    assert "fencing of node1 now depends on f, which has failed" in hashell("resource", "stop", "spare").err
    assert describe_fencing(etree.parse(cib_file).getroot()) == "Fencing of node1 is in doubt: f failed."
    assert "each node has a fencing device" not in hashell("cluster", "health").out
    assert "depends on" not in hashell("resource", "stop", "rest").err


def test_a_device_that_runs_well_has_not_failed_whatever_happened_elsewhere_since(cib_file: Path) -> None:
    root = with_a_failed_device(cib_file)
    assert find_nodes_with_failed_fencing(root) == {"node1": "f"}
    well = root.find("status/node_state[@uname='node2']//lrm_resource[@id='f']/lrm_rsc_op")
    well.attrib.update({"rc-code": "0", "last-rc-change": "-1"})
    assert not find_nodes_with_failed_fencing(root)


def test_nor_has_one_that_is_just_being_started(cib_file: Path) -> None:
    root = with_a_failed_device(cib_file)
    for start in root.iterfind(".//lrm_resource[@id='f']/lrm_rsc_op"):
        start.attrib.update({"rc-code": "193", "op-status": "-1"})
    assert not find_nodes_with_failed_fencing(root)


def test_why_names_the_stopped_device_that_a_lost_node_waits_for() -> None:
    root = running("", "node1")
    meta = etree.SubElement(root.find(".//primitive[@id='f']"), "meta_attributes", id="m")
    etree.SubElement(meta, "nvpair", id="r", name="target-role", value="Stopped")
    said = "\n".join(explain_node(root, "node1").lines())
    assert "it cannot be fenced: f is stopped" in said and "resource start f" in said


def test_a_device_that_has_failed_everywhere_puts_its_node_in_doubt(cib_file: Path) -> None:
    root = with_a_failed_device(cib_file)
    (told,) = (problem for problem in problems_of(build_board(root)) if problem.subject == "f")
    assert told.what.startswith("fencing of node1 may fail, as f is not running") and told.remedy == "configure edit f"
    survival = FaultSimulator(root, 1, host_now())
    assert "But fencing of node1 may fail" in "\n".join(table_lines(survival, list(survival.outcomes())))
    assert "provided that fencing works" in table_lines(survival, list(survival.outcomes()))[0]
    assert table_data(survival, [])["doubts"] == [told.what]
    assert [survival.outcome(Loss(nodes=(name,))).as_json()["doubted"] for name in NODES] == [["node1"], [], []]


def test_a_device_is_no_outage_but_a_node_without_one_is_told_though_nothing_runs_there() -> None:
    survival = FaultSimulator(
        running(OFF_2 + OFF_3 + "location w web inf: node2\nlocation r rest inf: node2\n"), 1, host_now()
    )
    outcome = survival.outcome(Loss(nodes=("node1",)))
    assert not outcome.down and outcome.harmful() and not survival.outcome(Loss(nodes=("node3",))).harmful()
    lines = table_lines(survival, [outcome])
    assert "loss of node1 (not fenced)" in "\n".join(lines)
    assert lines[-1] == "Worst: loss of node1: node1 cannot be fenced."


@pytest.mark.parametrize(("node", "told"), [("node3", 1), ("node2", 0)])
def test_the_monitor_foresees_that_a_stop_takes_the_last_who_may_fence(node: str, told: int) -> None:
    said = forecast_command(f"cluster stop {node}", classify_command(["cluster", "stop", node]), running(OFF_2))
    assert sum(line.startswith("no node can fence node1 any more") for line in said) == told


def test_the_review_tells_of_nodes_without_a_device_when_fencing_is_switched_on() -> None:
    before, after = (running(f"property stonith-enabled={value}\n") for value in ("false", "true"))
    for root in (before, after):
        root.find(".//primitive[@id='rest']//nvpair").set("value", "node2")
    assert any(line.startswith("no node can fence node3 now that fencing is on") for line in effects(before, after))


def test_a_misspelt_target_is_pointed_at(hashell: Hashell) -> None:
    done = hashell("configure", "load", "update", "-", stdin=DEVICES.replace("list=node1", 'list="ndoe1 node4"'))
    assert "target ndoe1 is not a node" in done.err and "did you mean node1?" in done.err
    assert "node4" not in done.err


POWER = "primitive all stonith:fence_x params pcmk_host_list=node1,node2,node3\n"
ONE = "primitive one stonith:fence_x params pcmk_host_list=node1"
WATCHDOG = "rsc_template own stonith:fence_watchdog\nprimitive watchdog @own"
TIMEOUT = "property stonith-watchdog-timeout=10s\n"


@pytest.mark.parametrize("was_enabled", [False, True])
@pytest.mark.parametrize(
    ("text", "nodes", "cause"),
    [
        (f"{POWER}{ONE}\nfencing_topology node3: one", ["node3"], "every fencing level"),
        (f"{POWER}{ONE}\nfencing_topology pattern:.*3 all,one one", ["node3"], "every fencing level"),
        (f"{POWER}fencing_topology node3: watchdog", ["node3"], "every fencing level"),
        (WATCHDOG, [*NODES], "without stonith-watchdog-timeout"),
        (f"{ONE}\n{WATCHDOG} params pcmk_host_list=node2,node3", ["node2", "node3"], "without stonith-watchdog"),
        (f"{TIMEOUT}{WATCHDOG} params pcmk_host_list=NODE1,node2", ["node3"], "pcmk_host_list of watchdog"),
        (f"{POWER}{ONE}\nfencing_topology node3: one all", [], ""),
        (f"{POWER}{ONE} pcmk_host_check=dynamic-list\nfencing_topology node3: one", [], ""),
        ("primitive asked stonith:fence_x\nfencing_topology node3: asked", [], ""),
        (f"{TIMEOUT}{POWER}fencing_topology node3: all watchdog", [], ""),
        (f"{TIMEOUT}{ONE}\n{WATCHDOG} params pcmk_host_list=node2,node3", [], ""),
        (f"property fencing-watchdog-timeout=-1\n{WATCHDOG}", [], ""),
    ],
)
def test_commit_and_health_report_unfenceable_nodes(
    hashell: Hashell, cib_file: Path, text: str, nodes: list[str], cause: str, was_enabled: bool
) -> None:
    if was_enabled:
        cib_file.write_text(cib_file.read_text().replace('"false"', '"true"'))
    Path("new.crm").write_text(f"{text}\nproperty stonith-enabled=true\n")
    commit = hashell("-F", "configure", "load", "update", "new.crm")
    assert commit.code == 0, commit
    assert list(find_fencing_gaps(etree.parse(cib_file).getroot())) == nodes
    health = hashell("cluster", "health").out
    assert ("each node has a fencing device" in health) == (not nodes)
    if nodes:
        assert cause in commit.err and cause in health
    else:
        assert "can fence" not in commit.err and "does not exist" not in commit.err


@pytest.mark.parametrize("starting", [False, True])
def test_health_names_the_node_in_a_running_or_starting_cluster(
    hashell: Hashell, cib_file: Path, starting: bool
) -> None:
    root = running("fencing_topology node3: f\n")
    if starting:
        root.find("status").clear()
        del root.attrib["dc-uuid"]
    cib_file.write_bytes(etree.tostring(root))
    assert hashell("cluster", "health").out.count("PROBLEM node3 cannot be fenced") == 1
