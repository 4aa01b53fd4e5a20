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

from tests.faults.checker import Checker
from tests.faults.cluster import MEMBERS, REMOTE, Cluster
from tests.faults.injector import Injector
from tests.faults.plan import Round, format_faults
from tests.faults.workload import ENTRY_PREFIX, Workload
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import HOME, Host, LabError
from tests.lab.harness.stalls import forget_stalls
from tests.lab.lease import speakers
from tools.progress import Progress

_AFTERMATH_SECONDS = 2  # for which the workload outlasts the faults


def run_rounds(rounds: Sequence[Round]) -> list[Round]:
    """Run the rounds, print each result, and return those that failed.

    Rounds of one topology share a cluster until one fails.
    """
    waiting = collections.deque(sorted(rounds, key=lambda round_: round_.topology.name))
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
    details = (f"faults: {format_faults(round_.faults)}", f"logs: {logs}", f"replay: {format_replay(round_)}")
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

    def run(
        self, round_: Round, lifetime: contextlib.ExitStack, show_step: Callable[[str], None]
    ) -> tuple[str, list[str]]:
        """Return a summary of the round and its failures. The cluster is removed when `lifetime` is closed."""
        cluster, began = self.cluster, uptime()
        workload = Workload(cluster, round_)
        try:
            if not self._is_started:
                show_step("starting the cluster")
                lifetime.enter_context(cluster.running())
                cluster.configure()
                self._is_started = True
            with speakers.listening([Host(node) for node in MEMBERS]):
                failures = self._play(round_, workload, show_step)
        except LabError as error:
            failures = [str(error)]
        except Exception:  # An error of the driver fails this round, not the rest of a long run.
            failures = traceback.format_exc().splitlines()
        fencings = sum(when >= began for when, _ in cluster.fencings)
        summary = f"{len(round_.faults)} faults, {fencings} fencings, {len(workload.entries)} changes"
        return f"{summary}, {uptime() - began:.0f} s, load {os.getloadavg()[0]:.0f}", failures + cluster.errors

    def save_logs(self, round_: Round) -> Path:
        """Copy the hosts' logs and CIBs to a directory that outlives the cluster, and return it."""
        target = HOME / "failed" / f"faults-{round_.name}"
        shutil.rmtree(target, ignore_errors=True)
        target.mkdir(parents=True)
        for node in self.cluster.nodes:
            logs = HOME / f"nodes/{node}/upper/var/log"
            subprocess.run(["cp", "-r", logs, target / f"node{node}"], capture_output=True, check=False)
            if (cib := self.cluster.query_cib(node)) is not None:
                (target / f"node{node}-cib.xml").write_bytes(etree.tostring(cib))
        return target

    def _play(self, round_: Round, workload: Workload, show_step: Callable[[str], None]) -> list[str]:
        checker = self._checker
        forget_stalls(Host(1))  # Those of earlier rounds must not justify fencing in this one.
        show_step("waiting for an idle cluster")
        if reason := checker.wait_for_convergence():
            return [f"not converged before the faults: {reason}"]
        began, daemons, nodes = uptime(), checker.list_daemons(), self._find_nodes()
        show_step(format_faults(round_.faults))
        with workload.running(), ThreadPoolExecutor(len(round_.faults)) as pool:
            list(pool.map(Injector(self.cluster, nodes).inject, round_.faults))
            time.sleep(_AFTERMATH_SECONDS)
        show_step("waiting for convergence")
        failures = [f"not converged: {reason}"] if (reason := checker.wait_for_convergence(workload)) else []
        failures += checker.find_violations(round_, workload, began, daemons)
        if failures:
            start = time.strftime("%H:%M:%S", time.gmtime(time.time() - uptime() + began))
            return [*failures, f"the round began at {start} UTC (uptime {began}) with the nodes {nodes}"]
        self._clean_up()
        return []

    def _find_nodes(self) -> dict[str, int]:
        """Return the node that has each role of `plan.ROLES`."""
        cib = self.cluster.query_cib(1)
        primaries = [node for (_, node), role in self.cluster.read_roles().items() if role == "promoted"]
        if cib is None or not primaries:
            raise LabError("the cluster changed before the first fault")
        dc = int(cib.get("dc-uuid"))
        return {"dc": dc, "other": dc % 3 + 1, "third": (dc + 1) % 3 + 1, "primary": primaries[0], "remote": REMOTE}

    def _clean_up(self) -> None:
        """Remove the round's entries and failures, which would accumulate."""
        entries = f"//cluster_property_set[starts-with(@id,'{ENTRY_PREFIX}')]"
        self.cluster.run(1, "cibadmin", "--delete-all", "--force", "--xpath", entries)
        if "fail-count" in self.cluster.ask(1, "cibadmin", "--query", "-o", "status"):
            self.cluster.run(1, "crm_resource", "--cleanup")
