"""Cluster-wide confirmation of a change that is otherwise rolled back automatically.

If the change moves a virtual IP, the user may reconnect to another node and confirm there. The pending change is
therefore announced in a private node attribute, which hashell and Pacemaker both support and never write to the CIB. If
the announcement fails, the change can be confirmed only on the node where it was made.

The attribute starts as `MARK UNTIL`, where MARK is the change's id and UNTIL is the deadline. A user's confirmation
sets it to `MARK kept`. The rollback process has the final say: it sets `MARK stays` if the confirmation came in time,
and `MARK back` otherwise.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import TypeVar

from hashell.lightclass import dataclass
from hashell.settings import NodeSettings
from hashell.stack.wire.attrd.client import AttrdClient

T = TypeVar("T")
_NOTE = "hashell-way-back"
_KEPT, _STAYS, _BACK = "kept", "stays", "back"
_SECONDS = 3.0
# Timeout and polling interval for the response to a confirmation, in seconds.
_ANSWER_SECONDS, _LOOK_SECONDS = 15.0, 0.5


@dataclass(frozen=True)
class UnconfirmedChange:
    """A change that awaits confirmation: its originating node, its id and its rollback deadline in epoch seconds."""

    node: str
    mark: str
    until: float

    @property
    def seconds(self) -> float:
        """The seconds left to confirm this configuration change before it is rolled back automatically."""
        return self.until - time.time()


async def announce(settings: NodeSettings, mark: str, until: float) -> None:
    """Notify all nodes that a configuration change will be rolled back unless the user confirms it in time.

    `mark` identifies the change, and `until` is the deadline. Both are published in a private node attribute.
    """
    await _call_attrd(settings, lambda manager: manager.update(_NOTE, f"{mark} {until:.0f}", private=True))


async def publish_decision(settings: NodeSettings, mark: str, *, stays: bool) -> None:
    """Announce to all nodes whether a change that awaited confirmation was kept or rolled back."""
    decided = f"{mark} {_STAYS if stays else _BACK}"
    await _call_attrd(settings, lambda manager: manager.update(_NOTE, decided, private=True))


async def is_change_confirmed(settings: NodeSettings, mark: str) -> bool:
    """Return whether a user on any node has confirmed a change that would otherwise be rolled back."""
    return f"{mark} {_KEPT}" in (await _read_attribute(settings)).values()


async def list_unconfirmed(settings: NodeSettings) -> list[UnconfirmedChange]:
    """Return the cluster's changes that await confirmation."""
    told = [(node, *note.partition(" ")[::2]) for node, note in (await _read_attribute(settings)).items()]
    known = [UnconfirmedChange(node, mark, float(until)) for node, mark, until in told if until.isdecimal()]
    return [one for one in known if one.seconds > 0]


async def read_decision(settings: NodeSettings, change: UnconfirmedChange) -> bool | None:
    """Return whether a change that needed confirmation was kept (True) or rolled back (False).

    Return None while that is undecided.
    """
    mark, _, word = (await _read_attribute(settings)).get(change.node, "").partition(" ")
    return {_STAYS: True, _BACK: False}.get(word) if mark == change.mark else None


async def confirm_change(settings: NodeSettings, change: UnconfirmedChange) -> bool | None:
    """Confirm a configuration change to prevent its automatic rollback, and return whether that was in time.

    Return None if the rollback process does not respond.
    """
    if (decided := await read_decision(settings, change)) is not None:
        return decided
    await _call_attrd(
        settings, lambda manager: manager.update(_NOTE, f"{change.mark} {_KEPT}", change.node, private=True)
    )
    until = time.monotonic() + _ANSWER_SECONDS
    while (decided := await read_decision(settings, change)) is None and time.monotonic() < until:
        await asyncio.sleep(_LOOK_SECONDS)
    return decided


async def _read_attribute(settings: NodeSettings) -> dict[str, str]:
    """Return each node's commit-confirm state, as published in a private node attribute.

    A value identifies a change that requires confirmation, and gives its rollback deadline or the decision on it. Nodes
    without a value are omitted.
    """
    found = await _call_attrd(settings, lambda manager: manager.query(_NOTE)) or {}
    return {node: note for node, note in found.items() if note}


async def _call_attrd(settings: NodeSettings, work: Callable[[AttrdClient], Awaitable[T]]) -> T | None:
    """Run a request against the attribute manager and return its result, or None on failure."""
    manager = AttrdClient(settings, "hashell", timeout=_SECONDS)
    try:
        await manager.connect(patience=_SECONDS)
        return await work(manager)
    except (OSError, TimeoutError):  # includes IpcError
        return None
    finally:
        await manager.close()
