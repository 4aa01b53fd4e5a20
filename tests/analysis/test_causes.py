"""Causes are found in the wording of each release, and are not claimed on weak evidence."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.analysis.remedies import CRMSH, PCS, translate_advice, translate_remedy
from hashell.model.hints import Remedy
from tests.analysis.log_lines import FENCED, LOSS, UNKNOWN
from tests.analysis.reports import analyze_log, analyze_paths, list_causes

REQUEST = "n1 stonith-ng[7]: notice: Client stonith_admin.70.aa wants to fence (reboot) 'n2' with device '(any)'"


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("00:08 n2 kernel: Out of memory: Killed process 5 (corosync) total-vm:9kB", ("likely", "out-of-memory")),
        ("00:08 n2 kernel: Out of memory: Killed process 77 (java) total-vm:9kB", UNKNOWN[0]),
        ("00:08 n2 kernel: watchdog: BUG: soft lockup - CPU#1 stuck for 23s!", ("likely", "kernel-lockup")),
        ("00:08 n2 kernel: igb 0000:01:00.0 eno1: igb: eno1 NIC Link is Down", ("likely", "link-down")),
        ("00:08 n1 kernel: igb 0000:01:00.0 eno1: igb: eno1 NIC Link is Down", UNKNOWN[0]),
        ("00:08 n2 kernel: ata2: SATA link down (SStatus 0 SControl 300)", UNKNOWN[0]),
        ("00:08 n2 kernel: blk_update_request: I/O error, dev sdb, sector 8", UNKNOWN[0]),
        ("00:08 n2 systemd[1]: corosync.service: Main process exited, code=dumped", ("likely", "corosync-exit")),
        ("00:08 n2 sbd[3]: emerg: do_exit: Rebooting system: reboot", ("likely", "sbd")),
        ("00:15 n2 corosync[5]: [MAIN  ] Corosync main process was not scheduled for 9000.1 ms", ("likely", "stall")),
        ("09:15 n2 corosync[5]: [MAIN  ] Corosync main process was not scheduled for 9000.1 ms", UNKNOWN[0]),
        ("00:18 n2 pacemakerd[6]: error: Connection to the CPG API failed: Library error (2)", UNKNOWN[0]),
        (f"00:05 {REQUEST}", ("confirmed", "requested-fencing")),
        (f"00:12 {REQUEST}", UNKNOWN[0]),
    ],
)
def test_host_evidence_counts_only_on_the_lost_node_before_its_loss(
    line: str, expected: tuple[str, str], tmp_path: Path
) -> None:
    assert list_causes(analyze_log(tmp_path, *sorted((line, *LOSS, FENCED), key=lambda each: each[:5]))) == [expected]


def test_request_just_before_the_scheduler_notices_a_loss_explains_nothing(tmp_path: Path) -> None:
    assert list_causes(analyze_log(tmp_path, f"00:12 {REQUEST}", LOSS[-1], FENCED)) == UNKNOWN


@pytest.mark.parametrize(
    ("reason", "kind"),
    [
        ("Node n2 will be fenced because termination was requested", "requested-fencing"),
        ("Cluster node n2 will be fenced: fencing was requested", "requested-fencing"),
        ("Node n2 will be fenced because of resource failure(s)", "failed-operation"),
        (" * Fence (reboot) n2 'node is unclean'", "node-loss"),
        ("Actions: Fence (reboot) n2 'peer has not been seen by the cluster'", "startup-fencing"),
    ],
)
def test_scheduler_reason_is_the_cause(reason: str, kind: str, tmp_path: Path) -> None:
    stopped = "00:01 n2 crmd[4]: notice: Result of stop operation for web on n2: 0 (ok)"
    document = analyze_log(tmp_path, stopped, f"00:02 n1 pengine[8]: warning: {reason}", FENCED)
    assert [found for _, found in list_causes(document)] == [kind]


def test_failed_stop_is_found_in_the_dc_log_alone(tmp_path: Path) -> None:
    failed = "00:01 n1 crmd[9]: warning: Action 7 (fs_stop_0) on n2 failed (target: 0 vs. rc: 1): Error"
    reason = "00:01 n1 pengine[8]: warning: Cluster node n2 will be fenced: fs failed there"
    assert list_causes(analyze_log(tmp_path, failed, failed, reason, FENCED)) == [("confirmed", "failed-stop")]


@pytest.mark.parametrize("is_clean", [True, False])
def test_boot_is_an_incident_only_without_a_shutdown(is_clean: bool, tmp_path: Path) -> None:
    lines = [
        "00:01 n2 crmd[4]: notice: Result of start operation for web on n2: 0 (ok)",
        *["01:00 n2 pacemakerd[3]: notice: Shutting down Pacemaker"] * is_clean,
        "05:00 n2 kernel: Linux version 5.14.0",
        "05:30 n2 corosync[5]: [MAIN  ] Corosync Cluster Engine 3.1.7 starting up",
        "05:31 n2 crmd[4]: warning: Quorum lost",
    ]
    assert list_causes(analyze_log(tmp_path, *lines)) == ([] if is_clean else UNKNOWN)


def test_repeats_are_folded(tmp_path: Path) -> None:
    results = ((0, "monitor", "Timed Out"), (1, "stop", "ok"), (4, "start", "ok"))
    lines = (
        f"{minute}:0{second} n1 pacemaker-controld[9]: notice: Result of {action} operation for web on n1: {result}"
        for minute in (10, 20, 30)
        for second, action, result in results
    )
    (incident,) = analyze_log(tmp_path, *lines)["incidents"]
    assert len(incident["repeats"]) == 2 and incident["downtime"][0]["seconds"] == 4


@pytest.mark.parametrize(("answer", "cause"), [("n2", ("likely", "powered-off")), ("n3", ("unknown", "node-loss"))])
def test_a_node_that_was_found_off_has_lost_its_power(tmp_path: Path, answer: str, cause: tuple[str, str]) -> None:
    events = (
        ("membership", "membership.formed ring=1.4 joined=2"),
        ("stonithd", f"fencing.found-off node={answer} devices=bmc"),
        ("membership", "membership.token-lost elapsed_ms=850"),
        ("membership", "membership.formed ring=1.8 left=2"),
        ("membership", "membership.failed node_ids=2"),
        ("crmd", "fencing.requested node=n2 action=reboot"),
        ("stonithd", "fencing.succeeded node=n2 action=reboot executor=n1 client=crmd.7"),
    )
    (tmp_path / "corosync.conf").write_text("nodelist {\n node {\n name: n2\n nodeid: 2\n }\n}\n")
    lines = (
        f"2026-05-06 10:0{min(at, 1)}:00,{at}00 n1 {daemon}[3] NOTICE: text | event={event}\n"
        for at, (daemon, event) in enumerate(events)
    )
    (tmp_path / "hashell.log").write_text("".join(lines))
    assert list_causes(analyze_paths(tmp_path))[0] == cause


def test_unknown_result_and_time_zone_are_reported_as_unknown(tmp_path: Path) -> None:
    document = analyze_log(
        tmp_path, "00:01 n1 pacemaker-controld[9]: Result of start operation for web on n1: Splendid"
    )
    assert not document["incidents"] and document["time_zone"] is None
    assert any("excerpt.txt:1" in note for note in document["notes"])


def test_advice_uses_the_cluster_shell_and_omits_commands_that_it_lacks() -> None:
    advice = "fix it; run `node online n1`; see `help Fencing`"
    assert translate_advice(advice, PCS) == "fix it; run `pcs node unstandby n1`"
    assert translate_advice(advice, CRMSH) == "fix it; run `crm node online n1`"


@pytest.mark.parametrize(
    ("command", "pcs", "crmsh"),
    [
        ("resource cleanup", "pcs resource cleanup", "crm resource cleanup"),
        ("resource clear db", "pcs resource clear db", "crm resource clear db"),
        ("resource refresh db n1", "pcs resource refresh db node=n1", "crm resource refresh db n1"),
        ("resource start db", "pcs resource enable db", "crm resource start db"),
        ("resource maintenance db off", "pcs resource meta db maintenance=false", "crm resource maintenance db off"),
        ("configure property a=b", "pcs property set a=b", "crm configure property a=b"),
        ("corosync status", "corosync-cfgtool -s", "corosync-cfgtool -s"),
        ("why db", "hashell --report PATH why db", "hashell --report PATH why db"),
        ("resource maintenance db on", "", ""),
    ],
)
def test_remedy_is_translated_for_pcs_and_crmsh(command: str, pcs: str, crmsh: str) -> None:
    assert [translate_remedy(Remedy(command), shell) for shell in (PCS, CRMSH)] == [pcs, crmsh]
