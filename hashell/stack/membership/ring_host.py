"""The I/O for the membership state machine: sockets, timers, state files and corosync.conf reloads."""

from __future__ import annotations

import asyncio
import logging
import os
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Protocol

from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.faults import Fault, FaultId
from hashell.settings import NodeSettings
from hashell.stack import effects as common
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.corosyncconf.diagnostics import ConfRule
from hashell.stack.corosyncconf.restart_keys import is_restart_only
from hashell.stack.effects import Effect
from hashell.stack.fault_reports import report_fault
from hashell.stack.fencing_lease.clocks import not_after_now, steady_time
from hashell.stack.internal_errors import internal_error, is_refused
from hashell.stack.membership import effects as ring
from hashell.stack.membership.cfg.service import ACTIVATE
from hashell.stack.membership.effective_config import EffectiveConfig
from hashell.stack.membership.name_resolver import NameNotResolved, NameResolver
from hashell.stack.membership.stalls import Clocks, Stalls
from hashell.stack.membership.state_files import RingStorage
from hashell.stack.membership.state_machine import RingNode
from hashell.stack.membership.timers import LazyTimers
from hashell.stack.membership.totem.packets import PacketError
from hashell.stack.membership.transport.knet.transport import KnetTransport
from hashell.stack.membership.transport.udpu import UdpuTransport
from hashell.stack.process_setup import log_level
from hashell.stack.wire.corosync.cmap import CmapType, CmapValue, number, text

MAX_LOGGED_REJECTIONS = 1000
CONFIGURED = ("totem.", "nodelist.", "quorum.", "logging.", "system.", "runtime.config.")

log = logging.getLogger("membership")

_RELOAD, _RESTART_NEEDED = Fault(FaultId.RELOAD), Fault(FaultId.RESTART_NEEDED)
_SCHEDSTAT = "/proc/self/schedstat"
#: Seconds. A node with the wrong settings retries several times within this period.
_REJECTION_SECONDS = 15.0
#: Any host can send packets, so the number of entries is limited.
_MAX_REJECTIONS = 256


class Rejections:
    """Records why the membership daemon last rejected a network packet from each source address.

    Unlike the cumulative counters, an entry expires once the cause is fixed.
    """

    def __init__(self) -> None:
        self._latest: dict[str, tuple[str, float]] = {}

    def record(self, source: str, kind: str, now: float) -> None:
        """Record a rejected packet, and drop the oldest entry if there are too many."""
        self._latest.pop(source, None)
        self._latest[source] = kind, now
        if len(self._latest) > _MAX_REJECTIONS:
            del self._latest[next(iter(self._latest))]

    def list_recent(self, now: float) -> dict[str, str]:
        """Return the reason for each recent rejection of cluster packets, keyed by the sender's address."""
        return {source: kind for source, (kind, when) in self._latest.items() if now - when < _REJECTION_SECONDS}


