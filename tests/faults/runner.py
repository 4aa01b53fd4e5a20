"""Running rounds on a cluster and reporting their results."""

from __future__ import annotations

import collections
import contextlib
import os
import shutil
import subprocess
import sys
import time
import traceback
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lxml import etree

from tests.faults import client
from tests.faults.administrator import Administrator
from tests.faults.checker import Checker
from tests.faults.cluster import Cluster
from tests.faults.configuration import SERVICES
from tests.faults.injector import Injector
from tests.faults.operations import MEMBERSHIP_VERBS
from tests.faults.plan import Round, format_faults
from tests.faults.replicas import Replicas
from tests.faults.topology import GUEST, QNETD, REMOTE
from tests.faults.workload import ENTRY_PREFIX, Workload
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import HOME, Host, LabError
from tests.lab.harness.stalls import forget_stalls
from tests.lab.harness.waiting_clients import SHARED_SECONDS
from tests.lab.lease import speakers
from tests.support.combinations import RECORDS, Meetings
from tools.progress import Progress

#: The labels that took effect in each drawn round.
MEETINGS = RECORDS / "fault-rounds.txt"
_AFTERMATH_SECONDS = 2  # for which the workload outlasts the faults
_LEASE_SECONDS = 8  # within which an address is blocked if a change of the ring has ended its lease
#: With these values of `on-fail`, a failed resource or its node waits for `resource cleanup`.
_WAITING_POLICIES = ("block", "stop", "standby", "ignore")


def run_rounds(rounds: Sequence[Round]) -> list[Round]:
    """Run the rounds, print each result, and return those that failed.

    Rounds of one topology share a cluster until one fails.
    """
    waiting = collections.deque(sorted(rounds, key=lambda round_: "" if round_.is_drawn else round_.topology.name))
    failed = []
    while waiting:
        runner = Runner(Cluster(waiting[0].topology))
        with contextlib.ExitStack() as stack:
            while waiting and waiting[0].topology == runner.cluster.topology:
                round_ = waiting.popleft()
                title = f"[{len(rounds) - len(waiting)}/{len(rounds)}] {round_.name} ({round_.topology.name})"
                with _show_progress(title) as show_step:
                    summary, failures = runner.run(round_, stack, show_step)
                print(f"{title} {'FAILED' if failures else 'passed'}: {summary}", flush=True)
                if failures:
                    _print_failures(round_, failures, runner.save_logs(round_))
                    failed.append(round_)
                    break
    return failed


def format_replay(round_: Round) -> str:
    return f"{os.path.relpath(sys.executable)} -m tests.faults {round_.replay}"


def _print_failures(round_: Round, failures: Sequence[str], logs: Path) -> None:
    details = (*round_.describe().splitlines(), f"logs: {logs}", f"replay: {format_replay(round_)}")
    print("\n".join(f"    {line}" for line in (*failures, *details)), flush=True)


@contextlib.contextmanager
def _show_progress(title: str) -> Iterator[Callable[[str], None]]:
    """Yield a function that shows the current step on a terminal, and does nothing in a pipe."""
    if not sys.stdout.isatty():
        yield lambda _step: None
        return
    progress = Progress(title)
    try:
        yield progress.set_step
    finally:
        progress.end()
        print("\x1b[A\x1b[K", end="")  # The result replaces the line with the duration.


