"""Every front end shows the same problems and notices, of every kind."""

from __future__ import annotations

import ast
import asyncio
import bz2
import contextlib
import json
import os
import sys
from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterable
from dataclasses import fields
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from lxml import etree

import hashell
from hashell import api
from hashell.client.cluster import Cluster
from hashell.client.live_cluster import LiveCluster
from hashell.client.sources import LiveSource
from hashell.exporter.collector import ClusterCollector
from hashell.model.hints import Advice
from hashell.overview.crm_mon.facts import gather
from hashell.overview.crm_mon.report import full_report
from hashell.server.console.overview import build_overview
from hashell.server.watcher import Watcher
from hashell.settings import NodeSettings
from hashell.status import daemon_queries
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.snapshot import Snapshot
from hashell.status.listing.display import Display
from hashell.tui import status_stream
from hashell.tui.cluster_view import ClusterView
from hashell.tui.data_sources import clusters
from hashell.tui.data_sources.clusters import target_for_source
from hashell.tui.data_sources.ssh import SshSnapshotSource
from tests.status.troubles import NOW, TROUBLES, Trouble

Serve = Callable[[Trouble], LiveSource]
FAILED_CHECK = Problem("the clocks differ", Advice("`cluster health` checks again"), severe=False)


class FakeCluster(Cluster):
    """A live cluster whose daemons give fixed answers."""

    live = True

    def __init__(self, source: LiveSource, trouble: Trouble) -> None:
        super().__init__(source)
        self._trouble = trouble
        self.fencing_history = AsyncMock(return_value=trouble.daemons.fencing)
        self.storage_reports = AsyncMock(return_value=trouble.daemons.storage)
        self.find_unresponsive_controller = AsyncMock(return_value=trouble.daemons.unresponsive_controller)

    async def cib(self) -> etree._Element:
        return etree.fromstring(etree.tostring(self._trouble.cib))

    async def _commit(self, old: etree._Element, new: etree._Element) -> None:
        raise NotImplementedError

    async def set_ticket(self, ticket: str, values: object) -> None:
        raise NotImplementedError


@pytest.fixture
def serve(monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory) -> Serve:
    """Provide a function that makes a node's daemons report a state, and returns that node."""
    monkeypatch.setattr("time.time", lambda: NOW + 1.0)
    monkeypatch.setattr(daemon_queries, "REFRESH_SECONDS", 60)
    monkeypatch.setattr(clusters, "HealthWatch", Mock(return_value=Mock(problems=(), run=AsyncMock())))

    def serve(trouble: Trouble) -> LiveSource:
        source, state = LiveSource(NodeSettings(state_dir=tmp_path_factory.mktemp("node"))), trouble.daemons
        answers = {"read_members": state.ring, "read_ring": state.ring, "lease_of": state.lease}
        answers |= {"read_faults": state.faults, "read_waits": state.waits, "read_replicas": state.replicas}
        for name, answer in answers.items():
            monkeypatch.setattr(daemon_queries, name, AsyncMock(return_value=answer))
        monkeypatch.setattr(LiveCluster, "open", AsyncMock(return_value=FakeCluster(source, trouble)))
        if trouble.earlier is not None:
            source.settings.pengine_dir.mkdir(parents=True)
            saved = source.settings.pengine_dir / "pe-input-1.bz2"
            saved.write_bytes(bz2.compress(etree.tostring(trouble.earlier)))
            os.utime(saved, (NOW - 60, NOW - 60))
        return source

    return serve


@contextlib.asynccontextmanager
async def running(work: Any) -> AsyncIterator[None]:
    task = asyncio.ensure_future(work)
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])


async def read_status(source: LiveSource) -> list[str]:
    report = json.loads(full_report(await gather(await LiveCluster.open(source), Display(), "status"), "json"))
    return [*report["problems"], *report["notices"]]


def read_api(source: LiveSource) -> api.Status:
    with api.connect(source=source) as cluster:
        return cluster.status()


async def read_monitor(source: LiveSource) -> Snapshot:
    shots = await target_for_source(source).connect()
    try:
        return await shots.snapshot()
    finally:
        await shots.close()


async def read_over_ssh(source: LiveSource) -> Snapshot:
    output, errors = asyncio.StreamReader(), asyncio.StreamReader()
    errors.feed_eof()
    here = SshSnapshotSource("db1", Mock(stdout=output, stderr=errors))
    there = await target_for_source(source).connect()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(status_stream, "_write", output.feed_data)
        async with running(status_stream._write_snapshots(there)):
            await here.first()
    await there.close()
    return await here.snapshot()


