"""A host is recognized as a remote node by its daemon."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from hashell.client.remote_node import OwnRemoteNode, own_remote_node
from hashell.settings import NodeSettings
from tests.stack.lrmd.conftest import settings
from tests.stack.remoted.clusternode import remote_node

__all__ = ["settings"]


async def test_remote_node_is_recognized_without_a_cluster_connection(settings: NodeSettings, tmp_path: Path) -> None:
    own = replace(settings, embedded=False)
    assert await own_remote_node(own) is None
    async with remote_node(settings, tmp_path):
        assert await own_remote_node(own) == OwnRemoteNode("")
    assert await own_remote_node(own) is None


def test_refusal_gives_the_command_to_run_on_a_member() -> None:
    (told,) = OwnRemoteNode("web1").refusal("resource stop NODE").diagnostics
    assert told.text() == "this host is remote node web1"
    assert told.remedy() == "this command must run on a cluster member: resource stop web1"
