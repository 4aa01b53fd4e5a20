"""Rules for deciding when enough nodes of a partition have stored a CIB change to commit it. No I/O.

docs/internals/commits.md gives the argument for these rules.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, auto

from hashell.model.quorum.witness import WitnessState
from hashell.stack.cib.admin_epoch import LEAD, SURVIVOR_LEAD
from hashell.stack.cib.receipts import Receipt


class Verdict(Enum):
    """The CIB manager's next step for a change whose client awaits a reply, such as to wait or report success."""

    WAIT = auto()
    RAISE_TERM = auto()
    COMMITTED = auto()
    PROVISIONAL = auto()  #: made without quorum, so a merge may discard it
    NOT_STORED = auto()


@dataclass(slots=True)
class Partition:
    """The members and quorum state of this node's cluster partition.

    The node counts exclude voting-only nodes, because those hold no CIB.
    """

    members: tuple[str, ...] = ()  #: nodes whose CIB manager is in the group
    configured: int = 0  #: nodes in corosync.conf
    reachable: int = 0  #: nodes in the Totem membership
    is_quorate: bool = False
    is_settled: bool = False  #: the group and the quorum service, which report separately, have had time to agree
    ran_alone: bool = False  #: it had quorum without a majority of the nodes, and has only grown since
    base_term: int = 0  #: the local term before the increments of this membership
    witness: WitnessState | None = None
    is_changing: bool = False  #: a change is being committed, or the partition may have one that a majority lacks

    @property
    def majority(self) -> int:
        return max(self.configured, len(self.members)) // 2 + 1

    @property
    def has_majority(self) -> bool:
        return len(self.members) >= self.majority

    @property
    def has_witness(self) -> bool:
        """Whether a voter that stores the term is a member, and can turn half of the nodes into a majority."""
        return self.witness is not None and self.witness.required_term is not None and self.configured % 2 == 0

    @property
    def has_write_quorum(self) -> bool:
        """Whether the CIB managers are a majority, if need be together with the voter."""
        return len(self.members) + self.has_witness >= self.majority

    @property
    def needs_witness(self) -> bool:
        """Whether the CIB managers are a majority only together with the voter."""
        return self.has_write_quorum and not self.has_majority

    @property
    def is_complete(self) -> bool:
        return len(self.members) >= self.configured

    @property
    def has_authority(self) -> bool:
        """Whether this partition may raise `admin_epoch`, so that its CIB wins when partitions merge."""
        return self.is_quorate and (self.has_write_quorum or self.ran_alone)


