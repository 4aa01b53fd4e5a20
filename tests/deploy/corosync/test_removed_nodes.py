"""A host that was removed while it was off detects that when it starts."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from hashell.client.host import Host
from hashell.deploy.corosync import conf_updates, removed_nodes
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText


def conf(*names: str, cluster: str = "web") -> str:
    nodes = "".join(
        f"node {{\n name: {name}\n nodeid: {number}\n ring0_addr: 192.0.2.{number}\n}}\n"
        for number, name in enumerate(names, 1)
    )
    return f"totem {{\n version: 2\n cluster_name: {cluster}\n}}\nnodelist {{\n{nodes}}}\n"


@dataclass(frozen=True)
class Machine(Host):
    """A fake host with a corosync.conf. One without the file counts as powered off."""

    text: str = ""

    def read(self, path: Path) -> bytes:
        return self.text.encode()


def cluster_of(host: Host) -> CorosyncText:
    assert isinstance(host, Machine)
    if not host.text:
        raise HashellError(Diagnostic())
    return CorosyncText(host.text)


ALL = conf("node1", "node2", "node3")
ME = Machine("node3", NodeSettings(), local=True, text=ALL)


@pytest.fixture(autouse=True)
def others(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(conf_updates, "read_cluster_conf", cluster_of)
    monkeypatch.setattr("os.geteuid", lambda: 0)


def machines(*texts: str) -> list[Host]:
    return [*(Machine(f"node{n}", NodeSettings(), text=text) for n, text in enumerate(texts, 1)), ME]


def test_removal_is_reported_with_the_commands_to_rejoin() -> None:
    found = removed_nodes.detect_removal(machines(conf("node1", "node2"), ""))
    assert found is not None
    assert found.text() == "node3 was removed from cluster web, which now consists of node1 node2"
    assert "`cluster stop`, then delete /etc/corosync/corosync.conf" in found.remedy()
    assert "`cluster join -c node1`" in found.remedy()


@pytest.mark.parametrize(
    "texts",
    [("", ""), (ALL, ""), (conf("node1", "node2"), ALL), (conf("node1", cluster="other"), "")],
    ids=["cut off", "a member", "half removed", "another cluster"],
)
def test_isolated_host_is_not_reported_as_removed(texts: tuple[str, ...]) -> None:
    assert removed_nodes.detect_removal(machines(*texts)) is None


def test_embedded_nodes_are_not_asked() -> None:
    settings = replace(NodeSettings(), embedded=True)
    assert removed_nodes.detect_removal([Machine("node1", settings, local=True, text=ALL)]) is None
