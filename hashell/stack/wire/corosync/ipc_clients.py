"""Asyncio clients for the Corosync services, whether hashell or Corosync serves them (docs/protocols/ipc.md 4)."""

from __future__ import annotations

import asyncio
import itertools
import logging
import os
from collections.abc import Callable
from typing import Any, TypeVar

from hashell.model.faults import RECURRING
from hashell.settings import NodeSettings
from hashell.stack.wire.corosync import cfg, cmap, cpg, quorum, votequorum
from hashell.stack.wire.corosync.binary_codec import (
    Codec,
    CodecError,
    CsError,
    Event,
    Request,
    Response,
    response_error,
)
from hashell.stack.wire.ipc.client import IpcClient, IpcError
from hashell.stack.wire.ipc.service_names import trusted_servers
from hashell.system.timeouts import running_timeout

BUFFER = 1048576
_TIMEOUT = 30.0
_TRY_AGAIN_SECONDS = 0.1
_TRY_AGAIN_TIMES = 300
_DEFAULT_VALUE_SIZE = 256  # bytes; a longer value needs a second request
_INSTANCE = 1  # echoed in tracking events, but unused: keys are identified by name

R = TypeVar("R", bound=Response)

log = logging.getLogger(__name__)


class CorosyncError(Exception):
    """A service answered with an error; `code` is its cs_error_t."""

    def __init__(self, service: str, request: str, code: int) -> None:
        name = CsError(code).name if code in CsError._value2member_map_ else str(code)
        super().__init__(f"{service}: {request} failed: {name}")
        self.code = code


class _ServiceClient:
    """The base class of the IPC clients for Corosync services such as cmap and CPG.

    The callback `on_event` receives the service's decoded events.
    """

    codec: Codec
    flow_control_max = 1

    def __init__(
        self,
        settings: NodeSettings,
        *,
        on_event: Callable[[Any], None] | None = None,
        on_lost: Callable[[], None] | None = None,
    ) -> None:
        self.service = self.codec.service
        self._on_event = on_event
        self._ipc = IpcClient(
            settings.ipc_name(self.service),
            on_event=self._event,
            on_lost=on_lost,
            max_message=BUFFER,
            flow_control_max=self.flow_control_max,
            servers=trusted_servers(settings, self.service),
        )

    @property
    def connected(self) -> bool:
        return self._ipc.connected

    async def connect(self, wait: float = 0.0) -> None:
        """Connect, trying again for `wait` seconds. Raises IpcError."""
        await self._ipc.connect(wait)

    async def close(self) -> None:
        await self._ipc.close()

    async def _call(self, request: Request, kind: type[R], timeout: float = _TIMEOUT) -> R:
        return kind.decode(await self._ask(request, timeout))

    async def _ask(self, request: Request, timeout: float | None = _TIMEOUT) -> bytes:
        """Send a request, retrying on TRY_AGAIN, and return the raw response. Raises CorosyncError.

        Without a `timeout`, it waits and retries for as long as the connection lasts.
        """
        for _ in itertools.count() if timeout is None else range(_TRY_AGAIN_TIMES):
            data = await self._ipc.request(request.encode(), timeout)
            error = response_error(data)
            if error == CsError.OK:
                return data
            if error != CsError.TRY_AGAIN:
                break
            await asyncio.sleep(_TRY_AGAIN_SECONDS)
        raise CorosyncError(self.service, type(request).__name__, error)

    async def _read_iterator(self, step: Request, kind: type[R], finalize: Request) -> list[R]:
        """Return all entries of an open iterator, and close it."""
        found = []
        try:
            while True:
                found.append(await self._call(step, kind))
        except CorosyncError as error:
            if error.code != CsError.NO_SECTIONS:
                raise
        await self._ask(finalize)
        return found

    def _event(self, data: bytes) -> None:
        try:
            event = self.codec.events.decode(data)
        except CodecError as error:
            log.warning("%s sent an unreadable IPC event: %s", self.service, error)
            return
        if self._on_event:
            self._on_event(event)


