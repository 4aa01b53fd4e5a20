"""Background tasks stay referenced, are cancelled together, and report their failures."""

from __future__ import annotations

import asyncio
import gc
import logging

import pytest

from hashell.stack.background_tasks import BackgroundTasks
from tests.support.patience import DEADLINE


async def test_task_stays_referenced_until_it_is_done() -> None:
    done = asyncio.Event()
    tasks = BackgroundTasks()

    async def work() -> None:
        await asyncio.sleep(0)
        gc.collect()
        done.set()

    tasks.start(work())
    gc.collect()
    await asyncio.wait_for(done.wait(), DEADLINE)
    await asyncio.sleep(0)
    assert len(tasks) == 0


async def test_task_failure_is_logged_and_reported(caplog: pytest.LogCaptureFixture) -> None:
    told = asyncio.Event()
    tasks = BackgroundTasks(told.set)

    async def fails() -> None:
        raise ZeroDivisionError("a test")

    with caplog.at_level(logging.CRITICAL):
        tasks.start(fails())
        await asyncio.wait_for(told.wait(), DEADLINE)
    assert "fails" in caplog.text and "a test" in caplog.text


async def test_failure_of_a_vital_task_reaches_the_loops_exception_handler() -> None:
    told: asyncio.Future[dict[str, object]] = asyncio.get_running_loop().create_future()
    asyncio.get_running_loop().set_exception_handler(lambda _loop, context: told.set_result(context))

    async def fails() -> None:
        raise ZeroDivisionError("a test")

    BackgroundTasks(vital=True).start(fails())
    assert isinstance((await asyncio.wait_for(told, DEADLINE))["exception"], ZeroDivisionError)


async def test_cancel_ends_all_tasks_without_reporting_a_failure() -> None:
    told = asyncio.Event()
    tasks = BackgroundTasks(told.set)
    ended: list[int] = []

    async def waits(number: int) -> None:
        try:
            await asyncio.Event().wait()
        finally:
            ended.append(number)
            if number == 2:
                raise ZeroDivisionError

    for number in (1, 2, 3):
        tasks.start(waits(number))
    await asyncio.sleep(0)
    await tasks.cancel()
    assert ended == [1, 2, 3] and len(tasks) == 0 and not told.is_set()
