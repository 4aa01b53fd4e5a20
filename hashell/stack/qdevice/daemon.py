"""The quorum device daemon: reads its settings from cmap, tracks votequorum and connects to corosync-qnetd."""

from __future__ import annotations

import asyncio
import logging
import os
import shlex
import ssl
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.faults import RECURRING, Fault, FaultId
from hashell.ra.subprocess_runner import RunningProcess
from hashell.settings import NodeSettings
from hashell.stack.core_inbox import Started
from hashell.stack.daemon_base import Daemon
from hashell.stack.fault_reports import report_fault
from hashell.stack.process_setup import log_level
from hashell.stack.qdevice.certificates import FOLDER, tls_context
from hashell.stack.qdevice.messages import ALGORITHMS
from hashell.stack.qdevice.state_machine import (
    CastVote,
    Close,
    Connect,
    Qdevice,
    QdeviceConfig,
    RunHeuristics,
    Send,
    StartTls,
)
from hashell.stack.wire.corosync import cmap, votequorum
from hashell.stack.wire.corosync.binary_codec import Event
from hashell.stack.wire.corosync.ipc_clients import CfgClient, CmapClient, CorosyncError, VotequorumClient

NAME = "Qdevice"
_RETRY_SECONDS = 1.0
_WAIT = 60.0
TRACK_ALL = cmap.TRACK_ADD | cmap.TRACK_DELETE | cmap.TRACK_MODIFY | cmap.TRACK_PREFIX
_ALIAS = "Qnetd Server"
_MODEL = "quorum.device.model"
_LEAST_SECONDS = 1.0
_COMMANDS = "quorum.device.heuristics.exec_"

log = logging.getLogger("qdevice")


class BadDevice(Diagnostic):
    """The quorum.device settings are invalid."""

    code: ClassVar[str] = "H411"
    exit_code: ClassVar[ExitCode] = ExitCode.CONFIG

    problem: str
    advice: str = ""
    says = "the quorum device cannot be used: {problem}"
    helps = "{advice}"


async def read_config(client: CmapClient, node_id: int) -> QdeviceConfig:
    """Read the quorum.device settings from cmap. Raises HashellError(BadDevice) if they are invalid."""

    async def text(key: str, default: str) -> str:
        value = await client.get(key)
        return default if value is None else value.decode() if isinstance(value, bytes) else str(value)

    prefix = "quorum.device.net."
    host = await text(prefix + "host", "")
    algorithm = await text(prefix + "algorithm", "ffsplit")
    breaker = await text(prefix + "tie_breaker", "lowest")
    tls = await text(prefix + "tls", "on")
    cluster = await text("totem.cluster_name", "")
    rules = (
        (not host, "quorum.device.net.host is missing", "set it to the host that runs corosync-qnetd"),
        (not cluster, "totem.cluster_name is missing", "set it; the quorum server identifies clusters by name"),
        (algorithm not in ALGORITHMS, f"there is no algorithm {algorithm}", "one of " + ", ".join(ALGORITHMS)),
        (
            not (breaker in ("lowest", "highest") or breaker.isdigit()),
            f"tie_breaker cannot be {breaker}",
            "lowest, highest or a node id",
        ),
        (tls not in ("on", "off", "required"), f"tls cannot be {tls}", "on, off or required"),
    )
    for broken, problem, advice in rules:
        if broken:
            raise HashellError(BadDevice(problem=problem, advice=advice))
    numbers = [
        await text(key, default)
        for key, default in (
            (prefix + "port", "5403"),
            ("quorum.device.timeout", "10000"),
            (prefix + "connect_timeout", "0"),
        )
    ]
    heuristics, times = await _read_heuristics(text)
    if not all(number.isdigit() for number in numbers):
        raise HashellError(BadDevice(problem="port and timeouts must be numbers", advice="see corosync-qdevice(8)"))
    port, timeout, connect = (int(number) for number in numbers)
    return QdeviceConfig(
        cluster=cluster,
        node_id=node_id,
        host=host,
        port=port,
        algorithm=algorithm,
        tie_breaker=breaker,
        tls=tls,
        keep_partition=await text(prefix + "keep_active_partition_tie_breaker", "on") != "off",
        timeout=timeout / 1000,
        connect_timeout=(connect or timeout * 0.8) / 1000,
        master_wins=await text("quorum.device.master_wins", "0") == "1",
        heuristics=heuristics,
        heuristics_timeout=times[0],
        heuristics_sync_timeout=times[1],
        heuristics_interval=times[2],
    )


