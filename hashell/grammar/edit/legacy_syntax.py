"""Conversion of Pacemaker 1.x and 2.0 syntax in statements to the current form, with a note for each change."""

from __future__ import annotations

from collections.abc import Iterable
from copy import deepcopy

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.diagnostics import LegacyConverted, LegacyDropped
from hashell.grammar.edit.normalization import LEGACY_ROLES, statement_error
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import DEFAULT_SET_IDS, Statement, detach
from hashell.lightclass import replace
from hashell.model.diagnostics import Place
from hashell.model.options.cluster import MOVED_PROPERTIES, PROPERTIES, RENAMED_PROPERTIES

_ROLE_ATTRIBUTES = ("role", "rsc-role", "with-rsc-role")
RENAMED_META = {"master-max": "promoted-max", "master-node-max": "promoted-node-max"}
#: Properties whose function is lost, with the remedy.
_REMOVED_PROPERTIES = {
    "default-resource-failure-stickiness": "set migration-threshold in rsc_defaults",
    "notification-agent": "define an alert instead",
    "notification-recipient": "define an alert with this recipient instead",
    "remove-after-stop": "it has no replacement",
}
_OPERATION_REQUIRES = "operations/op/instance_attributes/nvpair[@name='requires'][@value]"
_OLD_STACKS = ("heartbeat", "openais", "classic openais", "classic openais (with plugin)", "cman")


def convert_legacy(cib: Cib, statements: Iterable[Statement]) -> list[Statement]:
    """Return copies of the statements with obsolete syntax converted, and add a note for each conversion.

    This can also modify the CIB: when an obsolete property is converted, its old entry is removed from the CIB. Call it
    inside `cib.attempt()`, so that a failure rolls that back. Statements that were already converted stay unchanged.
    Raises HashellError.
    """
    converted = [replace(statement, element=deepcopy(statement.element)) for statement in statements]
    given = {statement.id for statement in converted}
    for statement in list(converted):
        if statement.keyword == "property":
            for pair in statement.element.findall("nvpair[@name][@value]"):
                if _read_pair(pair) not in statement.preserved:
                    _convert_property(cib, statement, pair, converted)
        if statement.keyword == "ms" and cib.schema_version >= (4, 0):
            _convert_master(cib, statement)
        if cib.schema_version >= (3, 1):
            _convert_limits(cib, statement)
        if not cib.has_legacy_roles:
            _convert_roles(cib, statement)
        if statement.is_node and statement.element.get("type") == "normal" and cib.schema_version >= (2, 0):
            statement.element.set("type", "member")
            _note(cib, statement, "normal", "is converted to member")
        if statement.keyword in ("primitive", "rsc_template"):
            _convert_requires(cib, statement)
        if statement.keyword == "location" and cib.schema_version >= (4, 0):
            converted += _split_rules(cib, statement, given)
    return converted


def resolve_meta_name(cib: Cib, resource: str, name: str) -> str:
    """Translate a deprecated meta attribute name to its current name.

    The deprecated name is kept if the CIB's schema predates the new one, or if the resource already uses it.
    """
    if name not in RENAMED_META or cib.schema_version < (3, 1):
        return name
    stored = cib.query.attributes(cib.resource(resource), "meta_attributes").source(name)
    return RENAMED_META[name] if stored is None else name


def preserve_stored(statement: Statement, stored: Element) -> Statement:
    """Return a copy of a crm statement, marked so that obsolete settings already in the CIB are not modernized.

    The cluster may ignore an obsolete setting, so converting it during an unrelated edit could put it into effect.
    """
    roles = [(name, each.get(name, "")) for each in stored.iter(etree.Element) for name in _ROLE_ATTRIBUTES]
    return replace(statement, preserved=frozenset((*roles, *map(_read_pair, stored.iter("nvpair")))))


def _read_pair(pair: Element) -> tuple[str, str]:
    return pair.get("name", ""), pair.get("value", "")


def _locate(statement: Statement, text: str) -> Place | None:
    return next((word.place for word in statement.words if text in word.text), statement.place)


def _note(cib: Cib, statement: Statement, old: str, outcome: str) -> None:
    message = f"{statement.id or statement.keyword}: {old} {outcome}"
    cib.notes.append(LegacyConverted(place=_locate(statement, old), message=message))


def _is_unconditional(block: Element) -> bool:
    return block.get("id-ref") is None and block.find("rule") is None


