"""Plain mode: lines only, the same information, changes as they happen, and actions by words after a typed yes."""

from __future__ import annotations

import asyncio
import contextlib
import os
import subprocess
import sys
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hashell.client.sources import FileSource
from hashell.lightclass import replace
from hashell.model.hints import Advice
from hashell.operations.actions import Action
from hashell.status.dashboard.problem import Problem
from hashell.tui import endpoints
from hashell.tui.cluster_changes.executor import ProgressCallback
from hashell.tui.data_sources.clusters import target_for_source
from hashell.tui.screen_reader import repl
from hashell.tui.screen_reader.commands import ACTIONS, QUERIES
from hashell.tui.screen_reader.formatting import changed_lines
from hashell.tui.screen_reader.repl import PlainMonitor
from tests.status.clusters import cluster
from tests.tui.config_editor.desk import cib_file
from tests.tui.stage import Stage


class Listener:
    """What was said, and a way to wait for words in it."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self._more = asyncio.Event()

    def update_members(self, line: str) -> None:
        assert "\n" not in line and not set(line) & set("│─┌╭▶→")
        self.lines.append(line)
        self._more.set()

    async def until(self, words: str) -> str:
        """The first line from now on that has these words; what is before it is forgotten."""
        async with asyncio.timeout(30):
            while True:
                for number, line in enumerate(self.lines):
                    if words in line:
                        del self.lines[: number + 1]
                        return line
                self._more.clear()
                await self._more.wait()


@contextlib.asynccontextmanager
async def plain(*stages: Stage, read_only: bool = False) -> AsyncIterator[tuple[PlainMonitor, Listener]]:
    ear = Listener()
    monitor = PlainMonitor([stage.watched for stage in stages], ear.update_members, read_only=read_only)
    running = asyncio.ensure_future(monitor.run())
    await ear.until("Type help")
    try:
        yield monitor, ear
    finally:
        monitor.lines.put_nowait("quit")
        await running


async def test_changes_are_told_as_lines_and_nothing_twice() -> None:
    stage = Stage()
    async with plain(stage) as (_, ear):
        stage.becomes(cluster(db_failed=True))
        await ear.until("monitor of db failed on node2")
        await ear.until("New problem: resource db failed on node2")
        stage.becomes(cluster())
        await ear.until("Solved: resource db failed on node2")
        assert not any("Cluster lab" in line for line in ear.lines)
        stage.unreachable = True
        stage.sources[-1].lost.set_result("the node is gone")
        await ear.until("STALE: the node is gone")


async def test_a_monitor_that_cannot_tell_any_more_ends() -> None:
    def closed(_line: str) -> None:
        raise BrokenPipeError

    with pytest.raises(BrokenPipeError):
        await asyncio.wait_for(PlainMonitor([Stage().watched], closed).run(), 30)


async def test_who_listens_is_told_by_which_node_the_cluster_is_looked_at(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(endpoints, "RETURN_SECONDS", 0.01)
    stage, other = Stage(cluster(lost=3), name="node1"), Stage(name="node2")
    stage.cib.set("have-quorum", "0")
    stage.cib.find("status/node_state[@id='3']").set("expected", "member")
    stage.cib.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    stage.watched = replace(stage.watched, others=lambda members: [other.watched])
    async with plain(stage) as (_, ear):
        await ear.until("lab is now monitored through node2, as node1 has no quorum.")


def test_a_problem_that_goes_on_is_neither_new_nor_solved_and_a_notice_is_told_once() -> None:
    failed = Problem("db died on node2", Advice("`resource cleanup db` forgets it"), "resource", "db", "node2")
    again = replace(failed, what="db died 2 times on node2")
    left = Problem("node3 still has a b", Advice(), "node", "node3", severe=False, notice=True)
    assert list(changed_lines([], [failed, left])) == [
        "New problem: db died on node2; `resource cleanup db` forgets it.",
        "Notice: node3 still has a b.",
    ]
    (line,) = changed_lines([failed, left], [again, replace(left, what="node3 still has b")])
    assert line.startswith("Still a problem: db died 2 times")
    over = replace(failed, severe=False)
    assert list(changed_lines([over], [replace(over, what="db died on node2; it runs on node1")])) == []
    (line,) = changed_lines([again, left], [])
    assert line.startswith("Solved: db died 2 times")


async def test_every_word_that_looks_says_something() -> None:
    stage = Stage(cluster(db_failed=True))
    arguments = {"why": " db", "lose": " node1", "fail": " db node2", "cluster": " lab"}
    expected = {
        "status": "resources run",
        "nodes": "Node node1: online, the DC",
        "resources": "ip, part of web: Started on node1",
        "attributes": "master-disk",
        "rules": "ticket paris",
        "ring": "votes",
        "why": "the database is gone",
        "cluster": "Cluster lab",
        "help": "fence NODE",
    }
    async with plain(stage) as (monitor, ear):
        for word in QUERIES:
            if word != "quit":
                ear.lines.clear()
                monitor.lines.put_nowait(word + arguments.get(word, ""))
                await ear.until(expected.get(word, ""))


async def test_an_action_says_what_will_happen_and_wants_a_yes() -> None:
    stage = Stage()
    async with plain(stage) as (monitor, ear):
        monitor.lines.put_nowait("stop db")
        await ear.until("Stop db?")
        await ear.until("What will happen: ")
        for typed, answer, end in (
            ("", "no", "Nothing was done"),
            ("stop db", "yes", "Done."),
            ("fence node2", "yes", "Nothing was done"),
            ("fence node2", "node2", "Done."),
        ):
            monitor.lines.put_nowait(typed) if typed else None
            await ear.until("Type node2 to do it, or no." if typed.startswith("fence") else "Type yes or no.")
            monitor.lines.put_nowait(answer)
            await ear.until(end)
        for typed in ("stop nothing-such", "stop"):
            monitor.lines.put_nowait(typed)
        await ear.until("there is no resource nothing-such")
        await ear.until("Type: stop RESOURCE")
        monitor.lines.put_nowait("yes")
        await ear.until("Unknown command: yes")
        monitor.lines.put_nowait("log")
        await ear.until("hashell resource stop db   # ")
        assert stage.operator.actions == [Action("stop", "db"), Action("fence", "node2")]


async def test_who_waits_for_a_change_is_answered_and_may_change_more(monkeypatch: pytest.MonkeyPatch) -> None:
    stage, finished = Stage(), asyncio.Event()
    at_once = stage.operator.carry_out

    async def carry_out(action: Action, tell: ProgressCallback, accepted=()) -> bool:
        if action.verb == "fence":
            await finished.wait()
        return await at_once(action, tell)

    monkeypatch.setattr(stage.operator, "carry_out", carry_out)
    async with plain(stage) as (monitor, ear):
        for typed, question, answer in (
            ("fence node2", "Type node2 to do it, or no.", "node2"),
            ("stop db", "Type yes or no.", "yes"),
        ):
            monitor.lines.put_nowait(typed)
            await ear.until(question)
            monitor.lines.put_nowait(answer)
        await ear.until("Done: resource stop db.")
        monitor.lines.put_nowait("status")
        await ear.until("resources run")
        monitor.lines.put_nowait(None)
        await ear.until("node fence node2 is still in progress: the monitor exits when it completes.")
        finished.set()
        await ear.until("Done.")
    assert stage.operator.actions == [Action("stop", "db"), Action("fence", "node2")]


class Way:
    """A way back that nobody but the user ends."""

    cut = "the way in is gone"

    def __init__(self) -> None:
        self.kept = False

    def ended(self) -> str:
        return ""

    async def keep(self) -> bool:
        self.kept = True
        return True


async def test_who_may_have_locked_himself_out_can_look_before_he_says_that_he_is_there(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    way = Way()

    async def of(*about: object) -> Way:
        return way

    monkeypatch.setattr(repl.PendingRollback, "of", of)
    async with plain(Stage()) as (monitor, ear):
        monitor.lines.put_nowait("stop db")
        await ear.until("Type yes or no.")
        monitor.lines.put_nowait("yes")
        await ear.until("Type keep to confirm")
        monitor.lines.put_nowait("nodes")
        await ear.until("Node node1")
        assert not way.kept
        monitor.lines.put_nowait("keep")
        await ear.until("Kept.")
        await ear.until("Done.")
    assert way.kept


async def test_who_may_only_look_changes_nothing() -> None:
    stage = Stage()
    async with plain(stage, read_only=True) as (monitor, ear):
        for word, known in ACTIONS.items():
            monitor.lines.put_nowait(" ".join((word, *(["db"] * len(known.takes)))))
            await ear.until("read-only")
        assert not stage.operator.actions


async def test_who_may_only_look_asks_the_shell_for_what_it_tells() -> None:
    stage = Stage()
    async with plain(stage, read_only=True) as (monitor, ear):
        for refused in ("resource stop db", "history show /etc/shadow"):
            monitor.lines.put_nowait(refused)
            await ear.until("read-only")
        monitor.lines.put_nowait("configure show")
        monitor.lines.put_nowait("help")
        await ear.until("You can also type hashell commands")
    assert stage.operator.commands == ["configure show"]


async def test_what_a_command_says_has_no_passwords(monkeypatch: pytest.MonkeyPatch) -> None:
    stage = Stage()

    async def run(command: str, tell: ProgressCallback | None, accepted=()) -> str:
        return f"{command}: test_passwd=sesame"

    monkeypatch.setattr(stage.operator, "run", run)
    async with plain(stage) as (monitor, ear):
        monitor.lines.put_nowait("configure show")
        assert await ear.until("configure show: ") == "configure show: test_passwd=******"
        monitor.lines.put_nowait("resource cleanup")
        await ear.until("Type yes or no.")
        monitor.lines.put_nowait("yes")
        assert await ear.until("resource cleanup: ") == "resource cleanup: test_passwd=******"


async def test_of_several_clusters_each_line_says_which() -> None:
    first, second = Stage(), Stage()
    second.cib.find("configuration/crm_config/cluster_property_set/nvpair[@name='cluster-name']").set("value", "other")
    async with plain(first, second) as (monitor, ear):
        monitor.lines.put_nowait("cluster other")
        await ear.until("Cluster other, monitored through")
        second.becomes(cluster(db_failed=True))
        await ear.until("lab: New problem")


def test_as_a_program_it_needs_no_terminal_and_ends_with_what_is_typed(tmp_path: Path) -> None:
    done = subprocess.run(
        [sys.executable, "-m", "hashell.cli", "monitor", "--plain", "-x", str(cib_file(tmp_path))],
        input="configure show db\n",
        capture_output=True,
        text=True,
        timeout=120,
        env={**os.environ, "XDG_STATE_HOME": str(tmp_path)},
    )
    assert done.returncode == 0 and "primitive db" in done.stdout, done.stderr


async def test_no_answer_counts_that_was_there_before_its_question() -> None:
    stage = Stage()
    async with plain(stage) as (monitor, ear):
        for typed in ("fence node2", "node2", "stop db", "yes"):
            monitor.lines.put_nowait(typed)
        for _ in range(2):
            await ear.until("the answer came before the question")
        monitor.lines.put_nowait("stop db")
        await ear.until("Type yes or no.")
        monitor.lines.put_nowait(None)  # the end of what is typed
        await ear.until("Nothing was done")
    assert not stage.operator.actions


async def test_an_open_quote_is_a_mistake_of_who_types() -> None:
    async with plain(Stage()) as (monitor, ear):
        monitor.lines.put_nowait("resource stop o'brien")
        await ear.until("quotation")


async def test_the_log_as_a_script_takes_back_nothing_else(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    stage = Stage()
    stage.watched = target_for_source(FileSource(cib_file(tmp_path)))
    async with plain(stage) as (monitor, ear):
        for typed in ("stop db", "undo"):
            monitor.lines.put_nowait(typed)
            await ear.until("Type yes or no.")
            monitor.lines.put_nowait("yes")
            await ear.until("Done.")
        monitor.lines.put_nowait("log")
        assert "rolled back" in await ear.until("# hashell resource stop db")
        await ear.until("# hashell configure rollback")


def test_countdown_is_read_once_and_its_expiry_solves_nothing() -> None:
    held = Problem("fenced in 5 s", Advice("`node fence n1`"), "node", "n1", "n1", has_countdown=True)
    expired = Problem("waiting to be fenced", Advice("`node clearstate n1`"), "node", "n1", "n1")
    assert not [*changed_lines([held], [replace(held, what="fenced in 4 s")])]
    assert len([*changed_lines([held], [expired])]) == len([*changed_lines([held], [])]) == 1