async def read_server(source: LiveSource) -> Any:
    watcher, cluster = Watcher(source), await LiveCluster.open(source)
    watcher.find_staleness = lambda: ""
    async with running(watcher._poll_daemons(cluster)):
        await watcher._outdated.wait()
    with watcher.subscribe() as changed:
        async with running(watcher._publish_changes(cluster)):
            await changed.wait()
    return await watcher.view("")


async def read_exporter(source: LiveSource) -> Counter[str]:
    families = await ClusterCollector(source)._pacemaker()
    counts = (family for family in families if family.name in ("ha_cluster_problems", "ha_cluster_notices"))
    return Counter(
        sample.labels["kind"] for family in counts for sample in family.samples for _ in range(int(sample.value))
    )


def show(shot: Snapshot) -> list[str]:
    """Return the messages that the monitor draws for a snapshot."""
    view = ClusterView(Mock())
    view.came(shot)
    return [each.text for each in (*view.problems(), *view.notices())]


def list_texts(status: api.Status) -> list[str]:
    return [each.text for each in (*status.problems, *status.notices)]


@pytest.mark.parametrize("name", TROUBLES)
async def test_all_front_ends_agree(serve: Serve, name: str) -> None:
    source = serve(TROUBLES[name])
    expected = await read_status(source)
    assert expected
    assert show(await read_monitor(source)) == expected
    assert show(await read_over_ssh(source)) == expected
    status = await asyncio.to_thread(read_api, source)
    assert list_texts(status) == expected
    view = await read_server(source)
    assert list_texts(view.status) == expected
    shown = build_overview(view.snapshot, view.events)["problems"]
    assert len(shown) == len(expected)
    assert all(any(text.startswith(each["text"]) for each in shown) for text in expected)
    assert await read_exporter(source) == Counter(each.kind for each in (*status.problems, *status.notices))


async def test_failed_health_checks_reach_the_monitor_over_ssh(serve: Serve) -> None:
    clusters.HealthWatch.return_value.problems = (FAILED_CHECK,)
    source = serve(TROUBLES["storage"])
    assert FAILED_CHECK.text in show(await read_monitor(source))
    assert FAILED_CHECK.text in show(await read_over_ssh(source))


async def test_every_part_of_the_daemon_state_is_queried_and_streamed(serve: Serve) -> None:
    clusters.HealthWatch.return_value.problems = (FAILED_CHECK,)
    unused = {each.name for each in fields(DaemonState)}
    for trouble in (each for each in TROUBLES.values() if each.daemons != DaemonState() or each.earlier is not None):
        source = serve(trouble)
        local, remote = (await read_monitor(source)).daemons, (await read_over_ssh(source)).daemons
        for name in (each.name for each in fields(DaemonState)):
            if name != "membership" or local.membership.survivor is None:  # that time is converted to the local clock
                assert getattr(remote, name) == getattr(local, name), name
            if getattr(remote, name) != getattr(DaemonState(), name):
                unused.discard(name)
    assert not unused, "add a state with these parts to TROUBLES"


def find_constructions(paths: Iterable[Path]) -> set[tuple[str, int]]:
    """Return the file and line of each `Problem(...)` in the source."""
    return {
        (str(path), node.lineno)
        for path in paths
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "Problem"
    }


async def test_every_kind_of_problem_is_covered(serve: Serve, monkeypatch: pytest.MonkeyPatch) -> None:
    packages = ("status", "history", "prediction", "why", "overview")
    paths = (path for name in packages for path in Path(hashell.__file__).with_name(name).rglob("*.py"))
    uncovered = find_constructions(path for path in paths if "Problem(" in path.read_text())
    assert uncovered
    construct = Problem.__init__

    def record(*arguments: Any, **values: Any) -> None:
        caller = sys._getframe(1)
        uncovered.discard((caller.f_code.co_filename, caller.f_lineno))
        construct(*arguments, **values)

    monkeypatch.setattr(Problem, "__init__", record)
    for trouble in TROUBLES.values():
        await read_status(serve(trouble))
    places = [f"{Path(path).name}:{line}" for path, line in sorted(uncovered)]
    assert not places, f"add states to TROUBLES that cause the problems in {' '.join(places)}"
