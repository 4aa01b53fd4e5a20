"""What the check of a configuration learns from an agent's metadata."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest
from lxml import etree

from hashell.authoring.cluster_agents import ClusterAgents, build_agent_info
from hashell.client.cluster import Cluster
from hashell.client.connection import Connection
from hashell.client.diagnostics import CommandFailed
from hashell.client.host import Host
from hashell.grammar.editable_cib import Cib
from hashell.model.agent_metadata import parse_metadata
from hashell.model.diagnostics import HashellError
from hashell.operations.actions import require_known
from hashell.settings import NodeSettings
from tests.support.hashellcommand import Hashell

FENCE = """<resource-agent name="fence_x"><parameters>
<parameter name="login" required="1" deprecated="1"><content type="string"/></parameter>
<parameter name="username" required="1" obsoletes="login"><content type="string"/></parameter>
<parameter name="plug" required="1"><content type="string" default="1"/></parameter>
</parameters><actions/></resource-agent>"""


def test_a_parameter_and_its_former_name_are_required_once() -> None:
    known = build_agent_info(parse_metadata(FENCE, "stonith:fence_x")).parameters
    assert {name: (p.required, p.former) for name, p in known.items()} == {
        "login": (False, ""),
        "username": (True, "login"),
        "plug": (True, ""),
    }


@pytest.mark.parametrize(
    ("content", "shown"),
    [
        ('<content type="string"/>', ""),
        ('<content type="string" default=""/>', ""),
        ('<content type="string" default="/etc/x"/>', "/etc/x"),
    ],
)
def test_what_is_required_is_required_whatever_its_default(content: str, shown: str) -> None:
    text = (
        f'<resource-agent name="x"><parameters><parameter name="directory" required="1">{content}'
        '<shortdesc lang="en">mount point</shortdesc></parameter></parameters><actions/></resource-agent>'
    )
    known = build_agent_info(parse_metadata(text, "ocf:x:x")).parameters["directory"]
    assert (known.required, known.default, known.short) == (True, shown, "mount point")


def test_the_catalogue_asks_for_what_is_required(hashell: Hashell) -> None:
    refused = hashell("configure", "primitive", "x", "Xen")
    assert refused.code != 0 and 'required parameter "xmfile"' in refused.err
    assert hashell("--accept-risk=unfenced-data", "configure", "primitive", "x", "Xen", "params", "xmfile=/x").code == 0


@pytest.mark.parametrize(
    ("answers", "found"), [({"a": 1, "b": 1}, []), ({"a": 1, "b": None}, None), ({"a": 0, "b": None}, ["a"])]
)
def test_who_does_not_answer_may_have_the_agent(
    answers: dict[str, int | None], found: list[str] | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run(host: Host, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        code = answers[host.name]
        if code is None:
            raise HashellError(CommandFailed(message="no answer"))
        return subprocess.CompletedProcess(command, code, b"", b"")

    monkeypatch.setattr(Host, "run", run)
    monkeypatch.setattr(
        "hashell.authoring.node_agents.all_hosts", lambda _: [Host(name, NodeSettings()) for name in answers]
    )
    connection = Connection(dict)
    connection.opened = cast(Cluster, SimpleNamespace(live=True, settings=NodeSettings()))
    assert ClusterAgents(connection).holders("ocf", "heartbeat", "Other") == found


def test_a_remote_node_has_a_state_and_no_entry() -> None:
    cib = etree.fromstring(
        '<cib><configuration><nodes><node id="1" uname="n1"/></nodes><resources><primitive id="r"/></resources>'
        '</configuration><status><node_state id="far" uname="far" remote_node="true"/></status></cib>'
    )
    require_known(Cib(cib), ["r", "far"])
    with pytest.raises(HashellError, match="node gone does not exist"):
        require_known(Cib(cib), ["r", "gone"])


def test_an_agent_that_was_corrected_is_known_anew(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    own = tmp_path / "ocf" / "resource.d" / "site" / "db"
    own.parent.mkdir(parents=True)
    own.write_text("#!/bin/sh\n")
    own.chmod(0o755)
    connection = Connection(dict)
    connection.opened = cast(
        Cluster, SimpleNamespace(live=False, settings=NodeSettings(ocf_root=tmp_path / "ocf", agent_dir=tmp_path))
    )
    now = [0.0]
    monkeypatch.setattr("hashell.authoring.cluster_agents.time.monotonic", lambda: now[0])
    agents = ClusterAgents(connection)
    faulty = agents.info("ocf", "site", "db")
    assert faulty is not None and "it is empty" in faulty.fault
    own.write_text(f"#!/bin/sh\ncat <<'END'\n{FENCE}\nEND\n")
    os.utime(own, ns=(0, 0))
    now[0] = 2.0
    mended = agents.info("ocf", "site", "db")
    assert mended is not None and not mended.fault and "username" in mended.parameters


def test_an_agent_that_a_node_got_meanwhile_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    has = [1]

    def run(host: Host, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        return subprocess.CompletedProcess(command, has[0], FENCE.encode(), b"")

    monkeypatch.setattr(Host, "run", run)
    monkeypatch.setattr("hashell.authoring.node_agents.all_hosts", lambda _: [Host("far", NodeSettings())])
    now = [0.0]
    monkeypatch.setattr("hashell.authoring.cluster_agents.time.monotonic", lambda: now[0])
    connection = Connection(dict)
    connection.opened = cast(Cluster, SimpleNamespace(live=True, settings=NodeSettings()))
    agents = ClusterAgents(connection)
    assert agents.info("ocf", "site", "nosuch") is None
    has[0] = 0
    assert agents.info("ocf", "site", "nosuch") is None, "the nodes are not asked at each key"
    now[0] = 61.0
    found = agents.info("ocf", "site", "nosuch")
    assert found is not None and found.recorded and agents.holders("ocf", "site", "nosuch") == ["far"]


def test_a_local_connection_runs_no_command_on_any_host(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Host, "run", lambda *arguments: pytest.fail(f"ran {arguments}"))
    monkeypatch.setattr("hashell.authoring.node_agents.all_hosts", lambda _: [Host("far", NodeSettings())])
    connection = Connection(dict, is_local=True)
    connection.opened = cast(Cluster, SimpleNamespace(live=True, settings=NodeSettings()))
    agents = ClusterAgents(connection)
    assert {agents.holders("ocf", "site", "x"), agents.has_file("/etc"), agents.has_network("192.0.2.1")} == {None}
