"""The DC's processing of operation results: confirming actions, aborting transitions and counting failures.

See docs/protocols/daemons.md 3.9. Results arrive in CIB diffs or directly from a node.
"""

from __future__ import annotations

from collections.abc import Iterator

from lxml import etree

from hashell.model.operation import TransitionKey, effective_rc
from hashell.model.operation.history import FAILOVER_PLAN_UUID
from hashell.model.operation.unfinished import AT_JOIN
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdUpdate
from hashell.stack.crmd.executor.node_executor import DIRECT, NOT_YET
from hashell.stack.crmd.graph.transition import Action, Completion, Transition
from hashell.stack.crmd.transition.abort_detection import AbortReason, Finding, Removed, Result
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.wire.pacemaker.envelope import payload

# Probe results that determine the resource's state.
_FOUND = frozenset({OcfCode.OK, OcfCode.NOT_RUNNING, OcfCode.PROMOTED})

#: Seconds after which repeated refusals are reported as a problem.
_REFUSAL_TIMEOUT = 15.0


class Refusals:
    """The actions that nodes have refused and that the DC still needs. Times are monotonic seconds.

    A refusal is normal around a join, and is not recorded in the CIB. The DC repeats the action, so a node that never
    accepts it would otherwise look healthy. This relies only on the refusal, which every release and Pacemaker send.
    """

    def __init__(self) -> None:
        self._refused: dict[tuple[str, str], tuple[float, str]] = {}  # by node and key: first refusal and resource

    def record(self, action: Action, now: float, *, is_refused: bool) -> None:
        """Record a node's answer to an action."""
        if is_refused:
            self._refused.setdefault((action.node, action.key), (now, base_name(action.resource_id)))
        else:
            self._refused.pop((action.node, action.key), None)

    def forget_unneeded(self, graph: Transition) -> None:
        """Forget the actions that a new transition does not repeat."""
        if self._refused:
            needed = {(action.node, action.key) for action in graph.actions.values()}
            self._refused = {key: entry for key, entry in self._refused.items() if key in needed}

    def clear(self) -> None:
        self._refused.clear()

    def list_waits(self, now: float) -> Iterator[Wait]:
        """Yield one wait per refusing node, which names the action that it has refused for longest."""
        for node in dict.fromkeys(node for node, _ in self._refused):
            entries = [(since, key, id) for (name, key), (since, id) in self._refused.items() if name == node]
            since, key, _ = min(entries)
            resources = tuple(sorted({id for _, _, id in entries}))
            yield Wait(
                WaitReason.REFUSAL, Expiry.ALERT, now - since, since + _REFUSAL_TIMEOUT - now, (node,), key, resources
            )


