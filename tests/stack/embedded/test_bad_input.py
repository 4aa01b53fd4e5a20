"""A real two-node cluster refuses malformed input and keeps serving its other clients."""

from __future__ import annotations

import asyncio
import errno
import json
import os
import random
import socket
import stat
from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.stack.wire.ipc.client import IpcClient
from hashell.status.dashboard.board_builder import read_board
from tests.stack.embedded import hostile, variations
from tests.stack.embedded.calm_site import CONFIG, Calm, Site
from tests.support.patience import until

SEED = 20261123
SERVED_BY = {
    "pacemakerd": "pacemakerd",
    "cib_ro": "cib",
    "cib_rw": "cib",
    "cib_shm": "cib",
    "crmd": "crmd",
    "attrd": "attrd",
    "stonith-ng": "stonithd",
    "lrmd": "lrmd",
    "pengine": "schedulerd",
}
#: Of the messages with one thing wrong every nth is sent here; the lab sends them all. A prime, so that all kinds come.
EVERY = 13


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    site = Site(tmp_path_factory.mktemp("bad"))
    site.write()

    async def begin() -> None:
        await site.start()
        await until(site.online, "both nodes online", interval=0.2)
        assert site.crm("configure", "load", "update", "-", text=CONFIG).returncode == 0
        await until(site.steady, "both resources started", interval=0.2)

    try:
        asyncio.run(begin())
        yield site
    finally:
        asyncio.run(site.kill())


@pytest.mark.timeout(300)
@pytest.mark.parametrize("service", [*hostile.CS_SERVICES, *hostile.CRM_SERVICES])
async def test_garbage_for_a_local_service_is_logged_and_disturbs_nothing(site: Site, service: str) -> None:
    async with Calm(site):
        before = site.complaints()
        await hostile.pester(site.nodes.node_settings("node1"), service, SEED)
        daemon = f"node1 {SERVED_BY.get(service, 'membership')}"

        async def told() -> bool:
            return site.complaints().get(daemon, 0) > before.get(daemon, 0)

        await until(told, f"a complaint of {daemon}", interval=0.2)


@pytest.mark.timeout(300)
async def test_message_with_one_invalid_field_gets_pacemakers_reply(site: Site) -> None:
    """In addition, no cause is logged twice and the configuration is unchanged."""
    recorded = json.loads((Path(__file__).parent / "verdicts.json").read_text())
    services = [name for name in variations.SERVICES if name != "cib_ro"]  # the same daemon as that of cib_rw
    settings = site.nodes.node_settings("node1")
    async with Calm(site):
        logged = {node: len(site.log(node)) for node in site.nodes.names}
        before = await site.configuration()
        answered = {  # ours finds no request in what is deep
            name: [label for label, said in recorded[name].items() if said not in ("", "lost") and label != "deep"]
            for name in services
        }
        answers = await asyncio.gather(
            *(variations.ask_all(settings, name, every=EVERY, awaited=answered[name]) for name in services)
        )
        for service, found in zip(services, answers, strict=True):
            assert variations.differences(service, found, recorded[service]) == {}
        assert await site.configuration() == before
        told = [line.partition("]")[2] for node in site.nodes.names for line in site.log(node)[logged[node] :]]
        complaints = [line for line in told if line.startswith((" WARNING:", " ERROR:", " CRITICAL:"))]
        # Each run of a fence agent is a cause of its own. How many exceed their timeout depends on the host's speed.
        complaints = [line for line in complaints if "event=fence-agent.failed" not in line]
        assert sorted(complaints) == sorted(set(complaints))


@pytest.mark.timeout(300)
async def test_garbage_in_the_cpg_groups_disturbs_nothing(site: Site) -> None:
    async with Calm(site):
        await hostile.shout_into_groups(site.nodes.node_settings("node1"), "node1", SEED)


@pytest.mark.timeout(300)
async def test_garbage_on_the_ring_port_disturbs_nothing(site: Site) -> None:
    chance = random.Random(SEED)
    plan = site.nodes.plan
    async with Calm(site):
        for source in ("127.0.0.11", "127.0.0.12", "127.0.0.99"):
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
                sock.bind((source, 0))
                for data in hostile.ring_noise(chance):
                    for name in plan.names:
                        sock.sendto(data, (plan.address(name), plan.port))
                    await asyncio.sleep(0)


@pytest.mark.timeout(300)
async def test_non_reading_and_idle_clients_do_not_block_others(site: Site) -> None:
    settings = site.nodes.node_settings("node1")
    query = "<cib_command t='cib' cib_op='cib_query' cib_callid='%d' cib_callopt='0' cib_clientname='mute'/>"
    clients: list[IpcClient] = []
    async with Calm(site):
        for number in range(100):
            service = [*hostile.CS_SERVICES, *hostile.CRM_SERVICES][number % 14]
            client = IpcClient(settings.ipc_name(service), on_event=lambda _data: None)
            await client.connect(wait=20.0)
            clients.append(client)
        mute = hostile.Mute(settings, "cib_rw")
        for number in range(600):
            if not mute.ask(query % number):
                break
            await asyncio.sleep(0)
        assert mute.asked > 10
        async with site.cluster("node1") as cluster:
            assert (await read_board(cluster)).dc
        mute.close()
    for client in clients:
        await client.close()


