"""Parsing common to all resource variants: meta attributes, flags, policies and children.

See docs/protocols/scheduler-model.md 8.
"""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.model.query.operations import inherited_operations
from hashell.model.values.durations import interval_ms
from hashell.model.values.nvpairs import apply_blocks
from hashell.model.values.rules import Context
from hashell.model.values.scalars import is_true
from hashell.model.values.scores import INFINITY, parse_score, score
from hashell.stack.pengine.data_model import Resource
from hashell.stack.pengine.diagnostics import config_error, config_warning
from hashell.stack.pengine.enums import MultiplyActive, QuorumPolicy, Role, Variant, parse_role
from hashell.stack.pengine.operations.parameters import agent_of, blocks_of, parameters
from hashell.stack.pengine.unpack.cib_sections import find_unique_element, iter_children_with_id
from hashell.stack.pengine.unpack.location_scores import resource_location
from hashell.stack.pengine.unpack.nodes import apply_startup_fencing
from hashell.stack.pengine.unpack.resources.bundles import unpack_bundle
from hashell.stack.pengine.unpack.resources.clones import force_anonymous, unpack_clone
from hashell.stack.pengine.unpack.resources.groups import unpack_group
from hashell.stack.pengine.unpack.resources.lookup import dereference, find_resource, register
from hashell.stack.pengine.unpack.resources.remote_connections import is_remote_primitive
from hashell.stack.pengine.working_set import WorkingSet

if TYPE_CHECKING:
    from lxml.etree import _Element


_VARIANTS = {"primitive": Variant.PRIMITIVE, "group": Variant.GROUP, "clone": Variant.CLONE, "bundle": Variant.BUNDLE}
_MULTIPLY_ACTIVE = (MultiplyActive.RESTART, MultiplyActive.STOP, MultiplyActive.BLOCK, MultiplyActive.UNEXPECTED)


def unpack_resource(ws: WorkingSet, element: _Element, parent: Resource | None) -> Resource | None:
    """Parse a resource and its descendants. Report an error and return None if it is invalid."""
    id = element.get("id")
    if not id:
        config_error(ws, "no-id", element, name=str(element.tag))
        return None
    xml = expand_template(ws, element)
    if xml is None:
        return None
    variant = _VARIANTS.get(str(xml.tag).lower())
    if variant is None:
        config_error(ws, "resource", element, id=id, value=f"unknown kind of resource '{element.tag}'")
        return None
    instance = xml.get("clone")
    rsc = Resource(id if instance is None else f"{id}:{instance}", xml, variant, parent)
    operations = xml.find("operations")
    rsc.ops_xml = dereference(ws, operations, "operations") if operations is not None else None
    _unpack_meta(ws, rsc)
    if instance is not None:
        rsc.meta["clone"] = instance
    _unpack_flags(ws, rsc)
    _unpack_policies(ws, rsc)
    rsc.next_role = target_role(ws, rsc)
    if not _unpack_variant(ws, rsc):
        config_error(
            ws,
            "resource",
            element,
            id=rsc.id,
            value="a required child element is missing or invalid, or a promotable clone uses a non-OCF agent",
        )
        return None
    if ws.symmetric_cluster or (rsc.is_remote_connection and "container" in rsc.meta):
        resource_location(ws, rsc, None, 0, symmetric_default=ws.symmetric_cluster)
    context = Context(ws.now)
    apply_blocks(blocks_of(ws, xml, "utilization"), context, rsc.utilization)
    ws.note_change(context.next_change)
    if xml is not element:
        _record_template_use(ws, str(element.get("template")), rsc.xml_id())
    return rsc


def _unpack_meta(ws: WorkingSet, rsc: Resource) -> None:
    """Compute a resource's effective meta attributes.

    The order of precedence is its own XML, its ancestors' XML, `rsc_defaults`, then its parent's effective meta
    attributes.
    """
    meta = rsc.meta
    for name, value in rsc.xml.items():
        if value.lower() != "#default":
            meta[str(name)] = str(value)
    context = Context(ws.now, agent=agent_of(rsc.xml))
    apply_blocks(blocks_of(ws, rsc.xml, "meta_attributes"), context, meta)
    inherited: dict[str, str] = {}
    ancestor = rsc.parent
    while ancestor is not None:
        apply_blocks(blocks_of(ws, ancestor.xml, "meta_attributes"), context, inherited)
        ancestor = ancestor.parent
    for name, value in inherited.items():
        meta.setdefault(name, value)
    if ws.rsc_defaults is not None:
        apply_blocks(blocks_of(ws, ws.rsc_defaults, "meta_attributes"), context, meta)
    ws.note_change(context.next_change)
    if rsc.parent is not None:
        for name, value in rsc.parent.meta.items():
            if name not in meta and value.lower() != "#default":
                meta[name] = value


