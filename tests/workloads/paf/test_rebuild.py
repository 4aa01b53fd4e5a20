"""A rebuild keeps the old data in every layout, and can be interrupted at every step."""

from __future__ import annotations

import itertools
import subprocess
from pathlib import Path

import pytest

from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.workloads.paf.instance import Instance
from hashell.workloads.paf.rebuild import Rebuild
from tests.workloads.paf.conftest import Site


def rebuild(site: Site, instance: Instance, progress=lambda _event: None, *, finish: bool = True) -> None:
    with Rebuild.open(progress, instance, site.root) as steps:
        steps.check()
        instance.disable()
        steps.replace_data()
        if finish:
            steps.finish()


def read_files(directory: Path) -> dict[str, bytes]:
    files = (path for path in directory.rglob("*") if path.is_file())
    return {str(path.relative_to(directory)).removesuffix(".old"): path.read_bytes() for path in files}


def list_old(path: Path) -> list[Path]:
    return sorted(path.parent.glob(f"{path.name}.old-*"))


def check_standby(site: Site, node: Instance) -> None:
    site.follow(node)
    assert site.query(node, "SELECT name FROM rows") == ["shared"]
    assert site.query(site.primary, "SELECT application_name FROM pg_stat_replication") == ["node"]


def check_refused(site: Site, node: Instance, reason: str) -> None:
    had_control_file = node.control_file.exists()
    with pytest.raises(HashellError) as caught:
        rebuild(site, node)
    assert caught.value.diagnostics[0].stable_reason() == reason
    assert node.control_file.exists() == had_control_file and not list_old(node.datadir)


@pytest.mark.parametrize("layout", [{}, {"is_debian": True}, {"is_mounted": True}], ids=str)
def test_standby_follows_and_the_old_data_is_unchanged(site: Site, layout: dict[str, bool]) -> None:
    node = site.crash_as_primary(site.clone(**layout))
    before = read_files(node.datadir)
    rebuild(site, node)
    check_standby(site, node)
    (old,) = list_old(node.datadir)
    assert read_files(old) == before


def test_wal_directory_and_tablespace_move_with_the_old_data(site: Site) -> None:
    wal, space = site.root / "wal", site.make_directory("space")
    node = site.crash_as_primary(site.clone("--waldir", str(wal)))
    # The primary shares this host, so only the old data can have a tablespace.
    site.start(node)
    site.query(node, f"CREATE TABLESPACE space LOCATION '{space}'")
    site.query(node, "ALTER TABLE rows SET TABLESPACE space")
    site.stop(node, "immediate")
    rebuild(site, node)
    check_standby(site, node)
    assert (node.datadir / "pg_wal").resolve() == wal and not list(space.iterdir())
    site.stop(node)

    (old,) = list_old(node.datadir)
    assert (old / "pg_wal").resolve() == list_old(wal)[0]
    (old / "global/pg_control.old").rename(old / "global/pg_control")
    site.run(node, "pg_ctl", "start", "-D", str(old), "-o", f"--data_directory={old}", "-l", "/dev/null")
    try:
        assert site.query(node, "SELECT name FROM rows") == ["shared", "unreplicated"]
    finally:
        site.stop(replace(node, pgdata=old))


@pytest.mark.parametrize("is_mounted", [False, True])
def test_interrupted_rebuilds_keep_one_copy_of_the_old_data(site: Site, is_mounted: bool) -> None:
    wal = site.root / "wal"
    node = site.crash_as_primary(site.clone("--waldir", str(wal), is_mounted=is_mounted))
    before = read_files(wal), (node.datadir / "postgresql.conf").read_text()
    for limit in range(4):
        calls = itertools.count()

        def interrupt(_event: object) -> None:
            if next(calls) == limit:  # noqa: B023
                raise KeyboardInterrupt

        with pytest.raises(KeyboardInterrupt):
            rebuild(site, node, interrupt)
    rebuild(site, node, finish=False)
    rebuild(site, node)
    check_standby(site, node)
    (old,), (old_wal,) = list_old(node.datadir), list_old(wal)
    assert (read_files(old_wal), (old / "postgresql.conf").read_text()) == before


def test_data_on_which_a_server_ran_after_an_interrupted_rebuild_is_kept(site: Site) -> None:
    node = site.crash_as_primary(site.clone())
    rebuild(site, node, finish=False)
    before = read_files(site.crash_as_primary(node).datadir)
    rebuild(site, node)
    _first, second = list_old(node.datadir)
    assert read_files(second) == before


@pytest.mark.parametrize("is_mounted", [False, True])
def test_old_data_that_was_moved_back_after_an_interrupted_rebuild_is_kept(site: Site, is_mounted: bool) -> None:
    node = site.crash_as_primary(site.clone(is_mounted=is_mounted))
    before = read_files(node.datadir)
    rebuild(site, node, finish=False)
    (first,) = list_old(node.datadir)
    subprocess.run(["find", node.datadir, "-mindepth", "1", "-delete"], check=True)
    subprocess.run(["mv", *first.iterdir(), node.datadir], check=True)
    rebuild(site, node)
    assert read_files(list_old(node.datadir)[-1]) == before


def test_directories_with_other_contents_are_refused(site: Site) -> None:
    node = site.clone(is_debian=True)
    check_refused(site, replace(node, datadir=node.datadir.parent), "cannot-write")
    link = node.datadir / "pg_tblspc/16400"
    link.symlink_to(site.make_directory("space.old-20260101-120000"))
    check_refused(site, node, "cannot-write")
    link.unlink()
    link.symlink_to(node.datadir.parent)
    site.make_directory(node.datadir.parent / "PG_17_202406281")
    check_refused(site, node, "cannot-write")


def test_running_server_missing_primary_and_second_rebuild_are_refused(site: Site) -> None:
    node = site.clone()
    site.start(node)
    check_refused(site, node, "resource-running")
    with pytest.raises(HashellError):
        node.disable()
    site.stop(node)
    with Rebuild.open(lambda _event: None, node, site.root):
        check_refused(site, node, "operation-in-progress")
    site.stop(site.primary)
    check_refused(site, node, "resource-not-running")


def test_inner_mount_point_is_refused(site: Site) -> None:
    node = site.clone()
    site.mount(node.datadir / "pg_wal")
    check_refused(site, node, "cannot-write")


def test_lack_of_space_is_refused(site: Site) -> None:
    site.mount(site.root / "node-volume", size="60m")
    check_refused(site, site.clone(), "cannot-write")


def test_client_neither_shows_the_password_nor_counts_as_the_standby(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    conninfo = rf"host={site.root} port={site.primary.port} password='se\'cr et' application_name=node"
    assert site.primary.run_client("psql", conninfo, "-Atc", "SHOW application_name", seconds=30).stdout == "psql\n"
    with monkeypatch.context() as patch:
        patch.setattr(subprocess, "run", lambda words, env, **_options: (words, env))
        words, environ = site.primary.run_client("psql", conninfo, seconds=30)
    assert environ["PGPASSWORD"] == "se'cr et" and "cr et" not in str(words)
