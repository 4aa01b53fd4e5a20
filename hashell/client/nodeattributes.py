"""Ends what keeps a node from its work until it restarts, such as `crm_standby --lifetime reboot` sets it."""

from __future__ import annotations

import asyncio
import time

from hashell.client.cluster import Cluster
from hashell.grammar.edit.nodes import transient
from hashell.model.values import is_true

#: How long the attribute manager may take until the CIB shows what it was told, and how often one looks, in seconds.
_SECONDS = 30.0
_LOOK_SECONDS = 0.1


async def end_transient(cluster: Cluster, node: str, attribute: str) -> None:
    """Return when a running cluster has taken the attribute away, or takes too long. Raises HashellError."""
    if not cluster.live or not transient(await cluster.newest(), node, attribute):
        return
    await cluster.set_attribute(node, attribute, None)
    until = time.monotonic() + _SECONDS
    while transient(await cluster.newest(), node, attribute) and time.monotonic() < until:
        await asyncio.sleep(_LOOK_SECONDS)


async def end_objection(cluster: Cluster, node: str, attribute: str) -> None:
    """The same for one that says no: it would overrule the permanent one. Raises HashellError."""
    pairs = transient(await cluster.newest(), node, attribute) if cluster.live else []
    if not all(is_true(pair.get("value")) for pair in pairs):
        await end_transient(cluster, node, attribute)
