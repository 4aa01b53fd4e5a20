"""Operation results and fencing are recognized in the wording of Pacemaker 1.1 to 3.0."""

from __future__ import annotations

import pytest

from hashell.history.log_parser import LogLine
from hashell.model.events import EventId

START = "Result of start operation for web on n1: "
PROBE = "Result of probe operation for web on n1: "


@pytest.mark.parametrize(
    ("text", "outcome", "is_failure"),
    [
        ("LRM operation web_start_0 (call=4, rc=0, cib-update=9, confirmed=true) ok", "ok", False),
        ("LRM operation web_monitor_5000 (7) Timed Out (timeout=20000ms)", "failed", True),
        ("Operation web_monitor_0: not running (node=n1, call=2, rc=7, cib-update=8, confirmed=true)", "ok", False),
        ("Operation web_stop_0: unknown error (node=n1, call=5, rc=1, cib-update=9, confirmed=true)", "failed", True),
        (f"{START}0 (ok) | call=4 key=web_start_0 confirmed=true cib-update=9", "ok", False),
        (f"{START}1 (unknown error)", "failed", True),
        (f"{PROBE}7 (not running)", "ok", False),
        (f"{PROBE}8 (master)", "ok", False),
        (f"{PROBE}9 (master (failed))", "failed", True),
        (f"{PROBE}master", "ok", False),
        (f"{PROBE}promoted (failed)", "failed", True),
        (f"{PROBE}not installed (no such file)", "failed", False),
        (f"{PROBE}Timed Out after 20s (Resource agent did not complete within 20s)", "failed", True),
        (f"{START}ok", "ok", False),
        (f"{START}error (port 80 (http) is in use) | rc=1", "failed", True),
        (f"{START}OK | graph action confirmed; call=4 key=web_start_0 rc=0", "ok", False),
        (f"{START}Error occurred", "failed", True),
        ("Result of monitor operation for web on n1: Not running", "failed", True),
        ("Result of monitor operation for web on n1: Cancelled", "cancelled", False),
        (f"{START}Splendid", "unknown", False),
    ],
)
def test_result_is_judged_in_every_wording(text: str, outcome: str, is_failure: bool) -> None:
    line = LogLine(1.0, "n1", f"crmd[9]: notice: {text}")
    assert [line.field(EventId.OPERATION_RESULT, name) for name in ("resource", "node", "outcome")] == [
        "web",
        "n1",
        outcome,
    ]
    assert (line.failure is not None) == is_failure


@pytest.mark.parametrize(
    ("text", "event"),
    [
        ("Executing reboot fencing operation (9) on n2 (timeout=60000)", EventId.FENCING_REQUESTED),
        ("Operation reboot of n2 by n1 for crmd.9@n1.0a1b2c3d: OK", EventId.FENCING_SUCCEEDED),
        ("Operation 'reboot' targeting n2 on n1 for pacemaker-controld.9@n1.0a1b2c3d: OK", EventId.FENCING_SUCCEEDED),
        ("Operation 'off' targeting n2 by n1 for stonith_admin.9@n1: OK (complete)", EventId.FENCING_SUCCEEDED),
        ("Peer n2 was terminated (reboot) by n1 for n1: OK (ref=0a1b) by client crmd.9", EventId.FENCING_SUCCEEDED),
        ("Peer n2 was terminated (reboot) by n1 on behalf of pacemaker-controld.9@n1: OK", EventId.FENCING_SUCCEEDED),
        ("Operation reboot of n2 by <no-one> for crmd.9@n1.0a1b2c3d: No such device", EventId.FENCING_FAILED),
    ],
)
def test_fencing_is_recognized_in_every_wording(text: str, event: EventId) -> None:
    assert LogLine(1.0, "n1", f"stonith-ng[7]: notice: {text}").field(event, "node") == "n2"
