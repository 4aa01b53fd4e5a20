"""Two embedded nodes whose Redis agent calls every replica healthy, while a stand-in for redis-cli tells the truth.

Either the first primary or its standby can be a remote node, whose connection moves with node1's standby.
"""

from __future__ import annotations

import asyncio
import json
from pathlib import Path

import pytest

from hashell import ra
from hashell.model.exit_codes import ExitCode
from hashell.stack.embedded.cluster import EmbeddedCluster
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.system.atomicfile import write_atomically
from tests.support.patience import wait_until

CONFIGURATION = """
property dc-deadtime=1s
primitive db ocf:site:redis \\
    params 2: rule #uname eq {first} rundir={place}/{first} \\
    params 1: rundir={place}/{second} client_bin={place}/cli config=/dev/null \\
    op monitor interval=10s op monitor interval=9s role=Promoted
clone db-clone db meta promotable=true
location home db-clone role=Promoted 100: {first}
location pair db-clone resource-discovery=never rule -inf: #uname ne {first} and #uname ne {second}
"""
AGENT = """#!/bin/sh
case $1 in
meta-data) {real} meta-data | sed 's|<parameters>|&{parameters}|'; exit;;
promote) echo role:master >"$OCF_RESKEY_rundir/role";;
start | demote) echo role:slave >"$OCF_RESKEY_rundir/role";;
esac
exec {real} "$@"
"""
CLIENT = '#!/bin/sh\ncat "${2%/*}/role" "${2%/*}/info"\n'


class Site:
    def __init__(self, hashell, place: Path, nodes: tuple[str, str]) -> None:
        self._hashell, self._place, self.nodes = hashell, place, nodes

    def run(self, command: str, code: int = 0) -> str:
        result = self._hashell(*command.split())
        assert result.code == code, result
        return result.out

    def set_server(self, node: str, offset: int, link: str = "up") -> None:
        info = f"master_replid:a\nmaster_repl_offset:{offset}\nmaster_link_status:{link}\nloading:0\naof_enabled:0\n"
        (self._place / node).mkdir(exist_ok=True)
        write_atomically(self._place / node / "info", info)

    def set_standby(self, value: str | None) -> None:
        """Change the first node's standby as Pacemaker's tools would, without any check."""

        async def update() -> None:
            client = AttrdClient(EmbeddedCluster(self._place / "embedded").node_settings("node1"), "test")
            await client.update("standby", value, self.nodes[0], remote=self.nodes[0] == "remote1")
            await client.close()

        asyncio.run(update())

    def list_current(self) -> list[str]:
        return self.run("configure get_property current-replicas-db").split()

    def list_primaries(self) -> list[str]:
        return [node for node in self.nodes if "master" in (self._place / node / "role").read_text()]

    def list_states(self) -> list[str]:
        states = {each["node"]: each["state"] for each in json.loads(self.run("--output-as=json status"))["replicas"]}
        return [states[node] for node in self.nodes if node in states]


@pytest.fixture
def site(hashell, monkeypatch, tmp_path, request):
    first, second = nodes = getattr(request, "param", ("node1", "node2"))
    monkeypatch.delenv("CIB_file")
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "embedded"))
    names = ("rundir", "client_bin", "config")
    parameters = "".join(f'<parameter name="{name}"><content type="string"/></parameter>' for name in names)
    agent = AGENT.format(real=Path(ra.__file__).parent / "agents/ocf/Stateful", parameters=parameters)
    (tmp_path / "db.crm").write_text(CONFIGURATION.format(place=tmp_path, first=first, second=second))
    site = Site(hashell, tmp_path, nodes)
    site.set_server(first, 10)
    site.set_server(second, 10)
    try:
        site.run("-w cluster start --embedded " + ("2 --remotes 1" if "remote1" in nodes else "2"))
        (tmp_path / "embedded/resource.d/site").mkdir(parents=True)
        for path, text in (("embedded/resource.d/site/redis", agent), ("cli", CLIENT)):
            write_atomically(tmp_path / path, text, mode=0o755)
        site.run(f"-w configure load update {tmp_path / 'db.crm'}")
        wait_until(lambda: site.list_states() == ["current", "current"])
        yield site
    finally:
        hashell("cluster", "destroy", "-y")


def test_switchover_is_refused_from_a_link_failure_until_its_repair(site):
    site.set_server("node1", 11)
    site.run("-y node standby node1", ExitCode.REFUSED)
    wait_until(lambda: site.list_current() == ["node1"])
    assert site.list_states() == ["current", "behind"]
    for command in (
        "node standby node1",
        "--dry-run node standby node1",
        "--dry-run resource move db-clone node2",
        "resource move db-clone node2",
        "cluster stop node1",
    ):
        site.run(f"-y {command}", ExitCode.REFUSED)
    assert site.list_primaries() == ["node1"]

    site.set_server("node2", 11)
    wait_until(lambda: site.list_current() == ["node1", "node2"])
    site.run("-w node standby node1")
    assert site.list_primaries() == ["node2"]

    site.run("-w node online node1")
    wait_until(lambda: site.list_primaries() == ["node1"] and site.list_states() == ["current", "current"])
    site.set_server("node2", 11, "down")
    wait_until(lambda: site.list_current() == ["node1"])
    site.run("-y --accept-risk outdated-replica -w configure location away db-clone role=Promoted 200: node2")
    site.run("-y node standby node1", ExitCode.REFUSED)
    site.run("-y --accept-risk outdated-replica -w node standby node1")
    assert site.list_primaries() == []
    site.run("-y resource force-promote db node2")
    assert site.list_primaries() == ["node2"]


@pytest.mark.parametrize("site", [("node1", "node2"), ("node1", "remote1"), ("remote1", "node1")], indirect=True)
def test_demotion_keeps_a_lacking_standby_from_its_promotion(site):
    first, second = site.nodes
    site.set_server(first, 11)
    site.set_standby("on")
    wait_until(lambda: site.list_current() == [first])
    site.run("cluster wait_for_startup")
    assert site.list_primaries() == []
    assert site.list_states() == ["disconnected"]

    site.set_standby(None)
    wait_until(lambda: site.list_primaries() == [first] and site.list_states() == ["current", "behind"])
    site.run(f"-y node standby {first}", ExitCode.REFUSED)

    site.set_server(second, 11)
    wait_until(lambda: second in site.list_current())
    site.run(f"-w node standby {first}")
    assert site.list_primaries() == [second]
