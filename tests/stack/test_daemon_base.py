"""The real daemons start correctly when one step of their start-up is slow and events arrive meanwhile."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from hashell.model.cib.document import CallOption
from hashell.model.text.xml_format import parse
from hashell.stack.attrd import daemon as attrd
from hashell.stack.attrd import restart_recovery
from hashell.stack.cib import daemon as cib
from hashell.stack.crmd import daemon as crmd
from hashell.stack.crmd.connections.cib import CibConnection
from hashell.stack.crmd.connections.executor import ExecutorConnection
from hashell.stack.crmd.controller import Controller
from hashell.stack.lrmd import daemon as lrmd
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.cib.client import CibClient
from hashell.stack.wire.crmd.client import CrmdClient
from hashell.stack.wire.peers.cpg_connection import ClusterLink
from tests.stack.attrd.daemons import NODE, Stack
from tests.support.patience import DEADLINE

OPTIONS = (
    '<crm_config><cluster_property_set id="o"><nvpair id="p" name="p" value="1"/></cluster_property_set></crm_config>'
)
ATTRIBUTES = (
    f'<node_state id="2" uname="{NODE}"><transient_attributes id="2"><instance_attributes id="status-2">'
    '<nvpair id="status-2-pingd" name="pingd" value="3000"/><nvpair id="f" name="#feature-set" value="3.20.0"/>'
    "</instance_attributes></transient_attributes></node_state>"
)


@pytest.fixture
async def stack(tmp_path: Path) -> AsyncIterator[Stack]:
    """A CIB manager on a ring of one node. An exception in any callback fails the test."""
    errors: list[dict[str, Any]] = []
    asyncio.get_running_loop().set_exception_handler(lambda _loop, context: errors.append(context))
    stack = Stack(tmp_path)
    await stack.ring.start()
    stack.start(cib.main)
    yield stack
    await stack.ring.close()
    while stack.stops:
        await stack.end()
    assert not errors


@pytest.fixture
async def user(stack: Stack) -> AsyncIterator[CibClient]:
    client = CibClient(stack.settings, "user")
    await client.connect(DEADLINE)
    yield client
    await client.close()


def stall_after(monkeypatch: pytest.MonkeyPatch, owner: type, name: str) -> tuple[asyncio.Event, asyncio.Event]:
    """Make a coroutine method wait before it returns. Return the events "it waits" and "it may return"."""
    reached, released, step = asyncio.Event(), asyncio.Event(), getattr(owner, name)

    async def stalled(*arguments: Any) -> Any:
        result = await step(*arguments)
        reached.set()
        await released.wait()
        return result

    monkeypatch.setattr(owner, name, stalled)
    return reached, released


def record_calls(monkeypatch: pytest.MonkeyPatch, owner: type, *names: str) -> list[str]:
    calls: list[str] = []

    def wrap(name: str, method: Callable[..., Any]) -> Callable[..., Any]:
        return lambda *arguments: calls.append(name) or method(*arguments)

    for name in names:
        monkeypatch.setattr(owner, name, wrap(name, getattr(owner, name)))
    return calls


@pytest.mark.parametrize(
    ("owner", "step"),
    [
        (CibConnection, "connect"),
        (ExecutorConnection, "connect"),
        (ClusterLink, "connect"),
        (ExecutorConnection, "registered"),
    ],
)
async def test_the_controller_starts_before_it_sees_a_change(
    stack: Stack, user: CibClient, monkeypatch: pytest.MonkeyPatch, owner: type, step: str
) -> None:
    calls = record_calls(monkeypatch, Controller, "start", "cib_changed", "cpg_members", "quorum")
    reached, released = stall_after(monkeypatch, owner, step)
    for main in (lrmd.main, attrd.main, crmd.main):
        stack.start(main)
    await asyncio.wait_for(reached.wait(), DEADLINE)
    await user.modify("crm_config", parse(OPTIONS), CallOption.CAN_CREATE)
    await user.query()
    released.set()
    client = CrmdClient(stack.settings)
    await client.connect(DEADLINE)
    await client.close()
    assert calls[0] == "start" and {"cib_changed", "cpg_members"} <= set(calls)


async def query_attribute(stack: Stack, name: str) -> dict[str, str | None] | None:
    client = AttrdClient(stack.settings, "user")
    await client.connect(DEADLINE)
    try:
        return await client.query(name)
    finally:
        await client.close()


@pytest.mark.parametrize("owner", [ClusterLink, CibClient])
async def test_attrd_survives_a_timer_that_expires_before_it_has_a_cib(
    stack: Stack, user: CibClient, monkeypatch: pytest.MonkeyPatch, owner: type
) -> None:
    await user.modify("status", parse(ATTRIBUTES), CallOption.CAN_CREATE)
    monkeypatch.setattr(restart_recovery, "SECOND_LOOK", 0.001)
    reached, released = stall_after(monkeypatch, owner, "connect")
    stack.settings = replace(stack.settings, resumes=True)
    stack.start(attrd.main)
    if owner is CibClient:  # the first connection only reads the values
        await asyncio.wait_for(reached.wait(), DEADLINE)
        released.set()
        reached.clear()
        released.clear()
    await asyncio.wait_for(reached.wait(), DEADLINE)
    await asyncio.sleep(0.05)  # the timer expires first
    released.set()
    assert await query_attribute(stack, "pingd") == {NODE: "3000"}


async def test_attrd_recovers_values_that_reach_its_cib_after_it_serves(stack: Stack, user: CibClient) -> None:
    stack.settings = replace(stack.settings, resumes=True)
    stack.start(attrd.main)
    assert not await query_attribute(stack, "pingd")
    await user.modify("status", parse(ATTRIBUTES), CallOption.CAN_CREATE)
    async with asyncio.timeout(DEADLINE):
        while await query_attribute(stack, "pingd") != {NODE: "3000"}:
            await asyncio.sleep(0.02)
