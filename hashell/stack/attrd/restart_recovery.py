"""Recovers or deletes the node attributes that a previous attribute manager left in the CIB. No I/O.

If only the daemon restarts, it recovers its node's values from the CIB, because the peers dropped them when it died.
Without them, a rule on a ping attribute would move a healthy resource, as happens in Pacemaker. Values that the CIB
lacks come from the daemon's snapshot. Private attributes and dampening settings cannot be recovered.

A CIB manager that restarted too lacks the values until it has synchronized, which can take any time. The daemon serves
meanwhile, and rereads the CIB until it finds the node's `#feature-set`. The controller sets that attribute at each
join, so only a synchronized CIB has it.

The previous daemon's last updates may reach the CIB late, especially during a membership change. The CIB is therefore
read once more shortly after the recovery. It is also read again if a peer's CIB replaces it soon afterwards, because
the local copy may have missed an update. Values that appear any later are considered stale.

If the whole node restarts, its old values are deleted instead, because an old promotion score could promote an outdated
replica. They are deleted a second time when the node joins, since the cluster's CIB may replace the local one and bring
them back. That can happen if the DC, which normally deletes a lost node's values, was lost at the same time.
"""

from __future__ import annotations

from collections.abc import Iterable

from lxml import etree

from hashell.model.text.xml_format import xpath_literal
from hashell.stack.attrd.attributes import INSTANCE, UTILIZATION, Attribute, AttributeTable
from hashell.stack.wire.attrd.messages import FEATURE_SET_ATTRIBUTE

# Seconds until the CIB is read again while the values are missing. The pause doubles up to SECOND_LOOK.
FIRST_PAUSE = 0.125
SECOND_LOOK, LAST_LOOK = 2.0, 60.0  #: seconds after the recovery or the group join, whichever is later


def values_path(host: str, node_id: str) -> str:
    """Return the XPath of a node's transient attributes.

    Until the node first joins a DC, its `<node_state>` comes from the attribute writer and has an id but no name.
    """
    name, ident = xpath_literal(host), xpath_literal(node_id)
    return f"//node_state[@uname={name} or (not(@uname) and @id={ident})]/transient_attributes"


def leftovers_path(host: str, node_id: str, names: Iterable[str]) -> str:
    """Return an XPath that selects a node's transient attributes in the CIB, except the named ones."""
    spared = xpath_literal("|".join(("", *names, "")))  # thousands of predicates are more than an XPath can have
    return f"{values_path(host, node_id)}/*/nvpair[not(contains({spared}, concat('|', @name, '|')))]"


def recover_values(table: AttributeTable, host: str, node_id: str, found: etree._Element) -> list[Attribute]:
    """Load a node's attribute values from the CIB into memory, and return the affected attributes.

    Values already in memory are kept. The table becomes complete if `found` comes from a synchronized CIB.
    """
    table.complete |= found.find(f".//nvpair[@name='{FEATURE_SET_ATTRIBUTE}']") is not None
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

    This happens if a client deletes an attribute before the restarted attribute manager has recovered its value. The
    deletion then changes nothing in memory, so it is not written to the CIB.
    """
    attributes = (table.get(pair.get("name", "")) for pair in found.iter("nvpair"))
    return any(each is not None and each.dampening <= 0 and each.text(host) is None for each in attributes)
