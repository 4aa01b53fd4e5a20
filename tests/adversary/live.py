"""Requests with extreme values to the daemons of a running cluster, for each field of each message type.

The types come from the daemons' dispatch tables and the layouts of Corosync's services, so new messages are covered.
Requests go to one of two real nodes. After each type, the same processes must be running, nothing may have moved or
failed, and a change must complete. After each service, a lost node must be detected and able to rejoin.
"""

from __future__ import annotations

import asyncio
import contextlib
import struct
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from types import ModuleType

from hashell.stack.wire.corosync import cfg, cmap, cpg, quorum, votequorum
from hashell.stack.wire.corosync.binary_codec import Message, Name, Text
from hashell.stack.wire.ipc.client import IpcClient, IpcError
from tests.adversary.texts import EVERY
from tests.stack.embedded import variations
from tests.stack.embedded.calm_site import CONFIG, Calm, Site
from tests.support.patience import until

RINGS: dict[str, ModuleType] = {"cmap": cmap, "cpg": cpg, "quorum": quorum, "votequorum": votequorum, "cfg": cfg}
#: What does as it says: ends a node, or the ring; or changes the votes.
_HARMFUL = ("KillNode", "TryShutdown", "ReplyToShutdown", "SetExpected", "SetVotes")
_BATCH = 200
#: Milliseconds: no machine may be slow for so long, and every loss of a node costs more than twice as much.
TOKEN = 5000


@dataclass(frozen=True)
class Case:
    """All variations of one message type, or the loss of a node if `type` is empty."""

    name: str
    service: str
    type: str = ""


def _requests(module: ModuleType) -> dict[str, type[Message]]:
    """Return the requests of a Corosync service by name."""
    found = {kind.__name__: kind for kind in module.CODEC.requests.kinds.values()}
    return {name: kind for name, kind in found.items() if name not in _HARMFUL and not name.endswith("Mcast")}


def every() -> Iterator[Case]:
    for service in variations.SERVICES:
        for name in variations.types(service):
            yield Case(f"{service} {name}", service, name)
        yield Case(f"{service}, and then a node is lost", service)
    for service, module in RINGS.items():
        for name in _requests(module):
            yield Case(f"{service} {name}", service, name)
        yield Case(f"{service}, and then a node is lost", service)


# -- the messages ------------------------------------------------------------------------------------------------


def _ring_messages(kind: type[Message]) -> Iterator[bytes]:
    """Yield an all-zero message, and variants with each number at its limits and each name of an invalid length."""
    plain = bytearray(kind.SIZE)
    struct.pack_into("=i4xi", plain, 0, kind.ID, len(plain))
    yield bytes(plain)
    yield bytes(plain) + b"\xff" * 1000
    for _, offset, form in kind.FIELDS:
        size = 4 if isinstance(form, Name | Text) else form.size
        highest = 2 ** (8 * size) - 1
        for value in (1, 2, highest // 2, highest // 2 + 1, highest // 2 + 2, highest - 1, highest):
            changed = bytearray(plain)
            changed[offset : offset + size] = value.to_bytes(size, "little")
            yield bytes(changed)
        if isinstance(form, Name):
            changed = bytearray(plain)
            form.struct.pack_into(changed, offset, *form.items(b"adversary\0\xff%s"))
            yield bytes(changed)


async def _ask_ring(site: Site, service: str, kind: type[Message]) -> None:
    client = IpcClient(site.nodes.node_settings("node1").ipc_name(service), on_event=lambda _data: None)
    for message in _ring_messages(kind):
        if not client.connected:
            await client.connect(wait=20.0)
        with contextlib.suppress(IpcError, TimeoutError):
            await client.request(message, 0.2)
    await client.close()


async def _ask_daemon(site: Site, service: str, name: str) -> None:
    settings = site.nodes.node_settings("node1")
    messages = list(variations.variations(service, name, EVERY))
    for start in range(0, len(messages), _BATCH):
        await variations.ask_these(settings, service, messages[start : start + _BATCH])


# -- the cluster -------------------------------------------------------------------------------------------------


class Runner:
    """The cluster and the event loop from which requests are sent."""

    def __init__(self) -> None:
        self.loop = asyncio.new_event_loop()
        self.folder = tempfile.TemporaryDirectory(prefix="adversary-")
        self.site = Site(Path(self.folder.name), TOKEN)
        self.site.write()
        try:
            self.loop.run_until_complete(self._begin())
        except BaseException:
            self.end()
            raise

    async def _begin(self) -> None:
        await self.site.start()
        await until(self.site.online, "both nodes online", interval=0.2)
        assert self.site.crm("configure", "load", "update", "-", text=CONFIG).returncode == 0

    def end(self) -> None:
        self.loop.run_until_complete(self.site.kill())
        self.folder.cleanup()

    async def deal(self, case: Case) -> None:
        if not case.type:
            await self._lose_a_node()
            return
        async with Calm(self.site):
            before = await self.site.configuration()
            if case.service in RINGS:
                await _ask_ring(self.site, case.service, _requests(RINGS[case.service])[case.type])
            else:
                await _ask_daemon(self.site, case.service, case.type)
            assert await self.site.configuration() == before, "the configuration was changed"

    async def _lose_a_node(self) -> None:
        await self.site.nodes.kill_node("node2")

        async def noticed() -> bool:
            board = await self.site.board()
            return bool(board and [n.state for n in board.nodes if n.name == "node2"] != ["online"])

        await until(noticed, "the loss of a node noticed", interval=0.2)
        await self.site.nodes.start_node("node2")
        await until(self.site.steady, "the lost node back", interval=0.2)


@cache
def _runner() -> Runner:
    return Runner()


def play(case: Case, seed: int = 1) -> None:
    """Run a case, and raise an AssertionError with its name if an invariant fails."""
    runner = _runner()
    try:
        runner.loop.run_until_complete(runner.deal(case))
    except Exception as error:
        finish()  # what stands now may be broken by this blow: the next one gets a new cluster
        raise AssertionError(f"{case.name}: {type(error).__name__}: {str(error)[:600]}") from error


def finish() -> None:
    """Stop the cluster if it was started."""
    if _runner.cache_info().currsize:
        _runner().end()
        _runner.cache_clear()
