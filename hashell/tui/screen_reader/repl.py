"""The interactive loop of the monitor's screen reader mode: prints cluster changes and runs typed commands."""

from __future__ import annotations

import asyncio
import os
import threading
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator
from functools import partial
from typing import TYPE_CHECKING

from hashell.client.user_identity import describe_user
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import redact_command
from hashell.operations.actions import edit_copy
from hashell.prediction.what_if import WhatIfResult, fail_resource, lose_node
from hashell.status.dashboard.notices import format_problem_count
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.snapshot import Snapshot
from hashell.status.membership.lease_view import expected_lease
from hashell.tui.cluster_changes.command_runner import classify_command
from hashell.tui.cluster_changes.preview import (
    PlannedChange,
    planned_action,
    planned_command,
    planned_undo,
    preview_change,
)
from hashell.tui.cluster_changes.prompts import change_label, command_warning, describe_rollback, prompt_for
from hashell.tui.cluster_view import ClusterView
from hashell.tui.data_sources.clusters import MonitorTarget
from hashell.tui.draft.command_log import ROLLBACK
from hashell.tui.endpoints import build_feed
from hashell.tui.screen_reader.commands import ACTIONS, PROMPT_COMMANDS, QUERIES, TABS, help_lines, parse_action
from hashell.tui.screen_reader.formatting import (
    changed_lines,
    event_line,
    node_lines,
    problem_lines,
    resource_lines,
    summary,
    tab_lines,
)
from hashell.tui.screens.commit_confirm import PendingRollback
from hashell.tui.search.completion import CommandCompletions
from hashell.why.detail_report import DetailReport, build_node_details, build_resource_details

if TYPE_CHECKING:
    from hashell.tui.cluster_changes.executor import ClusterChangeExecutor, ProgressCallback

Say = Callable[[str], None]
Work = Callable[["ProgressCallback"], Awaitable[object]]  # a shell command returns its output
_YES = ("yes", "y")
# Seconds between checks whether a change has been rolled back.
_POLL_SECONDS = 1.0


