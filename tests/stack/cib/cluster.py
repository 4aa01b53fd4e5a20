"""CIB managers whose membership can split and merge, and queries of their results."""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.version import CibVersion
from hashell.stack.wire.cib import messages
from tests.stack.cib.network import Network, Node


class Cluster(Network):
    """Of its nodes, only those of the present partition run. The first of them is the primary."""

    def __init__(self, size: int = 3) -> None:
        super().__init__(*(f"n{n}" for n in range(1, size + 1)))
        self.all = dict(self.nodes)
        self.form(*self.all)
        self.create(self["n1"], "first")

    def form(self, *names: str, is_quorate: bool | None = None) -> None:
        self.queue.clear()
        self.nodes = {name: self.all[name] for name in names}
        for name, node in self.all.items():
            if name not in names:
                node.core.peers([name], self.now)
        self.members()
        quorate = 2 * len(names) > len(self.all) if is_quorate is None else is_quorate
        for node in self.nodes.values():
            node.core.primary = node.name == names[0]
            node.run(node.core.quorum(len(names), len(self.all), is_quorate=quorate))
        self.settle()

    def join(self, *names: str) -> None:
        """Form a partition and spread its highest version, as a DC does."""
        self.form(*names)
        best = max(self.nodes.values(), key=version_of)
        best.ask(best.client("crmd"), "cib_sync", call=9)
        self.settle()

    def create(self, node: Node, name: str, client: str = "c") -> None:
        ident = node.client(client)
        node.replies.clear()
        node.ask(
            ident, "cib_create", f'<primitive id="{name}" class="ocf" provider="x" type="y"/>', cib_section="resources"
        )
        self.settle()


def version_of(node: Node) -> CibVersion:
    return CibVersion.of(node.core.document)


def result_of(node: Node) -> tuple[int, str] | None:
    replies = [reply for _, _, reply, _ in node.replies if reply.get("cib_callid") == "7"]
    return (int(replies[-1].get("cib_rc")), replies[-1].get(messages.CAVEAT, "")) if replies else None


def has(cib: etree._Element, name: str) -> bool:
    return cib.find(f".//primitive[@id='{name}']") is not None
