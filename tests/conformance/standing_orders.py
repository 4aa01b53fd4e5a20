"""Compare standing orders with the DC's transition, for the loss of each active node in every scheduler case.

    python -m tests.conformance.standing_orders [REGEX] [--quiet]

A case is right when, for each node lost,

- whichever node is DC then, its transition has the same starts on the same nodes;
- once they are under way, and once they are done, no transition stops them, or starts them anywhere else.

All resources are taken as covered, so that there is something to compare.
"""

from __future__ import annotations

import os
import re
import sys
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from multiprocessing import Pool

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.operation import OperationResult
from hashell.model.operation.history import AgentTraits, record
from hashell.model.result_codes import ExecStatus
from hashell.model.values.dates import local_now
from hashell.model.values.scalars import integer_of
from hashell.stack.crmd.executor.node_executor import parse_operation_request
from hashell.stack.crmd.failover.plans import PlannedStart, extract_planned_starts
from hashell.stack.crmd.failover.scheduler_input import (
    depends_on_dc,
    find_exclusive_resources,
    is_worth_planning,
    mark_started,
    simulate_node_loss,
)
from hashell.stack.crmd.graph.transition import Action, Transition, unpack
from hashell.stack.pengine import schedule
from hashell.stack.pengine.unpack.schema_upgrade import upgrade
from tests.conformance.scheduler_runner import cases_dir, load

#: The time of day of a case that does not tell its own.
_WHEN = 1_700_000_000


@dataclass
class Verdict:
    """The counts of what was checked in one case, and its faults."""

    name: str
    losses: int = 0
    orders: int = 0
    faults: list[str] = field(default_factory=list)


def judge(name: str) -> Verdict:
    """Lose each node of a case in turn."""
    verdict = Verdict(name)
    cib = etree.parse(str(cases_dir() / "xml" / f"{name}.xml")).getroot()
    upgrade(cib)
    _cover(cib)
    _number(cib)
    online = [
        integer_of(state, "id")
        for state in cib.iterfind("status/node_state")
        if state.get("crmd") not in (None, "0", "offline") and (state.get("id") or "").isdecimal()
    ]
    running = find_exclusive_resources(cib)
    dc = integer_of(cib, "dc-uuid")
    dc = dc if dc in online else max(online, default=0)
    if depends_on_dc(cib):
        running.pop(dc, None)
    if not is_worth_planning(cib):
        running = {}
    for lost in online:
        if lost in running and len(online) > 1:
            verdict.losses += 1
            left = [node for node in online if node != lost]
            faults = _lose(cib, lost, running[lost], left if lost == dc else [dc], verdict)
            verdict.faults += [f"node {lost} lost: {fault}" for fault in faults]
    return verdict


def _cover(cib: etree._Element) -> None:
    """Let no resource wait for fencing."""
    for primitive in cib.iterfind("configuration/resources//primitive"):
        if primitive.get("class") == "stonith":
            continue
        for pair in primitive.findall("meta_attributes/nvpair[@name='requires']"):
            pair.getparent().remove(pair)
        name = f"covered-{primitive.get('id')}"
        attributes = etree.Element("meta_attributes", id=name)
        etree.SubElement(attributes, "nvpair", id=f"{name}-requires", name="requires", value="quorum")
        primitive.insert(0, attributes)


def _number(cib: etree._Element) -> None:
    """Replace the node ids of the oldest cases with numeric ones, as Corosync uses."""
    ids = {node.get("id"): str(place) for place, node in enumerate(cib.iterfind("configuration/nodes/node"), 1)}
    if cib.get("dc-uuid") in ids:
        cib.set("dc-uuid", ids[cib.get("dc-uuid")])
    for element in (cib.find("configuration/nodes"), *cib.iterfind("status/node_state")):
        for holder in element.iter("node", "node_state", "lrm", "transient_attributes") if element is not None else ():
            if holder.get("id") in ids and holder.get("remote_node") != "true":
                holder.set("id", ids[holder.get("id")])


def _transition(cib: etree._Element) -> Transition:
    graph = schedule(copy_tree(cib), now=local_now(integer_of(cib, "execution-date") or _WHEN, 0)).graph
    return unpack(graph) if graph is not None else Transition.empty()


def _lose(cib: etree._Element, lost: int, running: frozenset[str], dcs: list[int], verdict: Verdict) -> Iterator[str]:
    orders = extract_planned_starts(_transition(simulate_node_loss(cib, lost, dcs[0])), running)
    verdict.orders += len(orders)
    if not orders:
        return
    other = list(_actions(_transition(simulate_node_loss(cib, lost, dcs[-1]))))
    for order in orders:
        if ("start", order.resource, order.node) not in other:
            yield f"{order.resource} would not be started on {order.node} by another DC"
    for ended in (False, True):
        after = simulate_node_loss(cib, lost, dcs[-1])
        for order in orders:
            _carry_out(after, order, ended=ended)
        yield from _disturbed(orders, _actions(_transition(after)), "done" if ended else "under way")


def _actions(graph: Transition) -> Iterator[tuple[str, str, str]]:
    """Yield the task, resource and node of each non-recurring resource action."""
    for action in graph.actions.values():
        if action.kind == "rsc_op" and not action.interval_ms:
            yield action.task, action.resource_id, _node(action)


def _node(action: Action) -> str:
    return action.runs_on


def _carry_out(cib: etree._Element, order: PlannedStart, *, ended: bool) -> None:
    node_id = integer_of(order.action, "on_node_uuid")
    mark_started(cib, node_id, order.node, order.request)
    if ended:
        path = f"status/node_state[@id='{node_id}']//lrm_resource[@id='{order.resource}']"
        for history in cib.iterfind(path):
            for entry in history.findall("lrm_rsc_op[@operation='start']"):
                history.remove(entry)
            op = parse_operation_request(order.request, next(order.request.iterchildren("primitive")))
            done = replace(op, call_id=100_000 + order.id, result=OperationResult(0, ExecStatus.DONE))
            history.extend(record(done, order.node, "", AgentTraits()))


def _disturbed(orders: Iterable[PlannedStart], actions: Iterable[tuple[str, str, str]], when: str) -> Iterator[str]:
    where = {order.resource: order.node for order in orders}
    for task, resource, node in actions:
        if resource not in where:
            continue
        if task in ("stop", "migrate_to") or (task == "start" and (when == "done" or node != where[resource])):
            yield f"{resource}, {when} on {where[resource]}: {task} on {node}"


def main(argv: list[str]) -> int:
    """Return 0 if every selected case passes."""
    words = [word for word in argv if not word.startswith("--")]
    os.environ.update(LC_ALL="C", TZ="UTC")
    time.tzset()
    names = [name for name in load() if not words or re.search(words[0], name)]
    with Pool(2) as pool:
        verdicts = pool.map(judge, names, chunksize=4)
    for verdict in verdicts if "--quiet" not in argv else ():
        for fault in verdict.faults:
            print(f"{verdict.name}: {fault}")
    losses, orders = sum(v.losses for v in verdicts), sum(v.orders for v in verdicts)
    print(f"{losses} losses with {orders} orders in {sum(v.orders > 0 for v in verdicts)} cases")
    if not words and orders <= 10:
        print("too few standing orders were issued to check them", file=sys.stderr)
        return 1
    right = sum(not verdict.faults for verdict in verdicts)
    print(f"standing orders: {right}/{len(verdicts)}")
    return 0 if right == len(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
