"""What the agent's core needs from its server and from the cluster. The simulation has stand-ins for both."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from enum import Enum, auto
from types import MappingProxyType
from typing import NamedTuple, Protocol

from hashell.model.election import Lead, Position, Record, Standing


class StepError(Exception):
    """A step has failed, and can be repeated. The message is a clause for the user."""


class Mode(Enum):
    EMPTY = auto()  #: there is no database, or only one that an interrupted repair has left
    REPAIRING = auto()  #: a rewind or a copy is running
    REWOUND = auto()  #: it needs the primary's log before it can answer
    STOPPED = auto()
    SILENT = auto()  #: the server runs but does not answer, as during its start
    STANDBY = auto()
    PRIMARY = auto()


class Facts(NamedTuple):
    """One look at the server and its data directory."""

    mode: Mode
    system: str = ""  #: the database's identifier
    lineage: str = ""  #: that of the last record under which it followed or led, a slash, and its first timeline in it
    is_original: bool = False  #: a stopped database that no cluster has used as a standby or a primary
    flushed: int = 0  #: the offset up to which the log is on disk; before a start, what it needs to be consistent
    is_streaming: bool = False
    is_paused: bool = False
    needs_restart: bool = False  #: a standby cannot replay further with its present limits
    senders: Mapping[str, int] = MappingProxyType({})  #: what each streaming standby of a primary has flushed
    lead: Lead | None = None  #: of a primary
    rewound_for: int = 0  #: the timeline of the primary from which it was rewound
    note: str = ""  #: the progress of a repair, or why it or the configuration has failed


class End(NamedTuple):
    position: Position
    is_exact: bool  #: false if the log may end in a part of a record


class Server(Protocol):
    """One PostgreSQL instance. Each method may raise StepError, and is safe to interrupt."""

    is_archived: bool  #: the last clean stop of a primary has left no file to archive

    async def observe(self) -> Facts: ...

    async def start(self, *, as_primary: bool = False) -> None:
        """Begin a start. A standby receives from nobody, and a primary keeps its last rule for commits."""

    async def stop(self, *, is_urgent: bool = False) -> Position | None:
        """End all processes. Return what a successor needs if a primary has stopped cleanly."""

    async def follow(self, source: Standing | None) -> None:
        """Make a standby receive from a node, or from nobody. This takes effect later."""

    async def can_reach(self, peer: Standing) -> bool:
        """Return whether another node's server answers."""

    async def read_end(self) -> End | None:
        """Return where a standby's log ends now, or None while that is unknown."""

    async def is_detached(self) -> bool:
        """Return whether a standby receives nothing, and will not until the next `follow`."""

    async def promote(self, timeline: int, standbys: Collection[str], copies: int, *, is_archived: bool) -> None:
        """Promote a standby to at least this timeline, with this rule for commits. `is_archived` is of its source."""

    async def require(self, standbys: Collection[str], copies: int) -> int:
        """Make commits wait for so many of these standbys. Return an offset beyond all that did not."""

    async def keep_slots(self, nodes: Collection[str], wanted: Collection[str], lead: Lead | None) -> None:
        """Keep the log for the `wanted` standbys, and for no node but `nodes`. A standby imitates its primary."""

    async def checkpoint(self) -> None: ...

    async def set_lineage(self, lineage: str) -> None: ...

    async def rewind(self, source: Standing, timeline: int) -> None:
        """Begin to undo what a stopped server has beyond the source's history. A failure leaves it EMPTY."""

    async def copy(self, source: Standing, lineage: str, *, is_precious: bool) -> None:
        """Begin to replace the data with the source's. The old data is kept while there is room, or for good."""


class View(NamedTuple):
    """This node's knowledge of the cluster, which may be outdated."""

    record: Record | None
    peers: Mapping[str, Standing]
    nodes: frozenset[str]  #: all configured ones
    online: frozenset[str]
    has_quorum: bool
    is_managed: bool
    copies: int  #: the number of standbys that a commit should wait for


class Cluster(Protocol):
    """The CIB, the node attributes and the clock. Each coroutine may raise StepError."""

    def now(self) -> float: ...

    def make_token(self) -> str: ...

    def inform(self, text: str) -> None: ...

    async def wait(self, seconds: float) -> None:
        """Sleep, or less if the view changes. A peer's standing counts only shortly after a change of the record."""

    async def read(self) -> View: ...

    async def take_order(self) -> str:
        """Return and delete this node's order, or return ""."""

    async def publish(self, standing: Standing | None, *, is_eligible: bool) -> None:
        """Publish this node's standing, and whether the scheduler may promote it."""

    async def commit(self, former: Record | None, record: Record, *, is_patient: bool = False) -> None:
        """Replace the record if it is `former`, and return once `record` is the committed one. They may be equal.

        A patient commit outwaits a stall of the ring, which lasts a token timeout. A step must not block for so long.
        """
