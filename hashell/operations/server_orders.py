"""The rolling restart and the rebuild of servers whose agent keeps its own election, and carries out orders itself."""

from __future__ import annotations

import os
import time
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager, suppress
from typing import Any

from hashell.client.diagnostics import failed
from hashell.client.sources import LiveSource
from hashell.model import election
from hashell.model.cib.hidden_parts import require_visible
from hashell.model.data_records import find_electing
from hashell.model.diagnostics import HashellError
from hashell.model.election import Standing
from hashell.model.replica_state import Answer, State, describe_gap
from hashell.model.values.ids import base_name
from hashell.operations.context import Context, T
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.attrd.replica_reports import await_answers, read_standings
from hashell.stack.wire.ipc.client import IpcError

#: Seconds in which the servers may recover from an earlier step, and for the return of one after an order.
_SETTLING_SECONDS, _RETURN_SECONDS = 20.0, 300.0
_POLL_SECONDS = 0.2


def restart_in_turn(context: Context, resource: str) -> None:
    """Restart each server of a clone in place, one at a time. Raises HashellError at the first that does not return."""
    with _open_servers(context, resource, f"restart {resource} in turn") as servers:
        standbys = sorted(servers.nodes - {servers.primary})
        if not standbys:
            raise servers.build_error("it has no standby", f"`resource restart {resource}` restarts it with an outage")
        context.run(context.cluster().wait_idle(_SETTLING_SECONDS))  # a reload may still deliver the settings
        changes = servers.wait_until_current(standbys, _SETTLING_SECONDS).limit_changes.values()
        # No limit may be lower on a standby, so those that rise need the standbys first, and those that fall last.
        is_lowered, is_raised = any(each < 0 for each in changes), any(each > 0 for each in changes)
        first = standbys if is_raised or not is_lowered else []
        order = [*first, servers.primary, *(standbys if is_lowered else [])]
        for number, node in enumerate(order, 1):
            servers.purpose = f"finish the rolling restart of {resource} at {node}"
            servers.step = f"restarting {resource} on {node} ({number} of {len(order)})"
            servers.order(node, election.RESTART)
            servers.wait_until_current(standbys, _RETURN_SECONDS)
            context.note(f"restarted the {'primary' if node == servers.primary else 'standby'} of {resource} on {node}")


def rebuild_standby(context: Context, resource: str, node: str) -> None:
    """Have a standby copy the primary's data, and wait until it is listed. Raises HashellError."""
    with _open_servers(context, resource, f"rebuild {resource} on {node}") as servers:
        if node == servers.primary:
            message = f"cannot {servers.purpose}: it is the primary"
            raise failed(message, "name the node that `status` reports", reason="resource-running")
        if node not in servers.nodes:
            hint = f"its agent copies the data once it is started; see `why {resource} {node}`"
            raise failed(f"cannot {servers.purpose}: it is not running there", hint, reason="resource-not-running")
        servers.step = f"rebuilding {resource} on {node}"
        if servers.read_standing(node).note.startswith(election.COPYING):
            context.note(f"{resource} is already being copied to {node}")
        else:
            servers.order(node, election.REBUILD)
            context.note(
                f"{servers.step}; any old data is kept as DATADIR.old-TIME, and an interrupt does not stop this"
            )
        servers.wait_until_current([node], _RETURN_SECONDS, is_rebuild=True)
        context.note(f"{resource} is a current standby on {node}")


@contextmanager
def _open_servers(context: Context, resource: str, purpose: str) -> Iterator[_Servers]:
    cib, source = context.cib(), context.cluster().source
    cib.resource(resource)
    if not (name := find_electing(cib.query, resource)):
        message = f"cannot {purpose}: its agent cannot restart a server in place"
        hint = f"`resource restart {resource} --node NODE` restarts one instance of a clone"
        raise failed(message, hint, reason="unsupported-feature")
    if not isinstance(source, LiveSource):
        hint = "unset CIB_file, or run `cib use live`"
        raise failed(f"cannot {purpose} with a CIB file", hint, reason="live-cluster-required")
    require_visible(cib.root, f"the state of {resource}")
    client = AttrdClient(source.settings, "hashell", timeout=5.0)
    try:
        yield _Servers(context, client, resource, name, purpose)
    finally:
        context.show_progress("")
        context.run(client.close())