def _find_pairs(blocks: Iterable[Element], name: str) -> list[Element]:
    return [pair for block in blocks for pair in block.iterchildren("nvpair") if pair.get("name") == name]


def _set_pair(block: Element, name: str, value: str) -> None:
    for pair in _find_pairs([block], name) or [etree.SubElement(block, "nvpair", name=name)]:
        pair.set("value", value)


def _rename(cib: Cib, statement: Statement, pair: Element, name: str) -> None:
    old = pair.get("name", "")
    if _find_pairs(pair.iterancestors(), name):
        detach(pair)
        _note(cib, statement, old, f"is left out, because {name} overrides it")
    else:
        pair.set("name", name)
        _note(cib, statement, old, f"is converted to {name}")


def _set_meta(element: Element, name: str, value: str) -> None:
    block = next(filter(_is_unconditional, element.iterchildren("meta_attributes")), None)
    if block is None:
        block = etree.Element("meta_attributes")
        element.insert(0, block)
    _set_pair(block, name, value)


def _convert_master(cib: Cib, statement: Statement) -> None:
    statement.keyword = statement.element.tag = "clone"
    _set_meta(statement.element, "promotable", "true")
    _note(cib, statement, "ms", "is converted to a clone with promotable=true")


def _convert_requires(cib: Cib, statement: Statement) -> None:
    """Move `requires` from a start or promote operation to the resource, and drop it from other operations."""
    pairs = statement.element.findall(_OPERATION_REQUIRES)
    stored = cib.find(statement.id) if pairs else None
    if stored is not None and stored.find(_OPERATION_REQUIRES) is not None:
        return  # the stored setting has no effect, and reloading it must not lift the need for fencing
    moved = []
    for pair in pairs:
        block, operation, *_ = pair.iterancestors()
        if not _is_unconditional(block):
            continue
        detach(pair if len(block) > 1 else block)
        if operation.get("name") in ("start", "promote"):
            moved.append(pair.get("value", ""))
        else:
            _note(cib, statement, "requires", f"is left out of the {operation.get('name')} operation")
    if not moved:
        return
    if _find_pairs(statement.element.iterchildren("meta_attributes"), "requires"):
        _note(cib, statement, "requires", "of an operation is left out, because meta requires overrides it")
    elif len(set(moved)) > 1:
        raise statement_error(
            statement,
            "the start and promote operations have different values for 'requires'",
            "set one value with meta requires=",
        )
    else:
        _set_meta(statement.element, "requires", moved[0])
        _note(cib, statement, "requires", f"is converted to meta requires={moved[0]}")


def _split_rules(cib: Cib, statement: Statement, given: set[str]) -> list[Statement]:
    """Split a location constraint with several rules into one constraint per rule; return the added statements.

    The added constraints always get the ids ID-part2, ID-part3 and so on. Loading the same file again therefore
    replaces them, instead of adding duplicates that would double the scores. `given` holds the ids of all input
    statements. Raises HashellError if a new id is already used for another object.
    """
    parts = []
    for number, rule in enumerate(statement.element.findall("rule")[1:], 2):
        name, element = f"{statement.id}-part{number}", deepcopy(statement.element)
        stored = cib.find(name)
        if name in given or (stored is not None and _describe_target(stored) != _describe_target(element)):
            message = f"cannot split the rules of {statement.id}, because the id {name} is in use"
            raise statement_error(statement, message, "write a separate location constraint for each rule")
        element.set("id", name)
        etree.strip_elements(element, "rule")
        for members in element.iterchildren("resource_set"):
            members.attrib.pop("id", "")
        element.append(rule)
        parts.append(replace(statement, id=name, element=element, comments=[], warnings=[], is_derived=True))
        _note(cib, statement, f"rule {number}", f"is converted to location {name}")
    return parts


def _describe_target(constraint: Element) -> tuple[object, ...]:
    members = [member.get("id") for member in constraint.iter("resource_ref")]
    return constraint.tag, constraint.get("rsc"), constraint.get("rsc-pattern"), members


def _convert_limits(cib: Cib, statement: Statement) -> None:
    for block in statement.element.iter("meta_attributes"):
        for pair in block.findall("nvpair"):
            name = RENAMED_META.get(pair.get("name", "").replace("_", "-"))
            if name and _read_pair(pair) not in statement.preserved:
                _rename(cib, statement, pair, name)
    for container in statement.element.iterchildren("docker", "podman") if cib.schema_version >= (4, 0) else ():
        if "masters" in container.attrib and "promoted-max" not in container.attrib:
            container.set("promoted-max", container.attrib.pop("masters", ""))
            _note(cib, statement, "masters", "is converted to promoted-max")


