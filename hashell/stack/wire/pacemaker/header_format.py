"""Detection of which of Pacemaker's two IPC header formats the local daemons use.

The handshake does not reveal the format, and a daemon misreads flags sent in the wrong one. A short request without
flags means the same in both, so one is sent and the reply's header is examined. See docs/protocols/ipc.md 2.1.
"""

from __future__ import annotations

import asyncio
import errno

from hashell.settings import NodeSettings
from hashell.stack.wire.ipc.client import IpcClient, IpcError
from hashell.stack.wire.ipc.service_names import trusted_servers
from hashell.stack.wire.pacemaker.frame import Format, encode, identify_format

_QUERY = (
    b'<cib_command t="cib" cib_op="cib_query" cib_section="crm_config" cib_callid="1" cib_callopt="0"'
    b' cib_clientname="hashell"/>'
)
_PING = (
    b'<message t="crmd" subt="request" reference="format-probe" crm_task="ping" crm_sys_to="pacemakerd"'
    b' crm_sys_from="hashell"/>'
)
#: Requests that change nothing, need no privileges and are answered with an event.
_PROBES = {"cib_ro": _QUERY, "cib_rw": _QUERY, "cib_shm": _QUERY, "pacemakerd": _PING}


async def detect_format(settings: NodeSettings, service: str) -> Format:
    """Return the IPC header format that a local Pacemaker daemon uses.

    Raises IpcError. The caller must apply a timeout.
    """
    if service in _PROBES:
        return await _probe(settings, service)
    try:
        # Not every daemon answers a request without flags, but all daemons of a node come from one release.
        return await _probe(settings, "cib_ro")
    except IpcError as error:
        if error.errno != errno.ECONNREFUSED:
            raise
        # A stand-alone daemon, such as an executor under test, has no CIB manager to probe.
        return Format.LEGACY


async def _probe(settings: NodeSettings, service: str) -> Format:
    """Detect which IPC header format a Pacemaker daemon uses, by sending it a test request.

    The test has its own connection, because the daemon takes a client's name from that client's first request.
    """
    replies: asyncio.Queue[bytes | None] = asyncio.Queue()
    client = IpcClient(
        settings.ipc_name(service),
        on_event=replies.put_nowait,
        on_lost=lambda: replies.put_nowait(None),
        servers=trusted_servers(settings, service),
    )
    await client.connect()
    try:
        client.send(encode(1, 0, _PROBES[service]))
        reply = await replies.get()
    finally:
        await client.close()
    if reply is None:
        raise IpcError(errno.ENOTCONN, f"{service}: the server closed the connection")
    return identify_format(reply)
