"""The messages and Pacemaker exit codes for changes that the CIB manager refuses."""

from __future__ import annotations

import os
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hashell.client import live_cluster as client_live_cluster
from hashell.client.cluster import Cluster
from hashell.client.factory import open_cluster
from hashell.client.sources import LiveSource
from hashell.model.cib.document import Rc
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.pacemaker.unix_accounts import user_name
from tests.client.manager import Manager
from tests.status.clusters import cluster


@pytest.fixture
async def manager() -> AsyncIterator[Manager]:
    manager = Manager()
    await manager.server.start()
    yield manager
    await manager.server.close()


async def _change(cluster: Cluster) -> None:
    old = await cluster.cib()
    new = await cluster.cib()
    new.find(".//primitive").set("description", "changed")
    await cluster.commit(old, new)


async def _ticket(cluster: Cluster) -> None:
    await cluster.set_ticket("paris", {"granted": "true"})


@pytest.mark.parametrize("change", [_change, _ticket])
async def test_acl_refusal_is_reported_as_such(manager, change) -> None:
    cluster = await open_cluster(LiveSource(manager.settings))
    with pytest.raises(HashellError, match=r"ACLs.*nothing was changed") as refused:
        await change(cluster)
    assert refused.value.exit_code == ExitCode.INSUFFICIENT_PRIV
    manager.rc = int(Rc.NO_QUORUM)
    with pytest.raises(HashellError) as refused:
        await change(cluster)
    assert refused.value.exit_code == ExitCode.ERROR and "ACL" not in str(refused.value)
    await cluster.close()


async def _two_changes(cluster: Cluster) -> None:
    old = await cluster.cib()
    new = await cluster.cib()
    db = new.find(".//primitive[@id='db']")
    db.set("description", "changed")
    db.remove(db.find("operations"))
    await cluster.commit(old, new)


async def test_refused_patch_falls_back_to_per_object_requests(manager) -> None:
    """A user who may write only one object cannot apply a whole patch, because it writes the root."""
    manager.permitted = {"cib_modify": 0}
    cluster = await open_cluster(LiveSource(manager.settings))
    await _change(cluster)
    assert manager.asked == ["cib_apply_diff", "cib_modify"]
    await cluster.close()


@pytest.mark.parametrize(
    ("release", "last"), [("3.20.0", ["cib_commit_transact"]), ("3.16.1", ["cib_delete", "cib_modify"])]
)
async def test_several_requests_are_dry_run_before_any_is_executed(manager, release, last) -> None:
    manager.permitted = {"cib_modify": 0, "cib_delete": 0, "cib_commit_transact": 0}
    manager.cib.set("crm_feature_set", release)
    cluster = await open_cluster(LiveSource(manager.settings))
    await _two_changes(cluster)
    assert manager.asked == ["cib_apply_diff", "cib_delete?", "cib_modify?", *last]
    del manager.permitted["cib_modify"]
    manager.asked.clear()
    with pytest.raises(HashellError, match="nothing was changed"):
        await _two_changes(cluster)
    assert manager.asked == ["cib_apply_diff", "cib_delete?", "cib_modify?"]
    await cluster.close()


async def test_user_with_a_filtered_cib_uses_per_object_requests_at_once(manager) -> None:
    for name in ("epoch", "admin_epoch", "num_updates", "crm_feature_set"):
        del manager.cib.attrib[name]
    manager.permitted = {"cib_modify": 0}
    cluster = await open_cluster(LiveSource(manager.settings))
    await _change(cluster)
    assert manager.asked == ["cib_modify"]
    await cluster.close()


@pytest.mark.parametrize("verb", ["cleanup", "refresh"])
async def test_a_cleanup_that_would_be_refused_clears_no_failure(manager, verb, monkeypatch) -> None:
    """The CIB manager is asked first. No attribute manager runs here, so asking it would fail the test."""
    # The client trusts only servers of root and of its own user, so only root can pose as another user.
    uid = os.geteuid() or 54321
    monkeypatch.setattr(client_live_cluster.os, "geteuid", lambda: uid)
    manager.cib = cluster(db_failed=True)
    live_cluster = await open_cluster(LiveSource(manager.settings))
    with pytest.raises(
        HashellError, match=f"clearing the history of db on .*ACLs.*for user {user_name(uid)}"
    ) as refused:
        await getattr(live_cluster, verb)("db")
    assert refused.value.exit_code == ExitCode.INSUFFICIENT_PRIV and manager.asked == ["cib_delete?"]
    await live_cluster.close()


@pytest.mark.parametrize(("voter", "heard"), [("node9", "is a voter"), ("node1", "no cluster is running")])
async def test_voter_refers_the_user_to_a_full_node(
    voter: str, heard: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes = "".join(
        f"node {{\nname: {name}\nnodeid: {id}\nring0_addr: 192.0.2.{id}\n{'only_ring: yes' * (name == voter)}\n}}\n"
        for id, name in ((1, "node1"), (9, "node9"))
    )
    (tmp_path / "corosync.conf").write_text(f"totem {{\nversion: 2\n}}\nnodelist {{\n{nodes}}}\n")
    monkeypatch.setattr("hashell.client.voters.local_hostname", lambda: "node9")
    settings = NodeSettings(ipc_prefix="nobody-", corosync_conf=tmp_path / "corosync.conf")
    with pytest.raises(HashellError) as refused:
        await (await open_cluster(LiveSource(settings))).cib()
    (problem,) = refused.value.diagnostics
    assert heard in problem.text() and ("ssh -t node1" in problem.remedy()) == (voter == "node9")


async def test_stopped_embedded_cluster_gets_advice_to_start_rather_than_init(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path))
    settings = NodeSettings(name="node1", ipc_prefix="nobody-", corosync_conf=tmp_path / "corosync.conf")
    heard = []
    for nodes in range(2):
        if nodes:
            (tmp_path / "settings.json").write_text(settings.to_json())
        with pytest.raises(HashellError) as refused:
            await open_cluster(LiveSource(settings))
        heard.append(refused.value.diagnostics[0].remedy())
    assert "cluster init" in heard[0]
    assert heard[1].endswith("cluster start") and "init" not in heard[1]


async def test_confirmation_of_a_node_that_looks_online_waits_while_the_ring_is_stalled(manager, monkeypatch) -> None:
    stalled = [True] * 3

    async def is_ring_stalled(_settings, _seconds) -> bool:
        return bool(stalled) and stalled.pop()

    async def read_state() -> str:
        return "online"

    monkeypatch.setattr("hashell.stack.wire.corosync.ipc_clients.is_ring_stalled", is_ring_stalled)
    monkeypatch.setattr(client_live_cluster, "_NOTICED_SECONDS", 0.0)
    monkeypatch.setattr(client_live_cluster, "_LOOK_SECONDS", 0.001)
    cluster = await open_cluster(LiveSource(manager.settings))
    with pytest.raises(HashellError):
        await cluster.confirm_fenced("node2", read_state)
    assert not stalled and cluster.change_count == 0
    await cluster.close()
