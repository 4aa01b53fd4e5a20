"""A drill of two embedded nodes, and the advice of its summary."""

from __future__ import annotations

import pytest

from hashell.model.hints import commands_in
from hashell.operations import drill
from hashell.stack.embedded.cluster import EmbeddedCluster
from tests.health.embedded_cluster import cluster as cluster
from tests.operations.power_loss import cut_power
from tests.support.hashellcommand import Hashell


@pytest.mark.timeout(300)
def test_slow_drill_passes_and_its_advice_works(
    hashell: Hashell, cluster: EmbeddedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run(command: str) -> str:
        result = hashell(*command.removeprefix("hashell ").split())
        assert result.code == 0, result
        return result.out

    run("configure property dc-deadtime=1s")
    run("-w configure primitive web ocf:pacemaker:Dummy meta resource-stickiness=100 op monitor interval=10s")
    run("-w resource move web node1")
    run("-w resource clear web")
    assert "hashell cluster drill node1" in commands_in(run("cluster drill -y node2"))

    monkeypatch.setattr(drill, "is_too_slow", lambda seconds, predicted: True)
    for command in ("cluster drill -y node1", "cluster drill -y --standby node2"):
        result = hashell(*command.split())
        assert result.code == 0 and "history events" in result.err and "Slower" in result.out, result

    boots = [drill.running_pid(cluster.node_settings(name)) for name in cluster.names]
    advice = commands_in(run("cluster drill -y --unproved"))
    assert boots == [drill.running_pid(cluster.node_settings(name)) for name in cluster.names]
    assert advice == ["hashell node clearstate NODE", "hashell cluster unblock"]

    cut_power(hashell, cluster)
    run(f"{advice[1]} -y")
    assert "node1" in run("resource locate web")
