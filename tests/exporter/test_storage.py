"""The SBD and DRBD metrics."""

from __future__ import annotations

import os
import uuid
from pathlib import Path

import pytest

from hashell.client.sources import LiveSource
from hashell.exporter import drbd, programs, sbd
from hashell.exporter.collector import ClusterCollector
from hashell.settings import NodeSettings
from tests.exporter import storage
from tests.support.patience import DEADLINE


@pytest.fixture(autouse=True)
def _install_tools(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, script in (("sbd", storage.SBD), ("drbdsetup", storage.DRBDSETUP)):
        (tmp_path / name).write_text(script)
        (tmp_path / name).chmod(0o755)
    (tmp_path / storage.SPLIT_BRAIN_MARKER).touch()
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setattr(drbd, "SPLIT_BRAIN_DIRECTORY", tmp_path)
    monkeypatch.setattr(sbd, "read_variables", dict)
    monkeypatch.setattr(programs, "TIMEOUT", DEADLINE)
    monkeypatch.setattr("hashell.exporter.collector.COLLECTOR_TIMEOUT", DEADLINE)


def scrape(*, embedded: bool = False) -> dict[str, float]:
    """Return the samples of a node whose cluster is stopped, keyed by short name and label values."""
    source = LiveSource(NodeSettings(ipc_prefix=f"t{uuid.uuid4().hex[:6]}-", user="", embedded=embedded))
    return {
        " ".join([sample.name.removeprefix("ha_cluster_"), *sample.labels.values()]): sample.value
        for family in ClusterCollector(source).collect()
        for sample in family.samples
    }


def test_failed_and_hung_sbd_disks_do_not_hide_the_healthy_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sbd, "read_variables", lambda: {"SBD_DEVICE": "/dev/hung;/dev/gone;/dev/good"})
    monkeypatch.setattr(programs, "TIMEOUT", 5.0)
    monkeypatch.setattr("hashell.exporter.collector.COLLECTOR_TIMEOUT", 30.0)  # the hung tool runs for 60 s
    assert {name: value for name, value in scrape().items() if name.startswith("sbd_")} == {
        "sbd_devices /dev/hung unhealthy": 1,
        "sbd_devices /dev/gone unhealthy": 1,
        "sbd_devices /dev/good healthy": 1,
        "sbd_timeouts /dev/good watchdog": 15,
        "sbd_timeouts /dev/good msgwait": 40,
    }


def test_drbd_volumes_and_peers_are_exported() -> None:
    expected = {
        "drbd_resources pg-data 0 Primary uptodate": 1,
        "drbd_resources spare 1 Secondary diskless": 1,
        "drbd_written pg-data 0": 12,
        "drbd_quorum pg-data 0": 1,
        "drbd_connections pg-data 2 0 Secondary inconsistent": 1,
        "drbd_connections_sync pg-data 2 0": 62.5,
        "scrape_success drbd": 1,
    }
    assert scrape().items() >= expected.items()


@pytest.mark.parametrize("script", ["exit 20", "echo text", "echo '[1]'", """echo '[{"devices": [{}]}]'"""])
def test_split_brain_is_reported_even_if_drbdsetup_fails(tmp_path: Path, script: str) -> None:
    (tmp_path / "drbdsetup").write_text(f"#!/bin/sh\n{script}\n")
    samples = scrape()
    assert samples["scrape_success drbd"] == 0
    assert [name for name in samples if name.startswith("drbd_")] == ["drbd_split_brain pg-data 0"]


def test_an_embedded_node_does_not_report_the_storage_of_its_host() -> None:
    assert not [name for name in scrape(embedded=True) if "drbd" in name or "sbd" in name]
