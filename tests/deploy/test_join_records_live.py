"""Replacing or removing the last survivor does not get the outdated replica promoted until the user accepts that."""

from __future__ import annotations

import asyncio
import re
import shlex
import shutil
import subprocess
from dataclasses import dataclass
from typing import Any

import pytest

from hashell.client.host import Host
from hashell.deploy import cluster_join, node_removal
from hashell.deploy.join_records import plan_unlisting
from hashell.deploy.secrets.provisioning import fetch_cib
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.embedded import plan as embedded_plan
from hashell.stack.embedded.cluster import EmbeddedCluster
from tests.operations.database import load_database, run  # noqa: F401
from tests.support.patience import wait_until


@dataclass(frozen=True)
class Contact(Host):
    """An embedded node, on which `hashell` is the shell under test."""

    hashell: Any = None

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        if "cibadmin" in command:
            return super().run(command.partition("|| ")[2])
        if not (own := re.search(r"(?:^|then )hashell ([^;]*)", command)):
            return super().run(command, data)
        result = self.hashell("-N", self.name, *shlex.split(own[1]))
        return subprocess.CompletedProcess(command, result.code, result.out.encode(), result.err.encode())


def start(run, tmp_path, monkeypatch, count: int, *, has_voter: bool) -> EmbeddedCluster:  # noqa: F811
    generate, role = embedded_plan.corosync_conf, "\nonly_ring: yes" * has_voter
    monkeypatch.setattr(
        embedded_plan, "corosync_conf", lambda *given: generate(*given).replace("name: node3", f"name: node3{role}")
    )
    cluster = EmbeddedCluster(tmp_path / "embedded", count)
    asyncio.run(cluster.start())
    run("cluster wait_for_startup 90")
    if count == 3 and not has_voter:
        run("-w node standby node3")
    load_database(run, tmp_path)
    return cluster


def reinstall_node1(cluster: EmbeddedCluster) -> None:
    asyncio.run(cluster.kill_node("node1"))
    shutil.rmtree(cluster.node_settings("node1").cib_dir)


def replace_node1(cluster: EmbeddedCluster, contact: Contact) -> list[Diagnostic]:
    """Run the steps of `cluster replace` that concern the data, start the node, and return the messages."""
    target = cluster_join.JoinTarget(contact, CorosyncText(contact.conf()), [], None)
    cluster_join.inspect_records(target)
    told: list[Diagnostic] = []
    for step in plan_unlisting(contact, fetch_cib(contact), "node1"):
        step.do(told.append)
    asyncio.run(cluster.start_node("node1"))
    return told


@pytest.mark.parametrize(("count", "has_voter"), [(3, True), (2, False), (3, False)])
def test_an_outdated_node_gains_no_quorum_from_a_replacement(run, hashell, tmp_path, monkeypatch, count, has_voter):  # noqa: F811
    cluster, has_third_node = start(run, tmp_path, monkeypatch, count, has_voter=has_voter), count > 2 and not has_voter
    asyncio.run(cluster.kill_node("node2"))
    wait_until(lambda: "current-replicas-db=node1\n" in run("configure show"), timeout=60)
    run("-w configure property cluster-delay=61s")
    reinstall_node1(cluster)
    if has_third_node:
        asyncio.run(cluster.kill_node("node3"))
    asyncio.run(cluster.start_node("node2"))
    contact = Contact("node2", cluster.node_settings("node2"), local=True, hashell=hashell)
    wait_until(lambda: 'dc-uuid="2"' in hashell("configure", "show", "xml").out, timeout=60)

    with pytest.raises(HashellError) as removal:
        node_removal.plan(None, [lost := Host("node1", NodeSettings())], [contact], absent=[lost])
    with pytest.raises(HashellError) as replacement:
        replace_node1(cluster, contact)
    assert {each.value.diagnostics[0].stable_reason() for each in (removal, replacement)} == {"no-quorum"}
    assert 'current-replicas-db="node1 node2"' in run("configure show")

    (unblock,) = re.findall("`([^`]+)`", replacement.value.diagnostics[0].remedy())
    run(f"-y {unblock}")
    wait_until(lambda: "Promoted" in hashell("resource", "locate", "db-clone").out, timeout=60)
    replace_node1(cluster, contact)
    wait_until(lambda: 'current-replicas-db="node1 node2"' in hashell("configure", "show").out, timeout=60)


def test_replacing_the_only_listed_node_needs_a_forced_promotion(run, hashell, tmp_path, monkeypatch):  # noqa: F811
    cluster = start(run, tmp_path, monkeypatch, 2, has_voter=False)
    run("-w node standby node2")
    run("-y -w cluster stop node1")
    shutil.rmtree(cluster.node_settings("node1").cib_dir)
    run("-w node online node2")
    (warning,) = replace_node1(cluster, Contact("node2", cluster.node_settings("node2"), local=True, hashell=hashell))
    wait_until(lambda: "node1" in hashell("resource", "locate", "db-clone").out, timeout=60)
    run("cluster wait_for_startup 90")
    assert "Promoted" not in run("resource locate db-clone")
    assert "node1" not in run("-y -w " + warning.remedy().split("`")[1].replace("NODE", "node2"))  # it has no data
    assert "Promoted" in run("resource locate db-clone")
