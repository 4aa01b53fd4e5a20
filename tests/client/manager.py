"""A fake CIB manager with scripted replies, for testing clients without a cluster."""

from __future__ import annotations

import uuid

from lxml import etree

from hashell.model.cib.document import CallOption, Rc, copy_tree
from hashell.settings import NodeSettings
from hashell.stack.wire.cib import storage_report
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request
from tests.status.clusters import cluster


class Manager:
    """Allows every read, and answers other operations with their code in `permitted`, or else with `rc`."""

    def __init__(self) -> None:
        self.settings = NodeSettings(ipc_prefix=f"r{uuid.uuid4().hex[:6]}-", user="", name="node1", embedded=True)
        self.server = PacemakerServer(self.settings, "cib_rw", on_request=self.request)
        self.rc = int(Rc.EACCES)
        self.permitted: dict[str, int] = {}
        self.cib = cluster()
        self.reads = 0
        self.asked: list[str] = []  #: operations, with `?` after those that were only tried

    def request(self, client: Client, request: Request) -> None:
        op = request.element.get("cib_op")
        if op == "register":
            client.respond(request, etree.Element("hello", cib_op="register", cib_clientid=client.id))
            return
        if op == "cib_notify":
            client.ack(request, 0)
            return
        number = request.element.get("cib_callid")
        answer = etree.Element("cib-reply", cib_op=op, cib_callid=number, cib_rc=str(self.rc))
        options = int(request.element.get("cib_callopt", "0"))
        if op == "cib_query" and request.element.get("cib_section") == storage_report.XPATH:
            answer.set("cib_rc", str(int(Rc.ENXIO)))  # as Pacemaker does
        elif op == "cib_query" and options & CallOption.NO_CHILDREN:
            answer.set("cib_rc", "0")
            etree.SubElement(etree.SubElement(answer, "cib_calldata"), "cib", self.cib.attrib)
        elif op == "cib_query":
            self.reads += 1
            answer.set("cib_rc", "0")
            etree.SubElement(answer, "cib_calldata").append(copy_tree(self.cib))
        else:
            tried = options & CallOption.DRYRUN
            self.asked.append(f"{op}?" if tried else str(op))
            answer.set("cib_rc", str(self.permitted.get(str(op), self.rc)))
        client.event(answer)
