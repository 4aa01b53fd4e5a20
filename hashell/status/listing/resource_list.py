"""The resource list of a status display: groups, clones and bundles (docs/protocols/scheduler-actions.md 18.2)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.secrets import mask_attribute
from hashell.stack.pengine import (
    ACTIVE,
    Role,
    Variant,
    current_node,
    is_active,
    is_disabled,
    name_key,
    parse_role,
    role_of,
    single_location,
)
from hashell.status.listing.resource_counts import write_briefly
from hashell.status.listing.resource_line import failed_probe, is_hidden, list_shown, primitive_line, resource_class

if TYPE_CHECKING:
    from hashell.stack.pengine import Resource, WorkingSet
    from hashell.status.listing.display import Display
    from hashell.status.listing.outline import Outline


def write_resources(ws: WorkingSet, out: Outline, display: Display) -> None:
    """Write the resource list of a status report, filtered by the display options.

    Groups, clones and bundles whose active members are all unmanaged on lost nodes are omitted. If the report is
    grouped by node, only resources that are not fully active are listed.
    """
    start = out.count()
    inside = replace(display, by_node=False)
    if display.brief and not display.by_node:
        singles = [r for r in ws.resources if r.variant == Variant.PRIMITIVE and r.id not in display.hidden_resources]
        write_briefly(singles, out, display, totals=display.inactive)
    for rsc in ws.resources:
        if is_wanted(rsc, display):
            write_resource(ws, rsc, out, inside)
    if out.count() == start:
        kind = "inactive " if display.by_node else "" if display.inactive else "active "
        out.item(f"No {kind}resources")


def is_wanted(rsc: Resource, display: Display, *, brief: bool | None = None) -> bool:
    """Return whether the display options give a top-level resource its own entry in the status output."""
    if (display.brief if brief is None else brief) and not display.by_node and rsc.variant == Variant.PRIMITIVE:
        return False
    partly = is_active(rsc, False)
    if (rsc.removed and not partly) or _is_active_nowhere(rsc) or rsc.id in display.hidden_resources:
        return False
    if display.by_node:
        return not is_active(rsc, True)
    return display.inactive or partly


def write_resource(ws: WorkingSet, rsc: Resource, out: Outline, display: Display) -> None:
    """Write one resource and its members."""
    if rsc.variant == Variant.GROUP:
        _write_group(ws, rsc, out, display)
    elif rsc.variant == Variant.CLONE:
        _write_clone(ws, rsc, out, display)
    elif rsc.variant == Variant.BUNDLE:
        _write_bundle(ws, rsc, out, display)
    elif display.detail or not is_hidden(rsc):
        out.item(primitive_line(ws, rsc, display=display), css=resource_class(rsc))


def _attributes(rsc: Resource, first: list[str]) -> str:
    """Return the parenthesized flags that follow the name of a group or clone."""
    words = list(first)
    if is_disabled(rsc):
        words.append("disabled")
    if rsc.maintenance:
        words.append("maintenance")
    elif not rsc.managed:
        words.append("unmanaged")
    return f" ({', '.join(words)})" if words else ""


def _description(rsc: Resource, display: Display) -> str:
    text = mask_attribute(rsc.xml, "description") if display.detail or display.description else None
    return f" ({text})" if text else ""


def _write_group(ws: WorkingSet, rsc: Resource, out: Outline, display: Display) -> None:
    words = _attributes(rsc, _hidden_members(rsc, display)) + _description(rsc, display)
    start = out.begin_optional_list(f"Resource Group: {rsc.id}{words}")
    members = list_shown(rsc.children, display)
    if display.brief:
        write_briefly(members, out, display, totals=True)
    else:
        for child in members:
            if display.inactive or is_active(child, False):
                write_resource(ws, child, out, display)
    out.end_optional_list(start)


def _hidden_members(rsc: Resource, display: Display) -> list[str]:
    """Return a note such as `2 members inactive` for a group whose stopped members are hidden, else []."""
    count = 0 if display.inactive or not is_active(rsc) else sum(not is_active(child, False) for child in rsc.children)
    return [f"{count} member{'s' * (count != 1)} inactive"] if count else []


def _is_irregular(instance: Resource) -> bool:
    """Return whether any part of a clone instance is orphaned, failed or unmanaged."""
    return any(part.removed or part.failed or not part.managed for part in instance.walk())


def _write_clone(ws: WorkingSet, rsc: Resource, out: Outline, display: Display) -> None:
    words = [word for word, given in (("promotable", rsc.promotable), ("unique", rsc.unique)) if given]
    child_xml = rsc.clone.child_xml
    child_id = child_xml.get("id") if child_xml is not None else ""
    out.begin(f"Clone Set: {rsc.id} [{child_id}]{_attributes(rsc, words)}{_description(rsc, display)}")
    promoted: list[str] = []
    started: list[str] = []
    for instance in list_shown(rsc.children, display):
        if _needs_own_lines(rsc, instance, promoted, started, display) and not _is_active_nowhere(instance):
            write_resource(ws, instance, out, display)
    if not display.detail:
        _write_names(out, "Promoted", promoted)
        _write_names(out, _started_word(rsc), started)
        if display.inactive and not rsc.unique and rsc.clone.clone_max > len(promoted) + len(started):
            _write_stopped(ws, rsc, out, display)
    out.end()


def _is_active_nowhere(rsc: Resource) -> bool:
    """Return whether a group, clone or bundle has active members but no node to show as its location.

    This happens when all its active members are unmanaged and on lost nodes.
    """
    return is_active(rsc, False) and not rsc.active_nodes


def _needs_own_lines(
    rsc: Resource, instance: Resource, promoted: list[str], started: list[str], display: Display
) -> bool:
    """Return whether a clone instance must be listed separately instead of in the clone's summary line.

    If the result is False and the instance is running, the name of its node is appended to `promoted` or `started`. The
    caller builds the summary from those two lists.
    """
    if display.detail:
        return True
    partly = is_active(instance, False)
    if rsc.unique:
        return partly or not rsc.removed
    if display.pending and instance.pending_action is not None:
        return True
    if not partly:
        return False
    if _is_irregular(instance) or not is_active(instance, True):
        return True
    node = single_location(instance, ACTIVE)
    if node is None or (not node.online and node.unclean):
        return True
    (promoted if role_of(instance, True) > Role.UNPROMOTED else started).append(node.name)
    return False


def configured_role_text(rsc: Resource) -> str | None:
    """Return the target-role of a clone, falling back to that of the cloned resource."""
    text = rsc.meta.get("target-role")
    if text is None and rsc.children:
        text = rsc.children[0].meta.get("target-role")
    return text


def _configured_role(rsc: Resource) -> int:
    return parse_role(configured_role_text(rsc))


def _started_word(rsc: Resource) -> str:
    if not rsc.promotable:
        return "Started"
    if _configured_role(rsc) == Role.UNPROMOTED:
        return "Unpromoted (target-role)"
    return "Unpromoted"


def _write_names(out: Outline, word: str, names: list[str]) -> None:
    if names:
        out.item(f"{word}: [ {' '.join(sorted(names, key=name_key))} ]")


def _write_stopped(ws: WorkingSet, rsc: Resource, out: Outline, display: Display) -> None:
    table = rsc.allowed_nodes or rsc.probed_nodes
    disabled = _configured_role(rsc) == Role.STOPPED
    groups: dict[str, list[str]] = {}
    for entry in sorted(table.values(), key=lambda each: name_key(each.node.name)):
        node = entry.node
        if node in rsc.active_nodes or node.name in display.hidden_nodes:
            continue
        probe = failed_probe(ws, rsc, node.name)
        state = f"Unknown ({display.unknown[rsc.id]})" if rsc.id in display.unknown else "Stopped"
        may_be_active = display.is_probing and node.online and entry.score >= 0 and rsc.id not in display.unknown
        if may_be_active and all(node.id not in each.probed_nodes for each in rsc.walk()):
            state = "Unknown (being probed)"
        if probe is not None:
            state += f" ({probe})"
        elif disabled:
            state += " (disabled)"
        groups.setdefault(state, []).append(node.name)
    for state in sorted(groups):
        _write_names(out, state, groups[state])


def _write_bundle(ws: WorkingSet, rsc: Resource, out: Outline, display: Display) -> None:
    data = rsc.bundle
    text = f"Container bundle{' set' if len(data.replicas) > 1 else ''}: {rsc.id} [{data.image}]"
    if rsc.unique:
        text += " (unique)"
    if rsc.maintenance:
        text += " (maintenance)"
    elif not rsc.managed:
        text += " (unmanaged)"
    out.begin(text + _description(rsc, display))
    for replica in data.replicas:
        everything = (replica.ip, replica.child, replica.container, replica.remote)
        parts = list_shown(everything, display)
        if not parts:
            continue
        if display.detail or len(parts) < len(everything) - everything.count(None):
            out.begin_part(f"Replica[{replica.offset}]" if len(data.replicas) > 1 else "")
            for part in parts:
                out.item(primitive_line(ws, part, display=display), css=resource_class(part))
            out.end()
            continue
        shown = replica.child if replica.child is not None else replica.container
        name = replica.remote.id if replica.remote is not None else replica.container.id
        if replica.ipaddr is not None:
            name += f" ({replica.ipaddr})"
        line = primitive_line(ws, shown, name=name, node=current_node(replica.container), display=display)
        out.item(line, css=resource_class(shown))
    out.end()
