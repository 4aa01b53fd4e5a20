"""In an unprivileged cluster, a resource with a custom agent leaves a node that loses connectivity."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
from pathlib import Path

import pytest

from hashell.client.factory import open_cluster
from hashell.client.sources import LiveSource
from hashell.stack.embedded import EmbeddedCluster
from hashell.stack.embedded.plan import own_agents
from hashell.status.dashboard.board_builder import read_board
from tests.support.patience import until

#: Answers unless the node is cut off.
PING = '#!/bin/sh\n[ ! -e "{base}/cut-$HASHELL_NODE_NAME" ]\n'
OWN = """#!/bin/sh
: ${OCF_FUNCTIONS_DIR=${OCF_ROOT}/lib/heartbeat}
. ${OCF_FUNCTIONS_DIR}/ocf-shellfuncs
state=$HA_RSCTMP/thing-$OCF_RESOURCE_INSTANCE
case $1 in
meta-data) echo '<resource-agent name="thing"><parameters><parameter name="colour" required="1"><content type="string"/>
</parameter></parameters><actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/>
<action name="monitor" timeout="20s" interval="10s"/></actions></resource-agent>' ;;
start) : > "$state" ;;
stop) rm -f "$state" ;;
monitor) [ -e "$state" ] || exit $OCF_NOT_RUNNING ;;
*) exit $OCF_ERR_UNIMPLEMENTED ;;
esac
"""
TIMES = "op start timeout=120s op stop timeout=120s op monitor interval=2s timeout=120s"
CONFIG = f"""property stonith-enabled=false
primitive net ocf:pacemaker:ping params host_list=gateway dampen=0 use_fping=0 {TIMES}
clone everywhere net
primitive page ocf:pacemaker:ClusterMon params update=1000 htmlfile={{page}} {TIMES}
primitive mine ocf:my:thing params colour=red {TIMES}
location first mine 10: node1
location connected mine rule -inf: pingd lt 1 or not_defined pingd
"""


def _crm(base: Path, *words: str, text: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "hashell.cli", *words],
        input=text,
        text=True,
        capture_output=True,
        timeout=300,
        env={**os.environ, "HASHELL_EMBEDDED_DIR": str(base)},
    )


@pytest.mark.timeout(900)
async def test_a_resource_leaves_a_node_without_network(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    programs, base = tmp_path / "bin", tmp_path / "cluster"
    for path, text in ((programs / "ping", PING.format(base=tmp_path)), (own_agents(base) / "my" / "thing", OWN)):
        path.parent.mkdir(parents=True)
        path.write_text(text)
        path.chmod(0o755)
    monkeypatch.setenv("PATH", f"{programs}:{os.environ['PATH']}")
    nodes, page = EmbeddedCluster(base, 2), tmp_path / "status.html"

    async def place() -> list[str]:
        cluster = await open_cluster(LiveSource(nodes.node_settings("node1")))
        try:
            return next((list(r.nodes) for r in (await read_board(cluster)).resources if r.id == "mine"), [])
        finally:
            await cluster.close()

    async def runs_on(node: str) -> bool:
        return await place() == [node]

    async def written() -> bool:
        return page.exists() and "ocf:my:thing" in page.read_text()

    try:
        await nodes.start()
        await asyncio.to_thread(_crm, base, "cluster", "wait_for_startup")
        listed = await asyncio.to_thread(_crm, base, "ra", "list", "ocf", "my")
        assert listed.stdout.split() == ["thing"], listed.stderr
        offered = await asyncio.to_thread(_crm, base, "_complete", "hashell configure primitive x ocf:my:")
        assert offered.stdout.split("\t")[0] == "ocf:my:thing"
        refused = await asyncio.to_thread(_crm, base, "configure", "primitive", "x", "ocf:my:thing")
        assert 'required parameter "colour"' in refused.stderr
        loaded = await asyncio.to_thread(_crm, base, "configure", "load", "update", "-", text=CONFIG.format(page=page))
        assert loaded.returncode == 0, loaded.stderr
        await until(lambda: runs_on("node1"), "the resource is on node1", interval=0.2)
        await until(written, "the page shows it", interval=0.2)
        (tmp_path / "cut-node1").touch()
        await until(lambda: runs_on("node2"), "it has gone to node2", interval=0.2)
    finally:
        for name in nodes.names:
            await nodes.kill_node(name)
