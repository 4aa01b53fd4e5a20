"""Delays the reply to a CIB change until neither a partition merge nor a power loss can undo it. No I/O.

Where needed, `admin_epoch` is raised so that this partition's CIB wins later merges. Only the reply to the client is
delayed. The change itself is applied and announced at once, so slow or failing disks do not keep the cluster from
acting on it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field

from lxml import etree

from hashell.model.cib.document import Rc
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.xml_operations import find_matching_child, matches_of
from hashell.model.fencing_lease_policy.unclean_nodes import is_safely_down
from hashell.model.query import CibQuery
from hashell.model.query.fencing import is_fencing_enabled
from hashell.model.quorum.witness import WitnessState
from hashell.stack.cib import admin_epoch, receipts
from hashell.stack.cib.term_reports import TermReports, may_write_alone
from hashell.stack.cib.write_quorum import Partition, Verdict, WriteQuorum
from hashell.stack.effects import Effect, SendPeer, SetTimer
from hashell.stack.wire.cib import messages

TICK_TIMER, SETTLE_TIMER = "commit-tick", "commit-settle"
_TICK_SECONDS = 0.5
#: Also keeps the disk writes for a new term out of the first second of a failover.
_SETTLE_SECONDS = 1.0
#: Waiting this long for the slowest member usually saves raising the term.
_GRACE_SECONDS = 2.0
#: Longer than the default `dc-deadtime`, after which differing copies are merged; shorter than cibadmin's timeout.
COMMIT_SECONDS = 25.0
TICKET_SECONDS = 5.0
#: The part of either timeout that follows a last query. It allows for settling and the grace period after a stall.
_LAST_SECONDS = _SETTLE_SECONDS + _GRACE_SECONDS

_TICKETS = "/cib/status/tickets"


@dataclass(frozen=True, slots=True)
class HeldChange:
    """An applied CIB change whose reply waits until neither a partition merge nor a power loss can undo it."""

    reply: etree._Element
    patch: etree._Element | None  #: None if the client waits for the commit of the whole CIB
    term: int
    needs_disk: bool = True  #: false for tickets, whose commands must not fail because of a disk
    tickets: tuple[str, ...] = ()
    is_automatic: bool = False  #: no user has made it


@dataclass(slots=True)
class _Poll:
    """A query that asks all members which CIB version they have stored, with the replies received so far.

    `change` is the client's CIB change that is waiting for these replies. It is None if the CIB manager started the
    query itself, to raise `admin_epoch` after a node left.
    """

    change: HeldChange | None
    age: float = 0.0  # excludes the time in which the ring has not delivered the query
    answers: dict[str, receipts.Receipt] = field(default_factory=dict)


class Commits:
    """Tracks local clients' CIB changes whose replies wait until enough nodes have stored them.

    `release(change)` returns the effects that send a change's reply, and `get_cib()` the local CIB.
    """

    def __init__(
        self, node: str, release: Callable[[HeldChange], list[Effect]], get_cib: Callable[[], etree._Element]
    ) -> None:
        self.partition = Partition()
        self.term_reports = TermReports(get_cib())
        self._node, self._release, self._get_cib = node, release, get_cib
        self._polls: dict[str, _Poll] = {}
        self._run = ""  #: distinguishes this process's labels from those of its predecessor
        self._count = 0
        self._is_ticking = False
        self._is_term_due = False
        self._may_lead_alone = False
        self._requested_term = 0  #: of this node's latest increment

    # -- membership ------------------------------------------------------------------------------------------

    def set_members(self, names: Sequence[str], current_term: int, now: float, *, may_lead_alone: bool) -> list[Effect]:
        """Record a new membership, and ask all members to confirm the pending CIB changes again.

        After a node leaves, a majority partition raises `admin_epoch` so that its CIB wins when that node returns.
        `may_lead_alone` also allows this if the partition had quorum and a majority until the node left.
        """
        partition = self.partition
        self._run = self._run or f"{now:.3f}"
        if set(partition.members) - set(names):
            self._is_term_due, partition.ran_alone = True, False
            self._may_lead_alone = may_lead_alone and partition.has_majority and partition.is_quorate
        partition.members, partition.base_term = tuple(names), current_term
        return self._unsettle()

    def set_quorum(self, reachable: int, configured: int, *, is_quorate: bool) -> list[Effect]:
        """Record the partition's node count and quorum, which determine when a CIB change counts as committed."""
        partition = self.partition
        if (reachable, configured, is_quorate) == (partition.reachable, partition.configured, partition.is_quorate):
            return []
        partition.reachable, partition.configured, partition.is_quorate = reachable, configured, is_quorate
        if not is_quorate:
            partition.ran_alone = self._may_lead_alone = False
        return self._unsettle()

    def set_witness(self, state: WitnessState | None, current_term: int) -> list[Effect]:
        """Record the voter's state. Its receipt for a term is part of that."""
        return self.term_reports.handle_witness(state) + self._follow_witness(state, current_term)

    def _follow_witness(self, state: WitnessState | None, current_term: int) -> list[Effect]:
        partition = self.partition
        before, partition.witness = partition.witness, state
        if state == before:
            return []
        if partition.has_witness:
            partition.ran_alone = False
        # The group reports no change if only the voter leaves, although it may have supported another node since.
        if state is not None and (before is None or before.ring != state.ring):
            partition.base_term = max(current_term, self._requested_term)
            return self._repeat_all()
        return [effect for label in list(self._polls) for effect in self._decide(label)]

    def _unsettle(self) -> list[Effect]:
        self.partition.is_settled = False
        self._polls = {label: poll for label, poll in self._polls.items() if poll.change is not None}
        return [SetTimer(SETTLE_TIMER, _SETTLE_SECONDS), *self._repeat_all()]

    def settle(self) -> list[Effect]:
        """Record that the cluster membership has been unchanged long enough to count as stable.

        The CIB manager takes this into account when it decides whether enough nodes have stored a change to commit it.
        """
        partition = self.partition
        partition.is_settled = True
        if partition.is_quorate and not partition.has_write_quorum and partition.reachable == len(partition.members):
            partition.ran_alone = True
        if partition.is_complete:
            self._is_term_due = False
        needs_voter = partition.is_quorate and partition.needs_witness
        is_writing_alone = needs_voter and may_write_alone(self._get_cib(), partition.members)
        effects = self.term_reports.handle_writing_alone(is_writing_alone=is_writing_alone)
        if not needs_voter:
            return effects + self._end_changes()
        # Also without a departure: this node may have started alone, and its peer may be one idle increment ahead.
        self._is_term_due = True
        return effects + self.record_change() if is_writing_alone else effects

    def outrank_departed(self, cib: etree._Element) -> list[Effect]:
        """Start an increment of `admin_epoch` if one is due because a node has left the cluster.

        The higher version keeps that node's CIB from replacing this one when the node returns. Only the primary CIB
        manager starts an increment.
        """
        partition = self.partition
        is_allowed = partition.has_authority and (partition.has_write_quorum or self._may_lead_alone)
        is_running = any(poll.change is None for poll in self._polls.values())
        # Reinstalled nodes can form a majority. Their empty CIB must not replace the only real one.
        is_empty = cib.find("configuration/resources/*") is None and cib.find("status/tickets/*") is None
        # A node that has lost its CIB has term 0, so the voter must require a higher one.
        is_due = self._is_term_due or (partition.has_witness and CibVersion.of(cib).admin_epoch == 0)
        if is_due and partition.is_settled and is_allowed and not is_running and not is_empty:
            return self._ask(_Poll(None))
        return []

    # -- changes ---------------------------------------------------------------------------------------------

    def hold(self, change: HeldChange) -> list[Effect]:
        """Withhold a client's reply while the cluster members are asked to confirm that they stored its CIB change."""
        return self._set_changing(is_changing=True) + self._ask(_Poll(change))

    def record_change(self) -> list[Effect]:
        """Have the voter exclude the nodes that miss a change, even if no client waits for its commit."""
        partition = self.partition
        if partition.has_majority or partition.is_changing:
            return []
        self._is_term_due |= partition.needs_witness
        return self._set_changing(is_changing=True)

    def _end_changes(self) -> list[Effect]:
        is_waiting = any(poll.change is not None for poll in self._polls.values())
        return self._set_changing(is_changing=False) if self.partition.has_majority and not is_waiting else []

    def _set_changing(self, *, is_changing: bool) -> list[Effect]:
        self.partition.is_changing = is_changing
        return self.term_reports.handle_changing(is_changing=is_changing)

    def recheck(self, cib: etree._Element) -> list[Effect]:
        """Fail the unacknowledged client changes that were lost when a peer's CIB replaced the local one."""
        effects: list[Effect] = []
        for label, poll in list(self._polls.items()):
            if poll.change is None:
                continue
            if poll.change.patch is None or not _is_in_effect(poll.change.patch, cib):
                effects += self._finish(label, Rc.OLD_DATA, "")
        return effects + self._repeat_all()

    def receive(self, sender: str, label: str, receipt: receipts.Receipt) -> list[Effect]:
        """Record a member's report of which CIB it has stored."""
        if label not in self._polls or sender not in self.partition.members:
            return []
        self._polls[label].answers[sender] = receipt
        return self._decide(label)

    def tick(self) -> list[Effect]:
        """Check on the CIB changes that await peers' confirmation of replication, and fail the overdue ones.

        If the peers have reported different CIBs, they are asked again. A silent node stops the ring for the token and
        consensus timeouts, which can exceed any timeout here. So time counts only after this node has received its own
        answer, and the query is repeated shortly before the timeout, in case the ring has stopped since.
        """
        effects: list[Effect] = []
        for label, poll in list(self._polls.items()):
            if self._node not in poll.answers:
                continue
            poll.age += _TICK_SECONDS
            is_ticket = poll.change is not None and not poll.change.needs_disk
            left = (TICKET_SECONDS if is_ticket else COMMIT_SECONDS) - poll.age
            if left <= 0:
                effects += self._finish(label, Rc.ETIMEDOUT, self._describe_missing(poll))
                continue
            effects += self._decide(label)
            if label not in self._polls:
                continue
            if _LAST_SECONDS - _TICK_SECONDS < left <= _LAST_SECONDS:
                effects += self._ask(self._polls.pop(label))
            elif len({(each.version, each.fingerprint) for each in poll.answers.values()}) > 1:
                effects += self._repeat_if_idle(label)
        self._is_ticking = bool(self._polls)
        return [*effects, SetTimer(TICK_TIMER, _TICK_SECONDS)] if self._is_ticking else effects

    def _repeat_if_idle(self, label: str) -> list[Effect]:
        own = self._polls[label].answers.get(self._node)
        return self._ask(self._polls.pop(label)) if own is not None and (own.is_stored or own.error) else []

    def _repeat_all(self) -> list[Effect]:
        return [effect for label in list(self._polls) for effect in self._ask(self._polls.pop(label))]

    def _ask(self, poll: _Poll) -> list[Effect]:
        self._count += 1
        label = f"{self._run}-{self._count}"
        self._polls[label] = _Poll(poll.change, poll.age)
        tickets = poll.change.tickets if poll.change is not None else ()
        effects: list[Effect] = [SendPeer(receipts.build_request(label, tickets), None)]
        if not self._is_ticking:
            self._is_ticking = True
            effects.append(SetTimer(TICK_TIMER, _TICK_SECONDS))
        return effects

    def _decide(self, label: str) -> list[Effect]:
        poll = self._polls[label]
        if (own := poll.answers.get(self._node)) is None:
            return []
        tally, waits_for_all = WriteQuorum(self.partition, own, poll.answers), poll.age < _GRACE_SECONDS
        step = 1
        if (change := poll.change) is not None:
            verdict = tally.judge_change(
                change.term, needs_disk=change.needs_disk, has_tickets=bool(change.tickets), waits_for_all=waits_for_all
            )
            if change.patch is None:
                verdict = self._judge_wait(tally, verdict, waits_for_all=waits_for_all)
                if verdict in (Verdict.COMMITTED, Verdict.RAISE_TERM) and tally.survivor_step > 0:
                    verdict, step = Verdict.RAISE_TERM, tally.survivor_step
        elif waits_for_all and len(poll.answers) < len(self.partition.members):
            verdict = Verdict.WAIT
        else:
            verdict = tally.judge_departure(self.term_reports.claimed_term)
        match verdict:
            case Verdict.RAISE_TERM:
                # Pacemaker nodes ignore the fingerprint, and equal copies must all apply the request or all refuse it.
                increment = admin_epoch.build_increment(
                    own.version, "" if tally.from_pacemaker else own.fingerprint, step
                )
                self._requested_term = own.version.admin_epoch + step
                if not tally.from_pacemaker:
                    increment.set(admin_epoch.ALLOWED_BY, label)
                return [SendPeer(increment, None), *self._ask(self._polls.pop(label))]
            case Verdict.COMMITTED:
                return self._finish(label, Rc.OK, "")
            case Verdict.PROVISIONAL if self.partition.is_quorate:
                return self._finish(label, Rc.OK, "the CIB manager is not running on a majority of the nodes")
            case Verdict.PROVISIONAL:
                return self._finish(label, Rc.OK, "this partition has no quorum")
            case Verdict.NOT_STORED:
                return self._finish(label, Rc.CIB_SAVE, self._describe_missing(poll))
        return []

    def _judge_wait(self, tally: WriteQuorum, verdict: Verdict, *, waits_for_all: bool) -> Verdict:
        """Adapt the verdict on a change to a client that waits for the commit of the whole CIB.

        Such a client is about to let a replica write, so it needs more than a user's commit: two nodes that are cut
        apart both have quorum, but only one survives.
        """
        partition, cib = self.partition, self._get_cib()
        if not partition.is_quorate:
            return Verdict.COMMITTED if verdict is Verdict.PROVISIONAL and _ignores_quorum(cib) else verdict
        if not partition.has_write_quorum and _list_unfenced(cib, partition.members):
            return Verdict.WAIT
        if verdict is Verdict.PROVISIONAL:  # all other nodes are down, although their membership daemons may run
            return Verdict.COMMITTED
        # One failed disk of two must not stop the service. The node cannot start again without meeting its peer.
        is_shared = partition.configured == len(tally.matching) == 2 and not partition.has_witness and tally.stored > 0
        return Verdict.COMMITTED if is_shared and (verdict is Verdict.NOT_STORED or not waits_for_all) else verdict

    def _finish(self, label: str, rc: int, caveat: str) -> list[Effect]:
        change = self._polls.pop(label).change
        if change is None:
            self._is_term_due = rc != Rc.OK
            return [SetTimer(SETTLE_TIMER, _SETTLE_SECONDS)] if self._is_term_due else []
        if change.patch is None and caveat:
            rc = rc or Rc.NO_QUORUM
        if change.needs_disk or rc == Rc.OLD_DATA:  # a disk must not make a site's failover fail
            change.reply.set("cib_rc", str(int(rc)))
        if caveat:
            change.reply.set(messages.CAVEAT, caveat)
        return self._release(change) + self._end_changes()

    def _describe_missing(self, poll: _Poll) -> str:
        own = poll.answers.get(self._node)
        problems = ((name, _describe_problem(poll.answers.get(name), own)) for name in sorted(self.partition.members))
        described = "; ".join(f"{name}: {text}" for name, text in problems if text)
        witness = self.partition.witness
        if not described and witness is not None and self.partition.has_witness and not self.partition.has_majority:
            return f"the voter: {witness.error or 'has not stored the term'}"
        return described or "the nodes are still joining"


