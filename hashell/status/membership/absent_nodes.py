"""The reasons why configured nodes have not joined the cluster membership. Does no I/O."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.model.hints import Advice

if TYPE_CHECKING:
    from hashell.model.quorum.survivor_record import SurvivorState

_COMPARE = "`corosync diff` shows the differences: correct the file, then restart the cluster on that node"
#: By cause: the message, and the advice with {} for the node.
_CAUSES = {
    "key": (
        "{node} is running but cannot join: its authkey or crypto settings differ from this node's",
        "copy the authkey of a working member to the node that differs, then restart that node, as in "
        "`cluster restart {}`",
    ),
    "config": ("{node} is running but cannot join: its corosync.conf differs from this node's{detail}", _COMPARE),
    "rejected": ("{node} is running but cannot join: this node rejects its packets{detail}", _COMPARE),
    "blocked": (
        "{node} is running but outside the membership: SSH reaches it, so a firewall or a failed cluster link "
        "probably blocks its traffic{detail}",
        "allow that traffic in both directions, and check the links with `corosync status`",
    ),
    "joined": (
        "{node} was outside the membership, but joined while this command ran",
        "this report predates that, and `status` shows the current state",
    ),
    "failed": (
        "{node} is up, but its cluster service has failed{detail}",
        "fix the cause, then run `cluster start {}`",
    ),
}
_REJECTIONS = {
    "duplicate-id": "duplicate node id",
    "unknown-node": "node id not in the nodelist",
    "source": "unexpected source address or port",
}


@dataclass(frozen=True)
class Absence:
    """A configured node that has not joined the cluster membership, and the reason why.

    `cause` is "key" for a different authentication key, or "config" for different Corosync settings. It is "rejected"
    if the node's packets are refused, "blocked" if they do not arrive, or "failed" if its cluster service failed. It is
    "joined" if the node joined during the diagnosis, and "" if the reason is unknown.
    """

    node: str
    cause: str = ""
    detail: str = ""

    @classmethod
    def from_rejection(cls, node: str, kind: str) -> Absence:
        """Create the diagnosis for a node that has not joined, given why the local node rejects its packets.

        Pass "" as the reason if its packets are not being rejected.
        """
        if kind in ("", "key"):
            return cls(node, kind)
        return cls(node, "rejected", _REJECTIONS.get(kind, "different transport or crypto settings"))

    @property
    def is_running(self) -> bool:
        """Whether the node's membership daemon is known to be running, although the node has not joined."""
        return self.cause not in ("", "failed")

    def describe(self) -> tuple[str, Advice]:
        """Return the message and the advice for a node that is absent from the cluster. The cause must be known."""
        message, advice = _CAUSES[self.cause]
        detail = f" ({self.detail})" if self.detail else ""
        return message.format(node=self.node, detail=detail), Advice(advice, self.node)

    def explain(self) -> str:
        """Return a message on why the node is absent from the cluster and how to fix it. The cause must be known."""
        message, advice = self.describe()
        return advice.after(message)


@dataclass(frozen=True)
class Abstention:
    """A voter that withholds the vote which would give the local partition quorum."""

    voter: str
    required_term: int | None  #: of the CIB; None if the voter has not met all nodes yet


@dataclass(frozen=True)
class Membership:
    """The nodes missing from the local partition, and whether wait_for_all or the voter is withholding quorum."""

    absent: tuple[Absence, ...] = ()
    waits_for_all: bool = False  #: the partition has enough votes, and only wait_for_all withholds quorum
    #: In a cluster that can use `start-alone`, the local node's name and its survivor record.
    survivor: tuple[str, SurvivorState] | None = None
    abstention: Abstention | None = None
    voter_error: tuple[str, str] | None = None  #: the voter's name, and why it cannot store the CIB's term

    @property
    def is_blocked(self) -> bool:
        """Whether the partition has enough members for quorum, but waits for absent ones."""
        return self.waits_for_all or self.abstention is not None

    @property
    def can_unblock(self) -> bool:
        """Whether only wait_for_all withholds quorum, and no missing node is known to be running."""
        return self.waits_for_all and not any(each.is_running for each in self.absent)

    def advise_on_wait(self) -> Advice:
        """Return the advice for a partition without quorum."""
        if any(each.is_running for each in self.absent):
            return Advice("`corosync status quorum` shows the votes")
        start = Advice("start the missing node, ")
        if self.abstention is not None:
            return start + "because it may have newer data; if it is lost for good, see `help Quorum`"
        return start + "or if it stays down, `cluster unblock` fences it and starts the resources here"

    def describe_wait(self) -> str:
        """Return the message for a partition that is blocked."""
        names = " ".join(each.node for each in self.absent) or "the quorum device"
        if (abstention := self.abstention) is not None:
            is_new = abstention.required_term is None
            cause = "has not met all nodes yet" if is_new else "requires a newer CIB than this node has"
            return f"this partition has no quorum: the voter {abstention.voter} {cause}, and waits for {names} to join"
        return f"this partition has no quorum: wait_for_all blocks all resources until {names} has joined"
