"""Having the scheduler stop a resource, by the copy of the CIB that it is given. The cluster's own stays as it is."""

from __future__ import annotations

from lxml import etree


def have_stopped(element: etree._Element) -> None:
    """Whatever is configured, the role that is wanted of this resource is Stopped."""
    for pair in element.iterfind("meta_attributes/nvpair[@name='target-role']"):
        pair.set("value", "Stopped")
    word = f"{element.get('id')}-stopped"
    meta = etree.Element("meta_attributes", id=word, score="INFINITY")  # outranks templates and referenced sets
    etree.SubElement(meta, "nvpair", id=f"{word}-role", name="target-role", value="Stopped")
    others = element.findall("meta_attributes")
    element.insert(element.index(others[-1]) + 1 if others else 0, meta)
