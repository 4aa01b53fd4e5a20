"""The disk that holds a simulated node's CIB. It can be slow, full, broken or hung, and survives a power loss."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from lxml import etree

from hashell.stack.cib.ticket_records import TicketRecords

FULL, BROKEN = "No space left on device", "Input/output error"
_USUAL_SECONDS = 0.005


@dataclass
class Disk:
    document: etree._Element | None = None
    is_provisional: bool = False
    revocations: TicketRecords | None = None
    #: In the run directory, with the supervisor under which they were saved.
    tickets: tuple[object, TicketRecords | None] = (None, None)
    unwritten: etree._Element | None = None  #: in the run directory, which only a restarted CIB manager reads
    witness_term: int | None = None  #: on a voter
    discarded: list[etree._Element] = field(default_factory=list)
    seconds: float = _USUAL_SECONDS  #: duration of one write
    error: str = ""  #: why writes fail
    blocked: list[Callable[[], None]] | None = None  #: while it hangs, the writes that wait

    def complete(self, write: Callable[[], None]) -> None:
        """Complete a write now, or when the disk no longer hangs."""
        write() if self.blocked is None else self.blocked.append(write)

    def resume(self) -> None:
        blocked, self.blocked = self.blocked or [], None
        for write in blocked:
            write()

    def repair(self) -> None:
        self.seconds, self.error = _USUAL_SECONDS, ""
        self.resume()