class _Servers:
    """The running instances of a managed clone that has a primary. Everything here may raise HashellError."""

    def __init__(self, context: Context, client: AttrdClient, resource: str, primitive: str, purpose: str) -> None:
        self._context, self._client, self._resource, self._name = context, client, resource, primitive
        self.purpose = purpose  #: follows "cannot" in errors
        self.step = f"checking {resource}"  #: begins the progress line
        self.primary, self.nodes = self._locate()

    def build_error(self, cause: str, hint: str = "") -> HashellError:
        hint = hint or f"see `why {self._resource}`, and then repeat the command"
        return failed(f"cannot {self.purpose}: {cause}", hint, reason="state-not-reached")

    def _locate(self) -> tuple[str, set[str]]:
        """Return the node of the primary, and those of all instances."""
        board = self._context.board()
        views = [view for view in board.resources if base_name(view.id) == self._name and view.serves]
        primary = next((view.nodes[0] for view in views if view.role == "Promoted"), "")
        why = f"`why {self._resource}` shows the reason"
        if not primary or not board.have_quorum:
            raise failed(f"cannot {self.purpose}: it has no primary", why, reason="resource-not-running")
        if board.maintenance or not all(view.managed for view in views):
            raise failed(f"cannot {self.purpose}: the cluster does not manage it", why, reason="resource-unmanaged")
        return primary, {node for view in views for node in view.nodes}

    def _require_unchanged(self, *needed: str) -> None:
        primary, nodes = self._locate()
        if primary != self.primary:
            raise self.build_error(f"{primary} has become the primary")
        if missing := sorted(set(needed) - nodes):
            raise self.build_error(f"it is no longer running on {' '.join(missing)}")

    def _ask(self, request: Coroutine[Any, Any, T]) -> T:
        try:
            return self._context.run(request)
        except (IpcError, OSError) as error:
            raise self.build_error(f"the attribute manager has failed: {str(error) or 'no answer'}") from None

    def read_standing(self, node: str) -> Standing:
        return self._ask(read_standings(self._client, self._name)).get(node, Standing((), 0))

    def order(self, node: str, verb: str) -> None:
        """Give a node's agent an order, and wait until it has obeyed."""
        attribute, token = election.ORDER_PREFIX + self._name, os.urandom(4).hex()
        self._context.connection.approve_change()
        deadline = time.monotonic() + _RETURN_SECONDS
        try:
            self._ask(self._client.update(attribute, f"{verb} {token}", node, private=True, sync="local"))
            self._context.connection.count_change()
            while (standing := self.read_standing(node)).done != token:
                self._require_unchanged(node)
                if time.monotonic() > deadline:
                    raise self.build_error(f"{node} has not begun: {standing.note or 'its agent does not respond'}")
                self._context.show_progress(self.step)
                time.sleep(_POLL_SECONDS)
        except BaseException:
            with suppress(HashellError):  # an order that is left over would be obeyed at any later time
                self._ask(self._client.update(attribute, None, node, private=True, sync="local"))
            raise

    def wait_until_current(self, standbys: list[str], seconds: float, *, is_rebuild: bool = False) -> Answer:
        """Wait until some standbys are listed and have caught up, and return the primary's answer.

        Refused settings are an error, except in a rebuild. There, `seconds` limits only the time without progress.
        """
        deadline, applied = time.monotonic() + seconds, None
        while True:
            self._require_unchanged(*standbys)
            answers = self._ask(await_answers(self._client, self._name, [self.primary]))
            goal = answers[self.primary]
            answers |= self._ask(await_answers(self._client, self._name, standbys, goal))
            for node, answer in answers.items():
                refusals = (each for each in answer.defects if not is_rebuild and election.REFUSAL in each)
                if refusal := next(refusals, ""):
                    hint = "correct or delete that setting, and repeat the command"
                    raise self.build_error(f"on {node}, {refusal}", hint)
            if (obstacle := self._find_obstacle(answers)) is None:
                return goal
            node, cause = obstacle
            if is_rebuild and (cause.startswith(election.COPYING) or answers[node].applied != applied):
                deadline, applied = time.monotonic() + seconds, answers[node].applied
            if time.monotonic() > deadline or cause.startswith(election.FAILED_REPAIR):
                raise self.build_error(f"the server on {node} is not ready, because {cause}")
            self._context.show_progress(f"{self.step}; {node}: {cause}")
            time.sleep(_POLL_SECONDS)

    def _find_obstacle(self, answers: dict[str, Answer]) -> tuple[str, str] | None:
        """Return the first node whose server is not ready, with the cause. The primary's answer comes first."""
        record, goal = election.read_record(self._context.cib().root, self._name), answers[self.primary]
        for node, answer in answers.items():
            if note := self.read_standing(node).note:
                return node, note
            if answer.state is not State.CURRENT:
                return node, answer.cause
            if node != self.primary and (gap := describe_gap(goal, answer)):
                return node, gap
            if record is None or record.ballot or node not in record.members:
                return node, "it is not in the list of current replicas"
        return None
