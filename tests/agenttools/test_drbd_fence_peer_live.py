"""DRBD's handlers on an embedded two-node cluster, with a stand-in for DRBD's state."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import patch

import pytest
from lxml import etree

from hashell.agenttools import drbd_fence_peer
from hashell.agenttools.drbd_fence_peer import PEER_BANNED, PEER_DOWN, Handler
from hashell.agenttools.drbd_state import Replica
from hashell.agenttools.errors import ToolError
from hashell.cli import main
from hashell.client.sources import find_source
from hashell.lightclass import replace
from hashell.model.faults import FaultId
from hashell.ra.bundled_agents import TOOLS
from hashell.status.daemon_queries import read_faults
from tests.support.patience import wait_until

CONSTRAINT = "drbd-fence-by-handler-r0-copies"
PRIMARY = Replica(is_primary=True, is_current=True, is_connected=False, is_in_sync=False)
SECONDARY = Replica(is_primary=False, is_current=True, is_connected=False, is_in_sync=False)
RESTARTED = Replica(is_primary=False, is_current=False, is_connected=False, is_in_sync=False)
IN_SYNC = Replica(is_primary=True, is_current=True, is_connected=True, is_in_sync=True)
RESYNCHRONIZING = Replica(is_primary=True, is_current=True, is_connected=True, is_in_sync=False)
CONFIGURATION = """
node node1 attributes drbd-host=one
primitive disk ocf:linbit:drbd params drbd_resource=r0
clone copies disk meta promotable=true target-role=Stopped
location nowhere copies resource-discovery=never rule -inf: defined #uname
"""


@pytest.fixture(scope="module", autouse=True)
def cluster(tmp_path_factory):
    home = tmp_path_factory.mktemp("drbd")
    (home / "drbd.crm").write_text(CONFIGURATION)
    with patch.dict(os.environ, HOME=str(home), HASHELL_EMBEDDED_DIR=str(home / "embedded")):
        try:
            shell("-w cluster start --embedded 2")
            shell(f"-F configure load update {home}/drbd.crm")
            yield home
        finally:
            main(["cluster", "destroy", "-y"])


@pytest.fixture(autouse=True)
def remove_constraint(monkeypatch):
    monkeypatch.setattr(drbd_fence_peer, "_PROMOTION_SECONDS", 0)
    yield
    run_tool("cibadmin", "--force", "-D", "-X", f'<rsc_location id="{CONSTRAINT}"/>')


def shell(line):
    assert main(line.split()) == 0


def run_tool(tool, *words, **environment):
    environment |= {"HASHELL_SETTINGS": find_source(node="node1").settings.to_json(), "HASHELL_PYTHON": sys.executable}
    return subprocess.run([TOOLS / tool, *words], env=os.environ | environment, capture_output=True, text=True)


def call(method, node, state):
    """Run a method of a new handler. `state` is DRBD's state, or a function that returns it."""

    async def run():
        handler = Handler(find_source(node=node).settings, "r0", state if callable(state) else lambda: state)
        try:
            return await method(handler)
        finally:
            await handler.close()

    return asyncio.run(run())


def read_owner():
    cib = etree.XML(run_tool("cibadmin", "-Q").stdout)
    return cib.xpath("string(//rsc_location[@id=$id]//expression/@value)", id=CONSTRAINT)


def list_waits():
    faults = asyncio.run(read_faults(find_source(node="node1")))
    return [(fault.node, fault.subject) for fault in faults if fault.id == FaultId.DRBD_PEER]


def test_live_peer_is_banned_and_cannot_ban_the_primary(cluster):
    assert call(Handler.fence, "node1", PRIMARY) == PEER_BANNED
    assert [CONSTRAINT in path.read_text() for path in cluster.glob("embedded/**/cib.xml")] == [True, True]
    with pytest.raises(ToolError):
        call(Handler.fence, "node2", SECONDARY)
    assert read_owner() == "node1"


def test_one_of_two_racing_nodes_succeeds():
    with ThreadPoolExecutor() as pool:
        calls = {node: pool.submit(call, Handler.fence, node, SECONDARY) for node in ("node1", "node2")}
    assert [node for node, each in calls.items() if not each.exception()] == [read_owner()]


