"""What a node knows about each ticket, in a form that merges in any order. No I/O.

The records are not part of the CIB: booth would take a new attribute of a ticket for a geo attribute, and Pacemaker
peers would compute another digest. See docs/internals/tickets.md.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from lxml import etree

from hashell.model.cib.version import CibVersion, counter
from hashell.model.text.xml_format import compact, parse
from hashell.model.values.scalars import integer_of, is_true
from hashell.stack.wire.cib.messages import with_version

TAG = "ticket-records"
#: The generation of a grant without quorum, which any other record outranks.
_LOWEST = CibVersion(0, 0, 0)


def read_states(cib: etree._Element) -> dict[str, str]:
    """Return the text of each `<ticket_state>` of a CIB, by ticket."""
    status = cib.find("status")
    holders = () if status is None else status.iterchildren("tickets")
    return {state.get("id", ""): compact(state) for each in holders for state in each.iterchildren("ticket_state")}


def write_states(cib: etree._Element, states: Mapping[str, str]) -> None:
    """Replace the tickets of a CIB, in an order that is the same on every node."""
    for state in cib.findall("status/tickets/ticket_state"):
        next(state.iterancestors()).remove(state)
    status = _ensure_child(cib, "status")
    _ensure_child(status, "tickets").extend(parse(states[ticket]) for ticket in sorted(states))


def _ensure_child(parent: etree._Element, tag: str) -> etree._Element:
    child = parent.find(tag)
    return etree.SubElement(parent, tag) if child is None else child


def is_granted(state: str | None) -> bool:
    return state is not None and is_true(parse(state).get("granted"))


def is_active(state: str | None) -> bool:
    """Return whether a ticket's state lets resources run: it is granted, and not in standby."""
    return state is not None and is_granted(state) and not is_true(parse(state).get("standby"))


@dataclass(frozen=True, slots=True)
class Record:
    """The state of one ticket. Its generation is at least the version of the CIB that last changed it."""

    generation: CibVersion
    state: str
    is_expired: bool = False  #: booth may have moved the ticket, so it is never added to a CIB that lacks the grant

    @property
    def rank(self) -> tuple[CibVersion, bool, bool, str, bool]:
        """The order of records. Within a generation, the state that runs less wins."""
        return self.generation, not is_granted(self.state), not is_active(self.state), self.state, self.is_expired


@dataclass(slots=True)
class TicketRecords:
    """The tickets that a node has, and the revocations that it has seen.

    A standby or a deletion counts as a revocation.
    """

    term: int = 0  #: the node has followed the tickets up to this term
    horizon: int = 0  #: before this term, a node without records may have revoked any ticket
    records: dict[str, Record] = field(default_factory=dict)
    floors: dict[str, CibVersion] = field(default_factory=dict)  #: the generation of each latest revocation

    def get_generation(self, ticket: str) -> CibVersion:
        record = self.records.get(ticket)
        return max(self.floors.get(ticket, _LOWEST), _LOWEST if record is None else record.generation)

    def get_state(self, ticket: str) -> str | None:
        return self.records[ticket].state if ticket in self.records else None

    def put(self, ticket: str, state: str | None, version: CibVersion) -> None:
        """Record a ticket's state, or its deletion, as of a CIB version. A new state outranks the previous one."""
        previous = self.get_generation(ticket)
        if state != self.get_state(ticket):
            previous = previous._replace(num_updates=previous.num_updates + 1)
        generation = max(version, previous)
        self.records.pop(ticket, None)
        if state is not None:
            self.records[ticket] = Record(generation, state)
        if not is_active(state):
            self.floors[ticket] = generation

    def put_provisional(self, ticket: str, state: str) -> None:
        """Record a grant without quorum, unless that would replace what is known from a time with quorum."""
        if self.get_generation(ticket) == _LOWEST:
            self.records[ticket] = Record(_LOWEST, state)

    def mark_expired(self, now: float) -> None:
        """Mark the grants whose `expires` attribute, which booth sets, has passed."""
        for ticket, record in self.records.items():
            if is_granted(record.state) and 0 < integer_of(parse(record.state), "expires") < now:
                self.records[ticket] = replace(record, is_expired=True)

    def merge(self, other: TicketRecords) -> None:
        """Add another node's knowledge. The higher generation wins, and the lack of a record never does."""
        self.horizon = max(self.horizon, other.horizon)
        if self.term < self.horizon:
            self.term, self.records = self.horizon, {}
        for ticket, floor in other.floors.items():
            self.floors[ticket] = max(floor, self.floors.get(ticket, floor))
        for ticket, record in other.records.items() if other.term >= self.horizon else ():
            self.records[ticket] = max(record, self.records.get(ticket, record), key=lambda each: each.rank)
        self.records = {ticket: record for ticket, record in self.records.items() if self._is_valid(ticket, record)}

    def _is_valid(self, ticket: str, record: Record) -> bool:
        floor = self.floors.get(ticket)
        return (
            floor is None or record.generation > floor or (record.generation == floor and not is_active(record.state))
        )

    def agrees_with(self, other: TicketRecords) -> bool:
        return (self.horizon, self.records, self.floors) == (other.horizon, other.records, other.floors)

    def resolve(self, present: Mapping[str, str]) -> dict[str, str]:
        """Return the states that a CIB must have instead of its `present` ones."""
        return {
            ticket: record.state
            for ticket, record in self.records.items()
            if not record.is_expired or is_granted(present.get(ticket))
        }

    def copy(self) -> TicketRecords:
        return replace(self, records=dict(self.records), floors=dict(self.floors))

    def copy_for_disk(self) -> TicketRecords:
        """Return what outlasts a boot: the revocations, but no grant."""
        return replace(self, records={}, floors=dict(self.floors))

    def to_xml(self) -> etree._Element:
        root = etree.Element(TAG, term=str(self.term), horizon=str(self.horizon))
        for ticket, floor in sorted(self.floors.items()):
            with_version(etree.SubElement(root, "floor", ticket=ticket), floor)
        for ticket, record in sorted(self.records.items()):
            element = etree.SubElement(root, "record", ticket=ticket, expired=str(record.is_expired).lower())
            with_version(element, record.generation).append(parse(record.state))
        return root

    @classmethod
    def from_xml(cls, root: etree._Element) -> TicketRecords:
        known = cls(counter(root, "term"), counter(root, "horizon"))
        known.floors = {each.get("ticket", ""): CibVersion.of(each) for each in root.iterchildren("floor")}
        for each in root.iterchildren("record"):
            if (state := each.find("ticket_state")) is not None:
                record = Record(CibVersion.of(each), compact(state), is_true(each.get("expired")))
                known.records[each.get("ticket", "")] = record
        return known
