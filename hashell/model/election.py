"""The record by which the replicas of a clone elect their primary, and the rules of that election. No I/O.

The invariant: every acknowledged commit is on the recorded primary, and on `copies` of the recorded standbys.
docs/internals/postgresql.md gives the protocol, and tests/spin/election.pml checks it.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, NamedTuple

from hashell.model.values.scalars import integer

if TYPE_CHECKING:
    from lxml.etree import _Element

SET_ID = "hashell-elections"
PREFIX = "current-election-"
#: The name under which an agent writes its record. It repeats a change that a merge has discarded.
CLIENT = "election"
#: A private attribute per primitive, with the node's `Standing` as JSON.
STANDING_PREFIX = "#standing-"
#: A private attribute per primitive, with a verb and a token. The node's agent deletes it, and obeys.
ORDER_PREFIX = "#order-"
RESTART, REBUILD = "restart", "rebuild"
#: The beginnings of the notes about a copy, about any repair that is under way, and about one that has failed.
COPYING = "it is being copied"
REPAIRING = ("it is being ", "it is about to be rewound", "it is replaying ")
FAILED_REPAIR = "it could not be "
#: Ends the note of an instance that waits for an order.
NEEDS_REBUILD = "so it needs a rebuild"
#: Part of the defect of a server that has kept its former settings, and the defect of a primary without standbys.
REFUSAL, ALONE = "the new settings", "it writes alone, so no other node can take over"


class Record(NamedTuple):
    """The value of a primitive's cluster property. A change counts once a majority has committed it."""

    primary: str
    standbys: frozenset[str] = frozenset()
    copies: int = 0  #: 0 if the primary writes alone
    timeline: int = 0  #: the highest that a promotion may have begun
    lineage: str = ""  #: changes when an administrator overrides the record, which may abandon commits
    system: str = ""  #: identifies the database, from its first promotion
    ballot: str = ""  #: a token while an election is open, during which no standby receives from the primary

    @property
    def members(self) -> frozenset[str]:
        return self.standbys | {self.primary}

    def is_decisive(self, voters: Collection[str]) -> bool:
        """Return whether one of these nodes has every acknowledged commit, and no other can be acknowledged."""
        return self.primary in voters or len(self.standbys.difference(voters)) < self.copies

    def format(self) -> str:
        values = self._asdict() | {"standbys": ",".join(sorted(self.standbys))}
        return " ".join(f"{name}={value}" for name, value in values.items() if value)

    @classmethod
    def parse(cls, value: str) -> Record:
        given = dict(word.partition("=")[::2] for word in value.split())
        standbys = frozenset(filter(None, given.get("standbys", "").split(",")))
        numbers = integer(given.get("copies")), integer(given.get("timeline"))
        tokens = given.get("lineage", ""), given.get("system", ""), given.get("ballot", "")
        return cls(given.get("primary", ""), standbys, *numbers, *tokens)


class Position(NamedTuple):
    """A place in the write-ahead log. A greater one is more recent."""

    timeline: int
    offset: int
    forks: tuple[tuple[int, int], ...] = ()  #: each earlier timeline, and the offset at which it was left

    def leads_to(self, other: Position) -> bool:
        """Return whether a log that ends here can continue on the timeline of `other`."""
        shared, later = other.forks[: len(self.forks)], other.forks[len(self.forks) :]
        if shared != self.forks:
            return False
        if not later:
            return self.timeline == other.timeline
        timeline, end = later[0]
        return self.timeline == timeline and self.offset <= end


class Lead(NamedTuple):
    """What a primary tells its standbys."""

    start: Position  #: its timeline; the offset is not used
    oldest: int  #: the offset from which it still has its log
    slots: Mapping[str, int]  #: by slot, the offset from which it keeps the log for a standby
    is_rewindable: bool  #: it has made a checkpoint on its timeline


class Standing(NamedTuple):
    """What a node's agent publishes for its peers."""

    hosts: tuple[str, ...]
    port: int
    has_data: bool = False
    is_usable: bool = False  #: its data can take part in an election
    is_leaving: bool = False  #: its server stops, or has stopped and will not start
    following: int = 0  #: the timeline of the primary that it may receive from
    end: Position | None = None  #: where its log ends, while it receives from nobody
    ballot: str = ""  #: the election for which `end` is its answer
    is_final: bool = False  #: `end` is that of a primary that has stopped cleanly
    is_archived: bool = False  #: that primary has left no file to archive
    is_diverged: bool = False
    lead: Lead | None = None
    done: str = ""  #: the token of the last order that it has carried out
    note: str = ""  #: a clause that says what it is doing or why it is stuck, if that is unusual


def read_record(cib: _Element, resource: str) -> Record | None:
    """Return the record of a primitive, or None."""
    pair = find_pair(cib, resource)
    return None if pair is None else Record.parse(pair.get("value", ""))


def find_pair(cib: _Element, resource: str) -> _Element | None:
    """Return the `<nvpair>` with the record of a primitive, or None."""
    pairs = cib.iterfind(f"configuration/crm_config/cluster_property_set[@id='{SET_ID}']/nvpair")
    return next((pair for pair in pairs if pair.get("name") == PREFIX + resource), None)


def list_recorded(cib: _Element) -> list[str]:
    """Return the primitives that have a record."""
    pairs = cib.iterfind(f"configuration/crm_config/cluster_property_set[@id='{SET_ID}']/nvpair")
    return [name.removeprefix(PREFIX) for pair in pairs if (name := pair.get("name", "")).startswith(PREFIX)]


def override_record(former: Record | None, node: str, token: str) -> Record:
    """Return the record that declares one node's data current. No node discards data for it without an order."""
    return Record(node, timeline=former.timeline if former else 0, lineage=token, ballot=token)


def count_copies(instances: int) -> int:
    """Return how many standbys must confirm a commit, so that any quorum without the primary has one of them."""
    return max(1, (instances - 1) // 2)
