"""An orderly stop of the node must not look like a failure to sbd, which would reset the machine."""

from __future__ import annotations

import asyncio
import json
import socket
import time
from pathlib import Path

import pytest
from lxml import etree

from hashell.settings import NodeSettings
from hashell.stack.supervisor.pacemakerd import PacemakerdService
from hashell.stack.supervisor.state_machine import COMPLETE, STOPPING
from hashell.stack.watchdog import sbd
from tests.stack.wire.fakering import FakeRing
from tests.support.patience import DEADLINE


class Sbd:
    """A fake sbd process."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.pid = 77
        monkeypatch.setattr(sbd, "process", lambda: self.pid)
        monkeypatch.setattr(sbd, "stop_if_diskless", self.end)

    def end(self) -> None:
        self.pid = 0


class Client:
    id = "c1"

    def ack(self, *_: object, **__: object) -> None: ...

    def event(self, element: etree._Element) -> None:
        self.reply = element


class Request:
    element = etree.Element("ping", crm_sys_from="sbd:pcmk", crm_task="ping")


async def stopping(path: Path, **pids: int) -> PacemakerdService:
    """Return the service of a node that has shut down cleanly and is asked to exit."""
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    ours.setblocking(False)
    service = PacemakerdService(NodeSettings(run_dir=path, user="", ipc_prefix="t"), asyncio.Event(), ours)
    theirs.send(json.dumps({"state": COMPLETE, "pids": pids}).encode())
    service.shutdown()
    return service


async def test_sbd_is_stopped_before_the_bundled_membership_daemon(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    there = Sbd(monkeypatch)
    service = await stopping(tmp_path, membership=5)
    assert there.pid == 0 and await service.ended == 0
    await service.close()


async def test_with_corosync_sbd_keeps_running_and_the_service_waits_for_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    there = Sbd(monkeypatch)
    service = await stopping(tmp_path)
    await asyncio.sleep(0)
    assert there.pid and not service.ended.done()
    service.request(Client(), Request())  # type: ignore[arg-type]
    assert not service.ended.done()
    service.closed(Client())  # type: ignore[arg-type]
    assert await service.ended == 0 and there.pid
    await service.close()


async def test_sbd_trusts_a_slow_shutdown_exactly_while_the_ring_has_quorum():
    ring, client = FakeRing(), Client()
    await ring.start()
    service = PacemakerdService(ring.settings, asyncio.Event())
    service.state, service.checked = STOPPING, int(time.time()) - 600

    def is_trusted():
        service.request(client, Request())
        checked = int(client.reply.find(".//ping_response").get("crm-timestamp"))
        assert checked
        return time.time() - checked < 60

    try:
        assert is_trusted()
        async with asyncio.timeout(DEADLINE):
            while not ring.trackers:
                await asyncio.sleep(0.01)
            for quorate in (False, True):
                ring.quorum(quorate, 12, (2,))
                while is_trusted() != quorate:
                    await asyncio.sleep(0.01)
    finally:
        await service.close()
        await ring.close()
