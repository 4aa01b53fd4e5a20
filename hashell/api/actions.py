"""The API's preview and execution of resource and node actions, such as start, move, standby and fence."""

from __future__ import annotations

from collections.abc import Iterator
from copy import deepcopy
from dataclasses import replace

from lxml.etree import _Element as Element

from hashell.client.cib_commands import is_acl_filtered
from hashell.client.diagnostics import NeedsLiveCluster, Warned, failed
from hashell.client.fencing.gaps import fencing_gap_warnings
from hashell.client.host import read_local_node_name
from hashell.client.sources import LiveSource
from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.nodes import find_transient_pairs
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import substitute
from hashell.model.cib import acl
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.operation.duplicates import read_duplicates
from hashell.model.values.scalars import is_true
from hashell.operations.actions import DECLARATIONS, Action, edit_copy, require_known
from hashell.operations.caller import Caller, deny
from hashell.operations.goals import State
from hashell.operations.harm import Harm
from hashell.operations.node_loss import check_fence_target, find_members
from hashell.operations.plans import ReviewRequired, authorize, build_plan, list_changes
from hashell.operations.proposal import TextRequest, propose
from hashell.operations.results import ACTIONS, DISRUPTIONS, Change, Plan, Step
from hashell.operations.runner import Runner
from hashell.operations.steps import join_transitions, predict_steps
from hashell.prediction.impact import format_name_list
from hashell.prediction.outages import predict_outage
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.status.dashboard.board_builder import build_board

#: The node attribute that each action sets or deletes.
_NODE_ATTRIBUTES = {
    "standby": "standby",
    "online": "standby",
    "node-maintenance": "maintenance",
    "node-ready": "maintenance",
}
_GRANT_WARNING = "hashell cannot check whether another site holds {}; if so, its resources will run at both sites"


class ActionRequest:
    """A request for an action on a resource or node, such as start, move or standby.

    The constructor and every method may raise HashellError.
    """

    def __init__(self, caller: Caller, verb: str, target: str, node: str) -> None:
        if verb not in ACTIONS:
            raise failed(f"unknown action '{verb}'", f"actions: {' '.join(ACTIONS)}", reason="invalid-value")
        declaration = DECLARATIONS[verb]
        if node and not declaration.takes_node:
            raise failed(
                f"the {verb} action does not take a node argument",
                "omit the node argument",
                reason="unexpected-argument",
            )
        cib = caller.cib()
        if declaration.on_ticket:
            _check_ticket(cib.root, target)
        else:
            require_known(cib, ["" if declaration.edit or declaration.on_node else target, *filter(None, [node])])
        if declaration.on_node:
            target = cib.node(target).get("uname", target)
        if verb == "restart" and caller.is_status_hidden():  # the resource would appear to be stopped already
            raise deny(f"cannot restart {target}: ACLs hide the cluster's status", "allow reading /cib/status")
        if declaration.is_fencing:
            check_fencing(caller, verb, target)
        change = caller.find_change(target) if verb == "rollback" else None
        self._runner = Runner(caller, Action(verb, target, node, change=change))
        self._caller, self._verb, self._target, self._before = caller, verb, target, self._runner.before.root

    def plan(self) -> Plan:
        """Predict the CIB changes and cluster actions that this request would cause."""
        if self._runner.declaration.is_fencing:
            return plan_fencing(self._caller, self._runner)
        if self._runner.declaration.may_delete:
            return propose(self._caller, TextRequest({}, edit=self._runner.edit)).plan
        plan = self._build_plan()
        # A restart leaves the configuration as it was, but a caller's `expect` must still be checked.
        return replace(plan, changed=True) if self._runner.restart is not None else plan

    def _build_plan(self) -> Plan:
        caller, before = self._caller, self._before
        after = Configuration(deepcopy(before) if self._runner.declaration.edit else self._runner.predict())
        self._runner.edit(after)
        changes = [*list_changes(Configuration(before), after), *self._list_status_changes(after.root)]
        reviews = [ReviewRequired(message=_GRANT_WARNING.format(self._target))] if self._verb == "grant" else []
        is_written = self._runner.declaration.edit is not None or self._runner.declaration.on_ticket
        risks = caller.find_quorum_risks() if is_written else []
        if caller.is_status_hidden() or (is_acl_filtered(before) and not caller.is_file):
            return build_plan(
                before,
                changes,
                (),
                [
                    *reviews,
                    Warned(message="ACLs hide part of the cluster, so the effects of this action cannot be predicted"),
                ],
                risks,
            )
        risks += self._runner.find_risks()
        notes = [] if self._verb == "move" else after.notes  # the note of a move assumes that its constraint stays
        steps = self._predict_steps(after.root)
        if caller.is_restricted():
            notes = [*notes, Warned(message="ACLs hide part of the cluster, so the plan may be incomplete")]
        elif self._runner.restart is not None and not steps and not any(r.harm is Harm.FUTILE for r in risks):
            message = f"the cluster would neither stop nor start {self._target}, so the restart would fail"
            notes = [*notes, Warned(message=message, hint=f"see `why {self._target}`")]
        elif changes and not steps and self._is_disruption_expected():
            message = f"the {self._verb} of {self._target} causes no action now, but stays in force and can do so later"
            notes = [*notes, Warned(message=message, hint=f"see `why {self._target}`")]
        return build_plan(before, changes, steps, [*reviews, *fencing_gap_warnings(before, after.root), *notes], risks)

    def _predict_steps(self, after: Element) -> list[Step]:
        caller, before = self._caller, self._before
        if self._runner.restart is None:
            return predict_steps(caller, before, after)
        stopping = edit_copy(before, self._runner.restart.stop)
        stopped = cib_after_transition(stopping)
        starting = deepcopy(stopped)
        substitute(Cib(starting).configuration, deepcopy(Cib(after).configuration))
        return join_transitions(predict_steps(caller, before, stopping), predict_steps(caller, stopped, starting))

    def _is_disruption_expected(self) -> bool:
        """Return whether this API call is a stop, move or standby that will interrupt a running resource."""
        board = build_board(self._before)
        if self._verb == "standby":
            return bool(board.on(self._target))
        return self._verb in ("stop", "move") and any(board.places(action.subject) for action in self._runner.actions)

    def run(self, expect: str, wait: float | None, confirm: str) -> None:
        """Carry out this resource or node action, and wait up to `wait` seconds for it to take effect.

        `expect` is the id of a plan (a preview of the effects) that the caller has reviewed, or "". If it is given, the
        action is refused when its effects would now differ from that plan. Fencing needs the node's name in `confirm`.
        """
        if self._runner.declaration.is_fencing and confirm != self._target:
            message = f"the {self._verb} action needs the node's name as a confirmation"
            raise failed(message, f"set confirm to {self._target}", reason="missing-argument")
        self._caller.plan = plan = self.plan()
        authorize(self._caller, plan, DISRUPTIONS, expect)
        if self._runner.declaration.on_ticket and not plan.changed and not self._caller.is_restricted():
            return  # a grant that was not reviewed must not overwrite a concurrent revocation
        self._runner.run(wait, is_edit_needed=plan.changed)

    def _list_status_changes(self, after: Element) -> Iterator[Change]:
        if self._runner.declaration.goal is State.CLEAN:
            old, new = (
                {(f.resource, f.operation, f.node) for f in build_board(cib).failures} for cib in (self._before, after)
            )
            for resource, operation, node in sorted(old - new):
                yield Change(resource, "failure", "delete", f"{operation} of {resource} failed on {node}", "")
            for record in sorted({*read_duplicates(self._before)} - {*read_duplicates(after)}):
                was = f"{record.resource} was active on {' and '.join(record.nodes)}"
                yield Change(record.resource, "failure", "delete", was, "")
        elif self._runner.declaration.on_ticket:
            was, now = (_describe_ticket(cib, self._target) for cib in (self._before, after))
            if was != now:
                yield Change(self._target, "state", "update", was, now)
        elif attribute := _NODE_ATTRIBUTES.get(self._verb):
            for pair in find_transient_pairs(self._before, self._target, attribute):
                if self._verb in ("online", "node-ready") or not is_true(pair.get("value")):
                    text = f"{attribute}={pair.get('value')} until reboot"
                    yield Change(self._target, "attribute", "delete", text, "")


