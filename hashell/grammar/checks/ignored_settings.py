"""Finds the settings that the cluster stores but ignores, because of their spelling or their place."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from functools import partial

from lxml.etree import _Element as Element

from hashell.grammar.checks.misread_values import Flaw
from hashell.grammar.syntax_tree import RESOURCES, detach
from hashell.model.options.cluster import MOVED_PROPERTIES, NEWER_NAMES, PROPERTIES, RENAMED_PROPERTIES
from hashell.model.options.resources import META_OPTIONS, OPERATION_OPTIONS, RESOURCE_OPTIONS
from hashell.model.query import CibQuery
from hashell.model.text.spelling import closest_match
from hashell.model.values.durations import interval_ms
from hashell.model.values.scalars import boolean, is_true

_SETS = ("instance_attributes", "meta_attributes", "utilization", "cluster_property_set")
_PROPERTIES = frozenset({*PROPERTIES, *NEWER_NAMES})
_META = frozenset(option.name for option in META_OPTIONS)
_OPERATION = frozenset(option.name for option in OPERATION_OPTIONS)
# A name without a hyphen, such as `timeout` or `priority`, may as well be a parameter of the agent.
_ONLY_OPERATION = frozenset(name for name in _OPERATION if "-" in name)
_ONLY_META = frozenset({"target_role", "is_managed", *(each.name for each in RESOURCE_OPTIONS if "-" in each.name)})
#: The similarity to an option's name above which a name is a typing error, and not one that the user has invented.
_TYPO = 0.9
_NEVER_RECURRING = ("start", "stop", "promote", "demote", "migrate_to", "migrate_from", "reload-agent", "notify")
_PROMOTED = ("Promoted", "Master")


def find_ignored_settings(query: CibQuery, part: Element, is_stored: Callable[[Element], bool]) -> Iterator[Flaw]:
    """Yield a flaw for each setting of one XML element that has no effect.

    `is_stored` tells whether an nvpair was in the CIB before the change, so that a new spelling may replace it.
    """
    if part.get("id-ref"):
        yield from _check_reference(query, part)
    elif part.tag == "nvpair":
        yield from _check_name(part, is_stored)
    elif part.tag in _SETS:
        yield from _check_repeated_names(part, is_stored)
    elif part.tag == "operations":
        yield from _check_operations(part)
    elif part.tag == "rsc_location":
        yield from _check_location_role(query, part)
    elif part.tag == "resource_set":
        yield from _check_resource_set(part)
    elif part.tag == "rsc_order" and part.get("kind") == "Serialize" and is_true(part.get("symmetrical")):
        yield Flaw(part, "symmetrical=true is ignored in an order of the kind Serialize", "remove symmetrical")
    elif part.tag == "lifetime":
        yield Flaw(part, "the cluster does not support a lifetime element", "use a location rule with a date")
    elif part.tag == "date_spec" and part.get("moon"):
        yield Flaw(part, "the rule's moon is ignored", "remove it")
    elif part.tag == "date_expression" and part.get("end") and part.find("duration") is not None:
        yield Flaw(part, "the rule's duration is ignored, because it also has an end", "remove one of the two")


def is_misnamed(pair: Element) -> bool:
    """Return whether `find_ignored_settings` reports the name of an nvpair."""
    return any(_check_name(pair, lambda _: False))


# -- names -------------------------------------------------------------------------------------------------------


def _check_name(pair: Element, is_stored: Callable[[Element], bool]) -> Iterator[Flaw]:
    """Yield a flaw if an nvpair has a variant of an option's name, or names an option that belongs elsewhere."""
    name, block = pair.get("name", ""), next(pair.iterancestors())
    owner = next(block.iterancestors(), block)
    known = _list_option_names(block, owner)
    if name in known and block.tag != "instance_attributes" and name != "remote-node":
        return
    proper = name.lower().replace("_", "-")
    if block.tag == "cluster_property_set":
        proper = RENAMED_PROPERTIES.get(proper, proper)
    if place := _find_proper_place(block, owner, name if block.tag == "instance_attributes" else proper):
        yield Flaw(pair, f"{name} is ignored here", place)
    elif block.tag == "instance_attributes" and proper in known:
        if proper in _ONLY_OPERATION:
            yield _move_to_operation(pair, block, owner, proper)
    elif proper in known:
        if proper != name:
            yield _rename(pair, block, proper, is_stored)
    elif known and not name[-1:].isdigit() and (near := closest_match(proper, known - {"description"}, _TYPO)):
        yield Flaw(pair, f"unknown attribute '{name}' is ignored", f"did you mean '{near}'?")


