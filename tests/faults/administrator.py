"""An administrator who runs operations through the shell, and later takes back what they have changed."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from typing import Any

from hashell.operations.actions import DECLARATIONS, Action
from tests.faults.cluster import CONF, DISK, KEY, Cluster
from tests.faults.configuration import TICKET, format_recorder
from tests.faults.operations import PROCEDURES, UNDO, Operation
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import HOST_LIB, Host, LabError, wait_for

_COMMAND_SECONDS = 90
_ARCHIVE = "/root/backup.tar.gz"
# The shell prints no plan for an action, but the API has one for the same declarations.
_PLAN = """import dataclasses, json, sys, hashell.api
with hashell.api.connect() as cluster:
    print(json.dumps([dataclasses.asdict(step) for step in cluster.plan_action(*sys.argv[1:]).steps]))
"""
#: The public action whose plan announces the effects of another one.
_ANNOUNCERS = {"standby-until-reboot": "standby", "confirm": "fence"}


class Administrator:
    """Runs operations on node1. The method for a procedure returns whether it succeeded."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._is_calm = False
        self.steps: list[dict[str, Any]] = []  #: what the plans have announced, while there was no fault
        self.labels: list[str] = []  #: of the operations that succeeded
        self.log: list[str] = []
        self.pending: list[Callable[[], bool]] = []  #: to be done after the faults, each until it succeeds

    def run(self, operations: Sequence[Operation], *, is_calm: bool) -> None:
        """Run each operation at its time.

        A procedure may be refused because of another operation. Without faults, it is repeated at once, after the
        actions have been undone. Otherwise it is left to `finish`.
        """
        self._is_calm = is_calm
        with ThreadPoolExecutor(len(operations) + 1) as pool:
            failed = [each for each, is_done in zip(operations, pool.map(self._run_one, operations)) if not is_done]
        self.pending[:0] = [partial(self._run_procedure, operation) for operation in failed]
        if failed and is_calm:
            self.finish()
        self._is_calm = False

    def finish(self) -> None:
        """Undo the actions, and then complete the procedures that have failed. Raises LabError."""
        while self.pending:
            self._insist(self.pending.pop())

    def repair(self, *, cleans_up: bool, grants: bool) -> None:
        """Clear the failures if there are any, or grant the ticket if the nodes have forgotten it."""
        status = self._cluster.ask(1, "cibadmin", "--query", "-o", "status")
        # A probe that finds a crashed service fails without a fail count.
        if cleans_up and ("fail-count" in status or 'rc-code="1"' in status):
            self._shell("resource", "cleanup")
        if grants and 'granted="true"' not in status:
            self._shell("-y", "site", "ticket", "grant", TICKET)

    def check_backup(self) -> list[str]:
        """Return why `cluster restore` rejects the archive that `cluster backup` has written, if it does."""
        if "operation:backup" not in self.labels:
            return []
        done = self._execute("cluster", "restore", _ARCHIVE)  # Without a terminal, it ends at its last question.
        is_accepted = done.returncode == 0 or "Restore this backup" in done.stderr
        return [] if is_accepted else [f"the backup cannot be restored: {done.stderr.strip()}"]

    def _run_one(self, operation: Operation) -> bool:
        """Run an operation, and return False if it is a procedure that has to be repeated."""
        time.sleep(operation.at)
        if operation.verb in PROCEDURES:
            return self._run_procedure(operation)
        self._run_action(operation)
        return True

    def _insist(self, step: Callable[[], bool]) -> None:
        try:
            wait_for("a command", step, _COMMAND_SECONDS + 2 * self._cluster.topology.absence, 2)
        except LabError:
            raise LabError(f"a command keeps failing: {self.log[-1]}") from None

    def _execute(self, *words: str, node: int = 1) -> subprocess.CompletedProcess[str]:
        began = time.strftime("%H:%M:%S", time.gmtime())
        seconds = _COMMAND_SECONDS + 2 * self._cluster.topology.absence
        done = self._cluster.execute(node, "hashell", *words, timeout=seconds)
        times = f"{began} to {time.strftime('%H:%M:%S', time.gmtime())}"
        self.log.append(f"{times} node{node}# hashell {' '.join(words)}: exit {done.returncode} {done.stderr.strip()}")
        return done

    def _shell(self, *words: str, node: int = 1) -> bool:
        return self._execute(*words, node=node).returncode == 0

    def _announce(self, verb: str, subject: str, node: str = "") -> None:
        if self._is_calm:
            words = ("env", f"PYTHONPATH={HOST_LIB}", "python3", "-c", _PLAN, verb, subject, node)
            succeeded, output = self._cluster.run(1, *words)
            self.steps += json.loads(output) if succeeded else []

    # Declared actions

    def _run_action(self, operation: Operation) -> None:
        node = "".join(f"node{node}" for node in operation.nodes)
        is_on_node = DECLARATIONS[operation.verb].on_node
        action = Action(operation.verb, node) if is_on_node else Action(operation.verb, operation.subject, node)
        # An action that only undoes another one has no effect alone.
        causes = [verb for verb, undo in UNDO.items() if undo == action.verb]
        if action.verb == "ticket":
            action = replace(action, argument="revoke")
            self.pending.append(partial(self._act, replace(action, argument="grant")))
        elif action.verb == "confirm":
            self._confirm(action, *operation.nodes)
            return
        elif causes:
            cause = replace(action, verb=causes[0])
            self._act(cause)
            if not self._act(self._undo(cause)):
                self.pending.append(partial(self._act, self._undo(cause)))
            return
        elif action.verb in UNDO:
            self.pending.append(partial(self._act, self._undo(action)))
        self._act(action)

    @staticmethod
    def _undo(action: Action) -> Action:
        is_ban = action.verb == "restart" and action.argument
        return Action("clear" if is_ban else UNDO[action.verb], action.subject)

    def _act(self, action: Action, *, is_announced: bool = False) -> bool:
        """Run an action, and decline it if the shell warns of a risk. Return whether it succeeded."""
        if action.verb == "ticket":
            self._announce("stop", "g")
        elif not is_announced:
            self._announce(_ANNOUNCERS.get(action.verb, action.verb), action.subject, action.argument)
        words = [*action.command.split(), *["reboot"] * (action.verb == "standby-until-reboot")]
        always_asks = action.declaration.is_fencing or action.verb == "ticket"
        succeeded = self._shell(*["-w"] * self._is_calm, *["-y"] * always_asks, *words)
        self.labels += [f"operation:{action.verb}"] * succeeded
        return succeeded

    def _confirm(self, action: Action, node: int) -> None:
        cluster = self._cluster
        self._announce("fence", action.subject)
        cluster.kept_off.add(node)
        cluster.cycle_power(node, 0)
        self._insist(partial(self._act, action, is_announced=True))
        cluster.kept_off.discard(node)

    # Procedures

    def _run_procedure(self, operation: Operation) -> bool:
        succeeded = getattr(self, f"_{operation.verb.replace('-', '_')}")(operation)
        if succeeded:
            self.labels.append(f"operation:{operation.verb}")
            self._cluster.topology = operation.reshape(self._cluster.topology)
        return succeeded

    def _apply(self, operation: Operation) -> bool:
        text = format_recorder(self._cluster.topology, operation.subject, revision=int(uptime()))
        if not self._cluster.run(1, "sh", "-c", 'echo "$1" >/root/apply.crm', "sh", text)[0]:
            return False
        if self._is_calm:
            plan = self._execute("--output-as=json", "apply", "--check", "/root/apply.crm").stdout
            self.steps += json.loads(plan)["steps"]
        return self._shell(*["-w"] * self._is_calm, "apply", "--allow", "restart,move,stop,demote", "/root/apply.crm")

    def _rotate_key(self, _operation: Operation) -> bool:
        return self._shell("cluster", "rotate-key", "-y")

    def _backup(self, _operation: Operation) -> bool:
        return self._shell("cluster", "backup", "-y", _ARCHIVE)

    def _token(self, operation: Operation) -> bool:
        commands = (("set", "totem.token", operation.subject), ("push",), ("reload",))
        return all(self._shell("corosync", *words) for words in commands)

    def _restart_node(self, operation: Operation) -> bool:
        succeeded = self._shell("cluster", "restart", "-y", *self._announce_stops(operation.nodes))
        self._cluster.restarts += [(uptime(), node) for node in operation.nodes]
        return succeeded

    def _join(self, operation: Operation) -> bool:
        return self._shell("cluster", "join", "-y", "-c", "node1", node=operation.nodes[0])

    def _remove(self, operation: Operation) -> bool:
        names = self._announce_stops(operation.nodes)
        # One stopped node leaves every layout its quorum.
        if operation.subject == "stopped" and not self._shell("cluster", "stop", "-y", names[0]):
            return False
        return self._shell("cluster", "remove", "-y", *names)

    def _replace(self, operation: Operation) -> bool:
        cluster, (node,) = self._cluster, operation.nodes
        if not self._shell("cluster", "stop", "-y", *self._announce_stops(operation.nodes)):
            return False
        Host(node).run("sh", "-c", f"rm -rf {CONF} {KEY} /{DISK}/cib/* /{DISK}/corosync/*", check=True)
        cluster.cycle_power(node, 0)
        with cluster.keeping_power(node):
            pass
        return self._shell("cluster", "replace", "-y", "-c", "node1", node=node)

    def _announce_stops(self, nodes: Iterable[int]) -> list[str]:
        """Note that the resources will leave these nodes, as in a standby, and return the nodes' names."""
        names = [f"node{node}" for node in nodes]
        for name in names:
            self._announce("standby", name)
        return names
