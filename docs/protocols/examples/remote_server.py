"""A toy pacemaker-remoted that a real Pacemaker cluster uses as a remote node (remote.md 2, 3 and 4.2).

    remote_server.py [KEYFILE [PORT]]

SIGTERM has it ask the cluster to move everything away, and end. It runs OCF agents, answers pokes and, once connected,
asks the cluster's CIB manager through the proxy who the DC is.
"""

from __future__ import annotations

import asyncio
import os
import pathlib
import signal
import socket
import sys
import time
import uuid
from xml.etree import ElementTree as ET

from remote_client import Remote
from remote_tls import PskStream

STARTED = time.time()
OCF = "/usr/lib/ocf"
_AGENT = ("lrmd_class", "lrmd_provider", "lrmd_type")


def xml(tag, attributes=(), *children):
    made = ET.Element(tag, {name: str(value) for name, value in dict(attributes).items() if value is not None})
    made.extend(children)
    return made


class Node:
    """What outlives a connection: resources, recurring operations, the counter of calls."""

    def __init__(self, key: bytes) -> None:
        self.key, self.calls, self.resources, self.recurring = key, 0, {}, {}
        self.connections: list[Connection] = []
        self.tasks: set[asyncio.Task] = set()  # asyncio forgets tasks that nobody holds
        self.stopping = False

    def start(self, work) -> asyncio.Task:
        task = asyncio.create_task(work)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)
        return task

    async def notify(self, message: ET.Element, but=None) -> None:
        for one in [c for c in self.connections if c is not but]:
            await one.say(message, 0, "notify")

    async def run(self, call: int, rsc: str, action: str, interval: int, timeout: int, data: ET.Element) -> None:
        parameters = data.find("attributes")
        parameters = dict(parameters.attrib) if parameters is not None else {}
        _, provider, kind = self.resources[rsc]
        environment = dict(
            os.environ,
            OCF_ROOT=OCF,
            OCF_RA_VERSION_MAJOR="1",
            OCF_RA_VERSION_MINOR="1",
            OCF_RESOURCE_INSTANCE=rsc,
            OCF_RESOURCE_TYPE=kind,
            OCF_RESOURCE_PROVIDER=provider,
            OCF_EXIT_REASON_PREFIX="ocf-exit-reason:",
            **{f"OCF_RESKEY_{k.replace('-', '_')}": v for k, v in parameters.items()},
        )
        last = None
        while True:
            began = time.time()
            child = await asyncio.create_subprocess_exec(
                f"{OCF}/resource.d/{provider}/{kind}",
                action,
                env=environment,
                stdout=asyncio.subprocess.DEVNULL,
                stderr=asyncio.subprocess.DEVNULL,
            )
            code = await asyncio.wait_for(child.wait(), timeout / 1000)
            if code != last:  # recurring results: only what changed
                await self.notify(self.result(call, rsc, action, interval, timeout, data, code, began))
                last = code
            if not interval:
                return
            await asyncio.sleep(interval / 1000)

    def result(self, call, rsc, action, interval, timeout, data, code, began, status=0) -> ET.Element:
        return xml(
            "lrmd_notify",
            {
                "lrmd_origin": "toy",
                "lrmd_timeout": timeout,
                "lrmd_rsc_interval": interval,
                "lrmd_rsc_start_delay": 0,
                "lrmd_exec_rc": code,
                "lrmd_exec_op_status": status,
                "lrmd_callid": call,
                "lrmd_rsc_deleted": 0,
                "lrmd_run_time": int(began),
                "lrmd_rcchange_time": int(began),
                "lrmd_exec_time": int(1000 * (time.time() - began)),
                "lrmd_queue_time": 0,
                "lrmd_op": "lrmd_rsc_exec",
                "lrmd_rsc_id": rsc,
                "lrmd_rsc_action": action,
                "lrmd_rsc_userdata_str": data.get("lrmd_rsc_userdata_str"),
            },
            *data.findall("attributes"),
        )