class CmapClient(_ServiceClient):
    """A client of the cmap key store. Its events report changes to tracked keys."""

    codec = cmap.CODEC

    async def get(self, key: str) -> cmap.Value | None:
        """Return the value of a Corosync cmap key, or None if the key does not exist. Raises CorosyncError."""
        typed = await self.get_typed(key)
        return None if typed is None else typed.python()

    async def get_typed(self, key: str) -> cmap.CmapValue | None:
        """Return the value of a key with its type, or None if the key does not exist. Raises CorosyncError."""
        name = key.encode()
        try:
            try:
                reply = await self._call(cmap.Get(name, _DEFAULT_VALUE_SIZE), cmap.GetReply)
            except CorosyncError as error:
                if error.code != CsError.INVALID_PARAM:
                    raise
                size = await self._call(cmap.Get(name, 0), cmap.GetReply)
                reply = await self._call(cmap.Get(name, max(1, size.length)), cmap.GetReply)
        except CorosyncError as error:
            if error.code == CsError.NOT_EXIST:
                return None
            raise
        return cmap.CmapValue(reply.kind, reply.value[: reply.length])

    async def set(self, key: str, kind: int, value: cmap.Value) -> None:
        """Set a key. Raises CorosyncError (ACCESS for read-only keys), CodecError."""
        await self._ask(cmap.Set(key.encode(), kind, cmap.encode_value(kind, value)))

    async def keys(self, prefix: str = "") -> list[str]:
        """Return all keys that begin with `prefix`, in the service's order."""
        handle = (await self._call(cmap.IterInit(prefix.encode()), cmap.IterHandle)).handle
        entries = await self._read_iterator(cmap.IterNext(handle), cmap.IterEntry, cmap.IterFinalize(handle))
        return [entry.name.decode() for entry in entries]

    async def track(self, key: str, track_type: int) -> None:
        """Subscribe to changes of a key, or with TRACK_PREFIX, of all keys with that prefix."""
        await self._ask(cmap.TrackAdd(key.encode(), track_type, _INSTANCE))

    async def use_map(self, which: int) -> None:
        """Select the cmap database for this connection: configuration (MAP_ICMAP) or statistics (MAP_STATS)."""
        await self._ask(cmap.SetCurrentMap(which))


class CpgClient(_ServiceClient):
    """A client of the closed process group (CPG) service.

    `on_deliver(group, nodeid, pid, data)` receives messages, and `on_confchg(cpg.Confchg)` membership changes.
    """

    codec = cpg.CODEC
    flow_control_max = 2

    def __init__(
        self,
        settings: NodeSettings,
        *,
        on_deliver: Callable[[bytes, int, int, bytes], None],
        on_confchg: Callable[[cpg.Confchg], None],
        on_lost: Callable[[], None] | None = None,
    ) -> None:
        super().__init__(settings, on_event=self._dispatch, on_lost=on_lost)
        self._on_deliver, self._on_confchg = on_deliver, on_confchg
        self._fragments: dict[tuple[int, int], bytearray] = {}
        self._group = b""
        self._queue: asyncio.Queue[bytes | Callable[[], bytes]] | None = None
        self._sender: asyncio.Task[None] | None = None

    def _dispatch(self, event: Event) -> None:
        if isinstance(event, cpg.Deliver):
            self._on_deliver(event.group, event.nodeid, event.pid, event.data)
        elif isinstance(event, cpg.PartialDeliver):
            self._assemble(event)
        elif isinstance(event, cpg.Confchg):
            for gone in event.left:
                self._fragments.pop((gone.nodeid, gone.pid), None)
            self._on_confchg(event)

    def _assemble(self, event: cpg.PartialDeliver) -> None:
        key = (event.nodeid, event.pid)
        if event.kind == cpg.FIRST:
            self._fragments[key] = bytearray()
        parts = self._fragments.get(key)
        if parts is None:
            return
        parts += event.data
        if event.kind == cpg.LAST:
            del self._fragments[key]
            self._on_deliver(event.group, event.nodeid, event.pid, bytes(parts))

    async def join(self, group: bytes) -> None:
        """Join a process group. Raises CorosyncError."""
        await self._ask(cpg.Join(group, os.getpid()))
        self._group = group

    async def leave(self) -> None:
        """Leave the CPG process group after all queued messages have been sent. Raises TimeoutError if they are not."""
        if self._sender is not None:
            async with running_timeout(_TIMEOUT):
                await asyncio.wait([self._sender])
        await self._ask(cpg.Leave(self._group, os.getpid()))

    async def local_nodeid(self) -> int:
        return (await self._call(cpg.LocalGet(), cpg.LocalReply)).nodeid

    async def members(self, group: bytes) -> tuple[cpg.Address, ...]:
        return (await self._call(cpg.Membership(group), cpg.MembershipReply)).members

    async def processes(self) -> list[cpg.IterEntry]:
        """Return the members of all groups on all nodes."""
        handle = (await self._call(cpg.IterInit(b"", cpg.ITER_ALL), cpg.IterHandle)).handle
        return await self._read_iterator(cpg.IterNext(handle), cpg.IterEntry, cpg.IterFinalize(handle))

    def mcast(self, data: bytes | Callable[[], bytes]) -> None:
        """Multicast a message to the CPG group that this client has joined. Raises IpcError if not connected.

        Messages are sent in the order of the calls. If a message is slow to build, `data` can be a function that
        returns it. That function is called in a worker thread.
        """
        if self._queue is None and isinstance(data, bytes) and self._fits(data):
            self._ipc.send(cpg.Mcast(data).encode())
            return
        if self._queue is None:
            self._queue = asyncio.Queue()
            self._sender = asyncio.ensure_future(self._send_queue(self._queue))
        self._queue.put_nowait(data)

    def _fits(self, data: bytes) -> bool:
        return len(data) <= cpg.LARGEST_MCAST and len(data) + cpg.Mcast.SIZE <= self._ipc.largest

    async def _send_queue(self, queue: asyncio.Queue[bytes | Callable[[], bytes]]) -> None:
        """Multicast the queued CPG messages, oldest first.

        A message that is too large for one IPC request is sent in fragments, each of which the server must acknowledge.
        Later messages wait until all fragments are sent, however long a membership change takes, because the daemons
        rely on CPG not to lose messages.
        """
        try:
            while not queue.empty():
                given = queue.get_nowait()
                data = given if isinstance(given, bytes) else await asyncio.to_thread(given)
                if self._fits(data):
                    self._ipc.send(cpg.Mcast(data).encode())
                else:
                    await self._send_fragments(data)
        except OSError as error:
            log.debug("stopped sending CPG messages: %s", error)
        finally:
            self._queue = None

    async def _send_fragments(self, data: bytes) -> None:
        room = min(cpg.LARGEST_MCAST, self._ipc.largest - cpg.PartialMcast.SIZE)
        while True:
            try:
                for start in range(0, len(data), room):
                    last = start + room >= len(data)
                    kind = cpg.FIRST if not start else cpg.LAST if last else cpg.CONTINUED
                    await self._ask(cpg.PartialMcast(data[start : start + room], len(data), kind), None)
            except CorosyncError as error:
                if error.code == CsError.INTERRUPT:
                    continue
                log.error(
                    "cannot send a CPG message of %d bytes, dropping it: %s", len(data), error, extra=RECURRING.extra
                )
            return


