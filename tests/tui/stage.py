"""A monitor on a stage: sources that can be changed, frozen and lost, and an operator that writes down its actions."""

from __future__ import annotations

import asyncio
import contextlib
import unicodedata
from collections.abc import AsyncIterator, Callable
from typing import Any

from lxml import etree
from textual.events import Key
from textual.keys import REPLACED_KEYS, _character_to_key, _get_unicode_name_from_key
from textual.pilot import Pilot
from textual.screen import Screen
from textual.widgets import Static

from hashell.client.diagnostics import Refused
from hashell.client.fencing.history import FencingEvent
from hashell.client.undo.change import Change, change_between
from hashell.history.replay import Replay
from hashell.model.diagnostics import HashellError
from hashell.model.quorum.votes import Votes
from hashell.operations.actions import Action
from hashell.status.dashboard.snapshot import Snapshot, snapshot_of
from hashell.status.membership.ring_status import LinkView, RingView
from hashell.tui.app import Monitor
from hashell.tui.cluster_changes.executor import ProgressCallback
from hashell.tui.data_sources.clusters import MonitorTarget
from hashell.tui.type_ahead import ConfirmationMixin, TypeAhead
from tests.status.clusters import cluster
from tests.support import patience

#: When the looks are taken, epoch seconds.
NOW = 1_700_000_100.0
RING = RingView(
    here=1,
    names={1: "node1", 2: "node2"},
    transport="knet",
    token=1.0,
    configured_token=1.0,
    coefficient=0.65,
    members=(1, 2),
    links=(LinkView(2, 0, "10.0.0.1", "10.0.0.2", True, loss=0.0, latency=0.00021),),
    votes=Votes(3, 3, 2, {1: 1, 2: 1}),
    addresses={1: "10.0.0.1", 2: ""},
    facts={"totem.token": "1000"},
)
FENCING = (FencingEvent("node3", "reboot", "success", "node1", "node1", "stonith_admin.7", 1_699_996_500, ""),)


class Source:
    """One connection."""

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self.lost: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        self.changed: Callable[[], None] = lambda: None

    async def snapshot(self) -> Snapshot:
        return snapshot_of(self._stage.cib, self._stage.fencing, when=NOW, ring=RING)

    def on_change(self, callback: Callable[[], None]) -> None:
        self.changed = callback

    async def alive(self) -> None:
        if self._stage.frozen:
            await asyncio.Event().wait()

    async def wait_lost(self) -> str:
        return await self.lost

    async def close(self) -> None:
        pass


class Recorder:
    """An operator that only writes down what it is asked for."""

    def __init__(self) -> None:
        self.actions: list[Action] = []
        self.changes: list[Change] = []
        self.taken_back: list[str] = []
        self.commands: list[str] = []
        self.refuse = False

    async def carry_out(self, action: Action, tell: ProgressCallback, accepted=()) -> bool:
        if self.refuse:
            raise HashellError(Refused(what=action.verb, reason="the cluster says no"))
        self.actions.append(action)
        reversible = action.verb not in ("fence", "confirm", "cleanup", "refresh")
        if reversible:
            self.changes.append(change_between(cluster(), cluster(), str(action), NOW, str(action)))
        return reversible

    async def wait_for_commits(self) -> None:
        pass

    def last(self, cib: etree._Element) -> Change | None:
        return self.changes[-1] if self.changes else None

    def undone(self, cib: etree._Element) -> list[float]:
        return []

    async def roll_back(self, change: Change, tell: ProgressCallback, accepted=()) -> None:
        if self.refuse:
            raise HashellError(Refused(what=change.command, reason="the cluster says no"))
        self.changes.remove(change)
        self.taken_back.append(change.command)

    async def run(self, command: str, tell: ProgressCallback | None, accepted=()) -> str:
        self.commands.append(command)
        return ""


