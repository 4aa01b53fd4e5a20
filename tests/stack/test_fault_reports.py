"""Real failures reach the supervisor as faults, and so do their ends."""

from __future__ import annotations

import asyncio
import logging
import socket
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from unittest.mock import Mock

import pytest
from lxml import etree

from hashell.model.faults import RECURRING, ActiveFault, FaultId
from hashell.settings import NodeSettings
from hashell.stack.fault_reports import FaultSender, receive_reports
from hashell.stack.log_file import LogFile
from hashell.stack.lrmd.effects import RunAlert
from hashell.stack.lrmd.running_agents import AgentRuns
from hashell.stack.schedulerd.saved_inputs import InputStore
from hashell.stack.supervisor.fault_tracker import FaultTracker
from tests.support.patience import DEADLINE

Active = Callable[[], list[ActiveFault]]


@pytest.fixture
def active() -> Iterator[Active]:
    """Return a function that lists the faults that this process has reported so far."""
    reader, writer = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
    sender, tracker = FaultSender(writer, "daemon"), FaultTracker()

    def list_active() -> list[ActiveFault]:
        for daemon, fault, message in receive_reports(reader):
            tracker.record(daemon, fault, message, 0, 0)
        return tracker.list_active(0)

    logging.getLogger().addHandler(sender)
    with reader, writer:
        yield list_active
        logging.getLogger().removeHandler(sender)


def test_a_supervisor_that_does_not_read_never_blocks_a_daemon() -> None:
    reader, writer = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
    with reader, writer:
        sender = FaultSender(writer, "crmd")
        for _ in range(2000):
            sender.send(RECURRING, "\U0001f4a5" * 1000)
        assert {(daemon, fault.subject) for daemon, fault, _ in receive_reports(reader)} == {("crmd", "crmd")}


async def test_an_alert_is_a_fault_while_it_keeps_failing(tmp_path: Path, active: Active) -> None:
    agent, ended = tmp_path / "alert", asyncio.Queue[int]()
    agent.write_text('#!/bin/sh\necho "refused $password" >&2\nexit $code\n')
    agent.chmod(0o755)
    runs = AgentRuns(NodeSettings(user=""), Mock(), Mock(), Mock(), lambda run, _result: ended.put_nowait(run))

    async def run(number: int, code: int, recipient: str = "a") -> list[str]:
        env = {"code": str(code), "password": "hunter2", "CRM_alert_recipient": recipient}
        runs.start_alert(RunAlert(number, str(agent), 60, env, "mail"))
        await ended.get()
        return [f"{fault.subject}: {fault.message}" for fault in active()]

    assert await run(3, 75) == []
    (shown,) = await run(4, 75)
    assert shown.startswith("mail: exit status 75 (refused") and "hunter2" not in shown
    assert await run(5, 0, "b") == [shown]
    assert await run(6, 0) == []
    assert await run(1, 1) == await run(2, 1) == [], "runs that began before the success are outdated"


def test_unsaved_scheduler_inputs_are_a_fault_until_one_is_saved(tmp_path: Path, active: Active) -> None:
    store = InputStore(tmp_path / "pengine")

    def save() -> list[str]:
        store.flush(DEADLINE)
        store.save(etree.Element("cib"), "pe-input", 10, 0)
        store.flush(DEADLINE)
        return [fault.id for fault in active()]

    store.folder.touch()
    assert (save(), save()) == ([], [FaultId.SCHEDULER_INPUT])
    store.folder.unlink()
    assert save() == []


def test_an_unwritable_log_is_a_fault_until_a_line_is_written(
    tmp_path: Path, active: Active, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hashell.stack.log_file._FLUSH_SECONDS", 60)
    handler = LogFile(tmp_path / "log" / "hashell.log")

    def write() -> list[str]:
        handler.handle(logging.makeLogRecord({"msg": "line"}))
        handler.flush()
        return [fault.id for fault in active()]

    assert (write(), write(), write()) == ([], [], [FaultId.LOG_FILE])
    handler.path.parent.mkdir()
    assert write() == []


class HungWrite:
    """A replacement for a write function, which blocks until `thawed` is set."""

    def __init__(self) -> None:
        self.begun, self.thawed = threading.Event(), threading.Event()

    def __call__(self, *_args: object, **_options: object) -> None:
        self.begun.set()
        self.thawed.wait(DEADLINE)


@pytest.mark.parametrize(("limit", "value", "queued"), [("_QUEUE_BYTES", 1, 2), ("_STALL_SECONDS", 0, 4)])
def test_dropped_or_stalled_scheduler_inputs_are_a_fault_until_the_disk_responds(
    tmp_path: Path, active: Active, monkeypatch: pytest.MonkeyPatch, limit: str, value: int, queued: int
) -> None:
    store, write, paths = InputStore(tmp_path), HungWrite(), []
    monkeypatch.setattr("hashell.stack.schedulerd.saved_inputs.write_atomically", write)
    monkeypatch.setattr(f"hashell.stack.schedulerd.saved_inputs.{limit}", value)
    store.flush(DEADLINE)
    for epoch in "1234":
        paths.append(store.save(etree.Element("cib", epoch=epoch), "pe-input", 10, 0))
        assert write.begun.wait(DEADLINE)
        store.report_stall()
    assert sum(map(bool, paths)) == queued
    assert [fault.id for fault in active()] == [FaultId.SCHEDULER_INPUT]
    write.thawed.set()
    store.flush(DEADLINE)
    assert active() == []


def test_a_stalled_log_is_a_fault_until_the_disk_responds(
    tmp_path: Path, active: Active, monkeypatch: pytest.MonkeyPatch
) -> None:
    handler, write = LogFile(tmp_path / "hashell.log"), HungWrite()
    monkeypatch.setattr("hashell.stack.log_file._FLUSH_SECONDS", 60)
    monkeypatch.setattr("hashell.stack.log_file._STALL_SECONDS", 0)
    monkeypatch.setattr(handler, "_write", write)
    for _ in range(4):
        handler.handle(logging.makeLogRecord({"msg": "line"}))
        assert write.begun.wait(DEADLINE)
    assert [fault.id for fault in active()] == [FaultId.LOG_FILE]
    write.thawed.set()
    handler.flush()
    assert active() == []
