"""Prevention of a second promotion while a cloned group is promoted on a node in maintenance.

Pacemaker's scheduler counts a promoted primitive there, but not a group, and so promotes another instance. hashell's
scheduler matches Pacemaker's for the same input, so an option in the input enables the correction. See
docs/reference/daemons.md 3.9.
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
    """Make the scheduler count groups promoted on nodes in maintenance, to prevent a second promotion.

    This sets an option in the scheduler's input, if that may contain such a group.
    """
    for options in cib.iterfind("configuration/crm_config") if _MAY_REST(cib) else ():
        block = etree.SubElement(options, "cluster_property_set", id=COUNT_RESTING)
        etree.SubElement(block, "nvpair", id=f"{COUNT_RESTING}-value", name=COUNT_RESTING, value="true")
