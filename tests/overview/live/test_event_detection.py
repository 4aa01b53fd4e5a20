"""Detection of events between snapshots, and the start times of problems."""

from __future__ import annotations

from dataclasses import replace

from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.model.text.xml_format import parse
from hashell.overview.live.event_detection import add_start_times, events_between, events_of
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.why.detail_report import build_fencing_details
from tests.stack.pengine.cibs import cib, clone, entry, primitive, ran, state
from tests.status.clusters import cluster

NOW = 1_700_000_100.0


def test_changes_between_two_snapshots_become_events() -> None:
    old, new = (snapshot_of(cib, when=NOW).board for cib in (cluster(), cluster(web_on=2, lost=1, db_failed=True)))
    texts = [event.text for event in events_between(old, new, NOW)]
    assert "node1: online → offline" in texts
    assert "ip: Started on node1 → Started on node2" in texts
    assert any(text.startswith("monitor of db failed on node2") for text in texts)
    assert events_between(old, old, NOW) == []
    starting = replace(old, resources=tuple(replace(r, role="Starting") for r in old.resources))
    broken = replace(old, resources=tuple(replace(r, failed=r.id == "ip") for r in old.resources))
    texts = [event.text for event in events_between(starting, broken, NOW)]
    assert "ip: Starting on node1 → FAILED on node1" in texts
    again = replace(broken, resources=tuple(replace(r, role="Stopping") if r.failed else r for r in broken.resources))
    assert not [event for event in events_between(broken, again, NOW) if "→" in event.text]


def test_new_term_is_not_a_configuration_change() -> None:
    old = replace(snapshot_of(cluster(), when=NOW).board, version=(0, 7, 3))
    assert events_between(old, replace(old, version=(1, 7, 0)), NOW) == []
    assert [event.id for event in events_between(old, replace(old, version=(1, 8, 0)), NOW)] == [
        "configuration.changed"
    ]


def test_clone_events_name_only_the_instances_that_changed() -> None:
    def look(**roles: str) -> Board:
        return build_board(root_of(**roles), now=NOW)

    def root_of(**roles: str) -> etree._Element:
        states = [state(int(node[1:]), ran("st")) if role else state(int(node[1:])) for node, role in roles.items()]
        root = parse(cib(clone("st-clone", primitive("st"), promotable="true"), states="".join(states), nodes=3))
        for node, role in roles.items():
            if role == "promote":
                history = root.find(f"status/node_state[@uname='{node}']//lrm_resource")
                history.append(parse(entry("st", "promote", call=2).replace("st_last_0", "st_promote_0")))
        return root

    both, two, away = (
        look(n1="start", n2="promote", n3="start"),
        look(n1="", n2="promote", n3="start"),
        look(n1="", n2="", n3=""),
    )
    assert [event.text for event in events_between(both, two, NOW)] == ["st: Stopped on n1"]
    refreshed = events_between(both, two, NOW, root_of(n1="", n2="promote", n3="start"))
    assert [(event.text, event.bad) for event in refreshed] == [("st: Unknown on n1", False)]
    assert events_between(both, two, NOW, root_of(n1="stop", n2="promote", n3="start"))[0].text == "st: Stopped on n1"
    assert [event.text for event in events_between(two, both, NOW)] == ["st: Unpromoted on n1"]
    swapped = look(n1="promote", n2="start", n3="start")
    told = [event.text for event in events_between(both, swapped, NOW)]
    assert sorted(told) == ["st: Promoted on n2 → Unpromoted on n2", "st: Unpromoted on n1 → Promoted on n1"]
    gone = events_between(two, away, NOW)
    assert [(event.text, event.bad) for event in gone] == [("st: Stopped on n2", True), ("st: Stopped on n3", True)]
    assert [event.text for event in events_between(both, replace(both, resources=()), NOW)] == ["st was removed"]


def test_events_of_the_history_are_in_order_and_without_monitors() -> None:
    cib = cluster(db_failed=True)
    events = events_of(cib, snapshot_of(cib, when=NOW).board)
    assert [e.when for e in events] == sorted(e.when for e in events)
    assert events[-1].bad and "the database is gone" in events[-1].text
    assert not any(e.text.startswith("monitor of ip") for e in events)