async def _read_heuristics(text: Callable[[str, str], Awaitable[str]]) -> tuple[str, list[float]]:
    """Return the heuristics mode and [timeout, sync_timeout, interval] in seconds.

    Raises HashellError(BadDevice).
    """
    prefix = "quorum.device.heuristics."
    mode = await text(prefix + "mode", "off")
    if mode not in ("on", "sync", "off"):
        raise HashellError(BadDevice(problem=f"the heuristics mode cannot be {mode}", advice="on, sync or off"))
    device, sync = [
        await text(f"quorum.device.{key}", default)
        for key, default in (("timeout", "10000"), ("sync_timeout", "30000"))
    ]
    if not (device.isdigit() and sync.isdigit()):
        raise HashellError(BadDevice(problem="port and timeouts must be numbers", advice="see corosync-qdevice(8)"))
    defaults = {"timeout": int(device) // 2, "sync_timeout": int(sync) // 2, "interval": int(device) * 3}
    found = [await text(prefix + key, str(default)) for key, default in defaults.items()]
    if not all(number.isdigit() for number in found):
        raise HashellError(
            BadDevice(problem="the heuristics timeouts and interval must be numbers", advice="milliseconds")
        )
    return mode, [max(_LEAST_SECONDS, int(number) / 1000) for number in found]


async def run_heuristic(command: str, seconds: float) -> bool:
    """Run a heuristics command and return whether it exits with status 0 in time. Its output is ignored."""
    fault = Fault(FaultId.HEURISTICS, part=command)
    try:
        process = await RunningProcess.begin(shlex.split(command), env=os.environ, cwd=Path("/"))
    except (OSError, ValueError) as error:
        log.warning(
            "cannot run the quorum device heuristics command %s: %s",
            command,
            getattr(error, "strerror", "") or error,
            extra=fault.extra,
        )
        return False
    report_fault(fault.end())
    result = await process.wait(seconds)
    if result.returncode != 0:
        log.info(
            "the quorum device heuristics command %s failed: %s",
            command,
            "timed out" if result.timed_out else f"status {result.returncode}",
        )
    return result.returncode == 0


class QdeviceDaemon(Daemon[Qdevice]):
    def __init__(self, settings: NodeSettings, stop: asyncio.Event) -> None:
        super().__init__(settings, stop, "qdevice")
        self._cmap = self.own(CmapClient(settings, on_event=self._changed, on_lost=self._lost))
        self._votes = self.own(VotequorumClient(settings, on_event=self._event, on_lost=self._lost))
        self._reader: asyncio.Task[None] | None = None
        self._writer: asyncio.StreamWriter | None = None
        self._ring: tuple[tuple[int, int], tuple[int, ...]] | None = None
        self._commands: list[str] = []
        self._examination: asyncio.Task[None] | None = None
        self.actions |= {
            CastVote: lambda effect: self.tasks.start(self._cast(effect)),
            Connect: self._connect,
            Close: lambda _effect: self._disconnect(),
            Send: self._send,
            StartTls: lambda _effect: self.tasks.start(self._secure()),
            RunHeuristics: self._start_heuristics,
        }

    async def start_core(self) -> Started[Qdevice] | None:
        """Register with votequorum and connect to the server, or exit if no quorum device is configured.

        Raises HashellError, IpcError or CorosyncError.
        """
        cfg = self.own(CfgClient(self.settings))
        for client in (self._cmap, self._votes, cfg):
            await client.connect(_WAIT)
        if await self._cmap.get(_MODEL) is None:
            self.log.log(log_level("notice"), "there is no quorum device in corosync.conf any more; exiting")
            self.end(ExitCode.OK)
            return None
        config = await read_config(self._cmap, await cfg.local_nodeid())
        await cfg.close()
        self._commands = [str(await self._cmap.get(key)) for key in await self._cmap.keys(_COMMANDS)]
        core = Qdevice(config)
        core.configuration(await self._nodes())
        await self._votes.register(NAME)
        await self._votes.master_wins(NAME, config.master_wins)
        await self._votes.track()
        while self._ring is None:
            await asyncio.sleep(0.05)
        await self._cmap.track("nodelist.", TRACK_ALL)
        await self._cmap.track(_MODEL, cmap.TRACK_DELETE)
        return core, core.start()

    async def close(self) -> None:
        self._disconnect()
        if self._ring is not None and self._votes.connected:
            try:
                await self._votes.unregister(NAME)
            except (CorosyncError, OSError, TimeoutError) as error:
                self.log.warning("cannot unregister the quorum device: %s", error)
        await super().close()

    def _lost(self) -> None:
        """Exit the quorum device daemon because the membership daemon is gone or no longer configures a device."""
        self.end(ExitCode.OK if self.stop.is_set() else ExitCode.ERROR)

    async def _nodes(self) -> tuple[int, ...]:
        keys = [key for key in await self._cmap.keys("nodelist.node.") if key.endswith(".nodeid")]
        found = [await self._cmap.get(key) for key in keys]
        return tuple(sorted(int(node) for node in found if isinstance(node, int)))

    # ----------------------------------------------------------------- events

    def _event(self, event: Event) -> None:
        if isinstance(event, votequorum.NodelistEvent):
            ring = (event.ring_nodeid, event.ring_seq)
            self._ring = (ring, event.nodes)
            self.deliver(lambda core: core.nodelist(ring, event.nodes))
        elif isinstance(event, votequorum.QuorumEvent):
            self.deliver(lambda core: core.quorum(bool(event.quorate), event.nodes))

    def _changed(self, change: cmap.Notify) -> None:
        """Handle a change to a cmap key that the quorum device daemon watches.

        If `quorum.device.model` changed, the daemon exits. The supervisor restarts it, and the new process checks
        whether a device is still configured. Any other change makes the daemon read the node list again.
        """
        if change.name.rstrip(b"\0") == _MODEL.encode():
            self._lost()
        else:
            self.tasks.start(self._read_nodes())

    async def _read_nodes(self) -> None:
        """Pass the configured nodes to the core, retrying until they can be read."""
        while True:
            try:
                nodes = await self._nodes()
                break
            except (CorosyncError, OSError, TimeoutError) as error:
                log.warning("the quorum device cannot read the nodelist, retrying: %s", error, extra=RECURRING.extra)
                await asyncio.sleep(_RETRY_SECONDS)
        self.deliver(lambda core: core.configuration(nodes))

    def _start_heuristics(self, effect: RunHeuristics) -> None:
        if self._examination is not None:
            self._examination.cancel()
        self._examination = self.tasks.start(self._run_heuristics(effect))

    async def _run_heuristics(self, effect: RunHeuristics) -> None:
        """Run the quorum device's heuristics commands in parallel, and pass the result to its state machine.

        The run passes only if all commands succeed in time.
        """
        async with asyncio.TaskGroup() as group:
            runs = [group.create_task(run_heuristic(command, effect.seconds)) for command in self._commands]
        self.deliver(lambda core: core.heuristics_finished(effect.number, all(run.result() for run in runs)))

    async def _cast(self, effect: CastVote) -> None:
        try:
            await self._votes.poll(NAME, effect.yes, effect.ring)
        except CorosyncError as error:
            # The ring has changed in the meantime. Its event will trigger a new vote.
            log.debug("votequorum rejected the vote: %s", error)
        except (OSError, TimeoutError) as error:
            log.warning("cannot send the quorum device's vote to votequorum: %s", error)
            self._lost()

    # ------------------------------------------------------------- connection

    def _connect(self, _effect: Connect) -> None:
        self._disconnect()
        self.deliver(self._start_reader)

    def _start_reader(self, core: Qdevice) -> None:
        self._reader = self.tasks.start(self._run_connection(core))

    def _send(self, effect: Send) -> None:
        if self._writer is not None:
            self._writer.write(effect.data)

    async def _run_connection(self, core: Qdevice) -> None:
        try:
            reader, self._writer = await asyncio.open_connection(core.config.host, core.config.port)
        except OSError as error:
            self.perform(core.closed(error.strerror or str(error)))
            return
        self.perform(core.connected())
        reason = "it closed the connection"
        while True:
            try:
                data = await reader.read(65536)
            except (OSError, ssl.SSLError) as error:
                reason, data = error.strerror or str(error), b""
            if not data:
                break
            self.perform(core.data(data))
            if self._reader is not asyncio.current_task():
                return
        self._writer = None
        self.perform(core.closed(reason))

    async def _secure(self) -> None:
        assert self._writer is not None
        try:
            context = tls_context(FOLDER)
            await self._writer.start_tls(context, server_hostname=_ALIAS)
        except (OSError, ssl.SSLError, ValueError) as error:
            self._disconnect()
            reason = f"TLS: {error}"
            self.deliver(lambda core: core.closed(reason))
            return
        self.deliver(lambda core: core.secured())

    def _disconnect(self) -> None:
        if self._reader is not None and self._reader is not asyncio.current_task():
            self._reader.cancel()
        self._reader = None
        if self._writer is not None:
            self._writer.close()
            self._writer = None


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run until `stop` is set or the membership daemon is lost, and return the exit code.

    Raises HashellError if it cannot start.
    """
    return await QdeviceDaemon(settings, stop).run()
