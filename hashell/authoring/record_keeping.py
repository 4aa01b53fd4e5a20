"""Keeps the cluster's data records when a file, backup, shadow CIB or rollback has other values."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from copy import deepcopy
from itertools import groupby

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.declarative_config.comparison import compute_signature
from hashell.authoring.diagnostics import RecordOverridden, RecordsKept
from hashell.authoring.fencing_warnings import check_unfenced_data
from hashell.client.diagnostics import Warned
from hashell.grammar.editable_cib import Cib
from hashell.grammar.id_store import IdStore
from hashell.grammar.syntax_tree import CONTAINERS, detach, substitute
from hashell.lightclass import dataclass, field
from hashell.model.cib.merge import are_elements_equal
from hashell.model.data_records import (
    DRBD_BAN_PREFIX,
    Record,
    RecordKey,
    RecordReader,
    describe_holders,
    find_overridden,
    find_successor,
    has_equivalent,
    list_allowed_nodes,
    list_pairs,
)
from hashell.model.diagnostics import Diagnostic
from hashell.model.query import CibQuery
from hashell.model.start_alone import list_replicated

_COMMANDS = {"attribute": "`node attribute`", "property": "`configure property`", "ban": "`configure edit`"}


@dataclass
class KeptRecords:
    """A CIB with the cluster's own data records, and how these differed from the input."""

    root: Element
    kept: list[Record] = field(default_factory=list)  #: the cluster's records that the input changed or lacked
    ignored: list[Record] = field(default_factory=list)  #: the input's records that the cluster does not have

    def list_notes(self) -> Iterator[Diagnostic]:
        """Yield the messages that say what was kept and what was ignored."""
        # Every promotable clone has a list of current replicas, and no hand-written file does.
        kept, ignored = ([each for each in found if not each.is_replica_list] for found in (self.kept, self.ignored))
        if kept:
            yield RecordsKept(message=f"kept what the cluster has recorded about the data: {_join(kept)}")
        if ignored:
            yield RecordsKept(
                message=f"ignored records about the data that the cluster does not have: {_join(ignored)}; "
                f"only a command that names a record sets it: {name_commands(each.key for each in ignored)}"
            )


def keep_records(current: Element, wanted: Element, overrides: Collection[RecordKey] = ()) -> KeptRecords:
    """Return `wanted` with the data records of the `current` CIB, except for those that the user `overrides`.

    Neither CIB is modified. The records of a resource that is new to the cluster are taken from `wanted`, because some
    agents, such as PAF, promote no instance of a restored cluster without them.
    """
    if not _may_differ(current, wanted):
        return KeptRecords(wanted)
    reader = RecordReader(current, wanted)
    old = {key: record for key, record in reader.read(current).items() if key not in overrides}
    if not old and not reader.read(wanted):
        return KeptRecords(wanted)
    result = KeptRecords(deepcopy(wanted))
    new = {key: record for key, record in reader.read(result.root).items() if key not in overrides}
    for record in old.values():
        restore = _restore_ban if record.key.kind == "ban" else _restore_pair
        if restore(record, current, result.root, new):
            result.kept.append(record)
    if any(record.is_replica_list for record in old.values()):
        _restore_dc_version(current, result.root)
    known = {record.resource for record in reader.read(current).values() if not record.is_replica_list}
    for record in new.values():
        if record.key.kind == "ban" and has_equivalent(current, record):
            continue  # it is in force under another id, which this change may delete
        if record.is_replica_list or record.resource in known or not _can_adopt(record, current, wanted):
            _remove(record.element)
            result.ignored.append(record)
    _restore_equivalent(current, result.root, [*old.values(), *result.ignored])
    return result


def is_same_configuration(one: Element, other: Element) -> bool:
    """Return whether two CIBs have the same configuration, apart from the data records."""
    return are_elements_equal(one.find("configuration"), keep_records(one, other).root.find("configuration"))


def list_changed_keys(before: Element, after: Element) -> set[RecordKey]:
    """Return the places of the data records that an edit has set, changed or deleted."""
    if not _may_differ(before, after):
        return set()
    reader = RecordReader(before, after)
    old, new = ({(key, record.value) for key, record in reader.read(cib).items()} for cib in (before, after))
    return {key for key, _ in old ^ new}


def name_commands(keys: Iterable[RecordKey]) -> str:
    """Return the commands that set the records in these places."""
    return " or ".join(sorted({_COMMANDS[key.kind] for key in keys} or _COMMANDS.values()))


