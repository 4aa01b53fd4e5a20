"""A daemon that answers over Pacemaker's IPC."""

from __future__ import annotations

import uuid

from lxml import etree

from hashell.settings import NodeSettings
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request


class Daemon:
    def __init__(self, service: str = "crmd") -> None:
        self.settings = NodeSettings(ipc_prefix=f"t{uuid.uuid4().hex[:6]}-", user="", embedded=True)
        self.requests: list[Request] = []
        self.closed: list[Client] = []
        self.server = PacemakerServer(self.settings, service, on_request=self.request, on_close=self.closed.append)

    def request(self, client: Client, request: Request) -> None:
        self.requests.append(request)
        tag = request.element.tag
        if tag == "quiet":
            return
        if tag == "acked":
            client.ack(request, 112, ipc_protocol_version="7")
            client.event(etree.Element("reply", to=request.element.get("n") or ""))
        elif tag == "big":
            client.respond(request, etree.Element("big", text="ä" * 300_000))
        else:
            client.respond(request, etree.Element("echo", text=request.element.get("text") or ""))
            client.respond(request, etree.Element("second"))
