"""The exporter's metric names and values, and its replies when the cluster is unavailable."""

from __future__ import annotations

import sys
import threading
import urllib.request
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry, start_http_server
from prometheus_client.parser import text_string_to_metric_families

from hashell.client.sources import FileSource
from hashell.exporter.collector import ClusterCollector
from hashell.exporter.main import main
from hashell.grammar.edit.nvpairs import set_option
from hashell.grammar.editable_cib import Cib
from hashell.model.text.xml_format import pretty
from tests.status.clusters import cluster


def scrape(path: Path) -> dict[tuple[str, frozenset[tuple[str, str]]], float]:
    registry = CollectorRegistry(auto_describe=False)
    registry.register(ClusterCollector(FileSource(path)))
    server, thread = start_http_server(0, "127.0.0.1", registry)
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{server.server_port}/metrics", timeout=60) as answer:
            text = answer.read().decode()
    finally:
        server.shutdown()
        thread.join(60)
        assert isinstance(thread, threading.Thread)
    return {
        (s.name, frozenset(s.labels.items())): s.value for f in text_string_to_metric_families(text) for s in f.samples
    }


def test_metrics_reflect_the_cluster_state(tmp_path: Path) -> None:
    path = tmp_path / "cib.xml"
    path.write_text(pretty(cluster(db_failed=True, standby=3)))
    found = scrape(path)

    def value(metric: str, **labels: str) -> float:
        return found["ha_cluster_" + metric, frozenset(labels.items())]

    assert value("pacemaker_nodes", node="node1", type="member", status="dc") == 1
    assert value("pacemaker_nodes", node="node3", type="member", status="standby") == 1
    assert value("pacemaker_fail_count", node="node2", resource="db") == 1
    assert value("pacemaker_stonith_enabled") == 0
    assert value("scrape_success", collector="pacemaker") == 1
    assert (
        value(
            "pacemaker_resources",
            node="node2",
            resource="db",
            role="started",
            managed="true",
            status="failed",
            agent="ocf:pacemaker:Dummy",
            group="",
            clone="",
        )
        == 1
    )
    assert (
        value(
            "pacemaker_resources",
            node="node1",
            resource="disk",
            role="promoted",
            managed="true",
            status="active",
            agent="ocf:linbit:drbd",
            group="",
            clone="disk-clone",
        )
        == 1
    )
    assert value(
        "pacemaker_location_constraints", constraint="cli-prefer-db", node="node2", resource="db", role="started"
    ) == float("inf")
    assert value("pacemaker_node_attributes", node="node1", name="master-disk", value="100") == 1


@pytest.mark.parametrize(("text", "expected"), [("yes", 1), ("false", 0)])
def test_maintenance_mode_metric_follows_the_property(tmp_path: Path, text: str, expected: int) -> None:
    cib, path = cluster(), tmp_path / "cib.xml"
    set_option(Cib(cib), "maintenance-mode", text)
    path.write_text(pretty(cib))
    assert scrape(path)["ha_cluster_pacemaker_maintenance_mode_enabled", frozenset()] == expected


def test_unavailable_cluster_is_reported_as_a_failed_scrape(tmp_path: Path) -> None:
    found = scrape(tmp_path / "none.xml")
    assert found["ha_cluster_scrape_success", frozenset({("collector", "pacemaker")})] == 0
    assert not any(name.startswith("ha_cluster_pacemaker") for name, _ in found)


def test_bad_option_exits_with_64_and_help_with_0() -> None:
    assert main(["--nonsense"]) == 64
    assert main(["--help"]) == 0


def test_missing_package_error_gives_the_install_command(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    monkeypatch.setitem(sys.modules, "prometheus_client", None)
    monkeypatch.setattr(sys, "executable", str(tmp_path / ".venv/bin/python"))
    (tmp_path / "elsewhere").mkdir()
    for name, python in (("", ".venv/bin/python"), ("elsewhere", f"{tmp_path}/.venv/bin/python")):
        monkeypatch.chdir(tmp_path / name)
        assert main(["--once"]) == 5
        assert capsys.readouterr().err.endswith(f": {python} -m pip install prometheus_client\n")
