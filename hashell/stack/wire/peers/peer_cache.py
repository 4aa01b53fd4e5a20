"""A daemon's peer cache: the members of the cluster and of the daemon's CPG group. No I/O.

A peer's `online` field shows whether it is in the CPG group. Its `state` field shows whether it is a cluster member.
The controller takes `state` from the quorum service. A cache with the `auto_reap` option derives both fields from the
CPG group, and removes each peer that leaves the group.

See docs/protocols/daemons.md 1.5.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

MEMBER = "member"
LOST = "lost"

_BELIEVE_GROUP_AFTER_SECONDS = 60.0
# No host can power-cycle, boot and start the cluster within this time.
_SHORT_SECONDS = 5.0


@dataclass(slots=True, eq=False)
class Peer:
    """One node in a daemon's peer cache, with its name and membership state."""

    nodeid: int
    name: str = ""
    state: str = ""  #: MEMBER, LOST or '' = not known yet
    online: bool = False  #: in this daemon's CPG group
    resumed: bool = False  # its last join was by the same process, shortly after leaving
    when_lost: float = 0.0  #: in seconds on the caller's clock; 0 unless the state is LOST

    @property
    def xml_id(self) -> str:
        """The node's id in the CIB."""
        return str(self.nodeid)

    @property
    def active(self) -> bool:
        """Whether the node is a cluster member and its instance of this daemon has joined the daemon's CPG group."""
        return self.state == MEMBER and self.online


@dataclass(frozen=True, slots=True)
class GroupChange:
    """The peers affected by a CPG membership change, in the order of the confchg event."""

    members: list[Peer]
    joined: list[Peer]
    left: list[Peer]
    evicted: bool  #: we are not in the group any more


