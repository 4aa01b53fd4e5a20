"""Whether this machine is a remote node: its daemon belongs to a cluster whose members are other machines."""

from __future__ import annotations

import contextlib
import errno

from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.wire.crmd.client import CrmdClient, CrmdError
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import PacemakerClient

#: Seconds that the daemon, and the cluster behind it, may take to answer.
_SECONDS = 5.0


@dataclass(frozen=True)
class OwnRemoteNode:
    """What this machine is called in its cluster; "" while no member is connected, for only that knows it."""

    name: str

    @property
    def words(self) -> str:
        """What this machine is, to follow an `is`."""
        return f"remote node {self.name}" if self.name else "a remote node, and no member is connected to it"

    def refusal(self, command: str) -> HashellError:
        """That something is for members. command: what is typed there; NODE stands for this machine."""
        there = command.replace("NODE", self.name or "NODE")
        return failed(f"this machine is {self.words}", f"type on a member: {there}", reason="wrong-node-type")


async def own_remote_node(settings: NodeSettings) -> OwnRemoteNode | None:
    """None for a member, and for a machine that belongs to no cluster."""
    if settings.embedded or not await _refuses(settings):
        return None
    client = CrmdClient(settings)
    name = ""
    with contextlib.suppress(IpcError, CrmdError, TimeoutError):
        await client.connect(patience=_SECONDS)
        name = (await client.own_node()).name
    await client.close()
    return OwnRemoteNode(name)


async def _refuses(settings: NodeSettings) -> bool:
    """The daemon of a remote node refuses one service for no other purpose than to be known by it."""
    client = PacemakerClient(settings, "pacemakerd")
    try:
        await client.connect(patience=_SECONDS)
    except IpcError as error:
        return error.errno == errno.EREMOTEIO
    except TimeoutError:
        return False
    await client.close()
    return False
