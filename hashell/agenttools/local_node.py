"""The identity of the local node, from the settings or else from the controller."""

from __future__ import annotations

import errno

from hashell.settings import NodeSettings
from hashell.stack.wire.crmd.client import CrmdClient, CrmdError, OwnNode
from hashell.stack.wire.ipc.client import IpcError


async def own_node(settings: NodeSettings) -> OwnNode:
    """Ask the controller for the local node's name, id and quorum state. Raises IpcError or TimeoutError."""
    client = CrmdClient(settings)
    try:
        await client.connect()
        return await client.own_node()
    except CrmdError as error:
        raise IpcError(errno.EPROTO, error.reason) from None
    finally:
        await client.close()


async def own_name(settings: NodeSettings) -> str:
    return settings.name or (await own_node(settings)).name
