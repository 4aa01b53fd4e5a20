"""Writes the lists of current replicas as the scheduler has planned, and delays the actions that depend on them.

See docs/internals/replicas.md.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import partial

from lxml import etree

from hashell.model.cib.document import CallOption, Rc, rc_text
from hashell.model.faults import Fault, FaultId
from hashell.model.operation.duplicates import Duplicate
from hashell.model.replica_list import (
    FORMER_TAG,
    HOSTS_PREFIX,
    PREFIX,
    PRIMARY_PREFIX,
    SET_PATH,
    UPKEEP_TAG,
    ListPlan,
    build_pair,
    build_path,
    build_section,
    format_nodes,
)
from hashell.model.replica_state import FINAL_PREFIX, VERDICT_PREFIX, parse_verdict
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.ids import base_name
from hashell.model.values.scores import score
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdUpdate
from hashell.stack.crmd.graph.transition import Action, Transition
from hashell.stack.crmd.transition.abort_detection import list_written_attributes

#: Receives whether a delayed action may be sent.
Release = Callable[[bool], None]


def _find_plan(graph: Transition, resource: str) -> ListPlan | None:
    return next((plan for plan in graph.replica_plans if base_name(resource) in plan.primitives), None)


class ReplicaKeeper:
    """The DC's side of the lists. A write applies only to the value that the DC last saw, so it overrides no user."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self._values: dict[str, str | None] = {}  # by resource, including this DC's latest write
        self._primaries: dict[str, str] = {}  # the recorded ones, likewise
        self._has_upkeep = False
        self._committed: dict[str, str] = {}
        self._uncommitted: set[str] = set()  # resources whose list this DC has changed
        self._blocked: list[str] = []  # resources whose promotion has failed to commit
        self._behind: set[tuple[str, str]] = set()  # primitives and nodes given a negative score in this transition

    def stop(self) -> None:
        """Forget everything, because this node is no longer the DC."""
        self._values, self._committed, self._uncommitted = {}, {}, set()
        self._has_upkeep = False
        for resource in list(self._blocked):
            self._unblock(resource)

    def start(self, graph: Transition, held: Collection[str]) -> None:
        """Make the changes that are due at the start of a transition. `held` names the nodes with a fencing hold."""
        self._values = {plan.resource: plan.stored for plan in graph.replica_plans}
        self._primaries = {plan.resource: plan.stored_primary for plan in graph.replica_plans}
        self._behind.clear()
        promoted = [base_name(action.resource_id) for action in graph.actions.values() if action.task == "promote"]
        for plan in graph.replica_plans:
            if plan.resource in self._blocked and not any(name in promoted for name in plan.primitives):
                self._unblock(plan.resource)
            self._set_property(HOSTS_PREFIX + plan.resource, plan.stored_hosts, plan.wanted_hosts)
            if plan.wanted is None:  # first, so that the set is empty after the deletion of the list
                self._record_primary(plan.resource, plan.wanted_primary)
            if plan.wanted != plan.stored or plan.resource in self._uncommitted:
                self._update(plan.resource, plan.wanted, graph)
            self._record_primary(plan.resource, plan.wanted_primary)
            if plan.wanted_former != plan.stored_former:
                self._record_former(plan.resource, plan.wanted_former)
            if plan.misplaced_score:
                self._move_score(*plan.misplaced_score)
            if plan.outdated_primaries:
                self._report_outdated(plan.resource, tuple(plan.outdated_primaries))
        self._record_upkeep(graph)
        self.remove_lost(graph, held)

    def prepare_input(self, cib: etree._Element) -> None:
        """Restore the mark of this DC's upkeep, also in a scheduler input, if a joining node's CIB has replaced it."""
        status = cib.find("status")
        if self._has_upkeep and status is not None and status.find(UPKEEP_TAG) is None:
            etree.SubElement(status, UPKEEP_TAG, id=UPKEEP_TAG)
            self._write_status(UPKEEP_TAG, id=UPKEEP_TAG)

    def begin_gap(self) -> None:
        """Delete the mark of the upkeep, because another partition may have changed the lists."""
        self._has_upkeep = False
        self._ctx.cib("cib_delete", f"/cib/status/{UPKEEP_TAG}", None, CallOption.XPATH)

    def handle_quorum_loss(self) -> None:
        if self._has_upkeep:
            self.begin_gap()

    def _record_upkeep(self, graph: Transition) -> None:
        """Mark the lists as maintained, now that they allow for any gap, or begin a gap if there is no quorum."""
        plan = next((plan for plan in graph.replica_plans if plan.records_primary), None)
        self._has_upkeep = plan is not None and plan.may_change
        if plan is None or plan.has_upkeep == self._has_upkeep:
            return
        if self._has_upkeep:
            self._write_status(UPKEEP_TAG, id=UPKEEP_TAG)
        else:
            self.begin_gap()

    def _record_former(self, resource: str, nodes: str) -> None:
        if nodes:
            self._write_status(FORMER_TAG, id=resource, nodes=nodes)
        else:
            path = f"/cib/status/{FORMER_TAG}[@id={xpath_literal(resource)}]"
            self._ctx.cib("cib_delete", path, None, CallOption.XPATH)

    def _write_status(self, tag: str, **attributes: str) -> None:
        status = etree.Element("status")
        etree.SubElement(status, tag, attributes)
        self._ctx.cib("cib_modify", "status", status, CallOption.CAN_CREATE)

    def remove_lost(self, graph: Transition, held: Collection[str]) -> None:
        """Remove the lost standbys whose fencing is not `held`.

        This does not wait for the fencing, which can fail for as long as the primary writes alone. If two nodes are
        cut apart and the standby wins their race, the commit of its promotion outranks this change.
        """
        for plan in graph.replica_plans:
            listed = (self._values.get(plan.resource) or "").split()
            remaining = [node for node in listed if node in held or node not in plan.lost]
            if remaining != listed:
                first = listed[0] if plan.starts_with_primary else ""
                self._update(plan.resource, format_nodes(remaining, first), graph)

    def remove_lacking(self, action: Action, reason: str, graph: Transition) -> bool:
        """Remove the standbys that a demotion's exit reason condemns, and return whether there were any."""
        plan = _find_plan(graph, action.resource_id)
        if plan is None or action.task != "demote" or not reason.startswith(FINAL_PREFIX):
            return False
        return self._remove(plan, action.node, parse_verdict(reason, plan.asking))

    def apply_verdicts(self, diff: etree._Element, graph: Transition) -> bool:
        """Remove the standbys that a verdict in a CIB change condemns, and return whether another may return.

        The next transition could come too late, because a primary's failure ends its verdict.
        """
        may_return = False
        for node_id, name, value in list_written_attributes(diff):
            plan = _find_plan(graph, name.removeprefix(VERDICT_PREFIX)) if name.startswith(VERDICT_PREFIX) else None
            if plan is not None and (primary := self._ctx.identity("", node_id)):
                verdict, listed = parse_verdict(value, plan.asking), (self._values.get(plan.resource) or "").split()
                self._remove(plan, primary.name, [node for node in verdict if not verdict[node]])
                may_return |= any(verdict[node] and node not in listed for node in verdict)
        return may_return

    def _remove(self, plan: ListPlan, primary: str, standbys: Collection[str]) -> bool:
        """Remove standbys on the word of a listed node. The next transition commits that."""
        listed = (self._values.get(plan.resource) or "").split()
        remaining = [node for node in listed if node not in standbys]
        may_change = self._ctx.have_quorum or self._ctx.options.no_quorum_policy == "ignore"
        if is_due := may_change and primary in remaining and remaining != listed:
            self._write(plan.resource, format_nodes(remaining, primary if plan.starts_with_primary else ""))
        return is_due

    def _update(self, resource: str, value: str | None, graph: Transition) -> None:
        """Write a list, and commit it unless this is one of two nodes, which must first fence the other."""
        if value is None or self._ctx.has_third_vote or not any(a.removes_node for a in graph.actions.values()):
            self._commit(resource, value)
        elif value != self._values.get(resource):
            self._write(resource, value)

    def record_scores(self, diff: etree._Element) -> None:
        """Remember the negative promotion scores in a CIB change, by which a monitor reports a stale replica."""
        for node_id, name, value in list_written_attributes(diff):
            if name.startswith("master-") and score(value) < 0 and (node := self._ctx.identity("", node_id)):
                self._behind.add((base_name(name.removeprefix("master-")), node.name))

    def delay(self, action: Action, graph: Transition, release: Release) -> bool:
        """Return whether an action must wait for a commit of its list. If so, `release` is called afterwards."""
        if (plan := _find_plan(graph, action.resource_id)) is None:
            return False
        if action.task == "promote":
            return self._delay_promotion(plan, action.node, release)
        if action.task == "stop" and plan.primary and plan.resource in self._uncommitted:
            # The stop follows even if the commit fails, because a failed disk is a common reason for it.
            self._commit(plan.resource, self._values.get(plan.resource), lambda _: release(True))
            return True
        return False

    def finish(self, graph: Transition) -> bool:
        """Add the replicas that have passed their checks, and return whether the lists need another transition."""
        for plan in graph.replica_plans:
            checks = [graph.actions.get(number) for number in plan.checks]
            has_passed = all(action is not None and action.confirmed and not action.failed for action in checks)
            behind = {node for name, node in self._behind if name in plan.primitives}
            current = [node for node in plan.candidates if node not in behind]
            if current and has_passed and (listed := self._values.get(plan.resource)):
                first = listed.split()[0] if plan.starts_with_primary else ""
                self._commit(plan.resource, format_nodes([*listed.split(), *current], first))
        names = {name for plan in graph.replica_plans if plan.needs_review for name in plan.primitives}
        # A failed fencing and the notifications before it change nothing, and its retry has its own interval.
        changes = (a for a in graph.actions.values() if a.executed and not a.failed and a.task != "notify")
        is_due = bool(names or self._uncommitted)
        return is_due and any(a.removes_node or base_name(a.resource_id) in names for a in changes)

    def _delay_promotion(self, plan: ListPlan, node: str, release: Release) -> bool:
        listed = self._values.get(plan.resource)
        remaining = (name for name in plan.assigned if listed is None or name in listed.split())
        value = format_nodes(remaining, node if plan.starts_with_primary else "")
        if node not in value.split():  # the list has changed since the scheduler ran
            release(False)
            return True
        if plan.records_primary and value != node and self._primaries.get(plan.resource) != node:
            self._record_primary(plan.resource, node)
            self._committed.pop(plan.resource, None)
        if listed == value == self._committed.get(plan.resource):
            return False
        if not plan.needs_commit:
            self._commit(plan.resource, value)
            return False
        self._commit(plan.resource, value, partial(self._end_promotion_delay, plan.resource, node, release))
        return True

    def _end_promotion_delay(self, resource: str, node: str, release: Release, rc: int) -> None:
        if rc in (Rc.ETIMEDOUT, Rc.CIB_SAVE) and self._ctx.is_dc:
            self._blocked += [] if resource in self._blocked else [resource]
            text = f"the commit for promoting {resource} on {node} has failed: {rc_text(rc)}"
            self._ctx.log("error", text, fault=Fault(FaultId.REPLICA_LIST, resource))
        release(not rc)

    def _unblock(self, resource: str) -> None:
        self._blocked.remove(resource)
        text = f"no promotion of {resource} waits for its list of current replicas any more"
        self._ctx.log("info", text, fault=Fault(FaultId.REPLICA_LIST, resource).end())

    def _commit(self, resource: str, value: str | None, done: Callable[[int], None] = lambda _: None) -> None:
        """Write a list if it differs, and call `done` with the result code of its commit. None deletes the list."""
        if value != self._values.get(resource):
            self._write(resource, value)
        if value is None:
            self._uncommitted.discard(resource)
            done(Rc.OK)
            return

        def handle_reply(rc: int, _output: etree._Element | None) -> None:
            if not rc and self._values.get(resource) != value:
                rc = Rc.OLD_DATA
            if not rc:
                self._committed[resource] = value
                self._uncommitted.discard(resource)
                if resource in self._blocked:
                    self._unblock(resource)
            done(rc)

        self._ctx.await_commit(handle_reply)

    def _write(self, resource: str, value: str | None) -> None:
        ctx, name, former = self._ctx, PREFIX + resource, self._values.get(resource)
        self._values[resource] = value
        self._committed.pop(resource, None)
        self._uncommitted.add(resource)

        def handle_reply(rc: int, _output: etree._Element | None) -> None:
            if rc and self._values.get(resource) == value:
                self._values[resource] = former

        ctx.log("notice", f"current replicas of {resource}: {'no longer tracked' if value is None else value}")
        if former is None:
            ctx.cib("cib_modify", "crm_config", build_section(name, value or ""), CallOption.CAN_CREATE, handle_reply)
        elif value is None:
            ctx.cib("cib_delete", build_path(name, former), None, CallOption.XPATH)
            ctx.cib("cib_delete", f"{SET_PATH}[not(*)]", None, CallOption.XPATH)
        else:
            update = build_pair(name, value)
            ctx.cib("cib_modify", build_path(name, former), update, CallOption.XPATH, handle_reply)

    def _record_primary(self, resource: str, node: str) -> None:
        """Record the node of a primary, or with "" that it has ended."""
        self._set_property(PRIMARY_PREFIX + resource, self._primaries.get(resource, ""), node)
        self._primaries[resource] = node

    def _set_property(self, name: str, former: str, value: str) -> None:
        if value and value != former:
            self._ctx.cib("cib_modify", "crm_config", build_section(name, value), CallOption.CAN_CREATE)
        elif value != former:
            self._ctx.cib("cib_delete", build_path(name, former), None, CallOption.XPATH)

    def _report_outdated(self, resource: str, nodes: tuple[str, ...]) -> None:
        ctx = self._ctx
        ctx.log("error", f"{resource} is promoted on {' '.join(nodes)}, but the replica there is not current")
        record = Duplicate(resource, nodes, int(ctx.epoch), is_outdated_primary=True)
        ctx.cib("cib_modify", "status", record.build_status(), CallOption.CAN_CREATE)

    def _move_score(self, name: str, value: str, outdated: str, current: str) -> None:
        self._ctx.log("notice", f"setting {name} on {current}, which is a current replica")
        self._ctx.emit(AttrdUpdate(current, ((name, value),)))
        if outdated:
            self._ctx.emit(AttrdUpdate(outdated, ((name, None),)))
