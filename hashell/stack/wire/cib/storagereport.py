"""A CIB manager's report on its disk. Pacemaker and older hashell releases answer the query with "not found"."""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

TAG = "storage-report"
#: The XPath of the `cib_query` that asks for the report.
XPATH = f"/{TAG}"


@dataclass(frozen=True, slots=True)
class StorageReport:
    """Whether a node can store its CIB, and which of its configurations lost a merge."""

    node: str
    error: str = ""  #: why the last write failed; "" if it succeeded
    discarded: tuple[str, ...] = ()  #: paths on that node; a file is reported until it is removed
    is_quorate: bool = True  #: known even before a DC has written `have-quorum`

    def to_xml(self) -> etree._Element:
        element = etree.Element(TAG, node=self.node, error=self.error, quorate=str(int(self.is_quorate)))
        for path in self.discarded:
            etree.SubElement(element, "discarded", path=path)
        return element

    @classmethod
    def from_xml(cls, element: etree._Element) -> StorageReport:
        paths = tuple(each.get("path", "") for each in element.iterchildren("discarded"))
        return cls(element.get("node", ""), element.get("error", ""), paths, element.get("quorate") != "0")
