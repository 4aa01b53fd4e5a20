"""Incremental reads give the same snapshot as full reads."""

from __future__ import annotations

import random
from copy import deepcopy

import pytest

from hashell.overview.live.snapshot_reader import Reader
from hashell.status.dashboard.pending_starts import with_pending_starts
from hashell.status.dashboard.snapshot import snapshot_of
from tests.benchmarks.monitor import big_cluster, flip
from tests.status.clusters import cluster
from tests.status.dashboard.cibs import with_meta

NOW = 1_700_000_100.0


@pytest.mark.parametrize("seed", range(3))
def test_incremental_read_matches_a_full_read_after_random_changes(seed: int) -> None:
    generator, reader, cib = random.Random(seed), Reader(), big_cluster(4, 60)
    reader.read(deepcopy(cib), when=NOW)
    for _ in range(6):
        for _ in range(generator.randint(0, 4)):
            flip(cib, generator)
        whole = with_pending_starts(snapshot_of(cib, when=NOW).board, cib, NOW)
        assert reader.read(deepcopy(cib), when=NOW).board == whole
    assert reader.whole == 1


def test_far_reaching_change_causes_a_full_read() -> None:
    reader = Reader()
    cibs = (cluster(), cluster(db_failed=True), cluster(), cluster(lost=1), cluster(web_on=3))
    for number, cib in enumerate(cibs, 1):
        whole = with_pending_starts(snapshot_of(cib, when=NOW).board, cib, NOW, forgotten=NOW)
        assert reader.read(cib, when=NOW).board == whole
        assert reader.whole == number


def test_the_counters_alone_change_nothing_but_the_version() -> None:
    reader, cib = Reader(), cluster()
    first = reader.read(cib, when=NOW)
    later = deepcopy(cib)
    later.set("num_updates", "99")
    second = reader.read(later, when=NOW)
    assert second.board.version == (0, 7, 99) and second.board.resources is first.board.resources
    assert second.changed == frozenset()


def test_incremental_read_resolves_operations_shared_with_another_resource() -> None:
    cib = cluster()
    operations = cib.find(".//primitive[@id='www']/operations")
    operations[:] = []
    cib.find(".//primitive[@id='db']/operations").set("id", "shared")
    operations.set("id-ref", "shared")
    reader = Reader()
    before = reader.read(deepcopy(cib), when=NOW).board
    cib.find(".//lrm_resource[@id='www']/lrm_rsc_op").set("exec-time", "5000")
    assert reader.read(cib, when=NOW).board.resources == before.resources
    assert before.unwatched() == 0


@pytest.mark.parametrize("role", ["Stopped", "Unpromoted"])
def test_incremental_read_includes_a_deliberately_stopped_dependency(role: str) -> None:
    cib = with_meta(cluster(), "disk-clone", "target-role", role)
    for operation in cib.iterfind("status//lrm_resource[@id='disk']/lrm_rsc_op"):
        operation.set("operation", "stop" if role == "Stopped" else "demote")
    reader = Reader()
    reader.read(deepcopy(cib), when=NOW)
    for name in ("ip", "www"):
        cib.find(f"status//lrm_resource[@id='{name}']/lrm_rsc_op").set("operation", "stop")
    assert reader.read(cib, when=NOW).board.resources == snapshot_of(cib, when=NOW).board.resources
