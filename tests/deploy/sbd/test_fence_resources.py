"""The SBD device's fencing levels, and what remains after `sbd purge`."""

from __future__ import annotations

import asyncio
from pathlib import Path
from types import SimpleNamespace

import pytest

from hashell.client.cib_file import CibFile
from hashell.client.fencing.devices import read_topology
from hashell.client.sources import FileSource
from hashell.deploy.sbd.fence_resources import add_levels, configure, delete_devices
from hashell.deploy.sbd.settings import Timeouts
from hashell.grammar.editable_cib import Cib
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from tests.support.hashellcommand import Hashell

SBD = "primitive sbd stonith:fence_sbd params devices=/dev/vdb\n"
IPMI = "rsc_template ipmi stonith:fence_ipmilan\nprimitive f1 @ipmi params ip=192.0.2.1 pcmk_host_list=node1\n"


@pytest.mark.parametrize(
    ("text", "remaining", "enabled"),
    [
        (SBD, [], False),
        (SBD + IPMI, ["f1"], True),
        (SBD + IPMI + "clone fences f1\n", ["f1"], True),
        (SBD + "rsc_template unused stonith:fence_ipmilan\n", [], False),
        (SBD + "property stonith-watchdog-timeout=30s\n", [], True),
        (SBD + "property fencing-enabled=true\n", [], False),
        ("rsc_template disk stonith:fence_sbd params devices=/dev/vdb\nprimitive sbd @disk\n" + IPMI, ["f1"], True),
    ],
)
def test_purge_deletes_sbd_devices_and_disables_fencing_if_none_remain(
    hashell: Hashell, cib_file: Path, text: str, remaining: list[str], enabled: bool
) -> None:
    assert hashell("-F", "configure", stdin=f"{text}property stonith-enabled=true\ncommit\n").code == 0
    cluster, warnings = CibFile(FileSource(cib_file)), []
    delete_devices(warnings.append, SimpleNamespace(ask=lambda work: asyncio.run(work(cluster))))
    query = CibQuery(cluster.read())
    assert [each.get("id") for each in query.primitives()] == remaining
    assert query.is_enabled("stonith-enabled") is enabled
    assert bool(warnings) is not enabled


@pytest.mark.parametrize(
    ("topology", "node1", "node2"),
    [
        ("", "", ""),
        ("node1: f1", "f1 stonith-sbd", ""),
        ("node1: f1 watchdog node2: watchdog", "f1 stonith-sbd watchdog", "stonith-sbd watchdog"),
        ("pattern:node.* f1,f2 f2", "f1,f2 f2 stonith-sbd", "f1,f2 f2 stonith-sbd"),
    ],
)
def test_new_device_joins_the_levels_until_it_is_purged(
    hashell: Hashell, cib_file: Path, topology: str, node1: str, node2: str
) -> None:
    def commit(text: str) -> None:
        result = hashell("-F", "configure", stdin=f"{text}\ncommit\n")
        assert result.code == 0, result.err

    def read_levels() -> list[str]:
        found = read_topology(Cib(cluster.read()))
        return [" ".join(map(",".join, found.levels_for(node).values())) for node in ("node1", "node2")]

    commit(
        f"{IPMI}primitive f2 @ipmi params ip=192.0.2.2 pcmk_host_list=node2\n"
        + (topology and f"fencing_topology {topology}")
    )
    cluster = CibFile(FileSource(cib_file))
    running = SimpleNamespace(ask=lambda work: asyncio.run(work(cluster)), configure=commit)
    before = read_levels()
    running.ask(lambda cluster: cluster.change(add_levels))  # an interrupted command
    configure(running, ["/dev/vdb"], Timeouts(), 7, 0)
    assert read_levels() == [node1, node2]
    delete_devices(print, running)
    assert read_levels() == before


def test_node_without_a_free_level_is_refused(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("-F", "configure", stdin=f"{IPMI}fencing_topology node1:{' f1' * 9}\ncommit\n").code == 0
    with pytest.raises(HashellError, match="node1"):
        add_levels(Cib(CibFile(FileSource(cib_file)).read()))
