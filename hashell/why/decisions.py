"""Runs the scheduler on a CIB while recording the reasons for its decisions, and looks those reasons up."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable
from copy import deepcopy
from functools import cached_property
from typing import TYPE_CHECKING

from hashell.client.diagnostics import ChangeImpossible
from hashell.model.data_records import Record, RecordReader
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.scheduler_passes import prepare_preview
from hashell.model.text.node_names import unknown_node_hint
from hashell.model.text.spelling import closest_match
from hashell.model.values.dates import DateTime
from hashell.stack.pengine import (
    INF,
    Variant,
    effective_now,
    find_resource,
    new_working_set,
    resource_changes,
    run,
    upgrade,
)
from hashell.stack.pengine.decision_log import ClearedFlag, Entry, Kind, Ledger
from hashell.status.dashboard.inactive_resources import list_lineage
from hashell.status.dc_waits import describe_fencing_retries, find_postponed_fencing
from hashell.status.start_records import LEAVING, restore_start_records
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.wait_reasons import Wait
    from hashell.stack.pengine import Action, Colocation, Node, Resource, ResourceChange
    from hashell.why.explanation import Answer, Cause


class SchedulerDecisions(ABC):
    """Runs the scheduler on a copy of a CIB and records the reason for each decision, for the `why` command.

    A subclass implements the abstract methods, which trace causes from one resource to another.

    `now` is the date at which rules are evaluated: by default the CIB's `execution-date`, or else the current time.
    `silent` holds the ids of lost nodes whose fencing leases have expired, and `waits` is what the DC waits for. Raises
    HashellError if the scheduler rejects the CIB.
    """

    def __init__(
        self,
        cib: _Element,
        now: DateTime | None = None,
        silent: Collection[int] = (),
        waits: Iterable[Wait] = (),
        excluded: Collection[str] = (),
    ) -> None:
        tree = deepcopy(cib)
        self.original, self._silent, self._waits = cib, silent, tuple(waits)
        self.excluded = excluded  #: offline nodes that are running but cannot join
        self.postponed = find_postponed_fencing(self._waits)
        self.fencing_retries = describe_fencing_retries(self._waits)
        # The resources recovered elsewhere before their lost node was fenced.
        self.taken_over = {resource for _, resource in prepare_preview(tree, silent).taken_over}
        restore_start_records(tree, LEAVING)
        upgrade(tree)
        self.ws = new_working_set(tree, now=now or effective_now(tree, host_now()))
        self.ledger = self.ws.ledger = Ledger()
        result = run(self.ws)
        if not self.ws.accepted:
            raise HashellError(*result.messages)
        self.leaves = [leaf for top in self.ws.resources for leaf in top.leaves()]
        self._query = CibQuery(tree, self.ws.now)
        self.elements: dict[str, _Element] = {}
        for element in tree.iter("*"):
            id = element.get("id")
            if id and "id-ref" not in element.attrib:
                self.elements.setdefault(id, element)
        self.changes: dict[str, ResourceChange] = {change.id: change for change in resource_changes(self.ws)}
        self._entries: dict[str, list[Entry]] = {}
        for entry in self.ledger.entries:
            self._entries.setdefault(entry.rsc.id, []).append(entry)
        self.traced: dict[str, list[Cause]] = {}  #: the results of `stopped_causes` by resource id
        self._losses: dict[int, list[ClearedFlag]] = {}
        for loss in self.ledger.losses:
            self._losses.setdefault(loss.action.id, []).append(loss)

    @abstractmethod
    def stopped_causes(self, rsc: Resource) -> list[Cause]:
        """Return the reasons why the resource runs on no node."""

    @abstractmethod
    def unmanaged_causes(self, rsc: Resource) -> list[Cause]:
        """Return the reasons why the resource is unmanaged or blocked."""

    @abstractmethod
    def role_answer(self, rsc: Resource) -> Answer | None:
        """Explain the role of a promotable clone instance."""

    def decide_again(self, cib: _Element) -> SchedulerDecisions:
        """Run the scheduler on another CIB under the same circumstances. Raises HashellError."""
        return type(self)(cib, self.ws.now, self._silent, self._waits, self.excluded)

    def find_record(self, id: str) -> Record | None:
        """Return the data record that is stored in the CIB element with this id, or None."""
        return self._records.get(id)

    @cached_property
    def _records(self) -> dict[str, Record]:
        records = RecordReader(self.original).read(self.original, transient=True)
        return {record.element.get("id", ""): record for record in records.values()}

    def describe_condition(self, *nodes: Node) -> str:
        """Return " if NODE is fenced" for those of a resource's nodes that may still return, or "" if there is none."""
        names = list(dict.fromkeys(node.name for node in nodes if node.unclean and node.name in self.postponed))
        return f" if {' and '.join(names)} {'is' if len(names) == 1 else 'are'} fenced" if names else ""

    def resource(self, name: str) -> Resource:
        """Return the resource with the given name. Raises HashellError if there is none.

        If the named resource is cloned, the clone is returned instead.
        """
        found = find_resource(self.ws, name)
        if found is None:
            for top in self.ws.resources:
                for rsc in top.walk():
                    if name in (rsc.xml_id(), rsc.display_id()):
                        return self.collective(rsc) or rsc
            known = dict.fromkeys(rsc.xml_id() for top in self.ws.resources for rsc in top.walk())
            near = closest_match(name, known)
            hint = f"did you mean {near}?" if near else f"the resources are: {', '.join(known) or 'none'}"
            raise HashellError(ChangeImpossible(message=f"there is no resource '{name}'", hint=hint))
        # All instances share the cloned resource's name, so explain the whole clone rather than the first instance.
        copies = found.parent is not None and found.parent.variant == Variant.CLONE and found.parent.parent is None
        return found.parent if copies and found.parent is not None and name == found.xml_id() else found

    def node(self, name: str) -> Node:
        found = self.ws.find_node(name)
        if found is None:
            known = [node.name for node in self.ws.nodes]
            raise HashellError(
                ChangeImpossible(message=f"there is no node '{name}'", hint=unknown_node_hint(name, known))
            )
        return found

    def collective(self, rsc: Resource) -> Resource | None:
        """Return the clone that contains or is `rsc`, or None."""
        return next((each for each in list_lineage(rsc) if each.variant == Variant.CLONE), None)

    def entries(self, rsc: Resource, node: Node | None) -> list[Entry]:
        """Return the placement reasons that the scheduler recorded for a resource and its parents.

        If a node is given, reasons about other nodes are omitted.
        """
        found: list[Entry] = []
        for each in list_lineage(rsc):
            for entry in self._entries.get(each.id, ()):
                about_part = each is not rsc and entry.kind in (Kind.LOCATION, Kind.HEALTH)
                if not about_part and (entry.node is None or node is None or entry.node is node):
                    found.append(entry)
        return found

    def facts(self, rsc: Resource, *kinds: str) -> list[Entry]:
        return [entry for entry in self.entries(rsc, None) if entry.kind in kinds]

    def losses(self, action: Action) -> list[ClearedFlag]:
        return self._losses.get(action.id, [])

    def colocation(self, id: str, rsc: Resource, other: Resource) -> Colocation | None:
        """Return the colocation with this id whose primary or dependent resource is `other`, or None."""
        found = (each for each in self.ws.colocation_constraints if other in (each.primary, each.dependent))
        return next((each for each in found if each.id == id), None)

    def keeps_apart(self, entry: Entry, rsc: Resource) -> bool:
        """Return whether a placement reason recorded by the scheduler comes from a negative colocation."""
        coloc = self.colocation(entry.id, rsc, entry.other) if entry.other is not None else None
        return coloc is not None and coloc.score < 0

    def ordering(self, first: Resource | None, then: Resource | None) -> str:
        """Return the id of the constraint or group that orders `first` before `then` (or their ancestors)."""
        if first is None or then is None:
            return ""
        firsts, thens = list_lineage(first), list_lineage(then)
        for id, order in self.ledger.orders:
            if order.rsc1 in firsts and order.rsc2 in thens:
                return id
            if order.rsc1 is None and order.rsc2 in thens and order.task1 == f"clone-one-or-more:{id}":
                return id
        group = next((rsc for rsc in firsts[1:] if rsc in thens and rsc.variant == Variant.GROUP), None)
        return group.id if group is not None else ""

    def pair(self, rsc: Resource, name: str, tag: str = "meta_attributes") -> tuple[str, Resource | None]:
        """Find where a resource's attribute is set, and return (id of the nvpair, resource that defines it).

        The defining resource is `rsc` or one of its parents. It is None if the value comes from the resource defaults.
        If the attribute is not set at all, the result is ("", None).
        """
        for each in list_lineage(rsc):
            if (pair := self._query.attributes(each.xml, tag).source(name)) is not None:
                return pair.get("id", ""), each
        default = self._query.meta(rsc.xml).source(name)
        return "" if default is None else default.get("id", ""), None

    def option(self, name: str) -> str:
        """Return the id of the nvpair that sets a cluster option, or ""."""
        pair = self._query.options().source(name)
        return "" if pair is None else pair.get("id", "")

    def node_pair(self, node: Node, *names: str) -> str:
        """Find the nvpair that sets a node attribute such as `standby`, so that an explanation can cite it.

        `names` are prefixes of the attribute's name. Return the id of the nvpair, or "" if none matches.
        Transient attributes are searched first.
        """
        for tag in ("node_state", "node"):
            for element in self.ws.cib.iter(tag):
                if (element.get("uname") or "").lower() != node.name.lower():
                    continue
                owners = element.findall("transient_attributes") if tag == "node_state" else [element]
                found = (self._query.attributes(owner, "instance_attributes") for owner in owners)
                for pair in (source for attributes in found for source in attributes.sources()):
                    if any((pair.get("name") or "").startswith(name) for name in names):
                        return pair.get("id") or ""
        return ""


def is_ban(entry: Entry) -> bool:
    """Return whether a placement reason recorded by the scheduler bans the resource from a node."""
    return entry.value is not None and (entry.value <= -INF or (entry.after is not None and entry.after <= -INF))
