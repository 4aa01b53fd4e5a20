"""An unexpected exception terminates a daemon in the middle of an event, and its replacement serves.

The nodes are real. Their hashelld patches one method of each daemon to fail when a trigger file exists.
"""

from __future__ import annotations

import asyncio
import contextlib
import re
import sys
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from lxml import etree

from hashell.client.factory import open_cluster
from hashell.client.sources import LiveSource
from hashell.model.cib.document import CallOption
from hashell.model.diagnostics import HashellError
from hashell.stack.embedded import EmbeddedCluster
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.lrmd.client import LrmdClient, LrmdError
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.peers.cpg_connection import ClusterLink
from hashell.stack.wire.stonithd.client import FencerClient
from hashell.status.dashboard.board_builder import read_board
from tests.support.patience import until

#: By daemon: a class, and a method of it that some usual input reaches.
SPOILT = {
    "membership": "hashell.stack.membership.state_machine:RingNode.timer",
    "pacemakerd": "hashell.stack.supervisor.pacemakerd:PacemakerdService.request",
    "cib": "hashell.stack.cib.state_machine:CibCore.client_request",
    "stonithd": "hashell.stack.stonithd.state_machine:Fencer.client_request",
    "lrmd": "hashell.stack.lrmd.state_machine:Executor.client_request",
    "attrd": "hashell.stack.attrd.state_machine:AttrdCore.client_request",
    "schedulerd": "hashell.stack.schedulerd.daemon:SchedulerDaemon.request",
    "crmd": "hashell.stack.crmd.controller:Controller.cib_changed",
    "qdevice": "hashell.stack.qdevice.state_machine:Qdevice.closed",
}
POISON = "poisonous-for-all"
WRAPPER = f"""
import importlib, os, sys
from lxml import etree
from hashell.stack import hashelld

HERE = os.path.dirname(__file__)

def spoil(daemon, place):
    module, _, name = place.partition(":")
    name, _, method = name.partition(".")
    owner = getattr(importlib.import_module(module), name)
    whole = getattr(owner, method)

    def spoilt(*args, **options):
        done = whole(*args, **options)
        try:
            os.unlink(os.path.join(HERE, "break-" + daemon))
        except FileNotFoundError:
            return done
        raise ZeroDivisionError("put in by a test")

    setattr(owner, method, spoilt)

for daemon, place in {SPOILT!r}.items():
    spoil(daemon, place)

from hashell.stack.cib.state_machine import CibCore
whole = CibCore.peer_message

def peer_message(self, sender, element, now):
    if b"{POISON}" in etree.tostring(element):
        raise ZeroDivisionError("put in by a test")
    return whole(self, sender, element, now)

CibCore.peer_message = peer_message
sys.exit(hashelld.main())
"""
#: A quorum device whose server is not there.
DEVICE = "quorum {\ndevice {\nmodel: net\nnet {\nhost: 127.0.0.1\nport: 1\nalgorithm: ffsplit\ntls: off\n}\n}\n"
FAILURES = (HashellError, IpcError, LrmdError, CibError, TimeoutError, OSError)


