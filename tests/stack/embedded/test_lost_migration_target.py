"""The target of a hanging live migration loses its power, on real daemons."""

import shutil
from pathlib import Path

import pytest
from lxml import etree

from hashell.stack.embedded.plan import own_agents
from tests.stack.embedded.website import Stage
from tests.support.patience import DEADLINE, until

AGENT = Path(__file__).parents[1] / "lrmd" / "agents" / "migrating"
# Only node2 can be fenced, so a stall of the host cannot reverse the roles.
CONFIGURATION = f"""
property stonith-enabled=true
op_defaults timeout={DEADLINE:.0f}s
primitive fence stonith:fence_embedded params pcmk_host_list=node2 pcmk_host_check=static-list
primitive guest ocf:test:migrating meta allow-migrate=true op migrate_to timeout=3600s
primitive data ocf:test:migrating
location guest-home guest 100: node1
location data-home data 100: node2
"""
MOVE = '<rsc_location id="move" rsc="guest" node="node2" score="INFINITY"/>'


@pytest.fixture
def stage(hashell, cib_file, tmp_path, monkeypatch):
    """Two stopped nodes that have the configuration on disk."""
    stage = Stage(tmp_path / "cluster", 0)
    provider = own_agents(tmp_path / "cluster") / "test"
    provider.mkdir(parents=True)
    shutil.copy(AGENT, provider)
    for words, text in (("delete node3", ""), ("load update -", CONFIGURATION)):
        result = hashell("-F", "configure", *words.split(), stdin=text)
        assert result.code == 0, result.err
    for name in stage.nodes.names:
        directory = stage.nodes.node_settings(name).cib_dir
        directory.mkdir(parents=True)
        shutil.copy(cib_file, directory / "cib.xml")
    monkeypatch.delenv("CIB_file")
    monkeypatch.delenv("HA_VARRUN")
    return stage


async def test_the_target_is_fenced_and_the_migration_is_aborted(stage):
    source, target = (stage.nodes.node_settings(name).agent_dir for name in stage.nodes.names)
    guest, job = source / "guest.state", source / "migration"
    try:
        for name in stage.nodes.names:  # the older node, which is the source, becomes the DC
            await stage.nodes.start_node(name)
        await until(lambda: guest.exists() and (target / "data.state").exists(), "the resources on their nodes")
        async with stage.cluster("node1") as cluster:
            await cluster.change(lambda cib: cib.root.find(".//constraints").append(etree.fromstring(MOVE)))
        await until(job.exists, "the migration")
        began = job.stat().st_mtime
        await stage.nodes.kill_node("node2")
        await until((source / "data.state").exists, "the recovery of the target's resource")
        await until(lambda: not job.exists(), "the abort of the migration")
        await until(lambda: guest.exists() and guest.stat().st_mtime > began, "the restart of the guest")
        async with stage.cluster("node1") as cluster:
            assert {(event.target, event.state) for event in await cluster.fencing_history()} == {("node2", "success")}
    finally:
        for name in stage.nodes.names:
            await stage.nodes.kill_node(name)
