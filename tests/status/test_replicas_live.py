"""The reports that embedded nodes publish reach the status, `why`, the metrics and the health checks."""

from __future__ import annotations

import asyncio
import json
import threading

from hashell.model.replica_state import NO_VERDICT, REPORT_PREFIX, VERDICT_PREFIX, Answer, Finding, Report, State
from hashell.model.text.typed_json import to_json
from hashell.settings import NodeSettings
from hashell.stack.embedded.cluster import EmbeddedCluster
from hashell.stack.wire.attrd.client import AttrdClient
from tests.operations.database import load_database, run  # noqa: F401
from tests.status.replicated import CONNECTING, PAUSED, WELL
from tests.support.patience import wait_until


def publish(settings: NodeSettings, standby: Finding) -> None:
    """Publish the reports that the executors of a primary on node1 and a standby on node2 would."""
    findings = {"node1": Finding(State.CURRENT), "node2": standby}
    reports = {
        "node1": Report(Answer(State.CURRENT, is_primary=True), findings=findings),
        "node2": Report(Answer(standby.state, standby.cause)),
    }

    async def update() -> None:
        client = AttrdClient(settings, "test")
        for node, report in reports.items():
            await client.update(f"{VERDICT_PREFIX}db", NO_VERDICT, node=node)
            await client.update(f"{REPORT_PREFIX}db", json.dumps(to_json(report)), node=node, private=True)
        await client.close()

    asyncio.run(update())


def test_paused_standby_is_shown_and_health_awaits_a_connecting_one(run, hashell, tmp_path) -> None:  # noqa: F811
    def list_states() -> list[str]:
        return [each["state"] for each in json.loads(run("--output-as=json status"))["replicas"]]

    def check_health() -> dict[str, str]:
        checks = json.loads(hashell("--output-as=json", "cluster", "health").out)["checks"]
        return {each["id"]: each["state"] for each in checks}

    run("-w cluster start --embedded 2")
    settings = EmbeddedCluster(tmp_path / "embedded").node_settings("node1")
    load_database(run, tmp_path)
    assert check_health()["status-replicas"] == "note"

    publish(settings, PAUSED)
    wait_until(lambda: list_states() == ["current", "paused"])
    assert PAUSED.cause in run("status") and PAUSED.cause in run("why db node2")
    assert 'ha_cluster_replica_lag_seconds{node="node2",resource="db"} 12.0' in run("exporter --once")
    checks = check_health()
    assert checks["status-replicas"] == "problem" and "failover" not in checks

    publish(settings, CONNECTING)
    wait_until(lambda: list_states() == ["current", "connecting"])
    connected = threading.Timer(2, publish, [settings, WELL])
    connected.start()
    checks = check_health()
    connected.join()
    assert checks["status-replicas"] == checks["failover"] == "ok"
