"""Whose controller does not answer: that of the node one is connected to, or the DC's behind it."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.client.cluster_factory import open_cluster
from hashell.client.cluster_selection import LiveSource
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request
from tests.client.manager import Manager


@pytest.mark.parametrize(
    ("answered", "silent"), [((), "node1"), (("node-info",), ""), (("node-info", "ping"), None), (None, None)]
)
async def test_the_controller_that_hangs_is_found(answered: tuple[str, ...] | None, silent: str | None) -> None:
    """answered: the questions that the controller answers; None where there is none to connect to."""

    def request(client: Client, request: Request) -> None:
        client.ack(request, 0)
        task = request.element.get("crm_task")
        if task in (answered or ()):
            answer = etree.Element("message", crm_task=task, reference=request.element.get("reference", ""))
            etree.SubElement(answer, "node", uname="node1", id="1")
            etree.SubElement(answer, "ping_response", crmd_state="S_IDLE")
            client.event(answer)

    manager = Manager()
    await manager.server.start()
    controller = PacemakerServer(manager.settings, "crmd", on_request=request)
    if answered is not None:
        await controller.start()
    cluster = await open_cluster(LiveSource(manager.settings))
    try:
        assert await cluster.find_unresponsive_controller(60.0 if silent is None else 0.5) == silent
    finally:
        await cluster.close()
        await controller.close()
        await manager.server.close()
