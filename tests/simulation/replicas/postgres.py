"""A PostgreSQL server with quorum commit, and the stand-in for `hashell.ra.postgresql.server` that controls it.

The log is a list of records of equal size. As in PostgreSQL, a standby compares only timelines and offsets with its
source, and a primary only offsets with its standbys. Nothing here uses the cluster's records or rules.

Simplifications: replay takes no time, a standby's slots follow its own position, and the settings never change.
"""

from __future__ import annotations

import asyncio
import math
from collections import deque
from collections.abc import Callable, Collection, Coroutine
from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from hashell.model.election import Lead, Position, Standing
from hashell.ra.postgresql.interfaces import End, Facts, Mode, StepError
from tests.simulation.replicas.plain import Replica

if TYPE_CHECKING:
    from tests.simulation.node import Node

_RECORD = 8  #: bytes
_SEGMENT = 64 * _RECORD
_SLOT_LIMIT = 6 * _SEGMENT  #: about 100 s of writes
_SENDER_TIMEOUT, _RECONNECT_SECONDS, _CHECKPOINT_SECONDS = 15.0, 0.5, 30.0
_LONGEST_LAG, _CONNECT_TIMEOUT = 1.0, 3.0
_SYSTEM = "7001"
_NOBODY = frozenset[str](), 1  #: the rule of a standby
_REPAIRING, _REWOUND = "repairing", "rewound"


class State(Enum):
    DOWN = auto()
    STARTING = auto()
    STANDBY = auto()
    PRIMARY = auto()
    STOPPING = auto()


class _Entry(NamedTuple):
    timeline: int
    write: int = 0  #: the client's bit, or 0 for a record of the server's own


@dataclass
class _Sender:
    """A primary's connection from a standby."""

    flushed: int
    heard_at: float


