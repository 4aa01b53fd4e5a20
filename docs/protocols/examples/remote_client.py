"""A tiny client of pacemaker-remoted (remote.md 1.4, 2): register, ask, run an agent, poke, leave.

    remote_client.py HOST [KEYFILE [PORT]]

Never connect to a remote node that a cluster uses: the cluster would fence it (remote.md, fact 3).
"""

from __future__ import annotations

import asyncio
import bz2
import pathlib
import socket
import struct
import sys
from xml.etree import ElementTree as ET

import remote_tls

HEADER = struct.Struct("<IIQQIIII")  # magic version id flags total offset compressed uncompressed
MAGIC = 0xBADADBBD


class Remote:
    def __init__(self, stream: remote_tls.PskStream) -> None:
        self.stream, self.buffer, self.frames, self.requests = stream, b"", 0, 0

    async def write(self, xml: str) -> None:
        payload, self.frames = xml.encode() + b"\0", self.frames + 1
        header = HEADER.pack(MAGIC, 1, self.frames, 0, 40 + len(payload), 40, 0, len(payload))
        await self.stream.send(header)  # two records: never header and text in one
        await self.stream.send(payload)

    async def read(self) -> str:
        while len(self.buffer) < 40 or len(self.buffer) < HEADER.unpack_from(self.buffer)[4]:
            if not (more := await self.stream.receive()):
                raise EOFError("the executor closed the connection")
            self.buffer += more
        magic, _, _, _, total, offset, compressed, _ = HEADER.unpack_from(self.buffer)
        if magic != MAGIC:
            raise ValueError(f"not a remote message: {magic:#x}")
        message, self.buffer = self.buffer[offset:total], self.buffer[total:]
        return (bz2.decompress(message) if compressed else message).rstrip(b"\0").decode()

    async def ask(self, op: str, attributes: str = "", data: str = "") -> str:
        self.requests += 1
        await self.write(
            f'<lrmd_command t="lrmd" lrmd_op="{op}" {attributes} lrmd_remote_msg_id="{self.requests}"'
            f' lrmd_remote_msg_type="request">{data and f"<lrmd_calldata>{data}</lrmd_calldata>"}</lrmd_command>'
        )
        return await self.until("reply", id=str(self.requests))

    async def until(self, kind: str, id: str | None = None, op: str | None = None) -> str:
        while True:
            text = await self.read()
            print("<-", text[:400])
            got = ET.fromstring(text)
            if (
                got.get("lrmd_remote_msg_type") == kind
                and id in (None, got.get("lrmd_remote_msg_id"))
                and op in (None, got.get("lrmd_op"))
            ):
                return text


async def main(host: str, keyfile: str = "/etc/pacemaker/authkey", port: str = "3121") -> None:
    sock = socket.create_connection((host, int(port)), 5)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # two writes a message: else 40 ms of waiting each
    stream = remote_tls.PskStream(sock, pathlib.Path(keyfile).read_bytes())
    print("TLS:", await asyncio.wait_for(stream.handshake(), 5))
    remote = Remote(stream)
    await remote.ask("register", 'lrmd_clientname="tiny" lrmd_protocol_version="1.2"')
    dummy = 'lrmd_origin="tiny" lrmd_rsc_id="T"'
    await remote.ask(
        "lrmd_rsc_register",
        'lrmd_timeout="0" lrmd_callopt="1"',
        f'<lrmd_rsc {dummy} lrmd_class="ocf" lrmd_provider="pacemaker" lrmd_type="Dummy"/>',
    )
    for action in "start", "monitor", "stop":
        await remote.ask(
            "lrmd_rsc_exec",
            'lrmd_timeout="0" lrmd_callopt="4"',
            f'<lrmd_rsc {dummy} lrmd_rsc_action="{action}" lrmd_rsc_userdata_str="any" lrmd_rsc_interval="0"'
            ' lrmd_timeout="20000" lrmd_rsc_start_delay="0"><attributes CRM_meta_timeout="20000"/></lrmd_rsc>',
        )
        await remote.until("notify", op="lrmd_rsc_exec")
    await remote.ask("lrmd_rsc_unregister", 'lrmd_timeout="0" lrmd_callopt="0"', f"<lrmd_rsc {dummy}/>")
    await remote.ask("lrmd_rsc_poke", 'lrmd_timeout="0" lrmd_callopt="0"', '<lrmd_rsc lrmd_origin="tiny"/>')
    await remote.until("notify", op="lrmd_rsc_poke")
    stream.close()


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    asyncio.run(main(*sys.argv[1:]))