def test_problem_is_dated_from_its_observed_event() -> None:
    old, new = (snapshot_of(cib, when=NOW).board for cib in (cluster(), cluster(web_on=2, lost=1)))
    new = replace(new, have_quorum=False)
    events = [*events_between(old, new, NOW - 60), *events_between(new, new, NOW)]
    since = {p.what: p.since for p in add_start_times(problems_of(new), events)}
    no_quorum = "this partition has no quorum: all resources must stop"
    assert since["node1 is offline"] == since[no_quorum] == int(NOW - 60)
    disabled = replace(new, stonith_enabled=False, dc="")
    since = {p.what: p.since for p in add_start_times(problems_of(disabled), events)}
    assert since["no DC elected: no actions are being scheduled"] == 0
    assert all(when == 0 for text, when in since.items() if "disabled" in text)


def test_manual_confirmation_is_not_reported_as_fencing() -> None:
    said = FencingEvent("node3", "off", "success", "a human", "node1", "stonith_admin.7", int(NOW) - 20)
    down = cluster(lost=3)
    stopped_since = build_board(down, DaemonState((said,)), now=NOW)
    assert "node3 is offline" in [each.what for each in problems_of(stopped_since)], "it has a history again"
    down.find("status/node_state[@uname='node3']").remove(down.find("status/node_state[@uname='node3']/lrm"))
    board = build_board(down, DaemonState((said,)), now=NOW)
    (event,) = [event for event in events_of(cluster(), board) if event.kind == "fencing"]
    assert event.text == "node3 was confirmed by hand to be down, on node1: no fence device was used"
    assert "node3 was confirmed by hand to be down and is offline" in [each.what for each in problems_of(board)]
    story = build_fencing_details(said)
    assert "fenced" not in story.text() and story.title == "Who confirmed that node3 was down?"


def test_move_within_one_second_is_reported_in_execution_order() -> None:
    states = state(1, ran("ip", "stop"), ran("web", "stop")) + state(2, ran("ip"), ran("web"))
    root = parse(cib(primitive("ip") + primitive("web"), states=states))
    for op, call in zip(root.iter("lrm_rsc_op"), (31, 30, 4, 5), strict=True):
        op.attrib.update({"last-rc-change": str(int(NOW)), "call-id": str(call)})
    told = [event.text.partition(":")[0] for event in events_of(root, build_board(root, now=NOW))]
    assert told == ["stop of web on n1", "stop of ip on n1", "start of ip on n2", "start of web on n2"]


def test_start_of_a_running_resource_is_reported_as_a_reload() -> None:
    def look(role: str, *nodes: str) -> Board:
        board = build_board(parse(cib(primitive("web"), states=state(1, ran("web")))), now=NOW)
        return replace(board, resources=tuple(replace(r, role=role, nodes=nodes) for r in board.resources))

    def told(old: Board) -> str:
        return events_between(old, look("Starting", "n1"), NOW)[0].text

    assert told(look("Started", "n1")).startswith("web: reload on n1 (or a restart")
    assert all("→ Starting" in told(old) for old in (look("Stopping", "n1"), look("Stopped"), look("Started", "n2")))


def test_start_of_a_fence_device_is_not_reported_as_fencing() -> None:
    root = parse(cib(primitive("fencing"), states=state(1, ran("fencing"))))
    next(root.iter("lrm_resource")).set("class", "stonith")
    next(root.iter("lrm_rsc_op")).set("last-rc-change", str(int(NOW)))
    assert events_of(root, build_board(root, now=NOW))[0].text == "start of the device fencing on n1: OK"


def test_each_change_of_a_ticket_is_an_event() -> None:
    def look(attributes: str) -> Board:
        tickets = f'<tickets><ticket_state id="site" {attributes}/></tickets>'
        return build_board(parse(cib(primitive("db"), states=state(1) + tickets)), now=NOW)

    revoked, granted, standby = map(look, ("", 'granted="true"', 'granted="true" standby="true"'))
    steps = (revoked, granted), (granted, granted), (granted, standby), (standby, revoked)
    events = [event for old, new in steps for event in events_between(old, new, NOW)]
    assert [event["status"] for event in events] == ["granted", "standby", "revoked"]
    assert {(event.id, event["ticket"]) for event in events} == {("ticket.changed", "site")}
