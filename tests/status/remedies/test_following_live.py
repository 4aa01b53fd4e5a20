"""The suggested commands that need real daemons, on an embedded cluster."""

from __future__ import annotations

import asyncio
import re
import shlex
import shutil
from collections.abc import Callable

import pytest

from hashell.stack.embedded.cluster import EmbeddedCluster
from hashell.status.membership import queries
from tests.health.embedded_cluster import cluster  # noqa: F401
from tests.support.hashellcommand import Hashell
from tests.support.patience import wait_until


def follow(hashell: Hashell, pattern: str, first: Callable[[], object] = lambda: None) -> None:
    """Run the command that the status prints for a finding, and wait until the finding is gone."""

    def find() -> re.Match[str] | None:
        return re.search(rf"{pattern}.*?`hashell ([^`]+)`", " ".join(hashell("status").out.split()))

    command = wait_until(find, pattern, timeout=60, interval=0.5)[1]
    first()
    result = hashell("-y", "-w", *shlex.split(command))
    assert result.code == 0, result
    wait_until(lambda: not find(), f"the end of {pattern}", timeout=60, interval=0.5)


@pytest.fixture
def web(hashell: Hashell, cluster: EmbeddedCluster, tmp_path):  # noqa: F811
    """Run a service on node1, and return the file whose existence makes it active on a node."""
    lines = [
        "primitive web ocf:pacemaker:Dummy op monitor interval=10s",
        *(f"params rule #uname eq {name} state={tmp_path}/{name}.state" for name in cluster.names),
    ]
    (tmp_path / "web.crm").write_text(" ".join(lines) + "\nlocation home web 100: node1\n")
    assert hashell("-w", "configure", "load", "update", str(tmp_path / "web.crm")).code == 0
    return lambda node: tmp_path / f"{node}.state"


def test_resource_that_was_active_twice_is_in_every_view_until_its_cleanup(hashell: Hashell, web) -> None:
    assert "nothing to clean up" in hashell("resource", "cleanup", "web").out
    hashell("-y", "-w", "cluster", "stop", "node2")
    web("node2").touch()
    hashell("-w", "cluster", "start", "node2")
    wait_until(lambda: not web("node2").exists() and web("node1").exists(), "the recovery", timeout=60)
    hashell("-w", "resource", "refresh", "web")
    hashell("resource", "cleanup", "fencing")
    started = web("node1").stat().st_mtime_ns
    for view in ("status", "why web", "cluster health"):
        assert "active on node1 and node2" in " ".join(hashell(*view.split()).out.split()), view
    assert hashell("cluster", "health").code == 1
    follow(hashell, "web was active on node1 and node2")
    assert hashell("cluster", "health").code == 0
    assert web("node1").stat().st_mtime_ns == started


def test_reload_and_restart_end_their_faults(hashell: Hashell, cluster: EmbeddedCluster, web) -> None:  # noqa: F811
    started = web("node1").stat().st_mtime_ns
    path = cluster.node_settings("node2").corosync_conf
    text = path.read_text()
    path.write_text(text + "totem {\n")
    asyncio.run(queries.reload(cluster.node_settings("node1")))  # unlike the shell, it checks no file first
    follow(hashell, "node2 does not run with its corosync.conf", first=lambda: path.write_text(text))
    path.write_text(text.replace("totem {", "totem {\n    netmtu: 1400", 1))
    hashell("corosync", "reload")
    follow(hashell, "node2 needs a restart")
    assert web("node1").stat().st_mtime_ns == started


@pytest.mark.full
def test_restart_after_a_reinstallation_ends_the_fault(hashell: Hashell, web, tmp_path, monkeypatch) -> None:
    started = web("node1").stat().st_mtime_ns
    modules = tmp_path / "modules"
    modules.mkdir()
    for name in ("dbus_next", "dbus_fast"):
        (modules / f"{name}.py").write_text("from typing import removed_name")
    monkeypatch.setenv("PYTHONPATH", str(modules))
    hashell("-y", "-w", "cluster", "restart", "node2")
    follow(hashell, "the installation on node2 is incomplete", first=lambda: shutil.rmtree(modules))
    assert hashell("cluster", "health").code == 0
    assert web("node1").stat().st_mtime_ns == started


@pytest.mark.full
def test_restart_replaces_an_outdated_nodelist(hashell: Hashell, cluster: EmbeddedCluster, web) -> None:  # noqa: F811
    started = web("node1").stat().st_mtime_ns
    path = cluster.node_settings("node2").corosync_conf
    text = path.read_text()
    path.write_text(text.replace("name: node1", "name: NODE2"))
    asyncio.run(queries.reload(cluster.node_settings("node1")))
    follow(hashell, "on node2 uses an outdated configuration", first=lambda: path.write_text(text))
    assert hashell("cluster", "health").code == 0
    assert web("node1").stat().st_mtime_ns == started


def test_waiting_for_a_cleanup_or_refresh_gives_one_result(hashell: Hashell, web) -> None:
    assert hashell("-w", "resource", "failcount", "web", "set", "node2", "1").code == 0
    wait_until(lambda: "fail-count=1" in hashell("status", "failcounts").out, "the count in the CIB", timeout=60)
    for verb in ("cleanup", "refresh"):
        result = hashell("-w", "resource", verb, "web")
        (line,) = (result.out + result.err).splitlines()
        assert result.code == 0 and "web" in line and "nothing" not in line