def _check_ticket(cib: Element, name: str) -> None:
    known = {each.get("ticket", "") for each in cib.iterfind("configuration/constraints/rsc_ticket")}
    known.update(each.get("id", "") for each in cib.iterfind("status/tickets/ticket_state"))
    if name not in known:
        hint = f"tickets: {' '.join(sorted(known))}" if known else "add an rsc_ticket constraint first"
        raise failed(f"there is no ticket {name}", hint, reason="no-such-ticket")


def _describe_ticket(cib: Element, name: str) -> str:
    states = cib.iterfind("status/tickets/ticket_state")
    is_granted = any(state.get("id") == name and is_true(state.get("granted")) for state in states)
    return f"ticket {name} is {'granted' if is_granted else 'not granted'}"


def check_fencing(caller: Caller, verb: str, node: str) -> None:
    """Raise HashellError unless the caller can run the action `fence` or `confirm` on a node."""
    if caller.is_file:
        raise HashellError(NeedsLiveCluster(what=f"the {verb} action"))
    cib, user = caller.cib(), caller.connection.user
    # The fencer sees the privileged process that acts for the user, so it cannot refuse this itself.
    if user and acl.applies_to(cib.root, user):
        raise deny(f"{user} may not run the {verb} action: ACLs cannot grant it")
    check_fence_target(cib, node, needs_device=verb == "fence")


def plan_fencing(caller: Caller, runner: Runner) -> Plan:
    """Predict the effects of the action `fence` or `confirm`. Raises HashellError."""
    verb, node, before, after = runner.actions[0].verb, runner.actions[0].subject, runner.before.root, runner.predict()
    board, source = build_board(before), caller.cluster().source
    state = next((each.state for each in board.nodes if each.name == node), "offline")
    # The recovery from a lost node is already scheduled, but it waits for this action and so belongs in its plan.
    steps = predict_steps(caller, before if node in find_members(before) else cib_after_transition(after), after)
    notes: list[Diagnostic] = []
    if verb == "fence":
        steps.insert(0, Step("fence", "", node, "", "fence", False, f"fence {node}"))
        if predict_outage(before, after, [node]).is_fatal:
            others = find_members(before).intersection(runner.before.member_names()) - {node}
            for other in sorted(others):
                steps.append(Step("fence", "", other, "", "fence", False, f"fence {other}: it has no quorum"))
        if isinstance(source, LiveSource) and read_local_node_name(source.settings) == node:
            notes.append(Warned(message=f"this connection runs through {node}, so the result may not arrive"))
    else:
        if state in ("online", "standby", "maintenance"):
            message = f"{node} is still a cluster member, so the confirmation would be refused"
            notes.append(Warned(message=message, hint="switch it off first, or fence it"))
        names = format_name_list(board.on(node)) if board.on(node) else "its resources"
        message = f"if {node} is still running, {names} may run twice, which can corrupt data"
        notes.append(Warned(message=message, hint=f"check that {node} is powered off"))
    change = Change(node, "state", "update", f"{node} is {state}", f"{node} is fenced")
    return build_plan(before, [change], steps, notes, runner.find_risks())
