"""The handler of `cluster drill`, which fences or evacuates one node at a time and checks the recovery."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress

from hashell.analysis.failover import read_failovers
from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, all_hosts, chosen_hosts, map_hosts
from hashell.client.sources import LiveSource
from hashell.client.voters import resource_hosts
from hashell.deploy.interrupts import all_or_nothing
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.polling import attempts
from hashell.deploy.rolling_upgrade import main_loop, stack_control
from hashell.deploy.rolling_upgrade.health_checks import wait_online
from hashell.grammar.edit.nodes import set_node_attribute
from hashell.health.results import Check, State
from hashell.health.runner import check_health
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.fencing_lease_policy.unsafe_states import uses_unfencing
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE, format_proof, read_proofs
from hashell.operations import drill as prediction
from hashell.operations.actions import Action
from hashell.operations.drill import Turn, find_wrong_reboots, name_resource, predict_turns, read_placement
from hashell.operations.fencing import CLOCK_SKEW
from hashell.operations.node_loss import read_votes
from hashell.operations.runner import Runner
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster.lifecycle import open_embedded
from hashell.shell.commands.cluster.rolling_job import WatchedCluster
from hashell.shell.commands.history_logs import refresh_records, resolve_log_names
from hashell.shell.session import Session
from hashell.stack.supervisor.startup_checks import running_pid
from hashell.status.dashboard.board import failure_text
from hashell.status.history.failover_steps import Stage
from hashell.status.history.live_records import live_records
from hashell.status.simulation.fault_tolerance import Outcome, Places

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


def drill(session: Session, words: Arguments) -> None:
    """Show the predicted moves, ask, and test each node in turn. Raises HashellError at the first surprise."""
    if session.is_file:
        raise failed("a CIB file has no nodes to test", "try: simulate --survive 1", reason="live-cluster-required")
    fences = not words.has("--standby")
    proofs = read_proofs(session.cib().query) if words.has("--unproved") else {}
    proved = [name for name, proof in proofs.items() if proof]
    hosts = _choose_hosts(session, list(words), proved, fences=fences)
    if proved and not hosts:
        session.note(f"an earlier drill has proved the fencing of {' '.join(proved)}, so no node is fenced now")
        return
    session.note("checking the cluster's health")
    if problems := _find_problems(session):
        raise _unhealthy(problems, "the drill needs a healthy cluster, so nothing was changed")
    placements: list[Places] = []
    if words.has("--unproved") and fences and not words:
        # A new cluster often runs everything on the local node, which would leave the other nodes nothing to fail over.
        local = [
            host for host in resource_hosts(all_hosts(session.environ())) if host.local and host.name not in proved
        ]
        if local and not local[0].settings.embedded:
            _confirm_and_run(session, local, placements, fences=False)
    _confirm_and_run(session, hosts, placements, fences=fences)
    cib = session.cib().root
    for node, units in prediction.find_untested(cib, time.time(), [*placements, read_placement(cib)]).items():
        message = f"not proved: {node} did not run {', '.join(units)} during the drill"
        session.tell(Warned(message=message, hint=f"`resource move RESOURCE {node}` tests that"))
    subject = "the fencing" if fences else "the evacuation, but not the fencing,"
    session.out(f"The drill passed: it proved {subject} of {' '.join(host.name for host in hosts)}.")


def _confirm_and_run(session: Session, hosts: Sequence[Host], placements: list[Places], *, fences: bool) -> None:
    """Predict, confirm and run the turns of some nodes, and add the placements that they lead to."""
    turns = list(predict_turns(session.cib().root, [host.name for host in hosts], read_votes(session), fences=fences))
    session.out("\n".join(_describe_plan(turns, fences=fences)))
    if fences and not hosts[0].settings.embedded:
        session.out("A fence device that controls the wrong node takes down two nodes, which can stop all services.")
        session.out("If this host goes down during the drill, that is the cause.")
    verb = "reboots" if fences else "evacuates"
    session.confirm(f"This {verb} {' '.join(host.name for host in hosts)} and interrupts their services. Continue")
    Drill(session, placements, fences=fences).run(hosts, turns)


def _choose_hosts(session: Session, names: list[str], proved: Sequence[str], *, fences: bool) -> list[Host]:
    """Return the hosts to test that are not `proved`, those with the fewest resources first. Raises HashellError."""
    members = {host.name: host for host in resource_hosts(all_hosts(session.environ()))}
    hosts = chosen_hosts(session.environ(), names) if names else list(members.values())
    if voters := [host.name for host in hosts if host.name not in members]:
        raise failed(f"{voters[0]} is a voter and runs no resources", "name another node", reason="wrong-node-type")
    if len(members) < 2:
        raise failed("the cluster has a single node, so nothing can fail over", reason="services-would-stop")
    if fences and uses_unfencing(session.cib().root):
        message = "the drill proves fencing by a reboot, but this cluster fences by cutting off storage"
        raise failed(message, "to test the moves: cluster drill --standby", reason="unsupported-feature")
    hosts = [host for host in hosts if host.name not in proved]
    for host in [host for host in hosts if fences and host.local and not host.settings.embedded]:
        hint = f"on {min(members.keys() - {host.name})}, run `cluster drill {host.name}`"
        if names:
            raise failed(f"{host.name} cannot fence itself and report the result", hint, reason="local-node-named")
        message = f"the drill does not fence {host.name}, which cannot watch its own fencing"
        session.tell(Warned(message=message, hint=hint))
        hosts.remove(host)
    return sorted(hosts, key=lambda host: main_loop.rank(WatchedCluster(session), host))


def _find_problems(session: Session) -> list[Check]:
    return [check for check in check_health(session.connection).checks if check.state in (State.PROBLEM, State.UNKNOWN)]


def _unhealthy(problems: Sequence[Check], summary: str) -> HashellError:
    errors = [failed(check.message, check.advice, reason="cluster-unhealthy") for check in problems]
    errors.append(failed(summary, "`cluster health` repeats the checks", reason="cluster-unhealthy"))
    return HashellError(*(error.diagnostics[0] for error in errors))


def _surprise(message: str, hint: str) -> HashellError:
    return failed(message, hint, reason="drill-failed")


def _describe_plan(turns: Sequence[Turn], *, fences: bool) -> Iterator[str]:
    yield "Predicted moves, one node at a time:"
    for turn in turns:
        how = "evacuate, then fence" if turn.stateful else "fence" if fences else "evacuate"
        yield f"  {how} {turn.node}: {_describe_moves(turn.compare())}"
        if turn.compare().moved:
            wait = "fencing" if fences and not turn.stateful else "stopping"
            yield f"    outage: the time for {wait}, plus about {turn.start_seconds:.1f} s for starting"
        if turn.stateful:
            yield f"    evacuated first, because its fencing is unproved and {turn.stateful[0]} may hold data"


def _describe_moves(outcome: Outcome) -> str:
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


class Drill:
    """A confirmed drill. Every method may raise HashellError."""

    def __init__(self, session: Session, placements: list[Places], *, fences: bool) -> None:
        self._session, self._fences = session, fences
        self._cluster, self._hosts = WatchedCluster(session), all_hosts(session.environ())
        self._failures = set(session.board().failures)
        self._placements = placements
        self._boots: dict[str, str] = {}  # of all hosts, before the current turn
        self._standby = ""  # the node that the drill has put in standby
        self._absent = ""  # the node that was fenced and has not rejoined

    def run(self, hosts: Sequence[Host], turns: Sequence[Turn]) -> None:
        """Test the nodes in turn, and wait until the cluster is healthy again."""
        session = self._session
        for host, confirmed in zip(hosts, turns):
            with self._exclude_others(), self._connect_beside(host):
                self._wait_healthy()
                (turn,) = predict_turns(session.cib().root, [host.name], read_votes(session), fences=self._fences)
                if down := [unit for unit in turn.compare().down if unit not in confirmed.compare().down]:
                    message = f"the prediction has changed: without {host.name}, {', '.join(down)} would stay down"
                    raise _surprise(message, f"to see the new prediction: cluster drill {host.name}")
                with all_or_nothing(session.tell, self._clean_up):
                    self._test_node(host, turn)
                if self._fences and (turn.stateful or not turn.compare().moved):
                    cause = "it was evacuated first" if turn.stateful else "it had no resource to move"
                    session.tell(Warned(message=f"not proved: a failover after the loss of {host.name}, as {cause}"))
        self._wait_healthy()

    @contextmanager
    def _exclude_others(self) -> Iterator[None]:
        """Keep other drills and rolling operations waiting. Every host is locked, because fencing drops one lock."""
        with ExitStack() as locks:
            for host in (host for host in self._hosts if not host.settings.embedded):
                locks.enter_context(lock_node_list(self._session.tell, [host]))
            yield

    @contextmanager
    def _connect_beside(self, target: Host) -> Iterator[None]:
        """Connect to an embedded cluster through a node other than `target`."""
        options, chosen = self._session.options, self._session.options.node
        if target.settings.embedded:
            options.node = next(host.name for host in self._hosts if host.name != target.name)
        try:
            self._session.end_line()
            yield
        finally:
            options.node = chosen

    def _test_node(self, host: Host, turn: Turn) -> None:
        session, name, self._boots = self._session, host.name, self._read_boots(self._hosts)
        if silent := [other for other, boot in self._boots.items() if not boot]:
            raise failed(f"cannot read the boot id of {silent[0]}", "see `cluster health`", reason="host-unreachable")
        stack = stack_control.query_units(host).stack if self._fences and not host.settings.embedded else None
        self._placements.append(turn.before)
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
                session.note(f"{name}: restoring the node before the drill stops: {error.diagnostics[0].text()}")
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
            session.connection.change(lambda cib: set_node_attribute(cib, name, PROOF_ATTRIBUTE, format_proof(began)))
            session.out(f"{name}: rebooted and rejoined, so its fencing is proved")

    def _evacuate(self, turn: Turn) -> None:
        self._session.note(f"{turn.node}: moving its resources to other nodes")
        began = time.monotonic()
        self._set_standby(turn.node)
        seconds = self._check_recovery(turn) - began
        leaving = {name_resource(unit) for unit, nodes in turn.before.items() if turn.node in nodes}
        stopping = prediction.sum_durations(self._session.cib().root, leaving, ("stop", "migrate_to"))
        self._check_outage(turn, seconds, stopping, "stopping")

    def _fence(self, host: Host) -> None:
        """Fence a node, and check at once that it went down and no other host did."""
        name = host.name
        self._session.note(f"{name}: fencing the node")
        self._absent, refusal = name, ""
        try:
            Runner(self._session, Action("fence", name)).run(0)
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
            actual = read_placement(self._session.cib().root)
            differences, idle_since = turn.find_differences(actual), (idle_since or now) if is_idle else 0.0
            if is_idle and not differences:
                self._placements.append(actual)
                if not (turn.stateful and self._absent):  # the evacuation has reported it
                    self._session.out(f"{turn.node}: as predicted, {_describe_moves(turn.compare(actual))}")
                return now
            if now > deadline or (is_idle and now > idle_since + _IDLE_SECONDS):
                problem = "; ".join(differences) or "the cluster does not become idle"
                raise _surprise(f"without {turn.node}, {problem}", "`status` and `why RESOURCE` show the reason")

    def _check_failures(self) -> None:
        for each in self._session.board().failures:
            if each not in self._failures and not each.agent_unavailable:
                text = failure_text(each.operation, each.resource, each.node, each.result, each.reason)
                raise _surprise(text, f"`why {each.resource}` shows details")

    def _check_failover_time(self, turn: Turn, began: float) -> None:
        """Measure the outage in the survivors' logs, as `history failover` does, and compare it with the prediction."""
        session, moved = self._session, {name_resource(unit) for unit, _, _ in turn.compare().moved}
        if not moved:
            return
        survivors = [host.name for host in self._hosts if host.name != turn.node]
        records = live_records(LiveSource(self._hosts[0].settings), session.environ(), survivors)
        records.start = began - _HISTORY_SECONDS
        refresh_records(session, records)
        loss = next(read_failovers(records, resolve_log_names(session, records)), None)
        outages = [each for each in loss.taken_over(moved) if each.start >= began - CLOCK_SKEW] if loss else []
        if loss is None or not outages:
            session.tell(Warned(message=f"not proved: the logs do not show how long the outage of {turn.node} lasted"))
            return
        seconds, lead = max(each.seconds for each in outages), min(each.start for each in outages) - loss.when
        waits = (step.after - lead for step in loss.steps if step.event in (Stage.FORMED, Stage.SILENT, Stage.FENCED))
        self._check_outage(turn, seconds, max(after for after in (0.0, *waits) if after <= seconds), "fencing")

    def _check_outage(self, turn: Turn, seconds: float, waited: float, cause: str) -> None:
        """Compare an outage with the predicted start time plus the `waited` seconds, which only the drill reveals."""
        expected = f"{waited:.1f} s for {cause} plus about {turn.start_seconds:.1f} s for starting"
        text = f"{turn.node}: the outage lasted up to {seconds:.1f} s; expected {expected}"
        if turn.compare().moved:
            if prediction.is_too_slow(seconds, waited + turn.start_seconds):
                raise _surprise(text, "`history events` shows where the time went")
            self._session.out(text)

    def _bring_back(self, host: Host, stack: stack_control.Stack | None) -> None:
        """Wait for a fenced host to boot, start its cluster services if they are not enabled, and wait for the node."""
        session = self._session
        if host.settings.embedded and (embedded := open_embedded(session)) is not None:
            session.note(f"{host.name}: starting the embedded node")
            session.run(embedded.start_node(host.name))
        else:
            session.note(f"{host.name}: waiting for it to boot; power it on if the fence device leaves it off")
            boots = (_read_boot(host) for _ in attempts(_WAIT_SECONDS, _POLL_SECONDS))
            if not (boot := next(filter(None, boots), "")):
                raise _surprise(f"{host.name} has not booted in {_WAIT_SECONDS / 60:.0f} minutes", "see its console")
            self._check_boots(host.name, self._boots | {host.name: boot})
            if stack is not None and stack_control.query_units(host).starting is None:
                session.note(f"{host.name}: starting {stack.title}, which is not enabled at boot")
                stack_control.start(host, stack)
        wait_online(self._cluster, host.name)
        self._absent = ""

    def _wait_healthy(self) -> None:
        """Wait until the health checks pass, which includes that replicas may be promoted again."""
        deadline, reported = time.monotonic() + _WAIT_SECONDS, ""
        while True:
            self._cluster.settle()
            self._check_failures()
            if not (problems := _find_problems(self._session)):
                return
            if time.monotonic() > deadline:
                raise _unhealthy(problems, "the drill stopped, because the cluster did not become healthy again")
            if problems[0].message != reported:
                reported = problems[0].message
                self._session.note(f"waiting for the cluster to become healthy: {reported}")
            time.sleep(_POLL_SECONDS)

    @staticmethod
    def _read_boots(hosts: Sequence[Host]) -> dict[str, str]:
        return dict(zip((host.name for host in hosts), map_hosts(hosts, _read_boot)))

    def _set_standby(self, name: str) -> None:
        self._standby = name
        Runner(self._session, Action("standby", name)).run(0)

    def _end_standby(self) -> None:
        if self._standby:
            self._session.end_line()  # an interrupt or a lost node may have broken the connection
            Runner(self._session, Action("online", self._standby)).run(0)
            self._standby = ""

    def _clean_up(self) -> None:
        """End the standby after a surprise or an interrupt, and report what the user has to restore."""
        name, tell = self._standby, self._session.tell
        try:
            self._end_standby()
        except HashellError:
            tell(Warned(message=f"{name} may still be in standby", hint=f"`node online {name}` ends that"))
        if self._absent:
            hint = f"if `status` shows it offline, power it on and run `cluster start {self._absent}`"
            tell(Warned(message=f"{self._absent} may be down, because its fencing was requested", hint=hint))
