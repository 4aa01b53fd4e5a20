"""The connection lists of all virtual IPs in the cluster, and the decision when to act on them. No I/O.

- The node that holds an address shares its list, as changes and at a limited rate.
- A list ends when its address stops or is blocked, or when its holder leaves the group.
- The holder of an address tickles the connections in all other lists of that address, whenever it learns of them.
- A node aborts the sockets that an address has left behind only once a peer reports that it holds the address. They
  therefore survive a restart in place.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from itertools import chain, filterfalse, islice

from hashell.stack.effects import CancelTimer, Effect, LogLine, SetTimer
from hashell.stack.tickle.messages import MESSAGE_CONNECTIONS, UPDATE_WEIGHT, Address, Connection, Update

#: The most connections in one list. Older ones take precedence.
LIST_CONNECTIONS = 20_000
#: The most connections and lists that a node keeps, before it drops ended lists and ignores its peers' additions.
STORED_CONNECTIONS, STORED_LISTS = 100_000, 1000
#: The changes per second that a node shares for its active addresses, after a burst of `LIST_CONNECTIONS`.
CHANGES_PER_SECOND = 1000
#: The pause between the delivery of a message and the next one. A whole list must pass in a fraction of a second.
PAUSE_SECONDS = 0.02
#: How long an ended list is kept while its address runs nowhere, and once it runs again.
KEEP_SECONDS, LINGER_SECONDS = 24 * 3600.0, 60.0
_PAUSE = "pause"

#: The node id and process id of a member of the group.
Member = tuple[int, int]
_Connections = dict[Connection, None]  # a set that keeps the order of insertion


@dataclass(frozen=True, slots=True)
class Broadcast(Effect):
    """Send one message to the group. Its delivery on this node must be reported through `receive`."""

    updates: tuple[Update, ...]


@dataclass(frozen=True, slots=True)
class Tickle(Effect):
    """Tickle those of the connections that have no socket on this node."""

    address: Address
    connections: tuple[Connection, ...]


@dataclass(frozen=True, slots=True)
class AbortSockets(Effect):
    """Abort this node's sockets of an address that is now active on another node."""

    address: Address


@dataclass(slots=True, eq=False)
class _ConnectionList:
    """The connections of an address between one start and its stop."""

    address: Address
    list_id: int
    connections: _Connections = field(default_factory=dict)
    holder: Member | None = None  #: the peer on which the address is active
    informed: frozenset[Member] = frozenset()  #: the members that have the list too
    expires: float | None = None  #: set once the list has ended
    # The remaining fields are used while this node sends the list.
    sent: _Connections = field(default_factory=dict)
    resend: _Connections = field(default_factory=dict)  #: sent before a member joined
    is_announced: bool = False
    was_full: bool = False  #: after the last scan
    unscanned: int = 0  #: how many lasting connections were reported since then

    def add(self, connections: Iterable[Connection], room: int = LIST_CONNECTIONS) -> tuple[Connection, ...]:
        """Add up to `room` connections, as far as the list's limit allows, and return those that are new."""
        room = max(0, min(room, LIST_CONNECTIONS - len(self.connections)))
        added = dict.fromkeys(islice((each for each in connections if each not in self.connections), room))
        self.connections |= added
        return tuple(added)

    def take_changes(self, room: int) -> tuple[tuple[Connection, ...], tuple[Connection, ...]]:
        """Return up to `room` additions and removals that the peers lack, and record them as sent."""
        repeated = tuple(islice(self.resend, room))
        unsent = filterfalse(self.sent.__contains__, self.connections)
        new = tuple(islice(unsent, min(room - len(repeated), LIST_CONNECTIONS - len(self.sent))))
        closed = filterfalse(self.connections.__contains__, self.sent)
        removed = tuple(islice(closed, room - len(repeated) - len(new)))
        for connection in repeated:
            del self.resend[connection]
        for connection in removed:
            del self.sent[connection]
        self.sent |= dict.fromkeys(new)
        return tuple(each for each in repeated if each in self.connections) + new, removed

    @property
    def has_changes(self) -> bool:
        return not self.is_announced or bool(self.resend) or self.sent.keys() != self.connections.keys()


