"""Waiting until the cluster is idle and has reached the goals of a command, with progress messages."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from hashell.client.diagnostics import Warned, failed
from hashell.client.pending_operations import find_pending_operations
from hashell.client.transient_attributes import find_unwritten_attributes, read_longest_dampening
from hashell.client.transition_progress import Deadline, follow_transition
from hashell.grammar.checks.order_cycles import list_order_cycles
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.cib.hidden_parts import require_visible
from hashell.model.cib.version import CibVersion
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.values.ids import base_name
from hashell.operations.context import Context
from hashell.operations.fencing import CLOCK_SKEW, FencingReasons, diagnose_fencing, select_new_fencing
from hashell.operations.goals import Goal, State, UnmetGoal, derive_goals, explain_unmet_goal, find_unmet_goals
from hashell.prediction.impact import format_name_list
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.notices import explain_pending_nodes
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dc_waits import describe_postponement, find_postponed_fencing

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.cluster import Cluster

_POLL_SECONDS = 0.2
#: How many missed goals are explained. Each explanation runs the scheduler.
_EXPLAINED = 3
#: How often a busy DC is asked whether it is holding a fencing.
_HOLD_POLL_SECONDS = 1.0
#: How long an idle cluster may take to begin an expected action, such as a promotion that waits for an agent's score.
_PENDING_SECONDS = 30.0
# Progress messages by DC state.
_STATES = {
    "S_POLICY_ENGINE": "the DC is computing a transition",
    "S_TRANSITION_ENGINE": "actions are in progress",
    "S_ELECTION": "a DC is being elected",
    "S_INTEGRATION": "nodes are joining",
    "S_FINALIZE_JOIN": "nodes are joining",
    "S_RELEASE_DC": "the DC is handing over",
    "S_STARTING": "the cluster is starting",
    "S_PENDING": "nodes are joining",
    "no DC": "no DC has answered yet",  # there may be one that a starting node cannot reach so far
}


class Baseline(NamedTuple):
    """The CIB and cluster status before a change, kept for detecting new failures afterwards."""

    cib: Cib
    board: Board
    when: float  #: epoch seconds
    targets: tuple[str, ...] = ()  #: the nodes that the change fences on purpose
    #: If given, a wait that ends before the DC is idle judges only the failures of these resources.
    related: Collection[str] | None = None


class StillBusy(HashellError):
    """A wait has timed out."""

    def warn(self, context: Context) -> ExitCode:
        """Report the timeout as a warning, and return its exit code."""
        context.tell(*(Warned(message=each.text(), hint=each.remedy()) for each in self.diagnostics))
        return ExitCode.TIMEOUT


def take_baseline(context: Context) -> Baseline | None:
    """Capture the CIB and cluster status before a change, so that new failures can be detected afterwards.

    Return None for a CIB file or a cluster that cannot be read.
    """
    with suppress(HashellError):
        if not context.is_file:
            return Baseline(context.cib(), context.board(), time.time())
    return None


def wait_for_transition(
    context: Context,
    baseline: Baseline | None,
    seconds: float | None = None,
    goals: Sequence[Goal] | None = None,
    *,
    optional: Collection[str] = (),
    until_joined: bool = False,
    until: Callable[[_Element], bool] | None = None,
    step: str = "",
) -> ExitCode:
    """Wait as `wait_for_goals` does, but report a timeout as a warning. Return the exit code OK or TIMEOUT."""
    try:
        wait_for_goals(
            context, baseline, seconds, goals, optional=optional, until_joined=until_joined, until=until, step=step
        )
    except StillBusy as error:
        return error.warn(context)
    return ExitCode.OK


def wait_for_goals(
    context: Context,
    baseline: Baseline | None,
    seconds: float | None,
    goals: Sequence[Goal] | None,
    *,
    optional: Collection[str] = (),
    until_joined: bool = False,
    until: Callable[[_Element], bool] | None = None,
    step: str = "",
) -> None:
    """Wait until the DC has finished its transition, or `until(cib)` is true. Raises StillBusy on timeout.

    `seconds` limits the wait, and 0 skips it. With None, it lasts while operations are within their timeouts.
    Unless `until` has ended it, it also lasts while a node attribute that a rule reads is being dampened.

    `baseline` is the cluster's state before the change. Raises HashellError if a failure since then has left a resource
    down or a node fenced.

    `goals` lists the states that the command requested, such as a resource being started. Unless it is None,
    HashellError is also raised if a goal was missed, or if a changed resource is not in its configured state. For a CIB
    file, return at once.

    `optional` names resources that cause a warning instead of an error if they do not start. With `until_joined`,
    the wait also lasts until no node is pending.

    `step`, such as "stopping web", heads the progress line of an action that reports its own result. Without it, the
    wait reports that the cluster has settled, if it has.
    """
    if seconds == 0 or context.is_file:
        return
    title = (step or "waiting for the cluster") + (f" (at most {seconds:.0f} s)" if seconds else "")
    wait = _Wait(context, Deadline(seconds, is_fixed=seconds is not None), until, title)
    context.show_progress(title)
    try:
        if goals is not None and baseline is not None:
            newest = context.run(context.cluster().newest())
            wait.record_configuration(newest)
            goals = [*goals, *derive_goals(baseline.cib.root, newest)]
        while wait.follow_transition():
            cib = context.cib()
            require_visible(cib.root, "the result of the change")
            _refuse_stalled_transition(cib)
            board = context.board()
            if (until_joined and wait.awaits_nodes(board)) or (not wait.is_early and wait.awaits_attributes(cib)):
                continue
            unmet = find_unmet_goals(cib, _exempt_resources(board, optional), goals or ())
            if wait.awaits_goals(cib, unmet):
                continue
            obstacles = "" if wait.is_early else _describe_obstacles(board, wait.unwritten)
            if obstacles:
                context.note(f"the cluster is idle, but {obstacles}")
            if wait.is_early:
                board = _exempt_resources(board, _list_unrelated(baseline, board))
            _check_side_effects(context, baseline, cib, board, optional)
            if unmet:
                raise HashellError(*_diagnose_unmet(cib, unmet))
            if not (step or obstacles or wait.is_early):
                context.note("the cluster has settled")
            return
        raise StillBusy(*failed(*wait.explain_timeout(), reason="timed-out").diagnostics, exit_code=ExitCode.TIMEOUT)
    finally:
        context.show_progress("")


def build_arrival_check(committed: _Element, goals: Sequence[Goal]) -> Callable[[_Element], bool]:
    """Return a test of whether a CIB meets the goals, with every resource where the transition will leave it.

    `committed` is the CIB right after the change, from which the transition is predicted.
    """
    from hashell.prediction.resulting_cib import cib_after_transition

    try:
        before, after = build_board(committed), build_board(cib_after_transition(committed))
        names = [view.id for view in after.resources if not view.depth]
        awaited = {name: after.places(name) for name in names if after.places(name) != before.places(name)}
    except HashellError:
        awaited = {}  # without a prediction, wait only for the goals

    def has_arrived(cib: _Element) -> bool:
        board = build_board(cib)
        is_placed = all(board.places(name) == places and not board.is_busy(name) for name, places in awaited.items())
        return is_placed and not board.partial and not find_unmet_goals(Cib(cib), board, goals)

    return has_arrived


def build_completion_check(
    before: Board, related: Collection[str], is_reached: Callable[[Board], bool]
) -> Callable[[_Element], bool]:
    """Return a test of whether a CIB shows a finished change, in a cluster that another resource keeps busy.

    That resource had failed `before` the change and has failed again, so the DC may never become idle. The change has
    finished if `is_reached` accepts the status, and no action is left for the `related` resources.
    """
    failing = {base_name(each.resource) for each in before.failures}.difference(related)

    def is_complete(cib: _Element) -> bool:
        if not failing:
            return False
        board = build_board(cib)
        failed_again = {base_name(each.resource) for each in {*board.failures} - {*before.failures}}
        if board.partial or failing.isdisjoint(failed_again):
            return False
        return is_reached(board) and not has_actions_left(cib, related)

    return is_complete


def has_actions_left(cib: _Element, names: Collection[str]) -> bool:
    """Return whether an action is pending or planned for any of the named resources."""
    from hashell.prediction.plan import plan_of

    pending = [each.resource for each in find_pending_operations(cib)]
    planned = [change.id for change in plan_of(cib).possible]
    return any(base_name(name) in names for name in (*pending, *planned))


class _Wait:
    """The progress of one wait. Each `awaits_` method returns whether it must continue although the DC is idle."""

    def __init__(
        self, context: Context, deadline: Deadline, until: Callable[[_Element], bool] | None, title: str
    ) -> None:
        self._context, self._deadline, self._until = context, deadline, until
        self._title = title
        self._reported = ""
        self.is_early = False  #: `until` has ended the wait, so the DC may still be busy
        self._idle_since = 0.0  # when the DC was first seen idle
        self._configuration: tuple[int, int] | None = None  # admin_epoch and epoch at the last look
        self._pending: dict[str, str] = {}
        self.unwritten: list[str] = []  #: the dampened node attributes

    def follow_transition(self) -> bool:
        """Wait until the DC is idle. Return False on timeout."""
        cluster, on_operations = self._context.cluster(), self._context.on_operations
        until = self._has_ended_early if self._until is not None else None
        is_idle = self._context.run(_follow_with_holds(cluster, self._deadline, self._report, on_operations, until))
        self._idle_since = self._idle_since or time.monotonic()
        return is_idle

    def _has_ended_early(self, cib: _Element) -> bool:
        self.is_early = self._until is not None and self._until(cib)
        return self.is_early

    def record_configuration(self, root: _Element) -> bool:
        """Remember the version of the configuration, and return whether it is new to this wait."""
        previous, self._configuration = self._configuration, CibVersion.of(root)[:2]
        return previous != self._configuration

    def awaits_nodes(self, board: Board) -> bool:
        self._pending = explain_pending_nodes(board)
        if self._pending:
            self._report("; ".join(self._pending.values()))
        return bool(self._pending)

    def awaits_attributes(self, cib: Cib) -> bool:
        was_dampened = bool(self.unwritten)
        self.unwritten = self._context.run(find_unwritten_attributes(self._context.cluster(), cib.root))
        if self.unwritten and self._is_within(read_longest_dampening(cib.root) + _PENDING_SECONDS):
            self._report(_describe_unwritten(self.unwritten))
            return True
        return was_dampened and not self.unwritten  # the write may have begun a transition

    def awaits_goals(self, cib: Cib, unmet: Sequence[UnmetGoal]) -> bool:
        # The DC may have been seen idle just before this change, such as that of `have-watchdog`.
        has_changed = self.record_configuration(cib.root)
        is_pending = has_changed or all(each.is_pending for each in unmet)
        may_resolve = unmet and (is_pending or _is_outdated(self._context, cib))
        if may_resolve and self._is_within(_PENDING_SECONDS):
            self._report(f"{unmet[0].message} yet")
            return True
        return False

    def explain_timeout(self) -> tuple[str, str]:
        """Return the message and the hint for a wait that has timed out."""
        limit = f"{self._deadline.seconds:.0f} s"
        # The nodes may have joined since the DC was idle.
        if self._pending and (pending := explain_pending_nodes(self._context.board())):
            return f"{', '.join(pending)} did not join within {limit}", f"see `why {min(pending)}`"
        if self.unwritten:
            message = f"the cluster had not settled after {limit}: {_describe_unwritten(self.unwritten)}"
            return message, "a dampened attribute is written when its delay has passed"
        return f"the cluster was still busy after {limit}", "`status` shows the pending actions"

    def _is_within(self, seconds: float) -> bool:
        return time.monotonic() < self._idle_since + seconds

    def _report(self, state: str) -> None:
        if (words := _STATES.get(state, state)) != self._reported:
            self._reported = words
            self._context.show_progress(f"{self._title}: {words}")


def _list_unrelated(baseline: Baseline | None, board: Board) -> set[str]:
    """Return the resources that the change does not concern, if the baseline says which it does."""
    if baseline is None or baseline.related is None:
        return set()
    return {base_name(view.id) for view in board.resources}.difference(baseline.related)


def _check_side_effects(
    context: Context, baseline: Baseline | None, cib: Cib, board: Board, optional: Collection[str]
) -> None:
    """Warn of `optional` resources that are down, and raise HashellError for new fencing and for other failures."""
    for each in find_unmet_goals(cib, board, [Goal(name, State.CONFIGURED) for name in optional]):
        if not each.is_pending:
            context.tell(Warned(message=each.message, hint=f"`why {each.name}` shows the reason"))
    if baseline is not None:
        refuse_new_fencing(context, baseline, board)
        before, after = (_exempt_resources(each, optional) for each in (baseline.board, board))
        _refuse_new_failures(before, after, baseline.when)


def _diagnose_unmet(cib: Cib, unmet: Sequence[UnmetGoal]) -> Iterator[Diagnostic]:
    """Yield an error for each missed goal. The first few include the cause that `why` gives."""
    for index, each in enumerate(unmet):
        message = explain_unmet_goal(cib, each) if index < _EXPLAINED else each.message
        hint = f"`why {each.name}` shows the reason" if each.name else ""
        yield from failed(message, hint, reason="state-not-reached").diagnostics


async def _follow_with_holds(
    cluster: Cluster,
    deadline: Deadline,
    on_wait: Callable[[str], None],
    on_operations: Callable[[str], None] | None,
    until: Callable[[_Element], bool] | None,
) -> bool:
    """Wait until the DC is idle, and report its states and each fencing that it holds. Return False on timeout."""
    is_busy = asyncio.Event()
    held: set[str] = set()

    def on_state(state: str) -> None:
        is_busy.set()
        if not held or state != "S_TRANSITION_ENGINE":  # a transition that waits for a hold makes no progress
            on_wait(state)

    async def report_holds() -> None:
        await is_busy.wait()
        from hashell.client.dc_waits import read_waits

        while True:
            postponed = find_postponed_fencing(await read_waits(cluster.source))
            for node in sorted(postponed.keys() - held):
                on_wait(f"the DC is holding the fencing of {node}: {describe_postponement(postponed[node])}")
            held.clear()
            held.update(postponed)
            await asyncio.sleep(_HOLD_POLL_SECONDS)

    reporter = asyncio.ensure_future(report_holds())
    try:
        return await follow_transition(cluster, deadline, on_state=on_state, on_operations=on_operations, until=until)
    finally:
        reporter.cancel()
        await asyncio.gather(reporter, return_exceptions=True)


def _describe_unwritten(attributes: Sequence[str]) -> str:
    return f"the CIB does not yet have the new value of {format_name_list(list(attributes))}"


def _describe_obstacles(board: Board, unwritten: Sequence[str]) -> str:
    """Return what blocks the work of an idle DC, such as pending nodes or missing quorum, or ""."""
    obstacles = [] if board.have_quorum else ["this partition has no quorum"]
    obstacles += explain_pending_nodes(board).values()
    obstacles += [_describe_unwritten(unwritten)] if unwritten else []
    return "; ".join(obstacles)


def _exempt_resources(board: Board, names: Collection[str]) -> Board:
    """Return the cluster status as if the named resources had no failed actions and were not expected to run."""
    return replace(
        board,
        resources=tuple(
            replace(view, inactive=False) if base_name(view.id) in names else view for view in board.resources
        ),
        failures=tuple(failure for failure in board.failures if base_name(failure.resource) not in names),
    )


def _is_outdated(context: Context, cib: Cib) -> bool:
    """Return whether this client's copy of the CIB is older than the CIB manager's."""
    return CibVersion.of(cib.root) < CibVersion.of(context.run(context.cluster().newest()))


def _refuse_stalled_transition(cib: Cib) -> None:
    """Raise HashellError if the DC is idle only because the remaining actions wait for each other."""
    from hashell.prediction.plan import plan_of

    cycles = list_order_cycles(cib)
    if cycles and (remaining := plan_of(cib.root).possible):
        names = ", ".join(dict.fromkeys(change.id for change in remaining))
        raise HashellError(
            *failed(
                f"the cluster cannot finish its actions for {names}: order constraints form a cycle",
                reason="transition-stalled",
            ).diagnostics,
            *cycles,
        )


def refuse_new_fencing(context: Context, baseline: Baseline, after: Board) -> None:
    """Raise HashellError if a failure during the command caused a node to be fenced.

    For example, a failed stop that led to fencing is an error, even though the resource ends up stopped. Fencing
    without a preceding failure, such as the fencing of a node that never joined, is ignored. So is fencing that
    was due before the command.
    """
    before = baseline.board
    # Until a DC is elected, every node is unclean.
    unclean = [node.name for node in before.nodes if node.state == "UNCLEAN" and before.dc]
    new = select_new_fencing(before.fencing, after.fencing, baseline.when, [*unclean, *baseline.targets])
    told = context.run(FencingReasons(context.cluster()).told(new, after.fencing)) if new else ()
    blamed = [event for event in told if event.reason]
    if found := diagnose_fencing("unexpected fencing", blamed):
        raise HashellError(*found)


def _refuse_new_failures(before: Board, after: Board, began: float) -> None:
    if not any(not each.when or each.when >= began - CLOCK_SKEW for each in {*after.failures} - {*before.failures}):
        return  # nothing failed, so a stopped resource was stopped on purpose or has no eligible node
    known = {problem.what for problem in problems_of(before)}
    new = [problem for problem in problems_of(after) if problem.down and problem.what not in known]
    if new:
        raise HashellError(
            *(one for each in new for one in failed(each.what, f"`{each.remedy}`", reason="action-failed").diagnostics)
        )


def wait_for_startup(context: Context, seconds: float, *, until_joined: bool = False) -> ExitCode:
    """Wait until the cluster accepts connections, then until it is idle. Raises HashellError.

    With `until_joined`, the wait also lasts until no node is pending.
    """
    deadline = time.monotonic() + seconds
    while True:
        try:
            context.cluster()
        except HashellError as error:
            if error.exit_code != ExitCode.DISCONNECT or time.monotonic() > deadline:
                raise
            time.sleep(_POLL_SECONDS)
        else:
            baseline, left = take_baseline(context), max(1.0, deadline - time.monotonic())
            return wait_for_transition(context, baseline, left, until_joined=until_joined)
