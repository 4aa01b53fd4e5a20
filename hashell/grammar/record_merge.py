"""Merges a cluster's data records into a CIB that is to replace the cluster's. No I/O.

The front ends and the CIB manager both use it, so that the result does not depend on the client.
"""

from __future__ import annotations

from collections.abc import Collection
from copy import deepcopy

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.editable_cib import Cib
from hashell.grammar.id_store import IdStore
from hashell.grammar.syntax_tree import CONTAINERS, detach, substitute
from hashell.lightclass import dataclass, field
from hashell.model import election
from hashell.model.data_records import (
    DRBD_BAN_PREFIX,
    Record,
    RecordKey,
    RecordReader,
    find_successor,
    has_equivalent,
    list_allowed_nodes,
    list_pairs,
)
from hashell.model.query import CibQuery
from hashell.model.quorum.start_alone import list_replicated


@dataclass
class MergedRecords:
    """A CIB with the cluster's own data records, and how these differed from the input."""

    root: Element
    own: list[Record] = field(default_factory=list)  #: the cluster's records that were merged
    kept: list[Record] = field(default_factory=list)  #: those of them that the input changed or lacked
    ignored: list[Record] = field(default_factory=list)  #: the input's records that the cluster does not have


def merge_records(current: Element, wanted: Element, overrides: Collection[RecordKey] = ()) -> MergedRecords:
    """Return `wanted` with the data records of the `current` CIB, except for those that the user `overrides`.

    Neither CIB is modified. The records of a resource that is new to the cluster are taken from `wanted`, because some
    agents, such as PAF, promote no instance of a restored cluster without them.
    """
    if not may_differ(current, wanted):
        return MergedRecords(wanted)
    reader = RecordReader(current, wanted)
    old = {key: record for key, record in reader.read(current).items() if key not in overrides}
    if not old and not reader.read(wanted):
        return MergedRecords(wanted)
    result = MergedRecords(deepcopy(wanted), own=list(old.values()))
    new = {key: record for key, record in reader.read(result.root).items() if key not in overrides}
    for record in old.values():
        restore = _restore_ban if record.key.kind == "ban" else _restore_pair
        if restore(record, current, result.root, new):
            result.kept.append(record)
    if any(record.is_replica_list or record.is_election for record in old.values()):
        restore_property(
            "dc-version", current, result.root
        )  # another value would void the lists, and stop the elections
    known = {record.resource for record in reader.read(current).values() if not record.is_kept_by_cluster}
    for record in new.values():
        if record.key.kind == "ban" and has_equivalent(current, record):
            continue  # it is in force under another id, which this change may delete
        if record.is_kept_by_cluster or record.resource in known or not _can_adopt(record, current, wanted):
            _remove(record.element)
            result.ignored.append(record)
    return result


def without_elections(cib: Element, resources: Collection[str]) -> Element:
    """Return a CIB without the election records of some primitives. It is a copy, unless there are none."""
    result = deepcopy(cib) if resources else cib
    for name in resources:
        while (pair := election.find_pair(result, name)) is not None:
            _remove(pair)
    return result


def may_differ(before: Element, after: Element) -> bool:
    """Return False if two CIBs certainly have the same records. Most edits are answered by this quick test."""
    bans = "configuration/constraints/rsc_location[starts-with(@id, $prefix) or starts-with(@id, 'cli-ban-')]"
    if any(cib.xpath(bans, prefix=DRBD_BAN_PREFIX) for cib in (before, after)):
        return True
    old, new = (
        [(key, _parent(pair).get("id"), pair.get("id"), pair.get("value")) for key, pair in list_pairs(cib)]
        for cib in (before, after)
    )
    return old != new


def restore_property(name: str, current: Element, root: Element) -> None:
    """Give a cluster property in `root` the value that it has in the `current` CIB, if it has one."""
    key = RecordKey("property", name)
    old, new = (
        {each: Record(each, pair.get("value", ""), "", pair) for each, pair in list_pairs(cib) if each == key}
        for cib in (current, root)
    )
    if old:
        _restore_pair(old[key], current, root, new)


