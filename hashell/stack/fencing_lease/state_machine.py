"""The fencing lease protocol: which node may send from the virtual IPs, and which are known to be blocked. No I/O.

A *lease* lets a node transmit until a deadline that the kernel enforces. H is a lost node and S a survivor. A
*majority* is more than half of the configured nodes, regardless of votes. No two nodes send from one address, because:

1. A token arriving at H proves that all other nodes have had one since H's previous token. The deadline is therefore
the arrival of the *previous* token plus the lease (`token`). S has had a token of that ring after H's lease began.

2. S considers H blocked only once H's announced lease has elapsed since S's last token of their shared ring (`silent`).
Each node uses its own unslewed clock, so only rates matter; `CLOCK_RATE` allows for oscillator error. A delay of H
changes nothing, since the deadline is absolute; a delay of S only makes S wait longer. The kernel's clock may be slewed
by 10 % at any time, so H subtracts a tenth of the remaining time (`compute_kernel_deadline`) and rewrites the deadline
as it nears, never beyond the true end. If its membership daemon stalls, H is blocked slightly early.

3. S considers H blocked only if a majority moved with S directly from the ring with H to the ring without it
(`installed`). H gets a lease only in rings with a majority. Any two majorities share a node, so H cannot have been in
such a ring meanwhile. S must also have a lease itself: if the others formed a ring with H but without S, then S is
blocked before that ring begins, because the ring delays reporting the loss of S for that long.

4. H may later return and get a lease while its addresses run elsewhere. So a node that enters a ring without a majority
from its previous one is in *doubt* and stays blocked. Each peer reports since which ring H has been in all of that
peer's majority rings (`company`). If that is no later than H's last ring without doubt, the peer is a *witness*: it has
since been in no majority ring without H. If H and its witnesses form a majority, no such ring existed, as it would have
included one of them, and H resumes. Otherwise H was excluded, and its addresses stay blocked until they are restarted
(`decide`). Only the order of rings that included H matters, and a node that has lost its state reports a later one.
Which ring was last is irrelevant: one that fails while forming is seen by some nodes and not by others.

5. A node that joins S's ring after H was lost, for example after a brief freeze, relies on S. S reports H's maximum
lease, and the newcomer counts it from the moment of receipt.

6. H's announced terms bind it until all members have received new ones. Until then, H uses the shorter lease, needs a
majority of both the old and the new node list, and does not open its filter (`settled`). A quorate ring may never
reach a majority of the old list, so it drops that list. Unless H's witnesses rule out a majority of the old list
without H, H counts as excluded (`overrule`).

7. Nodes unaware of leases, such as Corosync nodes or ones that have just started, learn of a loss immediately if they
form a majority by themselves. But they never consider H blocked, so H is fenced before its resources start elsewhere.
Nor are they witnesses, so a node that joins them from another ring stays in doubt.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from hashell.model.timing.formulas import CLOCK_RATE, LEASE_SHARE

Ring = tuple[int, int]
NO_RING: Ring = (0, 0)
# For each node, including the sender: the ring since which it has been in all of the sender's majority rings. Empty if
# the sender has been in no majority ring since it started.
Company = tuple[tuple[int, int], ...]

_NUMBERS = 1 << 64  # ring numbers wrap around


@dataclass(frozen=True, slots=True)
class Terms:
    """The fencing lease duration and related state that a node announces to its peers. Times are in seconds."""

    number: int = 0  # sequence number of the announcement
    ring: Ring = NO_RING  # when announced; void if delivered in a later ring, whose history differs
    lease: float = 0.0  # how long it may transmit after its last token; 0 = it is never blocked
    silence: float = 0.0  # how long after its last token it delays reporting a lost node
    late: float = 0.0  # worst scheduling latency of its membership daemon
    nodes: tuple[int, ...] = ()  # its configured node IDs
    company: Company = ()  # as of before the current ring
    addresses: tuple[str, ...] = ()  # virtual IPs started on it
    lost: tuple[tuple[int, float], ...] = ()  # nodes lost before the current ring, with their lease lengths
    doubles: tuple[str, ...] = ()  # other nodes' virtual IPs that were also assigned on it manually


class Lease:
    """One node's state in the fencing lease protocol, which decides when it may send from its virtual IPs.

    `closed` means that the kernel's packet filter is enforcing the lease's deadline.
    """

    def __init__(self, me: int, nodes: Sequence[int], silence: float, *, closed: bool = False) -> None:
        self.me = me
        self.nodes = tuple(sorted(nodes))
        self.silence = silence
        self.closed = closed
        self.obstacle = "the membership has not formed yet"  # why this node must have no lease, or ""
        self.ring = NO_RING
        self.members: tuple[int, ...] = ()
        self.doubt = True
        self.others: dict[int, Terms] = {}
        self.told: list[Terms] = []  # terms that peers may rely on: the last received by all, and later ones
        self._number = 0  # of the last announcement
        self._repeat = False
        self._lost: dict[int, tuple[float, float]] = {}  # per lost node: its lease, our last shared token time
        self._before: float | None = None  # arrival of this ring's previous token
        self._since: float | None = None  # arrival of the token from which the lease counts
        self._recent = 0  #: number of the last ring with a majority
        self._anchor = 0  # number of the last majority ring that this node was in without doubt
        self._company: dict[int, int] = {}
        self._known: Company = ()  # the company before the current ring, as announced
        self._missed: tuple[tuple[int, float], ...] = ()  # nodes lost before the current ring

    # ------------------------------------------------------------------ ring

    def majority(self, nodes: Sequence[int]) -> bool:
        """Return whether the given nodes are more than half of the configured cluster nodes.

        After a configuration change, this must also hold for each older node list that peers may still use.
        """
        return all(2 * len(set(known).intersection(nodes)) > len(known) for known in self._lists())

    def _lists(self) -> list[tuple[int, ...]]:
        return [self.nodes, *(terms.nodes for terms in self.told)]

    def installed(self, ring: Ring, members: Sequence[int], together: Sequence[int], parted: float) -> None:
        """Handle a new cluster membership, and remember the fencing leases that lost nodes may still hold.

        `together` lists the members, including this node, that came directly from this node's previous membership.
        `parted` is the time at which the previous membership's last Totem token arrived, on a clock that NTP does not
        adjust.
        """
        steady = self.majority(together)
        for node in sorted(set(self.others).difference(together)):
            terms = self.others.pop(node)
            if terms.lease and terms.nodes == self.nodes:
                self._lost[node] = (terms.lease, parted)
        if not steady:
            self._lost.clear()
            self.doubt = True
        for node in members:
            self._lost.pop(node, None)
        self.ring, self.members = ring, tuple(members)
        self._before = None
        self._known = tuple(sorted(self._company.items()))
        self._missed = tuple((node, lease) for node, (lease, _) in sorted(self._lost.items())) if self.closed else ()

    def begun(self) -> None:
        """Record since which ring each current member has continuously been in the majority with this node.

        This node can then confirm to a peer that the majority never excluded that peer. Memberships without a majority
        are ignored.

        Call this when a new membership starts to synchronize, because its members may act on node losses from then on.
        """
        if self.majority(self.members):
            self._company = {node: self._company.get(node, self.ring[1]) for node in self.members}
            self._recent = self.ring[1]
            if not self.doubt:
                self._anchor = self._recent

    def decide(self) -> bool:
        """Return whether the other nodes may have formed a majority without this node while it was disconnected.

        If so, they may have taken over its virtual IPs. True is returned at most once per disconnection.

        False can also mean "not known yet". The question stays open until a majority rules it out, or all members have
        reported their membership history.
        """
        if not self.doubt or not self.majority(self.members):
            return False
        told = {node: terms for node, terms in self.others.items() if terms.ring == self.ring}
        whole = len(told) == len(self.members) - 1
        if self._known:
            witnesses = [self.me, *(node for node, terms in told.items() if self._is_witness(terms))]
        else:  # with no history, peers are witnesses only if none has any: the cluster is starting
            starts = whole and not any(terms.company for terms in told.values())
            witnesses = [self.me, *told] if starts else [self.me]
        if not self.majority(witnesses) and not whole:
            return False
        self.doubt = False
        self._anchor = self._recent
        return self.closed and not self.majority(witnesses)

    def _is_witness(self, terms: Terms) -> bool:
        """Return whether a peer can vouch that it was in no majority partition that excluded this node.

        `terms` is the peer's fencing lease announcement. If a majority of nodes can vouch for this, no other partition
        can have taken over this node's resources.
        """
        first = dict(terms.company).get(self.me)
        return first is not None and (self._anchor - first) % _NUMBERS < _NUMBERS // 2

    def assume_excluded(self) -> bool:
        """Stop waiting to learn whether the cluster excluded this node while it was cut off, and assume it did.

        This is the safe choice when some members will never report the answer. It takes effect only in a partition with
        a majority. Return True if other nodes may have taken over this node's virtual IPs, relying on the expiry of its
        fencing lease.
        """
        if not self.doubt or not self.majority(self.members):
            return False
        self.doubt = False
        self._anchor = self._recent
        return self.closed

    def token(self, arrival: float, *, ready: bool) -> None:
        """Renew this node's fencing lease when the Totem token arrives.

        The lease counts from the arrival of the previous token, so it takes two consecutive tokens to obtain one. The
        lease is renewed only if `ready` is true, which means that the ring is synchronized and quorate.
        """
        before, self._before = self._before, arrival
        if not ready or self.doubt or not self.majority(self.members):
            self._before = None
        elif before is not None and self.length():
            self._since = before
            self.closed = True

    def until(self) -> float | None:
        """Return when this node's fencing lease expires, or None if no lease is enforced.

        The result is not wall time. It uses the same monotonic clock as the Totem token arrivals that renew the lease.
        """
        if not self.closed:
            return None
        return 0.0 if self._since is None else self._since + self.length()

    def is_minority(self) -> bool:
        """Return whether the members are at most half of the current node list, and so too few to obtain a lease."""
        return 2 * len(set(self.nodes).intersection(self.members)) <= len(self.nodes)

    def overrules(self, *, quorate: bool) -> bool:
        """Return whether the partition has quorum, but lacks the majority that renews or ends a fencing lease.

        Such a partition results from weighted votes, or when the user removes the other nodes, declares them dead or
        ignores quorum.
        """
        return quorate and not self.majority(self.members)

    def overrule(self) -> bool:
        """Stop waiting for a majority that this quorate partition lacks, and return whether this node was excluded.

        A majority of the current node list drops the older lists, and continues under the usual rules. A minority stops
        enforcing the lease, so its virtual IPs may send even if other nodes assume that they are blocked.
        """
        is_excluded = self.closed and self.doubt and self._may_have_rival()
        if not self.is_minority():
            self.told = [terms for terms in self.told if terms.nodes == self.nodes]
            self.doubt = False
            self.begun()
        elif self.closed:
            self.told.clear()
            self.closed = False
        return is_excluded

    def _may_have_rival(self) -> bool:
        """Return whether the node list is changing, and a majority of any list may have formed without this node."""
        told = {node: terms for node, terms in self.others.items() if terms.ring == self.ring}
        lists = [*self._lists(), *(terms.nodes for terms in told.values())]
        if all(known == self.nodes for known in lists):
            return False
        witnesses = {self.me, *(node for node, terms in told.items() if self._known and self._is_witness(terms))}
        return any(2 * len(set(known) - witnesses) > len(known) for known in lists)

    def end(self) -> None:
        """Expire this node's fencing lease at once and for good, before the node announces that it is leaving."""
        self.obstacle = "the membership daemon is stopping"
        self.told.clear()
        self._since = self._before = None

    # ----------------------------------------------------------------- terms

    def missing(self) -> tuple[int, ...]:
        """Return the other cluster members that have not announced their fencing lease settings yet."""
        return tuple(node for node in self.members if node != self.me and node not in self.others)

    def desired_length(self) -> float:
        """Return a lease duration in seconds that ends before any member would report this node as lost.

        Return 0 if this node must not hold a fencing lease.
        """
        if self.obstacle or (not self.closed and self.missing()):
            return 0.0
        waits = [terms.silence for node, terms in self.others.items() if node in self.members]
        return LEASE_SHARE * min([self.silence, *waits])

    def length(self) -> float:
        """Return the duration of this node's fencing lease in seconds, or 0 if it has none.

        The result never exceeds a duration that this node has announced, because peers may still rely on that value.
        """
        believed = [terms.lease for terms in self.told if terms.lease]
        wish = self.desired_length()
        return min([*believed, wish] if wish else believed, default=0.0)

    def heard(self, node: int, terms: Terms, now: float) -> None:
        """Record the fencing lease duration and state that another member announced.

        `now` is the time of receipt, in seconds of the raw monotonic clock (unaffected by NTP).
        """
        if node == self.me or node not in self.members:
            return
        self.others[node] = terms
        if terms.ring == self.ring and terms.nodes == self.nodes and self.majority(self.members):
            for lost, lease in terms.lost:
                if lost not in self.members:
                    self._lost.setdefault(lost, (lease, now))

    def next_announcement(self, late: float, addresses: Sequence[str], doubles: Sequence[str] = ()) -> Terms | None:
        """Return the fencing lease settings that this node should announce to its peers, or None if unchanged.

        A lease duration is announced only once the packet filter enforces it.
        """
        last = self.told[-1] if self.told else Terms()
        lease = self.desired_length() if self.closed else 0.0
        new = Terms(
            number=last.number,
            ring=self.ring,
            lease=lease,
            silence=self.silence,
            late=late,
            nodes=self.nodes,
            company=self._known,
            addresses=tuple(addresses),
            lost=self._missed,
            doubles=tuple(doubles),
        )
        if new == last and not self._repeat:
            return None
        self._number += 1
        new = replace(new, number=self._number)
        self._repeat = False
        self.told = [old for old in self.told if (old.lease, old.nodes) != (new.lease, new.nodes)] + [new]
        return new

    def repeat(self) -> None:
        """Make this node announce its fencing lease duration and state again, for a member that missed them."""
        self._repeat = True

    def is_current(self, number: int) -> bool:
        """Return whether the announcement with this serial number is the latest, and has the current node list."""
        return bool(self.told) and (self.told[-1].number, self.told[-1].nodes) == (number, self.nodes)

    def settled(self, number: int) -> None:
        """Record that all members have received this node's fencing lease settings with serial number `number`.

        Older announced settings then no longer bind this node. If no lease remains announced or wanted, the node stops
        filtering its traffic.

        The call is ignored in a partition without a majority, because a majority elsewhere could still rely on the
        older settings.
        """
        if self.doubt or not self.majority(self.members):
            return
        self.told = [terms for terms in self.told if terms.number >= number]
        if not self.desired_length() and not any(terms.lease for terms in self.told):
            self.closed = False

    # ---------------------------------------------------------------- others

    def silent(self, now: float) -> tuple[int, ...]:
        """Return the ids of the lost nodes whose fencing leases have certainly expired.

        `now` must come from the raw monotonic clock, whose rate NTP does not adjust. There are none while the
        members are no majority of a changed node list, because the lost nodes could then form one.
        """
        if not self._lost or not self.closed or self.doubt or not self.majority(self.members):
            return ()
        return tuple(n for n, (lease, parted) in sorted(self._lost.items()) if (now - parted) * CLOCK_RATE >= lease)

    def check_invariants(self) -> None:
        """Raise AssertionError if the state is inconsistent."""
        assert self.me not in self.others and self.me not in self._lost
        assert not set(self._lost).intersection(self.members), "a member cannot be lost"
        assert not self.doubt or self._before is None, "no lease can begin in doubt"
        assert self.closed or not any(terms.lease for terms in self.told), "a lease was announced but is not enforced"
        numbers = [terms.number for terms in self.told]
        assert numbers == sorted(set(numbers))