def _convert_roles(cib: Cib, statement: Statement) -> None:
    replaced: dict[str, str] = {}

    def convert(role: str) -> str:
        new = LEGACY_ROLES.get(role.capitalize())
        return replaced.setdefault(role, new) if new else role

    for element in statement.element.iter(etree.Element):
        for name in _ROLE_ATTRIBUTES:
            if (role := element.get(name)) and (name, role) not in statement.preserved:
                element.set(name, convert(role))
    for pair in _find_pairs(statement.element.iter("meta_attributes"), "target-role"):
        if (role := pair.get("value")) and _read_pair(pair) not in statement.preserved:
            pair.set("value", convert(role))
    if statement.keyword == "monitor":
        resource, colon, role = statement.element.get("target", "").partition(":")
        statement.element.set("target", resource + colon + convert(role))
    for old, new in replaced.items():
        _note(cib, statement, old, f"is converted to {new}")


def _convert_property(cib: Cib, statement: Statement, pair: Element, statements: list[Statement]) -> None:
    typed, value = pair.get("name", ""), pair.get("value", "")
    name = typed.replace("_", "-")
    stored = _find_pairs(filter(_is_unconditional, cib.section("crm_config")), typed)
    if (name, value) == ("stonith-action", "poweroff"):
        pair.set("value", "off")
        _note(cib, statement, f"{typed}=poweroff", "is converted to off")
    if name in RENAMED_PROPERTIES or (name != typed and name in PROPERTIES):
        _rename(cib, statement, pair, RENAMED_PROPERTIES.get(name, name))
    elif name in MOVED_PROPERTIES:
        is_new = all(each.get("value") != value for each in stored)
        _move_to_defaults(cib, statement, pair, statements, overwrite=is_new)
    elif name in _REMOVED_PROPERTIES:
        detach(pair)
        cib.notes.append(LegacyDropped(place=_locate(statement, typed), name=typed, hint=_REMOVED_PROPERTIES[name]))
    elif name == "expected-quorum-votes":
        detach(pair)
        _note(cib, statement, typed, "is left out, because corosync.conf defines the votes")
    elif name == "cluster-infrastructure" and value in _OLD_STACKS:
        detach(pair)
        stored = [each for each in stored if each.get("value") in _OLD_STACKS]
        _note(cib, statement, f"{typed}={value}", "is left out, because the cluster sets this property itself")
    else:
        return
    for each in stored:
        detach(each)


def _move_to_defaults(
    cib: Cib, statement: Statement, pair: Element, statements: list[Statement], *, overwrite: bool
) -> None:
    """Convert an obsolete cluster property to its equivalent in `rsc_defaults` or `op_defaults`.

    A statement for that section is appended to `statements` if needed. The property is dropped instead if the
    statements already set the equivalent default. It is also dropped if the CIB already has that default, unless
    `overwrite` is set.
    """
    typed, value = pair.get("name", ""), pair.get("value", "")
    section, name = MOVED_PROPERTIES[typed.replace("_", "-")]
    if not _is_unconditional(statement.element):
        raise statement_error(
            statement,
            f"cannot convert the obsolete property {typed}, because it depends on a rule",
            f"set {name} in {section} instead",
        )
    detach(pair)
    given = [each.element for each in statements if each.keyword == section and _is_unconditional(each.element)]
    stored = list(filter(_is_unconditional, cib.configuration.iterfind(f"{section}/meta_attributes")))
    explicit = [each.element for each in statements if each.element in given and not each.is_derived]
    if _find_pairs(explicit if overwrite else explicit + stored, name):
        _note(cib, statement, typed, f"is left out, because {section} {name} overrides it")
        return
    if given:
        block = given[0]
    else:
        if stored:
            block = deepcopy(next((each for each in stored if _find_pairs([each], name)), stored[0]))
        else:
            block = etree.Element("meta_attributes", id=cib.ids().new(DEFAULT_SET_IDS[section]))
        statements.append(Statement(section, block.get("id", ""), block, place=statement.place, is_derived=True))
    _set_pair(block, name, value)
    _note(cib, statement, typed, f"is converted to {section} {name}={value}")
