"""Recovering or deleting the attributes that a previous attribute manager left in the CIB. Pure.

If only the daemon restarts, it recovers its node's values, which the peers dropped when it died. Otherwise a rule on a
ping attribute would move a healthy resource, as it does in Pacemaker. Private attributes and dampening are still lost.
The predecessor's last updates may reach the CIB late, especially during a membership change. So the CIB is read again
shortly after joining, and if it is replaced soon afterwards, as it may have lacked a change until the primary compared
digests. Values that appear later come from a stale copy.

If the whole node starts, the values are deleted, but possibly from a CIB that the cluster's will replace. The DC
deletes a lost node's values unless it is lost at the same time. They are therefore deleted again at the join, because
an old promotion score could promote an outdated replica.
"""

from __future__ import annotations

from collections.abc import Iterable

from lxml import etree

from hashell.model.text.xml_format import xpath_literal
from hashell.stack.attrd.attributes import INSTANCE, UTILIZATION, Attribute, AttributeTable

# Attempts to read this node's values, and the seconds between them. A joined node always has some, but a newly
# restarted CIB manager must first synchronize with its peers.
TRIES, PAUSE = 20, 0.1
SECOND_LOOK, LAST_LOOK = 2.0, 60.0  #: seconds after it has joined


def values_path(host: str) -> str:
    """Return the XPath of a node's transient attributes."""
    return f"//node_state[@uname='{host}']/transient_attributes"


def leftovers_path(host: str, names: Iterable[str]) -> str:
    """Return an XPath that selects a node's transient attributes in the CIB, except the named ones."""
    spared = xpath_literal("|".join(("", *names, "")))  # thousands of predicates are more than an XPath can have
    return f"{values_path(host)}/*/nvpair[not(contains({spared}, concat('|', @name, '|')))]"


def recover_values(table: AttributeTable, host: str, node_id: str, found: etree._Element) -> list[Attribute]:
    """Load a node's attribute values from the CIB into memory, and return the affected attributes.

    Values already in memory are kept.
    """
    table.complete = table.resumed = True
    taken = []
    for kind in (INSTANCE, UTILIZATION):
        for block in found.iter(kind):
            set_id = block.get("id", "")
            for pair in block.iterchildren("nvpair"):
                source = etree.Element("op", attr_set_type=kind)
                if set_id != f"status-{node_id}":
                    source.set("attr_set", set_id)
                attribute = table.get_or_create(pair.get("name", ""), source)
                if attribute.value(host) is None:
                    value = attribute.entry(host)
                    value.text, value.node_id = pair.get("value"), node_id
                    taken.append(attribute)
    return taken


def has_deleted(table: AttributeTable, host: str, found: etree._Element) -> bool:
    """Return whether the CIB still has a node attribute that is unset in the attribute manager.

    Deleting a value that no attribute manager knew does not count as a change, so it was never written.
    """
    attributes = (table.get(pair.get("name", "")) for pair in found.iter("nvpair"))
    return any(each is not None and each.dampening <= 0 and each.text(host) is None for each in attributes)
