"""The analysis claims no more than the logs show, and ignores no reason that they state."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from hashell.analysis.document import Document
from hashell.analysis.page import render_page
from tests.analysis.log_lines import FENCED, LOSS, UNKNOWN
from tests.analysis.reports import analyze_log, analyze_paths, list_causes
from tests.stack.pengine.cibs import cib, primitive, ran, state

SCHEDULER = "n1 pacemaker-schedulerd[8]:"
IDLE = "n1 pacemaker-controld[9]: notice: State transition S_TRANSITION_ENGINE -> S_IDLE"
START = "00:00 n1 corosync[5]: [MAIN  ] Corosync Cluster Engine 3.1.7 starting up"
BLOCKED = f"{SCHEDULER} notice: Actions: Start      shop    ( n1 )  due to no quorum (blocked)"
TWICE = f"{SCHEDULER} error: ocf resource shop might be active on 2 nodes (attempting recovery)"
RELAYED = r"[ ocf-exit-reason:Two routes match\n ]"
FAILURE = [("unknown", "resource-failure")]


def result(action: str, outcome: str = "ok", node: str = "n1", resource: str = "shop") -> str:
    return f"{node} pacemaker-controld[9]: notice: Result of {action} operation for {resource} on {node}: {outcome}"


def analyze_hashell_log(folder: Path, *lines: str) -> Document:
    """Analyze a log of n1 whose lines begin with `MM:SS`."""
    (folder / "hashell.log").write_text("".join(f"2026-05-06 10:{line[:5]},000 n1{line[5:]}\n" for line in lines))
    return analyze_paths(folder)


def first_cause(document: Document) -> Document:
    return document["incidents"][0]["causes"][0]


@pytest.mark.parametrize(
    "line",
    [
        "pengine: [8]: ERROR: native_add_running: Resource ocf::Ledger:shop appears to be active on 2 nodes.",
        "pengine[8]: error: Resource shop (ocf::Ledger) is active on 2 nodes attempting recovery",
        "pengine[8]: error: Resource shop is active on 2 nodes (shutting it down)",
        "pacemaker-schedulerd[8]: error: ocf resource shop is active on 2 nodes (waiting for an administrator)",
        "pacemaker-schedulerd[8]: error: systemd resource shop:0 might be active on 2 nodes (attempting recovery)",
        "schedulerd[8] ERROR: Resource shop may be active on 2 nodes (make sure that only the cluster starts it)",
    ],
    ids=["1.1.0", "1.1.7", "2.0", "2.1.0", "2.1.3", "hashell"],
)
def test_resource_that_was_active_twice_is_an_incident(line: str, tmp_path: Path) -> None:
    stops = (f"00:02 {result('stop', node=node)}" for node in ("n1", "n2"))
    document = analyze_log(tmp_path, f"00:01 n1 {line}", *stops, f"00:03 {result('start')}")
    (incident,) = document["incidents"]
    assert list_causes(document) == [("confirmed", "active-twice")] and not document["leftovers"]
    assert all(name in incident["what"].split() for name in ("shop", "n1", "n2"))
    assert "active-twice" in render_page(document)


def test_event_names_the_nodes_of_a_resource_that_was_active_twice(tmp_path: Path) -> None:
    message = "00:01 schedulerd[8] ERROR: Resource shop may be active on 2 nodes (make sure)"
    event = '00:01 crmd[9] ERROR: text | event=resource.active-twice resource=shop nodes="n2 n3"'
    for lines in ([event], [message, event]):
        (incident,) = analyze_hashell_log(tmp_path, *lines)["incidents"]
        assert len(incident["causes"]) == 1 and "n2 and n3" in incident["what"]


@pytest.mark.parametrize(("between", "repeats"), [([], 0), ([f"00:02 {result('stop')}"], 1)])
def test_repeated_report_of_two_copies_counts_only_after_a_stop(
    between: list[str], repeats: int, tmp_path: Path
) -> None:
    incidents = analyze_log(tmp_path, f"00:01 {TWICE}", *between, f"15:01 {TWICE}")["incidents"]
    assert sum(1 + len(each["repeats"]) for each in incidents) == 1 + repeats


def test_failed_probe_is_no_proof_of_a_second_copy(tmp_path: Path) -> None:
    cause = first_cause(analyze_log(tmp_path, f"00:00 {result('probe', 'error')}", f"00:01 {TWICE}"))
    assert cause["kind"] == "active-twice" and "probe" in cause["text"]


@pytest.mark.parametrize(
    ("line", "kind"),
    [
        (BLOCKED, "quorum"),
        (f"{SCHEDULER} notice:  * Stop       shop    ( n1 )   due to no quorum", "quorum"),
        (f"{SCHEDULER} notice: Actions: Start shop ( n1 ) due to unrunnable disk start (blocked)", "blocked"),
        ("n1 pengine[8]: notice: LogActions: Start   shop\t(n1 - blocked)", "blocked"),
    ],
)
def test_service_that_the_scheduler_keeps_down_is_an_incident(line: str, kind: str, tmp_path: Path) -> None:
    document = analyze_log(tmp_path, START, f"00:24 {line}", f"00:24 {IDLE}", f"15:24 {line}", f"15:24 {IDLE}")
    assert list_causes(document) == [("confirmed", kind)]


@pytest.mark.parametrize(("minute", "expected"), [("01", []), ("40", [("confirmed", "quorum")])])
def test_wait_for_quorum_is_an_incident_only_if_it_lasts(
    minute: str, expected: list[tuple[str, str]], tmp_path: Path
) -> None:
    document = analyze_log(tmp_path, START, f"00:24 {BLOCKED}", f"00:24 {IDLE}", f"{minute}:00 {result('start')}")
    assert list_causes(document) == expected and not document["inconclusive"]


@pytest.mark.parametrize(
    ("lines", "is_clear"),
    [
        ([], False),
        (["n1 pengine[8]: warning: We do not have quorum - fencing and resource management disabled"], False),
        ([result("probe", "not running")], False),
        ([result("probe", "not running", resource="mail"), result("start")], False),
        ([IDLE, f"{SCHEDULER} notice: Actions: Start shop ( n2 )"], False),
        ([f"{SCHEDULER} notice: Actions: Start shop ( n2 )", IDLE], True),
        ([f"{SCHEDULER} notice: Actions: Start shop ( n1 )", result("probe", "not running"), IDLE], False),
        (["n1 pengine[8]: notice: LogActions: Start   shop\t(n1)", IDLE], False),
        ([f"{SCHEDULER} notice: Actions: Start shop ( n1 )", result("start"), IDLE], True),
        ([result("probe", "not running"), result("start", node="n2")], True),
    ],
)
def test_all_clear_needs_every_known_service_running(lines: list[str], is_clear: bool, tmp_path: Path) -> None:
    document = analyze_log(tmp_path, START, f"00:10 {IDLE}", *(f"00:2{at} {line}" for at, line in enumerate(lines)))
    assert not document["incidents"] and document["inconclusive"] is not is_clear


@pytest.mark.parametrize(
    ("history", "role", "is_clear"), [(ran("shop"), "Started", True), ("", "Stopped", True), ("", "Started", False)]
)
def test_last_cib_shows_which_services_are_wanted(history: str, role: str, is_clear: bool, tmp_path: Path) -> None:
    root = etree.fromstring(cib(primitive("shop", target_role=role), states=state(1, history) + state(2)))
    (tmp_path / "cib.xml").write_bytes(etree.tostring(root))
    (tmp_path / "messages").write_text(f"2024-05-06T10:00:00Z {IDLE}\n")
    assert analyze_paths(tmp_path)["inconclusive"] is not is_clear


@pytest.mark.parametrize("tag", ["/fence_cloud[900]", "/usr/sbin/fence_cloud[900]", "fence_cloud", "/fence_cloud"])
def test_fence_agent_error_is_quoted_whatever_its_tag(tag: str, tmp_path: Path) -> None:
    document = analyze_log(tmp_path, f"00:00 {result('start')}", f"00:01 n1 {tag}: Failed: no such application")
    assert [each["line"] for each in document["leftovers"]] == [2]


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ([result("monitor", "not running (Two routes match)")], [("likely", "agent-error")]),
        ([result("start", "not running (Two routes match)")], [("confirmed", "agent-error")]),
        (
            ["n1 Ledger(shop)[4]: ERROR: Two routes match", result("monitor", "not running")],
            [("likely", "agent-error")],
        ),
        ([result("start", "error"), f"n1 crmd[9]: notice: n1-shop_start_0:12 {RELAYED}"], [("likely", "agent-error")]),
        ([result("start", "error"), f"n1 crmd[9]: shop_start_0@n1 output {RELAYED}"], [("likely", "agent-error")]),
        (["n1 shopd[4]: fatal: Two routes match", result("monitor", "not running")], [("likely", "agent-error")]),
        (["n1 Ledger(shop)[4]: ERROR: shop is not running", result("monitor", "not running")], FAILURE),
        ([result("monitor", "not running (inactive)")], FAILURE),
    ],
)
def test_stated_reason_is_the_cause_of_a_failure(
    lines: list[str], expected: list[tuple[str, str]], tmp_path: Path
) -> None:
    document = analyze_log(tmp_path, *(f"00:01 {line}" for line in lines))
    cause = first_cause(document)
    assert list_causes(document) == expected
    assert expected == FAILURE or ("Two routes match" in cause["text"] and not cause["candidates"])


@pytest.mark.parametrize("outcome", ["invalid parameter", "not installed"])
@pytest.mark.parametrize("is_everywhere", [True, False])
def test_probe_with_a_reason_is_an_incident_if_it_leaves_no_node(
    outcome: str, is_everywhere: bool, tmp_path: Path
) -> None:
    refusal = f"{outcome} (Two routes match)"
    probes = [result("probe", refusal), result("probe", refusal if is_everywhere else "not running", "n2")]
    corrected = [result("probe", "not running", "n2"), result("start", node="n2")]
    document = analyze_log(tmp_path, *(f"00:01 {each}" for each in probes), *(f"00:05 {each}" for each in corrected))
    assert len(document["incidents"]) == is_everywhere
    assert not is_everywhere or "Two routes match" in first_cause(document)["text"]


def test_stated_reason_is_the_trigger_of_an_interruption(tmp_path: Path) -> None:
    decision = f"00:00 {SCHEDULER} notice: Actions: Restart shop ( n1 ) due to resource definition change"
    (found,) = analyze_log(tmp_path, decision, f"00:01 {result('stop')}", f"00:02 {result('start')}")["interruptions"]
    assert found["causes"][0]["text"] == "resource definition change"


def test_stated_reason_is_the_cause_of_a_fencing(tmp_path: Path) -> None:
    decision = f"00:00 {SCHEDULER} warning: Cluster node n2 will be fenced: deadman ticket was lost"
    assert list_causes(analyze_log(tmp_path, decision, FENCED)) == [("confirmed", "required-fencing")]


def test_note_on_an_old_failure_gives_its_reason(tmp_path: Path) -> None:
    old = "warning: Unexpected result (error: no disk) was recorded for start of shop on n2 at May  2 08:00:00 2020"
    assert any("no disk" in note for note in analyze_log(tmp_path, f"00:00 {SCHEDULER} {old}")["notes"])


def test_fencing_that_a_user_of_hashell_requested_is_no_loss(tmp_path: Path) -> None:
    document = analyze_hashell_log(
        tmp_path,
        "00:00 stonithd[3] NOTICE: requesting that n1 perform reboot of n2",
        "00:03 membership[4] NOTICE: text | event=membership.token-lost elapsed_ms=0",
        "00:04 crmd[5] NOTICE: text | event=fencing.requested node=n2 action=reboot",
        "00:09 stonithd[3] NOTICE: text | event=fencing.succeeded node=n2 action=reboot client=hashell.7@n1",
    )
    assert list_causes(document) == [("confirmed", "requested-fencing")]


@pytest.mark.parametrize("outcome", ["not running", "Timed Out"])
@pytest.mark.parametrize("program", ["shopd", "backup"])
def test_only_the_kill_of_its_own_process_explains_a_failure(program: str, outcome: str, tmp_path: Path) -> None:
    kill = f"00:01 n1 kernel: Out of memory: Killed process 77 ({program}) total-vm:9kB"
    cause = first_cause(analyze_log(tmp_path, kill, f"00:05 {result('monitor', outcome)}"))
    assert (cause["kind"] == "out-of-memory") is (program == "shopd")


@pytest.mark.parametrize(
    "line",
    [
        "kernel: Out of memory: Killed process 77 (corosync-notify) total-vm:9kB",
        "systemd[1]: exporter-corosync.service: Main process exited, code=killed",
        "kernel: veth3a1: Link is Down",
    ],
)
def test_event_of_another_process_does_not_explain_a_node_loss(line: str, tmp_path: Path) -> None:
    assert list_causes(analyze_log(tmp_path, f"00:08 n2 {line}", *LOSS, FENCED)) == UNKNOWN


@pytest.mark.parametrize(
    ("line", "resource", "is_own"),
    [
        ("/fence_cloud[9]: ERROR: quux", "st-n2", True),
        ("/fence_cloud[9]: ERROR: quux", "shop", False),
        ("Ledger(mail)[9]: ERROR: quux", "shop", False),
    ],
)
def test_only_its_own_agent_is_evidence_for_a_resource(line: str, resource: str, is_own: bool, tmp_path: Path) -> None:
    cause = first_cause(analyze_log(tmp_path, f"00:01 n1 {line}", f"00:02 {result('start', 'error', 'n1', resource)}"))
    assert ("quux" in str(cause)) is is_own


@pytest.mark.parametrize(
    "line",
    [
        "notice: Transition 3 action 7 (shop_monitor_2000 on n2): expected 'promoted' but got 'ok'",
        "warning: Action 7 (shop_monitor_2000) on n2 failed (target: 8 vs. rc: 0): Error",
    ],
)
def test_monitor_that_finds_another_role_has_failed(line: str, tmp_path: Path) -> None:
    assert "unpromoted instead of promoted" in first_cause(analyze_log(tmp_path, f"00:01 n1 crmd[9]: {line}"))["text"]


@pytest.mark.parametrize(
    ("text", "guesses"),
    [
        (f"2024-05-06T10:00:00Z {result('start')}", []),
        (f"May  6 10:00:00 {result('start')}", ["2024"]),
        ("2024-05-06 10:00:00 Ledger(shop)[4]: INFO: started", ["n1"]),
    ],
)
def test_guessed_year_or_host_is_noted(text: str, guesses: list[str], tmp_path: Path) -> None:
    (tmp_path / "journal.log").write_text(f"2024-05-06T09:00:00Z {result('start')}\n")
    (tmp_path / "pasted.log").write_text(text)
    notes = analyze_paths(tmp_path)["notes"]
    assert len(notes) == len(guesses)
    assert all("pasted.log" in note and guess in note for note, guess in zip(notes, guesses))


def lose(node: int, minute: int, second: int = 0) -> list[str]:
    ring = f"1.{minute}{second}"
    return [
        f"{minute:02}:{second:02} n1 corosync[5]: [TOTEM ] A new membership ({ring}) was formed. Members left: {node}",
        f"{minute:02}:{second:02} n1 corosync[5]: [TOTEM ] Failed to receive the leave message. failed: {node}",
        f"{minute:02}:{second:02} n1 crmd[9]: notice: Node n{node} state is now lost",
    ]


@pytest.mark.parametrize(
    ("between", "count"),
    [
        ([FENCED], 2),
        (["00:20 n1 corosync[5]: [TOTEM ] A new membership (1.a) was formed. Members joined: 2"], 2),
        ([], 1),
    ],
    ids=["fenced", "returned", "still-unclean"],
)
def test_loss_after_a_settled_one_is_another_incident(between: list[str], count: int, tmp_path: Path) -> None:
    assert len(analyze_log(tmp_path, *lose(2, 0, 12), *between, *lose(3, 0, 55))["incidents"]) == count


@pytest.mark.parametrize(("minute", "count"), [(5, 1), (50, 2)])
def test_unexplained_losses_of_a_node_are_repeats_only_in_quick_succession(
    minute: int, count: int, tmp_path: Path
) -> None:
    assert len(analyze_log(tmp_path, *lose(2, 0), *lose(2, minute))["incidents"]) == count
