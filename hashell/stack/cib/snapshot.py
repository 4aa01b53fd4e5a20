"""A copy of the configuration in the run directory, for as long as the disk has not stored it.

If one of two nodes has a full or hung disk, the other relies on its memory for a record about data. The copy lets that
record outlast a restart of the CIB manager. After a restart of the whole node, the node waits for its peer instead.
"""

from __future__ import annotations

import contextlib
import logging
from pathlib import Path

from lxml import etree

from hashell.model.cib.document import copy_without_status
from hashell.model.text.xml_format import parse
from hashell.stack.cib.storage import LoadedCib, prepare_loaded
from hashell.system.atomicfile import write_atomically

log = logging.getLogger("cib")


class Snapshot:
    """The file with an unwritten CIB and its marker."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self.exists = False

    def load(self) -> LoadedCib | None:
        """Return the saved CIB as if it had been loaded from disk, or None if there is none."""
        try:
            saved = parse(self._path.read_bytes())
        except (OSError, etree.XMLSyntaxError):
            return None
        self.exists = True
        loaded = LoadedCib(copy_without_status(saved[0]))
        loaded.document.set("num_updates", "0")
        prepare_loaded(loaded.document)
        loaded.is_provisional = saved.get("provisional") == "True"
        return loaded

    def save(self, document: etree._Element, *, is_provisional: bool) -> None:
        saved = etree.Element("unwritten")
        saved.set("provisional", str(is_provisional))
        saved.append(copy_without_status(document))
        try:
            write_atomically(self._path, etree.tostring(saved), mode=0o600, durable=False)
        except OSError as error:
            log.debug("cannot save the unwritten CIB in %s: %s", self._path, error)
            self.delete()  # The disk may come to hold a newer one.
        else:
            self.exists = True

    def delete(self) -> None:
        if self.exists:
            with contextlib.suppress(OSError):
                self._path.unlink()
            self.exists = False
