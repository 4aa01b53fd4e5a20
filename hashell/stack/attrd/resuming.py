"""What the CIB has of an attribute manager's former life. Pure.

One that is started again alone takes over the values of its node. Its peers forget them when it dies, and without them
a rule on a ping attribute moves a service that is well. The original loses them. What was private, and dampening, is
lost here, too. What the former one had sent last may reach the CIB later than that, the more so while the ring waits
for a lost node. So the new one looks a second time, when it has been among its peers for a moment, and when its CIB is
replaced soon after: that may have lacked a change since a join, until the primary compared the copies. What comes
later is from somebody's old copy.

One that starts with its node deletes them, but perhaps only from a CIB that the cluster's is going to replace. The DC
deletes them there when the node is lost, unless it is lost itself just then. So what is still there when the node joins
is deleted once more: an old promotion score would have a replica promoted that has missed everything since.
"""

from __future__ import annotations

from collections.abc import Iterable

from lxml import etree

from hashell.model.xmltext import literal
from hashell.stack.attrd.attributes import INSTANCE, UTILIZATION, Attribute, AttributeTable

#: How often a manager asks for the values of its node, and the seconds in between. A node that has joined always has
#: some, but a CIB manager that was started anew just now has them only when it has heard its peers.
TRIES, PAUSE = 20, 0.1
SECOND_LOOK, LAST_LOOK = 2.0, 60.0  #: seconds after it has joined


def values_path(host: str) -> str:
    """The XPath of all that the CIB has of a node's transient attributes."""
    return f"//node_state[@uname='{host}']/transient_attributes"


def leftovers_path(host: str, names: Iterable[str]) -> str:
    """The XPath of a node's values that have none of these names."""
    spared = literal("|".join(("", *names, "")))  # thousands of predicates are more than an XPath can have
    return f"{values_path(host)}/*/nvpair[not(contains({spared}, concat('|', @name, '|')))]"


def take_over(table: AttributeTable, host: str, node_id: str, found: etree._Element) -> list[Attribute]:
    """Put the values of the node, as `values_path` finds them, into the table, unless that knows better.

    Returns the attributes that got one.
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
                attribute = table.make(pair.get("name", ""), source)
                if attribute.value(host) is None:
                    value = attribute.entry(host)
                    value.text, value.node_id = pair.get("value"), node_id
                    taken.append(attribute)
    return taken


def has_deleted(table: AttributeTable, host: str, found: etree._Element) -> bool:
    """Whether one of those values is unset in the table: to delete what no manager knew was no change to write."""
    attributes = (table.get(pair.get("name", "")) for pair in found.iter("nvpair"))
    return any(each is not None and each.dampening <= 0 and each.text(host) is None for each in attributes)
