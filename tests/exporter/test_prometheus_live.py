"""A real Prometheus scrapes the exporters of embedded nodes while a database fails over."""

from __future__ import annotations

import asyncio
import contextlib
import json
import re
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.model.replica_state import NO_VERDICT, REPORT_PREFIX, VERDICT_PREFIX, Answer, Finding, Report, State
from hashell.model.text.typed_json import to_json
from hashell.settings import NodeSettings
from hashell.stack.embedded.cluster import EmbeddedCluster
from hashell.stack.wire.attrd.client import AttrdClient
from tests.exporter.rules import RULES, needs_prometheus
from tests.operations.database import load_database, run  # noqa: F401
from tests.status.replicated import BLOCKED, DISCONNECTED, WELL
from tests.support.patience import wait_until

pytestmark = [needs_prometheus, pytest.mark.timeout(900)]


@contextlib.contextmanager
def running(*words: str) -> Iterator[subprocess.Popen[str]]:
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def start_exporter(stack: contextlib.ExitStack, node: str, port: int = 0) -> tuple[subprocess.Popen[str], int]:
    options = ("--node", node, "--host", "127.0.0.1", "--port", str(port))
    process = stack.enter_context(running(sys.executable, "-m", "hashell.cli", "exporter", *options))
    return process, int(re.search(r":(\d+)/metrics", process.stdout.readline())[1])


class Prometheus:
    """A server on loopback with the shipped rules, whose delays of up to 5 minutes and of an hour become seconds."""

    def __init__(self, stack: contextlib.ExitStack, directory: Path, ports: list[int]) -> None:
        (directory / "rules.yml").write_text(re.sub(r"for: (\dm|1h)", "for: 6s", RULES.read_text()))
        job = {"job_name": "any", "static_configs": [{"targets": [f"127.0.0.1:{port}" for port in ports]}]}
        timing = {"scrape_interval": "5s", "scrape_timeout": "5s", "evaluation_interval": "1s"}
        config = directory / "prometheus.yml"
        config.write_text(json.dumps({"global": timing, "rule_files": ["rules.yml"], "scrape_configs": [job]}))
        with socket.create_server(("127.0.0.1", 0)) as probe:
            self._address = f"127.0.0.1:{probe.getsockname()[1]}"
        files = (f"--config.file={config}", f"--storage.tsdb.path={directory / 'data'}")
        stack.enter_context(running("prometheus", *files, f"--web.listen-address={self._address}", "--log.level=warn"))
        self._began, self._seen = time.monotonic(), None

    def query(self, expression: str) -> list[dict[str, str]]:
        """Return the labels of each result, and none while the server starts."""
        url = f"http://{self._address}/api/v1/query?query={urllib.parse.quote(expression)}"
        try:
            with urllib.request.urlopen(url, timeout=60) as answer:
                return [each["metric"] for each in json.load(answer)["data"]["result"]]
        except urllib.error.URLError:
            return []

    def list_alerts(self) -> list[str]:
        """Return each firing alert with its node or exporter."""
        firing = self.query('ALERTS{alertstate="firing", alertname!="HashellHealthFailed"}')
        alerts = sorted(
            f"{each['alertname']} {each.get('node') or each.get('instance', '')}".strip() for each in firing
        )
        if alerts != self._seen:
            print(f"{time.monotonic() - self._began:4.0f} s: {alerts}", flush=True)
            self._seen = alerts
        return alerts

    def wait_for(self, *alerts: str) -> None:
        """Wait until exactly these alerts fire, beside the one for the fencing that no drill has proved."""
        expected = sorted(f"Hashell{each}" for each in (*alerts, "FencingUnproved"))
        wait_until(lambda: self.list_alerts() == expected, str(expected), interval=1)


def publish(settings: NodeSettings, primary: str, findings: dict[str, Finding]) -> None:
    """Publish the reports that the executors would, if the agent ran a real database."""

    async def update() -> None:
        client = AttrdClient(settings, "test")
        for node, finding in findings.items():
            is_primary = node == primary
            report = Report(Answer(finding.state, finding.cause, is_primary), findings=findings if is_primary else {})
            await client.update(f"{VERDICT_PREFIX}db", NO_VERDICT, node=node)
            await client.update(f"{REPORT_PREFIX}db", json.dumps(to_json(report)), node=node, private=True)
        await client.close()

    asyncio.run(update())


def test_alerts_fire_after_a_failover_and_resolve_after_the_repair(run, tmp_path: Path) -> None:  # noqa: F811
    run("-w cluster start --embedded 2")
    nodes = EmbeddedCluster(tmp_path / "embedded")
    load_database(run, tmp_path)
    run("-w configure delete home")  # so that the primary does not move back
    with contextlib.ExitStack() as stack:
        exporter, port = start_exporter(stack, "node1")
        prometheus = Prometheus(stack, tmp_path, [port, start_exporter(stack, "node2")[1]])
        wait_until(lambda: len(prometheus.query('ha_cluster_info{cluster="embedded"}')) == 2, interval=1)
        prometheus.wait_for()

        print("the primary's host loses power")
        exporter.kill()
        asyncio.run(nodes.kill_node("node1"))
        prometheus.wait_for("NodeLost node1", f"ExporterDown 127.0.0.1:{port}")
        promoted = 'ha_cluster_pacemaker_resources{node="node2", role="promoted", status="active"} == 1'
        wait_until(lambda: prometheus.query(promoted), "the new primary", interval=1)

        print("the host boots, without the cluster")
        start_exporter(stack, "node1", port)
        prometheus.wait_for("NodeLost node1", f"CollectorFailed 127.0.0.1:{port}")

        print("the node joins, but its standby does not connect")
        asyncio.run(nodes.start_node("node1"))
        following = 'ha_cluster_pacemaker_resources{node="node1", role="unpromoted", status="active"} == 1'
        wait_until(lambda: prometheus.query(following), "the new standby", interval=1)
        settings = nodes.node_settings("node2")
        publish(settings, "node2", {"node2": BLOCKED, "node1": DISCONNECTED})
        prometheus.wait_for("CommitsBlocked node2", "ReplicaUnfit node1")

        print("the standby connects")
        publish(settings, "node2", {"node2": Finding(State.CURRENT), "node1": WELL})
        prometheus.wait_for()
        print("failing health checks:", prometheus.query('ha_cluster_health_checks{state=~"problem|unknown"}'))
