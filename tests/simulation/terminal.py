"""Runs hashell's real commands against a simulated node.

A command blocks, so it has a thread. That thread and the simulation take turns, which keeps the run deterministic.
"""

from __future__ import annotations

import asyncio
import io
import threading
from collections.abc import Callable, Coroutine, Iterable
from concurrent.futures import Future
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

from lxml import etree

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.client.cluster import Cluster
from hashell.client.connection import Connection
from hashell.client.diagnostics import Conflict, failed
from hashell.client.live_cluster import _build_patch
from hashell.client.sources import FileSource
from hashell.client.undo.history_file import Record
from hashell.grammar.agent_metadata import AgentInfo
from hashell.grammar.tokenizer import logical_lines, split_words
from hashell.model.agent_metadata import Action
from hashell.model.cib.version import CibVersion
from hashell.model.diagnostics import HashellError
from hashell.operations import wait
from hashell.operations.apply import converge
from hashell.operations.caller import Caller
from hashell.operations.harm import Risk
from hashell.operations.proposal import TextRequest
from hashell.operations.results import DISRUPTIONS
from hashell.shell import session as shell
from hashell.shell.dispatch import run_words
from hashell.shell.output import Output
from tests.simulation.session import Session, Waits, is_outdated

_POLL_SECONDS = 0.25
_PATIENCE = 120.0  #: seconds after which the user gives up waiting
_PATH = Path("simulated")
_ACTIONS = ("start", "stop", "monitor", "promote", "demote", "notify", "migrate_to", "migrate_from")
_AGENT = AgentInfo(actions=tuple(Action(name=name) for name in _ACTIONS))
OnCommit = Callable[[etree._Element, etree._Element], None]


class History(Record):
    """A rollback record in memory."""

    def __init__(self) -> None:
        super().__init__(FileSource(_PATH), {})
        self._changes: list[str] = []

    def _locked(self):
        return nullcontext()

    def _texts(self) -> list[str]:
        return self._changes

    def _write(self, changes: list[str]) -> None:
        self._changes = changes


class _SimulatedCluster(Session, Cluster):
    """A live cluster without sockets. Its source is no node, so that no command inspects the real host."""

    live = True
    commit = Cluster.commit

    def __init__(self, session: Session, on_commit: OnCommit) -> None:
        Session.__init__(self, session.node, session.history)
        Cluster.__init__(self, FileSource(_PATH, when=session.node.epoch))
        self._record, self._announce = session.history, on_commit
        self._deadline, self._boot = self._world.now + _PATIENCE, self.node.started

    async def cib(self) -> etree._Element:
        return self.read()

    async def _commit(self, old: etree._Element, new: etree._Element) -> None:
        while CibVersion.of(current := self.read())[:2] == CibVersion.of(old)[:2]:
            if (change := _build_patch(current, new)) is None:
                return
            self._announce(old, new)
            answers = self.send_patch(change)
            while not answers:
                await self._sleep()
            if not is_outdated(answers[0]):
                return
        raise HashellError(Conflict(expected=str(CibVersion.of(old)), found=str(CibVersion.of(current))))

    async def _sleep(self) -> None:
        await asyncio.sleep(_POLL_SECONDS)
        if self._world.now > self._deadline or not self.node.up or self.node.started != self._boot:
            raise failed("the user has stopped waiting", reason="timed-out")

    async def wait_idle(self, seconds: float, on_wait: object = None) -> bool:
        await self._sleep()
        while not self._world.is_idle():
            await self._sleep()
        return True

    async def fencing_history(self, target: str = "") -> list:
        return []

    async def lacks_quorum(self) -> bool:
        return self.read().get("have-quorum") == "0"


class Terminal(Connection):
    """One user's commands on one node. `on_commit` gets the old and the new CIB before each change is sent.

    `heed` gets the risks that a command announces, and raises HashellError to decline. All other questions get a yes.
    """

    def __init__(self, session: Session, on_commit: OnCommit, heed: Callable[[Iterable[Risk]], None]) -> None:
        super().__init__(dict, place=lambda: self.opened.source, is_local=True)
        self.opened = _SimulatedCluster(session, on_commit)
        self._node, self._heed = session.node, heed
        self._may_run, self._has_paused = threading.Semaphore(0), threading.Semaphore(0)

    def type(self, line: str) -> Waits:
        """Run a line of the shell, and return its output. Raises HashellError."""
        text = io.StringIO()
        session = shell.Session(shell.Options(yes=True), Output("plain", stdout=text, stderr=text))
        session.preferences.values = {"core.check_mode": "relaxed"}  # The simulated agents declare no parameters.
        session.apply_preferences()
        session.connection = self
        session.terminal = line.startswith("configure edit")
        session.confirm_risks = lambda risks, **_: self._heed(risks)
        try:
            yield from self._call(lambda: run_words(session, split_words(logical_lines(line)[0])))
        except HashellError:
            self._node.world.note(f"OUTPUT {text.getvalue()!r}")
            raise
        return text.getvalue()

    def apply(self, text: str, *, prune: bool) -> Waits:
        """Do what `hashell apply` does with a file. Raises HashellError."""
        caller = Caller({}, self.opened.source, on_risks=self._heed)
        caller.connection, self.purpose = self, "apply"
        request = TextRequest({"export.crm": text}, prune=prune, force=True)
        yield from self._call(lambda: converge(caller, request, DISRUPTIONS, "", 0))

    def end(self) -> None:
        """Keep the connection, which a command could not open again."""

    def run(self, work: Coroutine):
        task = self._node.machine.loop.create_task(work)
        task.add_done_callback(lambda _: self._resume())
        self._has_paused.release()
        self._may_run.acquire()
        return task.result()

    def _call(self, command: Callable[[], object]) -> Waits:
        result: Future = Future()

        def run() -> None:
            self._may_run.acquire()
            try:
                result.set_result(command())
            except BaseException as error:
                result.set_exception(error)
            self._has_paused.release()

        self.opened.record.begin_command()
        threading.Thread(target=run, daemon=True).start()
        self._resume()
        yield result.done, float("inf")
        result.result()

    def _resume(self) -> None:
        """Let the command run until it waits or ends, with the node's clock, and without the real host's agents."""
        clock = SimpleNamespace(time=lambda: self._node.epoch, monotonic=lambda: self._node.monotonic)
        with patch.object(wait, "time", clock), patch.object(ClusterAgents, "info", lambda *_: _AGENT):
            self._may_run.release()
            self._has_paused.acquire()
