"""Leader election within a process group: the DC in crmd, and the writer in attrd.

A candidate broadcasts a *vote* with its round number and its process's CPU time (docs/protocols/daemons.md 3.3). A
worse receiver replies with a *no-vote*, and a better one starts its own election. A candidate wins once it has its own
vote and a no-vote from every other active member. The lower feature set wins, then the higher CPU time, then the name
that sorts first. A node that lost less than two seconds ago does not challenge, so that a join storm settles.

If every node answered every vote, a backlog would produce more votes than it consumes. But all nodes receive the votes
in one order, and a candidate reacts to any later vote by conceding or by starting a new round. Only the last vote
therefore needs an answer. A node postpones its answer while it expects a better vote: its own, which has not come back
yet, or that of the best candidate it has conceded to. If the expectation fails, the node starts a round after a delay.

There is no I/O: time, CPU time and members are arguments, and messages and results are effects. The caller must call
`timeout()` when the `election` timer expires.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import IntEnum, StrEnum

from lxml import etree

from hashell.model.cib.version import FEATURE_SET
from hashell.model.values.scalars import integer
from hashell.stack.effects import CancelTimer, Effect, LogLine, SendPeer, SetTimer
from hashell.stack.wire.pacemaker.envelope import Envelope

# Name of the election timeout timer.
TIMER = "election"
_DAMPENING = 2.0
_AGE_CACHE = 2.0
# Seconds per member for which an answer is postponed. A round takes one message from each member.
_POSTPONEMENT = 0.25

#: CPU time used by the process: whole seconds and microseconds.
Age = tuple[int, int]


class ElectionState(IntEnum):
    """This node's state in an election. The attribute manager sends the numeric value as `attr_writer`."""

    START = 0
    IN_PROGRESS = 1
    LOST = 2
    WON = 3


class Outcome(StrEnum):
    """The result of a vote for this node. `CHALLENGE` means that it should start its own election."""

    WON = "won"
    LOST = "lost"
    CHALLENGE = "challenge"


@dataclass(frozen=True, slots=True)
class ElectionOutcome(Effect):
    """Reports that this node won or lost an election, or should start one of its own.

    `by` is the node whose vote decided it.
    """

    outcome: Outcome
    by: str


def version_key(version: str) -> tuple[int, ...]:
    """Return a sort key for a feature set. A missing component sorts lowest, and a non-numeric one counts as 0."""
    return tuple(max(0, integer(part)) for part in version.split("."))


@dataclass(frozen=True, slots=True)
class _Candidate:
    """A node and the properties by which an election ranks it."""

    name: str
    version: tuple[int, ...]
    age: Age

    @classmethod
    def from_vote(cls, sender: str, vote: etree._Element) -> _Candidate:
        age = (integer(vote.get("election-age-sec")), integer(vote.get("election-age-nano-sec")))
        return cls(sender, version_key(vote.get("version", "0")), age)

    def beats(self, other: _Candidate) -> bool:
        """Return whether this candidate wins: by the older feature set, then more CPU time, then the lower name."""
        if self.version != other.version:
            return self.version < other.version
        if self.age != other.age:
            return self.age > other.age
        return self.name.lower() <= other.name.lower()


