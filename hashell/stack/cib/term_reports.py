"""Reports this node's term to the membership daemon, which passes it on to the voter. No I/O."""

from __future__ import annotations

from collections.abc import Collection

from lxml import etree

from hashell.model.cib.version import CibVersion
from hashell.model.fencing_lease_policy.required_settings import has_unmanaged_setting
from hashell.model.operation.history import may_be_promoted
from hashell.model.query import CibQuery
from hashell.model.quorum.start_alone import list_replicated, read_mode
from hashell.model.quorum.survivor_record import Mode
from hashell.model.quorum.witness import ANY_TERM, WitnessState
from hashell.model.replica_list import find_current_nodes
from hashell.model.values.scalars import is_true
from hashell.model.workloads import profile_of
from hashell.stack.cib.effects import ReportTerm
from hashell.stack.effects import Effect


def may_write_alone(cib: etree._Element, members: Collection[str]) -> bool:
    """Return whether a replica in the partition of `members` may take writes without a further commit.

    A primary need not ask before it continues alone. A standby must be promoted first, which takes a commit only if its
    clone has a list of current replicas, and only if the cluster manages it.
    """
    query = CibQuery(cib)
    replicated = list(list_replicated(query))
    uses_drbd = any(pair.get("value", "").startswith("/dev/drbd") for pair in cib.iterfind("configuration//nvpair"))
    if uses_drbd and not any(profile_of(query.agent(each)).device for each in replicated):
        return True  # DRBD 9 needs no agent, because it promotes a device that is opened.
    names = {primitive.get("id", "") for primitive in replicated}
    if not names:
        return False
    if is_true(query.option("maintenance-mode")) or has_unmanaged_setting(cib):
        return True
    if any(find_current_nodes(cib, name) is None for name in names):
        return True
    states = cib.findall("status/node_state")
    states = [state for state in states if state.get("uname") in members or is_true(state.get("remote_node"))]
    histories = (history for state in states for history in state.iter("lrm_resource"))
    return any(history.get("id", "").partition(":")[0] in names and may_be_promoted(history) for history in histories)


class TermReports:
    """Tracks the terms on disk and in the run directory, and reports them whenever the membership daemon has others."""

    def __init__(self, loaded: etree._Element) -> None:
        self._stored_term = CibVersion.of(loaded).admin_epoch
        self._snapshot_term: int | None = None
        self._terms: dict[int, int] = {}  # of the unfinished writes, by serial number
        self._latest = loaded
        self._is_changing = False
        self._is_writing_alone = False
        self._highest_claim = 0  # the highest kept term that was reported as if it were stored
        self._witness: WitnessState | None = None
        self._reported: ReportTerm | None = None

    @property
    def kept_term(self) -> int:
        """The term with which a restarted CIB manager would continue."""
        return self._stored_term if self._snapshot_term is None else self._snapshot_term

    @property
    def claimed_term(self) -> int | None:
        """The term that counts as stored for a departure while a replica may write alone, or else None."""
        return self.kept_term if self._is_writing_alone else None

    def start_write(self, serial: int, document: etree._Element) -> None:
        self._terms[serial], self._latest = CibVersion.of(document).admin_epoch, document

    def finish_write(self, serial: int) -> list[Effect]:
        """Handle a successful write, which supersedes those with lower serial numbers."""
        self._stored_term = self._terms.get(serial, self._stored_term)
        self._terms = {number: term for number, term in self._terms.items() if number > serial}
        return self._report()

    def handle_snapshot(self, term: int | None) -> list[Effect]:
        """Handle the term of the unwritten CIB in the run directory, which is None if there is none."""
        self._snapshot_term = term
        return self._report()

    def handle_changing(self, *, is_changing: bool) -> list[Effect]:
        """Handle the start or end of a period in which the voter must require this node's term."""
        if is_changing == self._is_changing:
            return []
        self._is_changing = is_changing
        return self._report()

    def handle_writing_alone(self, *, is_writing_alone: bool) -> list[Effect]:
        """Handle the start or end of a period in which a replica here may take writes that the absent node misses.

        A failed disk does not stop those writes, so it must not keep the voter from excluding that node either.
        """
        if is_writing_alone == self._is_writing_alone:
            return []
        self._is_writing_alone = is_writing_alone
        return self._report()

    def handle_witness(self, witness: WitnessState | None) -> list[Effect]:
        """Handle the voter's state, which is None in a cluster without one."""
        self._witness = witness
        return self._report()

    def _report(self) -> list[Effect]:
        if self._witness is None:
            return []
        query = CibQuery(self._latest)
        is_waived = read_mode(query) is Mode.ANY_NODE and next(list_replicated(query), None) is None
        if self._is_writing_alone:  # It lasts, or the voter would lower its term as soon as the peer is a member.
            self._highest_claim = max(self._highest_claim, self.kept_term)
        # A voter that is new or lowers its term must not fall two terms behind a copy that is only in memory.
        previous_term = CibVersion.of(self._latest).admin_epoch - 1
        term = ANY_TERM if is_waived else max(self._stored_term, self._highest_claim, previous_term)
        report = ReportTerm(term, self.kept_term, self._is_changing)
        if report == self._reported and term == self._witness.own_term:
            return []
        self._reported = report
        return [report]
