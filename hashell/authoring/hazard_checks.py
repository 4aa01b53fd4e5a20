"""Finds the hazards that a configuration alone shows, and which of them a change introduces. Pure."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from itertools import combinations
from typing import TYPE_CHECKING, NamedTuple

from hashell.authoring.diagnostics import UnfencedData, UnsafeSetting
from hashell.grammar.diagnostics import OneNodeOnly
from hashell.model.fencing_lease_policy.chains import find_reachable
from hashell.model.hazards import Hazard
from hashell.model.query.dlm import uses_dlm
from hashell.model.query.fencing import has_fence_device, has_watchdog_fencing, is_fencing_enabled
from hashell.model.single_writers import describe_claim, describe_second_instance, find_multiplier, list_data_resources
from hashell.model.values.scalars import boolean

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.fencing.targets import Target
    from hashell.grammar.agent_metadata import AgentDirectory
    from hashell.grammar.constraint_text.dependencies import Link, Note
    from hashell.grammar.editable_cib import Cib
    from hashell.model.query import CibQuery

Finding = OneNodeOnly | UnfencedData | UnsafeSetting

#: The boolean options that protect data, each with the hazard and the effect of turning it off.
_SAFEGUARDS = {
    "startup-fencing": (Hazard.NO_STARTUP_FENCING, "can be started while an unseen node still runs it"),
    "enable-startup-probes": (Hazard.NO_PROBES, "can be started a second time if it already runs"),
}


class _Subject(NamedTuple):
    """Something that has a hazard. After a change, it is recognized by its name or, if that is gone, by its content."""

    name: Hashable
    content: Hashable


def find_hazards(before: Cib | None, after: Cib, agents: AgentDirectory | None = None) -> Iterator[Finding]:
    """Yield a diagnostic with a `hazard` for each one that `after` has and `before` has not. Without `before`, for all.

    `agents` supplies the metadata of the fence agents that the catalogue lacks.
    """
    yield from _check_unfenced_data(before, after)
    yield from _check_options(before, after)
    yield from _check_stop_failures(before, after)
    yield from _check_clones(before, after)
    yield from _check_duplicates(before, after)
    if has_fence_device(after.query):
        yield from _check_fence_targets(before, after, agents)


def _select_new(old: Sequence[_Subject], new: Sequence[_Subject]) -> list[_Subject]:
    """Return the subjects that are neither among the old ones nor one of them under another name."""
    old_names, new_names = {each.name for each in old}, {each.name for each in new}
    renamed = Counter(each.content for each in old if each.name not in new_names)
    found = []
    for subject in (each for each in new if each.name not in old_names):
        renamed[subject.content] -= 1
        if renamed[subject.content] < 0:
            found.append(subject)
    return found


def _list_new_primitives(
    before: Cib | None, after: Cib, select: Callable[[CibQuery], list[_Element]]
) -> list[_Element]:
    """Return the primitives that `select` finds after a change, but did not find before it."""

    def index(query: CibQuery) -> dict[_Subject, _Element]:
        return {_identify(query, each): each for each in select(query)}

    found = index(after.query)
    known = index(before.query) if found and before is not None else {}
    return [found[each] for each in _select_new(list(known), list(found))]


def _identify(query: CibQuery, primitive: _Element) -> _Subject:
    agent = query.agent(primitive)
    return _Subject((primitive.get("id"), agent.type), (agent, frozenset(query.parameters(primitive).items())))


def _join_ids(elements: Sequence[_Element]) -> str:
    return ", ".join(each.get("id", "") for each in elements)


# -- data ----------------------------------------------------------------------------------------------------------


def _check_unfenced_data(before: Cib | None, after: Cib) -> Iterator[UnfencedData]:
    if not (names := _join_ids(_list_new_primitives(before, after, _list_unfenced_data))):
        return
    if _is_always_fencing(after.query):
        cause, hint = "the meta attribute `requires` waives fencing", "remove that attribute"
    else:
        cause, hint = "fencing is disabled", "`help Fencing` shows how to enable fencing"
    harm = "after a network failure, two nodes can write to it at once, which corrupts the data or loses writes"
    yield UnfencedData(message=f"the data of {names} is shared or replicated, but {cause}: {harm}", hint=hint)


def _list_unfenced_data(query: CibQuery) -> list[_Element]:
    data = list_data_resources(query)
    if not data or not _is_always_fencing(query):
        return data
    waivers = {"nothing", "quorum"}
    return [each for each in data if waivers.intersection(map(str.lower, query.meta(each).possible("requires")))]


def _is_always_fencing(query: CibQuery) -> bool:
    return is_fencing_enabled(query) and not _may_be_off(query, "stonith-enabled")


def _may_be_off(query: CibQuery, option: str) -> bool:
    return any(boolean(value) is False for value in query.options().possible(option))


def _may_ignore_quorum(query: CibQuery) -> bool:
    return "ignore" in map(str.lower, query.options().possible("no-quorum-policy"))


def _has_useless_watchdog(query: CibQuery) -> bool:
    return _may_ignore_quorum(query) and is_fencing_enabled(query) and has_watchdog_fencing(query)


def _check_options(before: Cib | None, after: Cib) -> Iterator[UnsafeSetting]:
    """Yield the cluster options that let data resources, or any resource under watchdog fencing, run twice."""

    def name_exposed(is_unsafe: Callable[[CibQuery], bool]) -> str:
        found = _list_new_primitives(
            before, after, lambda query: list_data_resources(query) if is_unsafe(query) else []
        )
        return _join_ids(found)

    if _may_ignore_quorum(after.query):
        restore = f"`configure property no-quorum-policy={'freeze' if uses_dlm(after.query) else 'stop'}`"
        if names := name_exposed(_may_ignore_quorum):
            message = (
                f"no-quorum-policy=ignore: an isolated node can start {names} with outdated data, or a second time"
            )
            hint = f"{restore} is safe; if most nodes are powered off, `cluster unblock --confirm-down` runs the rest"
            yield UnsafeSetting(hazard=Hazard.IGNORED_QUORUM, message=message, hint=hint)
        if _has_useless_watchdog(after.query) and (before is None or not _has_useless_watchdog(before.query)):
            message = (
                "watchdog fencing is unsafe with no-quorum-policy=ignore: a node that boots while it is isolated "
                "can start resources, and its watchdog does not reset it"
            )
            yield UnsafeSetting(hazard=Hazard.UNSAFE_TIMING, message=message, hint=f"{restore} is safe")
    for option, (hazard, effect) in _SAFEGUARDS.items():
        if names := name_exposed(partial(_may_be_off, option=option)):
            hint = f"`configure property {option}=true` is safe"
            yield UnsafeSetting(hazard=hazard, message=f"{option}=false: {names} {effect}", hint=hint)


def _check_stop_failures(before: Cib | None, after: Cib) -> Iterator[UnsafeSetting]:
    if names := _join_ids(_list_new_primitives(before, after, _list_ignoring_stop_failures)):
        message = f"on-fail=ignore: if {names} fails to stop or demote, another node takes over while it still writes"
        hint = "set on-fail=fence or on-fail=block for these operations"
        yield UnsafeSetting(hazard=Hazard.IGNORED_STOP_FAILURE, message=message, hint=hint)


def _list_ignoring_stop_failures(query: CibQuery) -> list[_Element]:
    def is_ignoring(primitive: _Element) -> bool:
        is_promotable = any(map(query.is_promotable, primitive.iterancestors("clone", "master")))
        operations = ("stop", "demote") if is_promotable else ("stop",)
        policies = (value for name in operations for value in query.operation_meta(primitive, name).possible("on-fail"))
        return "ignore" in map(str.lower, policies)

    return list(filter(is_ignoring, list_data_resources(query)))


# -- second instances ----------------------------------------------------------------------------------------------


def _check_clones(before: Cib | None, after: Cib) -> Iterator[OneNodeOnly]:
    for primitive in _list_new_primitives(before, after, _list_unsafe_clones):
        parent = next(primitive.iterancestors("clone", "master", "bundle"))
        message = describe_second_instance(after.query, primitive)
        hint = _advise_single_instance(after.query, primitive, parent)
        yield OneNodeOnly(owner=parent.get("id", ""), message=message, hint=hint)


def _advise_single_instance(query: CibQuery, primitive: _Element, parent: _Element) -> str:
    name, owner = primitive.get("id", ""), parent.get("id", "")
    if parent.tag == "bundle":
        hint = f"give {owner} one replica"
    elif len(parent.findall(".//primitive")) == 1:
        hint = f"run {name} without a clone"
    else:
        group = next(primitive.iterancestors()).get("id")
        hint = f"remove {name} from the group {group}, then colocate and order it with {owner}"
    is_mount = query.agent(primitive).type == "Filesystem"
    if is_mount and query.parameters(primitive).unconditional("fstype") in (None, "", "auto"):
        return f"set fstype if it is a cluster or network file system, such as gfs2 or nfs; otherwise {hint}"
    return hint


def _list_unsafe_clones(query: CibQuery) -> list[_Element]:
    multiplied = (each for each in query.primitives() if find_multiplier(query, each) is not None)
    return [each for each in multiplied if describe_second_instance(query, each)]


def _check_duplicates(before: Cib | None, after: Cib) -> Iterator[UnsafeSetting]:
    found = _find_duplicates(after)
    known = _find_duplicates(before) if found and before is not None else {}
    for claim, names in found.items():
        if len(names) > len(known.get(claim, ())):
            message = f"{' and '.join(names)} have {claim}, so several nodes could use it at once"
            hint = f"give each its own with `configure edit {names[-1]}`, or keep them together in a group"
            yield UnsafeSetting(hazard=Hazard.DUPLICATE_RESOURCE, message=message, hint=hint)


# -- fence devices -------------------------------------------------------------------------------------------------


def _check_fence_targets(before: Cib | None, after: Cib, agents: AgentDirectory | None) -> Iterator[UnsafeSetting]:
    found = _find_wrong_targets(after, agents)
    known = _find_wrong_targets(before, agents) if found and before is not None else {}
    yield from dict.fromkeys(found[each] for each in _select_new(list(known), list(found)))


def _find_wrong_targets(cib: Cib, agents: AgentDirectory | None) -> dict[_Subject, UnsafeSetting]:
    """Return the ways in which the fencing of one node would switch the server of another."""
    from hashell.client.fencing.targets import list_targets

    by_plug: dict[str, list[Target]] = defaultdict(list)
    for target in dict.fromkeys(list_targets(cib, agents)):
        by_plug[target.server.plug].append(target)
    pairs = [
        (one, other)
        for targets in by_plug.values()
        for one, other in combinations(targets, 2)
        if one.node.lower() != other.node.lower() and one.node and other.node and one.server.may_be(other.server)
    ]
    unlisted = {one.device: one for one, other in pairs if one.device == other.device and not one.is_listed}
    unlisted |= {each.device: each for targets in by_plug.values() for each in targets if not each.node}
    found = {_Subject(device, each.server): _describe_missing_list(each) for device, each in unlisted.items()}
    for one, other in pairs:
        if unlisted.keys().isdisjoint((one.device, other.device)):
            nodes = frozenset((one.node.lower(), other.node.lower()))
            found.setdefault(_Subject((nodes, one.server), one.server), _describe_same_server(one, other))
    return found


def _describe_missing_list(target: Target) -> UnsafeSetting:
    hint = "add params pcmk_host_list=NODE with the node that it controls"
    message = f"the device controls only {target.server}, but would be used to fence every node"
    return UnsafeSetting(hazard=Hazard.NO_HOST_LIST, owner=target.device, message=message, hint=hint)


def _describe_same_server(one: Target, other: Target) -> UnsafeSetting:
    through = "" if one.device == other.device else f" (through {one.device})"
    message = (
        f"fencing {other.node} would switch {other.server}, and so would fencing {one.node}{through}: "
        "one of them would count as fenced while it still runs"
    )
    hint = "give each node the address, plug or system of its own server"
    return UnsafeSetting(hazard=Hazard.SAME_FENCE_TARGET, owner=other.device, message=message, hint=hint)


# -- separate resources that use the same address, disk or guest ---------------------------------------------------


def _find_duplicates(cib: Cib) -> dict[str, list[str]]:
    """Map each thing that only one node may use at a time to the primitives that could use it on different nodes."""
    users: dict[str, list[_Element]] = defaultdict(list)
    for primitive in cib.query.primitives():
        if claim := describe_claim(cib.query, primitive):
            users[claim].append(primitive)
    shared = {claim: primitives for claim, primitives in users.items() if len(primitives) > 1}
    if not shared:
        return {}
    from hashell.grammar.constraint_text.dependencies import links_in  # slow to import, and rarely needed

    links, notes = links_in(cib.configuration)
    partners = _map_partners(cib, links)
    found = {}
    for claim, primitives in shared.items():
        enabled = [each for each in primitives if not cib.query.is_stopped(each)]
        owners = [_list_lineage(each)[-1] for each in enabled]
        is_together = find_reachable(owners[:1], partners).issuperset(owners)
        if not is_together and not _has_separate_places(cib, enabled, notes):
            found[claim] = [each.get("id", "") for each in enabled]
    return found


def _list_lineage(resource: _Element) -> list[str]:
    """Return the ids of a resource and of those that contain it, the outermost last."""
    return [each.get("id", "") for each in (resource, *resource.iterancestors("group", "clone", "master", "bundle"))]


def _map_partners(cib: Cib, links: Sequence[Link]) -> dict[str, set[str]]:
    """Map each top-level resource to those that a mandatory colocation keeps on the same node."""
    owners = {name: lineage[-1] for lineage in map(_list_lineage, cib.query.primitives()) for name in lineage}
    multiplied = {each.get("id") for each in cib.section("resources").iterchildren("clone", "master", "bundle")}
    partners: dict[str, set[str]] = defaultdict(set)
    for link in (each for each in links if each.relation == "with" and each.firm):
        first, then = owners.get(link.first, link.first), owners.get(link.then, link.then)
        if link.promoted or first not in multiplied:  # two resources can follow different instances of a clone
            partners[first].add(then)
            partners[then].add(first)
    return partners


def _has_separate_places(cib: Cib, primitives: Sequence[_Element], notes: Sequence[Note]) -> bool:
    """Return whether each primitive is confined in a way of its own.

    On separate nodes or sites, equal names usually mean different things, such as each node's local /dev/sdb.
    """
    from hashell.grammar.constraint_text.fields import NEEDS, NEVER

    is_opt_in = not cib.query.is_enabled("symmetric-cluster")
    limits = [note for note in notes if is_opt_in or note.relation in (NEVER, NEEDS)]
    places = {
        frozenset(_describe_place(cib, note) for note in limits if note.resource in lineage)
        for lineage in map(_list_lineage, primitives)
    }
    return all(places) and len(places) == len(primitives)


def _describe_place(cib: Cib, note: Note) -> Hashable:
    """Return what a constraint selects, so that two constraints with the same conditions give the same result."""
    constraint = cib.find(note.id)
    if constraint is None or not (rules := cib.query.rules(constraint)):
        return note.where
    conditions = (each for rule in rules for each in rule.iter("expression", "date_expression", "date_spec"))
    return frozenset(frozenset(item for item in each.items() if item[0] != "id") for each in conditions)
