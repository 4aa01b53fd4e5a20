"""The host checks for added resources, with local shells in place of the nodes."""

from __future__ import annotations

import os
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from threading import Event

import pytest
from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.client.sources import FileSource, LiveSource, Source
from hashell.health import readiness
from hashell.health.results import Check, State
from hashell.model.diagnostics import Severity
from hashell.operations.caller import Caller
from hashell.operations.commit import commit_edit, warn_of_unfit_hosts
from hashell.prediction.resulting_cib import as_if_started
from hashell.settings import NodeSettings

NODES = ("node1", "node2", "node3")
WEB = '<primitive id="web" class="ocf" provider="test" type="web"/>'
OLD = '<primitive id="old" class="ocf" provider="test" type="old"/>'


def build_cib(resources: str, constraints: str = "") -> etree._Element:
    nodes = "".join(f'<node id="{name[-1]}" uname="{name}"/>' for name in NODES)
    cib = etree.XML(
        '<cib validate-with="pacemaker-3.10" epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config/>'
        f"<nodes>{nodes}</nodes><resources>{resources}</resources><constraints>{constraints}</constraints>"
        "</configuration><status/></cib>"
    )
    return as_if_started(cib)[0]


@pytest.fixture
def logins(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Make every node a local shell of root, and return the names of those that are contacted."""
    names: list[str] = []

    def locate(cib: etree._Element, settings: NodeSettings, name: str) -> Host:
        names.append(name)
        return Host(name, settings, local=True)

    monkeypatch.setattr(readiness, "_locate", locate)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    return names


def inspect(cib: etree._Element, seconds: float = 30) -> list[tuple[str, State, str]]:
    checks = readiness.inspect_candidates(cib, NodeSettings(), {"web"}, seconds)
    return [(each.node, each.state, each.resource) for each in checks]


def test_only_the_chosen_resource_and_its_candidates_are_checked(logins: list[str]) -> None:
    cib = build_cib(WEB + OLD, '<rsc_location id="ban" rsc="web" node="node3" score="-INFINITY"/>')
    assert inspect(cib) == [("node1", State.PROBLEM, "web"), ("node2", State.PROBLEM, "web")]
    assert sorted(logins) == ["node1", "node2"]


def test_bundled_agent_needs_no_login(logins: list[str]) -> None:
    assert not inspect(build_cib('<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>'))
    assert not logins


def test_each_host_without_an_answer_gets_one_result(logins: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    cib, released = build_cib(WEB), Event()
    cib.findall("status/node_state")[2].attrib.update({"in_ccm": "false", "crmd": "offline", "join": "down"})
    cib.findall("status/node_state")[2].set("expected", "down")

    def locate(cib: etree._Element, settings: NodeSettings, name: str) -> Host:
        assert name != "node3"
        if name == "node1":
            released.wait(30)
        raise failed("no route to host", reason="host-unreachable")

    monkeypatch.setattr(readiness, "_locate", locate)
    began = time.monotonic()
    found = inspect(cib, seconds=0.2)
    released.set()
    assert found == [(name, State.UNKNOWN, "") for name in NODES]
    assert time.monotonic() - began < 10


def test_long_list_keeps_the_problems() -> None:
    checks = [Check("boot", State.NOTE, "minor")] * 20 + [Check("agents", State.PROBLEM, "grave")]
    first, *others = readiness.describe_findings(checks)
    assert (first.text(), first.severity) == ("grave", Severity.WARNING)
    assert len(others) == 10 and others[-1].text().startswith("11 more")


class Committer(Caller):
    """A caller that edits a CIB file on behalf of another target."""

    target: Source = LiveSource(NodeSettings())


@pytest.fixture
def committer(tmp_path: Path) -> Iterator[Committer]:
    (tmp_path / "cib.xml").write_bytes(etree.tostring(build_cib(OLD)))
    caller = Committer({}, FileSource(tmp_path / "cib.xml", is_scratch=True))
    with closing(caller.connection):
        yield caller


def add_web(committer: Committer) -> None:
    commit_edit(committer, lambda cib: cib.section("resources").append(etree.XML(WEB)))
    assert committer.cib().find("web") is not None


def test_commit_repeats_nothing_that_its_preview_has_shown(committer: Committer, logins: list[str]) -> None:
    warn_of_unfit_hosts(committer, build_cib(OLD), build_cib(OLD + WEB))
    add_web(committer)
    assert len(committer.messages) == len(logins) == len(NODES)


def test_only_a_commit_that_adds_a_resource_warns(committer: Committer, logins: list[str]) -> None:
    commit_edit(committer, lambda cib: cib.find("old").set("description", "changed"))
    assert not logins
    add_web(committer)
    assert [each.severity for each in committer.messages] == [Severity.WARNING] * len(NODES)


@pytest.mark.parametrize("case", ["file", "embedded", "server", "user"])
def test_commit_is_silent_where_hosts_cannot_be_inspected(
    committer: Committer, logins: list[str], monkeypatch: pytest.MonkeyPatch, case: str
) -> None:
    targets = {"file": committer.connection.place(), "embedded": LiveSource(NodeSettings(embedded=True))}
    committer.target = targets.get(case, committer.target)
    committer.connection.is_local = case == "server"
    monkeypatch.setattr(os, "geteuid", lambda: 1000 if case == "user" else 0)
    add_web(committer)
    assert not logins and not committer.messages
