"""A new promotable clone in a cluster with a quorum device draws the offer of wait_for_all, or a warning."""

from __future__ import annotations

import asyncio
import re

import pytest

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.shell.session import Session
from hashell.stack.embedded import plan as embedded_plan
from hashell.stack.embedded.cluster import EmbeddedCluster
from hashell.stack.wire.corosync.ipc_clients import VotequorumClient
from hashell.stack.wire.corosync.votequorum import INFO_WAIT_FOR_ALL
from hashell.status.membership.queries import connected
from tests.support.patience import wait_until

DEVICE = "device {\nmodel: test\nvotes: 1\ntimeout: 60000\n}"


class Site:
    """Two embedded nodes that expect the vote of a quorum device, and a user who answers `answer`."""

    def __init__(self, hashell, cluster: EmbeddedCluster) -> None:
        self.hashell, self.cluster = hashell, cluster
        self.answer, self.questions = False, []

    def run(self, command: str) -> str:
        result = self.hashell(*command.split())
        assert result.code == 0, result
        return result.out + result.err

    def add_clone(self, name: str, options: str = "") -> str:
        self.run(f"-F configure primitive {name} ocf:pacemaker:Stateful meta target-role=Stopped")
        return self.run(f"{options} configure clone {name}-clone {name} meta promotable=true")

    def list_waiting(self) -> list[str]:
        """Return the nodes whose membership daemon has wait_for_all in effect."""

        async def read_flags(name: str) -> int:
            async with connected(VotequorumClient(self.cluster.node_settings(name))) as client:
                return (await client.info(0)).flags

        return [name for name in self.cluster.names if asyncio.run(read_flags(name)) & INFO_WAIT_FOR_ALL]


@pytest.fixture
def site(hashell, monkeypatch, tmp_path):
    generate = embedded_plan.corosync_conf
    monkeypatch.setattr(embedded_plan, "corosync_conf", lambda *given: generate(*given).replace("two_node: 1", DEVICE))
    monkeypatch.delenv("CIB_file")
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "embedded"))
    site = Site(hashell, EmbeddedCluster(tmp_path / "embedded", 2))
    try:
        asyncio.run(site.cluster.start())
        site.run("cluster wait_for_startup 90")
        yield site
    finally:
        monkeypatch.setattr(Session, "is_typed", False)
        hashell("cluster", "destroy", "-y")


def test_a_script_gets_a_remedy_that_works(site):
    commands = re.findall(r"`(?:hashell )?(corosync [^`]+)`", site.add_clone("db"))
    assert commands and site.list_waiting() == []
    assert "wait_for_all" not in site.run("resource meta db-clone set notify true")
    for command in commands:
        site.run(command)
    wait_until(lambda: site.list_waiting() == ["node1", "node2"], timeout=20)
    assert "wait_for_all" not in site.add_clone("other")


def test_the_option_is_set_only_if_the_user_accepts(site, monkeypatch):
    def ask(session, question, default=False):
        site.questions.append(question)
        return site.answer

    def refuse(*given, **options):
        raise failed("cannot write the file", reason="cannot-write")

    monkeypatch.setattr(Session, "is_typed", True)
    monkeypatch.setattr(Session, "ask", ask)
    site.add_clone("declined")
    site.answer = True
    site.add_clone("unasked", "-y")
    with monkeypatch.context() as broken:
        broken.setattr(Host, "update", refuse)
        assert "cannot write the file" in site.add_clone("failed")
    assert len(site.questions) == 2 and site.list_waiting() == []

    site.add_clone("accepted")
    wait_until(lambda: site.list_waiting() == ["node1", "node2"], timeout=20)
    assert all("wait_for_all: 1" in site.cluster.node_settings(n).corosync_conf.read_text() for n in site.cluster.names)
    assert "quorate:        yes" in site.run("corosync status quorum")
    site.add_clone("protected")
    assert len(site.questions) == 3
