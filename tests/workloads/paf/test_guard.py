"""What the guard does to an instance before its node joins the cluster."""

from __future__ import annotations

import shutil

import pytest

from hashell.model.diagnostics import HashellError
from hashell.workloads.paf.guard import guard_instance, release_beside_primary, release_for_promotion
from hashell.workloads.paf.instance import Instance
from tests.support.patience import wait_until
from tests.workloads.paf.conftest import Site
from tests.workloads.paf.crashes import crash_standby, fill_disk, ignore


def guard(instance: Instance, *, may_hold: bool = False) -> None:
    guard_instance(ignore, instance, seconds=0, may_hold=may_hold)


def hold_primary(site: Site) -> Instance:
    node = site.crash_as_primary(site.clone(is_debian=True))
    site.stop(site.primary)
    guard(node, may_hold=True)
    return node


def hold_standby(site: Site) -> Instance:
    node = site.clone()
    site.follow(node)
    site.query(site.primary, "INSERT INTO rows VALUES ('replicated')")
    wait_until(lambda: "replicated" in site.query(node, "TABLE rows"), "the row's replication")
    site.stop(node, "immediate")
    site.stop(site.primary)
    guard(node, may_hold=True)
    return node


def test_crashed_primary_is_disabled_and_cannot_start(site: Site) -> None:
    node = site.crash_as_primary(site.clone(is_debian=True))
    control = node.control_file.read_bytes()
    # After a reboot, another server may have the recorded process id.
    (node.datadir / "postmaster.pid").write_bytes((site.primary.datadir / "postmaster.pid").read_bytes())
    guard(node)
    guard(node)
    assert node.control_file.with_suffix(".old").read_bytes() == control
    assert node.read_state() == "" and node.read_conninfo()  # PAF's validation gets as far as the control file
    (node.datadir / "postmaster.pid").unlink()
    assert node.run("pg_ctl", "start", "-D", str(node.pgdata), "-l", "/dev/null").returncode


def test_primary_that_was_killed_after_its_shutdown_checkpoint_is_disabled(site: Site) -> None:
    node = site.clone()
    site.start(node)
    pid_file = (node.datadir / "postmaster.pid").read_bytes()
    site.stop(node)
    (node.datadir / "postmaster.pid").write_bytes(pid_file)
    # pg_ctl returns when the PID file is gone, which is before the process has exited.
    wait_until(lambda: not node.is_running(), "the server's exit")
    guard(node)
    assert not node.control_file.exists()


@pytest.mark.parametrize("answer", ["nothing", "a standby"])
def test_crashed_primary_is_kept_out_and_intact_without_a_successor(site: Site, answer: str) -> None:
    node = site.crash_as_primary(site.clone())
    site.stop(site.primary)
    if answer == "a standby":
        (site.primary.datadir / "standby.signal").touch()
        site.start(site.primary)
    with pytest.raises(HashellError):
        guard(node)
    assert node.read_state() == "in production"


def test_crashed_standby_is_recovered(site: Site) -> None:
    node = site.clone()
    site.follow(node)
    site.stop(node, "immediate")
    guard(node)
    assert node.read_state() == "shut down in recovery"


@pytest.mark.parametrize("may_hold", [True, False])
def test_standby_that_crashes_on_a_full_disk_is_held_and_catches_up_once_there_is_space(site: Site, may_hold) -> None:
    node = site.clone(is_mounted=True)
    site.follow(node)
    # Only a failed replay ends the server. Its WAL receiver would retry if it had to create a segment.
    site.query(site.primary, "INSERT INTO rows VALUES ('replicated')")
    wait_until(lambda: "replicated" in site.query(node, "TABLE rows"), "the row's replication")
    filler = fill_disk(node)
    site.query(site.primary, "CREATE TABLE large AS SELECT generate_series(1, 10000)")
    site.query(site.primary, "INSERT INTO rows VALUES ('later')")
    wait_until(lambda: not node.is_running(), "the standby's crash")
    with filler.open("ab") as file:  # the server has freed some space
        file.write(bytes(shutil.disk_usage(node.datadir).free))
    guard(node, may_hold=may_hold)
    assert node.control_file.exists() and node.is_held()
    assert not release_beside_primary(ignore, node)

    filler.unlink()
    assert release_beside_primary(ignore, node)
    assert not node.hold_file.exists() and node.read_state() == "shut down in recovery"
    site.follow(node)
    wait_until(lambda: "later" in site.query(node, "TABLE rows"), "the standby's catching up")


def test_standby_is_not_released_onto_a_nearly_full_disk(site: Site) -> None:
    node = crash_standby(site, is_mounted=True)
    fill_disk(node, left=20 << 20)
    guard(node)
    assert node.control_file.exists() and node.is_held()


def test_standby_whose_recovery_fails_because_of_its_host_keeps_its_data(site: Site) -> None:
    node = crash_standby(site)
    (node.datadir / "pg_wal").rename(node.datadir / "unmounted")
    events: list[object] = []
    guard_instance(events.append, node, seconds=0)
    assert node.control_file.exists() and node.is_held()
    assert "pg_wal" in str(events[-1])
    (node.datadir / "unmounted").rename(node.datadir / "pg_wal")
    assert release_beside_primary(ignore, node)


