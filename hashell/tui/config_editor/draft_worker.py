"""The worker thread that performs all operations on a cluster's draft (uncommitted) configuration.

These operations may wait for a daemon or an agent, so they must not run in the UI thread.
"""

from __future__ import annotations

import asyncio
import copy
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import TypeVar

from lxml import etree

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.client.connection import Connection
from hashell.client.user_identity import describe_user
from hashell.grammar.configuration import Configuration
from hashell.grammar.parse.parser import CrmParser
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import HashellError
from hashell.prediction.impact import format_name_list
from hashell.status.dashboard.board_builder import build_board
from hashell.tui.draft.changes import DraftConflict
from hashell.tui.draft.draft import Draft
from hashell.tui.draft.store import ResumedDraft
from hashell.tui.draft.tree import Entry, outline

T = TypeVar("T")


def _empty_configuration() -> Configuration:
    return Configuration(etree.Element("cib"))


@dataclass(frozen=True)
class DraftSnapshot:
    """An immutable snapshot of the draft configuration after its latest edit."""

    entries: tuple[Entry, ...] = ()
    changed: int = 0
    config: Configuration = field(default_factory=_empty_configuration)
    original: Configuration = field(default_factory=_empty_configuration)

    def text(self, name: str, *, reveal: bool = False) -> str:
        """Return the crm statement for a configuration object in the editor, or '' if there is no such object.

        If the uncommitted changes delete the object, its original definition is returned.
        """
        for config in (self.config, self.original):
            element = config.find(name)
            if element is not None:
                return config.text_of(element, config.style(reveal))
        return ""


class StaticConnection(Connection):
    """A stand-in for a cluster connection that always returns the same CIB.

    It lets the editor display a historical or read-only configuration.
    """

    def __init__(self, cib: etree._Element) -> None:
        super().__init__()
        self._cib = cib

    def read_cib(self) -> etree._Element:
        return copy.deepcopy(self._cib)


class DraftWorker:
    """Runs all operations on one cluster's draft (uncommitted) configuration in a single worker thread.

    The draft is created on first use. If `lasting` is true, the draft persists across sessions: a previously saved
    draft is loaded, and each change is saved to disk.
    """

    def __init__(self, connect: Callable[[], Connection], *, lasting: bool = False) -> None:
        self.connect = connect
        self.picture = DraftSnapshot()
        self.overlaps: tuple[DraftConflict, ...] = ()  # conflicts with other users' commits
        self._resumed: ResumedDraft | None = None  # the saved draft that was resumed
        self._lasting = lasting
        self._current: etree._Element | None = None
        self._pool = ThreadPoolExecutor(1, thread_name_prefix="hashell-draft")
        self._draft: Draft | None = None
        self._closed = False

    async def do(self, work: Callable[[Draft], T]) -> T:
        """Queue a function to run on the draft configuration in the worker thread, and return its result.

        Raises HashellError.
        """
        if self._closed:
            raise asyncio.CancelledError  # the monitor is exiting, so the result is not needed
        before = self.picture
        result, self.picture = await asyncio.get_running_loop().run_in_executor(self._pool, self._work, work)
        if self._lasting and self.picture is not before and not self._closed:
            self._pool.submit(self._autosave)  # save in the background
        return result

    async def build_form(self, make: Callable[[Configuration, ClusterAgents], T]) -> T:
        """Build an editor form by calling `make` on the user's uncommitted configuration. Raises HashellError.

        The form sees a snapshot, so later edits do not affect it. Building it may run an agent to get its metadata.
        """

        def work(draft: Draft) -> T:
            return make(Configuration(draft.config.root, draft.agents, CrmParser()), draft.agents)

        return await self.do(work)

    async def break_off(self) -> None:
        """Interrupt a draft operation that is waiting for a node's reply, so that it fails as if disconnected."""
        if self._draft is not None:
            await asyncio.to_thread(self._draft.break_off)

    async def follow(self, cib: etree._Element) -> None:
        """Merge a newer CIB into the draft configuration. The caller must not modify the CIB afterwards."""
        self._current = cib
        await self.settle({})

    async def settle(self, settled: Mapping[str, bool]) -> None:
        """Merge the cluster's latest CIB into the draft, applying the user's conflict resolutions.

        `settled` maps object ids to whether the draft's version wins. Unresolved conflicts are recorded.
        """
        cib = self._current
        assert cib is not None

        def work(draft: Draft) -> tuple[DraftConflict, ...]:
            try:
                draft.follow(cib, settled)
            except HashellError:
                return draft.overlaps(cib)
            return ()

        self.overlaps = await self.do(work)

    def take_resumed(self) -> str | None:
        """Return and clear the pending notification that a saved draft configuration was restored, or None."""
        found, self._resumed = self._resumed, None
        if found is None:
            return None
        others = [name for name in found.whose if name != describe_user()]
        whose = "The draft" if others else "Your draft"
        said = (
            f"{whose} from the last session{f' (by {format_name_list(others)})' if others else ''} was restored; "
            "^Z discards it"
        )
        return said + (
            f". Others have since changed {', '.join(found.lost)}; their version is kept" if found.lost else ""
        )

    @property
    def trouble(self) -> str:
        """A warning that names the edited objects that another user has also changed, or '' if there are none."""
        names = ", ".join(overlap.name for overlap in self.overlaps)
        return f"another user has also changed {names}: ^S shows both" if names else ""

    def _autosave(self) -> None:
        """Autosave the draft so that it survives a crash. Write errors are reported only when the user quits."""
        if self._draft is not None and self._lasting:
            with suppress(HashellError):
                self._draft.autosave()

    def _work(self, work: Callable[[Draft], T]) -> tuple[T, DraftSnapshot]:
        if self._draft is None:
            self._draft = Draft(self.connect(), running_resource_ids)
            if self._lasting:
                self._resumed = self._draft.resume()
        self._draft.disconnect_if_source_changed()
        return work(self._draft), self._look(self._draft)

    def _look(self, draft: Draft) -> DraftSnapshot:
        config, original, known = draft.config, draft.original, self.picture
        if config.root is known.config.root and original is known.original:
            return known
        marks = draft.marks()
        still = Configuration(config.root, draft.agents, config.parser)  # later edits replace the draft's own root
        still.obscure = config.obscure
        return DraftSnapshot(tuple(outline(original, config, marks)), len(marks), still, original)

    async def keep(self) -> None:
        """Save the uncommitted configuration changes for the next session. Raises HashellError."""
        await self.do(Draft.keep)
        self._lasting = False  # do not save it again on close

    def close(self) -> None:
        """Stop the draft's worker thread once its queued operations have finished."""
        if self._draft is not None and not self._closed:
            self._pool.submit(self._end, self._draft)
        self._closed = True
        self._pool.shutdown(wait=False)

    def _end(self, draft: Draft) -> None:
        try:
            if self._lasting:
                draft.keep()
        finally:
            draft.close()


def running_resource_ids(cib: etree._Element) -> set[str]:
    """Return the ids of the resources that are running according to a CIB."""
    if cib.find("status/node_state") is None:
        return set()
    return {view.id for view in build_board(cib).resources if view.nodes}