class PlainMonitor:
    """The cluster monitor for screen readers, which reads commands and prints plain lines of text.

    The callback `say` prints one line. Input is read from the queue `lines`, where None means end of file.
    """

    def __init__(self, watched: list[MonitorTarget], say: Say, *, read_only: bool = False) -> None:
        self.views = [ClusterView(one) for one in watched]
        self.feeds = [build_feed(view, self._came, self._handle_connection_state) for view in self.views]
        self.lines: asyncio.Queue[str | None] = asyncio.Queue()
        self.current = 0
        self._say, self._read_only = say, read_only
        self._told: dict[ClusterView, tuple[set[object], list[Problem], str]] = {}
        self._begun = asyncio.Event()  # set once a connection has succeeded or failed
        self._changes = asyncio.TaskGroup()  # changes run here, so that input is still handled
        self._under_way: list[str] = []
        self._backs: list[PendingRollback] = []  # changes that are rolled back unless the user confirms them
        self._is_left = False

    @property
    def view(self) -> ClusterView:
        return self.views[self.current]

    @property
    def operator(self) -> ClusterChangeExecutor | None:
        """The executor for cluster changes requested in screen reader mode, or None if the session is read-only."""
        return None if self._read_only else self.view.watched.operator

    def say(self, lines: Iterable[str]) -> None:
        for line in lines:
            self._say(line)

    async def run(self) -> None:
        """Process commands until `quit` or end of input, then wait for changes still in progress."""
        feeds = [asyncio.ensure_future(feed.run()) for feed in self.feeds]
        try:
            async with self._changes:
                watch = self._changes.create_task(_propagate_feed_failure(feeds))
                while (line := await self._read_line()) is not None and line.strip() != "quit":
                    await self._begun.wait()
                    await self._dispatch(line.split())
                watch.cancel()
                self._is_left = True
                self.say(
                    f"{name} is still in progress: the monitor exits when it completes." for name in self._under_way
                )
        except ExceptionGroup as group:
            raise group.exceptions[0] from None  # unwrap it, so that callers can recognize a broken pipe
        finally:
            for task in feeds:
                task.cancel()
            await asyncio.gather(*feeds, return_exceptions=True)

    # -- cluster updates ----------------------------------------------------------------------------------------

    def _came(self, view: ClusterView, shot: Snapshot) -> None:
        """Store a new cluster status snapshot, and print the events and problem changes since the previous one."""
        view.came(shot)
        self._begun.set()
        findings = view.findings()
        events, known = set[object](view.events()), self._told.get(view)
        self._told[view] = events, findings, view.watched.name
        if known is None:
            view.trouble = ""
            self.say(summary(view, 0.0))
            self._say("Changes are reported as they happen. Type help and Enter for the commands.")
            return
        who = f"{view.name}: " if len(self.views) > 1 else ""
        if view.watched.name != known[2]:
            self._say(f"{view.name} is now monitored through {view.watched.name}.")
        self.say(who + event_line(event) for event in view.events() if event not in known[0])
        self.say(who + line for line in changed_lines(known[1], findings))

    def _handle_connection_state(self, view: ClusterView, trouble: str) -> None:
        if trouble != view.trouble and (trouble or view.trouble != "connecting"):
            told = f"STALE: {trouble}. Earlier output may be outdated" if trouble else "Connection restored"
            self._say(f"{view.name}: {told}.")
        view.trouble = trouble
        self._begun.set()

    # -- input --------------------------------------------------------------------------------------------------

    async def _read_line(self) -> str | None:
        """Return the user's next input line, or None at the end of input.

        While changes await automatic rollback, the line `keep` confirms them and is not returned.
        """
        while (line := await self.lines.get()) is not None and self._backs and line.strip() == "keep":
            for back in list(self._backs):
                is_kept = await back.keep()
                self._say("Kept." if is_kept else "Too late: the change is being rolled back.")
                if is_kept:
                    self._backs.remove(back)
        return line

    async def _dispatch(self, words: list[str]) -> None:
        if not words:
            return
        verb, *rest = words
        known = QUERIES.get(verb) or ACTIONS.get(verb)
        try:
            if known is None or (verb not in ACTIONS and not known.fits(rest)):
                await self._shell(" ".join(words))
            elif not known.fits(rest):
                self._say(f"Type: {' '.join((verb, *known.takes))}")
            elif verb in ACTIONS:
                await self._act(verb, rest)
            else:
                self.say(await self._look(verb, rest))
        except HashellError as error:
            self.say(str(error).splitlines())

    async def _look(self, verb: str, rest: list[str]) -> Iterable[str]:
        view = self.view
        board, age = view.live.board, self.feeds[self.current].age
        if verb in TABS:
            return tab_lines(TABS[verb], view, time.time())
        match verb:
            case "status":
                return summary(view, age)
            case "problems":
                return problem_lines(view)
            case "nodes":
                return node_lines(board)
            case "resources":
                return resource_lines(board)
            case "clusters":
                return self._clusters()
            case "cluster":
                return self._go_to(rest[0])
            case "log":
                return view.script() or ["Nothing yet."]
            case "help":
                return help_lines(self.operator is not None, shell=self.view.watched.operator is not None)
        if view.live.cib is None:
            return ["No cluster data yet."]
        if verb == "why":
            return _detail_lines(await asyncio.to_thread(self._build_details, *rest))
        return (await self._simulate(verb, rest)).lines

    def _clusters(self) -> Iterator[str]:
        for view in self.views:
            found = format_problem_count(len(view.problems()), len(view.notices()))
            state = f"STALE, {view.trouble}" if view.trouble else found
            yield f"{view.name}: {state}, DC {view.live.board.leader}."

    def _go_to(self, name: str) -> Iterable[str]:
        found = next((number for number, view in enumerate(self.views) if view.name == name), None)
        if found is None:
            return [f"There is no cluster {name}. Type clusters to hear their names."]
        self.current = found
        return summary(self.view, self.feeds[found].age)

    def _build_details(self, name: str, node: str = "") -> DetailReport:
        shot = self.view.live
        if name in (each.name for each in shot.board.nodes):
            replay = self.view.watched.replay
            return build_node_details(shot, name, records=replay.records if replay is not None else None)
        return build_resource_details(shot, name, node)

    async def _simulate(self, verb: str, rest: list[str]) -> WhatIfResult:
        cib = self.view.live.cib
        assert cib is not None
        if verb == "fail":
            return await asyncio.to_thread(fail_resource, cib, *rest)
        lease = await expected_lease(self.view.watched.source)
        return await asyncio.to_thread(lose_node, cib, rest[0], lease, self.view.live.ring)

    # -- changes ------------------------------------------------------------------------------------------------

    async def _act(self, verb: str, rest: list[str]) -> None:
        if self.operator is None:
            self._say("This view is read-only.")
            return
        if verb == "undo":
            await self._undo(self.operator)
            return
        board = self.view.live.board
        nodes = [node.name for node in board.nodes]
        tickets = [ticket.id for ticket in self.view.live.tickets]
        action = parse_action(verb, rest, nodes, {view.id.partition(":")[0] for view in board.resources}, tickets)
        question, effect = prompt_for(action, PROMPT_COMMANDS)
        name = action.subject if verb == "fence" else ""
        if self.view.live.cib is not None:
            edit_copy(self.view.live.cib, action.edit)
        planned = planned_action(action, self.view.live.ring)
        if await self._confirm(question, effect, planned, name):
            self._follow(action.command, partial(self.operator.carry_out, action, accepted=planned.shown), planned)

    async def _undo(self, operator: ClusterChangeExecutor) -> None:
        await operator.wait_for_commits()
        cib = self.view.live.cib
        last = None if cib is None else operator.last(cib)
        if last is None:
            self._say("There is nothing to undo.")
            return
        question = f"Undo: {change_label(last)}?"
        planned = planned_undo(last)
        if await self._confirm(question, "\n".join(describe_rollback(last, describe_user())), planned, ""):
            self._follow(ROLLBACK, partial(operator.roll_back, last, accepted=planned.shown), planned)

    async def _shell(self, command: str) -> None:
        """Run a hashell command. One that makes changes needs confirmation, and is refused in read-only mode."""
        operator, words = self.view.watched.operator, CommandCompletions(self.view.watched.source)
        if operator is not None:
            await words.ask("", lambda: None)
        if operator is None or not words.is_command(command):
            self._say(f"Unknown command: {command}. Type help.")
            return
        meant = await classify_command(command)
        name, planned = meant.subject if meant.grave else "", planned_command(command, meant, self.view.live.ring)
        if meant.is_open if self._read_only else meant.tells:
            self.say(self.view.redact(await operator.run(command, None)).splitlines())
        elif self._read_only:
            self._say("This view is read-only.")
        elif await self._confirm(f"Run the command {redact_command(command)}?", command_warning(meant), planned, name):
            self._follow(command, partial(operator.run, command, accepted=planned.shown), planned)

    async def _confirm(self, question: str, effect: str, planned: PlannedChange, name: str) -> bool:
        """Print the predicted effects of a cluster change, and return whether the user confirms it.

        For an irreversible change, the user must type the target's name instead of "yes".
        """
        self._say(question)
        self.say(effect.splitlines())
        if (cib := self.view.live.cib) is not None:
            try:
                self.say(
                    f"What will happen: {line}."
                    for line in await preview_change(planned, cib, self.view.watched.source)
                )
            except HashellError as error:
                self._say(f"Cannot predict the effects: {error}")
        await asyncio.sleep(0)  # let input typed so far reach the queue
        is_early = not self.lines.empty()
        self._say(f"Type {name} to do it, or no." if name else "Type yes or no.")
        line = await self._read_line()
        if line is None:
            self.lines.put_nowait(None)  # the main loop must see the end of input too
        answer = (line or "").strip()
        agreed = answer == name if name else answer.lower() in _YES
        if not agreed or is_early:
            self._say("Nothing was done: the answer came before the question." if agreed else "Nothing was done.")
        return agreed and not is_early

    def _follow(self, command: str, work: Work, planned: PlannedChange) -> None:
        """Start a cluster change that the user requested as a background task, which prints progress and result."""
        self._changes.create_task(self._run_change(command, work, planned))

    async def _run_change(self, command: str, work: Work, planned: PlannedChange) -> None:
        last, name, view, began = "", redact_command(command), self.view, time.time()

        def tell(doing: str) -> None:
            nonlocal last
            if doing and doing != last:
                self._say(f"In progress: {doing}.")
            last = doing

        self._under_way.append(name)
        try:
            back = await PendingRollback.of(planned, view.live.cib, view.watched.source)
            try:
                said = await work(tell)
            except HashellError:
                view.note(command, began, failed=True)
                raise
            finally:
                if back is not None:
                    await self._await_confirmation(back)
            view.note(command, began)
            await self.feeds[self.views.index(view)].catch_up()
            self.say(view.redact(said).splitlines() if isinstance(said, str) else ())
            self._say("Done." if self._under_way == [name] else f"Done: {name}.")
        except HashellError as error:
            self.say(str(error).splitlines())
        finally:
            self._under_way.remove(name)

    async def _await_confirmation(self, back: PendingRollback) -> None:
        """Ask the user to confirm a change that may have disconnected them, and wait for the outcome."""
        self._say(f"{back.cut[:1].upper()}{back.cut[1:]}. Type keep to confirm the change, or it is rolled back.")
        self._backs.append(back)
        while back in self._backs and not self._is_left:
            if ended := back.ended():
                self._backs.remove(back)
                self._say(ended)
            else:
                await asyncio.sleep(_POLL_SECONDS)


