"""Closed process groups (CPG): group membership and totally ordered delivery (docs/protocols/totem.md 5.4).

Every change, including a local one, takes effect when its message is delivered. On a membership change, each node
removes the processes of lost nodes and learns those of new nodes from their joinlists.
"""

from __future__ import annotations

from bisect import insort
from collections.abc import Callable
from dataclasses import dataclass
from enum import IntEnum
from typing import Any

from hashell.stack.effects import Effect, LogLine
from hashell.stack.membership.cpg import messages as m
from hashell.stack.membership.effects import CpgConfchg, CpgTotemConfchg, DeliverCpg, Refused
from hashell.stack.membership.totem.packets import NO_RING, RingId
from hashell.stack.wire.corosync.binary_codec import CsError, Message
from hashell.stack.wire.corosync.cpg import FIRST, FLAG_INITIAL_TOTEM_CONFCHG, MAX_GROUP, Address, Reason


class ClientState(IntEnum):
    UNJOINED = 0
    JOIN_STARTED = 1
    JOINED = 2
    LEAVE_STARTED = 3


@dataclass(slots=True)
class Client:
    """The process group membership of one local client of the CPG service."""

    group: bytes = b""
    pid: int = 0
    flags: int = 0
    state: ClientState = ClientState.UNJOINED
    initial_sent: bool = False
    partial_ring: RingId = NO_RING


@dataclass(order=True, slots=True)
class Process:
    """A group member on any node. Instances sort by node id, then pid."""

    nodeid: int
    pid: int
    group: bytes