def _record_template_use(ws: WorkingSet, template: str, id: str) -> None:
    users = ws.templates[template] = ws.templates.get(template) or []
    if id not in users:
        users.append(id)


def _unpack_flags(ws: WorkingSet, rsc: Resource) -> None:
    meta = rsc.meta
    rsc.managed = not ws.in_maintenance
    rsc.priority = score(meta.get("priority"), 0, ws.health_scores)
    critical = meta.get("critical")
    rsc.critical = critical is None or is_true(critical)
    rsc.notify = is_true(meta.get("notify"))
    rsc.is_remote_connection = is_remote_primitive(rsc.xml)
    remote_node = rsc.is_remote_connection and "container" not in meta
    migrate = meta.get("allow-migrate")
    rsc.migratable = is_true(migrate) if migrate is not None else remote_node
    managed = meta.get("is-managed")
    if managed is not None and managed.lower() != "default":
        rsc.managed = is_true(managed)
    if is_true(meta.get("maintenance")) or ws.in_maintenance:
        rsc.managed = False
        rsc.maintenance = True
    if rsc.top().variant == Variant.CLONE:
        unique = meta.get("globally-unique")
        if unique is not None:
            rsc.unique = is_true(unique)
        else:
            rsc.unique = score(meta.get("clone-node-max"), 1) > 1
        rsc.promotable = is_true(meta.get("promotable"))
    else:
        rsc.unique = True


def _unpack_policies(ws: WorkingSet, rsc: Resource) -> None:
    meta, health = rsc.meta, ws.health_scores
    multiple = (meta.get("multiple-active") or MultiplyActive.RESTART).lower()
    if multiple in _MULTIPLY_ACTIVE:
        rsc.multiply_active_policy = multiple
    else:
        config_warning(ws, "option", rsc.xml, id=rsc.id, name="multiple-active", value=multiple)
    stickiness = meta.get("resource-stickiness")
    if stickiness is not None and stickiness.lower() != "default":
        rsc.stickiness = score(stickiness, 0, health)
    threshold = meta.get("migration-threshold")
    rsc.ban_after_failures = INFINITY
    if threshold is not None and threshold.lower() != "default":
        value = parse_score(threshold, health)
        if value is not None and value >= 0:
            rsc.ban_after_failures = value
        else:
            config_error(ws, "option", rsc.xml, id=rsc.id, name="migration-threshold", value=threshold)
    if rsc.agent_class().lower() == "stonith":
        ws.have_fencing = True
        rsc.fence_device = True
    _unpack_requires(ws, rsc)
    rsc.failure_expiration_ms = interval_ms(meta.get("failure-timeout"))
    if rsc.is_remote_connection and "container" not in meta:
        reconnect = parameters(ws, rsc, None).get("reconnect_interval")
        if reconnect is not None:
            rsc.remote_reconnect_ms = rsc.failure_expiration_ms = interval_ms(reconnect)


def _unpack_requires(ws: WorkingSet, rsc: Resource) -> None:
    text = rsc.meta.get("requires")
    value = (text or "").lower()
    if value not in ("nothing", "quorum", "fencing", "unfencing"):
        if text is not None:
            config_error(ws, "option", rsc.xml, id=rsc.id, name="requires", value=text)
        value = _default_requires(ws, rsc)
    if value == "unfencing" and (rsc.fence_device or not ws.fencing_enabled):
        config_warning(ws, "option", rsc.xml, id=rsc.id, name="requires", value=value)
        value = "quorum"
    if value == "quorum":
        rsc.needs_quorum = True
    elif value == "fencing":
        rsc.needs_fencing = True
        if not ws.fencing_enabled:
            config_warning(ws, "option", rsc.xml, id=rsc.id, name="requires", value=value)
    elif value == "unfencing":
        rsc.needs_fencing = rsc.needs_unfencing = True


def _default_requires(ws: WorkingSet, rsc: Resource) -> str:
    if rsc.fence_device or (rsc.variant == Variant.PRIMITIVE and rsc.is_remote_connection):
        return "quorum"
    if ws.enable_unfencing:
        return "unfencing"
    if ws.fencing_enabled:
        return "fencing"
    return "nothing" if ws.no_quorum_policy == QuorumPolicy.IGNORE else "quorum"