class Election:
    """One node's state machine for electing a leader: the DC, or the node that writes attributes.

    `protocol` is the message type (`crmd` or `attrd`), and `reference(task, now)` returns a message id. `timeout` is
    how many seconds a candidate waits before it declares itself the winner.
    """

    def __init__(
        self,
        node_id: str,
        name: str,
        protocol: str,
        reference: Callable[[str, float], str],
        *,
        timeout: float = 120.0,
        feature_set: str = FEATURE_SET,
    ) -> None:
        self.node_id = node_id
        self.name = name
        self.protocol = protocol
        self.feature_set = feature_set
        self.timeout_seconds = timeout
        self.state = ElectionState.START
        self.round = 0
        self.voted: dict[str, str] = {}
        self._reference = reference
        self._lost_at: float | None = None
        self._lost_to = ""
        self._favourite: _Candidate | None = None  # the best candidate that this node has conceded to
        self._postponed = ""  # the sender of the first vote whose answer is postponed
        self._age: Age = (0, 0)
        self._age_read: float | None = None

    def start(self, now: float, cpu: Age) -> list[Effect]:
        """Start an election round by broadcasting this node's candidacy (a `vote`) and setting the election timer."""
        self.round += 1
        self.voted.clear()
        self.state = ElectionState.IN_PROGRESS
        self._postponed = ""
        age = self._sample_cpu_time(now, cpu)
        vote = self._message("vote", None, self.node_id, str(self.round), now)
        vote.set("election-age-sec", str(age[0]))
        vote.set("election-age-nano-sec", str(age[1]))
        return [SendPeer(vote), SetTimer(TIMER, self.timeout_seconds)]

    def message(
        self, sender: str, vote: etree._Element, now: float, cpu: Age, active: Sequence[str], *, can_win: bool = True
    ) -> list[Effect]:
        """Process a vote or no-vote from `sender`; `active` are the names of the active members.

        If `can_win` is false (controller starting, attrd shutting down), this node concedes to every candidate.
        """
        owner, number = vote.get("election-owner", ""), vote.get("election-id", "")
        if vote.get("crm_task") not in ("vote", "no-vote") or not owner or integer(number, -1) < 0:
            return [LogLine("warning", f"ignored a malformed election message from {sender}")]
        candidate = _Candidate.from_vote(sender, vote)
        if self._favourite is not None and self._favourite.name not in active:
            self._favourite = None
        if not can_win or self.name not in active:
            return self._lose(candidate, owner, number, now) if vote.get("crm_task") == "vote" else []
        if owner == self.node_id and integer(number) != self.round:
            return [
                LogLine(
                    "debug", f"ignored {vote.get('crm_task')} from {sender} for election round {number}: superseded"
                )
            ]
        if sender not in active:
            return [LogLine("info", f"ignored an election message from {sender}: not an active member")]
        if vote.get("crm_task") == "no-vote" or sender == self.name:
            return self._count(sender, owner, vote.get("crm_task", ""), active)
        own = _Candidate(self.name, version_key(self.feature_set), self._sample_cpu_time(now, cpu))
        if self._expects_better_vote(candidate, own):
            return self._postpone(sender, len(active))
        if not own.beats(candidate):
            return self._lose(candidate, owner, number, now)
        if self._lost_at is None or not 0 <= now - self._lost_at < _DAMPENING:
            return [ElectionOutcome(Outcome.CHALLENGE, sender)]
        # Conceding must not extend the dampening, or nodes could concede to each other forever.
        return self._lose(candidate, owner, number, now, again=True)

    def check(self, active: Sequence[str]) -> list[Effect]:
        """Declare this node the election winner if all active members have voted. Call after a membership change."""
        if self.state is not ElectionState.IN_PROGRESS or not active:
            return []
        if sum(1 for name in active if name in self.voted) < len(active):
            return []
        return self._win()

    def timeout(self) -> list[Effect]:
        """Handle the election timer: challenge a vote that is still unanswered, or else win a running election."""
        if self._postponed:
            sender, self._postponed = self._postponed, ""
            self._favourite = self._lost_at = None
            return [
                LogLine("info", f"no better candidate has answered the election vote of {sender}; starting a round"),
                ElectionOutcome(Outcome.CHALLENGE, sender),
            ]
        if self.state is not ElectionState.IN_PROGRESS:
            return []
        return [LogLine("warning", "election timed out: declaring this node the winner"), *self._win()]

    def peer_lost(self, name: str, *, was_owner: bool) -> None:
        """Discard the election vote of a peer that has left, and allow this node to be a candidate again.

        A node that has lost an election normally waits before it challenges another candidate. That wait ends if the
        departed peer was the leader (`was_owner`), or was the last candidate that this node conceded to. If all nodes
        had conceded to that candidate, there would otherwise be no leader.
        """
        self.voted.pop(name, None)
        if self._favourite is not None and self._favourite.name == name:
            self._favourite = None
        if name == self._lost_to:
            self._lost_at = None
        if was_owner:
            self._lost_at = None
            if self.state is ElectionState.LOST:
                self.state = ElectionState.START

    def reset(self) -> list[Effect]:
        """Give up a running election without a result."""
        self.voted.clear()
        self._postponed = ""
        if self.state is ElectionState.IN_PROGRESS:
            self.state = ElectionState.START
        return [CancelTimer(TIMER)]

    def _count(self, sender: str, owner: str, task: str, active: Sequence[str]) -> list[Effect]:
        if owner != self.node_id:
            return [
                LogLine("error", f"ignored {task} from {sender} for an election started by another node (id {owner})")
            ]
        if self.state is not ElectionState.IN_PROGRESS:
            return []
        self.voted[sender] = task
        return self.check(active)

    def _expects_better_vote(self, candidate: _Candidate, own: _Candidate) -> bool:
        """Return whether a vote that beats `candidate` will follow without any further message from this node."""
        if self.state is ElectionState.IN_PROGRESS:
            return self.name not in self.voted and own.beats(candidate)
        return self.state is ElectionState.LOST and self._favourite_beats(candidate)

    def _favourite_beats(self, candidate: _Candidate) -> bool:
        best = self._favourite
        return best is not None and best.name != candidate.name and best.beats(candidate)

    def _postpone(self, sender: str, members: int) -> list[Effect]:
        """Leave a vote unanswered for a limited time, which further votes do not extend."""
        if self._postponed:
            return []
        self._postponed = sender
        return [SetTimer(TIMER, min(_POSTPONEMENT * members, self.timeout_seconds))]

    def _win(self) -> list[Effect]:
        self.state = ElectionState.WON
        self.voted.clear()
        self._favourite, self._postponed = None, ""
        return [CancelTimer(TIMER), ElectionOutcome(Outcome.WON, self.name)]

    def _lose(self, to: _Candidate, owner: str, number: str, now: float, *, again: bool = False) -> list[Effect]:
        if not again:
            self._lost_at, self._lost_to = now, to.name
        if to.name != self.name and not self._favourite_beats(to):
            self._favourite = to
        self.voted.clear()
        self._postponed = ""
        self.state = ElectionState.LOST
        answer = self._message("no-vote", to.name, owner, number, now)
        return [CancelTimer(TIMER), SendPeer(answer, to.name), ElectionOutcome(Outcome.LOST, to.name)]

    def _sample_cpu_time(self, now: float, cpu: Age) -> Age:
        """Return this process's CPU time, by which election candidates are ranked.

        It is cached until two seconds after its last use, so that it stays constant during an election.
        """
        if self._age_read is None or not 0 <= now - self._age_read <= _AGE_CACHE:
            self._age = cpu
        self._age_read = now
        return self._age

    def _message(self, task: str, to: str | None, owner: str, number: str, now: float) -> etree._Element:
        return Envelope(
            task=task,
            reference=self._reference(task, now),
            sys_from=self.protocol,
            sys_to=self.protocol,
            host_to=to or "",
            t=self.protocol,
            origin="election_vote" if task == "vote" else "send_no_vote",
            version=self.feature_set,
        ).element(extra={"election-owner": owner, "election-id": number})

    def check_invariants(self) -> None:
        """Raise AssertionError if the election state is inconsistent."""
        assert self.state is ElectionState.IN_PROGRESS or not self.voted, "votes outside a running election"
        assert self.state is not ElectionState.IN_PROGRESS or self.round > 0, "running election without a round"
