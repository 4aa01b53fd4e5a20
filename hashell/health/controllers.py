"""Health check of the controllers' states.

A controller in S_RECOVERY refuses all actions. The DC reports refusals, but only while it needs an action there.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterator, Sequence

from hashell.health.context import Context
from hashell.health.results import Check, State
from hashell.model.hints import Advice
from hashell.settings import NodeSettings
from hashell.stack.wire.crmd.client import CrmdClient
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import Denied

_RECOVERY = "S_RECOVERY"
_TIMEOUT = 10.0


def check_controllers(context: Context) -> Iterator[Check]:
    """Report each member whose controller is in S_RECOVERY or does not answer."""
    if not context.is_live:
        return
    nodes = context.list_responsive()
    states = context.connection.run(_read_states(context.settings, nodes))
    for node in (node for node in nodes if node not in states):
        yield Check("controller", State.UNKNOWN, f"the controller on {node} did not report its state", node=node)
    for node in (node for node, state in states.items() if state == _RECOVERY):
        message = f"the controller on {node} is in {_RECOVERY} and refuses the DC's actions"
        advice = Advice("restart its controller or fence it with `node fence {}`", node)
        yield Check("controller", State.PROBLEM, message, advice, node)


async def _read_states(settings: NodeSettings, nodes: Sequence[str]) -> dict[str, str]:
    """Return the state of each node's controller that answers in time."""
    client = CrmdClient(settings)
    try:
        with contextlib.suppress(Denied, IpcError, OSError):
            await asyncio.wait_for(client.connect(), _TIMEOUT)
            replies = await asyncio.gather(*(client.ping(node, _TIMEOUT) for node in nodes), return_exceptions=True)
            return {node: reply.state for node, reply in zip(nodes, replies) if not isinstance(reply, BaseException)}
        return {}
    finally:
        await client.close()
