"""`sbd purge` disables fencing only when nothing else can fence."""

from __future__ import annotations

import asyncio
from pathlib import Path
from types import SimpleNamespace

import pytest

from hashell.client.cib_file import CibFile
from hashell.client.sources import FileSource
from hashell.deploy.sbd.fence_resources import delete_devices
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