@dataclass(frozen=True, slots=True)
class WriteQuorum:
    """The cluster members' answers about a CIB change, used to decide whether the change is committed.

    Each answer (a receipt) states which CIB the member has in memory and whether it has written that CIB to disk. `own`
    is this node's receipt, with which the others are compared.
    """

    partition: Partition
    own: Receipt
    receipts: Mapping[str, Receipt]

    @property
    def matching(self) -> list[Receipt]:
        return [each for each in self.receipts.values() if each.fingerprint == self.own.fingerprint]

    @property
    def from_pacemaker(self) -> list[Receipt]:
        return [each for each in self.receipts.values() if each.is_pacemaker]

    @property
    def differing(self) -> list[Receipt]:
        return [each for each in self.receipts.values() if each.fingerprint not in ("", self.own.fingerprint)]

    @property
    def stored(self) -> int:
        return sum(each.is_stored for each in self.matching)

    @property
    def has_voter_receipt(self) -> bool:
        """Whether the voter has stored the term of this CIB.

        Its receipt has no fingerprint, so it counts only if all members have the same CIB.
        """
        partition = self.partition
        if partition.witness is None or not partition.has_witness or len(self.matching) < len(partition.members):
            return False
        # A voter that has lowered its term is about to overwrite the stored one.
        return partition.witness.stored_term == self.own.version.admin_epoch <= (partition.witness.required_term or 0)

    @property
    def may_raise_term(self) -> bool:
        """Whether a majority has stored the present term."""
        return self.stored + self.has_voter_receipt >= self.needed and not self.is_outranked

    @property
    def needed(self) -> int:
        """The number of nodes that must store a CIB change before it counts as committed."""
        if self.partition.ran_alone:  # nodes that are still joining were not needed before either
            return min(self.partition.majority, len(self.partition.members) - len(self.differing))
        return self.partition.majority

    @property
    def capable(self) -> int:
        """The number of cluster members that may be able to confirm storing a CIB with a raised `admin_epoch`.

        Members known to run Pacemaker cannot, and are not counted.
        """
        return len(self.partition.members) - len(self.from_pacemaker)

    @property
    def lead(self) -> int:
        """The amount by which this partition has raised the CIB's `admin_epoch` since the last membership change.

        A higher `admin_epoch` makes this CIB win over those of absent nodes when they return.
        """
        return self.own.version.admin_epoch - max(each.base_term for each in self.matching)

    @property
    def survivor_step(self) -> int:
        """The amount by which one of two nodes must still raise the term before its replica continues alone."""
        partition = self.partition
        is_survivor = partition.has_authority and partition.configured == 2 and not partition.has_write_quorum
        return max(0, SURVIVOR_LEAD - self.lead) if is_survivor else 0

    @property
    def is_outranked(self) -> bool:
        """Whether a member has a different CIB with a higher version, which will replace the local one."""
        version = self.own.version
        return any(each.version > version for each in self.differing) or any(
            each.version[:2] > version[:2] for each in self.from_pacemaker
        )

    def _has_lead(self, *, has_tickets: bool) -> bool:
        """Return whether the term has advanced far enough for a change to outrank the absent nodes.

        A ticket change also waits for the disks of a majority, so that a revocation outlasts their reboot.
        """
        return self.lead >= LEAD and (not has_tickets or self.may_raise_term)

    def judge_change(self, term: int, *, needs_disk: bool, has_tickets: bool, waits_for_all: bool) -> Verdict:
        """Decide whether enough nodes hold a CIB change for it to count as committed.

        The verdict can also be to wait, to fail, or to raise `admin_epoch` first. A higher `admin_epoch` makes this CIB
        win when partitions merge. `term` is the `admin_epoch` at the time of the change.

        With `needs_disk`, a node counts only once it has written the change to disk. `waits_for_all` means that slow
        nodes still have time to answer.
        """
        partition = self.partition
        if not partition.has_authority:
            return self._judge_without_authority(needs_disk=needs_disk)
        holders = self.stored if needs_disk else len(self.matching)
        available = self.capable + partition.has_witness
        required = min(self.needed, available)
        is_confirmed = holders + self.has_voter_receipt >= required
        has_lead = self._has_lead(has_tickets=has_tickets)
        if is_confirmed and holders == self.capable and (partition.is_complete or has_lead) and not self.is_outranked:
            return Verdict.COMMITTED
        if is_confirmed and available < self.needed:
            return Verdict.COMMITTED
        # A member that lacks the change may still apply an increment that the change overtook, so two must follow.
        is_covered = has_lead and self.own.version.admin_epoch >= term + LEAD
        if is_confirmed and is_covered and not self.is_outranked:
            return Verdict.COMMITTED
        failed = sum(bool(each.error) for each in self.matching)
        is_answered = holders + (failed if needs_disk else 0) + len(self.differing) == self.capable
        if waits_for_all and not is_answered:
            return Verdict.WAIT
        has_voter_failed = partition.has_witness and partition.witness is not None and bool(partition.witness.error)
        if available - failed - has_voter_failed < required:
            return Verdict.NOT_STORED
        return Verdict.RAISE_TERM if self.may_raise_term else Verdict.WAIT

    def _judge_without_authority(self, *, needs_disk: bool) -> Verdict:
        if needs_disk and not self.own.is_stored:
            return Verdict.NOT_STORED if self.own.error else Verdict.WAIT
        return Verdict.WAIT if self.partition.is_quorate and not self.partition.is_settled else Verdict.PROVISIONAL

    def judge_departure(self, claimed_term: int | None = None) -> Verdict:
        """Decide whether `admin_epoch` must be raised further so that a departed node's CIB cannot win on rejoin.

        Return RAISE_TERM to increment it now, or WAIT if the peers must first catch up with this CIB. Return COMMITTED
        if no further increment is needed or possible. Beside the voter's receipt, `claimed_term` needs no disk.
        """
        partition, term = self.partition, self.own.version.admin_epoch
        is_idle = partition.needs_witness and not partition.is_changing
        if is_idle and partition.witness is not None and term > (partition.witness.required_term or 0):
            return Verdict.COMMITTED
        # The absent node may run without this partition later. Its first commit must then outrank an idle copy.
        wanted = LEAD if partition.has_write_quorum and not is_idle else LEAD - 1
        if self.lead >= wanted or self.capable + partition.has_witness < self.needed:
            return Verdict.COMMITTED
        has_joined = all(each.version == self.own.version for each in self.matching)
        is_claimed = partition.needs_witness and claimed_term == term and self.has_voter_receipt
        return Verdict.RAISE_TERM if has_joined and (self.may_raise_term or is_claimed) else Verdict.WAIT