def advise_restoring(current: Element, wanted: Element) -> str:
    """Return the remedy for a rollback that would have changed only data records."""
    return f"to restore a value, name it in {name_commands(list_changed_keys(current, wanted))}"


def check_data(before: Element, after: Element) -> list[Diagnostic]:
    """Return the warnings that a change overrides data records, or leaves data without fencing."""
    return [*check_overrides(before, after), *check_unfenced_data(Cib(before), Cib(after))]


def check_overrides(before: Element, after: Element, *, transient: bool = False) -> Iterator[Diagnostic]:
    """Yield a warning for each resource whose data records a change overrides. It names the node with the data."""
    overridden = sorted(find_overridden(before, after, transient=transient), key=lambda record: record.resource)
    for resource, records in groupby(overridden, lambda record: record.resource):
        changes = (f"{'overrides' if before in each.element.iterancestors() else 'adds'} {each}" for each in records)
        yield _warn_of_loss(before, resource, f"{' and '.join(changes)}, among the records about the data")


def describe_outdated_promotion(cib: Element, record: Record) -> Diagnostic:
    """Return the warning that a change gets a node promoted against its record."""
    return _warn_of_loss(cib, record.resource, f"promotes {record.key.node} although its agent has recorded {record}")


def _warn_of_loss(cib: Element, resource: str, effect: str) -> Diagnostic:
    return RecordOverridden(
        message=f"this change {effect}: {describe_holders(cib, resource)}, "
        "and promoting an outdated replica loses every write that it lacks",
        hint="do this only if that data is lost for good, or if you have checked the replicas yourself",
    )


def check_adoptions(before: Element, after: Element) -> Iterator[Diagnostic]:
    """Yield a warning for each new resource whose data records come from the input, and so may be outdated."""
    if not _may_differ(before, after):
        return
    reader = RecordReader(before, after)
    old, new = ({record.resource for record in reader.read(cib).values()} for cib in (before, after))
    added = {each.get("id") for each in CibQuery(after).primitives()}
    added -= {each.get("id") for each in CibQuery(before).primitives()}
    for resource in sorted((new - old) & added):
        yield Warned(
            message=f"{resource} is new to this cluster, so its records about the data are taken from the input: "
            f"{describe_holders(after, resource)}",
            hint="if that has changed since the input was saved, check the replicas before clients use them",
        )


def _may_differ(before: Element, after: Element) -> bool:
    """Return False if two CIBs certainly have the same records. Most edits are answered by this quick test."""
    bans = "configuration/constraints/rsc_location[starts-with(@id, $drbd) or starts-with(@id, 'cli-ban-')]"
    if any(cib.xpath(bans, drbd=DRBD_BAN_PREFIX) for cib in (before, after)):
        return True
    old, new = (
        [(key, _parent(pair).get("id"), pair.get("id"), pair.get("value")) for key, pair in list_pairs(cib)]
        for cib in (before, after)
    )
    return old != new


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


def _restore_dc_version(current: Element, root: Element) -> None:
    """Keep the cluster's `dc-version`, because another would void the lists of current replicas."""
    key = RecordKey("property", "dc-version")
    old, new = (
        {each: Record(each, pair.get("value", ""), "", pair) for each, pair in list_pairs(cib) if each == key}
        for cib in (current, root)
    )
    if old:
        _restore_pair(old[key], current, root, new)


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


def _restore_equivalent(current: Element, root: Element, records: Collection[Record]) -> None:
    """Restore the XML of each node or property set that differed only in its records, so that it is no change."""
    old, new = _index_owners(current), _index_owners(root)
    affected = {(record.key.kind, record.key.node) for record in records}
    for key, element in new.items():
        is_affected = (("attribute", key[1]) if key[0] == "node" else ("property", "")) in affected
        if is_affected and key in old and compute_signature(element) == compute_signature(old[key]):
            substitute(element, deepcopy(old[key]))


def _index_owners(cib: Element) -> Mapping[tuple[str, str], Element]:
    nodes = {("node", each.get("uname", "")): each for each in cib.iterfind("configuration/nodes/node")}
    return nodes | {("set", each.get("id", "")): each for each in cib.iterfind("configuration/crm_config/*")}


def _remove(element: Element) -> None:
    """Remove a record, and its attribute set if that holds nothing else."""
    is_last = element.tag == "nvpair" and len(_parent(element).findall("nvpair")) == 1
    detach(_parent(element) if is_last else element)


def _parent(element: Element) -> Element:
    return next(element.iterancestors())


def _join(records: Collection[Record]) -> str:
    return ", ".join(map(str, records))
