"""Health contexts of settled clusters in CIB files."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.connection import Connection
from hashell.health.context import Context, Scope
from tests.support.hashellcommand import Hashell

_FENCING = (
    'property stonith-enabled=true\nprimitive power stonith:fence_embedded params pcmk_host_list="node1 node2 node3"\n'
)
Settle = Callable[..., Context]


@pytest.fixture
def settle(hashell: Hashell, cib_file: Path) -> Iterator[Settle]:
    """Return a function that loads a configuration and simulates its start."""
    with closing(Connection()) as connection:

        def load(configuration: str = "", fencing: str = _FENCING, risk: str = "") -> Context:
            accepted = ["--accept-risk", risk] if risk else []
            loaded = hashell("-F", *accepted, "configure", "load", "update", "-", stdin=fencing + configuration)
            assert loaded.code == 0, loaded.err
            nodes = [f"--node-up=node{number}" for number in (1, 2, 3)]
            result = hashell("simulate", "-x", str(cib_file), "-S", "--quorum=1", *nodes, "-O", str(cib_file))
            assert result.code == 0, result.err
            cib = etree.XML(cib_file.read_bytes())
            cib.set("dc-uuid", "1")
            for state in cib.iterfind("status/node_state"):
                if not state.get("uname", "").startswith("node"):
                    state.attrib.update({"remote_node": "true", "in_ccm": "true"})
                    for node in cib.iterfind(f"configuration/nodes/node[@id='{state.get('id')}']"):
                        node.set("type", "remote")
            cib_file.write_bytes(etree.tostring(cib))
            connection.end()
            return Context(connection, Scope())

        yield load
