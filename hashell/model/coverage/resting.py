"""A cloned group that is promoted on a node in maintenance keeps its role, as a cloned primitive does.

The original's policy engine does not count it, and promotes another instance beside it. Ours equals it for the same
input, so the question has to ask for the better answer. See docs/reference/daemons.md 3.9.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.clusteroptions import COUNT_RESTING

if TYPE_CHECKING:
    from lxml.etree import _Element

#: A remote node is in maintenance, too, while its connection is not managed.
_MAY_REST = etree.XPath("configuration/resources/*/group and .//nvpair[@name='maintenance' or @name='is-managed']")


def count_resting(cib: _Element) -> None:
    """Have a copy of the CIB ask for that, if there may be such a group."""
    for options in cib.iterfind("configuration/crm_config") if _MAY_REST(cib) else ():
        block = etree.SubElement(options, "cluster_property_set", id=COUNT_RESTING)
        etree.SubElement(block, "nvpair", id=f"{COUNT_RESTING}-value", name=COUNT_RESTING, value="true")