class Cpg:
    """The CPG service of one node; `send` multicasts a service message."""

    service_id = 2
    messages = m.MESSAGES

    def __init__(self, me: int, out: list[Effect], send: Callable[[bytes], None]) -> None:
        self.me = me
        self.out = out
        self.send = send
        self.clients: dict[int, Client] = {}
        self.processes: list[Process] = []
        self.old_members: tuple[int, ...] = ()
        self.ring = NO_RING
        self._new_members: tuple[int, ...] = ()
        self._new_ring = NO_RING
        self._left: list[int] = []
        self._joinlists: list[tuple[int, int, bytes]] = []
        self._going: dict[tuple[int, bytes], None] = {}  # local processes with a pending leave
        self._handlers: dict[type[Message], Callable[[int, Any], None]] = {
            m.ProcJoin: self._procjoin,
            m.ProcLeave: self._procleave,
            m.Joinlist: self._joinlist,
            m.Mcast: self._mcast,
            m.PartialMcast: self._mcast,
            m.Downlist: self._downlist,
            m.OldDownlist: lambda nodeid, message: None,
        }

    # ---------------------------------------------------------------- clients

    def connect(self, client: int) -> None:
        self.clients[client] = Client()

    def join(self, client: int, group: bytes, pid: int, flags: int = 0) -> None:
        """Broadcast a local client's request to join a CPG process group.

        Raises Refused with EXIST (already joined), TRY_AGAIN (leave pending), NAME_TOO_LONG or INVALID_PARAM (empty
        name).
        """
        state = self.clients.setdefault(client, Client())
        if state.state is ClientState.LEAVE_STARTED:
            raise Refused(CsError.TRY_AGAIN)
        if state.state is not ClientState.UNJOINED:
            raise Refused(CsError.EXIST)
        if len(group) > MAX_GROUP:
            raise Refused(CsError.NAME_TOO_LONG)
        if not group:
            raise Refused(CsError.INVALID_PARAM)
        for other in self.clients.values():
            if other is not state and other.state and (other.group, other.pid) == (group, pid):
                raise Refused(CsError.TRY_AGAIN if other.state is ClientState.LEAVE_STARTED else CsError.EXIST)
        if Process(self.me, pid, group) in self.processes:
            raise Refused(CsError.TRY_AGAIN)
        state.group, state.pid, state.flags = group, pid, flags
        state.state = ClientState.JOIN_STARTED
        state.initial_sent = False
        self.send(m.ProcJoin(group, pid, Reason.JOIN).encode())

    def leave(self, client: int) -> None:
        """Start leaving the client's group. Raises Refused with NOT_EXIST (not joined) or BUSY (join pending)."""
        state = self._member(client)
        if state.state is ClientState.JOIN_STARTED:
            raise Refused(CsError.BUSY)
        state.state = ClientState.LEAVE_STARTED
        self._send_leave(state.group, state.pid, Reason.LEAVE)

    def disconnect(self, client: int) -> None:
        """Remove a disconnected client and announce that it left its group."""
        state = self.clients.pop(client, None)
        if state is not None and state.state in (ClientState.JOIN_STARTED, ClientState.JOINED):
            self._send_leave(state.group, state.pid, Reason.PROCDOWN)

    def _send_leave(self, group: bytes, pid: int, reason: int) -> None:
        self._going[pid, group] = None
        self.send(m.ProcLeave(group, pid, reason).encode())

    def _has_active_client(self, pid: int, group: bytes) -> bool:
        """Return whether a local client with this pid has joined the group or is joining it."""
        return any(
            (c.pid, c.group) == (pid, group) and c.state in (ClientState.JOIN_STARTED, ClientState.JOINED)
            for c in self.clients.values()
        )

    def _retract_if_absent(self, pid: int, group: bytes) -> None:
        """Announce that a local process has left a CPG group, if it no longer has a client connection for it.

        This removes a stale entry from the group's member list. Nothing is sent if the departure is already being
        announced.
        """
        if not self._has_active_client(pid, group) and (pid, group) not in self._going:
            self._send_leave(group, pid, Reason.PROCDOWN)

    def mcast(self, client: int, data: bytes) -> None:
        """Multicast to the client's group. Raises Refused(NOT_EXIST) if it has not joined one."""
        state = self._member(client)
        self.send(m.Mcast(state.group, state.pid, self.me, data, client).encode())

    def partial_mcast(self, client: int, data: bytes, total: int, kind: int) -> None:
        """Multicast one fragment of a long message.

        Raises Refused with NOT_EXIST (not joined) or INTERRUPT (the ring changed since the first fragment).
        """
        state = self._member(client)
        if kind == FIRST:
            state.partial_ring = self.ring
        elif state.partial_ring != self.ring:
            raise Refused(CsError.INTERRUPT)
        self.send(m.PartialMcast(state.group, state.pid, self.me, data, total, kind, client).encode())

    def membership(self, group: bytes) -> tuple[Address, ...]:
        """Return the members of a group, sorted by (nodeid, pid)."""
        return tuple(Address(p.nodeid, p.pid) for p in self.processes if p.group == group)

    def groups(self) -> list[bytes]:
        """Return the names of all non-empty groups, ordered by their first member."""
        return list(dict.fromkeys(p.group for p in self.processes))

    def _member(self, client: int) -> Client:
        state = self.clients.get(client)
        if state is None or state.state in (ClientState.UNJOINED, ClientState.LEAVE_STARTED):
            raise Refused(CsError.NOT_EXIST)
        return state

    # --------------------------------------------------------------- messages

    def message(self, nodeid: int, message: Message) -> None:
        """Handle a CPG message from `nodeid`, delivered in total order."""
        self._handlers[type(message)](nodeid, message)

    def _procjoin(self, nodeid: int, change: m.ProcJoin) -> None:
        process = Process(nodeid, change.pid, change.group)
        if process not in self.processes:
            insort(self.processes, process, key=lambda p: (p.nodeid, p.pid))
            self._confchg(change.group, (), (Address(nodeid, change.pid, Reason.JOIN),))
        if nodeid == self.me:
            self._retract_if_absent(change.pid, change.group)

    def _procleave(self, nodeid: int, change: m.ProcLeave) -> None:
        process = Process(nodeid, change.pid, change.group)
        if nodeid == self.me:
            if (change.pid, change.group) in self._going:
                del self._going[change.pid, change.group]
            elif process in self.processes and self._has_active_client(change.pid, change.group):
                # The leave is spurious: rejoin on the other nodes without notifying the client.
                self.send(m.ProcJoin(change.group, change.pid, Reason.JOIN).encode())
                return
        if process not in self.processes:
            return
        self.processes.remove(process)
        self._confchg(change.group, (Address(nodeid, change.pid, change.reason),), ())

    def _mcast(self, nodeid: int, message: m.Mcast | m.PartialMcast) -> None:
        clients = self._receivers(message.group)
        if not clients:
            return
        if not any(p.nodeid == nodeid and p.group == message.group for p in self.processes):
            self.out.append(LogLine("warning", f"Unknown node {nodeid} -> we will not deliver message"))
            return
        kind, total = (message.kind, message.total) if isinstance(message, m.PartialMcast) else (0, 0)
        self.out.append(DeliverCpg(clients, message.group, nodeid, message.pid, message.data, kind, total))

    def _joinlist(self, nodeid: int, message: m.Joinlist) -> None:
        for pid, group in message.processes:
            self._joinlists.insert(0, (nodeid, pid, group))

    def _downlist(self, nodeid: int, message: m.Downlist) -> None:
        text = f"got downlist from node {nodeid}: old members {message.old_members}, left {len(message.left)}"
        self.out.append(LogLine("debug", text))

    def _receivers(self, group: bytes) -> tuple[int, ...]:
        return tuple(
            number
            for number, c in self.clients.items()
            if c.group == group and c.state in (ClientState.JOINED, ClientState.LEAVE_STARTED)
        )

    def _confchg(self, group: bytes, left: tuple[Address, ...], joined: tuple[Address, ...]) -> None:
        self._advance_clients(group, joined, ClientState.JOIN_STARTED, ClientState.JOINED)
        clients = self._receivers(group)
        if clients:
            self.out.append(CpgConfchg(clients, group, self.membership(group), left, joined))
        for number in clients:
            state = self.clients[number]
            if state.flags & FLAG_INITIAL_TOTEM_CONFCHG and not state.initial_sent:
                state.initial_sent = True
                self.out.append(CpgTotemConfchg((number,), self.ring, self.old_members))
        self._advance_clients(group, left, ClientState.LEAVE_STARTED, ClientState.UNJOINED)

    def _advance_clients(self, group: bytes, changes: tuple[Address, ...], old: ClientState, new: ClientState) -> None:
        """Move the local clients that `changes` names from the state `old` to `new`."""
        pids = [change.pid for change in changes if change.nodeid == self.me]
        for client in self.clients.values():
            if client.state is old and client.group == group and client.pid in pids:
                client.state = new

    # -------------------------------------------------------- synchronisation

    def sync_init(self, trans: tuple[int, ...], members: tuple[int, ...], ring: RingId) -> None:
        self._joinlists = []
        self._left = [x for x in self.old_members if x not in trans]
        self._new_members = members
        self._new_ring = ring

    def sync_process(self) -> bool:
        self.send(m.Downlist(len(self.old_members), tuple(self._left)).encode())
        local = tuple((p.pid, p.group) for p in self.processes if p.nodeid == self.me)
        if local:
            self.send(m.Joinlist(local).encode())
        return True

    def sync_activate(self) -> None:
        self.old_members = self._new_members
        self.ring = self._new_ring
        self._apply_downlist()
        self._apply_joinlists()
        self._remove_zombies()
        self._joinlists = []
        clients = tuple(n for n, c in self.clients.items() if c.flags & FLAG_INITIAL_TOTEM_CONFCHG and c.state)
        if clients:
            self.out.append(CpgTotemConfchg(clients, self.ring, self.old_members))

    def sync_abort(self) -> None:
        self._joinlists = []

    def _apply_downlist(self) -> None:
        left: dict[bytes, list[Address]] = {}
        for process in self.processes:
            if process.nodeid in self._left:
                left.setdefault(process.group, []).append(Address(process.nodeid, process.pid, Reason.NODEDOWN))
        self.processes = [p for p in self.processes if p.nodeid not in self._left]
        for group in sorted(left):
            self._confchg(group, tuple(left[group]), ())

    def _apply_joinlists(self) -> None:
        joined: dict[bytes, list[Address]] = {}
        known = {(p.nodeid, p.pid, p.group) for p in self.processes}
        for nodeid, pid, group in sorted(set(self._joinlists)):
            if nodeid == self.me:
                self._retract_if_absent(pid, group)
            elif (nodeid, pid, group) not in known:
                self.processes.append(Process(nodeid, pid, group))
                joined.setdefault(group, []).append(Address(nodeid, pid, Reason.NODEUP))
        self.processes.sort(key=lambda p: (p.nodeid, p.pid))
        for group in sorted(joined):
            self._confchg(group, (), tuple(joined[group]))

    def _remove_zombies(self) -> None:
        told = set(self._joinlists)
        dead = [
            place
            for place, p in enumerate(self.processes)
            if p.nodeid != self.me and (p.nodeid, p.pid, p.group) not in told
        ]
        for gone, place in enumerate(dead):
            process = self.processes.pop(place - gone)
            self._confchg(process.group, (Address(process.nodeid, process.pid, Reason.PROCDOWN),), ())

    def check_invariants(self) -> None:
        """Assert that the CPG member list is sorted, has no duplicates and includes every joined local client."""
        keys = [(p.nodeid, p.pid) for p in self.processes]
        assert keys == sorted(keys), "processes out of order"
        names = [(p.nodeid, p.pid, p.group) for p in self.processes]
        assert len(names) == len(set(names)), "a process twice in one group"
        for state in self.clients.values():
            if state.state is ClientState.JOINED:
                assert Process(self.me, state.pid, state.group) in self.processes
