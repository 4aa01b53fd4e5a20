"""Prevention of a second promotion while a cloned group is promoted on a node in maintenance.

Pacemaker's scheduler overlooks a promoted group on such a node, although it does count a promoted primitive. It
therefore promotes another instance of the group. By default hashell's scheduler does the same, because it must give
Pacemaker's result for the same input. This module adds an option to the input that makes the scheduler count the group.
See docs/protocols/daemons.md 3.9.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.options.cluster import COUNT_RESTING

if TYPE_CHECKING:
    from lxml.etree import _Element

#: A remote node is in maintenance, too, while its connection is not managed.
_MAY_REST = etree.XPath("configuration/resources/*/group and .//nvpair[@name='maintenance' or @name='is-managed']")


def count_promoted_in_maintenance(cib: _Element) -> None:
    """Keep the scheduler from promoting a cloned group that is already promoted on a node in maintenance.

    This adds an internal cluster option to the scheduler's copy of the CIB, which makes such an instance count towards
    `promoted-max`. A CIB in which the situation cannot arise is left unchanged.
    """
    for options in cib.iterfind("configuration/crm_config") if _MAY_REST(cib) else ():
        block = etree.SubElement(options, "cluster_property_set", id=COUNT_RESTING)
        etree.SubElement(block, "nvpair", id=f"{COUNT_RESTING}-value", name=COUNT_RESTING, value="true")
