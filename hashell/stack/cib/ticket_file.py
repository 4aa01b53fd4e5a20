"""The ticket records in the run directory, which let a restarted CIB manager keep its tickets.

They are valid only under the supervisor that was running when they were saved. While a node's cluster services are
stopped, another site can take a ticket over without that node's knowledge.
"""

from __future__ import annotations

import contextlib
import logging
from pathlib import Path

from lxml import etree

from hashell.atomicfile import write_atomically
from hashell.model.text.xml_format import parse
from hashell.stack.cib.ticket_records import TicketRecords

log = logging.getLogger("cib")


class TicketFile:
    def __init__(self, path: Path, supervisor_id: str) -> None:
        self._path = path
        self._supervisor_id = supervisor_id

    def load(self) -> TicketRecords | None:
        """Return the records that were saved since the cluster services started, or None."""
        try:
            saved = parse(self._path.read_bytes())
        except (OSError, etree.XMLSyntaxError):
            return None
        is_current = bool(self._supervisor_id) and saved.get("supervisor") == self._supervisor_id
        return TicketRecords.from_xml(saved) if is_current else None

    def save(self, records: TicketRecords) -> None:
        saved = records.to_xml()
        saved.set("supervisor", self._supervisor_id)
        try:
            write_atomically(self._path, etree.tostring(saved), mode=0o600, durable=False)
        except OSError as error:
            log.debug("cannot save the tickets in %s: %s", self._path, error)
            with contextlib.suppress(OSError):
                self._path.unlink()  # The old file may have a grant that is now revoked.
