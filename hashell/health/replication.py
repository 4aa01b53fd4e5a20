"""Health check that all members have the same version of the configuration.

The CIB managers stop resynchronizing a peer that keeps rejecting their copy, and a join proceeds after a few attempts.
Both only log that, so this check reports the lasting result.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterator, Sequence

from hashell.health.context import Context
from hashell.health.results import Check, State
from hashell.model.cib.document import CallOption
from hashell.model.cib.version import CibVersion
from hashell.model.hints import Advice
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.ipc.client import IpcError

_TIMEOUT = 5.0
# Seconds before a difference is confirmed. The CIB managers compare their copies 5 s after the last change.
_REPAIR_SECONDS = 6.0


def check_replication(context: Context) -> Iterator[Check]:
    """Report each member whose configuration version differs from the local one, or cannot be read."""
    if not context.is_live:
        return
    for node, version in context.connection.run(_find_lasting(context.settings, context.list_responsive())).items():
        if version is None:
            yield Check("replication", State.UNKNOWN, f"cannot read the configuration's version on {node}", node=node)
            continue
        message = f"{node} has another version of the configuration ({version}) than this node"
        advice = Advice(
            "compare `configure show` on both, then restart the outdated one, as with `cluster restart {}`", node
        )
        yield Check("replication", State.PROBLEM, message, advice, node)


async def _find_lasting(settings: NodeSettings, nodes: Sequence[str]) -> dict[str, CibVersion | None]:
    client = CibClient(settings, "hashell", rw=False)
    try:
        await asyncio.wait_for(client.connect(), _TIMEOUT)
        if not (suspects := await _find_differing(client, nodes)):
            return {}
        await asyncio.sleep(_REPAIR_SECONDS)
        return await _find_differing(client, list(suspects))
    except (IpcError, TimeoutError):
        return dict.fromkeys(nodes)
    finally:
        await client.close()


async def _find_differing(client: CibClient, nodes: Sequence[str]) -> dict[str, CibVersion | None]:
    """Return the version of each node whose configuration differs from the local one, or None if it is unknown."""
    before = await _read_version(client, None)
    versions = await asyncio.gather(*(_read_version(client, node) for node in nodes))
    after = await _read_version(client, None)
    if before is None or after is None:
        return dict.fromkeys(nodes)
    answers = zip(nodes, versions)
    return {node: found for node, found in answers if found is None or not before[:2] <= found[:2] <= after[:2]}


async def _read_version(client: CibClient, node: str | None) -> CibVersion | None:
    with contextlib.suppress(CibError, TimeoutError):
        root = await asyncio.wait_for(client.call("cib_query", options=CallOption.NO_CHILDREN, host=node), _TIMEOUT)
        return None if root is None else CibVersion.of(root)
    return None
