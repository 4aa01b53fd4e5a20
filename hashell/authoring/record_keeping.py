"""Keeps the cluster's data records when a file, backup, shadow CIB or rollback has other values."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from copy import deepcopy
from itertools import groupby

from lxml.etree import _Element as Element

from hashell.authoring.declarative_config.comparison import compute_signature
from hashell.authoring.diagnostics import RecordOverridden, RecordsKept
from hashell.client.diagnostics import Warned
from hashell.grammar.record_merge import may_differ, merge_records
from hashell.grammar.syntax_tree import substitute
from hashell.lightclass import dataclass, field
from hashell.model.cib.merge import are_elements_equal
from hashell.model.data_records import Record, RecordKey, RecordReader, describe_holders, find_overridden
from hashell.model.diagnostics import Diagnostic
from hashell.model.query import CibQuery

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
        kept, ignored = ([each for each in found if not each.is_kept_by_cluster] for found in (self.kept, self.ignored))
        if kept:
            yield RecordsKept(message=f"kept what the cluster has recorded about the data: {_join(kept)}")
        if ignored:
            yield RecordsKept(
                message=f"ignored records about the data that the cluster does not have: {_join(ignored)}; "
                f"only a command that names a record sets it: {name_commands(each.key for each in ignored)}"
            )


def keep_records(current: Element, wanted: Element, overrides: Collection[RecordKey] = ()) -> KeptRecords:
    """Return `wanted` with the data records of the `current` CIB, except for those that the user `overrides`.

    Neither CIB is modified. What differed only in its records gets its present XML back, so that it is no change.
    """
    merged = merge_records(current, wanted, overrides)
    _restore_equivalent(current, merged.root, [*merged.own, *merged.ignored])
    return KeptRecords(merged.root, merged.kept, merged.ignored)


def is_same_configuration(one: Element, other: Element) -> bool:
    """Return whether two CIBs have the same configuration, apart from the data records."""
    return are_elements_equal(one.find("configuration"), keep_records(one, other).root.find("configuration"))


def list_changed_keys(before: Element, after: Element) -> set[RecordKey]:
    """Return the places of the data records that an edit has set, changed or deleted."""
    if not may_differ(before, after):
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
        hint="keep the node with the current data running until the other replicas have caught up; "
        "override the records only if that data is lost for good, or if you have checked the replicas yourself",
    )


def describe_lost_election(cib: Element, resource: str) -> Diagnostic:
    """Return the warning that the election record of a primitive in `cib` is dropped."""
    return Warned(
        message=f"the record of {resource} is dropped; according to it, {describe_holders(cib, resource)}",
        hint="before this data is used again, name the node with the newest: `resource force-promote RESOURCE NODE`",
    )


def check_adoptions(before: Element, after: Element) -> Iterator[Diagnostic]:
    """Yield a warning for each new resource whose data records come from the input, and so may be outdated."""
    if not may_differ(before, after):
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


def _restore_equivalent(current: Element, root: Element, records: Collection[Record]) -> None:
    """Restore the XML of each node or property set that differed only in its records, so that it is no change."""
    if not records:
        return
    old, new = _index_owners(current), _index_owners(root)
    affected = {(record.key.kind, record.key.node) for record in records}
    for key, element in new.items():
        is_affected = (("attribute", key[1]) if key[0] == "node" else ("property", "")) in affected
        if is_affected and key in old and compute_signature(element) == compute_signature(old[key]):
            substitute(element, deepcopy(old[key]))


def _index_owners(cib: Element) -> Mapping[tuple[str, str], Element]:
    nodes = {("node", each.get("uname", "")): each for each in cib.iterfind("configuration/nodes/node")}
    return nodes | {("set", each.get("id", "")): each for each in cib.iterfind("configuration/crm_config/*")}


def _join(records: Collection[Record]) -> str:
    return ", ".join(map(str, records))
