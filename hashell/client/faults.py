"""Asks the local attribute manager for what the nodes publish privately: their faults and their replicas' state."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from hashell.client.sources import LiveSource, Source
from hashell.model.faults import ATTRIBUTE, HANDLER_ATTRIBUTE, ActiveFault, parse_faults
from hashell.model.replica_state import VERDICT_PREFIX, Replica, list_replicas
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.attrd.replica_reports import read_reports
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import Denied

if TYPE_CHECKING:
    from lxml.etree import _Element

_TIMEOUT = 2.0


async def read_faults(source: Source) -> tuple[ActiveFault, ...]:
    """Return the active faults of all members, or () if the attribute manager does not answer.

    Nodes that run Pacemaker publish none, but relay those of the others.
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


async def read_replicas(source: Source, cib: _Element) -> tuple[Replica, ...] | None:
    """Return the instances that have a report, () if the attribute manager does not answer, or None if no node asks."""
    names = {pair.get("name", "") for pair in cib.iterfind("status/node_state/transient_attributes/*/nvpair")}
    resources = sorted(name.removeprefix(VERDICT_PREFIX) for name in names if name.startswith(VERDICT_PREFIX))
    if not resources or not isinstance(source, LiveSource):
        return None
    client = AttrdClient(source.settings, "hashell")
    try:
        async with asyncio.timeout(_TIMEOUT):
            reports = {name: await read_reports(client, name) for name in resources}
    except (Denied, IpcError, OSError):
        return ()
    finally:
        await client.close()
    return tuple(replica for name in resources for replica in list_replicas(name, reports[name]))
