"""Reports the term on this node's disk to the membership daemon, which passes it on to the voter. No I/O."""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.version import CibVersion
from hashell.model.query import CibQuery
from hashell.model.start_alone import list_replicated, read_mode
from hashell.model.survivor_record import Mode
from hashell.model.witness import ANY_TERM, WitnessState
from hashell.stack.cib.effects import ReportTerm
from hashell.stack.effects import Effect


class TermReports:
    """Tracks the term on disk, and reports it whenever the membership daemon has another."""

    def __init__(self, loaded: etree._Element) -> None:
        self._stored_term = CibVersion.of(loaded).admin_epoch
        self._terms: dict[int, int] = {}  # of the unfinished writes, by serial number
        self._latest = loaded
        self._witness: WitnessState | None = None

    def start_write(self, serial: int, document: etree._Element) -> None:
        self._terms[serial], self._latest = CibVersion.of(document).admin_epoch, document

    def finish_write(self, serial: int) -> list[Effect]:
        """Handle a successful write, which supersedes those with lower serial numbers."""
        self._stored_term = self._terms.get(serial, self._stored_term)
        self._terms = {number: term for number, term in self._terms.items() if number > serial}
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
        term = ANY_TERM if is_waived else self._stored_term
        return [] if term == self._witness.own_term else [ReportTerm(term)]