def _list_option_names(block: Element, owner: Element) -> frozenset[str]:
    """Return the names of the options that a user may mean in an attribute set."""
    if block.tag == "cluster_property_set":
        return _PROPERTIES
    if owner.tag in ("op", "op_defaults"):
        return _OPERATION
    if block.tag == "meta_attributes" and owner.tag in (*RESOURCES, "template", "rsc_defaults"):
        return _META
    return frozenset()


def _find_proper_place(block: Element, owner: Element, name: str) -> str:
    """Return advice on where to set an option that the cluster does not read in this attribute set, or ""."""
    if block.tag == "cluster_property_set":
        if name in MOVED_PROPERTIES:
            return "set it with `configure {} {}=VALUE`".format(*MOVED_PROPERTIES[name])
        if name in _ONLY_META - _PROPERTIES:
            return f"it is a meta attribute; set it for all resources with `configure rsc_defaults {name}=VALUE`"
    elif owner.tag not in (*RESOURCES, "template", "rsc_defaults"):
        return ""
    elif block.tag == "instance_attributes" and name in _ONLY_META:
        return f"it is a meta attribute, not a parameter; write meta {name.replace('_', '-')}=VALUE"
    elif block.tag == "meta_attributes":
        if name in _PROPERTIES and name not in _META and name != "cluster-name":
            return f"it is a cluster property; set it with `configure property {name}=VALUE`"
        if name == "on-fail":
            return "set it on an operation, or in op_defaults"
        if name == "remote-node" and (owner.tag != "primitive" or owner.xpath("ancestor::clone|ancestor::master")):
            return "set it on the primitive itself, which must not be cloned"
    return ""


def _rename(pair: Element, block: Element, proper: str, is_stored: Callable[[Element], bool]) -> Flaw:
    name, value = pair.get("name", ""), pair.get("value", "")

    def repair() -> None:
        twins = (each for each in block.iterchildren("nvpair") if each.get("name") == proper)
        twin = next((each for each in twins if is_stored(each) or each.get("value") == value), None)
        if twin is not None:
            twin.set("value", value)
            detach(pair)
        else:
            pair.set("name", proper)  # if the set now has two values for the name, that is reported next

    return Flaw(pair, f"{name}={value} is ignored", f"write {proper}", repair, f"{name} is stored as {proper}")


def _move_to_operation(pair: Element, block: Element, op: Element, proper: str) -> Flaw:
    name, value = pair.get("name", ""), pair.get("value", "")
    subject = f"{name}={value} of its {op.get('name')} operation"
    if op.get(proper, value) != value or block.find("rule") is not None:
        return Flaw(pair, f"{subject} is ignored", f"set {proper} once, on the operation itself")

    def repair() -> None:
        op.set(proper, value)
        detach(pair if len(block) > 1 else block)

    return Flaw(pair, f"{subject} is ignored", f"write {proper}", repair, f"{subject} is stored as its {proper}")


def _check_repeated_names(block: Element, is_stored: Callable[[Element], bool]) -> Iterator[Flaw]:
    """Yield a flaw for each nvpair that an earlier one in its set overrides.

    A stored duplicate gives way to a new value, so that it cannot block a command such as `resource stop`.
    """
    firsts: dict[str, Element] = {}
    for pair in block.iterfind("nvpair[@name][@value]"):
        name = pair.get("name", "")
        if firsts.setdefault(name, pair).get("value") != pair.get("value"):
            repair = partial(detach, pair) if is_stored(pair) else None
            message = f"{name} is set twice, and its second value is ignored"
            yield Flaw(pair, message, "remove one of them", repair, f"the second value of {name} is removed")


# -- operations and constraints ----------------------------------------------------------------------------------


