"""The local copy of the CIB, and this node's place among the CIB managers. No I/O."""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.digest import digest_v2
from hashell.model.cib.document import copy_tree
from hashell.stack.cib.peer_versions import PeerVersions


class LocalCib:
    """The state that all parts of the CIB manager read.

    If the CIB is unusable, `status` is a nonzero error code with which requests are answered.
    """

    def __init__(self, node: str, document: etree._Element, status: int) -> None:
        self.node = node
        self.document = document
        self.status = status
        self.primary = False
        self.stopping = False
        self.members: list[str] = []
        self.peer_versions = PeerVersions()
        self._digest_of: etree._Element | None = None
        self._digest = ""

    def activate(self, document: etree._Element) -> None:
        """Make `document` the local CIB. It may be the present one, changed in place."""
        self.document, self._digest_of = document, None

    def digest(self) -> str:
        """Return the version 2 digest of the current document, cached until it changes."""
        if self._digest_of is not self.document:
            self._digest_of, self._digest = self.document, digest_v2(self.document)
        return self._digest

    def snapshot(self) -> etree._Element:
        """Return a copy of the CIB that the caller may modify."""
        return copy_tree(self.document)

    def is_us(self, name: str) -> bool:
        return name.lower() == self.node.lower()

    def check_invariants(self) -> None:
        assert self.document.tag == "cib" and self.document.getparent() is None
        assert all(self.document.get(name, "0").isdigit() for name in ("admin_epoch", "epoch", "num_updates"))
        assert self._digest_of is not self.document or self._digest == digest_v2(self.document)
