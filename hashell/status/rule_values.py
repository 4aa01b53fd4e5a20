"""The node attributes that a location rule tests: their values, and the resources that set them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from hashell.model.query.agent import read_agent
from hashell.model.secrets import redact_value
from hashell.model.values.rules import resolve
from hashell.stack.pengine import parameters

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine import Node, Resource, WorkingSet

#: Agents that publish a node's connectivity, with the default name of their attribute.
CONNECTIVITY_AGENTS = {"ping": "pingd", "pingd": "pingd", "ethmonitor": "ethmonitor-{}"}
#: The parameters by which agents commonly let the user name their attribute.
_NAMING_PARAMETERS = ("name", "attribute", "attr_name", "attribute_name")


def list_tests(rule: _Element) -> Iterator[tuple[str, str | None]]:
    """Yield (attribute, compared value) for each test of a node attribute, except those that name a node."""
    for expression in (each for part in rule.iter("rule") for each in _resolve(part).iterchildren("expression")):
        if (name := expression.get("attribute", "#uname")) not in ("#uname", "#id"):
            yield name, expression.get("value") if expression.get("value-source", "literal") == "literal" else None
    if name := rule.get("score-attribute", ""):
        yield name, None


def _resolve(rule: _Element) -> _Element:
    found = resolve(rule)
    return rule if found is None else found


def find_setter(ws: WorkingSet, attribute: str) -> Resource | None:
    """Return the resource whose agent sets a node attribute, as far as the configuration shows it."""
    for leaf in (leaf for top in ws.resources for leaf in top.leaves() if not leaf.removed):
        given, name = parameters(ws, leaf, None), leaf.xml_id()
        default = CONNECTIVITY_AGENTS.get(read_agent(leaf.xml).type, "").format(given.get("interface", ""))
        named = [given[key] for key in _NAMING_PARAMETERS if key in given] or [default]
        if attribute in (*named, f"master-{name}", f"opa-{name}", f"{name}-status", f"{name}-data-status"):
            return leaf
    return None


def describe_value(ws: WorkingSet, name: str, nodes: Sequence[Node]) -> str:
    """Describe an attribute's values, as in "pingd is 0 on n1 n2, set by gateway, which checks 192.0.2.1"."""
    by_value: dict[str, list[str]] = {}
    for node in nodes:
        value = redact_value(name, node.attrs[name]) if name in node.attrs else "not set"
        by_value.setdefault(value or "empty", []).append(node.name)
    values = " and ".join(f"{value} on {' '.join(names)}" for value, names in by_value.items())
    if (setter := find_setter(ws, name)) is None:
        return f"{name} is {values}"
    if "not set" in by_value:
        return f"{name} is {values} ({setter.xml_id()} sets it)"
    given = parameters(ws, setter, nodes[0] if nodes else None)
    target = given.get("host_list") or given.get("interface")
    return f"{name} is {values}, set by {setter.xml_id()}" + (f", which checks {target}" if target else "")
