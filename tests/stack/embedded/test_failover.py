"""A web site fails over between real daemons. This is the only whole cluster of the fast tier.

A stalled host can make either node seem lost at any time. Only node1 can be fenced, so a stall can bring the failover
forward, but cannot change its result.
"""

import shutil

import pytest

from tests.stack.embedded.website import ADDRESS, Stage, find_free_port, is_served
from tests.support.patience import DEADLINE, until

CONFIGURATION = """
property stonith-enabled=true
op_defaults timeout={timeout:.0f}s
primitive fence stonith:fence_embedded params pcmk_host_list=node1 pcmk_host_check=static-list
primitive ip ocf:heartbeat:IPaddr2 params ip={address} cidr_netmask=32
primitive site ocf:hashell:webserver params server=python listenaddress={address} port={port}
group web ip site
location home web 100: node1
"""


@pytest.fixture
def stage(hashell, cib_file, tmp_path, monkeypatch):
    """Two stopped nodes that have the configuration on disk, so that it applies from their first second."""
    stage = Stage(tmp_path / "cluster", find_free_port())
    configuration = CONFIGURATION.format(address=ADDRESS, port=stage.port, timeout=DEADLINE)
    for words, text in (("delete node3", ""), ("load update -", configuration)):
        result = hashell("-F", "configure", *words.split(), stdin=text)
        assert result.code == 0, result.err
    for name in stage.nodes.names:
        directory = stage.nodes.node_settings(name).cib_dir
        directory.mkdir(parents=True)
        shutil.copy(cib_file, directory / "cib.xml")
    monkeypatch.delenv("CIB_file")
    monkeypatch.delenv("HA_VARRUN")
    monkeypatch.setenv("HASHELL_ADDRESS_DIR", str(tmp_path / "addresses"))
    return stage


def is_serving(stage, node):
    return stage.web_server(node) and is_served(stage.url)


async def test_the_survivor_fences_the_lost_node_and_serves_the_site(stage):
    try:
        await stage.nodes.start()
        await until(lambda: is_serving(stage, "node1") or not stage.nodes.node_running("node1"), "the site on node1")
        await stage.nodes.kill_node("node1")
        await until(lambda: is_serving(stage, "node2"), "the site on the survivor")
        async with stage.cluster("node2") as cluster:
            assert ("node1", "success") in [(event.target, event.state) for event in await cluster.fencing_history()]
    finally:
        for name in stage.nodes.names:
            await stage.nodes.kill_node(name)
