"""A join, a removal and a wizard with prepare=yes are refused for a risk before they change the cluster."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import Mock

import pytest

from hashell.client.host import Host, all_hosts
from hashell.deploy import cluster_join, node_removal
from hashell.deploy.setup_options import Options as SetupOptions
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.shell.commands.cluster import preparation
from hashell.shell.commands.cluster.session_cluster import SessionCluster
from hashell.shell.session import Options, Session
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from tests.server.harness import Site, served_cluster
from tests.support.hashellcommand import Hashell


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Provide three nodes with watchdog fencing, which `two_node` would make unsafe."""
    with served_cluster(tmp_path_factory.mktemp("site"), 3, "property stonith-watchdog-timeout=60s") as running:
        yield running


@pytest.fixture
def hosts(site: Site, hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> list[Host]:
    monkeypatch.delenv("CIB_file")
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(site.cluster.base))
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    return all_hosts(os.environ)


def test_wizard_prepares_no_host_until_the_risk_is_accepted(
    hashell: Hashell, hosts: list[Host], monkeypatch: pytest.MonkeyPatch
) -> None:
    text = "primitive one stonith:fence_embedded params plug=node1"
    job = Mock(text=text, command=[], is_configured=False, finished=[])
    monkeypatch.setattr(preparation, "_check", lambda *_: job)
    monkeypatch.setattr(preparation, "run_stages", stages := Mock(side_effect=HashellError()))
    words = ("-F", "-y", "script", "run", "nginx", "prepare=yes", "ip=192.0.2.1")
    refused = hashell(*words)
    assert refused.code == ExitCode.REFUSED and "no-host-list" in refused.err and not stages.called
    hashell("--accept-risk=no-host-list", *words)
    assert stages.called


def test_removal_that_makes_the_watchdog_unsafe_is_refused_while_it_is_planned(hosts: list[Host]) -> None:
    def plan(*accepted: Hazard) -> list[str]:
        session = Session(Options(force=True, accepted=frozenset(accepted)))
        try:
            return node_removal.plan(SessionCluster(session), hosts[2:], hosts[:2]).lines()
        finally:
            session.close()

    before = [host.conf() for host in hosts]
    with pytest.raises(HashellError, match="unsafe-timing"):
        plan()
    assert [host.conf() for host in hosts] == before
    assert plan(Hazard.UNSAFE_TIMING)


def test_join_that_makes_the_watchdog_unsafe_is_not_reloaded(hashell: Hashell, hosts: list[Host]) -> None:
    before = hosts[0].conf()
    text = CorosyncEditor(before)
    text.set("quorum.two_node", "1")  # as the join of a second node does
    joining = Mock(contact=hosts[0], others=hosts, text=CorosyncText(before), sets_wait_for_all=lambda: False)
    with pytest.raises(HashellError, match="unsafe-timing"):
        cluster_join._update_peers(joining, str(text), SetupOptions(force=True))
    assert hashell("-F", "corosync", "reload").code == ExitCode.REFUSED  # the setting is not in effect yet
    cluster_join._update_peers(joining, str(text), SetupOptions(force=True, accepts_timing=True))
    assert hashell("-F", "corosync", "reload").code == 0
