"""The failover drill: predicts each node's turn, fences or evacuates the node, and checks the recovery."""

from __future__ import annotations

import time
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import TYPE_CHECKING, Protocol

from hashell.analysis.failover import read_failovers
from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, all_hosts, map_hosts
from hashell.client.sources import LiveSource
from hashell.deploy.interrupts import all_or_nothing
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.polling import attempts
from hashell.deploy.rolling_upgrade import stack_control
from hashell.deploy.rolling_upgrade.health_checks import wait_online
from hashell.grammar.edit.nodes import set_node_attribute
from hashell.health.results import Check, State
from hashell.health.runner import check_health
from hashell.history.failover_steps import Stage
from hashell.history.live_records import live_records
from hashell.lightclass import dataclass, field, replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.fencing_lease_policy.agent_traits import Trait, trait_of
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE, format_proof, read_proofs
from hashell.model.query import CibQuery
from hashell.model.query.agent import is_fence_agent
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of
from hashell.operations.actions import Action
from hashell.operations.context import Context
from hashell.operations.fencing import CLOCK_SKEW
from hashell.operations.node_loss import read_votes
from hashell.operations.rolling_job import WatchedCluster
from hashell.operations.runner import Runner
from hashell.prediction.fault_tolerance import PROMOTED, Loss, Outcome, Places, compare
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.stack.supervisor.startup_checks import running_pid
from hashell.status.allowed_nodes import find_eligible_nodes
from hashell.status.dashboard.board import failure_text
from hashell.status.dashboard.board_builder import build_board, read_full_status
from hashell.status.membership.ring_status import RingView

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.history.live_records import LiveRecords
    from hashell.history.names import Names
    from hashell.stack.embedded.cluster import EmbeddedCluster

# An outage is too long if it exceeds the prediction by this factor plus these seconds, which allow for a busy host.
_TOLERANCE_FACTOR, _TOLERANCE_SECONDS = 2.0, 10.0
# The start time of process 1 distinguishes the boots of a container, which has the boot id of its host.
_READ_BOOT = "cat /proc/sys/kernel/random/boot_id && sed 's/.*) //' /proc/1/stat | cut -d' ' -f20"
#: How long a fenced host may take to answer. It must be asked before it can reboot for another reason.
_PROBE_SECONDS = 5.0
#: The limit for a recovery, a boot, and the resynchronization of replicas.
_WAIT_SECONDS = 1800.0
#: How long an idle cluster may take to begin an action, such as a promotion that waits for an agent's score.
_IDLE_SECONDS = 30.0
_POLL_SECONDS = 2.0
_HISTORY_SECONDS = 300.0


@dataclass(frozen=True)
class Turn:
    """The predicted effect of fencing or evacuating one node."""

    node: str
    before: Places
    after: Places
    start_seconds: float  #: how long the last starts and promotions of the moving resources took
    stateful: tuple[str, ...] = ()  #: resources for whose sake the node is evacuated before it is fenced

    def compare(self, after: Places | None = None) -> Outcome:
        """Return the resources that move or stay down, by default as predicted."""
        outcome = Outcome(Loss((self.node,)))
        compare(self.before, self.after if after is None else after, outcome)
        return outcome

    def find_differences(self, actual: Places) -> list[str]:
        """Describe each resource that is not where it was predicted to be.

        Agents elect the new primary during the failover, so any replica may be promoted, and resources may follow it.
        """
        roles = [unit for unit in actual if unit.endswith(PROMOTED)]
        elected = {
            (self.after.get(u, ()), actual[u]) for u in roles if len(actual[u]) == (len(self.after.get(u, ())) or 1)
        }
        elected = {(predicted, found) for predicted, found in elected if self.node not in found}
        pairs = {unit: (self.after.get(unit, ()), actual.get(unit, ())) for unit in (*self.after, *actual)}
        return [
            f"{unit} runs on {' '.join(found) or 'no node'} instead of {' '.join(predicted) or 'no node'}"
            for unit, (predicted, found) in pairs.items()
            if predicted != found and (predicted, found) not in elected
        ]


@dataclass
class Findings:
    """What the turns of one command have shown, besides the fencing proofs that they record in the CIB."""

    placements: list[Places] = field(default_factory=list)
    switchovers: list[str] = field(default_factory=list)  #: the nodes from which an evacuation moved resources
    failovers: list[str] = field(default_factory=list)  #: the nodes from which a fencing moved resources
    slow: list[str] = field(default_factory=list)  #: the recoveries that took much longer than predicted


