"""The I/O requests (effects) that the membership state machine returns for its daemon to execute.

Timers and log lines are in `hashell.stack.effects`. A `client` field is the number that the daemon
assigned to an IPC connection.
"""

from __future__ import annotations

from dataclasses import dataclass

from hashell.stack.effects import Effect
from hashell.stack.wire.corosync.cmap import CmapValue
from hashell.stack.wire.corosync.cpg import Address


class Refused(Exception):
    """A client request was rejected with a cs_error_t (docs/protocols/ipc.md 4.1)."""

    def __init__(self, code: int) -> None:
        super().__init__(f"refused with cs_error {code}")
        self.code = code


@dataclass(frozen=True, slots=True)
class SendPacket(Effect):
    """Send one totem packet to node `dest`; dest 0 = to every configured node, itself included."""

    dest: int
    data: bytes


@dataclass(frozen=True, slots=True)
class StoreRingId(Effect):
    """Effect: save the ring sequence number to disk before any later effect is executed."""

    seq: int


@dataclass(frozen=True, slots=True)
class StoreSurvivorRecord(Effect):
    """Durably replace the survivor record, or remove it if `data` is None. `Survivor.stored` takes the result."""

    data: bytes | None


@dataclass(frozen=True, slots=True)
class StoreWitnessTerm(Effect):
    """Durably replace the CIB term that a voter keeps. `Witness.handle_stored` takes the result."""

    term: int


@dataclass(frozen=True, slots=True)
class StartAlone(Effect):
    """Try once to fence the absent peer and end wait_for_all. `Survivor.end_attempt` is called afterwards."""


@dataclass(frozen=True, slots=True)
class FlushSockets(Effect):
    """Discard the packets that queued up in the receive sockets while this process was paused."""


@dataclass(frozen=True, slots=True)
class DeliverCpg(Effect):
    """Deliver a totally ordered CPG message to these local clients.

    `fragment` is 0 for a whole message, otherwise 1 (first), 2 (continued) or 3 (last), with the full length in
    `total`.
    """

    clients: tuple[int, ...]
    group: bytes
    nodeid: int
    pid: int
    data: bytes
    fragment: int = 0
    total: int = 0


@dataclass(frozen=True, slots=True)
class CpgConfchg(Effect):
    """A notification to local clients that processes have joined or left a CPG group.

    `members` is sorted by (nodeid, pid).
    """

    clients: tuple[int, ...]
    group: bytes
    members: tuple[Address, ...]
    left: tuple[Address, ...]
    joined: tuple[Address, ...]


@dataclass(frozen=True, slots=True)
class CpgTotemConfchg(Effect):
    """Notify subscribed CPG clients of a new ring membership."""

    clients: tuple[int, ...]
    ring: tuple[int, int]
    members: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class NodelistChanged(Effect):
    """Effect: notify the quorum service's clients of a new membership, and of the nodes that joined or left."""

    ring: tuple[int, int]
    members: tuple[int, ...]
    joined: tuple[int, ...]
    left: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class QuorumChanged(Effect):
    """Quorum service: report the quorum state, after each synchronisation and whenever it changes."""

    quorate: bool
    ring: tuple[int, int]
    members: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class VotesNodelist(Effect):
    """Notify votequorum clients of a new ring's members, early in that service's synchronisation."""

    ring: tuple[int, int]
    members: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class VotesChanged(Effect):
    """Votequorum: the quorum state and all known nodes as (nodeid, state): 1 member, 2 dead, 3 leaving."""

    quorate: bool
    nodes: tuple[tuple[int, int], ...]


@dataclass(frozen=True, slots=True)
class ExpectedVotesChanged(Effect):
    """Votequorum: this node's expected votes are now `expected`."""

    expected: int


@dataclass(frozen=True, slots=True)
class StoreExpectedVotes(Effect):
    """Effect: save the highest expected votes seen so far to disk, for `expected_votes_tracking`."""

    expected: int


@dataclass(frozen=True, slots=True)
class SyncState(Effect):
    """Effect: report that service synchronisation after a membership change began (True) or ended (False).

    Clients must wait while it runs.
    """

    running: bool


@dataclass(frozen=True, slots=True)
class KeyChanged(Effect):
    """Effect: notify a subscribed client that a cmap key changed. `event` is 1 (delete), 2 (modify) or 4 (add)."""

    client: int
    track: int
    event: int
    name: str
    new: CmapValue
    old: CmapValue


@dataclass(frozen=True, slots=True)
class ReloadConfig(Effect):
    """Effect: reload corosync.conf, because a node requested a cluster-wide reload."""

    nodeid: int


@dataclass(frozen=True, slots=True)
class ChangeKey(Effect):
    """An instruction to the membership daemon to carry out one phase of a Corosync authkey rotation.

    Phase 1 starts sending with the new key. Phase 2 discards the old key.
    """

    phase: int


@dataclass(frozen=True, slots=True)
class AskShutdown(Effect):
    """Ask the clients that subscribed to shutdown requests whether this node may stop."""

    clients: tuple[int, ...]
    flags: int


@dataclass(frozen=True, slots=True)
class ShutdownReply(Effect):
    """Effect: answer a client's shutdown request with a Corosync result code (cs_error_t)."""

    client: int
    code: int


@dataclass(frozen=True, slots=True)
class Die(Effect):
    """Exit immediately, without sending a leave message."""
