"""Fault tolerance analysis: simulates every loss of up to N nodes and every single resource failure.

Each fault is injected into a copy of the CIB, and the scheduler is run on that copy. The resulting resource placement
is compared with that of the intact cluster.

Quorum is calculated from the cluster's real votes if they are available. Otherwise, more than half of the nodes must
remain. In a two-node cluster, one node is assumed to be enough, as with Corosync's two_node option.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from copy import deepcopy
from functools import cached_property
from itertools import combinations
from typing import TYPE_CHECKING, Any

from hashell.client.fencing.gaps import device_users, find_fencing_gaps
from hashell.lightclass import dataclass, field
from hashell.model.operation import Operation, OperationResult
from hashell.model.quorum.votes import Votes
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.scheduler_passes import prepare_preview
from hashell.prediction.recorder import Recorder, as_if_down
from hashell.prediction.summary import node_actions
from hashell.stack.pengine import (
    QuorumPolicy,
    Role,
    Variant,
    configured_ops,
    find_resource,
    new_working_set,
    operation_digests,
    resource_changes,
    run,
    upgrade,
)
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.fencing_problems import nodes_with_failed_devices, report_failed_devices

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime
    from hashell.stack.pengine import Resource, WorkingSet
    from hashell.status.dashboard.board import Board
    from hashell.status.membership.ring_status import RingView

# Suffix to a clone's name that denotes its promoted role.
PROMOTED = " (promoted)"
SELF_FENCING = "the remaining nodes fence themselves (no-quorum-policy=fence)"
Places = dict[str, tuple[str, ...]]  #: unit -> nodes where it runs; `ID (promoted)` is a unit of its own


@dataclass(frozen=True)
class Loss:
    """A simulated fault: the loss of `nodes`, or the failure of `resource` on `node`."""

    nodes: tuple[str, ...] = ()
    resource: str = ""
    node: str = ""

    def text(self) -> str:
        if self.resource:
            return f"failure of {self.resource} on {self.node}"
        return f"loss of {' and '.join(self.nodes)}"


@dataclass
class Outcome:
    """The effects of one simulated fault."""

    loss: Loss
    quorum: bool = True
    unfenced: list[str] = field(default_factory=list)  # lost nodes that no device can fence, which blocks recovery
    doubted: list[str] = field(default_factory=list)  # lost nodes whose failed fence devices are assumed to work
    down: list[str] = field(default_factory=list)
    moved: list[tuple[str, str, str]] = field(default_factory=list)  #: unit, from, to
    fewer: list[tuple[str, int, int]] = field(default_factory=list)  #: clone, instances left, instances before
    restarted: list[str] = field(default_factory=list)
    worst: bool = False
    is_fatal: bool = False  #: the remaining nodes lose quorum and fence themselves

    def harmful(self) -> bool:
        """Return whether the simulated fault causes more than an in-place restart of the failed resource."""
        beyond = [name for name in self.restarted if name != self.loss.resource]
        return bool(self.is_fatal or self.down or self.unfenced or self.moved or self.fewer or beyond)

    def has_no_place_for(self, top: Resource) -> bool:
        """Return whether a simulated failure leaves a resource with no node to run on.

        All of the resource's primitives must be down. An outage with lost quorum or an unfenced node does not count.
        """
        return self.quorum and not self.unfenced and all(leaf.display_id() in self.down for leaf in top.leaves())

    def severity(self) -> tuple[int, ...]:
        """Return a sort key that orders simulated faults from least to most disruptive."""
        return (len(self.down), len(self.unfenced), len(self.moved), len(self.restarted), len(self.fewer))

    def as_json(self) -> dict[str, Any]:
        return {
            "nodes": list(self.loss.nodes),
            "resource": self.loss.resource,
            "node": self.loss.node,
            "quorum": self.quorum,
            "unfenced": self.unfenced,
            "doubted": self.doubted,
            "down": self.down,
            "moved": [{"resource": unit, "from": old, "to": new} for unit, old, new in self.moved],
            "fewer": [{"resource": unit, "instances": now, "before": before} for unit, now, before in self.fewer],
            "restarted": self.restarted,
            "worst": self.worst,
        }


def with_bans(cib: _Element, bans: Iterable[tuple[str, str]]) -> _Element:
    """Return a copy of a CIB in which each (resource, node) is excluded by a location constraint."""
    root = deepcopy(cib)
    for number, (resource, node) in enumerate(bans):
        ban = root.makeelement("rsc_location", id=f"unfit-{number}", rsc=resource, node=node, score="-INFINITY")
        root.findall("configuration/constraints")[0].append(ban)
    return root


class FaultSimulator:
    """Simulates node losses and resource failures on a copy of a CIB, to analyse its fault tolerance.

    `now` is the effective date, and `ring` supplies the current quorum votes.
    """

    def __init__(self, cib: _Element, most: int, now: DateTime, ring: RingView | None = None) -> None:
        self._ring = ring
        self.cib = deepcopy(cib)
        upgrade(self.cib)
        self.now = now
        self.usual = self._decide(deepcopy(self.cib))
        self.places = places(self.usual)
        self.names = [node.name for node in self.usual.nodes if not node.is_pacemaker_remote()]
        self._users = device_users(self.cib, now.epoch()) if self.usual.fencing_enabled else {}
        devices = (top for top in self.usual.resources if all(leaf.fence_device for leaf in top.leaves()))
        names = {name for top in devices for leaf in top.leaves() for name in (top.id, leaf.display_id())}
        # Fence devices are excluded, because they work even when not running.
        self._services = {unit: nodes for unit, nodes in self.places.items() if unit not in names}
        online = [node.name for node in self.usual.nodes if not node.is_pacemaker_remote() and node.online]
        self.losses = [
            Loss(nodes=gone) for count in range(1, min(most, len(online)) + 1) for gone in combinations(online, count)
        ]
        self.losses += self._failures()

    def _failures(self) -> Iterator[Loss]:
        """Yield a failure scenario for each managed resource instance that is running or about to start.

        Fence devices and remote node connections are skipped.
        """
        for leaf in self._leaves():
            special = leaf.fence_device or leaf.removed or leaf.is_remote_connection
            node = current_or_planned_node(leaf)
            if node and leaf.managed and not special:
                yield Loss(resource=leaf.display_id(), node=node)

    def _leaves(self) -> Iterator[Resource]:
        for top in self.usual.resources:
            yield from top.leaves()

    @cached_property
    def _board(self) -> Board | None:
        """The cluster status before any simulated fault, which is used to find failed fence devices.

        It is None if the CIB records no failed operations, because there is then nothing to find.
        """
        return build_board(self.cib, now=self.now.epoch()) if self.usual.failed else None

    def list_device_warnings(self) -> list[str]:
        """Return warnings about failed fence devices, which the simulation assumes to work."""
        return [] if self._board is None else [doubt.what for doubt in report_failed_devices(self._board)]

    def outcomes(self) -> Iterator[Outcome]:
        """Simulate each of the given node losses or resource failures, and yield its outcome."""
        for loss in self.losses:
            yield self.outcome(loss)

    def with_loss(self, loss: Loss) -> _Element:
        """Return a copy of the CIB as it would be right after a node loss or resource failure, before recovery."""
        cib = deepcopy(self.cib)
        recorder = Recorder(cib, self.now.epoch())
        for name in loss.nodes:
            recorder.set_failed(name)
        if loss.nodes and not self.has_quorum_without(loss.nodes):
            cib.set("have-quorum", "0")
        if loss.resource:
            self._fail(recorder, loss)
        return cib

    def has_quorum_without(self, lost: Collection[str]) -> bool:
        """Return whether the cluster keeps quorum without the given cluster nodes, voters or remote nodes."""
        left = {node.name for node in self.usual.nodes if node.online and node.name in self.names}.difference(lost)
        if self._ring is not None:
            voters = (name for name in lost if name in self._ring.voters)
            if (counted := self._ring.is_quorate_without({*self.names, *voters} - left)) is not None:
                return counted
        nodes = dict(enumerate(self.names))
        votes = Votes.of_whole_cluster(dict.fromkeys(nodes, 1), two_node=len(nodes) == 2)
        return votes.survives_loss(nodes, [number for number, name in nodes.items() if name not in left])

    def outcome(self, loss: Loss) -> Outcome:
        """Simulate a node loss or resource failure, and return its effects on quorum, fencing and resources."""
        cib = self.with_loss(loss)
        unfenced = self._unfenced(cib) if loss.nodes and self.usual.fencing_enabled else ()
        ws = self._decide(cib)
        # Resources of a fenced node in maintenance are recovered only in the following transition.
        resting = {node.name for node in ws.nodes if node.maintenance and node.name in loss.nodes}.difference(unfenced)
        if fenced := resting and {action.node for action in node_actions(ws) if action.fences} & resting:
            ws = self._decide(as_if_down(self.with_loss(loss), fenced))
        outcome = Outcome(loss, quorum=ws.quorate, unfenced=[n for n in loss.nodes if n in unfenced])
        if not ws.quorate and self.usual.no_quorum_policy == QuorumPolicy.FENCE:
            outcome.is_fatal = any(node.online and node.name not in loss.nodes for node in self.usual.nodes)
        if loss.nodes and self._board is not None:
            outcome.doubted = sorted(nodes_with_failed_devices(self._board).intersection(loss.nodes))
        compare(self._services, self._without_successors(places(ws), outcome.unfenced), outcome)
        outcome.restarted = find_restarted(ws)
        return outcome

    def _unfenced(self, cib: _Element) -> Collection[str]:
        return find_fencing_gaps(cib, self._users) if self.usual.have_fencing else self.names

    def _without_successors(self, after: Places, unfenced: Collection[str]) -> Places:
        """Correct a predicted placement so that no resource fails over from a node that was not fenced.

        Such a node may still be running its resources.
        """
        kept = {unit: old for unit, old in self.places.items() if set(old) & set(unfenced)}
        return {unit: tuple(n for n in new if n in kept.get(unit, new)) for unit, new in after.items()}

    def _fail(self, recorder: Recorder, loss: Loss) -> None:
        """Simulate a resource failure by adding a failed monitor and a fail count to the CIB's status section.

        If the resource is not yet active on the node, a successful start is recorded first.
        """
        rsc = next(
            leaf
            for leaf in self._leaves()
            if leaf.display_id() == loss.resource and current_or_planned_node(leaf) == loss.node
        )
        resource, only = recorder.lrm_resource(loss.node, None, rsc.id, rsc.xml)
        interval = next((str(ms) for task, ms, _ in configured_ops(rsc) if task == "monitor" and ms), "10000")
        name, written = loss.resource, [f"{loss.resource}_last_failure_0", f"{loss.resource}_monitor_{interval}"]
        if all(node.name != loss.node for node in rsc.active_nodes):
            started = Operation(name, "start", result=OperationResult(OcfCode.OK, ExecStatus.DONE))
            recorder.record(resource, loss.node, started, only=only)
            written.append(f"{name}_last_0")
        recorder.add_failcount(loss.node, name, "monitor", interval, 1, False)
        failure = OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.DONE)
        recorder.record(resource, loss.node, Operation(name, "monitor", int(interval), result=failure), only=only)
        self._adapt(
            rsc,
            loss,
            [op for op in resource.iterchildren("lrm_rsc_op") if op.get("id") in written],
            all(op.get("on_node") is not None for op in resource.iterchildren("lrm_rsc_op")),
        )

    def _adapt(self, rsc: Resource, loss: Loss, written: list[_Element], with_node: bool) -> None:
        """Adjust simulated operation history entries so that the scheduler treats them like the node's real ones.

        Each entry gets the correct parameter digest. A wrong digest would look like a configuration change, which
        clears failures.

        The `on_node` attribute is removed if the real entries lack it (`with_node` is false). The scheduler would
        otherwise attribute the real and the simulated entries to different nodes.
        """
        node = self.usual.find_node(loss.node)
        assert node is not None
        for entry in written:
            task, interval = entry.get("operation") or "", int(entry.get("interval") or 0)
            entry.set("op-digest", operation_digests(self.usual, rsc, task, interval, node, None).digest_all)
            if not with_node and "on_node" in entry.attrib:
                del entry.attrib["on_node"]

    def _decide(self, cib: _Element) -> WorkingSet:
        """Run the scheduler on a simulated cluster state, and return the working set with its decisions.

        `cib` is modified in place to prepare it as scheduler input.
        """
        prepare_preview(cib)
        ws = new_working_set(cib, now=self.now)
        run(ws)
        return ws


def rank(outcomes: list[Outcome]) -> list[Outcome]:
    """Sort the results of fault simulations from least to most disruptive, and flag the worst."""
    ranked = sorted(outcomes, key=lambda outcome: (outcome.harmful(), outcome.severity()))
    if ranked and ranked[-1].harmful():
        top = ranked[-1].severity()
        for outcome in ranked:
            outcome.worst = outcome.severity() == top
    return ranked


def places(ws: WorkingSet) -> Places:
    """Return the nodes on which each resource and promoted role will be after the transition."""
    found: Places = {}
    for top in ws.resources:
        if top.removed:
            continue
        clone = top.variant == Variant.CLONE
        for leaf in top.leaves():
            unit = top.id if clone and top.children and leaf.parent is top else leaf.display_id()
            node = place(leaf)
            found[unit] = found.get(unit, ()) + ((node,) if node else ())
            if top.promotable:
                promoted = leaf.next_role == Role.PROMOTED and node and not _blocked(leaf, "promote")
                role = f"{unit}{PROMOTED}"
                found[role] = found.get(role, ()) + ((node,) if promoted else ())
    return found


def place(leaf: Resource) -> str:
    """Return the node on which a primitive will run, or ""."""
    if not leaf.managed or leaf.blocked:
        return next((node.name for node in leaf.active_nodes if node.online and not node.unclean), "")
    if leaf.assigned_node is None:
        return ""
    name = leaf.assigned_node.node.name
    runs_there = any(node.name == name for node in leaf.active_nodes)
    # An inactive resource that cannot be started has an optional start action.
    return "" if _blocked(leaf, "start", optional=not runs_there) else name


def current_or_planned_node(leaf: Resource) -> str:
    """Return the node on which a primitive is active, or else the one on which it will start."""
    return next((node.name for node in leaf.active_nodes if node.online and not node.unclean), "") or place(leaf)


def _blocked(leaf: Resource, task: str, *, optional: bool = False) -> bool:
    actions = [a for a in leaf.actions_by_task.get(task, ()) if a.optional <= optional and not a.interval_ms]
    return any(not action.runnable for action in actions)


def compare(before: Places, after: Places, outcome: Outcome) -> None:
    """Compare resource placement before and after a simulated fault.

    The resources that stopped, moved or lost instances are recorded in `outcome`.
    """
    for unit, old in before.items():
        new = after.get(unit, ())
        if not old or sorted(old) == sorted(new):
            continue
        if not new:
            outcome.down.append(unit)
        elif len(old) == 1 and len(new) == 1:
            outcome.moved.append((unit, old[0], new[0]))
        elif len(new) < len(old):
            outcome.fewer.append((unit, len(new), len(old)))
        else:
            gone = [node for node in old if node not in new]
            come = [node for node in new if node not in old]
            outcome.moved.append((unit, ", ".join(gone), ", ".join(come)))


def find_restarted(ws: WorkingSet) -> list[str]:
    """Return the resources that a simulated failure causes to restart or be re-promoted on the same node."""
    kinds = ("Restart", "Recover", "Re-promote")
    found = [change.id for change in resource_changes(ws) if change.kind in kinds and "->" not in change.details]
    names = [rsc.display_id() for id in found if (rsc := find_resource(ws, id)) is not None]
    return list(dict.fromkeys(names))
