"""Shrinking a stopped embedded cluster by deleting nodes from its saved CIB.

Otherwise startup fencing would wait for nodes that no longer exist and cannot be fenced.
"""

from __future__ import annotations

from collections.abc import Iterable

from lxml import etree

from hashell.model.cib.version import CibVersion
from hashell.settings import NodeSettings
from hashell.stack.cib.storage import CibDirectory, CibNotWritten, CibStorage, ReadOnlyCibDirectory


def forget_nodes(gone: Iterable[NodeSettings], left: Iterable[NodeSettings]) -> list[CibNotWritten]:
    """Delete removed nodes from the newest saved CIB, save it on the remaining nodes, and return any failures.

    The newest CIB may be that of a removed node, if it ran last.
    """
    gone, left = list(gone), list(left)
    found = [cib for settings in (*left, *gone) if (cib := _read(settings)) is not None]
    if not found:
        return []
    newest = max(found, key=CibVersion.of)
    names = {settings.name for settings in gone}
    for node in newest.findall("configuration/nodes/node"):
        if node.get("uname") in names:
            node.getparent().remove(node)  # type: ignore[union-attr]
    # Supersede every existing copy, so that a node added back later cannot restore old configuration.
    newest.set("epoch", str(CibVersion.of(newest).epoch + 1))
    return [note for settings in left for note in _storage(settings).save(newest) if isinstance(note, CibNotWritten)]


def _read(settings: NodeSettings) -> etree._Element | None:
    """Return the CIB that the node would start with, or None."""
    if not settings.cib_dir.is_dir():
        return None
    where = str(settings.cib_dir)
    return CibStorage(ReadOnlyCibDirectory(settings.cib_dir), where).load().document


def _storage(settings: NodeSettings) -> CibStorage:
    return CibStorage(CibDirectory(settings.cib_dir), str(settings.cib_dir))