class ClockReader:
    """Reads the clocks used to diagnose stalls. The kernel's statistics file stays open between readings."""

    def __init__(self) -> None:
        self._descriptor: int | None = None

    def read(self, steady: float) -> Clocks:
        """Return the time since boot, and this process's CPU and run queue times.

        `steady` is the event loop's time in seconds, which is included in the result.
        """
        ran = time.process_time()
        waited = 0.0
        # Without these kernel statistics, waiting for a CPU is reported as a stopped process.
        with suppress(OSError, IndexError, ValueError):
            if self._descriptor is None:
                self._descriptor = os.open(_SCHEDSTAT, os.O_RDONLY)
            waited = int(os.pread(self._descriptor, 64, 0).split()[1]) / 1e9
        return Clocks(steady, time.clock_gettime(time.CLOCK_BOOTTIME), waited, ran)

    def close(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None


class LocalService(Protocol):
    """The interface of a service inside the membership daemon, such as the one that holds the fencing lease.

    `effects` lists the kinds of output from the membership state machine that the daemon passes to `effect()`.
    """

    effects: tuple[type[Effect], ...]

    async def start(self) -> None: ...

    async def close(self) -> None: ...

    def effect(self, effect: Effect) -> None: ...


def _dispatch_to_all(wanting: Sequence[Callable[[Effect], None]], effect: Effect) -> None:
    for service in wanting:
        service(effect)


class RingHost:
    """Runs the membership state machine (`RingNode`) with real sockets, timers and files.

    When the daemon must exit, it sets the `stopping` event and `exit_code`. The callback `load` reads corosync.conf at
    startup and on every reload, and raises HashellError if the file is invalid. `names` is the cache through which
    `load` resolves host names.
    """

    def __init__(self, settings: NodeSettings, load: Callable[[], EffectiveConfig], names: NameResolver) -> None:
        self.settings = settings
        self._load = load
        self._names = names
        self.facts = load()
        names.patient = False
        self._tasks = BackgroundTasks(vital=True)
        self.stopping = asyncio.Event()
        self.exit_code = 0
        self.loop = asyncio.get_running_loop()
        self.now = self.loop.time
        self.garbage: dict[str, int] = {}
        self.rejections = Rejections()
        self._complained: set[tuple[str, str]] = set()
        self.transmitted = [0] * 6  #: packets by type
        self.stalls = Stalls()
        self._clocks = ClockReader()
        self.least_token: float | None = None  # seconds; set while the token timeout is tuned automatically
        self._watcher: asyncio.TimerHandle | None = None
        self.storage = RingStorage(settings.ring_dir, self.facts.local.nodeid)
        self.node = RingNode(self.facts.config, self.storage.ring_seq())
        self.timers = LazyTimers(self._timer)
        self.transport = self._make_transport()
        if self.node.votes:
            self.node.votes.publish = self._publish_votes
        self.node.cmap.replace_all(self.facts.keys, CONFIGURED)
        self.services: list[LocalService] = []
        self.after_packet: Callable[[], None] | None = None
        # Called with the token's arrival time on the lease clock and on the unslewed clock.
        self.after_token: Callable[[float, float], None] | None = None
        self.before_goodbye: Callable[[], Awaitable[None]] | None = None
        self._actions = self._action_table()

    def serve(self, services: Sequence[LocalService]) -> None:
        """Register local services that start and stop with the membership daemon.

        Events are passed to them in the order given.
        """
        self.services += services
        for kind in {kind: None for service in services for kind in service.effects}:
            wanting = [service.effect for service in services if kind in service.effects]
            self._actions[kind] = wanting[0] if len(wanting) == 1 else partial(_dispatch_to_all, wanting)

    def _make_transport(self) -> KnetTransport | UdpuTransport:
        facts = self.facts
        if facts.knet:
            return KnetTransport(facts.knet, self._handle_packet, self._record_rejection, self._link_changed)
        return UdpuTransport(
            facts.local.nodeid,
            facts.first_addresses,
            facts.port,
            self._handle_packet,
            self._record_rejection,
            lambda node: self.perform(self.node.refused(node)),
            facts.block_unlisted,
        )

    def _action_table(self) -> dict[type[Effect], Callable[..., None]]:
        timers, transport = self.timers, self.transport
        return {
            ring.SendPacket: self._send,
            common.SetTimer: lambda e: timers.set(e.name, e.seconds),
            common.CancelTimer: lambda e: timers.cancel(e.name),
            common.LogLine: lambda e: log.log(log_level(e.level), "%s", e.text, extra=e.extra),
            ring.StoreRingId: lambda e: self._store(self._reserve_ring_seq, e.seq),
            ring.StoreExpectedVotes: lambda e: self._store(self.storage.store_expected_votes, e.expected),
            ring.FlushSockets: lambda e: self._log_flush(transport.flush()),
            ring.ReloadConfig: lambda e: self.reload(),
            ring.ChangeKey: lambda e: self._change_key(e.phase),
            common.Exit: lambda e: self.stop(e.code),
            ring.Die: self._die,
        }

    # -------------------------------------------------------------- lifecycle

    async def start(self) -> None:
        """Open the transport and the local services, and start discovering other nodes. Raises HashellError."""
        self.transport.open()
        try:
            for service in self.services:
                await service.start()
        except HashellError:
            await self.close()
            raise
        self._watch()
        record = self.storage.survivor_record() if self.node.survivor.pair else None
        self.perform(self.node.start(self.now(), record))

    async def leave(self) -> None:
        """Leave the ring gracefully, then close the services and the transport."""
        votes = self.node.votes
        if votes and votes.config.allow_downscale:
            self.perform(self.node.call(votes.announce_leaving))
            await asyncio.sleep(0.2)
        if self.before_goodbye:
            await self.before_goodbye()
        self.perform(self.node.leave(self.now()))
        if not self.node.survivor.has_record:  # a record is valid only with the number that is on disk now
            with suppress(OSError):  # harmless: a higher number is already reserved on disk
                self.storage.store_ring_seq(self.node.totem.token_ring_id_seq)
        await self.close()

    async def close(self) -> None:
        await self._tasks.cancel()
        self.timers.cancel_all()
        if self._watcher is not None:
            self._watcher.cancel()
        for service in self.services:
            await service.close()
        self.transport.close()
        self._clocks.close()

    def stop(self, code: int) -> None:
        self.exit_code = code
        self.stopping.set()

    def _store(self, write: Callable[[int], None], value: int) -> None:
        try:
            write(value)
        except OSError as error:
            # A node that comes back with an old ring id could take part in a ring that it has left.
            log.critical("cannot store the ring state in %s: %s; leaving the cluster", self.settings.ring_dir, error)
            self.stop(int(ExitCode.CANTCREAT))

    def _reserve_ring_seq(self, seq: int) -> None:
        before = self.storage.reserved_ring_seq
        self.storage.reserve_ring_seq(seq)
        if (stored := self.storage.reserved_ring_seq) is not None and stored != before:
            self.perform(self.node.handle_ring_stored(stored))

    def _die(self, _effect: ring.Die) -> None:
        logging.shutdown()
        os._exit(int(ExitCode.FATAL))

    # ----------------------------------------------------------------- inputs

    def _send(self, effect: ring.SendPacket) -> None:
        self.transmitted[effect.data[3]] += 1
        self.transport.send(effect.dest, effect.data)

    def _watch(self) -> None:
        """Check periodically for a stall of this process, so that it is detected before overdue timers fire."""
        due, all_clocks = self.stalls.beat(self.now(), self.least_token or self.node.config.totem.token)
        if all_clocks:
            self._notice_stall()
        self._watcher = self.loop.call_at(due, self._watch)

    def _notice_stall(self) -> None:
        lost = self.stalls.tick(self._clocks.read(self.now()))
        if lost:
            log.warning("the membership daemon did not run for %.1f s: %s", lost, self.stalls.cause)
            self.node.totem.record_stall(lost)

    def perform(self, effects: list[Effect]) -> None:
        """Execute, in order, the I/O requests (effects) that the membership state machine returned."""
        actions = self._actions
        for effect in effects:
            actions[type(effect)](effect)

    def _handle_packet(self, data: bytes, source: str) -> None:
        arrival = not_after_now(), steady_time()
        rotations = self.node.totem.rotations
        if self.timers.overdue("token"):
            # A token that sat in the socket during a stall belongs to a dissolved ring. Accepting it would deliver
            # messages locally that no other node will ever see.
            self._notice_stall()
            self.timers.catch_up("token")
        if is_refused(self.settings, data):
            self._record_rejection("refused", source, "the same packet crashed this daemon before")
            return
        try:
            effects = self.node.packet(data, source, self.now())
        except PacketError as error:
            self._record_rejection(error.kind, source, error.text)
            return
        except Exception as error:
            internal_error(error, f"cannot handle a cluster packet from {source}", data)
            return
        self.perform(effects)
        if self.after_token and self.node.totem.rotations != rotations:
            self.after_token(*arrival)
        if self.after_packet:
            self.after_packet()

    def _link_changed(self, node: int, link: int, up: bool) -> None:
        name = f"stats.knet.node{node}.link{link}.connected"
        new, old = (number(CmapType.U8, int(value)) for value in (up, not up))
        self.perform(self.node.call(lambda: self.node.cmap.announce(name, new, old)))

    def _record_rejection(self, kind: str, source: str, text: str) -> None:
        """Count a rejected packet, and log the first one of each kind from each sender."""
        count = self.garbage.get(kind, 0)
        self.garbage[kind] = count + 1
        self.rejections.record(source, kind, self.now())
        key = (kind, source)
        if key not in self._complained and len(self._complained) < MAX_LOGGED_REJECTIONS:
            self._complained.add(key)
            log.warning("Message received from %s was ignored: %s (%s, logged once)", source, text, kind)

    def _timer(self, name: str) -> None:
        self.perform(self.node.timer(name, self.now()))

    def _log_flush(self, count: int) -> None:
        if count:
            log.info("discarded %d Totem packets that were queued while this daemon was paused", count)

    # ---------------------------------------------------------- configuration

    def _publish_votes(self, key: str, value: int) -> None:
        wide = key.endswith(("_id", "barrier", "_type"))
        self.node.cmap.put_number(f"runtime.votequorum.{key}", CmapType.U32 if wide else CmapType.U8, value)

    def reload(self) -> None:
        """Reload corosync.conf. If the file is invalid, the current configuration stays in effect.

        The reload normally happens at once, because all nodes reload together and may switch to a new authkey right
        afterwards. It is postponed only if a new host name must be resolved first.
        """
        self._read_conf()
        if self._names.has_pending_lookups():
            self._tasks.start(self._resolve_names())

    async def _resolve_names(self) -> None:
        if await self._names.ask():
            self._read_conf()

    def _read_conf(self) -> None:
        cmap = self.node.cmap

        def status(code: int, message: str) -> None:
            cmap.put_number("config.reload_status", CmapType.I32, code)
            if message:
                cmap.put("config.reload_error_message", text(message))
            else:
                cmap.drop("config.reload_error_message")

        cmap.put_number("config.reload_in_progress", CmapType.U8, 1)
        try:
            facts = self._load()
            self._check_deleted_nodes(facts)
        except NameNotResolved:
            return
        except (HashellError, OSError) as error:
            log.error("cannot reload corosync.conf: %s", error, extra=_RELOAD.extra)
            failed = str(error)
            self.perform(self.node.call(lambda: status(int(ExitCode.CONFIG), failed)))
        else:
            self.perform(self.node.call(lambda: self._adopt(facts)))
            self.perform(self.node.call(lambda: status(1, "")))
        self.perform(self.node.call(lambda: cmap.put_number("config.reload_in_progress", CmapType.U8, 0)))

    def _check_deleted_nodes(self, facts: EffectiveConfig) -> None:
        """Raise HashellError if a new node list would split off running nodes that form a second cluster."""
        votes = self.node.votes
        if votes and (rivals := votes.find_rival_members(facts.config.totem.members)):
            problem = (
                f"the node list omits running nodes (id {', '.join(map(str, rivals))}), which would keep quorum and "
                "form a second cluster; stop them first"
            )
            raise HashellError(ConfRule(problem=problem))

    def _adopt(self, facts: EffectiveConfig) -> None:
        for fault in (_RELOAD, _RESTART_NEEDED):  # the steps below report them again if they persist
            report_fault(fault.end())
        self.facts = facts
        node = self.node
        node.reconfigure(facts.config)
        self._adopt_links()
        node.cmap.replace_all(self._preserve_restart_only_keys(facts.keys), CONFIGURED)
        node.cmap.new_version(facts.config.config_version)

    def _preserve_restart_only_keys(self, fresh: Mapping[str, CmapValue]) -> dict[str, CmapValue]:
        """Return the reloaded cmap keys, keeping the old values of settings that require a restart."""
        old, keys = self.node.cmap.values, dict(fresh)
        for key in sorted({*old, *fresh}):
            if is_restart_only(key) and old.get(key) != fresh.get(key):
                log.warning(
                    "%s has changed in corosync.conf; the change takes effect only after a restart",
                    key,
                    extra=_RESTART_NEEDED.extra,
                )
                keys.pop(key, None)
                if key in old:
                    keys[key] = old[key]
        return keys

    def _adopt_links(self) -> None:
        transport, knet = self.transport, self.facts.knet
        if isinstance(transport, UdpuTransport):
            transport.update(self.facts.first_addresses)
        elif knet is not None:
            try:
                changed = transport.reconfigure(knet)
            except HashellError as error:
                log.error(
                    "corosync.conf was only partly reloaded: cannot open a knet link: %s", error, extra=_RELOAD.extra
                )
                return
            if changed:
                log.info("the cluster authkey has changed (or the cipher or hash); switching to the new settings")
                self.node.cfg.change_key()

    def _change_key(self, phase: int) -> None:
        if isinstance(self.transport, KnetTransport):
            if phase == ACTIVATE:
                self.transport.switch_key()
            else:
                self.transport.forget_key()
