"""Find ordering cycles: actions that wait for each other, so that a transition containing them cannot finish.

The check reads only the configuration, because a cycle stays hidden while its resources keep running. It follows the
orderings in docs/protocols/scheduler-actions.md 11.2 to 11.4.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter
from itertools import islice, pairwise
from typing import NamedTuple

from lxml.etree import _Element as Element

from hashell.grammar.diagnostics import OrderCycle
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import RESOURCES
from hashell.model.values.scalars import boolean

_INVERSE = {"start": "stop", "stop": "start", "promote": "demote", "demote": "promote"}
#: Finding a cycle takes one pass over the graph, so the number of reports is limited.
_MAX_CYCLES = 20


class _Event(NamedTuple):
    """A vertex in the graph that is used to detect cycles in order constraints.

    It stands for the beginning or end of a resource action, or for the point between a constraint's `first` and `then`
    actions.
    """

    owner: str
    action: str
    phase: str


class _Stage(NamedTuple):
    """One step of an order constraint: resources that may perform the same action in parallel."""

    resources: list[str]
    action: str


def find_order_cycles(cib: Cib, elements: list[Element]) -> Iterator[OrderCycle]:
    """Yield an error for each cycle of order constraints that involves an object being validated."""
    orders = sorted(cib.configuration.iterfind("constraints/rsc_order"), key=lambda order: order.get("id", ""))
    if not orders or not elements:
        return
    graph = _OrderGraph(cib)
    checked = {element.get("id", "") for element in elements}
    checked |= {member for name in checked for member in graph.expand(name)}
    for order in orders:
        name, stages = order.get("id", ""), list(graph.read_stages(order))
        if not (repeated := _find_repeated(stages)):
            graph.add_order(order, stages)
        elif checked & {name, repeated}:
            # Fatal because Pacemaker's scheduler aborts on an action that is ordered after itself.
            message = f"{repeated} is ordered after itself"
            yield OrderCycle(
                owner=name, constraints=(name,), message=message, hint=f"name {repeated} only once", fatal=True
            )
    for constraints, resources in islice(graph.remove_cycles(), _MAX_CYCLES):
        parents = {parent for name in resources for parent in graph.find_parents(name)}
        if checked & {*constraints, *resources, *parents}:
            causes = ", ".join([*constraints, *(f"the members of {name}" for name in sorted(parents))])
            yield OrderCycle(
                owner=constraints[-1],
                constraints=tuple(constraints),
                message=f"ordering cycle: {', '.join(resources)} wait for each other, so they cannot start or stop",
                hint=f"change one of: {causes}",
            )


def list_order_cycles(cib: Cib) -> list[OrderCycle]:
    """Return the ordering cycles of the whole configuration."""
    return list(find_order_cycles(cib, cib.configuration.findall("constraints/rsc_order")))


def _find_repeated(stages: list[_Stage]) -> str:
    """Return the id of a resource whose action an order constraint lists in two different steps, or "".

    Such an action would have to wait for itself.
    """
    first: dict[tuple[str, str], int] = {}
    for index, stage in enumerate(stages):
        for name in stage.resources:
            if first.setdefault((name, stage.action), index) != index:
                return name
    return ""


class _OrderGraph:
    """A dependency graph of resource actions, used to detect cycles in order constraints."""

    def __init__(self, cib: Cib) -> None:
        self._query = cib.query
        self._resources = {each.get("id", ""): each for each in cib.section("resources").iter(*RESOURCES)}
        self._members: dict[str, list[str]] = defaultdict(list)
        for name, resource in self._resources.items():
            if template := resource.get("template"):
                self._members[template].append(name)
        for tag in cib.configuration.iterfind("tags/tag"):
            self._members[tag.get("id", "")] = [ref.get("id", "") for ref in tag.iterchildren("obj_ref")]
        self._inputs: dict[_Event, list[_Event]] = defaultdict(list)
        self._boundaries: dict[str, list[_Event]] = defaultdict(list)
        self._added: set[Element] = set()

    def expand(self, name: str) -> list[str]:
        """Return the resources that a resource, tag or template id stands for."""
        return [each for each in self._members.get(name, [name]) if each in self._resources]

    def find_parents(self, name: str) -> list[str]:
        """Return the ids of the group, clone or bundle that enclose a resource, innermost first."""
        return [parent.get("id", "") for parent in self._resources[name].iterancestors(*RESOURCES)]

    def read_stages(self, order: Element) -> Iterator[_Stage]:
        """Split an order constraint into batches of resources that act in parallel, and yield them earliest first.

        For example, `A ( B C ) D` gives A, then B and C together, then D.
        """
        if first := order.get("first"):
            action = order.get("first-action", "start")
            yield _Stage(self.expand(first), action)
            yield _Stage(self.expand(order.get("then", "")), order.get("then-action", action))
        for each in self._query.children(order, "resource_set"):
            names = [name for ref in each.iterchildren("resource_ref") for name in self.expand(ref.get("id", ""))]
            action = each.get("action", "start")
            if boolean(each.get("sequential")) is False and each.get("kind", order.get("kind")) != "Serialize":
                yield _Stage(names, action)
            else:
                yield from (_Stage([name], action) for name in names)

    def add_order(self, order: Element, stages: list[_Stage]) -> None:
        """Add an order constraint to the cycle detection graph.

        The implicit orderings of its resources are added too, and so is the reverse order if it is symmetrical.
        """
        for top in (Cib.top_of(self._resources[name]) for stage in stages for name in stage.resources):
            if top not in self._added:
                self._added.add(top)
                self._add_resource(top, promotable=top.tag == "bundle" or self._query.is_promotable(top))
        self._add_stages(order.get("id", ""), stages)
        if boolean(order.get("symmetrical")) is not False and order.get("kind") != "Serialize":
            inverse = [_Stage(stage.resources, _INVERSE.get(stage.action, "")) for stage in reversed(stages)]
            self._add_stages(order.get("id", ""), inverse)

    def _add_stages(self, constraint: str, stages: list[_Stage]) -> None:
        for first, then in pairwise(stages):
            boundary = _Event(constraint, "", str(len(self._boundaries[constraint])))
            self._boundaries[constraint].append(boundary)
            self._inputs[boundary] = [_Event(name, first.action, "end") for name in first.resources]
            for name in then.resources:
                self._inputs[_Event(name, then.action, "begin")].append(boundary)

    def _add_resource(self, resource: Element, *, promotable: bool) -> None:
        name, children = resource.get("id", ""), list(resource.iterchildren(*RESOURCES))
        members = [child.get("id", "") for child in children]
        is_ordered = len(members) > 1 and boolean(self._query.meta(resource).get("ordered")) is not False
        for action in _INVERSE if promotable else ("start", "stop"):
            begin, end = _Event(name, action, "begin"), _Event(name, action, "end")
            self._inputs[end] += [begin, *(_Event(member, action, "end") for member in members)]
            for member in members:
                self._inputs[_Event(member, action, "begin")].append(begin)
            if is_ordered:
                for first, then in pairwise(members if action in ("start", "promote") else members[::-1]):
                    self._inputs[_Event(then, action, "begin")].append(_Event(first, action, "end"))
        if promotable:
            self._inputs[_Event(name, "promote", "begin")].append(_Event(name, "start", "end"))
            self._inputs[_Event(name, "stop", "begin")].append(_Event(name, "demote", "end"))
        for child in children:
            self._add_resource(child, promotable=promotable)

    def remove_cycles(self) -> Iterator[tuple[list[str], list[str]]]:
        """Yield the sorted constraint ids and resource ids of each ordering cycle.

        Each cycle is then broken by removing its last constraint from the graph, so that the next one can be found.
        """
        while owners := {event.owner for event in self._find_cycle()}:
            constraints = sorted(owners & self._boundaries.keys())
            if not constraints:  # caused by duplicate resource ids, which schema validation reports
                return
            yield constraints, sorted(owners.difference(constraints))
            for boundary in self._boundaries.pop(constraints[-1]):
                del self._inputs[boundary]

    def _find_cycle(self) -> list[_Event]:
        try:
            TopologicalSorter(self._inputs).prepare()
        except CycleError as error:
            return list(error.args[1])
        return []
