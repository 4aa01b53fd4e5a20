"""Effects specific to the CIB manager: client notifications, disk writes and reports to the voter."""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.stack.cib.ticket_records import TicketRecords
from hashell.stack.effects import Effect


@dataclass(frozen=True, slots=True)
class NotifyClients(Effect):
    """Effect: send a CIB notification to each of the listed IPC clients, one after the other."""

    client_ids: tuple[str, ...]
    element: etree._Element


@dataclass(frozen=True, slots=True)
class WriteDisk(Effect):
    """A request to write a CIB's configuration to disk. It supersedes earlier requests still queued.

    The result goes to `CibCore.disk_written` with `serial`.
    """

    document: etree._Element
    serial: int = 0
    is_provisional: bool = False  #: it has changes that no majority of the nodes has seen
    revocations: TicketRecords | None = None


@dataclass(frozen=True, slots=True)
class SaveTickets(Effect):
    """A request to save the ticket records in the run directory, before any later effect."""

    records: TicketRecords


@dataclass(frozen=True, slots=True)
class KeepDiscarded(Effect):
    """A request to back up a configuration that a peer's CIB replaced, before the next disk write."""

    document: etree._Element


@dataclass(frozen=True, slots=True)
class ReportTerm(Effect):
    """A request to pass this node's term to the membership daemon. It supersedes earlier requests."""

    term: int  #: on disk
    kept_term: int  #: of the CIB with which a restarted CIB manager would continue, which the disk may lack
    is_changing: bool  #: the voter must require `term`, because it may mark more than a departure


@dataclass(frozen=True, slots=True)
class ReportCaughtUp(Effect):
    """A request to notify the membership daemon that the local CIB is at least as new as a peer's."""