def _check_operations(operations: Element) -> Iterator[Flaw]:
    """Yield a flaw for each operation that the scheduler never runs as it is written."""
    seen: set[tuple[str, int]] = set()
    for op in operations.iterchildren("op"):
        name, interval = op.get("name", ""), interval_ms(op.get("interval"))
        if boolean(op.get("enabled")) is False:
            continue
        if interval and name in _NEVER_RECURRING:
            message = f"its {name} operation is ignored, because it has the interval {op.get('interval')}"
            yield Flaw(op, message, "write interval=0")
        elif (name, interval) in seen and interval:
            message = f"interval in {name} must be unique ({op.get('interval')} is used twice)"
            yield Flaw(op, message, "the second operation is ignored; make it a second longer")
        elif (name, interval) in seen and name != "monitor":
            yield Flaw(op, f"its second {name} operation is ignored", "merge the two")
        seen.add((name, interval))


def _check_location_role(query: CibQuery, location: Element) -> Iterator[Flaw]:
    """Yield a flaw if a location constraint or its sets have a role beside a rule, where only the rule's role counts.

    Any role other than Promoted stands for all instances.
    """
    holders = query.resource_sets(location) or [location]
    promoted = [each for each in holders if each.get("role") in _PROMOTED]
    rules = [rule for rule in query.children(location, "rule") if rule.get("role") not in _PROMOTED]
    if not promoted or not rules:
        return
    role = promoted[0].get("role", "")
    message, hint = f"role={role} is ignored beside a rule", f"write rule role={role} …"
    if len(promoted) < len(holders) or any(rule.get("role") or _is_shared(query, rule, location) for rule in rules):
        yield Flaw(location, message, f"{hint}, in a constraint of its own")
    else:
        yield Flaw(
            location, message, hint, partial(_move_role, location, rules, role), f"role={role} is moved into the rule"
        )


def _is_shared(query: CibQuery, rule: Element, location: Element) -> bool:
    references = query.root.xpath(".//rule[@id-ref=$id]", id=rule.get("id", ""))
    return rule.getparent() is not location or bool(references)


def _move_role(location: Element, rules: Collection[Element], role: str) -> None:
    location.attrib.pop("role", "")
    for rule in rules:
        rule.set("role", role)


def _check_resource_set(members: Element) -> Iterator[Flaw]:
    is_order = next(members.iterancestors()).tag == "rsc_order"
    ignored, default, used = ("role", "Started", "action") if is_order else ("action", "start", "role")
    if (value := members.get(ignored, default)) != default:
        yield Flaw(members, f"{ignored}={value} is ignored in this constraint's sets", f"give the set's {used} instead")


# -- references --------------------------------------------------------------------------------------------------


def _check_reference(query: CibQuery, reference: Element) -> Iterator[Flaw]:
    """Yield a flaw if the scheduler ignores an `id-ref` (docs/protocols/scheduler-model.md 2.6).

    Like Pacemaker 3.0, it copies the XML of a resource that uses a template or is inside a clone or bundle, and
    resolves references only within that copy. Writing the values out is no repair, because they would no longer follow
    a change of the shared set.
    """
    resource = next(reference.iterancestors("primitive", "template", "group"), None)
    target = query.resolve(reference)
    if reference.tag not in (*_SETS, "nvpair", "rule") or resource is None or target is None:
        return
    copied = _find_id_ref_scope(query, resource)
    if copied and copied.isdisjoint(target.iterancestors()):
        yield Flaw(
            reference,
            f"the scheduler ignores the reference to {reference.get('id-ref')}: id-ref does not work in "
            "templates, resources that use one, or members of clones and bundles",
            "write the values out in the resource or in its rsc_template",
        )


def _find_id_ref_scope(query: CibQuery, resource: Element) -> set[Element]:
    """Return the XML subtrees to which the scheduler limits its lookup of a resource's `id-ref` targets.

    An empty set means that the whole CIB is searched.
    """
    if resource.tag == "template":
        return {resource}
    if (template := query.template(resource)) is not None:
        return {resource, template}
    clones = resource.iterancestors("clone", "master", "bundle")
    return {child for clone in clones for child in clone.iterchildren("primitive", "group")}