def _can_adopt(record: Record, current: Element, wanted: Element) -> bool:
    """Return whether a record from the input is that of a new resource, and would let a node of this cluster run it."""
    old, new = ({each.get("id") for each in CibQuery(cib).primitives()} for cib in (current, wanted))
    if record.resource in old or (record.resource not in new and any(True for _ in list_replicated(CibQuery(current)))):
        return False
    has_nodes = wanted.find("configuration/nodes/node") is not None
    if record.key.name.startswith(DRBD_BAN_PREFIX) and has_nodes:
        return bool(list_allowed_nodes(record.element, wanted))
    return True


def _restore_pair(record: Record, current: Element, root: Element, new: dict[RecordKey, Record]) -> bool:
    """Give a node attribute or property its recorded value, and remove it from `new`. Return whether it differed."""
    given, block = new.pop(record.key, None), _parent(record.element)
    if given is not None:
        # Agents look for a property in a set of their own, and for a node attribute in any set.
        is_in_place = record.key.kind != "property" or _parent(given.element).get("id") == block.get("id")
        for key, pair in list(list_pairs(root)):
            if key == record.key and not (pair is given.element and is_in_place):
                _remove(pair)
        if is_in_place:
            given.element.set("value", record.value)
            return given.value != record.value
    ids = IdStore.of(root)
    owner = _find_or_add_owner(record, root)
    target = next((each for each in owner.iterchildren(block.tag) if each.get("id") == block.get("id")), None)
    if target is None:
        target = etree.SubElement(owner, block.tag, id=ids.new(block.get("id", "")))
    pair = deepcopy(record.element)
    pair.set("id", ids.new(pair.get("id", "")))
    target.insert(block.index(record.element), pair)
    return True


def _find_or_add_owner(record: Record, root: Element) -> Element:
    """Return the element that holds a record's attribute set. A node stays in the CIB for the sake of its records."""
    cib = Cib(root)
    if record.key.kind == "property":
        return cib.section("crm_config")
    for node in cib.section("nodes").iterchildren("node"):
        if node.get("uname") == record.key.node:
            return node
    node = deepcopy(_parent(_parent(record.element)))
    node[:] = []
    cib.section("nodes").append(node)
    return node


def _restore_ban(record: Record, current: Element, root: Element, new: dict[RecordKey, Record]) -> bool:
    """Copy a ban to the resource that now manages its data, and remove it from `new`. Return whether it differed."""
    ban = deepcopy(record.element)
    successor, resource = find_successor(record.resource, current, root), ban.get("rsc", "")
    if successor is not None:
        lineage = [each.get("id", "") for each in (successor, *successor.iterancestors(*CONTAINERS))]
        if record.key.name.startswith(DRBD_BAN_PREFIX):
            # The handler derives the id from the clone's name, and would never remove a constraint with another id.
            ban.set("rsc", lineage[-1])
            if record.key.name.endswith(f"-{resource}"):
                ban.set("id", record.key.name.removesuffix(resource) + lineage[-1])
        else:
            ban.set("rsc", lineage[0])
    names = dict.fromkeys((record.key.name, ban.get("id", "")))
    given = [each for name in names if (each := new.pop(RecordKey("ban", name), None)) is not None]
    for each in given[1:] if successor is not None else given:
        detach(each.element)
    if successor is None:
        return False  # a constraint cannot outlast its resource; `check_overrides` reports that
    for each in given[:1]:
        each.element.clear()
    ids = IdStore.of(root)  # the input may have a renamed copy
    for part in ban.iterdescendants("rule", "expression", "date_expression"):
        part.set("id", ids.new(part.get("id", "")))
    if given:
        substitute(given[0].element, ban)
    else:
        Cib(root).section("constraints").insert(_parent(record.element).index(record.element), ban)
    return not given or given[0].value != record.value


def _remove(element: Element) -> None:
    """Remove a record, and its attribute set if that holds nothing else."""
    is_last = element.tag == "nvpair" and len(_parent(element).findall("nvpair")) == 1
    detach(_parent(element) if is_last else element)


def _parent(element: Element) -> Element:
    return next(element.iterancestors())