def _describe_problem(receipt: receipts.Receipt | None, own: receipts.Receipt | None) -> str:
    if receipt is None:
        return "no answer"
    if receipt.is_pacemaker or receipt.error:
        return receipt.error
    if own is not None and receipt.fingerprint != own.fingerprint:
        return "has a different CIB"
    return "" if receipt.is_stored else "still writing"


def _list_unfenced(cib: etree._Element, members: Collection[str]) -> list[str]:
    """Return the cluster nodes outside `members` that may be running resources, unless fencing is disabled."""
    states = (state for state in cib.iterfind("status/node_state[@expected]") if state.get("remote_node") is None)
    lost = [
        state.get("uname", "") for state in states if state.get("uname") not in members and not is_safely_down(state)
    ]
    return lost if lost and is_fencing_enabled(CibQuery(cib)) else []


def _ignores_quorum(cib: etree._Element) -> bool:
    """Return whether the user lets a partition without quorum promote replicas."""
    return CibQuery(cib).option("no-quorum-policy").lower() == "ignore"


def _is_in_effect(patch: etree._Element, cib: etree._Element) -> bool:
    """Whether `cib` has all changes that the patchset made to the configuration and the tickets."""
    return all(
        _has_change(cib, change)
        for change in patch.iterchildren("change")
        if change.get("path", "").startswith("/cib/configuration") or _is_ticket_change(change)
    )


def _is_ticket_change(change: etree._Element) -> bool:
    return change.get("path", "").startswith(_TICKETS) or change.find("tickets") is not None


def _has_change(cib: etree._Element, change: etree._Element) -> bool:
    target = next(iter(matches_of(cib, change.get("path", ""))), None)
    operation = change.get("operation")
    if target is None or operation == "delete":
        return target is None and operation == "delete"
    if operation == "create":
        return _has_children(target, change)
    if operation == "move":
        return str(len(list(target.itersiblings(preceding=True)))) == change.get("position")
    return all(target.get(each.get("name", "")) == each.get("value") for each in change.iterfind("change-list/*"))


def _has_children(parent: etree._Element, wanted: etree._Element) -> bool:
    for child in wanted.iterchildren(etree.Element):
        found = find_matching_child(parent, child)
        if found is None or not set(child.items()) <= set(found.items()) or not _has_children(found, child):
            return False
    return True
