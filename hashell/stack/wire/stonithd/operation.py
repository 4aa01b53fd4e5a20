"""A fencing operation as all fencers of the cluster and their clients know it. Pure."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum

from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.model.commandcodes import ExitCode
from hashell.stack.wire.crmd.names import CONTROLLER_NAMES

A_HUMAN = "a human"
_LEFT = " left while it was in charge of it"


class State(IntEnum):
    """st_state: how far an operation is (docs/reference/daemons.md 5.3)."""

    QUERY = 0
    EXECUTING = 1
    DONE = 2
    DUPLICATE = 3
    FAILED = 4


@dataclass(frozen=True)
class Outcome:
    """How an operation ended; `rc` is an exit code."""

    status: ExecStatus
    rc: int
    reason: str = ""

    @property
    def ok(self) -> bool:
        return self.status == ExecStatus.DONE and self.rc == 0

    @property
    def why(self) -> str:
        """The reason of a failure, also where none was given: the original gives none for an agent that says no."""
        unsaid = f"the agent returned {self.rc}" if self.status == ExecStatus.DONE else self.status.name
        return self.reason or unsaid.lower().replace("_", " ")

    @property
    def legacy(self) -> int:
        """The negative errno that older peers read (docs/reference/ipc.md 3.9)."""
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


def abandoned(owner: str) -> Outcome:
    """What a fencer takes for the end of an operation when it loses the owner; it may be the one that is lost."""
    return Outcome(ExecStatus.ERROR, 1, owner + _LEFT)


def not_off(target: str) -> Outcome:
    """Somebody has confirmed that a node is off which is heard: its resources would run twice."""
    reason = f"{target} is on, the cluster hears it: switch it off first, or have it fenced"
    return Outcome(ExecStatus.INVALID, ExitCode.UNSAFE, reason)


@dataclass
class FenceOp:
    """One operation. `completed` is seconds since the epoch, 0 while it is pending."""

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
    arrival: int | None = None  #: the last one of the target in the ring by then; None where nobody has counted
    lost: bool = False  #: the target was away from the ring by then
    heard_at: float = 0.0  #: by the clock that nobody sets, when we heard of it
    outvoted: bool = False  #: we were without quorum since
    rejoins: int = 0  #: how often a new fencer of the target has joined since

    @staticmethod
    def asked_for(request: etree._Element, ident: str, target: str, action: str, origin: str, wall: float) -> FenceOp:
        """A new one, for the client that a request or a peer's message names."""
        client = request.get("st_clientid") or "", request.get("st_clientname") or ""
        return FenceOp(ident, target, action, origin, *client, created=wall)

    @property
    def pending(self) -> bool:
        return self.state in (State.QUERY, State.EXECUTING, State.DUPLICATE)

    @property
    def outlived(self) -> bool:
        """Whether the target may have been started anew since, whatever the ring says."""
        return self.outvoted or self.rejoins > 0

    @property
    def given_up(self) -> bool:
        """Is its end only `abandoned`, and no word of its owner?"""
        return self.outcome is not None and self.outcome.reason.endswith(_LEFT)

    @property
    def by_controller(self) -> bool:
        """Did the cluster itself ask for it, and no user?"""
        return self.client_name.partition(".")[0] in CONTROLLER_NAMES