class Stage:
    """One watched cluster."""

    def __init__(self, cib: etree._Element | None = None, replay: Replay | None = None, name: str = "stage") -> None:
        self.cib = cluster() if cib is None else cib
        self.fencing: tuple[FencingEvent, ...] = FENCING
        self.frozen = self.unreachable = False
        self.answers = asyncio.Event()  #: whoever connects waits for it
        self.answers.set()
        self.sources: list[Source] = []
        self.operator = Recorder()
        self.watched = MonitorTarget(name, self.connect, self.operator, replay)

    async def connect(self) -> Source:
        await self.answers.wait()
        if self.unreachable:
            raise HashellError(Refused(what="connecting", reason="nobody is there"))
        self.sources.append(Source(self))
        return self.sources[-1]

    def becomes(self, cib: etree._Element) -> None:
        """The cluster is another way from now on, and says so."""
        self.cib = cib
        self.sources[-1].changed()

    @contextlib.asynccontextmanager
    async def open(
        self, size: tuple[int, int] = (120, 34), **options: bool
    ) -> AsyncIterator[tuple[Monitor, Pilot[int]]]:
        app = Monitor([self.watched], **options)
        async with app.run_test(size=size, notifications=True) as pilot:
            await until(pilot, lambda: not app.views[0].trouble)
            yield app, pilot


async def until(pilot: Pilot[Any], condition: Callable[[], bool]) -> None:
    """Let the monitor go on until something holds. What takes long is asked for less often.

    It is asked only when the monitor is at rest: what was set going together with it has happened then, too.
    """

    async def holds_when_drawn() -> bool:
        await drawn(pilot)
        if pilot.app._exception is not None:
            raise pilot.app._exception
        return condition()

    try:
        await patience.until(holds_when_drawn)
    except patience.WaitTimeout as error:
        screen = "\n".join(strip.text.rstrip() for strip in pilot.app.screen._compositor.render_strips())
        error.add_note(f"The monitor shows:\n{screen}")
        raise


def text_of(app: Monitor, selector: str) -> str:
    return str(app.screen_stack[0].query_one(selector, Static).render())


def header(app: Monitor) -> str:
    return text_of(app, "#header")


def rows(app: Monitor) -> dict[str, list[str]]:
    """The texts of the open tab by key."""
    return {row.key: [text for text, _ in row.cells] for row in app.grid().rows}


async def press(pilot: Pilot[Any], *keys: str) -> None:
    """Press each key when the one before it has had its effect, and wait for the effect of the last."""
    for key in keys:
        if isinstance(pilot.app.screen, ConfirmationMixin):
            await drawn(pilot)
        pilot.app.post_message(key_event(key))
        await _at_rest()
        while isinstance(pilot.app, TypeAhead) and pilot.app.is_dealing:
            await asyncio.sleep(0.005)
            await _at_rest()
    await drawn(pilot)


async def drawn(pilot: Pilot[Any]) -> None:
    """What has changed is on the screen, and what follows from that as well."""
    for _ in range(5):  # something may change with each picture
        await _at_rest()
        if not _has_to_draw(pilot.app.screen):
            return
        pilot.app.screen._on_timer_update()
    await _at_rest()


async def _at_rest() -> None:
    """Let everybody do what he has to do, until all wait for the clock or for another process."""
    ready = asyncio.get_running_loop()._ready  # type: ignore[attr-defined]  # what the loop would run next
    while ready:
        await asyncio.sleep(0)


def _has_to_draw(screen: Screen[Any]) -> bool:
    wanted = screen._layout_required, screen._scroll_required, screen._repaint_required, screen._recompose_required
    return any(wanted) or bool(screen._dirty_widgets) or bool(screen._callbacks)


def key_event(key: str) -> Key:
    """What a terminal's driver makes of a key that is named as in bindings, or of a letter."""
    name = _character_to_key(key) if len(key) == 1 and not key.isalnum() else key
    try:
        character = unicodedata.lookup(_get_unicode_name_from_key(REPLACED_KEYS.get(name, name)))
    except KeyError:
        character = key if len(key) == 1 else None
    return Key(name, character)