class Results:
    """Matches incoming operation results with the transition actions that requested them."""

    def __init__(self, context: Context, te: TransitionEngine) -> None:
        self.ctx = context
        self.te = te
        self.refusals = Refusals()

    def record(self, node_id: str, element: etree._Element) -> None:
        """Process an `lrm_rsc_op` from a CIB diff or a direct acknowledgement."""
        key = TransitionKey.parse(element.get("transition-key"))
        status = integer(element.get("op-status"), ExecStatus.UNKNOWN)
        if key is None or status == ExecStatus.PENDING:
            return
        rc = integer(element.get("rc-code"), -1)
        if key.transition == -1:
            if not _is_copy(element):
                self._count_failure(node_id, element, key, outside=True)
            # A node whose lease expired stops resources by itself, and only a new transition restarts them.
            if effective_rc(rc) != key.target_rc or element.get("operation") in ("asyncmon", "stop"):
                self.te.restart("Unexpected event")
            return
        if key.uuid != self.te.uuid:
            if not _is_copy(element):
                self._count_failure(node_id, element, key)
            if not self._will_be_reported_again(node_id, element, key, rc):
                self.te.restart("Foreign event")
            return
        action = self.te.find_action(key)
        if action is None or not self.te.owns(action):
            self._handle_late_result(node_id, element, key, status, known=action)
            return
        self._handle_action_result(action, node_id, element, key, rc)

    def _will_be_reported_again(self, node_id: str, element: etree._Element, key: TransitionKey, rc: int) -> bool:
        """Return whether this is a successful early start of a resource that the current transition also starts.

        A node starts a resource early when it follows a precomputed failover plan. It reports the result again when the
        transition requests the same start.
        """
        return (
            key.uuid == FAILOVER_PLAN_UUID
            and effective_rc(rc) == key.target_rc
            and not self.te.graph.complete
            and any(
                (action.key, action.node_id) == (element.get("operation_key"), node_id) and not action.confirmed
                for action in self.te.graph.actions.values()
            )
        )

    def _handle_action_result(
        self, action: Action, node_id: str, element: etree._Element, key: TransitionKey, rc: int
    ) -> None:
        graph = self.te.get_graph(action)
        self.te.confirm(action)
        is_refused = _is_refusal(element) and element.get("exit-reason") != NOT_YET
        self.refusals.record(action, self.ctx.now, is_refused=is_refused)
        if integer(element.get("op-status"), ExecStatus.UNKNOWN) == ExecStatus.INVALID:
            if element.get("exit-reason") == NOT_YET:
                self._postpone_start(action)
                return
            graph.refused = True
        # `on-fail=ignore` does not apply to a probe's finding, which invalidates the transition's assumptions.
        finding = action.is_probe and effective_rc(rc) in (*_FOUND, OcfCode.FAILED_PROMOTED)
        cannot_run = action.is_probe and rc in (OcfCode.NOT_INSTALLED, OcfCode.INVALID_PARAM)
        if finding or cannot_run or effective_rc(rc) == OcfCode.OK:
            self.te.unreported.resolve(action, element, graph)
        ignored = action.attributes.get("CRM_meta_on_fail") == "ignore" and not finding
        if action.task != "monitor" or action.interval_ms:  # a probe that finds something has not failed
            self._note_result(action, effective_rc(rc) == key.target_rc)
        elif effective_rc(rc) not in _FOUND:
            graph.setback = True  # the probe is repeated and may fail just as fast
            if integer(element.get("op-status"), ExecStatus.UNKNOWN) == ExecStatus.TIMEOUT:
                self.te.failing.add(action.resource_id)  # run the next slow probe last
        if effective_rc(rc) != key.target_rc and not ignored:
            synapse = graph.fail(action)
            graph.abort(synapse.priority + 1, Completion.RESTART, "Event failed")
            outcome = "found another state" if action.is_probe and effective_rc(rc) in _FOUND else "failed"
            self.ctx.log("notice", f"{action.key} on {action.node} {outcome}: rc={rc}, expected {key.target_rc}")
        if self.te.replicas.remove_lacking(action, element.get("exit-reason", ""), graph):
            self.te.restart("A standby lacks the last writes")
        self._count_failure(node_id, element, key, ignored=ignored)
        self.te.advance()

    def _postpone_start(self, action: Action) -> None:
        """Defer a resource start that a node refused, and its dependent actions, to the next transition.

        The rest of the current transition continues. If every refusal aborted it, a long transition might never finish.
        """
        graph = self.te.get_graph(action)
        graph.put_off = True
        graph.fail(action)
        graph.abort(0, Completion.RESTART, "Start postponed")
        self.te.advance()

    def _note_result(self, action: Action, good: bool) -> None:
        if not good:
            self.te.get_graph(action).setback = True
            self.te.failing.add(action.resource_id)
        elif action.task != "stop":
            self.te.failing.discard(action.resource_id)

    def _handle_late_result(
        self, node_id: str, element: etree._Element, key: TransitionKey, status: int, known: Action | None = None
    ) -> None:
        interval = integer(element.get("interval"), 0)
        if known is not None and known.confirmed and interval == 0:
            return
        if interval and status == ExecStatus.CANCELLED:
            self.confirm_cancellation(Removed(node_id, "", element.get("operation_key", "")))
            return
        # A transition can end without the result of a fence device's action, so the next may have missed it.
        was_abandoned = known is not None and known.is_fence_device and not interval
        is_expected = known is not None and effective_rc(integer(element.get("rc-code"), -1)) == key.target_rc
        if is_expected and not was_abandoned:
            return
        if not _is_copy(element):
            self._count_failure(node_id, element, key)
        self.te.restart("Change in recurring result" if interval else "Old event")

    def confirm_cancellation(self, finding: Removed) -> bool:
        """Complete a recurring operation's cancel action when its history entry is deleted from the CIB.

        Return whether the transition has sent such an action. Otherwise the deletion has another cause.
        """
        superseded = (sent.action for sent in self.te.overlap.list_running())
        for action in (*superseded, *self.te.graph.actions.values()):
            is_sent = action.task == "cancel" and action.executed
            if is_sent and action.node_id == finding.node_id and action.key == finding.key:
                if not action.confirmed:
                    self.te.confirm(action)
                    self.te.advance()
                return True
        return False

    def take(self, found: list[Finding]) -> None:
        """Update or abort the current transition according to the changes found in a CIB diff.

        Operation results are recorded. A deleted history entry aborts the transition, unless it confirms a requested
        cancellation. An AbortReason always aborts it.
        """
        for finding in found:
            if isinstance(finding, AbortReason):
                self.te.restart(finding.text)
            elif isinstance(finding, Result):
                self.record(finding.node_id, finding.record)
            elif not self.confirm_cancellation(finding):
                self.te.restart("Resource operation removal")

    def acknowledged(self, message: etree._Element) -> None:
        """Process the operation results that a node sent directly to the DC instead of through the CIB."""
        if (state := payload(message)) is not None:
            for element in state.iter("lrm_rsc_op"):
                self.record(state.get("id", ""), element)

    def _count_failure(
        self, node_id: str, element: etree._Element, key: TransitionKey, *, outside: bool = False, ignored: bool = False
    ) -> None:
        rc = effective_rc(integer(element.get("rc-code"), -1))
        node = self.ctx.identity("", node_id)
        if rc == key.target_rc or element.get("crm-debug-origin") == AT_JOIN or node is None:
            return
        status = integer(element.get("op-status"), 0)
        # A controller's refusal is not a failure. An invalid result from the executor is recorded, and counts.
        if _is_refusal(element) or status == ExecStatus.CANCELLED:
            return
        if status == ExecStatus.NOT_CONNECTED and self.ctx.remote(node.name) is not None:
            return  # the connection failed; after a merge, the count would ban the resource from a healthy node
        task, interval = element.get("operation", ""), element.get("interval", "0")
        resource = (element.get("operation_key") or "").removesuffix(f"_{task}_{interval}")
        if self.ctx.remote(resource) is not None and (task, interval) != ("monitor", "0"):
            self.te.overlap.is_recovering = True  # the connection to a remote node has failed
        if interval == "0" and task not in ("promote", "demote", "start", "stop") and not outside:
            return
        value = "value++"
        if task == "start":
            value = self.te.graph.failed_start_offset
        elif task == "stop":
            value = self.te.graph.failed_stop_offset
        suffix = f"{resource}#{task}_{interval}"
        values: list[tuple[str, str | None]] = [(f"last-failure-{suffix}", str(int(self.ctx.epoch)))]
        if not ignored:
            values.append((f"fail-count-{suffix}", "value++" if value == "1" else value))
            self.te.counts.asked(f"fail-count-{suffix}", self.ctx.now)
        self.ctx.emit(AttrdUpdate(node.name, tuple(values), remote=self.ctx.remote(node.name) is not None))


def _is_refusal(element: etree._Element) -> bool:
    """Return whether an operation result is a controller's refusal to run the operation."""
    return integer(element.get("op-status"), 0) == ExecStatus.INVALID and element.get("crm-debug-origin") == DIRECT


def _is_copy(element: etree._Element) -> bool:
    """Return whether an operation history entry is a resource's `*_last_0` entry.

    A failed operation is recorded both there and in `*_last_failure_0`. Callers treat the first as a copy and skip it,
    so that the failure is not counted twice.
    """
    return (element.get("id") or "").endswith("_last_0")