class Site:
    def __init__(self, base: Path) -> None:
        self.base = base
        wrapper = base / "wrapper.py"
        wrapper.write_text(WRAPPER)
        self.nodes = EmbeddedCluster(base / "c", 2, command=[sys.executable, "-P", str(wrapper)])
        self.nodes._write()
        self.settings = {name: self.nodes.node_settings(name) for name in self.nodes.names}
        for settings in self.settings.values():
            conf = settings.corosync_conf.read_text().replace("    two_node: 1\n", "").replace("quorum {\n", DEVICE)
            settings.corosync_conf.write_text(conf)
            self.no_fencing(settings.cib_dir / "cib.xml")

    @staticmethod
    def no_fencing(cib: Path) -> None:
        """Disable fencing, because a peer may correctly fence a node before its daemons have restarted."""
        tree = etree.parse(cib)
        crm_config = tree.find("configuration/crm_config")
        assert crm_config is not None
        properties = etree.SubElement(crm_config, "cluster_property_set", id="options")
        etree.SubElement(properties, "nvpair", id="options-fencing", name="stonith-enabled", value="false")
        tree.write(cib)

    async def start(self) -> None:
        await asyncio.gather(*(self.nodes.start_node(name) for name in self.nodes.names))

    def daemons(self, name: str) -> list[int]:
        """Return the process id of one daemon on each node, or 0 where it does not run."""
        found = []
        for node in self.nodes.status():
            children = Path(f"/proc/{node.pid}/task/{node.pid}/children").read_text().split()
            comms = {}
            for pid in children:
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has ended meanwhile
                    comms[Path(f"/proc/{pid}/comm").read_text().strip()] = int(pid)
            found.append(comms.get(f"hashelld-{name}"[:15], 0))
        return found

    def log(self) -> str:
        return "".join((settings.log_dir / "hashell.log").read_text() for settings in self.settings.values())

    async def online(self) -> bool:
        for settings in self.settings.values():
            with contextlib.suppress(*FAILURES):
                cluster = await open_cluster(LiveSource(settings))
                try:
                    board = await read_board(cluster)
                finally:
                    await cluster.close()
                if board.dc and [node.state for node in board.nodes] == ["online"] * 2:
                    continue
            return False
        return True

    async def touch(self, value: str) -> None:
        """Send a request to each daemon of the first node."""
        settings = self.settings["node1"]
        with contextlib.suppress(*FAILURES):
            await self.set_property(value)
        ring = PacemakerClient(settings, "pacemakerd")
        attributes, fencer = AttrdClient(settings, "test"), FencerClient(settings, name="test")
        executor = LrmdClient(settings, name="test")
        asked: tuple[tuple[Any, Callable[[], Awaitable[object]]], ...] = (
            (ring, lambda: ring.request(etree.Element("message", crm_task="ping"))),
            (attributes, lambda: attributes.query("x")),
            (fencer, fencer.history),
            (executor, lambda: executor.info("x")),
        )
        for client, ask in asked:
            with contextlib.suppress(*FAILURES):
                async with asyncio.timeout(10):
                    await client.connect()
                    await ask()
            await client.close()

    async def set_property(self, value: str) -> None:
        client = CibClient(self.settings["node1"], "test")
        try:
            async with asyncio.timeout(10):
                await client.connect()
                crm_config = etree.fromstring(
                    f'<crm_config><cluster_property_set id="test"><nvpair id="test-x" name="x" value="{value}"/>'
                    "</cluster_property_set></crm_config>"
                )
                await client.modify("crm_config", crm_config, CallOption.CAN_CREATE)
        finally:
            await client.close()


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    site = Site(tmp_path_factory.mktemp("faults"))
    try:
        asyncio.run(site.start())
        yield site
    finally:
        for name in site.nodes.names:
            asyncio.run(site.nodes.kill_node(name))


@pytest.mark.timeout(400)
@pytest.mark.parametrize("daemon", SPOILT)
async def test_internal_error_terminates_the_daemon_and_it_is_restarted(site: Site, daemon: str) -> None:
    await until(site.online, "both nodes online", interval=0.2, timeout=120)
    before = site.daemons(daemon)
    assert all(before), before
    failed = site.log().count("internal error, exiting")
    trigger = site.base / f"break-{daemon}"
    trigger.touch()
    count = 0

    async def broken() -> bool:
        nonlocal count
        count += 1
        await site.touch(f"{daemon}-{count}")
        return not trigger.exists()

    await until(broken, "the fault", interval=0.2, timeout=120)

    async def anew() -> bool:
        after = site.daemons(daemon)
        return all(after) and after != before

    await until(anew, "the next process of the daemon", interval=0.2, timeout=120)
    await until(site.online, "both nodes online again", interval=0.2, timeout=120)
    assert site.log().count("internal error, exiting") == failed + 1
    assert re.search(rf"\b{daemon} exited with code 70\b", site.log())


@pytest.mark.timeout(400)
async def test_message_that_crashes_all_nodes_is_refused_when_repeated(site: Site) -> None:
    await until(site.online, "both nodes online", interval=0.2, timeout=120)
    link = ClusterLink(site.settings["node1"], "cib", on_message=lambda *_: None, on_peers=lambda *_: None)
    await link.connect()
    seen = [site.daemons("cib")]
    for number in range(2):
        link.send(etree.Element(POISON, t="cib", cib_callid=str(number)))

        async def both_anew() -> bool:
            now = site.daemons("cib")
            return all(now) and not set(now) & set(seen[-1])

        await until(both_anew, "new CIB managers", interval=0.2, timeout=120)
        await until(site.online, "both nodes online again", interval=0.2, timeout=120)
        seen.append(site.daemons("cib"))
    link.send(etree.Element(POISON, t="cib", cib_callid="2"))
    await site.set_property("wholesome")
    await until(
        lambda: site.log().count("refused a CPG message from node") == 2, "the refusal", interval=0.2, timeout=120
    )
    assert site.daemons("cib") == seen[-1] and await site.online()
    await link.close()
