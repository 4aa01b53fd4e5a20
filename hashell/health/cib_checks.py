"""Health checks of the configuration and the present state, as the CIB has them."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.authoring.hazard_checks import find_hazards
from hashell.authoring.workspace import Workspace
from hashell.grammar.checks.exact_values import StoredMisreading
from hashell.grammar.checks.timeouts import ShortTimeouts
from hashell.grammar.editable_cib import Cib
from hashell.health.context import Context
from hashell.health.results import CIB, Check, State, conclude
from hashell.lightclass import replace
from hashell.model.diagnostics import Diagnostic, Severity
from hashell.model.hazards import Hazard
from hashell.model.hints import Advice
from hashell.model.query.dlm import uses_dlm
from hashell.model.unresponsive_daemons import EXECUTOR
from hashell.stack.pengine import Role
from hashell.status.allowed_nodes import find_missing_replicas
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.dc_waits import PENDING
from hashell.status.dashboard.notices import notices_of
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.storage_problems import RECHECK

_SET = "run `configure property {}={}`"
_HEALTHY = {
    "cluster": "there is a DC and quorum, and fencing is enabled",
    "node": "no node is lost",
    "resource": "all resources that should run are running, and none has failed",
    "constraint": "no move or ban constraint is left over",
}
_MAX_WARNINGS = 5
#: Boolean cluster options: the safe value, and the effect of the other one.
_SAFEGUARDS = {
    "maintenance-mode": (False, "no resource is recovered"),
    "startup-fencing": (True, "resources may start while an unseen node still runs them"),
    "enable-startup-probes": (True, "a resource that already runs may be started a second time"),
}


class _NoDialogue:
    """A silent stand-in for the user interface, for validating the configuration non-interactively."""

    accepted: frozenset[Hazard] = frozenset()

    def tell(self, *diagnostics: Diagnostic) -> None:
        """Discard progress messages."""

    def out(self, text: str) -> None:
        """Discard text meant for the user, because health checks validate the configuration silently."""

    def insist(self, question: str) -> bool:
        return False


def check_configuration(context: Context) -> Iterator[Check]:
    """Validate the committed configuration as `verify` does."""
    refused, found = Workspace(context.connection, _NoDialogue()).findings(everything=True)
    misread = [each for each in found if isinstance(each, StoredMisreading)]
    if count := sum(each.severity is Severity.ERROR for each in (*refused, *found)):
        message = f"the configuration has {count} error{'s' * (count != 1)}"
        yield Check("configuration", State.PROBLEM, message, Advice("`verify` shows the details", lead=": "))
    elif not misread:
        yield Check("configuration", State.OK, "the configuration is valid", examined=CIB)
    yield from (Check("configuration", State.PROBLEM, each.text(), each.remedy()) for each in misread)
    # A warning that was overlooked at the commit often explains a problem below.
    hazards = {each.text() for each in find_hazards(None, Cib(context.cib), ClusterAgents(context.connection))}
    warnings = [
        each
        for each in found
        if each not in misread and each.severity is Severity.WARNING and each.text() not in hazards
    ]
    warnings.sort(key=lambda each: not isinstance(each, ShortTimeouts))  # these can get a node fenced
    for each in warnings[:_MAX_WARNINGS]:
        yield Check("configuration-warning", State.NOTE, each.text(), each.remedy())
    if (rest := len(warnings) - _MAX_WARNINGS) > 0:
        yield Check("configuration-warning", State.NOTE, f"warnings not shown: {rest}", "`verify` shows all")


def check_status(context: Context) -> Iterator[Check]:
    """Report the problems and notices that `hashell status` shows, pending nodes and missing clone instances."""
    board = context.board
    found: dict[str, list[Check]] = {kind: [] for kind in _HEALTHY}
    for problem in problems_of(replace(board, replica_problems=())):
        found[problem.kind].append(_convert(problem, State.PROBLEM))
    notices = notices_of(board)
    found["node"] += [_convert(notice, State.PROBLEM) for notice in notices if notice.state == PENDING]
    reported = {check.node for check in found["node"]}
    for name in (node.name for node in board.nodes if node.state == "pending" and node.name not in reported):
        message = f"{name} is a member, but its controller has not joined, which can block starts and promotions"
        advice = Advice("if this lasts, run `cluster restart {}`", name)
        found["node"].append(Check("pending-node", State.PROBLEM, message, advice, name))
    found["resource"] += [_convert(notice, State.PROBLEM) for notice in notices if notice.strands]
    found["resource"] += [*_check_replicas(context), *_check_pending(board)]
    is_stale = board.unwatched() or any(daemon == EXECUTOR for _, daemon, _ in board.unresponsive_daemons)
    unknown = {"resource"} if is_stale or any(resource.lost for resource in board.resources) else set()
    if board.stalled_since is not None:
        unknown = {"node", "resource"}
    for kind, checks in found.items():
        if kind in unknown:
            yield from checks  # a notice or another problem says why their state is not known
        else:
            yield from conclude(f"status-{kind}", checks, _HEALTHY[kind], CIB)
    yield from (_convert(notice, State.NOTE) for notice in notices if notice.state != PENDING and not notice.strands)


def _convert(problem: Problem, state: State) -> Check:
    advice = problem.advice.edit(lambda text: text.removesuffix(RECHECK))
    resource = problem.subject if problem.kind == "resource" else ""
    id = "pending-node" if problem.state == PENDING else f"status-{problem.kind}"
    return Check(id, state, problem.what, advice, problem.node, resource)


def _check_pending(board: Board) -> Iterator[Check]:
    """Report the resources that are down while `status` expects them soon, because that may never happen."""
    for view in board.find_outermost(lambda each: bool(each.next_action) or each.role in ("Starting", "Stopping")):
        state, message = State.PROBLEM, f"{view.id} is not {'promoted' if view.lacks_promoted else 'running'} yet"
        if view.next_action == "probe":
            state, message = State.UNKNOWN, f"{view.id} is being probed, so its state is unknown"
        elif view.role == "Stopping":
            message = f"{view.id} is stopping"
        if view.disabled_by != view.id and not view.orphan:
            advice = Advice("repeat the check when the cluster is idle; `why {}` shows what it waits for", view.id)
            yield Check("status-resource", state, message, advice, resource=view.id)


def _check_replicas(context: Context) -> Iterator[Check]:
    reported = {(risk.subject, risk.node) for risk in context.board.risks}
    for clone, nodes in find_missing_replicas(context.working_set):
        for node in (node for node in nodes if (clone.id, node) not in reported):
            message = f"{clone.id} lacks an instance on {node}"
            advice = Advice("`why {} {}` shows the reason", clone.id, node)
            yield Check("replicas", State.PROBLEM, message, advice, node, clone.id)
    for clone in (top for top in context.working_set.resources if top.promotable and top.clone.promoted_max > 1):
        promoted, places = context.board.primaries(clone.id), context.board.places(clone.id)
        limits = (each for each in clone.location_constraints if each.role_filter == Role.PROMOTED)
        allowed = places.keys() - {node.name for each in limits for node in each.nodes if node.score < 0}
        if 0 < len(promoted) < (wanted := min(clone.clone.promoted_max, len(allowed))):
            message = f"{clone.id} is promoted on only {len(promoted)} of {wanted} nodes"
            advice = Advice("`why {}` shows the reason", clone.id)
            yield Check("replicas", State.PROBLEM, message, advice, resource=clone.id)


def check_replica_states(context: Context) -> Iterator[Check]:
    """Report the replicas' problems. A clone passes only if the servers of all its instances have answered."""
    board, id = context.board, "status-replicas"
    for clone in (view for view in board.resources if view.kind in ("promotable", "clone")):
        problems = [each for each in board.replica_problems if each.subject == clone.id]
        yield from (replace(_convert(p, State.UNKNOWN if p.notice else State.PROBLEM), id=id) for p in problems)
        states = {each.node: each.finding.state for each in board.replicas if each.resource in board.parts(clone)}
        if (states or clone.kind == "promotable") and (unasked := sorted(set(clone.nodes) - set(states))):
            message = f"the replication of {clone.id} was not checked on {' '.join(unasked)}: the agent's word counts"
            yield Check(id, State.NOTE, message, resource=clone.id)
        elif not problems and len(states) > 1 and set(states.values()) == {"current"}:
            message = f"all {len(states)} servers of {clone.id} report that they are current"
            yield Check(id, State.OK, message, resource=clone.id, examined=tuple(states))


def check_safeguards(context: Context) -> list[Check]:
    """Report cluster options that were left at an unsafe value meant only for emergencies or maintenance.

    Also report each hazard that the configuration shows, under the hazard's name.
    """
    query = context.query
    unsafe = [
        (name, str(not safe).lower(), str(safe).lower(), effect)
        for name, (safe, effect) in _SAFEGUARDS.items()
        if query.is_enabled(name) != safe
    ]
    if query.option("no-quorum-policy").lower() == "ignore":
        effect = "an isolated node keeps its resources and fences the others"
        unsafe.append(("no-quorum-policy", "ignore", "freeze" if uses_dlm(query) else "stop", effect))
    found = [
        Check("safeguards", State.PROBLEM, f"{name}={value}: {effect}", Advice(_SET, name, safe))
        for name, value, safe, effect in unsafe
    ]
    reported = tuple(f"{name}=" for name, *_ in unsafe)
    for each in find_hazards(None, Cib(context.cib), ClusterAgents(context.connection)):
        if not each.text().startswith(reported):
            found.append(Check(str(each.hazard), State.PROBLEM, each.text(), each.remedy()))
    return conclude("safeguards", found, "no emergency setting is left on", CIB)