def _detail_lines(story: DetailReport) -> Iterator[str]:
    yield f"{story.title}."
    for heading, lines in story.sections:
        yield f"{heading}:"
        yield from lines
    yield from (f"First {step}." for step in story.by_hand)
    yield from (f"What would help: {command}" for command in story.commands)


def run_plain_monitor(watched: list[MonitorTarget], *, read_only: bool) -> None:
    """Run the monitor in screen reader mode (--plain) on stdin and stdout."""

    async def run() -> None:
        monitor = PlainMonitor(watched, partial(print, flush=True), read_only=read_only)
        loop = asyncio.get_running_loop()
        reader = threading.Thread(
            target=_read, args=(lambda line: loop.call_soon_threadsafe(monitor.lines.put_nowait, line),), daemon=True
        )
        reader.start()
        await monitor.run()

    asyncio.run(run())


async def _propagate_feed_failure(feeds: list[asyncio.Task[None]]) -> None:
    """Wait until a task that reads cluster status ends, and re-raise its exception.

    Otherwise updates would stop unnoticed, and the cluster would appear unchanged.
    """
    ended, _ = await asyncio.wait(feeds, return_when=asyncio.FIRST_COMPLETED)
    ended.pop().result()


def _read(take: Callable[[str | None], object]) -> None:
    """Read standard input and pass each line to the callback, then None at the end of input.

    The file descriptor is read directly, because no thread may hold the lock of sys.stdin at exit.
    """
    rest = b""
    while data := os.read(0, 4096):
        *whole, rest = (rest + data).split(b"\n")
        for line in whole:
            take(line.decode(errors="replace"))
    take(None)
