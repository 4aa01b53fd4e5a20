"""The WAL archive of real servers has no gap after a failover."""

from __future__ import annotations

import shutil

import pytest

from tests.ra.postgresql.conftest import Site
from tests.support.patience import wait_until

pytestmark = [pytest.mark.timeout(900), pytest.mark.full]


def switch_segment(site: Site, node: str) -> str:
    site.query(node, "INSERT INTO rows VALUES (1)")
    return site.query(node, "SELECT pg_walfile_name(pg_switch_wal())")


def test_successor_archives_what_a_lost_primary_had_not_and_skips_what_it_had(unstarted: Site) -> None:
    site, archive, block = unstarted, unstarted.files / "archive", unstarted.files / "node1/block"
    archive.mkdir()
    shutil.chown(archive, "postgres")
    # Like the example in PostgreSQL's manual, this refuses a file that it has. The lost primary reports no success.
    command = f"test ! -f {archive}/%f && cp %p {archive}/%f && test ! -f block"
    site.start("conf.archive_mode=on", f'conf.archive_command="{command}"', "conf.wal_keep_size=0")
    first = switch_segment(site, "node1")
    wait_until((archive / first).exists, "a working archive")
    block.touch()
    segments = []
    for _ in range(4):
        segments.append(switch_segment(site, "node1"))
        site.query("node1", "CHECKPOINT")
    site.query("node1", "SET synchronous_commit = remote_apply; INSERT INTO rows VALUES (2)")
    for node in ("node2", "node3"):
        site.query(node, "CHECKPOINT")  # would delete the segments
    assert not (archive / segments[-1]).exists()
    site.cut_power("node1")
    primary = site.wait_until_redundant("node2", "node3")
    segments.append(switch_segment(site, primary))
    wait_until(lambda: all((archive / name).exists() for name in segments), "an archive without a gap")

    def has_released_wal() -> bool:
        switch_segment(site, primary)
        sql = f"SELECT pg_walfile_name(restart_lsn + 1) > '{segments[-1]}' FROM pg_replication_slots"
        return site.query(primary, f"{sql} WHERE slot_name = 'hashell__archive'") == "t"

    wait_until(has_released_wal, "the release of the archived segments", 1)
    wait_until(lambda: "may have a gap" in site.run("status"), "the report of the refused file")


def test_switchover_offers_the_archive_no_file_twice(unstarted: Site) -> None:
    site, archive = unstarted, unstarted.files / "archive"
    archive.mkdir()
    shutil.chown(archive, "postgres")
    site.start("conf.archive_mode=on", f'conf.archive_command="test ! -f {archive}/%f && cp %p {archive}/%f"')
    wait_until((archive / switch_segment(site, "node1")).exists, "a working archive")
    site.run("-w", "resource", "move", "db", "node2")
    assert site.wait_until_redundant() == "node2"
    wait_until((archive / switch_segment(site, "node2")).exists, "the successor's first segment")
    assert site.query("node2", "SELECT failed_count FROM pg_stat_archiver") == "0"
    numbers = {int(path.name[8:], 16) for path in archive.iterdir() if len(path.name) == 24}
    assert numbers == set(range(min(numbers), max(numbers) + 1))
