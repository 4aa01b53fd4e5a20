"""The location constraints of `move`, `ban` and `clear`, named as Pacemaker's crm_resource names them."""

from __future__ import annotations

import re
from collections.abc import Collection
from datetime import UTC, datetime

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.edit.meta_attributes import enclosing_clone
from hashell.grammar.editable_cib import Cib, object_error
from hashell.grammar.syntax_tree import RESOURCES, detach
from hashell.model.values.dates import add_units, from_epoch

_MADE = ("cli-prefer-", "cli-ban-", "cli-standby-")
_RESTART_BAN = "cli-ban-{}-on-{}-for-restart"
#: ISO 8601. As in Pacemaker, the T is optional where no M is ambiguous.
_DURATION = (
    r"P(?:(?P<years>\d+)Y)?(?:(?P<months>\d+)M)?(?:(?P<weeks>\d+)W)?(?:(?P<days>\d+)D)?"
    r"T?(?:(?P<hours>\d+)H)?(?:(?P<minutes>\d+)M)?(?:(?P<seconds>\d+)S)?"
)


def prefer(cib: Cib, name: str, node: str, lifetime: str = "", *, as_primary: bool = False) -> None:
    """Create the `cli-prefer-NAME` location constraint that moves a resource to a node.

    With `as_primary`, it applies only to the promoted role.
    """
    cib.resource(name)
    cib.node(node)
    remove_constraints(cib, (f"cli-prefer-{name}", f"cli-ban-{name}-on-{node}"))
    location = _constrain(cib, f"cli-prefer-{name}", name, node, lifetime, score="INFINITY")
    if as_primary:
        _limit_to_promoted(cib, location)
    cib.note(f"Move constraint created for {name} to {node}; `resource clear {name}` removes it")
    _note_whole_clone(cib, name)


def ban(cib: Cib, name: str, node: str, lifetime: str = "", *, as_primary: bool = False) -> None:
    """Create the `cli-ban-NAME-on-NODE` location constraint that keeps a resource off a node.

    With `as_primary`, it applies only to the promoted role.
    """
    cib.resource(name)
    cib.node(node)
    remove_constraints(cib, (f"cli-ban-{name}-on-{node}",))
    location = _constrain(cib, f"cli-ban-{name}-on-{node}", name, node, lifetime, score="-INFINITY")
    if as_primary:
        _limit_to_promoted(cib, location)
    end = f"for {lifetime.upper()}, or " if lifetime else ""
    cib.note(f"{name} will not {'be promoted' if as_primary else 'run'} on {node} {end}until `resource clear {name}`")
    _note_whole_clone(cib, name)


def ban_for_restart(cib: Cib, name: str, node: str) -> None:
    """Create the ban that stops the instance of a clone or bundle on a node. Existing bans are kept."""
    top = cib.top_of(cib.resource(name))
    if top.tag in ("primitive", "group"):
        raise object_error(f"{name} is not cloned, so it has no instance to select", "omit the node")
    end_restart_ban(cib, name, node)
    _constrain(cib, _RESTART_BAN.format(name, node), top.get("id", ""), node, "", score="-INFINITY")


def end_restart_ban(cib: Cib, name: str, node: str) -> None:
    """Remove the constraint of `ban_for_restart`, if it exists."""
    remove_constraints(cib, (_RESTART_BAN.format(name, node),))


def _limit_to_promoted(cib: Cib, location: Element) -> None:
    # If the constraint has a rule, the scheduler uses the rule's role.
    for element in location.iter("rsc_location", "rule"):
        element.set("role", "Master" if cib.has_legacy_roles else "Promoted")


def _note_whole_clone(cib: Cib, name: str) -> None:
    """Notify the user that moving or banning a member of a cloned group affects the whole clone."""
    element = cib.resource(name)
    whole = enclosing_clone(element)
    if whole is not element and whole is not cib.command_target(name):
        cib.note(f"{name} belongs to {whole.get('id')}: the constraint applies to the whole clone")


def _constrain(cib: Cib, ident: str, name: str, node: str, lifetime: str, *, score: str) -> Element:
    location = etree.SubElement(cib.section("constraints"), "rsc_location", id=ident, rsc=name, role="Started")
    if not lifetime:
        location.set("node", node)
        location.set("score", score)
        return location
    if ident.startswith("cli-prefer-"):
        rule_id, node_id, end_id = (f"cli-prefer-{part}-{name}" for part in ("rule", "expr", "lifetime-end"))
    else:
        rule_id, node_id, end_id = (f"{ident}-{part}" for part in ("rule", "expr", "lifetime"))
    rule = etree.SubElement(location, "rule", {"id": rule_id, "score": score, "boolean-op": "and"})
    etree.SubElement(rule, "expression", id=node_id, attribute="#uname", operation="eq", value=node, type="string")
    etree.SubElement(rule, "date_expression", id=end_id, operation="lt", end=expiry(lifetime))
    return location


def expiry(lifetime: str) -> str:
    """Return the UTC time at which an ISO 8601 duration starting now ends. Raises HashellError."""
    units = re.fullmatch(_DURATION, lifetime.upper())
    now = from_epoch(int(datetime.now(UTC).timestamp()))
    end = add_units(now, units.groupdict().get) if units and units.lastgroup else None
    if end is None:
        raise object_error(f"{lifetime} is not a duration", "write P1D for a day, PT1H30M for an hour and a half")
    return end.text()


def remove_constraints(cib: Cib, idents: Collection[str]) -> None:
    """Remove the location constraints with these ids, ignoring missing ones."""
    for element in cib.root.findall("configuration/constraints/rsc_location"):
        if element.get("id") in idents:
            detach(element)


def clear(cib: Cib, name: str, node: str = "") -> None:
    """Remove a resource's move and ban constraints, for one node or all nodes."""
    owner = cib.command_target(name)
    names = {name, owner.get("id", "")}
    if owner.tag in ("clone", "master", "bundle"):
        names.update(child.get("id", "") for child in owner if child.tag in RESOURCES)
    removed, left = [], []
    for element in cib.section("constraints").findall("rsc_location"):
        ident, resource = element.get("id", ""), element.get("rsc", "")
        if not ident.startswith(_MADE) or (node and _node_of(element) != node):
            continue
        if resource in names:
            detach(element)
            removed.append(ident)
        elif _same_container(cib, resource, owner):
            left.append(resource)
    cib.note(f"removed {', '.join(removed)}" if removed else f"{name} has no move or ban constraints")
    for other in dict.fromkeys(left):
        cib.note(
            f"{other}, which runs with {name}, still has move or ban constraints: `resource clear {other}` removes them"
        )


def _node_of(location: Element) -> str:
    return location.get("node") or next(
        (e.get("value", "") for e in location.iter("expression") if e.get("attribute") == "#uname"), ""
    )


def _same_container(cib: Cib, name: str, element: Element) -> bool:
    """Return whether the resources `name` and `element` belong to the same top-level resource, such as a group."""
    other = next((e for e in cib.section("resources").iter(*RESOURCES) if e.get("id") == name), None)
    return other is not None and cib.top_of(other) is cib.top_of(element)