class Postgres(Replica):
    """The data directory, which survives a power loss, and the server's processes, which survive the executor.

    Only n1 begins with a database.
    """

    def __init__(self, node: Node) -> None:
        super().__init__(node)
        self.log: list[_Entry] = [_Entry(1)] * (node.id == 1)
        self.forks: tuple[tuple[int, int], ...] = ()
        self.oldest = 0  #: the offset from which it can send its log
        self.slots: dict[str, int] = {}
        self.rule: tuple[frozenset[str], int] = _NOBODY  #: `synchronous_standby_names`
        self.lineage, self.is_used, self.phase = "", False, ""
        self.rewound_for = self.consistent_at = 0
        self.state = State.DOWN
        self.wanted: tuple[str, bool] | None = None  #: the source in the file, and whether to use a slot there
        self.source: tuple[str, bool] | None = None  #: the one that the server has loaded
        self.upstream: Postgres | None = None  #: the server that it is connected to
        self.senders: dict[str, _Sender] = {}
        self.partial = 0  #: the bytes of an incomplete record at the end of the log
        self.checkpoint_at = math.inf  #: when the first checkpoint on this primary's timeline ends
        self.written_at = -math.inf
        self._newest = 1  # the highest timeline whose history it has seen
        self._waiting: deque[tuple[int, int]] = deque()  # the end and the bit of each commit that waits
        self._life = 0
        self._slowness = self._level_at = self._retry_at = self._started_at = 0.0

    @property
    def offset(self) -> int:
        return len(self.log) * _RECORD

    @property
    def timeline(self) -> int:
        return self.log[-1].timeline

    @property
    def is_running(self) -> bool:
        return self.state is not State.DOWN

    def find_peer(self, name: str) -> Postgres | None:
        return next((peer for peer in self.list_peers() if peer.node.name == name), None)

    def can_connect(self, peer: Postgres | None) -> bool:
        if peer is None or peer.state not in (State.STANDBY, State.PRIMARY):
            return False
        return not (self.is_link_broken or peer.is_link_broken) and self.shares_network(peer)

    # -- the processes ---------------------------------------------------------------------------------------

    def later(self, seconds: float, action: Callable[[], None]) -> None:
        """Run an action of the server, unless that has ended by then."""
        life = self._life
        self.node.machine.loop.call_later(seconds, lambda: action() if life == self._life else None)

    def _enter(self, state: State) -> None:
        self.state, self.is_writable = state, state is State.PRIMARY

    def launch(self, *, as_primary: bool) -> None:
        self._enter(State.STARTING)
        self._slowness = self._world.random.choice((0.0, 0.0, 0.3, 0.7))
        self.source = self.wanted
        self._started_at = self._world.now + self.draw_seconds(0.3, 3.0)
        self.later(self._started_at - self._world.now, lambda: self._finish_start(as_primary))

    def _finish_start(self, as_primary: bool) -> None:
        if self.is_disk_full or not self.node.machine.has_storage:
            self.end_processes()
        elif self.state is State.STARTING and as_primary:
            self._enter(State.PRIMARY)
        elif self.state is State.STARTING and self.offset >= self.consistent_at:
            self._enter(State.STANDBY)
        elif self.state is State.STARTING:
            self.later(0.1, lambda: self._finish_start(as_primary))

    def draw_seconds(self, usual: float, longest: float) -> float:
        random = self._world.random
        return random.uniform(0.0, longest if random.random() < self._world.slow else usual)

    def shut_down(self) -> None:
        """Refuse the waiting commits, and write the last checkpoint. The senders continue."""
        self._waiting.clear()
        self.append(_Entry(self.timeline))
        self._enter(State.STOPPING)

    def end_processes(self) -> None:
        self._life += 1
        self._enter(State.DOWN)
        self._waiting.clear()
        self.senders.clear()
        self.upstream, self.partial = None, 0
        for peer in (each for each in self.list_peers() if each.upstream is self):
            peer.upstream = None

    def reload(self) -> None:
        if self.source != self.wanted:
            self.source, self.upstream, self._retry_at = self.wanted, None, 0.0

    def promote(self, timeline: int) -> None:
        if self.state is not State.STANDBY:
            return
        if self.is_disk_full:
            self.end_processes()
            return
        self.source, self.upstream, self.partial, self.is_paused = None, None, 0, False
        self._world.writer.check_promotion(self)
        self.append(_Entry(max(timeline, self.timeline + 1, self._newest + 1)))
        self.checkpoint_at = self._world.now + _CHECKPOINT_SECONDS
        self._enter(State.PRIMARY)

    # -- the log ---------------------------------------------------------------------------------------------

    def append(self, entry: _Entry) -> None:
        if self.log and entry.timeline != self.timeline:
            self.forks += ((self.timeline, self.offset),)
        self.log.append(entry)
        self.data |= entry.write

    def replace_log(self, entries: list[_Entry], oldest: int = 0) -> None:
        self.log, self.forks, self.data, self.oldest, self.slots = [], (), 0, oldest, {}
        self._newest = 1
        for entry in entries:
            self.append(entry)

    def begin_commit(self, write: int) -> None:
        if self.is_disk_full:
            self.end_processes()
            return
        self.written_at = self._world.now
        self.append(_Entry(self.timeline, write))
        self._waiting.append((self.offset, write))

    def release_commits(self) -> list[int]:
        """Return the writes that enough of the named standbys have confirmed."""
        names, copies = self.rule
        offsets = sorted((each.flushed for name, each in self.senders.items() if name in names), reverse=True)
        confirmed = self.offset if not copies else offsets[copies - 1] if len(offsets) >= copies else 0
        released = []
        while self._waiting and self._waiting[0][0] <= confirmed:
            released.append(self._waiting.popleft()[1])
        return released

    def replicate(self) -> None:
        if not self.is_running:
            return
        self._drop_senders()
        self._recycle_log()
        if self.source is None or self.state not in (State.STARTING, State.STANDBY):
            return
        now, source = self._world.now, self.find_peer(self.source[0])
        if self.upstream is None and now >= max(self._retry_at, self._started_at):
            self._retry_at = now + _RECONNECT_SECONDS
            self._connect(source)
        elif source is not self.upstream or now > self._level_at + _SENDER_TIMEOUT:
            self.upstream = None
        if self.upstream is not None and self.reaches(self.upstream):
            self._receive(self.upstream)

    def _drop_senders(self) -> None:
        for name, sender in list(self.senders.items()):
            peer = self.find_peer(name)
            is_closed = peer and peer.upstream is not self and peer.node.machine.has_power and self.shares_network(peer)
            if is_closed or self._world.now > sender.heard_at + _SENDER_TIMEOUT:
                del self.senders[name]

    def _recycle_log(self) -> None:
        self.slots = {name: kept for name, kept in self.slots.items() if kept >= self.offset - _SLOT_LIMIT}
        needed = min([self.offset - _SEGMENT, *self.slots.values()])
        self.oldest = max(self.oldest, needed // _SEGMENT * _SEGMENT)

    def _connect(self, source: Postgres | None) -> None:
        if not self.can_connect(source) or (self.source[1] and self.node.name not in source.slots):
            return
        self._newest = max(self._newest, source.timeline)
        ends = {**dict(source.forks), source.timeline: source.offset + source.partial}
        if source.oldest <= self.offset and self.offset + self.partial <= ends.get(self.timeline, -1):
            self.upstream, self._level_at = source, self._world.now

    def _receive(self, source: Postgres) -> None:
        """Take all new records, or only some if this standby lags, and report the position."""
        now, random = self._world.now, self._world.random
        if self.offset < source.oldest or (self.partial and self.offset + self.partial > self._find_end(source)):
            self.upstream = None
            return
        entries = source.log[len(self.log) :]
        if entries and self.is_disk_full:
            self.end_processes()
            return
        partial = source.partial
        if entries and now < self._level_at + _LONGEST_LAG and random.random() < self._slowness:
            del entries[random.randrange(len(entries)) :]
            is_same_timeline = source.log[len(self.log) + len(entries)].timeline == self.timeline
            partial = _RECORD // 2 * (is_same_timeline and random.random() < 0.3)
        else:
            self._level_at = now
        self.partial = partial if entries else max(partial, self.partial)
        for entry in entries:
            self.append(entry)
        if self.source[1] and source.state in (State.PRIMARY, State.STOPPING):
            source.senders[self.node.name] = _Sender(self.offset + self.partial, now)
            source.slots[self.node.name] = self.offset

    def _find_end(self, source: Postgres) -> int:
        return dict(source.forks).get(self.timeline, source.offset + source.partial)

    def describe_lead(self) -> Lead:
        slots = {name: kept // _SEGMENT * _SEGMENT for name, kept in self.slots.items()}
        return Lead(Position(self.timeline, 0, self.forks), self.oldest, slots, self._world.now >= self.checkpoint_at)


class SimulatedServer:
    """The core's `Server`. It ends with its executor, and so does a repair. The client writes during every call."""

    is_foreign, is_stalled, is_archived, refusal, stop_seconds = False, False, False, "", 60.0

    def __init__(self, postgres: Postgres, spawn: Callable[[Coroutine], asyncio.Task]) -> None:
        self._postgres, self._world, self._spawn = postgres, postgres.node.world, spawn
        self._repair: asyncio.Task | None = None
        self.on_promotion: Callable[[], None] = lambda: None
        self._error = ""
        self._is_starting = False
        self._was_primary = False  # at the last look

    @property
    def is_running(self) -> bool:
        return self._postgres.is_running

    async def inspect(self) -> None:
        """Do nothing, as the agent's `Postmaster`."""

    async def _pause(self, seconds: float = 0.0) -> None:
        await asyncio.sleep(seconds + self._world.random.uniform(0.001, 0.01))
        self._world.writer.write()

    async def _query(self, *states: State) -> None:
        await self._pause()
        if self._postgres.state not in (states or (State.STANDBY, State.PRIMARY)):
            raise StepError("the server does not answer")

    def _require_space(self) -> None:
        if self._postgres.is_disk_full or not self._postgres.node.machine.has_storage:
            raise StepError("cannot write to the disk")

    async def observe(self) -> Facts:
        await asyncio.sleep(0.002)
        postgres = self._postgres
        if self._repair is not None and not self._repair.done():
            return Facts(Mode.REPAIRING, note="it is being repaired")
        if self._is_starting and not postgres.is_running and postgres.phase:
            postgres.phase = _REPAIRING
        self._is_starting &= postgres.state is State.STARTING
        if postgres.phase == _REPAIRING or not postgres.log:
            return Facts(Mode.EMPTY, note=self._error)
        facts = Facts(Mode.SILENT, _SYSTEM, postgres.lineage)
        if postgres.state in (State.STANDBY, State.PRIMARY):
            postgres.phase, self._was_primary = "", postgres.is_writable
            return self._observe_running(facts._replace(flushed=postgres.offset + postgres.partial))
        if postgres.phase:
            return facts._replace(mode=Mode.REWOUND, flushed=postgres.consistent_at, rewound_for=postgres.rewound_for)
        return facts if postgres.is_running else facts._replace(mode=Mode.STOPPED, is_original=not postgres.is_used)

    def _observe_running(self, facts: Facts) -> Facts:
        postgres = self._postgres
        if not postgres.is_writable:
            is_streaming = postgres.upstream is not None
            return facts._replace(mode=Mode.STANDBY, is_streaming=is_streaming, is_paused=postgres.is_paused)
        senders = {name: sender.flushed for name, sender in postgres.senders.items()}
        return facts._replace(mode=Mode.PRIMARY, senders=senders, lead=postgres.describe_lead())

    async def start(self, *, as_primary: bool = False) -> None:
        await self._pause()
        postgres = self._postgres
        if postgres.is_running:
            return
        if postgres.phase == _REPAIRING or not postgres.log:
            self._world.violated(f"{postgres.node.name} starts a server on what a repair has left")
        postgres.is_used, self._is_starting, self._was_primary = True, True, False
        if not as_primary:
            postgres.rule = _NOBODY
            postgres.wanted = postgres.wanted if postgres.phase else None
        postgres.launch(as_primary=as_primary)

    async def stop(self, *, is_urgent: bool = False) -> Position | None:
        postgres, end = self._postgres, None
        if self._repair is not None and self._repair.cancel():
            await asyncio.wait([self._repair])
        await self._pause(postgres.draw_seconds(0.1, 2.0) if postgres.is_running and not is_urgent else 0.0)
        if postgres.is_writable and not (is_urgent or postgres.is_disk_full):
            end = Position(postgres.timeline, postgres.offset + 1, postgres.forks) if self._was_primary else None
            postgres.shut_down()
            postgres.later(_SENDER_TIMEOUT, postgres.end_processes)
            while any(sender.flushed < postgres.offset for sender in postgres.senders.values()):
                await self._pause(0.05)
        self._is_starting = self._was_primary = postgres.is_paused = False
        postgres.end_processes()
        return end

    async def follow(self, source: Standing | None) -> None:
        postgres, wanted = self._postgres, source and (source.hosts[0], source.lead is not None)
        if postgres.wanted != wanted:
            self._require_space()
            postgres.wanted = wanted
            postgres.later(postgres.draw_seconds(0.02, 1.0), postgres.reload)

    async def can_reach(self, peer: Standing) -> bool:
        is_reachable = self._postgres.can_connect(self._postgres.find_peer(peer.hosts[0]))
        await self._pause(0.0 if is_reachable else _CONNECT_TIMEOUT)
        return is_reachable

    async def is_detached(self) -> bool:
        await self._query()
        return self._postgres.source is None and self._postgres.wanted is None

    async def read_end(self) -> End | None:
        await self._query()
        postgres = self._postgres
        position = Position(postgres.timeline, postgres.offset + postgres.partial, postgres.forks)
        return None if postgres.is_writable else End(position, not postgres.partial)

    async def promote(self, timeline: int, standbys: Collection[str], copies: int, *, is_archived: bool) -> None:
        postgres = self._postgres
        self._require_space()
        postgres.rule, postgres.wanted = (frozenset(standbys), copies), None
        await self._query(State.STANDBY)
        self.on_promotion()
        postgres.later(postgres.draw_seconds(0.1, 2.0), lambda: postgres.promote(timeline))
        while not postgres.is_writable:
            await asyncio.sleep(0.03)
            await self._query()

    async def require(self, standbys: Collection[str], copies: int) -> int:
        postgres = self._postgres
        self._require_space()
        await self._query()
        postgres.rule = frozenset(standbys), copies
        await self._query(State.PRIMARY)
        return postgres.offset

    async def keep_slots(self, nodes: Collection[str], wanted: Collection[str], lead: Lead | None) -> None:
        postgres = self._postgres
        slots = {
            name: postgres.slots.get(name, postgres.offset) for name in nodes if name in (*wanted, *postgres.slots)
        }
        for name, kept in slots.items() if lead else ():
            goal = lead.slots.get(name, lead.slots.get(postgres.node.name, 0))
            slots[name] = max(kept, min(goal, postgres.offset))
        postgres.slots = dict(sorted(slots.items()))

    async def checkpoint(self) -> None:
        await asyncio.sleep(self._postgres.draw_seconds(0.1, 2.0))
        await self._query()
        self._postgres.checkpoint_at = 0.0

    async def set_lineage(self, lineage: str) -> None:
        if lineage != self._postgres.lineage:
            self._require_space()
            self._postgres.lineage = lineage
            await self._pause()

    # -- repairs ---------------------------------------------------------------------------------------------

    async def rewind(self, source: Standing, timeline: int) -> None:
        self._begin_repair("rewinds", self._rewind(self._postgres.find_peer(source.hosts[0]), timeline))

    async def copy(self, source: Standing, lineage: str, *, is_precious: bool) -> None:
        self._begin_repair("copies", self._copy(self._postgres.find_peer(source.hosts[0]), lineage, is_precious))

    def _begin_repair(self, kind: str, work: Coroutine) -> None:
        async def run() -> None:
            try:
                await work
                self._world.judge.coverage[kind] += 1
            except StepError as error:
                self._error = f"it could not be repaired: {error}"
                self._world.note(f"{self._postgres.node.name}: {self._error}")

        if self._postgres.is_running:
            self._world.violated(f"{self._postgres.node.name} repairs the data of a running server")
        self._error, self._repair = "", self._spawn(run())

    async def _transfer(self, source: Postgres | None, seconds: float) -> None:
        """Wait for so long, and fail if the source or the disk does."""
        deadline = self._world.now + seconds
        while True:
            await asyncio.sleep(0.1)
            self._require_space()
            if not self._postgres.can_connect(source):
                raise StepError("the source does not answer")
            if self._world.now >= deadline:
                return

    async def _rewind(self, source: Postgres | None, timeline: int) -> None:
        postgres = self._postgres
        await self._transfer(source, 0.0)
        self._world.writer.check_discard(postgres, source, "rewind")
        entries, is_rewindable = postgres.log, self._world.now >= source.checkpoint_at
        fork = next((i for i, (own, other) in enumerate(zip(entries, source.log)) if own != other), len(entries))
        postgres.phase = _REPAIRING
        postgres.replace_log([])
        await self._transfer(source, postgres.draw_seconds(1.0, 8.0))
        if (
            not is_rewindable
        ):  # pg_rewind takes the source's timeline from its last checkpoint, and finds nothing to do.
            postgres.replace_log(entries)
        elif fork * _RECORD < source.oldest:
            raise StepError("the log of the last common checkpoint is gone")
        else:
            postgres.replace_log(source.log[: max(fork, len(source.log) - 2)], source.oldest)
        postgres.phase, postgres.rewound_for = _REWOUND, timeline
        postgres.consistent_at = source.offset if is_rewindable else 0

    async def _copy(self, source: Postgres | None, lineage: str, is_precious: bool) -> None:
        postgres = self._postgres
        await self._transfer(source, 0.0)
        if not is_precious:
            self._world.writer.check_discard(postgres, source, "copy")
        postgres.phase, postgres.lineage = _REPAIRING, lineage
        postgres.replace_log([])
        if postgres.node.name not in source.slots:
            raise StepError("the replication slot does not exist")
        await self._transfer(source, postgres.draw_seconds(2.0, 15.0))
        postgres.replace_log(source.log, source.offset)
        source.slots[postgres.node.name] = source.offset
        postgres.phase, postgres.is_used, postgres.consistent_at = "", True, 0
