"""The CIB source of a served embedded cluster."""

from __future__ import annotations

from hashell.client.sources import LiveSource
from tests.server.harness import Site


def source_of(site: Site) -> LiveSource:
    return LiveSource(site.cluster.node_settings("node1"))
