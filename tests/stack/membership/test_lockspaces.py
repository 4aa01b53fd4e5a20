"""A process that manages a DLM lockspace gets quorum events only after its CPG events."""

from __future__ import annotations

import asyncio
from functools import partial

import pytest

from hashell.stack.membership.ipc import lockspace_gate
from hashell.stack.wire.corosync import ipc_clients
from hashell.stack.wire.ipc import frame
from tests.stack.membership.loopback_ring import lab  # noqa: F401
from tests.support.patience import DEADLINE, until


@pytest.mark.parametrize(
    ("group", "kind", "max_delay", "is_held"),
    [
        (b"dlm:ls:data", frame.SHM, DEADLINE, True),
        (b"dlm:ls:data", frame.SOCKET, DEADLINE, True),
        (b"dlm:ls:data", frame.SHM, 0.05, False),
        (b"crmd", frame.SHM, 2 * DEADLINE, False),
    ],
)
async def test_quorum_event_waits_for_unread_cpg_events(lab, monkeypatch, group, kind, max_delay, is_held):  # noqa: F811
    monkeypatch.setattr(lockspace_gate, "MAX_DELAY_SECONDS", max_delay)
    monkeypatch.setattr(ipc_clients, "IpcClient", partial(ipc_clients.IpcClient, wish=kind))
    await lab.ring(1, 2)
    changes, events = [], []
    member = ipc_clients.CpgClient(lab.settings(1), on_deliver=pytest.fail, on_confchg=changes.append)
    peer = ipc_clients.CpgClient(lab.settings(2), on_deliver=pytest.fail, on_confchg=lambda _change: None)
    tracker = ipc_clients.QuorumClient(lab.settings(1), on_event=events.append)
    for client in (member, peer, tracker):
        await client.connect()
    await tracker.track()
    await member.join(group)
    await peer.join(group)
    await until(lambda: events and changes and len(changes[-1].members) == 2)

    ipc, loop = member._ipc, asyncio.get_running_loop()
    reader = (ipc._setup, ipc._setup_readable) if kind == frame.SHM else (ipc._transport.events, ipc._event_readable)
    loop.remove_reader(reader[0])
    await lab.hosts.pop(2).leave()
    await lab.settled(1)
    if is_held:
        await asyncio.sleep(0.2)  # Long enough for an event that was not held to arrive.
        assert events[-1].nodes == (1, 2)
        loop.add_reader(*reader)
    await until(lambda: events[-1].nodes == (1,))
    for client in (member, peer, tracker):
        await client.close()