def read_placement(cib: _Element) -> Places:
    """Return the nodes on which each primitive is running or promoted, leaving out fence devices."""
    found: Places = {}
    for view in build_board(cib).resources:
        if view.kind == "primitive" and view.serves and not is_fence_agent(view.agent):
            for unit in (view.id, view.id + PROMOTED) if view.role == "Promoted" else (view.id,):
                found[unit] = tuple(sorted({*found.get(unit, ()), *view.nodes}))
    return found


def predict_turns(cib: _Element, nodes: Sequence[str], ring: RingView | None = None, *, fences: bool) -> Iterator[Turn]:
    """Yield the prediction for each node, starting from the placement that the previous turn leaves."""
    query, history = CibQuery(cib), cib
    proofs = read_proofs(query)
    stateless = {p.get("id") for p in query.primitives() if trait_of(query.agent(p)) in (Trait.ADDRESS, Trait.HARMLESS)}
    for node in nodes:
        before = read_placement(cib)
        # A device that has never been proved may leave the node running, which two writers of one disk do not survive.
        held = [name_resource(unit) for unit, places in before.items() if node in places]
        stateful = [name for name in held if name not in stateless] if fences and not proofs.get(node) else []
        cib = cib_after_transition(Action("fence" if fences and not stateful else "standby", node).predict(cib, ring))
        after = read_placement(cib)
        moving = {name_resource(unit) for unit, places in after.items() if not {*places} <= {*before.get(unit, ())}}
        seconds = sum_durations(history, moving, ("start", "promote"))
        yield Turn(node, before, after, seconds, tuple(dict.fromkeys(stateful)))
        cib = cib_after_transition(Action("online", node).predict(cib))


def name_resource(unit: str) -> str:
    """Return the id of the primitive that a key of a placement refers to."""
    return base_name(unit.removesuffix(PROMOTED))


def sum_durations(cib: _Element, resources: Collection[str], operations: Collection[str]) -> float:
    """Return the total seconds of each resource's slowest recorded operation of the given kinds."""
    slowest: dict[str, int] = {}
    for history in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource"):
        if (name := base_name(history.get("id", ""))) in resources:
            times = (integer_of(entry, "exec-time") for entry in history if entry.get("operation") in operations)
            slowest[name] = max([slowest.get(name, 0), *times])
    return sum(slowest.values()) / 1000


def is_too_slow(seconds: float, predicted: float) -> bool:
    """Return whether an outage lasted so much longer than predicted that it needs an explanation."""
    return seconds > _TOLERANCE_FACTOR * predicted + _TOLERANCE_SECONDS


def find_wrong_reboots(before: Mapping[str, str], after: Mapping[str, str], target: str) -> list[str]:
    """Compare the hosts' boot ids, and describe what contradicts that only `target` was fenced.

    An empty id means that the host does not answer. An empty `target` means that no host should have gone down.
    """
    hit = [name for name in before if name != target and after[name] != before[name]]
    survived = [f"{target} kept running"] if target and after[target] == before[target] else []
    return [*survived, *(f"{name} {'rebooted' if after[name] else 'stopped answering'}" for name in hit)]


def find_untested(cib: _Element, now: float, placements: Iterable[Places]) -> dict[str, list[str]]:
    """Map each node to the running resources that it may take over, but did not run in any of the placements."""
    seen = {(name_resource(u), u.endswith(PROMOTED), node) for each in placements for u in each for node in each[u]}
    working_set = read_full_status(cib, now)
    eligible = find_eligible_nodes(working_set)
    tops = {base_name(leaf.id): top.id for top in working_set.resources for leaf in top.leaves()}
    untested: dict[str, list[str]] = {}
    for unit in read_placement(cib):
        for node in sorted(eligible.get(tops.get(name_resource(unit), ""), ())):
            if (name_resource(unit), unit.endswith(PROMOTED), node) not in seen:
                untested.setdefault(node, []).append(unit)
    return untested


def require_health(context: Context) -> None:
    """Raise HashellError unless the cluster is healthy enough for a drill."""
    if problems := _find_problems(context):
        raise _unhealthy(problems, "the drill needs a healthy cluster, so nothing was changed")


def _find_problems(context: Context) -> list[Check]:
    return [check for check in check_health(context.connection).checks if check.state in (State.PROBLEM, State.UNKNOWN)]


