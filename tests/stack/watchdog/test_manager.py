"""Without sbd, hashelld feeds the watchdog while it is configured and the node is a quorate member."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from lxml import etree

from hashell.settings import NodeSettings
from hashell.stack.watchdog import manager, sbd, self_fencing
from hashell.stack.wire.corosync.cpg import Address
from hashell.stack.wire.corosync.votequorum import INFO_QUORATE, INFO_TWONODE
from tests.stack.watchdog.surroundings import Surroundings, around

__all__ = ["around"]  # fixtures


@pytest.fixture
def device(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[int]:
    """Provide the reading end of a FIFO that stands in for the watchdog."""
    path = tmp_path / "device"
    os.mkfifo(path)
    monkeypatch.setenv("HASHELL_WATCHDOG", str(path))
    monkeypatch.setattr(sbd, "PROGRAM", tmp_path / "none")
    reader = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
    writer = os.open(path, os.O_WRONLY)  # without any it would tell of its end all the time
    yield reader
    os.close(writer)
    os.close(reader)


async def heard(device: int) -> bytes:
    """Wait for the next bytes written to the watchdog and return them."""
    loop, told = asyncio.get_running_loop(), asyncio.Event()
    loop.add_reader(device, told.set)
    async with asyncio.timeout(20):
        while True:
            await told.wait()
            told.clear()
            if data := os.read(device, 100):
                loop.remove_reader(device)
                return data


async def test_watchdog_is_armed_fed_and_disarmed(tmp_path: Path, around: Surroundings, device: int) -> None:
    settings = NodeSettings(run_dir=tmp_path)
    kept = manager.WatchdogManager(settings)
    tasks = [asyncio.ensure_future(kept.follow()), asyncio.ensure_future(kept.feed())]
    assert await heard(device) == b"\0" and await heard(device) == b"\0"
    assert self_fencing.own_file(settings).read_text() == f"{os.getpid()} 1000\n"
    kept.stand_down()
    assert (await heard(device)).endswith(b"V")
    assert self_fencing.own_file(settings).exists(), "the others would remember a node without a watchdog"
    for task in tasks:
        task.cancel()
    await kept.close()


@pytest.mark.parametrize(
    "wrong",
    [
        {"flags": 0},
        {"members": [Address(2, 5)]},
        {"flags": INFO_QUORATE | INFO_TWONODE},
        {"waiting": "0"},
        {"flags": 0, "members": [Address(1, 5)]},
    ],
)
async def test_watchdog_is_not_armed_unless_configured_and_healthy(
    tmp_path: Path, around: Surroundings, device: int, wrong: dict[str, object]
) -> None:
    for name, value in wrong.items():
        setattr(around, name, value)
    kept = manager.WatchdogManager(NodeSettings(run_dir=tmp_path))
    tasks = [asyncio.ensure_future(kept.follow()), asyncio.ensure_future(kept.feed())]
    await around.asked.wait()
    with pytest.raises(BlockingIOError):
        os.read(device, 1)
    for task in tasks:
        assert not task.done()
        task.cancel()
    await kept.close()


async def test_protection_is_not_claimed_while_feeding_fails(
    tmp_path: Path, around: Surroundings, device: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = NodeSettings(run_dir=tmp_path)
    relied_on, over = list[bool](), asyncio.Event()

    def feed(_watchdog: object) -> None:
        relied_on.append(self_fencing.own_file(settings).exists())
        if len(relied_on) == 2:
            raise OSError(19, "No such device")
        if len(relied_on) == 4:
            over.set()

    monkeypatch.setattr(manager.Watchdog, "feed", feed)
    kept = manager.WatchdogManager(settings)
    tasks = [asyncio.ensure_future(kept.follow()), asyncio.ensure_future(kept.feed())]
    async with asyncio.timeout(20):
        await over.wait()
    assert relied_on == [False, True, False, True]
    for task in tasks:
        task.cancel()
    await kept.close()


async def test_unavailable_cib_manager_is_retried_soon(
    tmp_path: Path, around: Surroundings, device: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The watchdog may still be armed by a feeder that died together with the CIB manager."""
    monkeypatch.setattr(manager, "_OPTION_SECONDS", 1000)
    answers = iter([manager.IpcError(111, "refused")])
    there = around.cib

    def cib(path: str) -> etree._Element:
        for error in answers:
            raise error
        return there(path)

    monkeypatch.setattr(around, "cib", cib)
    kept = manager.WatchdogManager(NodeSettings(run_dir=tmp_path))
    tasks = [asyncio.ensure_future(kept.follow()), asyncio.ensure_future(kept.feed())]
    assert await heard(device) == b"\0"
    for task in tasks:
        task.cancel()
    await kept.close()


@pytest.mark.parametrize("option", ["0", "4s"])
async def test_a_changed_option_takes_effect_only_with_quorum(tmp_path, around, device, monkeypatch, option):
    monkeypatch.setattr(manager, "_OPTION_SECONDS", 0.01)
    kept = manager.WatchdogManager(NodeSettings(run_dir=tmp_path))
    tasks = [asyncio.ensure_future(kept.follow()), asyncio.ensure_future(kept.feed())]
    await heard(device)
    around.flags, around.waiting = 0, option
    for _ in range(3):
        around.asked.clear()
        await around.asked.wait()
    with pytest.raises(BlockingIOError):
        os.read(device, 1)
    around.flags = INFO_QUORATE
    assert (await heard(device))[:2] == (b"V" if option == "0" else b"V\0")
    for task in tasks:
        task.cancel()
    await kept.close()


async def test_a_health_check_that_times_out_is_logged_with_a_cause(
    tmp_path: Path, around: Surroundings, device: int, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def time_out() -> None:
        around.asked.set()
        raise TimeoutError

    monkeypatch.setattr(around, "group", time_out)
    caplog.set_level("DEBUG", manager.log.name)
    kept = manager.WatchdogManager(NodeSettings(run_dir=tmp_path))
    tasks = [asyncio.ensure_future(kept.follow()), asyncio.ensure_future(kept.feed())]
    await around.asked.wait()
    for task in tasks:
        task.cancel()
    await kept.close()
    assert "no answer in time" in caplog.text
