"""Validates a request to move a resource, and carries it out with a temporary constraint."""

from __future__ import annotations

from typing import NamedTuple

from hashell.api.cluster_idle_wait import take_baseline, wait_for_transition
from hashell.api.requested_states import Goal, State
from hashell.api.session_context import Context
from hashell.client.diagnostics import failed
from hashell.deploy.interrupt_handling import uninterrupted
from hashell.grammar.edit import move_and_ban
from hashell.grammar.editable_cib import Cib
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.status.move_with_temporary_constraint import Move


class MoveRequest(NamedTuple):
    """A request to move a resource off its current nodes, either to a given node or to any other."""

    resource: str
    node: str
    origins: list[str]
    is_promoted: bool  #: only the promoted role moves
    lifetime: str
    force: bool  #: also ban the resource from its origins

    @property
    def is_in_place(self) -> bool:
        """Whether the resource to be moved already runs on the destination node."""
        return self.origins == [self.node] or (self.is_promoted and self.node in self.origins)

    @property
    def goals(self) -> list[Goal]:
        """The resource placement to wait for after the move: on the target node, or off the original one."""
        if self.origins and self.node:
            return [Goal(self.resource, State.ON_NODE, self.node)]
        if len(self.origins) == 1 and not self.is_promoted:
            return [Goal(self.resource, State.OFF_NODE, self.origins[0])]
        return []

    def edit(self, cib: Cib) -> None:
        """Add the location constraints that move the resource to the CIB."""
        if self.node:
            move_and_ban.prefer(cib, self.resource, self.node, self.lifetime)
        if (not self.node or self.force) and not self.is_in_place:
            for origin in self.origins:
                if origin != self.node:
                    move_and_ban.ban(cib, self.resource, origin, self.lifetime, as_primary=self.is_promoted)


def prepare_move(
    context: Context, name: str, node: str, lifetime: str = "", *, force: bool = False, keep: bool = False
) -> MoveRequest:
    """Validate a resource move and return it as a MoveRequest.

    Raises HashellError if the move would have no effect or is ambiguous. Set `keep` if the move's location constraint
    is meant to be permanent. It is then no error if the resource already runs on the target node.
    """
    cib = context.cib()
    cib.resource(name)
    primaries, origins = [], []
    if cib.root.find("status/node_state") is not None:
        board = context.board()
        primaries = board.primaries(name)
        origins = primaries or list(board.places(name))
    request = MoveRequest(name, node, origins, bool(primaries), lifetime, force)
    if not node and not origins:
        raise failed(
            f"{name} is not running, so there is nowhere to move it from",
            f"name a node: move {name} NODE",
            reason="resource-not-running",
        )
    if request.is_in_place and not force and not keep:
        raise failed(
            f"{name} is already {'promoted' if primaries else 'running'} on {node}",
            f"to keep it there: move {name} {node} --keep",
            reason="resource-already-there",
        )
    if not request.is_in_place and len(primaries) > 1 and (force or not node):
        raise failed(
            f"{name} is promoted on several nodes ({' '.join(origins)}), and all of them would be demoted",
            f"specify the node to promote on, and omit `force`: move {name} NODE",
            reason="ambiguous-target",
        )
    return request


def move_and_wait(context: Context, request: MoveRequest, seconds: float) -> None:
    """Move a running resource by adding a location constraint, and wait until the move has finished.

    If an error occurs, the constraint is rolled back. Ctrl-C only ends the waiting, and the move continues.
    """
    context.connection.approve_change()
    move = Move(context.cluster(), request.resource, request.edit, request.node, request.origins)
    baseline = take_baseline(context)
    try:
        context.run(move.begin())
        context.note(f"moving {request.resource} {move.goal}")
        code = wait_for_transition(context, baseline, seconds)
        messages = context.run(move.end(settled=code is ExitCode.OK))
    except HashellError:
        with uninterrupted():
            context.run(move.roll_back())
        raise
    except KeyboardInterrupt:
        context.tell(*context.run(move.leave()))
        raise
    context.tell(*messages)