def _unhealthy(problems: Sequence[Check], summary: str) -> HashellError:
    errors = [failed(check.message, check.advice, reason="cluster-unhealthy") for check in problems]
    errors.append(failed(summary, "`cluster health` repeats the checks", reason="cluster-unhealthy"))
    return HashellError(*(error.diagnostics[0] for error in errors))


def _surprise(message: str, hint: str) -> HashellError:
    return failed(message, hint, reason="drill-failed")


def describe_moves(outcome: Outcome) -> str:
    """Return one line that lists the resources that move, lose instances or stay down."""
    targets: dict[str, list[str]] = {}
    for unit, _, node in outcome.moved:
        targets.setdefault(node, []).append(unit)
    parts = [f"{', '.join(units)} to {node}" for node, units in targets.items()]
    parts += [f"{unit} on {left} of {before} nodes" for unit, left, before in outcome.fewer]
    parts += [f"{unit} DOWN until the node returns" for unit in outcome.down]
    return "; ".join(parts) or "nothing moves"


def _read_boot(host: Host) -> str:
    """Return a value that changes when the host or embedded node boots, or "" if it does not answer."""
    if host.settings.embedded:
        return str(running_pid(host.settings) or "")
    with suppress(HashellError):
        result = host.run(_READ_BOOT)
        return "" if result.returncode else result.stdout.decode()
    return ""


class FrontEnd(Protocol):
    """What a drill needs from the user's session besides the cluster connection."""

    def report(self, result: str) -> None:
        """Present something that the drill has proved or measured."""

    def select_node(self, name: str) -> str:
        """Make later connections go to this embedded node, and return the previous choice."""

    def open_embedded(self) -> EmbeddedCluster | None:
        """Return the user's embedded cluster, if there is one."""

    def fetch_logs(self, records: LiveRecords) -> Names:
        """Fill the records from the nodes, and return the names that are needed to interpret them."""