def test_disk_that_has_not_met_its_peer_since_it_started_is_not_promoted():
    with pytest.raises(ToolError):
        call(Handler.fence, "node1", RESTARTED)
    assert not read_owner()


def test_loss_of_a_diskless_peer_bans_no_replica():
    assert call(Handler.fence, "node1", replace(PRIMARY, has_all_replicas=True)) == PEER_BANNED
    with pytest.raises(ToolError):
        call(Handler.fence, "node1", replace(RESTARTED, has_all_replicas=True))
    assert not read_owner()


def test_disk_that_may_be_stale_is_promoted_while_all_nodes_answer():
    assert call(Handler.fence, "node1", replace(SECONDARY, may_be_stale=True)) == PEER_BANNED


def test_only_the_owner_lifts_the_ban_and_only_when_the_replicas_are_in_sync():
    call(Handler.fence, "node1", PRIMARY)
    call(Handler.unfence, "node2", IN_SYNC)
    call(Handler.unfence, "node1", RESYNCHRONIZING)
    assert read_owner() == "node1"
    call(Handler.unfence, "node1", IN_SYNC)
    wait_until(lambda: not read_owner(), "the constraint to be removed")


def test_late_unfence_leaves_the_ban_of_a_newer_disconnection():
    def disconnect_after_reading():
        with ThreadPoolExecutor() as pool:
            assert pool.submit(call, Handler.fence, "node1", PRIMARY).result() == PEER_BANNED
        return IN_SYNC

    call(Handler.fence, "node1", PRIMARY)
    call(Handler.unfence, "node1", disconnect_after_reading)
    shell("node attribute node1 set later change")  # This commit is ordered after the removal.
    assert read_owner() == "node1"


def test_constraint_of_drbd_utils_is_respected_and_taken_over():
    constraint = f"{CONSTRAINT} copies rule role=Promoted -inf: drbd-host ne one"
    shell(f"--accept-risk=outdated-replica configure location {constraint}")
    with pytest.raises(ToolError):
        call(Handler.fence, "node2", SECONDARY)
    assert call(Handler.fence, "node1", PRIMARY) == PEER_BANNED
    assert read_owner() == "node1"


@pytest.mark.parametrize("environment", [{}, {"DRBD_RESOURCE": "r0"}, {"DRBD_RESOURCE": "r0", "CIB_file": "/none"}])
def test_error_never_exits_with_a_code_that_resumes_writes(environment):
    result = run_tool("drbd_fence_peer", **environment)
    assert result.returncode in (1, 64) and "Traceback" not in result.stderr


def test_primary_waits_until_a_lost_peer_is_confirmed_down():
    shell("-w -F resource stop fencing")
    shell("-y cluster kill node2")
    with pytest.raises(ToolError):
        call(Handler.fence, "node1", SECONDARY)
    states = [PRIMARY]
    with ThreadPoolExecutor() as pool:
        try:
            reconnected = pool.submit(call, Handler.fence, "node1", lambda: states[-1])
            wait_until(lambda: list_waits() == [("node1", "r0")], "the wait to be published")
            states.append(RESYNCHRONIZING)
            assert isinstance(reconnected.exception(), ToolError)
            wait_until(lambda: not list_waits(), "the wait to end")

            states.append(PRIMARY)
            confirmed = pool.submit(call, Handler.fence, "node1", lambda: states[-1])
            wait_until(list_waits, "the wait to be published")
            assert not confirmed.done() and not read_owner()
            shell("-y -F node clearstate node2")
            assert confirmed.result(60) == PEER_DOWN
        finally:
            states.append(RESYNCHRONIZING)
    assert read_owner() == "node1"

    with pytest.raises(ToolError):
        call(Handler.fence, "node1", replace(SECONDARY, may_be_stale=True))
    for state in (SECONDARY, replace(PRIMARY, may_be_stale=True)):
        assert call(Handler.fence, "node1", state) == PEER_DOWN
