"""Editing of the meta attributes that start, stop, promote or unmanage a resource."""

from __future__ import annotations

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.edit.nvpairs import add_pair, delete_pair, set_pair, set_parameter
from hashell.grammar.editable_cib import Cib, object_error
from hashell.grammar.syntax_tree import RESOURCES
from hashell.model.values.scalars import boolean

_META = "meta_attributes"
_COPYING = ("clone", "master", "bundle")
# The command that sets each meta attribute value.
_COMMANDS = {
    ("target-role", "Started"): "resource start {}",
    ("target-role", "Stopped"): "resource stop {}",
    ("is-managed", "true"): "resource manage {}",
    ("is-managed", "false"): "resource unmanage {}",
    ("maintenance", "true"): "resource maintenance {} on",
    ("maintenance", "false"): "resource maintenance {} off",
}


def set_meta(cib: Cib, name: str, attribute: str, value: str, *, follow: bool = True) -> None:
    """Set a meta attribute on a resource, or on the clone or bundle that directly contains it.

    With `follow`, conflicting values on child resources, such as group members, are removed or overridden. Otherwise
    they are kept, and a note warns the user about each.
    """
    owner = cib.command_target(name)
    against = find_overriding_members(cib, name, attribute, value)
    if owner.find(_META) is not None or owner.find("instance_attributes") is not None:
        for member in [c for c in owner if c.tag in RESOURCES]:
            owner.append(member)  # keep members after the attribute sets, as in an edited container
    set_pair(cib, owner, f"{owner.get('id')}-{_META}", attribute, value, tag=_META)
    for block in owner.findall(_META):  # rules can make any of the sets effective
        pairs = [pair for pair in block.findall("nvpair") if pair.get("name") == attribute]
        for pair in pairs:
            pair.set("value", value)
        if not pairs and block.get("id-ref") is None:
            add_pair(cib, block, attribute, value)
    if all(block.find("rule") is not None for block in owner.findall(_META)):  # at times, no rule may apply
        block = etree.SubElement(owner, _META, id=cib.ids().new(f"{owner.get('id')}-{_META}"))
        add_pair(cib, block, attribute, value)
    for child in against:
        ident = child.get("id", "")
        if follow:
            delete_pair(child, _META, attribute)
            if _differs(cib, child, attribute, value):
                set_pair(cib, child, f"{ident}-{_META}", attribute, value, tag=_META)
                cib.note(f"{attribute} of {ident} set to {value}, to override its template or a shared set")
            else:
                cib.note(f"{attribute} of {ident} removed, so that it is inherited from {owner.get('id')}")
        else:
            command = _COMMANDS.get((attribute, value), "").format(ident) or f"resource meta {ident} delete {attribute}"
            cib.note(
                f"{ident} keeps its own {attribute}, which differs from its parent's; to change the member too, "
                f"run `{command}`"
            )


def find_overriding_members(cib: Cib, name: str, attribute: str, value: str, *, itself: bool = False) -> list[Element]:
    """Return the members of a group, clone or bundle that set a meta attribute to something other than `value`.

    Naming the direct child of a clone or bundle is the same as naming that parent. If `itself` is true, the enclosing
    resource's own setting is checked too.
    """
    owner = cib.command_target(name)
    return [
        child
        for child in owner.iter(*RESOURCES)
        if (itself or child is not owner) and _differs(cib, child, attribute, value)
    ]


def _differs(cib: Cib, resource: Element, attribute: str, value: str) -> bool:
    """Return whether a resource or its template sets the meta attribute `attribute` to anything but `value`.

    Case is ignored, and equivalent booleans such as `yes` and `true` are equal.
    """
    values, flag = cib.query.attributes(resource, _META).possible(attribute), boolean(value)
    return any(each.lower() != value.lower() if flag is None else boolean(each) is not flag for each in values)


def in_maintenance(cib: Cib) -> bool:
    """Return whether the whole cluster is in maintenance mode."""
    return cib.query.is_enabled("maintenance-mode")


def set_target_role(cib: Cib, name: str, role: str, *, follow: bool = True) -> None:
    """Start or stop a resource."""
    if role in ("Promoted", "Unpromoted"):
        set_parameter(cib, cib.command_target(name).get("id", ""), "target-role", role, tag=_META)
        return
    set_meta(cib, name, "target-role", role, follow=follow)
    if role == "Started" and (above := _find_stopped_ancestor(cib, cib.command_target(name))):
        cib.note(
            f"{name} cannot start while its parent {above} is stopped; `resource start {above}` starts the parent "
            "and its members"
        )


def _find_stopped_ancestor(cib: Cib, element: Element) -> str:
    """Return the id of an enclosing container whose target-role is Stopped, or "" if there is none."""
    for above in element.iterancestors(*RESOURCES):
        if "stopped" in map(str.lower, cib.query.attributes(above, _META).possible("target-role")):
            return above.get("id", "")
    return ""


def set_promotion(cib: Cib, name: str, role: str) -> None:
    """Promote or demote a promotable clone. Raises HashellError."""
    owner = cib.command_target(name)
    if owner.tag != "bundle" and not cib.query.is_promotable(owner):
        whole = enclosing_clone(owner)
        raise object_error(
            f"{name} is not a promotable resource",
            f"all of {whole.get('id')} is promoted together"
            if cib.query.is_promotable(whole)
            else "a clone is promotable with meta promotable=true",
        )
    set_target_role(cib, name, role)


def enclosing_clone(element: Element) -> Element:
    """Return the clone or bundle that contains a resource at any depth, else the resource itself."""
    return Cib.top_of(element, _COPYING)
