"""A partial log gives neither a wrong cause nor the claim that nothing happened."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.analysis.log_lines import FENCED, LOSS, UNKNOWN
from tests.analysis.reports import analyze_log, analyze_paths, list_causes

TIMEOUT, RING, _, GONE, SCHEDULED = LOSS
UNEXPECTED = "00:12 n1 pacemaker-controld[9]: warning: Stonith/shutdown of node n2 was not expected"
SHUTDOWN = "00:00 n1 pacemaker-attrd[6]: notice: Setting shutdown[n2]: (unset) -> 1700000000"
OLD_FAILURE = "00:01 n1 pengine[8]: warning: Processing failed op monitor for web on n2: not running (7)"
RECORDED = "00:05 n1 pacemaker-schedulerd[8]: warning: Unexpected result (error: no disk) was recorded for start of web"
RUNNING = "00:00 n1 crmd[9]: notice: Result of start operation for mail on n1: 0 (ok)"
STALL = "corosync[5]: [MAIN  ] Corosync main process was not scheduled for 9000.1 ms (threshold is {}.0000 ms)."


@pytest.mark.parametrize(
    "lines",
    [
        ["00:20 n2 pacemaker-controld[4]: crit: We were allegedly just fenced by n1 for n1!"],
        ["00:20 n1 stonith-ng[7]: notice: remote_op_done: Operation reboot of n2 by n1 for n1[0a1b-2c3d]: OK"],
        ["00:01 n1 pengine[8]: warning: stage6: Scheduling Node n2 for STONITH"],
        [
            "00:14 n2 sbd[3]: notice: servant: Received command reset from n1 on disk /dev/sdc",
            "00:14 n2 sbd[2]: emerg: do_exit: Rebooting system: reboot",
            FENCED,
        ],
        ["00:16 n2 systemd-logind[2]: Power key pressed.", FENCED],
    ],
)
def test_fencing_is_not_explained_by_its_own_traces(lines: list[str], tmp_path: Path) -> None:
    assert list_causes(analyze_log(tmp_path, *lines)) == UNKNOWN


@pytest.mark.parametrize(
    ("node", "threshold", "expected"),
    [("n2", 2400, [("likely", "stall")]), ("n2", 8000, UNKNOWN), ("n3", 2400, UNKNOWN)],
)
def test_stall_counts_on_an_involved_node_and_beyond_the_token_timeout(
    node: str, threshold: int, expected: list[tuple[str, str]], tmp_path: Path
) -> None:
    assert list_causes(analyze_log(tmp_path, *LOSS, f"00:15 {node} {STALL.format(threshold)}", FENCED)) == expected


def test_ignored_quorum_is_no_cause(tmp_path: Path) -> None:
    lines = [*LOSS[:-1], "00:12 n1 crmd[9]: warning: Quorum lost", SCHEDULED]
    assert ("confirmed", "quorum") in list_causes(analyze_log(tmp_path, *lines))
    ignored = "00:13 n1 pengine[8]: notice: On loss of CCM Quorum: Ignore"
    assert list_causes(analyze_log(tmp_path, *lines, ignored)) == UNKNOWN


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ([TIMEOUT, RING, GONE], UNKNOWN),
        ([TIMEOUT, GONE], UNKNOWN),
        ([GONE, UNEXPECTED], UNKNOWN),
        ([GONE, "00:13 n1 pengine[8]: warning: Node n2 is unclean because it is un-expectedly down"], UNKNOWN),
        ([RING, GONE], []),
        ([SHUTDOWN, GONE, UNEXPECTED], []),
        ([SHUTDOWN, "00:01 n1 crmd[9]: notice: Node n2 state is now member", GONE, UNEXPECTED], UNKNOWN),
        (["00:02 n2 pacemakerd[3]: notice: Shuting down Pacemaker", GONE], []),
    ],
)
def test_loss_is_told_from_a_shutdown(lines: list[str], expected: list[tuple[str, str]], tmp_path: Path) -> None:
    document = analyze_log(tmp_path, RUNNING, *lines)
    assert list_causes(document) == expected and not document["inconclusive"]


@pytest.mark.parametrize(
    ("lines", "kind"),
    [
        ([f"{RECORDED} on n2 at May  6 10:00:04 2020"] * 2, "agent-error"),
        ([OLD_FAILURE, "00:01 n1 pengine[8]: notice: LogActions: Recover web\t(Started n2)"], "resource-failure"),
        (
            ["00:01 n1 crmd[9]: warning: Updating failcount for web on n2 after failed monitor: rc=7"],
            "resource-failure",
        ),
        (["00:30 n2 lrmd[3]: warning: web_stop_0:77 - timed out after 20000ms"], "timeout"),
        (
            [
                "00:01 n1 pengine[8]: warning: Processing failed op web_stop_0 on n2: unknown error (1)",
                "00:01 n1 pengine[8]: warning: Node n2 will be fenced to recover from resource failure(s)",
            ],
            "failed-stop",
        ),
        (
            ["00:20 n1 crmd[9]: notice: Peer n2 was not terminated (reboot) by n1 for n1: Timer expired"],
            "failed-fencing",
        ),
    ],
)
def test_failure_is_found_in_any_daemon_account(lines: list[str], kind: str, tmp_path: Path) -> None:
    (incident,) = analyze_log(tmp_path, *lines)["incidents"]
    assert incident["causes"][0]["kind"] == kind and not incident["repeats"]


@pytest.mark.parametrize("line", [TIMEOUT, GONE, OLD_FAILURE, f"{RECORDED} on n2 at May  2 08:00:00 2020"])
def test_incomplete_sign_is_cited_as_inconclusive(line: str, tmp_path: Path) -> None:
    document = analyze_log(tmp_path, line, RUNNING)
    assert not document["incidents"] and document["inconclusive"]
    assert "excerpt.txt:1" in document["notes"][-1]


def test_view_of_a_node_that_was_reset_does_not_make_its_peer_lost(tmp_path: Path) -> None:
    (incident,) = analyze_log(tmp_path, *LOSS[:-1], "00:50 n1 kernel: Linux version 5.14.0")["incidents"]
    assert "n1 lost contact with n2" in incident["what"]


def test_deprecated_syntax_of_an_old_release_is_no_problem(tmp_path: Path) -> None:
    (tmp_path / "cib.xml").write_text(
        '<cib validate-with="pacemaker-1.2" epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config/>'
        '<nodes/><resources><master id="ms"><meta_attributes id="m"><nvpair id="n" name="master-max" value="1"/>'
        '</meta_attributes><primitive id="db" class="ocf" provider="site" type="Db"/></master></resources>'
        "<constraints/></configuration><status/></cib>"
    )
    risks = analyze_paths(tmp_path / "cib.xml")["risks"]
    assert [each["state"] for each in risks if "master-max" in each["message"]] == ["note"]
