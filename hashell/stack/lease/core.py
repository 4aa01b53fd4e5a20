"""Who may speak for the cluster's floating addresses, and who is known to be silent (pure).

The words: a *lease* lets a node speak until a deadline, which the kernel keeps. H is a node that is lost, S one that
goes on. A *majority* is more than half of the configured nodes, counted, whatever votes they have.

Why no two nodes speak for one address:

1. A token that comes to H proves that all others have had one since H's token before. So when a token comes, the
   deadline is the arrival of the one *before*, plus the lease (`token`). S has had a token of that ring after the point
   from which H's lease counts.
2. S calls H silent only when that lease has passed since S's own last token of the ring that they shared (`silent`).
   H has told how long it is. Each measures with its own clock that nobody slews, and only rates matter; `CLOCK_RATE`
   has room for the errors of the crystals. A delay of H changes nothing, since the deadline is absolute; a delay of S
   makes it later. The kernel keeps the deadline by a clock that may be slewed by 10 % at any moment. So what H writes
   leaves out a tenth of the time that remains (`compute_kernel_deadline`), and H rewrites it every 10 ms, up to the
   end and never beyond. If its ring daemon does not run, it is silent a little earlier.
3. S calls nobody silent unless a majority came with it, directly, from the ring with H into that without (`installed`).
   H gets a lease in rings with a majority only. Two majorities share a node, so H cannot have been in such a ring
   meanwhile. And S must have a lease itself: if the others have gone on without it, to a ring with H, it is silent
   before that ring begins, since the ring keeps the loss of S to itself for that long.
4. Afterwards H may come back and get a lease again, while its addresses are elsewhere. So whoever comes into a ring
   without a majority from its last one is in *doubt* and silent. The others say since which ring H has been in all
   their rings with a majority (`company`). If that is not later than H's last one without doubt, they are its
   witnesses: since then, they were in no such ring without H. If H and its witnesses are a majority, there was none at
   all, since one of them would have been in it, and H speaks on. Else H was left out, and what was started on it
   before is silent for good, until it is started anew (`decide`). Only the order of rings that H was in itself counts,
   and who has lost its memory names a later one. It does not matter which ring was the last: when one breaks while it
   forms, some have been in it and others have not.
5. Who comes into a ring of S after the loss of H, as one that was frozen for a moment, takes S's word for it. S tells
   for how long H may speak at most, and the other one counts that from the moment in which it hears it.
6. What H has told counts until all have heard something else. Until then H keeps to the shorter lease, needs a majority
   of both the old and the new list of nodes, and does not open its filter (`settled`).
7. Nodes that know of no lease, as those with Corosync or such as have just started, hear of a loss at once when they
   are a majority by themselves. But none of them calls H silent, so its power is cut before anything of it starts
   elsewhere. And none is a witness, so whoever comes to them from another ring stays in doubt.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from hashell.model.timing import CLOCK_RATE, LEASE_SHARE

Ring = tuple[int, int]
NO_RING: Ring = (0, 0)
#: Nodes, the teller too, each with the number of the first ring since which it was in all the teller's rings with a
#: majority; nothing when there was none since the teller's start.
Company = tuple[tuple[int, int], ...]

_NUMBERS = 1 << 64  #: of rings; behind the last comes the first


@dataclass(frozen=True, slots=True)
class Terms:
    """What a node tells the others; times in seconds."""

    number: int = 0  #: counts what it has told
    ring: Ring = NO_RING  #: in which it was told; what comes in a later one is void, since it speaks of another past
    lease: float = 0.0  #: how long it may speak after its last token; 0 = nothing silences it
    silence: float = 0.0  #: how long it keeps a loss to itself, counted from its last token
    late: float = 0.0  #: how late its ring daemon got to run at worst
    nodes: tuple[int, ...] = ()  #: those that are configured there
    company: Company = ()  #: before the present ring
    addresses: tuple[str, ...] = ()  #: those that were started there
    lost: tuple[tuple[int, float], ...] = ()  #: before the present ring, each with the length of its lease
    doubles: tuple[str, ...] = ()  #: addresses of other nodes that somebody has put on a card there


class Lease:
    """One node's end of the rules. `closed` says that the filter is in force: only then can it silence anything."""

    def __init__(self, me: int, nodes: Sequence[int], silence: float, *, closed: bool = False) -> None:
        self.me = me
        self.nodes = tuple(sorted(nodes))
        self.silence = silence
        self.closed = closed
        self.obstacle = "the ring has not formed yet"  #: why this node is to have no lease; "" = it is to have one
        self.ring = NO_RING
        self.members: tuple[int, ...] = ()
        self.doubt = True
        self.others: dict[int, Terms] = {}
        self.told: list[Terms] = []  #: what the others may believe: the last that all have heard, and all since
        self._repeat = False
        self._lost: dict[int, tuple[float, float]] = {}  #: a lost node's lease, and our last token of the common ring
        self._before: float | None = None  #: when the last token of this ring came
        self._since: float | None = None  #: when the token came from which the lease counts
        self._recent = 0  #: number of the last ring with a majority
        self._anchor = 0  #: and of the last that this node was in without doubt
        self._company: dict[int, int] = {}
        self._known: Company = ()  #: the company before the present ring, as the others are told
        self._missed: tuple[tuple[int, float], ...] = ()  #: and who was lost before it

    # ------------------------------------------------------------------ ring

    def majority(self, nodes: Sequence[int]) -> bool:
        """Of every list of nodes that somebody may go by."""
        return all(2 * len(set(known).intersection(nodes)) > len(known) for known in self._lists())

    def _lists(self) -> list[tuple[int, ...]]:
        return [self.nodes, *(terms.nodes for terms in self.told)]

    def installed(self, ring: Ring, members: Sequence[int], together: Sequence[int], parted: float) -> None:
        """A new ring. `together`: who came directly from the same last one, this node included; `parted`: when that
        ring's last token came, by the clock that nobody slews."""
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
        """This node helps to make the services of this ring ready: from now on a member may act on who is missing."""
        if self.majority(self.members):
            self._company = {node: self._company.get(node, self.ring[1]) for node in self.members}
            self._recent = self.ring[1]
            if not self.doubt:
                self._anchor = self._recent

    def decide(self) -> bool:
        """End the doubt if what the others said is enough. True: this node was left out, and the others may have
        counted on its silence."""
        if not self.doubt or not self.majority(self.members):
            return False
        told = {node: terms for node, terms in self.others.items() if terms.ring == self.ring}
        whole = len(told) == len(self.members) - 1
        if self._known:
            witnesses = [self.me, *(node for node, terms in told.items() if self._is_witness(terms))]
        else:  # without a memory it counts only that nobody has one: the cluster starts
            starts = whole and not any(terms.company for terms in told.values())
            witnesses = [self.me, *told] if starts else [self.me]
        if not self.majority(witnesses) and not whole:
            return False
        self.doubt = False
        self._anchor = self._recent
        return self.closed and not self.majority(witnesses)

    def _is_witness(self, terms: Terms) -> bool:
        """Was the teller in no ring with a majority without this node since our last one without doubt?"""
        first = dict(terms.company).get(self.me)
        return first is not None and (self._anchor - first) % _NUMBERS < _NUMBERS // 2

    def give_up_doubt(self) -> bool:
        """Some members will say nothing: count as left out. The answer is that of `decide`."""
        if not self.doubt or not self.majority(self.members):
            return False
        self.doubt = False
        self._anchor = self._recent
        return self.closed

    def token(self, arrival: float, *, ready: bool) -> None:
        """A token came. `ready`: the ring is synchronised and has quorum. The second one puts the filter in force."""
        before, self._before = self._before, arrival
        if not ready or self.doubt or not self.majority(self.members):
            self._before = None
        elif before is not None and self.length():
            self._since = before
            self.closed = True

    def until(self) -> float | None:
        """The end of the lease, by the clock of the tokens; None when the filter is to let everything pass."""
        if not self.closed:
            return None
        return 0.0 if self._since is None else self._since + self.length()

    def overrules(self, *, quorate: bool) -> bool:
        """Does the present ring have quorum without a majority? Some nodes have more votes, or the user has said that
        the others are dead, or that quorum does not matter. Then the cluster goes on here, and has to be heard."""
        return quorate and 2 * len(set(self.nodes).intersection(self.members)) <= len(self.nodes)

    def overrule(self) -> None:
        """Open the filter, whoever counts on it."""
        self.told.clear()
        self.closed = False

    def end(self) -> None:
        """Silence at once and for good: the others are about to hear a goodbye."""
        self.obstacle = "the ring daemon ends"
        self.told.clear()
        self._since = self._before = None

    # ----------------------------------------------------------------- terms

    def missing(self) -> tuple[int, ...]:
        """The members that have told nothing of leases."""
        return tuple(node for node in self.members if node != self.me and node not in self.others)

    def wish(self) -> float:
        """The lease that suits all members; 0 when this node is to have none."""
        if self.obstacle or (not self.closed and self.missing()):
            return 0.0
        waits = [terms.silence for node, terms in self.others.items() if node in self.members]
        return LEASE_SHARE * min([self.silence, *waits])

    def length(self) -> float:
        """The shortest lease that anybody believes in."""
        believed = [terms.lease for terms in self.told if terms.lease]
        wish = self.wish()
        return min([*believed, wish] if wish else believed, default=0.0)

    def heard(self, node: int, terms: Terms, now: float) -> None:
        """Another member told its terms; `now` by the clock that nobody slews."""
        if node == self.me or node not in self.members:
            return
        self.others[node] = terms
        if terms.ring == self.ring and terms.nodes == self.nodes and self.majority(self.members):
            for lost, lease in terms.lost:
                if lost not in self.members:
                    self._lost.setdefault(lost, (lease, now))

    def speak(self, late: float, addresses: Sequence[str], doubles: Sequence[str] = ()) -> Terms | None:
        """What is to be told now, None when it was told already. A lease is told only once the filter is in force."""
        last = self.told[-1] if self.told else Terms()
        lease = self.wish() if self.closed else 0.0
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
        new = replace(new, number=last.number + 1)
        self._repeat = False
        self.told = [old for old in self.told if (old.lease, old.nodes) != (new.lease, new.nodes)] + [new]
        return new

    def repeat(self) -> None:
        """Somebody listens who did not hear what was told in this ring."""
        self._repeat = True

    def settled(self, number: int) -> None:
        """Every member of this ring has heard our terms of that number. Nodes elsewhere rely on earlier ones only if
        they are a majority, so it must be here. The filter is open once nobody counts on it."""
        if self.doubt or not self.majority(self.members):
            return
        self.told = [terms for terms in self.told if terms.number >= number]
        if not self.wish() and not any(terms.lease for terms in self.told):
            self.closed = False

    # ---------------------------------------------------------------- others

    def silent(self, now: float) -> tuple[int, ...]:
        """The lost nodes whose addresses are silent; `now` by the clock that nobody slews."""
        if not self.closed or self.doubt:
            return ()
        return tuple(n for n, (lease, parted) in sorted(self._lost.items()) if (now - parted) * CLOCK_RATE >= lease)

    def check_invariants(self) -> None:
        """Raise AssertionError where the parts contradict each other."""
        assert self.me not in self.others and self.me not in self._lost
        assert not set(self._lost).intersection(self.members), "a member cannot be lost"
        assert not self.doubt or self._before is None, "no lease can begin in doubt"
        assert self.closed or not any(terms.lease for terms in self.told), "a lease was told that nothing enforces"
        numbers = [terms.number for terms in self.told]
        assert numbers == sorted(set(numbers))