class PeerCache:
    """The nodes known to a daemon, with their names and membership states.

    `listed` maps node ids to the names in Corosync's nodelist. The names of other nodes are learned from the messages
    that they send. A message can never change a listed name or the local node's name.
    """

    def __init__(
        self, local_nodeid: int, local_name: str, *, listed: Mapping[int, str] | None = None, auto_reap: bool = True
    ) -> None:
        self.local_nodeid = local_nodeid
        self.auto_reap = auto_reap
        self._peers: dict[int, Peer] = {}
        self._listed = {**(listed or {}), local_nodeid: local_name}
        self._names: dict[int, str] = dict(self._listed)
        self._lives = RejoinTracker()
        self.get(local_nodeid)

    # -- looking up ---------------------------------------------------------------------------------------

    def get(self, nodeid: int) -> Peer:
        """Return the peer with this node id, creating it if necessary."""
        peer = self._peers.get(nodeid)
        if peer is None:
            peer = self._peers[nodeid] = Peer(nodeid, self._names.get(nodeid, ""))
        return peer

    def by_name(self, name: str) -> Peer | None:
        """Return the peer with this name, ignoring case, or None."""
        wanted = name.lower()
        found = [peer for peer in self._peers.values() if peer.name.lower() == wanted]
        return max(found, key=lambda peer: (peer.online, peer.nodeid in self._listed), default=None)

    def peers(self) -> list[Peer]:
        """Return all peers, sorted by node id."""
        return [self._peers[nodeid] for nodeid in sorted(self._peers)]

    def online(self) -> list[Peer]:
        """Return the members of the CPG group, sorted by node id."""
        return [peer for peer in self.peers() if peer.online]

    # -- learning -----------------------------------------------------------------------------------------

    def apply_nodelist(self, listed: Mapping[int, str]) -> list[Peer]:
        """Update the cached node names from a new Corosync nodelist, and return the peers whose names changed.

        A cached node that is missing from the list normally stays in the cache. It is dropped if it is offline and the
        list assigns its name to another node id. That happens when a node is removed and then added again.
        """
        self._listed = {**listed, self.local_nodeid: self._listed[self.local_nodeid]}
        taken = {name.lower() for name in self._listed.values()}
        for nodeid in [n for n, name in self._names.items() if n not in self._listed and name.lower() in taken]:
            if nodeid not in self._peers or not self._peers[nodeid].online:
                del self._names[nodeid]
                self._peers.pop(nodeid, None)
        self._names.update(self._listed)
        renamed = [peer for peer in self.peers() if peer.name != self._names.get(peer.nodeid, peer.name)]
        for peer in renamed:
            peer.name = self._names[peer.nodeid]
        return renamed

    def learn_name(self, nodeid: int, name: str) -> bool:
        """Record the sender name from a message header. An empty name is ignored.

        Returns False if the nodelist names that node differently or another node has the name. Any process on a node
        can send such a header, and it must not be able to rename the node.
        """
        if not name:
            return True
        wanted = name.lower()
        if nodeid in self._listed:
            return self._listed[nodeid].lower() == wanted
        if any(known.lower() == wanted for other, known in self._names.items() if other != nodeid):
            return False
        self._names[nodeid] = name
        if nodeid in self._peers:
            self._peers[nodeid].name = name
        return True

    def name_of(self, nodeid: int) -> str:
        """Return a node's name, even if the node is not in the cache, or '' if it is unknown."""
        return self._names.get(nodeid, "")

    def forget(self, nodeid: int, name: str = "") -> list[Peer]:
        """Remove an inactive node by id, or by name if the id is 0, and return the removed peers."""
        gone = [
            peer
            for peer in self.peers()
            if not peer.active
            and peer.nodeid != self.local_nodeid
            and (peer.nodeid == nodeid if nodeid else peer.name.lower() == name.lower())
        ]
        for peer in gone:
            del self._peers[peer.nodeid]
            if peer.nodeid not in self._listed:
                self._names.pop(peer.nodeid, None)
        return gone

    def confchg(self, members: list[tuple[int, int]], left: list[tuple[int, int]], now: float) -> GroupChange:
        """Apply a CPG membership change, given as (node id, pid) pairs, and return the affected peers."""
        present = {nodeid for nodeid, _pid in members}
        gone: list[Peer] = []
        for nodeid, pid in left:
            peer = self._peers.get(nodeid)
            if nodeid in present or peer is None or not peer.online:
                continue
            peer.online = False
            gone.append(peer)
            self._lives.left(nodeid, pid, now)
            if self.auto_reap:
                self._set_state(peer, LOST, now)
                if nodeid != self.local_nodeid:
                    del self._peers[nodeid]
        if len(gone) > len(present):  # this node may be the one that was cut off, and for longer than it seems
            self._lives.forget()
        current: list[Peer] = []
        joined: list[Peer] = []
        for nodeid, pid in members:
            peer = self.get(nodeid)
            if peer in current:
                continue
            current.append(peer)
            if not peer.online:
                peer.online = True
                peer.resumed = self._lives.goes_on(nodeid, pid, now)
                joined.append(peer)
            believed = peer.state == LOST and now - peer.when_lost <= _BELIEVE_GROUP_AFTER_SECONDS
            if self.auto_reap or (peer.state == LOST and not believed):
                self._set_state(peer, MEMBER, now)
        return GroupChange(current, joined, gone, self.local_nodeid not in present)

    def paused(self) -> None:
        """Forget when peers left the CPG group, because a stall of this process has made those times unreliable.

        The times help to decide whether a returning peer's daemon kept running or was restarted.
        """
        self._lives.forget()

    def apply_quorum_view(self, members: list[int], now: float) -> list[Peer]:
        """Update the peers' states from the quorum service's list of cluster members.

        Return the peers whose state changed, sorted by node id. An empty member list is ignored if no peer has a known
        state yet.
        """
        if not members and not any(peer.state for peer in self._peers.values()):
            return []
        changed = []
        for nodeid in members:
            peer = self.get(nodeid)
            if self._set_state(peer, MEMBER, now):
                changed.append(peer)
        for peer in self.peers():
            if peer.nodeid not in members and peer.state == MEMBER and self._set_state(peer, LOST, now):
                changed.append(peer)
        return sorted(changed, key=lambda peer: peer.nodeid)

    def _set_state(self, peer: Peer, state: str, now: float) -> bool:
        if peer.state == state:
            return False
        peer.state = state
        peer.when_lost = now if state == LOST else 0.0
        return True

    def check_invariants(self) -> None:
        assert self.local_nodeid in self._peers
        for nodeid, peer in self._peers.items():
            assert peer.nodeid == nodeid
            assert peer.state in ("", MEMBER, LOST)
            assert not peer.when_lost or peer.state == LOST


# Distinguishes a node that was briefly unreachable from one that restarted. No I/O.
#
# The difference matters for fencing. Successful fencing stops everything that ran on the node before the power cut.
# That holds even if the node left and rejoined the membership several times before then. It does not stop anything that
# the node started after its reboot.


class RejoinTracker:
    """Tracks peers that left a CPG group, to distinguish a brief disconnect from a restart when they rejoin."""

    def __init__(self) -> None:
        self._left: dict[int, tuple[int, float]] = {}

    def left(self, nodeid: int, pid: int, now: float) -> None:
        self._left[nodeid] = (pid, now)

    def goes_on(self, nodeid: int, pid: int, now: float) -> bool:
        """Return whether a rejoining peer daemon was only briefly disconnected, as opposed to restarted.

        It must have the same PID as before. Returns False if in doubt.
        """
        before, since = self._left.pop(nodeid, (0, 0.0))
        return pid == before != 0 and now - since <= _SHORT_SECONDS

    def forget(self) -> None:
        """Forget when peers left the CPG group, so that none of them counts as only briefly disconnected.

        Those times are unreliable after this process has stalled or this node may have been isolated.
        """
        self._left.clear()