class Runner:
    """Runs rounds on one cluster, which the first round starts."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self._checker = Checker(cluster)
        self._is_started = False
        self._administrator = Administrator(cluster)

    def run(
        self, round_: Round, lifetime: contextlib.ExitStack, show_step: Callable[[str], None]
    ) -> tuple[str, list[str]]:
        """Return a summary of the round and its failures. The cluster is removed when `lifetime` is closed."""
        cluster, began = self.cluster, uptime()
        workload, self._administrator = Workload(cluster, round_), Administrator(cluster)
        try:
            if not self._is_started:
                show_step("starting the cluster")
                lifetime.enter_context(cluster.running())
                lifetime.enter_context(client.polling(cluster.topology.addresses))
                lifetime.enter_context(client.waiting(self._checker.waits))
                cluster.configure()
                self._is_started = True
            with speakers.listening(list(map(Host, cluster.ring_hosts)), [ip for ip, _ in SERVICES.values()]):
                failures = self._play(round_, workload, show_step)
        except LabError as error:
            failures = [str(error)]
        except Exception:  # An error of the driver fails this round, not the rest of a long run.
            failures = traceback.format_exc().splitlines()
        fencings = sum(when >= began for when, _ in cluster.fencings)
        summary = f"{len(round_.before + round_.during)} operations, {len(round_.faults)} faults, {fencings} fencings"
        ends = [wait.ended for waits in self._checker.waits.values() for wait in waits if wait.ended]
        released = sum(ended >= time.monotonic() - (uptime() - began) for ended in ends)
        summary += f", {len(workload.entries)} changes, {released} clients released"
        return f"{summary}, {uptime() - began:.0f} s, load {os.getloadavg()[0]:.0f}", failures + cluster.errors

    def save_logs(self, round_: Round) -> Path:
        """Copy the commands, the status, and the hosts' logs and CIBs to a lasting directory, and return it."""
        target = HOME / "failed" / f"faults-{round_.name}"
        shutil.rmtree(target, ignore_errors=True)
        target.mkdir(parents=True)
        (target / "commands").write_text("\n".join([*self._administrator.log, ""]))
        (target / "status").write_text(self.cluster.run(1, "hashell", "status")[1])
        for node in self.cluster.hosts:
            logs = HOME / f"nodes/{node}/upper/var/log"
            subprocess.run(["cp", "-r", logs, target / f"node{node}"], capture_output=True, check=False)
            if (cib := self.cluster.query_cib(node)) is not None:
                (target / f"node{node}-cib.xml").write_bytes(etree.tostring(cib))
        return target

    def _play(self, round_: Round, workload: Workload, show_step: Callable[[str], None]) -> list[str]:
        cluster, checker, administrator = self.cluster, self._checker, self._administrator
        if not round_.is_drawn:  # The stalls of earlier rounds must not justify fencing in this one.
            forget_stalls(Host(1))
        show_step("waiting for an idle cluster")
        if reason := checker.wait_for_convergence():
            return [f"not converged before the faults: {reason}"]
        if round_.is_drawn:  # Only the waiting clients that all nodes know of must be released.
            time.sleep(SHARED_SECONDS)
        show_step("; ".join(map(str, round_.before)))
        if round_.before and (failures := self._operate(round_)):
            return failures
        began, daemons, nodes = uptime(), checker.list_daemons(), self._find_nodes()
        show_step(format_faults(round_.faults))
        injector = Injector(cluster, nodes, lambda: not self._is_service_due(round_) or not checker.list_unserved())
        replicas = Replicas(cluster, round_.seed)
        with workload.running(), replicas.competing(), ThreadPoolExecutor() as pool:
            operations = pool.submit(administrator.run, round_.during, is_calm=False)
            labels = injector.inject(round_.faults)
            operations.result()
            time.sleep(_AFTERMATH_SECONDS)
        show_step("waiting for convergence")
        failures = self._recover(round_, workload, began)
        failures += checker.find_violations(round_, workload, began, daemons)
        failures += [] if failures else replicas.find_violations()
        show_step("checking status and health")
        if not failures:
            replicas.remove()
            self._clean_up()
        if round_.is_drawn:
            failures += [] if failures else self._inspect(round_)
            Meetings(MEETINGS).add(round_.seed, [*round_.topology.list_labels(), *administrator.labels, *labels])
        start = time.strftime("%H:%M:%S", time.gmtime(time.time() - uptime() + began))
        return failures and [*failures, f"the faults began at {start} UTC (uptime {began}) with the nodes {nodes}"]

    def _operate(self, round_: Round) -> list[str]:
        """Run the operations that precede the faults, and describe what they did beyond their plans."""
        checker, administrator, began = self._checker, self._administrator, uptime()
        daemons = checker.list_daemons()
        administrator.run(round_.before, is_calm=True)
        if any(operation.verb in ("join", "remove", "token") for operation in round_.before):
            time.sleep(_LEASE_SECONDS)
        # A node that leaves and returns gets its resources back, and each plan of a removal assumes that the rest stay.
        first, *others = round_.before
        is_exact = not others and len(first.nodes) <= 1 and first.verb not in set(MEMBERSHIP_VERBS) - {"remove"}
        stopped = {step["resource"] for step in administrator.steps if step["action"] == "stop" or not is_exact}
        served = set(self.cluster.topology.addresses) - (stopped if administrator.pending else set())
        failures = [f"not at rest after the operations: {reason}"] if (reason := checker.wait_for_rest(served)) else []
        failures += checker.find_surprises(administrator.steps, began, is_exact=is_exact)
        return [*failures, *checker.find_duplicates(began), *checker.find_wrong_waits(began, daemons)]

    def _is_service_due(self, round_: Round) -> bool:
        """Return whether the clients must be served while a disk is stuck. A daemon cannot start without its disk."""
        has_start = any(fault.target == "daemon" or fault.kind == "restart" for fault in round_.faults)
        needs_cleanup = self.cluster.topology.options.get("op.on-fail") in _WAITING_POLICIES
        return not (has_start or needs_cleanup or round_.during or self._administrator.pending)

    def _recover(self, round_: Round, workload: Workload, began: float) -> list[str]:
        """Wait until everything runs again, with an operator's help only where the manual calls for it."""
        cluster, checker, administrator = self.cluster, self._checker, self._administrator
        administrator.finish()
        has_restarted = any(when >= began for when, _ in cluster.power_losses + cluster.restarts)
        may_forget = has_restarted or any(fault.daemon == "cib" for fault in round_.faults)
        needs_ticket = may_forget and "ticket" in cluster.topology.workload
        needs_cleanup = cluster.topology.options.get("op.on-fail") in _WAITING_POLICIES
        failures = []
        if needs_ticket or needs_cleanup:
            if reason := checker.wait_for_rest():
                return [f"not at rest: {reason}"]
            failures += checker.find_blind_health()
            administrator.repair(cleans_up=needs_cleanup, grants=needs_ticket)
        if reason := checker.wait_for_convergence(workload):
            return [*failures, f"not converged: {reason}", *checker.find_blind_health()]
        return failures

    def _inspect(self, round_: Round) -> list[str]:
        """Describe what `status`, `cluster health` and `cluster restore` get wrong about a sound cluster."""
        checker = self._checker
        if reason := checker.wait_for_convergence() or checker.wait_for_rest(self.cluster.topology.addresses):
            return [f"not at rest after the cleanup: {reason}"]
        return [*checker.find_false_alarms(round_), *self._administrator.check_backup()]

    def _find_nodes(self) -> dict[str, int]:
        """Return the node that has each role of `plan.ROLES`."""
        cluster = self.cluster
        cib = cluster.query_cib(1)
        if cib is None or not (names := cib.xpath("status/node_state[@id=/cib/@dc-uuid]/@uname")):
            raise LabError("the cluster changed before the first fault")
        dc = int(names[0].removeprefix("node"))
        other = cluster.find_next(dc)
        primary = next((node for (_, node), role in cluster.read_roles().items() if role == "promoted"), dc)
        members = {"dc": dc, "other": other, "third": cluster.find_next(other), "primary": primary}
        return members | {"remote": REMOTE, "guest": GUEST, "arbiter": (*cluster.topology.voters, QNETD)[0]}

    def _clean_up(self) -> None:
        """Remove the round's entries and failures, which would accumulate."""
        entries = f"//cluster_property_set[starts-with(@id,'{ENTRY_PREFIX}')]"
        self.cluster.run(1, "cibadmin", "--delete-all", "--force", "--xpath", entries)
        self._administrator.repair(cleans_up=True, grants=False)