@pytest.mark.timeout(300)
@pytest.mark.skipif(os.geteuid() != 0, reason="only root can be somebody else")
async def test_user_outside_the_cluster_group_is_refused(site: Site) -> None:
    """Every service refuses every attempt with EACCES, and logs that at most once a minute."""
    settings = site.nodes.node_settings("node1")
    async with Calm(site):
        logged = len(site.log("node1"))
        services = 3 * (*hostile.CS_SERVICES, *hostile.CRM_SERVICES)
        answers = await asyncio.to_thread(hostile.knock_as_nobody, settings, services)
        assert answers == [errno.EACCES] * len(services), answers
        told = [line for line in site.log("node1")[logged:] if "not allowed to connect" in line]
        assert len(told) == len(set(told)) >= len(hostile.CRM_SERVICES)


AGENTS = {
    # What it does on start (in all else it behaves), and what the status has to say.
    "hangs": ("sleep 600", "timed out"),
    "prints": ("yes 0123456789 | head -c 9000000; yes abc | head -c 3000000 >&2; exit 1", "error"),
    "big": ("exit 300", "44, which is not an OCF return code"),
    "dies": ("kill -SEGV $$", "Segmentation fault"),
    "refuses": ("echo 'ERROR: no licence for the frobnicator' >&2; exit 5", "not installed"),
    "binary": (r"printf '\377\376\0\001' >&2; exit 6", "not configured"),
}
AGENT = """#!/bin/sh
case "$1" in
meta-data) cat <<X
{metadata}
X
exit 0;;
start) {start};;
stop) exit 0;;
monitor) exit 7;;
esac
exit 3
"""
METADATA = (
    '<resource-agent name="x" version="1.0"><version>1.0</version><parameters/><actions>'
    '<action name="start" timeout="20s"/><action name="stop" timeout="20s"/></actions></resource-agent>'
)


def _write_agent(site: Site, name: str, start: str, metadata: str = METADATA, mode: int = 0o755) -> None:
    path = site.agents / name
    path.write_text(AGENT.format(start=start, metadata=metadata))
    path.chmod(mode)


@pytest.mark.timeout(300)
async def test_misbehaving_agents_fail_without_disturbing_the_daemons(site: Site) -> None:
    for name, (start, _words) in AGENTS.items():
        _write_agent(site, name, start)
    _write_agent(site, "locked", "exit 0", mode=stat.S_IRUSR | stat.S_IWUSR)
    _write_agent(site, "garbled", "exit 1", metadata="<resource-agent><<<")
    (site.agents / "notscript").write_bytes(bytes(range(256)))
    (site.agents / "notscript").chmod(0o755)
    names = [*AGENTS, "locked", "garbled", "notscript", "absent"]
    await until(site.steady, "a settled cluster", interval=0.2)
    before = site.daemons(), site.memberships()
    limits = {"hangs": 3}
    config = "".join(
        f"primitive bad-{n} ocf:bad:{n} op start timeout={limits.get(n, 60)}s op stop timeout=20s\n" for n in names
    )
    loaded = site.crm("configure", "load", "update", "-", text=config)
    assert loaded.returncode in (0, 1), loaded.stderr
    assert "Traceback" not in loaded.stderr

    async def all_failed() -> bool:
        board = await site.board()
        return board is not None and {f"bad-{n}" for n in names} <= {f.resource for f in board.failures}

    await until(all_failed, "every bad agent has failed", interval=0.2)
    async with site.cluster("node1") as cluster:
        assert await cluster.wait_idle(60)
    shown = site.crm("status")
    assert shown.returncode == 0 and "Traceback" not in shown.stderr + shown.stdout
    said = {**AGENTS, "locked": ("", "is not executable"), "notscript": ("", "Exec format error")}
    for name, (_start, words) in said.items():
        lines = [line for line in shown.stdout.splitlines() if f"bad-{name}" in line]
        assert any(words.lower() in line.lower() for line in lines), (name, lines)
    assert await site.places("one", "two") == {"one": ["node1"], "two": ["node2"]}
    removed = site.crm("configure", "delete", "--force", *(f"bad-{n}" for n in names))
    assert removed.returncode == 0, removed.stderr
    site.crm("resource", "cleanup")
    await until(lambda: _clean(site), "a cluster without failures", interval=0.2)
    assert (site.daemons(), site.memberships()) == before
    assert site.tracebacks() == []


async def _clean(site: Site) -> bool:
    board = await site.board()
    return board is not None and not board.failures and await site.steady()