class TickleCore:
    """The state of one node's tickle daemon. Times are monotonic seconds."""

    def __init__(self) -> None:
        self._me: Member = (0, 0)
        self._members: frozenset[Member] = frozenset()
        self._lists: dict[tuple[Address, int], _ConnectionList] = {}
        self._own: dict[Address, _ConnectionList] = {}  # of the addresses that are active here
        self._young: dict[Address, _Connections] = {}  # first seen in the last scan
        self._abandoned: set[Address] = set()  # stopped or blocked here, and may have left sockets
        self._queue: dict[_ConnectionList, None] = {}  # lists with changes to send
        self._is_sending = False
        self._allowance, self._refilled = float(LIST_CONNECTIONS), 0.0

    @property
    def has_young_connections(self) -> bool:
        """Whether another scan is needed even if no connection has been opened or closed."""
        return any(self._young.values())

    @property
    def is_crowded(self) -> bool:
        """Whether a list has used half its room since the last scan, so closed connections may keep new ones out."""
        return any(own.unscanned > LIST_CONNECTIONS - len(own.connections) for own in self._own.values())

    # -- this node's addresses ----------------------------------------------------------------------------

    def start(self, address: Address, list_id: int, now: float) -> list[Effect]:
        """Begin a list for an address that has become usable on this node, and release its earlier clients.

        The list that has ended last goes first, because the clients of the others have probably been released before.
        """
        earlier = sorted(self._find_lists(address), key=lambda each: each.expires or math.inf, reverse=True)
        for each in earlier:
            each.holder = None
        self._abandoned.discard(address)
        own = _ConnectionList(address, list_id)
        self._own[address] = self._lists[address, list_id] = own
        self._queue[own] = None
        connections = tuple(dict.fromkeys(chain.from_iterable(each.connections for each in earlier)))
        self._make_room()
        return ([Tickle(address, connections)] if connections else []) + self._send(now)

    def record_lasting(self, found: Mapping[Address, Collection[Connection]], now: float) -> list[Effect]:
        """Add connections that have been open for long enough to this node's lists. Only a scan removes them."""
        for address, own in self._own.items():
            lasting = found.get(address, ())
            own.unscanned += len(lasting)
            if own.add(lasting):
                self._queue[own] = None
        return self._send(now)

    def record_scan(self, found: Mapping[Address, Collection[Connection]], now: float) -> list[Effect]:
        """Update this node's lists from its sockets. A connection is shared once two scans in a row have found it."""
        effects: list[Effect] = []
        for address, own in self._own.items():
            current, young = found.get(address, ()), self._young.get(address, {})
            own.connections = {each: None for each in own.connections if each in current}
            own.add(each for each in young if each in current)
            room = LIST_CONNECTIONS - len(own.connections)
            self._young[address] = dict.fromkeys(
                islice((each for each in current if each not in own.connections), room)
            )
            if not room and not own.was_full:
                reached = f"{address} has reached {LIST_CONNECTIONS} connections"
                effects.append(LogLine("warning", f"{reached}; further clients are not released if it moves"))
            own.was_full, own.unscanned = not room, 0
            if own.has_changes:
                self._queue[own] = None
        return effects + self._send(now)

    def stop(self, address: Address, connections: Iterable[Connection], now: float) -> list[Effect]:
        """End the list of an address that was removed or blocked here, with all connections that it has left."""
        own = self._own.pop(address)
        self._young.pop(address, None)
        own.add(connections)
        own.is_announced = False
        self._queue[own] = None
        self._abandoned.add(address)
        return self._abort_if_moved(address) + self._send(now)

    # -- the group ----------------------------------------------------------------------------------------

    def set_members(self, me: Member, members: Iterable[Member], now: float) -> list[Effect]:
        """Handle a change of the group. A new member is sent the lists of this node's active addresses."""
        before, self._members, self._me = self._members, frozenset(members), me
        for each in self._lists.values():
            each.informed &= self._members
            if each.holder not in self._members:
                each.holder = None
        for own in self._own.values() if self._members - before else ():
            own.resend, own.is_announced = dict(own.sent), False
            self._queue[own] = None
        return self._send(now)

    def disconnect(self, now: float) -> list[Effect]:
        """Handle the loss of the connection to the membership daemon. The lists are kept."""
        self._is_sending = False
        return [CancelTimer(_PAUSE), *self.set_members(self._me, (), now)]

    def receive(self, sender: Member, updates: Iterable[Update], now: float) -> list[Effect]:
        if sender == self._me:
            return [SetTimer(_PAUSE, PAUSE_SECONDS)]
        effects = [effect for update in updates for effect in self._apply(sender, update)]
        return effects + self._send(now)

    def timer(self, name: str, now: float) -> list[Effect]:
        self._is_sending = False
        return self._send(now)

    def expire(self, now: float) -> None:
        """Drop the ended lists that are no longer needed. Call this regularly."""
        active = {each.address for each in self._lists.values() if self._is_active(each)}
        for each in list(self._lists.values()):
            if self._is_active(each):
                each.expires = None
                continue
            limit = now + (LINGER_SECONDS if each.address in active else KEEP_SECONDS)
            each.expires = limit if each.expires is None else min(each.expires, limit)
            if each.expires <= now:
                self._drop(each)

    # -- rules --------------------------------------------------------------------------------------------

    def _apply(self, sender: Member, update: Update) -> list[Effect]:
        address, key = update.address, (update.address, update.list_id)
        room = self._make_room()
        if key not in self._lists and len(self._lists) >= STORED_LISTS:
            return []
        target = self._lists.setdefault(key, _ConnectionList(*key))
        if target is self._own.get(address) or target.holder not in (None, sender):
            return []  # an outdated copy of a list whose holder is present
        is_new_holder = update.is_held and target.holder is None
        if is_new_holder:
            target.connections = {}  # the holder sends all of it
            self._queue.pop(target, None)
        target.holder = sender if update.is_held else None
        target.informed = self._members
        for connection in update.removed:
            target.connections.pop(connection, None)
        added = target.add(update.added, room)
        if address in self._own:
            return [Tickle(address, added)] if added else []
        if not is_new_holder:
            return []
        self._forward_ended_lists(address, sender)
        return self._abort_if_moved(address)

    def _forward_ended_lists(self, address: Address, holder: Member) -> None:
        """Queue the lists that an address's new holder lacks because it joined later. The lowest node id sends them."""
        for each in self._find_lists(address):
            is_lowest = all(self._me <= member for member in each.informed)
            if each.holder is None and each.connections and holder not in each.informed and is_lowest:
                each.sent, each.resend = {}, {}
                self._queue[each] = None

    def _abort_if_moved(self, address: Address) -> list[Effect]:
        if address not in self._abandoned or not any(each.holder for each in self._find_lists(address)):
            return []
        self._abandoned.remove(address)
        return [AbortSockets(address)]

    def _send(self, now: float) -> list[Effect]:
        """Return the next message, unless the previous one is still under way. Ended lists go first."""
        if self._is_sending or len(self._members) < 2:
            return []
        self._allowance = min(LIST_CONNECTIONS, self._allowance + (now - self._refilled) * CHANGES_PER_SECOND)
        self._refilled = now
        updates, room = [], MESSAGE_CONNECTIONS
        for each in sorted(self._queue, key=self._is_active):
            if room <= 0:
                break
            is_held = self._is_active(each)
            added, removed = each.take_changes(min(room, int(self._allowance)) if is_held else room)
            if added or removed or not each.is_announced:
                updates.append(Update(each.address, each.list_id, is_held, added, removed))
                each.is_announced, each.informed = True, self._members
                room -= UPDATE_WEIGHT + len(added) + len(removed)
                self._allowance -= len(added) + len(removed) if is_held else 0
                del self._queue[each]  # the other lists get the next turn
            if each.has_changes:
                self._queue[each] = None
            else:
                self._queue.pop(each, None)
        self._is_sending = bool(updates)
        return [Broadcast(tuple(updates))] if updates else []

    def _make_room(self) -> int:
        """Drop the oldest ended lists while a limit is reached, and return how many more connections fit."""
        room = STORED_CONNECTIONS - sum(len(each.connections) for each in self._lists.values())
        for each in list(self._lists.values()):
            if room >= MESSAGE_CONNECTIONS and len(self._lists) < STORED_LISTS:
                break
            if not self._is_active(each):
                room += len(each.connections)
                self._drop(each)
        return room

    def _drop(self, ended: _ConnectionList) -> None:
        del self._lists[ended.address, ended.list_id]
        self._queue.pop(ended, None)

    def _find_lists(self, address: Address) -> list[_ConnectionList]:
        return [each for each in self._lists.values() if each.address == address]

    def _is_active(self, connections: _ConnectionList) -> bool:
        return connections.holder is not None or connections is self._own.get(connections.address)
