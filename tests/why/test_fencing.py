"""Why a node was fenced, from the fence history and the logs and inputs of that time."""

from __future__ import annotations

import os
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from hashell.client.fencing.history import FencingEvent
from hashell.history.history_files import Records, stored_records
from hashell.history.replay import Replay
from hashell.model.text.xml_format import parse
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.tui.panes.detail_pane import DetailRequest
from hashell.tui.table_rows.tabs import fencing_rows
from hashell.why.detail_report import build_fencing_details, build_node_details
from hashell.why.fencing import describe_fencing
from hashell.why.nodes import explain_node
from tests.stack.pengine.cibs import cib, clone, options, primitive, ran, state
from tests.why.situations import FENCE

WHEN = 1_798_047_926  #: 2026-12-23 17:45:26 UTC
FENCED = FencingEvent("n1", "reboot", "success", "n2", "n2", "crmd.5", WHEN)
LOG = """\
2026-12-23 17:45:15,851 n2 crmd[5] NOTICE: requesting fencing (reboot) of n1
2026-12-23 17:45:26,848 n2 stonithd[3] NOTICE: reboot of n1 by n2 for crmd.5@n2 succeeded
"""


@pytest.fixture
def records(tmp_path: Path) -> Iterator[Records]:
    """Provide n2's records: the scheduler input that led to the fencing, and its log."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "UTC")
        time.tzset()
        question = cib(
            primitive("web") + primitive("db") + FENCE + f'<clone id="everywhere">{primitive("copy")}</clone>',
            '<rsc_location id="home" rsc="db" node="n2" score="-INFINITY"/>',
            states=state(1, ran("web"), ran("db"), ran("fence"), ran("copy"), online=False) + state(2, ran("copy")),
            config=options(stonith_enabled="true"),
        )
        folder = tmp_path / "n2"
        (folder / "pengine").mkdir(parents=True)
        (folder / "pengine" / "pe-warn-7").write_text(question)
        (folder / "hashell.log").write_text(LOG)
        for path in folder.rglob("*"):
            os.utime(path, (WHEN - 10, WHEN - 10))
        yield stored_records(tmp_path)
    time.tzset()


def test_description_gives_requester_reason_recovery_and_duration(records: Records) -> None:
    assert describe_fencing(FENCED, records)[0] == [
        "requested by the cluster, whose DC was n2",
        "the scheduler's reason: peer is no longer part of the cluster",
        "the cluster assigned web to n2",
        "db ran there, and no other node could take over",
        "fencing took 11.0 s",
    ]


def test_details_name_the_newly_promoted_node_and_quote_the_fencing_log(records: Records) -> None:
    folder = records.places[0][2][0].parent
    disk = clone("disks", primitive("disk"), promotable="true")
    question = cib(
        disk + FENCE,
        states=state(1, ran("disk", "promote"), online=False, attrs={"master-disk": "10"})
        + state(2, ran("disk"), ran("fence"), attrs={"master-disk": "5"}),
        config=options(stonith_enabled="true"),
    )
    (folder / "pengine" / "pe-warn-7").write_text(question)
    lines = ["Dec 23 17:45:23.000 n2 pacemaker-based [3] (node_left) \tnotice: n1 state is now lost"]
    for second in range(30, 60):
        start = f"Dec 23 17:45:{second}.000 n2 pacemaker-based [3]"
        lines += [f'{start} (cib_perform_op) \tinfo: ++ <node_state uname="n1"/>', f"{start} (x) \tnotice: n1 is back"]
    (folder / "pacemaker.log").write_text("\n".join(lines))
    for path in folder.rglob("pe-*"):
        os.utime(path, (WHEN - 10, WHEN - 10))
    os.utime(folder / "pacemaker.log", (WHEN + 60, WHEN + 60))
    kept = stored_records(folder.parent)
    assert "disk was then scheduled for promotion on n2" in describe_fencing(FENCED, kept)[0]
    _, (_, told) = build_fencing_details(FENCED, kept, Replay(kept).log_lines).sections
    assert "n1 state is now lost" in "".join(told) and "requesting fencing" in "".join(told)
    assert not any("<node_state" in line for line in told)


def test_without_records_the_fence_history_is_used() -> None:
    by_hand = FencingEvent("n1", "off", "failed", "", "n2", "stonith_admin.7", WHEN, "no such plug")
    story = build_fencing_details(by_hand)
    assert story.title == "Why could n1 not be fenced?"
    assert "no such plug" in story.text() and "requested by a user on n2, with stonith_admin" in story.text()


def test_fencing_by_a_user_has_no_scheduler_reason(records: Records) -> None:
    told, _ = describe_fencing(replace(FENCED, client="stonith_admin.7"), records)
    assert "a user on" in told[0] and not any("scheduler's reason" in line for line in told)


@pytest.mark.parametrize(("result", "when"), [("failed", WHEN), ("pending", 0)])
def test_incomplete_fencing_reports_no_moved_resources(records: Records, result: str, when: int) -> None:
    told, _ = describe_fencing(replace(FENCED, state=result, when=when), records)
    assert "web needed this fencing in order to move to n2" in told
    assert not any("assigned" in line or "fencing took" in line for line in told)


def test_times_do_not_come_from_a_later_loss_of_the_same_node(records: Records) -> None:
    def loss(minute: int, fenced: str, up: str) -> str:
        said = (
            ("15,000", f"membership[9] NOTICE: A new membership (1.{minute}) was formed. Members left: 1"),
            ("15,000", "membership[9] NOTICE: Failed to receive the leave message. failed: 1"),
            ("16,000", "crmd[5] NOTICE: requesting fencing (reboot) of n1"),
            (fenced, "stonithd[3] NOTICE: reboot of n1 by n2 for crmd.5@n2 succeeded"),
            (up, "crmd[5] NOTICE: result of web_start_0 on n2: rc=0 status=0"),
            ("50,000", "crmd[5] INFO: S_TRANSITION_ENGINE -> S_IDLE on I_TE_SUCCESS"),
        )
        return "".join(f"2026-12-23 17:{minute}:{second} n2 {text}\n" for second, text in said)

    log = records.places[0][2][0].parent / "hashell.log"
    log.write_text(loss(45, "26,000", "35,000") + loss(48, "17,000", "18,000"))
    os.utime(log, (WHEN + 300, WHEN + 300))
    told, _ = describe_fencing(FENCED, stored_records(log.parent.parent))
    assert "resources recovered: web on n2 after 20.0 s" in told
    assert "fencing took 10.0 s" in told


def test_node_details_explain_the_latest_fencing(records: Records) -> None:
    events = (replace(FENCED, when=WHEN - 3600), FENCED, replace(FENCED, action="on", when=WHEN + 60))
    shot = snapshot_of(parse(cib(FENCE)), events, when=WHEN + 90)
    answer = dict(build_node_details(shot, "n1", records=records).sections)["Why was n1 fenced?"]
    assert answer == ["n1 was fenced on 2026-12-23 17:45:26 by n2", *describe_fencing(FENCED, records)[0]]


@pytest.mark.parametrize("tab", ["board", "fencing"])
def test_detail_preview_does_not_read_logs(records: Records, tab: str) -> None:
    shot = snapshot_of(parse(cib(primitive("web"), states=state(1) + state(2)).encode()), (FENCED,), when=WHEN)
    told = "\n".join(DetailRequest(shot, fencing_rows(shot.board)[0], "n1", tab=tab, records=records).answer())
    assert "peer is no longer part of the cluster" in told and "fencing took" not in told


@pytest.mark.parametrize(("between", "is_mentioned"), [("dc.idle", True), ("fencing.failed node=n1", False)])
def test_the_answer_off_is_mentioned_for_its_own_fencing(records: Records, between: str, is_mentioned: bool) -> None:
    log = records.places[0][2][0].parent / "hashell.log"
    events = (
        ("16", "fencing.found-off node=n1 devices=pdu-1"),
        ("17", "fencing.delay-ended node=n1 devices=bmc-1 remaining_ms=9500"),
        ("19", between),
    )
    log.write_text(
        "".join(f"2026-12-23 17:45:{at},000 n2 stonithd[3] NOTICE: text | event={id}\n" for at, id in events)
    )
    os.utime(log, (WHEN, WHEN))
    told, _ = describe_fencing(FENCED, stored_records(log.parent.parent))
    assert any("bmc-1" in line and "9.5 s" in line for line in told) == is_mentioned
    assert any("pdu-1" in line for line in told) == is_mentioned


@pytest.mark.parametrize(
    ("reason", "age", "is_mentioned"), [("returned", 60, True), ("returned", 7200, False), ("expired", 60, False)]
)
def test_why_node_mentions_a_recent_return_from_a_hold(
    tmp_path: Path, reason: str, age: int, is_mentioned: bool
) -> None:
    when = int(time.time()) - age
    stamp = time.strftime("%Y-%m-%d %H:%M:%S,000", time.localtime(when))
    (tmp_path / "n2").mkdir()
    (tmp_path / "n2" / "hashell.log").write_text(
        f"{stamp} n2 crmd[5] NOTICE: text | event=fencing.hold-ended node=n1 reason={reason}\n"
    )
    root = parse(cib(primitive("web"), states=state(1, ran("web")) + state(2)))
    root.find("status/node_state").set("in_ccm", str(when))
    answers = explain_node(root, "n1", records=stored_records(tmp_path)).answers
    assert any(answer.question == "fencing-hold" for answer in answers) == is_mentioned


@pytest.mark.parametrize(
    ("earlier", "is_used"),
    [("fencing.held node=n1 remaining_ms=5000", False), ("fencing.requested node=n1 action=reboot", True)],
    ids=["from a hold", "while it was being fenced"],
)
def test_an_input_from_before_the_node_returned_explains_only_a_fencing_in_progress(
    records: Records, earlier: str, is_used: bool
) -> None:
    log = records.places[0][2][0].parent / "hashell.log"
    events = (("17", earlier), ("19", "membership.formed ring=1.9 joined=1"))
    log.write_text("".join(f"2026-12-23 17:45:{at},000 n2 crmd[5] NOTICE: text | event={id}\n" for at, id in events))
    os.utime(log, (WHEN, WHEN))
    told, _ = describe_fencing(replace(FENCED, state="failed"), stored_records(log.parent.parent))
    assert any("web" in line for line in told) == is_used
