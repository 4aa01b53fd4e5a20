"""Asks the local attribute manager for the faults that the nodes' daemons have reported."""

from __future__ import annotations

import asyncio

from hashell.client.sources import LiveSource, Source
from hashell.model.faults import ATTRIBUTE, HANDLER_ATTRIBUTE, ActiveFault, parse_faults
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import Denied

_TIMEOUT = 2.0


async def read_faults(source: Source) -> tuple[ActiveFault, ...]:
    """Return the active faults of all members, or () if the attribute manager does not answer.

    Nodes that run Pacemaker or an older release publish none, but relay those of the others.
    """
    if not isinstance(source, LiveSource):
        return ()
    client = AttrdClient(source.settings, "hashell")
    try:
        async with asyncio.timeout(_TIMEOUT):
            answers = [await client.query(name) or {} for name in (HANDLER_ATTRIBUTE, ATTRIBUTE)]
    except (Denied, IpcError, OSError):
        return ()
    finally:
        await client.close()
    values = [(node, answer[node] or "") for answer in answers for node in sorted(answer)]
    return tuple(fault for node, value in values for fault in parse_faults(node, value))
