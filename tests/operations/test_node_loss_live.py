"""The predicted effects of a fencing are those of the real fencing, however the votes are distributed."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hashell import api
from hashell.cli import main
from hashell.client.factory import fetch_cib
from hashell.client.sources import LiveSource
from hashell.operations.actions import Action
from hashell.settings import NodeSettings
from hashell.stack.embedded import plan as embedded_plan
from hashell.stack.embedded.cluster import EmbeddedCluster
from hashell.stack.wire.corosync.ipc_clients import CorosyncError, VotequorumClient
from hashell.stack.wire.corosync.votequorum import NodelistEvent
from hashell.status.membership.queries import connected, quorum
from hashell.status.membership.status_collector import collect
from hashell.tui.cluster_changes.preview import forecast
from tests.support.patience import wait_until

MAJORITY = {"two_node: 1": "two_node: 0"}
VOTER = "nodelist {\nnode {\nring0_addr: 127.0.0.13\nname: witness\nnodeid: 3\nonly_ring: yes\n}"
#: The replacements in corosync.conf, the no-quorum-policy, and whether node1 keeps quorum without node2.
LAYOUTS = {
    "voter-down": (MAJORITY | {"nodelist {": VOTER}, "stop", False),
    "majority-of-two": (MAJORITY, "fence", False),
    "heavy-victim": (MAJORITY | {"name: node2": "name: node2\nquorum_votes: 2"}, "freeze", False),
    "tie-breaker": ({"two_node: 1": "auto_tie_breaker: 1"}, "stop", True),
    "device": ({"two_node: 1": "device {\nmodel: test\nvotes: 1\ntimeout: 60000\n}"}, "stop", True),
}


@contextlib.asynccontextmanager
async def voting_device(settings: NodeSettings) -> AsyncIterator[None]:
    """Act as a node's quorum device, which votes for every membership."""
    events: asyncio.Queue[object] = asyncio.Queue()

    async def vote() -> None:
        while True:
            if isinstance(event := await events.get(), NodelistEvent):
                with contextlib.suppress(CorosyncError):  # a newer membership follows
                    await client.poll("Qdevice", True, (event.ring_nodeid, event.ring_seq))

    async with connected(VotequorumClient(settings, on_event=events.put_nowait)) as client:
        await client.register("Qdevice")
        await client.track()
        task = asyncio.create_task(vote())
        try:
            yield
        finally:
            task.cancel()


def predict_and_fence(cluster: EmbeddedCluster, layout: str, capsys: pytest.CaptureFixture[str]) -> None:
    _, policy, keeps_quorum = LAYOUTS[layout]
    settings = cluster.node_settings("node1")
    source = LiveSource(settings)
    path = cluster.base / "db.crm"
    path.write_text(
        f"primitive db ocf:pacemaker:Dummy\nlocation home db 100: node2\nproperty no-quorum-policy={policy}"
    )
    assert main(["cluster", "wait_for_startup", "90"]) == 0
    assert main(["resource", "param", "fencing", "set", "pcmk_reboot_action", "off"]) == 0
    assert main(["-F", "-w", "configure", "load", "update", str(path)]) == 0
    with api.connect(source=source) as connection:
        plan = connection.plan_action("fence", "node2")
        cib, ring = asyncio.run(fetch_cib(source)), asyncio.run(collect(settings))
        preview = forecast(Action("fence", "node2"), cib, ring=ring)
        capsys.readouterr()
        main(["-y", "node", "fence", "node2"])  # the reply is lost if node1 fences itself first
        for text in (capsys.readouterr().err, " ".join(preview), " ".join(each.text for each in plan.diagnostics)):
            assert ("quorum" not in text) is keeps_quorum, text
            assert ("fence themselves" in text) is (policy == "fence"), text
        fenced = [step.node for step in plan.steps if step.action == "fence"]
        assert ("node1" in fenced) is (policy == "fence")
        wait_until(lambda: not any(map(cluster.node_running, fenced)), timeout=90)
        if policy == "fence":
            return
        wait_until(lambda: asyncio.run(collect(settings)).members == (1,), timeout=90)
        wait_until(lambda: asyncio.run(fetch_cib(source)).get("have-quorum") == str(int(keeps_quorum)), timeout=90)
        main(["cluster", "wait_for_startup", "90"])
        assert asyncio.run(quorum(settings)).quorate is keeps_quorum
        (step,) = (step for step in plan.steps if step.resource == "db")
        assert step.action == ("move" if keeps_quorum else "stop")
        (db,) = (each for each in connection.status().resources if each.id == "db")
        assert list(db.nodes) == ([step.node] if keeps_quorum else [])


@pytest.mark.parametrize("layout", LAYOUTS)
async def test_fencing_has_the_predicted_outcome(
    layout: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    generate = embedded_plan.corosync_conf

    def edit(plan: embedded_plan.Plan, log: Path) -> str:
        text = generate(plan, log)
        for old, new in LAYOUTS[layout][0].items():
            assert old in text
            text = text.replace(old, new)
        return text

    monkeypatch.setattr(embedded_plan, "corosync_conf", edit)
    cluster = EmbeddedCluster(tmp_path / "cluster", 2)
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(cluster.base))
    async with contextlib.AsyncExitStack() as stack:
        for name in cluster.names * 2:  # a surviving node may fence, and so restart, one that was killed
            stack.push_async_callback(cluster.kill_node, name)
        await cluster.start()
        if layout == "device":
            await stack.enter_async_context(voting_device(cluster.node_settings("node1")))
        await asyncio.to_thread(predict_and_fence, cluster, layout, capsys)
