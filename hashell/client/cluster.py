"""One API over a live cluster or a CIB file: what the shell, the monitor and scripts are written against."""

from __future__ import annotations

import copy
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING

from lxml import etree

from hashell.client.diagnostics import Conflict
from hashell.client.source import Source
from hashell.model.diagnostics import Diagnostic, HashellError, Severity

if TYPE_CHECKING:
    from hashell.client.fencetest import FenceTest
    from hashell.client.fencing import FencingEvent
    from hashell.client.undo.record import Record
    from hashell.grammar.cib import Cib
    from hashell.stack.wire.cib.storagereport import StorageReport

#: How often a change is begun anew because somebody else changed the configuration meanwhile.
_CHANGE_TRIES = 20


def _raise_if_error(diagnostic: Diagnostic) -> None:
    if diagnostic.severity is Severity.ERROR:
        raise HashellError(diagnostic)


class Cluster(ABC):
    """A connection. Every method may raise HashellError with a diagnostic that says what to do.

    A CIB that is handed out is the caller's own copy. What is committed is noted in the user's record of changes.
    """

    live = False

    def __init__(self, source: Source) -> None:
        self.source = source
        self.purpose = ""  #: the command that makes the next changes, in short
        self.takes_back: tuple[str, ...] = ()  #: the recorded changes that the next one puts back
        self.change_count = 0  #: requests through this connection that changed the configuration or state
        self._record: Record | None = None
        self._is_recording = True
        #: Takes the diagnostics for changes that are in effect but may be lost. By default errors are raised; a caller
        #: that must not stop between two changes collects them instead.
        self.on_caveat: Callable[[Diagnostic], None] = _raise_if_error
        self._caveats: list[Diagnostic] = []
        #: By node and resource, the operation that failed last while this connection was followed, and when in epoch
        #: seconds. What was cleaned up is forgotten, and what went with its node's history is kept.
        self.failures: dict[tuple[str, str], tuple[float, etree._Element]] = {}

    @property
    def record(self) -> Record:
        """The changes that can be taken back."""
        if self._record is None:
            from hashell.client.undo.record import Record

            self._record = Record(self.source)
        return self._record

    @property
    def unrecorded(self) -> str:
        """Why the last change could not be noted; "" if it was."""
        return self._record.problem if self._record is not None else ""

    @contextmanager
    def without_record(self) -> Iterator[None]:
        """Keep the commits inside this block out of the rollback record."""
        self._is_recording = False
        try:
            yield
        finally:
            self._is_recording = True

    @abstractmethod
    async def cib(self) -> etree._Element:
        """The whole CIB, status included."""

    async def commit(self, old: etree._Element, new: etree._Element) -> None:
        """Make the difference between `old` (as read) and `new` real, if the configuration is still that of `old`.

        Raises HashellError with Conflict when somebody else changed it, with Refused when the cluster says no.
        Whoever wants a change asks `change`, which begins anew after a conflict.
        """
        from hashell.client.undo.failing import failing

        then = old if not self.live or self.is_newest(old) else await self.newest()  # what runs is another thing by now
        await self._commit(old, new)
        self._count_commit(old, new)
        if self._is_recording:
            self.record.note(old, new, self.purpose, self.takes_back, failing(old, new, then))
        self._report_caveats()

    def _report_caveats(self) -> None:
        caveats, self._caveats = self._caveats, []
        for caveat in caveats:
            self.on_caveat(caveat)

    async def lacks_quorum(self) -> bool:
        """Return whether a change would now be made in a partition without quorum."""
        return False

    async def storage_reports(self) -> list[StorageReport]:
        """Return a report from each online node that gives one in time. Pacemaker and older releases give none."""
        return []

    def _count_commit(self, old: etree._Element, new: etree._Element) -> None:
        from hashell.model.threeway import same

        has_same_schema = old.get("validate-with") == new.get("validate-with")
        if not has_same_schema or not same(old.find("configuration"), new.find("configuration")):
            self.change_count += 1

    @abstractmethod
    async def _commit(self, old: etree._Element, new: etree._Element) -> None:
        """Do what `commit` says."""

    def is_newest(self, cib: etree._Element) -> bool:
        """Whether a CIB that this connection handed out is the newest, as far as that is known without reading."""
        return False

    async def newest(self) -> etree._Element:
        """The whole CIB, read again even if this connection follows it."""
        return await self.cib()

    async def change(
        self, edit: Callable[[Cib], object], *, read: etree._Element | None = None
    ) -> tuple[etree._Element, Cib]:
        """Have `edit` change the configuration as it is at that moment: the CIB before, and the changed one.

        `edit` is called again on the newer configuration when somebody else was first. Raises HashellError.

        read: a CIB that the caller has read already. Then `edit` must not change it in place, but set `root` to another
        document.
        """
        from hashell.grammar.cib import Cib

        old = await self.cib() if read is None else read
        cib = Cib(copy.deepcopy(old) if read is None else old)
        for left in reversed(range(_CHANGE_TRIES)):
            edit(cib)
            try:
                await self.commit(old, cib.root)
                break
            except HashellError as error:
                if not left or not isinstance(error.diagnostics[0], Conflict):
                    raise
            old = await self.newest()
            cib = Cib(copy.deepcopy(old))
        return old, cib

    async def replace(self, new: etree._Element) -> None:
        """Make `new` the whole CIB whatever was there before."""
        old = await self.newest()
        await self._replace(new)
        self._count_commit(old, new)
        self.record.note(old, new, self.purpose, self.takes_back)
        self._report_caveats()

    @abstractmethod
    async def _replace(self, new: etree._Element) -> None:
        """Do what `replace` says."""

    @abstractmethod
    async def set_ticket(self, ticket: str, values: Mapping[str, str] | None) -> None:
        """Set attributes of a site ticket's state (granted, standby, last-granted); None deletes the state."""

    def on_change(self, callback: Callable[[], None]) -> None:  # noqa: B027  # a file never calls back
        """Call back after every change of the CIB. A file does not change by itself."""

    async def wait_lost(self) -> str:
        """Return with the reason when the connection is gone."""
        raise self._needs_live("following changes")

    async def alive(self) -> None:  # noqa: B027  # a file is always there
        """Return when the cluster answers; whoever cannot wait cancels. Raises HashellError when it says it is gone."""

    async def close(self) -> None:  # noqa: B027  # a file has nothing to close
        """End the connection."""

    # -- what only a running cluster can do ---------------------------------------------------------------------

    async def fencing_history(self, target: str = "") -> list[FencingEvent]:
        """Fencing actions of one target or all, newest first."""
        raise self._needs_live("the fencing history")

    async def ask_fence_device(self, device: str, node: str) -> FenceTest:
        """Try whether a fence device answers for a node. Nothing is switched."""
        raise self._needs_live(f"asking {device}")

    async def fence(
        self, node: str, action: str = "reboot", timeout: float = 120.0, *, asked: float | None = None
    ) -> None:
        """Have a node fenced; returns when it is confirmed. action: reboot, off or on.

        asked: when the user was asked whether he wants it, epoch seconds. What the cluster has done since then counts.
        """
        raise self._needs_live(f"fencing {node}")

    async def confirm_fenced(self, node: str, state: Callable[[], Awaitable[str]]) -> None:
        """Tell the cluster that a human made sure the node is down. state: what the cluster takes it for right now."""
        raise self._needs_live(f"confirming that {node} is down")

    async def set_attribute(self, node: str, name: str, value: str | None, *, dampen: str = "") -> None:
        """Set a transient node attribute; None deletes it."""
        raise self._needs_live(f"attribute {name}")

    async def attributes(self, name: str) -> dict[str, str]:
        """The values of a transient attribute by node name."""
        raise self._needs_live(f"attribute {name}")

    async def cleanup(self, resource: str = "", node: str = "", operation: str = "", interval: str = "") -> None:
        """Forget failures, so that the cluster tries again. Empty arguments mean all."""
        raise self._needs_live("cleanup")

    async def refresh(self, resource: str = "", node: str = "") -> None:
        """Forget the history and probe again. Empty arguments mean all."""
        raise self._needs_live("refresh")

    async def fail(self, resource: str, node: str) -> None:
        """Tell the cluster that a resource failed on a node."""
        raise self._needs_live("fail")

    async def forget_node(self, node: str) -> None:
        """Remove a node that is down for good from every daemon's memory."""
        raise self._needs_live(f"removing {node}")

    async def is_ours(self, node: str) -> bool:
        """Whether hashell runs on a member, and not Pacemaker; as far as anybody can tell."""
        return True

    async def silent_controller(self, seconds: float) -> str | None:
        """Whose controller does not answer in time: "" for the DC's, the name of this node for its own, None for none.

        None also where nobody may ask.
        """
        return None

    async def release_feature_set(self) -> None:
        """Let the cluster use all that its nodes can. Nodes of an older release, to which it kept, cannot come back."""
        raise self._needs_live("releasing the feature set")

    async def wait_idle(self, seconds: float, on_wait: Callable[[str], None] | None = None) -> bool:
        """Wait until the DC has nothing left to do; False when `seconds` ran out."""
        raise self._needs_live("waiting for the cluster")

    def _needs_live(self, what: str) -> HashellError:
        from hashell.client.diagnostics import NeedsLiveCluster

        return HashellError(NeedsLiveCluster(what=what))