@pytest.mark.parametrize("damaged", ["table", "control file"])
def test_damaged_standby_is_disabled(site: Site, damaged: str) -> None:
    node = site.clone()
    with (node.pgdata / "postgresql.conf").open("a") as file:
        file.write("logging_collector = on\n")
    site.follow(node)
    # Without an image of the page in the WAL, the recovery has to read it.
    site.query(site.primary, "ALTER SYSTEM SET full_page_writes = off")
    site.stop(site.primary)
    site.start(site.primary)
    site.query(site.primary, "INSERT INTO rows VALUES ('replicated')")
    wait_until(lambda: "replicated" in site.query(node, "TABLE rows"), "the row's replication")
    (table,) = site.query(node, "CHECKPOINT; CHECKPOINT; SELECT pg_relation_filepath('rows')")[-1:]
    site.stop(node, "immediate")
    with (node.datadir / table if damaged == "table" else node.control_file).open("r+b") as file:
        file.seek(12)  # after the control file's version, and in the header of the table's page
        file.write(b"\xff" * 4)
    guard(node)
    assert not node.control_file.exists() and not node.is_held()


def promote_primary_again(site: Site) -> None:
    """Move the primary to a new timeline, as a failover does."""
    site.stop(site.primary)
    (site.primary.datadir / "standby.signal").touch()
    site.start(site.primary)
    site.run(site.primary, "pg_ctl", "promote", "-D", str(site.primary.pgdata))


@pytest.mark.parametrize("failovers", [1, 2])
def test_crashed_standby_of_an_earlier_timeline_is_recovered(site: Site, failovers: int) -> None:
    node = site.clone()
    site.follow(node)
    site.stop(node, "immediate")
    for _ in range(failovers):
        promote_primary_again(site)
    guard(node)
    site.follow(node)


def test_primary_that_crashed_after_its_demotion_is_disabled(site: Site) -> None:
    node = site.clone()
    promote_primary_again(site)
    site.start(node)
    site.query(node, "SELECT pg_switch_wal()")
    site.query(node, "INSERT INTO rows VALUES ('unreplicated')")
    site.stop(node)
    site.stop(site.primary)
    (node.datadir / "standby.signal").touch()
    site.start(node)
    site.stop(node, "immediate")
    site.start(site.primary)
    guard(node)
    assert not node.control_file.exists()


def test_new_running_and_cleanly_stopped_instances_pass_without_a_primary(site: Site) -> None:
    node = site.clone()
    site.stop(site.primary)
    guard(node)
    site.start(node)
    guard(node)
    site.stop(node)
    guard(node)
    assert node.read_state() == "shut down"


def test_last_primary_is_held_intact_and_recovers_with_its_rows(site: Site) -> None:
    node = hold_primary(site)
    assert node.is_held() and node.was_primary() and node.read_state() == "in production"
    release_for_promotion(ignore, node)
    assert not node.hold_file.exists() and node.read_state() == "shut down"
    site.start(node)
    assert site.query(node, "TABLE rows") == ["shared", "unreplicated"]


def test_held_primary_is_disabled_beside_a_successor(site: Site) -> None:
    node = hold_primary(site)
    release_beside_primary(ignore, node)
    assert not node.is_held() and not node.control_file.exists()


def test_last_primary_that_cannot_recover_stays_held_and_is_not_disabled(site: Site) -> None:
    node = hold_primary(site)
    (node.datadir / "pg_wal").rename(node.datadir / "unmounted")
    with pytest.raises(HashellError):
        release_for_promotion(ignore, node)
    assert node.is_held() and node.control_file.exists()


def test_held_standby_is_recovered_beside_a_primary(site: Site) -> None:
    node = hold_standby(site)
    assert node.is_held() and not node.was_primary()
    site.start(site.primary)
    release_beside_primary(ignore, node)
    assert not node.is_held() and node.read_state() == "shut down in recovery"


@pytest.mark.parametrize("mode", ["immediate", "fast"])
def test_hold_outlasts_a_power_loss_during_or_after_the_recovery(site: Site, mode: str) -> None:
    node = hold_primary(site)
    site.start(node)
    site.stop(node, mode)
    guard(node, may_hold=True)
    assert node.is_held() and node.was_primary()


def test_held_instance_is_kept_out_once_the_cluster_has_no_list(site: Site) -> None:
    node = hold_standby(site)
    with pytest.raises(HashellError):
        guard(node)
    site.start(site.primary)
    guard(node)
    assert not node.is_held() and node.read_state() == "shut down in recovery"


@pytest.mark.parametrize("text", ["standby_mode = on", ""])
def test_recovery_template_of_the_user_is_kept(site: Site, text: str) -> None:
    node = site.clone()
    node.hold_file.write_text(text)
    node.hold()
    node.release()
    assert node.hold_file.read_text() == text


def test_restarted_standby_reports_only_its_wal_segment_to_the_election(site: Site) -> None:
    node = hold_standby(site)
    site.start(node)
    offset = "SELECT (pg_last_wal_receive_lsn() - '0/0') % (16 << 20)"
    wait_until(lambda: site.query(node, offset) == ["0"], "the start of a segment")
    assert site.query(node, "SELECT pg_last_wal_receive_lsn() < pg_last_wal_replay_lsn()") == ["t"]