class Connection(Remote):
    def __init__(self, stream, node: Node) -> None:
        super().__init__(stream)
        self.node, self.id, self.provider, self.session = node, str(uuid.uuid4()), False, str(uuid.uuid4())

    async def say(self, message: ET.Element, id: int, kind: str) -> None:
        message = xml(message.tag, {**message.attrib, "lrmd_remote_msg_id": id, "lrmd_remote_msg_type": kind}, *message)
        await self.write(ET.tostring(message, "unicode"))

    async def serve(self) -> None:
        print("TLS:", await asyncio.wait_for(self.stream.handshake(), 10), flush=True)
        await self.node.notify(xml("lrmd_notify", {"lrmd_origin": "toy", "lrmd_op": "lrmd_rsc_new_client"}), but=self)
        self.node.connections.append(self)
        try:
            while True:
                text = await self.read()
                print("<-", text[:300], flush=True)
                await self.handle(ET.fromstring(text))
        except (EOFError, OSError) as why:
            print("connection over:", why, flush=True)
        finally:
            self.node.connections.remove(self)
            self.stream.close()
            if self.node.stopping and not self.node.connections:
                os._exit(0)

    async def handle(self, request: ET.Element) -> None:
        node, op, number = self.node, request.get("lrmd_op"), int(request.get("lrmd_remote_msg_id"))
        node.calls += 1
        call, rc, more = node.calls, 0, {}
        data = request.find("lrmd_calldata/*")
        rsc = data.get("lrmd_rsc_id") if data is not None else None
        if op == "lrmd_check":
            return  # the one request without an answer
        if op == "register":
            self.provider = request.get("lrmd_is_ipc_provider") == "true"
            uptime = int(time.time() - STARTED)
            more = {"lrmd_op": op, "lrmd_clientid": self.id, "lrmd_protocol_version": "1.2", "uptime": uptime}
        elif op == "lrmd_rsc_info" and rsc in node.resources:
            more = dict(zip(("lrmd_rsc_id", *_AGENT), (rsc, *node.resources[rsc])))
        elif op == "ipc_fwd":
            print("   proxied answer:", ET.tostring(request, "unicode")[:700], flush=True)
            if request.get("lrmd_ipc_op") == "shutdown_nack":  # maintenance: nobody will stop anything
                os._exit(0)
        elif data is not None:
            rc = await self.operate(op, rsc, call, data)
        told = {"lrmd_origin": "toy", "lrmd_rc": rc, "lrmd_callid": call}
        await self.say(xml("lrmd_reply", {**told, **more}), number, "reply")
        if op in ("lrmd_rsc_poke", "lrmd_rsc_register", "lrmd_rsc_unregister"):
            await node.notify(xml("lrmd_notify", {**told, "lrmd_op": op, "lrmd_rsc_id": rsc}))
        if op == "register" and self.provider:
            await self.ask_the_cluster()

    async def operate(self, op: str, rsc: str, call: int, data: ET.Element) -> int:
        """What changes resources or runs their agents; the code of the reply."""
        node = self.node
        if op == "lrmd_rsc_register":
            node.resources[rsc] = tuple(data.get(name) for name in _AGENT)
        elif op == "lrmd_rsc_unregister":
            return 0 if node.resources.pop(rsc, None) else -19
        elif op == "lrmd_rsc_info":
            return -19
        elif op == "lrmd_rsc_exec":
            action, interval = data.get("lrmd_rsc_action"), int(data.get("lrmd_rsc_interval"))
            if action == "stop":
                for key in [key for key in node.recurring if key[0] == rsc]:
                    self.cancel(*key)
            task = node.start(node.run(call, rsc, action, interval, int(data.get("lrmd_timeout")), data))
            if interval:
                node.recurring[rsc, action, interval] = call, task, data
            return call
        elif op == "lrmd_rsc_cancel":
            key = rsc, data.get("lrmd_rsc_action"), int(data.get("lrmd_rsc_interval"))
            if key not in node.recurring:
                return -95
            old, old_data = self.cancel(*key)
            await node.notify(node.result(old, *key, int(old_data.get("lrmd_timeout")), old_data, 0, 0, status=1))
        return 0

    def cancel(self, *key):
        call, task, data = self.node.recurring.pop(key)
        task.cancel()
        return call, data

    async def proxy(self, op: str, *children, session=None, **more) -> None:
        await self.say(
            xml("lrmd_ipc_proxy", dict(lrmd_ipc_op=op, lrmd_ipc_session=session or self.session, **more), *children),
            0,
            "notify",
        )

    async def ask_the_cluster(self) -> None:
        await self.proxy("new", lrmd_ipc_server="cib_ro")
        for number, command in enumerate(
            (
                {"cib_op": "register", "cib_clientname": "toy", "cib_callid": 1, "cib_callopt": 4096},
                {"cib_op": "cib_query", "cib_section": "/cib", "cib_callid": 2, "cib_callopt": 4096 + 32 + 2},
            ),
            1,
        ):
            await self.proxy(
                "request",
                xml("lrmd_ipc_msg", {}, xml("cib_command", {"t": "cib", **command})),
                lrmd_ipc_client="toy",
                lrmd_ipc_user="root",
                lrmd_ipc_msg_id=number,
                lrmd_ipc_msg_flags=0x300,
            )


async def main(keyfile: str = "/etc/pacemaker/authkey", port: str = "3121") -> None:
    node, listening = Node(pathlib.Path(keyfile).read_bytes()), socket.create_server(("0.0.0.0", int(port)))
    listening.setblocking(False)
    loop = asyncio.get_running_loop()

    async def accept() -> None:
        while True:
            sock, peer = await loop.sock_accept(listening)
            print("connection from", peer, flush=True)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            node.start(Connection(PskStream(sock, node.key, server=True), node).serve())

    def stop() -> None:
        provider = next((c for c in reversed(node.connections) if c.provider), None)
        if provider is None:
            os._exit(0)
        if not node.stopping:  # no new connections; wait for the cluster to leave
            node.stopping = True
            accepting.cancel()
            node.start(provider.proxy("shutdown_req", session="0"))

    accepting = node.start(accept())
    loop.add_signal_handler(signal.SIGTERM, stop)
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