class QuorumClient(_ServiceClient):
    """A client of the quorum service. Like Pacemaker it uses model v0, whose only event is quorum.Notification."""

    codec = quorum.CODEC

    async def type(self) -> int:
        """Return Corosync's quorum type, which is TYPE_SET if a quorum provider is configured.

        This must be the first call on a connection.
        """
        return (await self._call(quorum.GetType(), quorum.TypeReply)).type

    async def quorate(self) -> bool:
        return bool((await self._call(quorum.GetQuorate(), quorum.QuorateReply)).quorate)

    async def track(self, flags: int = quorum.TRACK_CURRENT | quorum.TRACK_CHANGES) -> None:
        await self._ask(quorum.TrackStart(flags))


class VotequorumClient(_ServiceClient):
    codec = votequorum.CODEC

    async def info(self, nodeid: int) -> votequorum.InfoReply:
        return await self._call(votequorum.GetInfo(nodeid), votequorum.InfoReply)

    async def track(self, flags: int = quorum.TRACK_CURRENT | quorum.TRACK_CHANGES) -> None:
        await self._ask(votequorum.TrackStart(0, flags))

    async def set_expected(self, votes: int) -> None:
        """Change the expected votes of the partition. Raises CorosyncError."""
        await self._ask(votequorum.SetExpected(votes))

    async def register(self, device: str) -> None:
        """Register as this node's quorum device. Raises CorosyncError if another is, or none is configured."""
        await self._ask(votequorum.QdeviceRegister(device))

    async def unregister(self, device: str) -> None:
        await self._ask(votequorum.QdeviceUnregister(device))

    async def poll(self, device: str, vote: bool, ring: tuple[int, int]) -> None:
        """Send votequorum the quorum device's heartbeat and its vote for one cluster membership.

        The membership is given by its ring id (node id, sequence number). Raises CorosyncError if it is outdated.
        """
        await self._ask(votequorum.QdevicePoll(device, int(vote), *ring))

    async def master_wins(self, device: str, allow: bool) -> None:
        await self._ask(votequorum.QdeviceMasterWins(device, int(allow)))


class CfgClient(_ServiceClient):
    codec = cfg.CODEC

    async def local_nodeid(self) -> int:
        return (await self._call(cfg.LocalGet(), cfg.LocalReply)).nodeid

    async def node_status(self, nodeid: int) -> cfg.NodeStatusReply:
        return await self._call(cfg.NodeStatusGet(nodeid), cfg.NodeStatusReply)

    async def addresses(self, nodeid: int) -> tuple[str, ...]:
        return (await self._call(cfg.GetNodeAddrs(nodeid), cfg.NodeAddrsReply)).addresses

    async def shutdown(self, flags: int = cfg.SHUTDOWN_REQUEST) -> None:
        """Ask the membership daemon to stop."""
        await self._ask(cfg.TryShutdown(flags))

    async def reload(self) -> None:
        await self._ask(cfg.ReloadConfig())


async def is_ring_stalled(settings: NodeSettings, seconds: float) -> bool:
    """Return whether the ring fails to deliver a message within `seconds`; False if that cannot be tested.

    The message is the join of a private process group. The token's age would not do, because an idle ring holds its
    token for seconds if the token timeout is long.
    """
    delivered = asyncio.Event()
    client = CpgClient(settings, on_deliver=lambda *_: None, on_confchg=lambda _: delivered.set())
    try:
        async with asyncio.timeout(seconds):
            await client.connect()
            await client.join(cpg.group_name(f"hashell-probe-{os.urandom(6).hex()}"))
            await delivered.wait()
    except TimeoutError:
        return True
    except (IpcError, CorosyncError, CodecError, OSError):
        return False
    finally:
        await client.close()
    return False