def target_role(ws: WorkingSet, rsc: Resource) -> int:
    """Return the role that `target-role` limits the resource to, or Role.UNKNOWN for no limit.

    See docs/protocols/scheduler-model.md 8.8.
    """
    text = rsc.meta.get("target-role")
    if text is None or text.lower() in ("started", "default"):
        return Role.UNKNOWN
    role = parse_role(text)
    if role == Role.UNKNOWN:
        config_error(ws, "target-role", rsc.xml, id=rsc.id, value=text)
        return Role.UNKNOWN
    if role > Role.STARTED:
        if not rsc.top().promotable:
            config_error(ws, "target-role", rsc.xml, id=rsc.id, value=text)
            return Role.UNKNOWN
        if role > Role.UNPROMOTED:
            return Role.UNKNOWN
    return role


def _unpack_variant(ws: WorkingSet, rsc: Resource) -> bool:
    if rsc.variant == Variant.GROUP:
        return unpack_group(ws, rsc, unpack_resource)
    if rsc.variant == Variant.CLONE:
        return unpack_clone(ws, rsc, unpack_resource)
    if rsc.variant == Variant.BUNDLE:
        return unpack_bundle(ws, rsc, unpack_resource)
    top, agent_class = rsc.top(), rsc.agent_class().lower()
    if agent_class not in ("ocf", "stonith") and rsc.unique and top.variant == Variant.CLONE:
        force_anonymous(ws, top, rsc)
    return agent_class == "ocf" or not top.promotable


def unpack_resources(ws: WorkingSet, resources: _Element | None) -> None:
    """Parse all resources, link them to their container resources and remote nodes, and sort them by priority."""
    if resources is None:
        return
    for template in resources.iterchildren("template"):
        id = template.get("id")
        if id:
            ws.templates[id] = None
    for element in resources.iterchildren("*"):
        if element.tag == "template":
            continue
        rsc = unpack_resource(ws, element, None)
        if rsc is not None:
            ws.resources.append(rsc)
            register(ws, rsc)
    for rsc in ws.resources:
        link_launchers(ws, rsc)
        link_remote(ws, rsc)
    ws.resources.sort(key=lambda r: -r.priority)
    if ws.fencing_enabled and not ws.have_fencing:
        config_error(ws, "no-fencing")


def link_launchers(ws: WorkingSet, rsc: Resource) -> None:
    """Link each primitive to the resource named by its `container` meta attribute, if it has one."""
    for leaf in rsc.leaves():
        container = leaf.meta.get("container")
        if not container or container == leaf.id:
            continue
        launcher = find_resource(ws, container)
        if launcher is None:
            config_error(ws, "reference", leaf.xml, id=leaf.id, value=container)
        elif leaf.launcher is None:
            leaf.launcher = launcher
            launcher.launched.append(leaf)


def link_remote(ws: WorkingSet, rsc: Resource) -> None:
    """Link a top-level remote connection resource to its node."""
    if not rsc.is_remote_connection:
        return
    node = ws.find_node(rsc.id)
    if node is None:
        return
    node.remote = rsc
    if rsc.launcher is None:
        apply_startup_fencing(ws, node)
    else:
        node.attrs["#kind"] = "container"


def unpack_tags(ws: WorkingSet) -> None:
    """Parse the tags and their member ids, without checking that the members exist."""
    for id, element in iter_children_with_id(ws, find_unique_element(ws.cib, "tags"), "tag"):
        members = ws.tags.setdefault(id, [])
        for ref in element.iterchildren("obj_ref"):
            name = ref.get("id")
            if name and name not in members:
                members.append(name)


def is_disabled(rsc: Resource) -> bool:
    """Return whether `target-role` is Stopped, or Unpromoted for a promotable resource."""
    role = parse_role(rsc.meta.get("target-role"))
    return role == Role.STOPPED or (role == Role.UNPROMOTED and rsc.top().promotable)


# Expansion of resource templates (docs/protocols/scheduler-model.md 8.3).


def expand_template(ws: WorkingSet, element: _Element) -> _Element | None:
    """Return the resource element merged with its template, if any, or None if the template does not exist."""
    name, id = element.get("template"), element.get("id")
    if name is None:
        return element
    template = None
    resources = find_unique_element(ws.cib, "resources")
    if name != id and resources is not None:
        template = next((t for t in resources.iterchildren("template") if t.get("id") == name), None)
    if template is None:
        config_error(ws, "template", element, id=id or "", value=name)
        return None
    merged = deepcopy(template)
    merged.tail = None
    merged.tag = element.tag
    merged.set("id", id or "")
    instance = element.get("clone")
    if instance is not None:
        merged.set("clone", instance)
    inherited = merged.find("operations")
    own = None
    for child in element.iterchildren("*"):
        copy = deepcopy(child)
        merged.append(copy)
        if child.tag == "operations" and own is None:
            own = copy
    if inherited is not None and own is not None:
        own.extend(deepcopy(op) for op in inherited_operations(own, inherited))
        merged.remove(inherited)
    return merged