class Drill:
    """A confirmed drill. Every method may raise HashellError."""

    def __init__(self, context: Context, front_end: FrontEnd, findings: Findings, *, fences: bool) -> None:
        self._context, self._front_end, self._fences = context, front_end, fences
        self._cluster, self._hosts = WatchedCluster(context), all_hosts(context.connection.environ())
        self._failures = set(context.board().failures)
        self._findings = findings
        self._boots: dict[str, str] = {}  # of all hosts, before the current turn
        self._standby = ""  # the node that the drill has put in standby
        self._absent = ""  # the node that was fenced and has not rejoined

    def run(self, hosts: Sequence[Host], turns: Sequence[Turn]) -> None:
        """Test the nodes in turn, and wait until the cluster is healthy again."""
        context = self._context
        for host, confirmed in zip(hosts, turns):
            with self._exclude_others(), self._connect_beside(host):
                self._wait_healthy()
                (turn,) = predict_turns(context.cib().root, [host.name], read_votes(context), fences=self._fences)
                if down := [unit for unit in turn.compare().down if unit not in confirmed.compare().down]:
                    message = f"the prediction has changed: without {host.name}, {', '.join(down)} would stay down"
                    raise _surprise(message, f"to see the new prediction: cluster drill {host.name}")
                with all_or_nothing(context.tell, self._clean_up):
                    self._test_node(host, turn)
                if turn.compare().moved:
                    was_fenced = self._fences and not turn.stateful
                    (self._findings.failovers if was_fenced else self._findings.switchovers).append(host.name)
        self._wait_healthy()

    @contextmanager
    def _exclude_others(self) -> Iterator[None]:
        """Keep other drills and rolling operations waiting. Every host is locked, because fencing drops one lock."""
        with ExitStack() as locks:
            for host in (host for host in self._hosts if not host.settings.embedded):
                locks.enter_context(lock_node_list(self._context.tell, [host]))
            yield

    @contextmanager
    def _connect_beside(self, target: Host) -> Iterator[None]:
        """Connect to an embedded cluster through a node other than `target`."""
        other = next(host.name for host in self._hosts if host.name != target.name)
        chosen = self._front_end.select_node(other) if target.settings.embedded else None
        try:
            self._context.disconnect()
            yield
        finally:
            if chosen is not None:
                self._front_end.select_node(chosen)

    def _test_node(self, host: Host, turn: Turn) -> None:
        context, name, self._boots = self._context, host.name, self._read_boots(self._hosts)
        if silent := [other for other, boot in self._boots.items() if not boot]:
            raise failed(f"cannot read the boot id of {silent[0]}", "see `cluster health`", reason="host-unreachable")
        stack = stack_control.query_units(host).stack if self._fences and not host.settings.embedded else None
        self._findings.placements.append(turn.before)
        if not self._fences or turn.stateful:
            self._evacuate(turn)
        if self._fences:
            began = time.time()
            self._fence(host)
            try:
                self._set_standby(name)  # or a fast reboot would change the placement before it is compared
                self._check_recovery(turn)
                if not turn.stateful:
                    self._check_failover_time(turn, began)
            except HashellError as error:
                context.note(f"{name}: restoring the node before the drill stops: {error.diagnostics[0].text()}")
                with suppress(HashellError):  # the node may be the only one on which a resource works
                    self._end_standby()
                    self._bring_back(host, stack)
                raise
            self._end_standby()
            self._bring_back(host, stack)
        self._end_standby()
        if wrong := find_wrong_reboots(self._boots, self._read_boots(self._hosts), name if self._fences else ""):
            raise _surprise(f"during the turn of {name}, {' and '.join(wrong)}", "see `history failover`")
        if self._fences:
            context.connection.change(lambda cib: set_node_attribute(cib, name, PROOF_ATTRIBUTE, format_proof(began)))
            self._front_end.report(f"{name}: rebooted and rejoined, so its fencing is proved")

    def _evacuate(self, turn: Turn) -> None:
        self._context.note(f"{turn.node}: moving its resources to other nodes")
        began = time.monotonic()
        self._set_standby(turn.node)
        seconds = self._check_recovery(turn) - began
        leaving = {name_resource(unit) for unit, nodes in turn.before.items() if turn.node in nodes}
        stopping = sum_durations(self._context.cib().root, leaving, ("stop", "migrate_to"))
        self._check_outage(turn, seconds, stopping, "stopping")

    def _fence(self, host: Host) -> None:
        """Fence a node, and check at once that it went down and no other host did."""
        name = host.name
        self._context.note(f"{name}: fencing the node")
        self._absent, refusal = name, ""
        try:
            Runner(self._context, Action("fence", name)).run(0)
        except HashellError as error:
            refusal = error.diagnostics[0].text()
        now = {name: _read_boot(replace(host, seconds=_PROBE_SECONDS))}
        now |= self._read_boots([other for other in self._hosts if other.name != name])
        self._check_boots(name, now, refusal)

    def _check_boots(self, name: str, now: dict[str, str], refusal: str = "") -> None:
        """Raise HashellError if the fencer refused to fence `name`, or the boot ids contradict its success."""
        wrong = " and ".join(find_wrong_reboots(self._boots, now, name))
        hint = "check which node each plug or port of the fence devices really controls"
        if is_running := now[name] == self._boots[name]:
            self._absent = ""
        if refusal:
            hint = "check that the fence device's account may switch the power" if now == self._boots else hint
            raise _surprise(f"{refusal}; {wrong or f'{name} does not answer'}", hint)
        if wrong:
            danger = f"reboot {name} now, as its resources may run twice; then " if is_running else ""
            raise _surprise(f"the fence device reported success for {name}, but {wrong}", danger + hint)

    def _check_recovery(self, turn: Turn) -> float:
        """Wait until the resources are where they were predicted to be, and return that moment."""
        deadline, idle_since = time.monotonic() + _WAIT_SECONDS, 0.0
        while True:
            is_idle, now = self._cluster.settle() is ExitCode.OK, time.monotonic()
            self._check_failures()
            actual = read_placement(self._context.cib().root)
            differences, idle_since = turn.find_differences(actual), (idle_since or now) if is_idle else 0.0
            if is_idle and not differences:
                self._findings.placements.append(actual)
                if not (turn.stateful and self._absent):  # the evacuation has reported it
                    self._front_end.report(f"{turn.node}: as predicted, {describe_moves(turn.compare(actual))}")
                return now
            if now > deadline or (is_idle and now > idle_since + _IDLE_SECONDS):
                problem = "; ".join(differences) or "the cluster does not become idle"
                raise _surprise(f"without {turn.node}, {problem}", "`status` and `why RESOURCE` show the reason")

    def _check_failures(self) -> None:
        for each in self._context.board().failures:
            if each not in self._failures and not each.agent_unavailable:
                text = failure_text(each.operation, each.resource, each.node, each.result, each.reason)
                raise _surprise(text, f"`why {each.resource}` shows details")

    def _check_failover_time(self, turn: Turn, began: float) -> None:
        """Measure the outage in the survivors' logs, as `history failover` does, and compare it with the prediction."""
        context, moved = self._context, {name_resource(unit) for unit, _, _ in turn.compare().moved}
        if not moved:
            return
        survivors = [host.name for host in self._hosts if host.name != turn.node]
        records = live_records(LiveSource(self._hosts[0].settings), context.connection.environ(), survivors)
        records.start = began - _HISTORY_SECONDS
        names = self._front_end.fetch_logs(records)
        loss = next(read_failovers(records, names), None)
        outages = [each for each in loss.taken_over(moved) if each.start >= began - CLOCK_SKEW] if loss else []
        if loss is None or not outages:
            context.tell(Warned(message=f"the logs do not show how long the outage of {turn.node} lasted"))
            return
        seconds, lead = max(each.seconds for each in outages), min(each.start for each in outages) - loss.when
        waits = (step.after - lead for step in loss.steps if step.event in (Stage.FORMED, Stage.SILENT, Stage.FENCED))
        self._check_outage(turn, seconds, max(after for after in (0.0, *waits) if after <= seconds), "fencing")

    def _check_outage(self, turn: Turn, seconds: float, waited: float, cause: str) -> None:
        """Compare a recovery with the predicted start time plus the `waited` seconds, which only the drill reveals."""
        if not turn.compare().moved:
            return
        # An evacuation is timed until the cluster is idle, but clients notice only a part of that.
        measure = "the outage lasted up to" if cause == "fencing" else "the switchover left the cluster busy for"
        took = f"{turn.node}: {measure} {seconds:.1f} s"
        text = f"{took}; expected {waited:.1f} s for {cause} plus about {turn.start_seconds:.1f} s for starting"
        if is_too_slow(seconds, waited + turn.start_seconds):
            self._findings.slow.append(took)
            self._context.tell(Warned(message=text, hint="`history events` shows where the time went"))
        else:
            self._front_end.report(text)

    def _bring_back(self, host: Host, stack: stack_control.Stack | None) -> None:
        """Wait for a fenced host to boot, start its cluster services if they are not enabled, and wait for the node."""
        context = self._context
        if host.settings.embedded and (embedded := self._front_end.open_embedded()) is not None:
            context.note(f"{host.name}: starting the embedded node")
            context.run(embedded.start_node(host.name))
        else:
            context.note(f"{host.name}: waiting for it to boot; power it on if the fence device leaves it off")
            boots = (_read_boot(host) for _ in attempts(_WAIT_SECONDS, _POLL_SECONDS))
            if not (boot := next(filter(None, boots), "")):
                raise _surprise(f"{host.name} has not booted in {_WAIT_SECONDS / 60:.0f} minutes", "see its console")
            self._check_boots(host.name, self._boots | {host.name: boot})
            if stack is not None and stack_control.query_units(host).starting is None:
                context.note(f"{host.name}: starting {stack.title}, which is not enabled at boot")
                stack_control.start(host, stack)
        wait_online(self._cluster, host.name)
        self._absent = ""

    def _wait_healthy(self) -> None:
        """Wait until the health checks pass, which includes that replicas may be promoted again."""
        deadline, reported = time.monotonic() + _WAIT_SECONDS, ""
        while True:
            self._cluster.settle()
            self._check_failures()
            if not (problems := _find_problems(self._context)):
                return
            if time.monotonic() > deadline:
                raise _unhealthy(problems, "the drill stopped, because the cluster did not become healthy again")
            if problems[0].message != reported:
                reported = problems[0].message
                self._context.note(f"waiting for the cluster to become healthy: {reported}")
            time.sleep(_POLL_SECONDS)

    @staticmethod
    def _read_boots(hosts: Sequence[Host]) -> dict[str, str]:
        return dict(zip((host.name for host in hosts), map_hosts(hosts, _read_boot)))

    def _set_standby(self, name: str) -> None:
        self._standby = name
        Runner(self._context, Action("standby", name)).run(0)

    def _end_standby(self) -> None:
        if self._standby:
            self._context.disconnect()  # an interrupt or a lost node may have broken the connection
            Runner(self._context, Action("online", self._standby)).run(0)
            self._standby = ""

    def _clean_up(self) -> None:
        """End the standby after a surprise or an interrupt, and report what the user has to restore."""
        name, tell = self._standby, self._context.tell
        try:
            self._end_standby()
        except HashellError:
            tell(Warned(message=f"{name} may still be in standby", hint=f"`node online {name}` ends that"))
        if self._absent:
            hint = f"if `status` shows it offline, power it on and run `cluster start {self._absent}`"
            tell(Warned(message=f"{self._absent} may be down, because its fencing was requested", hint=hint))
