"""The record of a fencing operation and its outcome, shared by fencers and their clients."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum

from lxml import etree

from hashell.model.exit_codes import ExitCode
from hashell.model.quorum.survivor_record import START_ALONE_CLIENT
from hashell.model.result_codes import ExecStatus
from hashell.stack.wire.crmd.client_names import CONTROLLER_NAMES

A_HUMAN = "a human"
A_FENCER = "stonithd"  #: the client name of a request that a fencer makes by itself
_LEFT = " left while it was in charge of it"


class State(IntEnum):
    """The progress of a fencing operation, as in `st_state` (docs/protocols/daemons.md 5.3)."""

    QUERY = 0
    EXECUTING = 1
    DONE = 2
    DUPLICATE = 3
    FAILED = 4


@dataclass(frozen=True)
class Outcome:
    """The result of a fencing operation. `rc` is an exit code."""

    status: ExecStatus
    rc: int
    reason: str = ""

    @property
    def ok(self) -> bool:
        return self.status == ExecStatus.DONE and self.rc == 0

    @property
    def why(self) -> str:
        """The failure reason, derived from the status if missing. Pacemaker gives none when an agent fails."""
        unsaid = f"the agent returned {self.rc}" if self.status == ExecStatus.DONE else self.status.name
        return self.reason or unsaid.lower().replace("_", " ")

    @property
    def legacy(self) -> int:
        """The fencing result as a negative errno, for older Pacemaker peers (docs/protocols/ipc.md 3.9)."""
        if self.ok:
            return 0
        return {
            ExecStatus.TIMEOUT: -62,
            ExecStatus.NO_FENCE_DEVICE: -19,
            ExecStatus.NOT_CONNECTED: -107,
            ExecStatus.NOT_SUPPORTED: -95,
            ExecStatus.INVALID: -71 if self.rc == 76 else -13 if self.rc == 4 else -22,
            ExecStatus.CANCELLED: -125,
        }.get(self.status, -201)


SUCCESS = Outcome(ExecStatus.DONE, 0)
NO_DEVICE = Outcome(ExecStatus.NO_FENCE_DEVICE, 1)


def owner_lost_outcome(owner: str) -> Outcome:
    """Return the failure to assume for a fencing operation whose coordinating node has left the membership.

    It is only an assumption: the local node may be the one that was cut off.
    """
    return Outcome(ExecStatus.ERROR, 1, owner + _LEFT)


def target_alive_outcome(target: str) -> Outcome:
    """Return the error that rejects a manual fencing confirmation because the target node is still running.

    Accepting the confirmation would make the node's resources run twice.
    """
    reason = f"{target} is still communicating with the cluster: power it off first, or fence it"
    return Outcome(ExecStatus.INVALID, ExitCode.UNSAFE, reason)


@dataclass
class FenceOp:
    """One fencing operation. `completed` is seconds since the epoch, or 0 while it is pending."""

    id: str
    target: str
    action: str
    origin: str
    client_id: str = ""
    client_name: str = ""
    state: State = State.QUERY
    delegate: str = ""
    completed: float = 0.0
    outcome: Outcome | None = None
    created: float = 0.0
    join: int | None = None  # the number of the target's latest join at request time; None if not tracked
    was_absent: bool = False  # the target was not a member at request time
    is_readmitted: bool = False  # a controller has requested the target's unfencing since then
    learned_at: float = 0.0  # monotonic time at which this fencer learned of the operation
    has_lost_quorum: bool = False  # this node has been without quorum since then
    sequence: int = 0  # orders the request among the joins that this fencer has seen; 0 if not tracked
    boot: str = ""  # the target's last announced boot id at request time; empty once it has been unfenced
    mark: str = ""  # the last announced id of the target's fencer process at request time

    @staticmethod
    def from_request(
        request: etree._Element, ident: str, target: str, action: str, origin: str, wall: float
    ) -> FenceOp:
        """Create the record of a fencing operation, taking the client's id and name from the XML request.

        `ident` is the operation's id, and `wall` its creation time in epoch seconds.
        """
        client = request.get("st_clientid") or "", request.get("st_clientname") or ""
        return FenceOp(ident, target, action, origin, *client, created=wall)

    @property
    def pending(self) -> bool:
        return self.state in (State.QUERY, State.EXECUTING, State.DUPLICATE)

    @property
    def given_up(self) -> bool:
        """Whether this fencing operation is only assumed to have failed, because the node coordinating it left."""
        return self.outcome is not None and self.outcome.reason.endswith(_LEFT)

    @property
    def by_controller(self) -> bool:
        """Whether a cluster controller requested this fencing operation, as opposed to a user."""
        return self.client_name.partition(".")[0] in CONTROLLER_NAMES

    @property
    def by_start_alone(self) -> bool:
        """Whether a node of two requested this fencing operation by itself, because its peer was absent."""
        return self.client_name.partition(".")[0] == START_ALONE_CLIENT
