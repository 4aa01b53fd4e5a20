"""A `Cluster` backed by a CIB file, which is versioned like a live CIB and written atomically."""

from __future__ import annotations

import copy
import time
from collections.abc import Mapping

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.client.diagnostics import Conflict, NotAllowed, UnreadableCib, UnwritableCib
from hashell.client.sources import FileSource
from hashell.client.tickets import put_ticket
from hashell.model.cib.version import CibVersion
from hashell.model.diagnostics import HashellError
from hashell.model.text.input_limits import MAX_XML_BYTES
from hashell.model.text.xml_format import compact, decompress_cib, parse_document, pretty
from hashell.system.limited_reads import read_file


class CibFile(Cluster):
    """A CIB in a file. It is read again for each use, because other programs may change it at any time."""

    def __init__(self, source: FileSource, user: str = "") -> None:
        super().__init__(source)
        self.path = source.path
        self.keeps_inode = False  #: whether changes must reach a process that holds the file open
        self._user = user  # whose ACLs apply to changes
        # The file's signature and the CIB that `open` read, until the first caller takes it.
        self._opened: tuple[tuple[int, ...], etree._Element] | None = None
        self._given: tuple[tuple[int, ...], etree._Element] | None = None  # signature and CIB last returned
        self._is_compressed = False

    @classmethod
    async def open(cls, source: FileSource, user: str = "") -> CibFile:
        """Check that the file is a readable CIB. Raises HashellError with UnreadableCib."""
        cluster = cls(source, user)
        state = cluster._state()
        cluster._opened = (state, cluster.read())
        return cluster

    def _state(self) -> tuple[int, ...]:
        """Return the file's signature (inode, size, mtime) for detecting changes, or () if it is missing."""
        try:
            found = self.path.stat()
        except OSError:
            return ()
        return found.st_ino, found.st_size, found.st_mtime_ns

    def read(self) -> etree._Element:
        """Read and parse the CIB file, which may be compressed like a scheduler input."""
        try:
            data = read_file(self.path, MAX_XML_BYTES)
            root = parse_document(expanded := decompress_cib(data))
            self._is_compressed = expanded is not data
        except OSError as error:
            raise HashellError(UnreadableCib(path=str(self.path), reason=error.strerror or str(error))) from None
        except (etree.XMLSyntaxError, ValueError) as error:
            raise HashellError(UnreadableCib(path=str(self.path), reason=str(error))) from None
        if root.tag != "cib":
            raise HashellError(UnreadableCib(path=str(self.path), reason=f"its root is <{root.tag}>, not <cib>"))
        return root

    async def cib(self) -> etree._Element:
        opened, self._opened = self._opened, None
        state = self._state()
        found = opened[1] if opened is not None and opened[0] and opened[0] == state else self.read()
        self._given = state, found
        return found

    def is_newest(self, cib: etree._Element) -> bool:
        return self._given is not None and self._given[1] is cib and self._given[0] == self._state()

    async def _commit(self, old: etree._Element, new: etree._Element) -> None:
        current = self.read()
        expected, found = CibVersion.of(old), CibVersion.of(current)
        if expected != found:
            raise HashellError(Conflict(expected=str(expected), found=str(found)))
        if compact(old) != compact(new):
            self._store(current, new)

    async def set_ticket(self, ticket: str, values: Mapping[str, str] | None) -> None:
        root = self.read()
        put_ticket(root, ticket, values)
        self._store(self.read(), root)
        self.change_count += 1

    def _store(self, current: etree._Element, new: etree._Element) -> None:
        """Write the next version of the CIB. Raises HashellError with NotAllowed if the user's ACLs forbid it."""
        if self._user:
            from hashell.model.cib.document import Rc
            from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform
            from hashell.stack.wire.pacemaker.unix_accounts import unix_groups

            request = CibRequest(op="cib_replace", data=copy.deepcopy(new), user=self._user)
            if perform(current, request, RequestContext(groups=unix_groups)).rc == Rc.EACCES:
                raise HashellError(NotAllowed(what="the change", user=self._user))
        self._write(_bump_version(current, new))

    def _write(self, root: etree._Element) -> None:
        import bz2

        from hashell.system.atomicfile import write_atomically, write_keeping_inode

        write = write_keeping_inode if self.keeps_inode else write_atomically
        try:
            write(self.path, bz2.compress(pretty(root).encode()) if self._is_compressed else pretty(root))
        except OSError as error:
            raise HashellError(UnwritableCib(path=str(self.path), reason=error.strerror or str(error))) from None


def _bump_version(old: etree._Element, new: etree._Element) -> etree._Element:
    """Return a copy of `new` with its version incremented as in a live CIB (docs/protocols/daemons.md 2.4)."""
    from hashell.model.cib.merge import are_elements_equal

    result = copy.deepcopy(new)
    before = CibVersion.of(old)
    result.set("admin_epoch", str(max(before.admin_epoch, CibVersion.of(result).admin_epoch)))
    if not are_elements_equal(old.find("configuration"), new.find("configuration")):
        result.set("epoch", str(before.epoch + 1))
        result.set("num_updates", "0")
        result.set("cib-last-written", time.ctime())
    else:
        result.set("epoch", str(before.epoch))
        result.set("num_updates", str(before.num_updates + 1))
    return result
