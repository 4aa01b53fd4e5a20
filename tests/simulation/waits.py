"""The invariant that a busy DC can always name what it is waiting for."""

from __future__ import annotations

from hashell.model.wait_reasons import WaitReason
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.scheduler_client.invocation import Scheduling
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.crmd.wait_reasons import list_waits

_BUSY_STATES = (State.INT, State.FIN, State.PE, State.TE)


def check_waits(ctx: Context, te: TransitionEngine, scheduling: Scheduling) -> None:
    """Raise AssertionError if the DC has work outstanding but cannot name an event that it is waiting for."""
    if ctx.state in _BUSY_STATES:
        waits = list_waits(ctx, te, scheduling)
        explained = any(wait.reason != WaitReason.PENDING_NODE or wait.resources for wait in waits)
        assert explained, f"the DC is in {ctx.state} without waiting for anything"
