"""A CIB manager's report of failed or stalled disk writes and discarded configurations.

Pacemaker answers the query for it with "not found".
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

TAG = "storage-report"
#: The XPath of the `cib_query` that asks for the report.
XPATH = f"/{TAG}"


@dataclass(frozen=True, slots=True)
class StorageReport:
    """A node's last CIB write error, and the files of configurations it discarded in favour of a peer's."""

    node: str
    error: str = ""  #: why the last write failed; "" if it succeeded
    discarded: tuple[str, ...] = ()  #: paths on that node; a file is reported until it is removed
    is_quorate: bool = True  #: known even before a DC has written `have-quorum`
    stalled_seconds: int = 0  #: the age of an overdue write, or 0; not an error, because the write may still succeed

    @property
    def has_write_problem(self) -> bool:
        """Whether a failed or stalled write leaves recent changes only in the node's memory."""
        return bool(self.error or self.stalled_seconds)

    def to_xml(self) -> etree._Element:
        element = etree.Element(TAG, node=self.node, error=self.error, quorate=str(int(self.is_quorate)))
        if self.stalled_seconds:
            element.set("stalled", str(self.stalled_seconds))
        for path in self.discarded:
            etree.SubElement(element, "discarded", path=path)
        return element

    @classmethod
    def from_xml(cls, element: etree._Element) -> StorageReport:
        paths = tuple(each.get("path", "") for each in element.iterchildren("discarded"))
        stalled = element.get("stalled", "")
        seconds = int(stalled) if stalled.isdecimal() else 0
        return cls(element.get("node", ""), element.get("error", ""), paths, element.get("quorate") != "0", seconds)
