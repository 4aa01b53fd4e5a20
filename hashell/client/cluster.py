"""The common interface to a live cluster or a CIB file, used by the shell, the monitor and scripts."""

from __future__ import annotations

import copy
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import TYPE_CHECKING

from lxml import etree

from hashell.client.diagnostics import Conflict, NeedsLiveCluster
from hashell.client.sources import Source
from hashell.model.diagnostics import Diagnostic, HashellError, Severity

if TYPE_CHECKING:
    from hashell.client.fencing.device_check import FenceTest
    from hashell.client.fencing.history import FencingEvent
    from hashell.client.undo.history_file import Record
    from hashell.grammar.editable_cib import Cib
    from hashell.stack.wire.cib.storage_report import StorageReport

# How many times a change is attempted when it conflicts with concurrent changes.
_CHANGE_TRIES = 20


def _raise_if_error(diagnostic: Diagnostic) -> None:
    if diagnostic.severity is Severity.ERROR:
        raise HashellError(diagnostic)


class Cluster(ABC):
    """A connection to a cluster. Every method may raise HashellError with a diagnostic and a remedy.

    Returned CIBs are copies that the caller may modify. Commits are saved in a per-user history file, so that they can
    be rolled back.
    """

    live = False

    def __init__(self, source: Source) -> None:
        self.source = source
        self.purpose = ""  # a short form of the command that makes the next changes
        self.takes_back: tuple[str, ...] = ()  # ids of the recorded changes that the next commit reverts
        self.change_count = 0  #: requests through this connection that changed the configuration or state
        self.is_committing = False  #: a change may be visible to other clients, but is not in the rollback record yet
        self._record: Record | None = None
        self._is_recording = True
        #: Takes the diagnostics for changes that are in effect but may be lost. By default errors are raised; a caller
        #: that must not stop between two changes collects them instead.
        self.on_caveat: Callable[[Diagnostic], None] = _raise_if_error
        #: Takes the CIB on which each change of the configuration was based.
        self.on_commit: Callable[[etree._Element], None] = lambda old: None
        #: Encloses the request of the action `fence` or `confirm`. Takes the action's verb and node.
        self.around_fencing: Callable[[str, str], AbstractContextManager[None]] = lambda verb, node: nullcontext()
        self._caveats: list[Diagnostic] = []
        # The last failure seen while following the CIB, as (epoch seconds, operation) by (node, resource). A cleanup
        # removes the entry; the loss of a node's whole history does not.
        self.failures: dict[tuple[str, str], tuple[float, etree._Element]] = {}

    @property
    def record(self) -> Record:
        """The user's on-disk history of changes committed to this cluster, kept for rolling them back."""
        if self._record is None:
            from hashell.client.undo.history_file import Record

            self._record = Record(self.source)
        return self._record

    @property
    def unrecorded(self) -> str:
        """The reason why the last change could not be recorded for rollback, or ""."""
        return self._record.problem if self._record is not None else ""

    @contextmanager
    def without_record(self) -> Iterator[None]:
        """Do not record the commits made inside this `with` block in the log from which users can undo changes."""
        self._is_recording = False
        try:
            yield
        finally:
            self._is_recording = True

    @abstractmethod
    async def cib(self) -> etree._Element:
        """Return the whole CIB, including the status section."""

    async def commit(self, old: etree._Element, new: etree._Element) -> None:
        """Commit an edited CIB, provided that the cluster's configuration has not changed since it was read.

        Raises HashellError with Conflict after a concurrent change, or with Refused if the cluster rejects it. Callers
        should normally use `change`, which retries on conflict.
        """
        from hashell.client.undo.failed_resource_detection import find_prior_failures

        then = old if not self.live or self.is_newest(old) else await self.newest()  # the status may have changed
        self.is_committing = True
        try:
            await self._commit(old, new)
            self._count_commit(old, new)
            if self._is_recording:
                self.record.note(old, new, self.purpose, self.takes_back, find_prior_failures(old, new, then))
        finally:
            self.is_committing = False
        self._report_caveats()

    def _report_caveats(self) -> None:
        caveats, self._caveats = self._caveats, []
        for caveat in caveats:
            self.on_caveat(caveat)

    async def check_stored(self) -> None:  # noqa: B027  # a file holds nothing in memory
        """Report a problem if too few nodes could write the current configuration to disk.

        Call this when a command has nothing to commit because the CIB already has the requested values. The user may be
        retrying a change that took effect in memory but was never saved.
        """

    async def lacks_quorum(self) -> bool:
        """Return whether a change would now be made in a partition without quorum."""
        return False

    async def storage_reports(self) -> list[StorageReport]:
        """Ask the online nodes whether they can write the CIB to disk, and return the reports that arrive in time.

        Pacemaker does not report.
        """
        return []

    def _count_commit(self, old: etree._Element, new: etree._Element) -> None:
        from hashell.model.cib.merge import are_elements_equal

        has_same_schema = old.get("validate-with") == new.get("validate-with")
        if not has_same_schema or not are_elements_equal(old.find("configuration"), new.find("configuration")):
            self.change_count += 1
            self.on_commit(old)

    @abstractmethod
    async def _commit(self, old: etree._Element, new: etree._Element) -> None:
        """Write the difference between two CIBs to the cluster or file. Subclasses implement this for `commit`."""

    def is_newest(self, cib: etree._Element) -> bool:
        """Return whether a CIB from this connection is known to be current, without reading it again."""
        return False

    async def newest(self) -> etree._Element:
        """Return a freshly read CIB, bypassing any cached copy."""
        return await self.cib()

    async def change(
        self, edit: Callable[[Cib], object], *, read: etree._Element | None = None
    ) -> tuple[etree._Element, Cib]:
        """Apply the `edit` function to the current configuration, commit it, and return the CIB before and after.

        If another client commits first, `edit` is called again on the newer configuration. Raises HashellError.

        To save a query, pass an already fetched CIB as `read`. That CIB is not copied, so `edit` must not modify it in
        place. Instead, `edit` must assign a new document to its argument's `root`.
        """
        from hashell.grammar.editable_cib import Cib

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

    @abstractmethod
    async def set_ticket(self, ticket: str, values: Mapping[str, str] | None) -> None:
        """Set attributes of a site ticket's state (granted, standby, last-granted); None deletes the state."""

    def on_change(self, callback: Callable[[], None]) -> None:  # noqa: B027  # a file never calls back
        """Register a callback for every CIB change. A CIB file never calls it."""

    async def wait_lost(self) -> str:
        """Wait until the connection is lost, and return the reason."""
        raise self._needs_live("following changes")

    async def alive(self) -> None:  # noqa: B027  # a file is always there
        """Wait, without a timeout, until the cluster responds. Raises HashellError if the connection is lost."""

    async def close(self) -> None:  # noqa: B027  # a file has nothing to close
        """Close the connection."""

    # Operations that need a live cluster

    async def fencing_history(self, target: str = "") -> list[FencingEvent]:
        """Return the fencing actions against one target or all, newest first."""
        raise self._needs_live("the fencing history")

    async def ask_fence_device(self, device: str, node: str) -> FenceTest:
        """Test a fence device by asking it for a node's power status, without fencing the node.

        A device that does not support `status` is tested with `monitor`.
        """
        raise self._needs_live(f"asking {device}")

    async def is_powered_on(self, node: str) -> bool | None:
        """Return whether the local fence devices report a node as on, or None if its power state is unknown."""
        raise self._needs_live(f"querying the power state of {node}")

    async def fence(
        self, node: str, action: str = "reboot", timeout: float = 120.0, *, asked: float | None = None, client: str = ""
    ) -> None:
        """Fence a node and wait for the result. `action` is reboot, off or on.

        `asked` is the time at which the user was asked to confirm the fencing, in epoch seconds. If the node has been
        fenced since then, it is not fenced again. `client` replaces "hashell" as the requester in the fencing history.
        """
        raise self._needs_live(f"fencing {node}")

    async def confirm_fenced(self, node: str, state: Callable[[], Awaitable[str]]) -> None:
        """Manually confirm that a node is down, so that the cluster treats it as fenced.

        The `state` callback returns the node's current state. It is used to refuse the confirmation while the node is
        still online.
        """
        raise self._needs_live(f"confirming that {node} is down")

    async def set_attribute(self, node: str, name: str, value: str | None, *, dampen: str = "") -> None:
        """Set a transient node attribute; None deletes it."""
        raise self._needs_live(f"attribute {name}")

    async def attributes(self, name: str) -> dict[str, str]:
        """Return the values of a transient attribute by node name."""
        raise self._needs_live(f"attribute {name}")

    async def cleanup(self, resource: str = "", node: str = "", operation: str = "", interval: str = "") -> None:
        """Clear recorded resource failures, so that the cluster tries to run the resources again.

        Each argument that is given narrows the selection. Without any, all failures on all nodes are cleared.
        """
        raise self._needs_live("cleanup")

    async def refresh(self, resource: str = "", node: str = "") -> None:
        """Delete a resource's operation history on a node, so that the cluster probes the resource again.

        An empty `resource` means all resources, and an empty `node` means all nodes.
        """
        raise self._needs_live("refresh")

    async def fail(self, resource: str, node: str) -> None:
        """Tell the cluster that a resource failed on a node."""
        raise self._needs_live("fail")

    async def forget_node(self, node: str) -> None:
        """Purge a permanently removed node from all daemons' caches."""
        raise self._needs_live(f"removing {node}")

    async def is_ours(self, node: str) -> bool:
        """Return whether a member runs hashell rather than Pacemaker, as far as that can be determined."""
        return True

    async def find_unresponsive_controller(self, seconds: float) -> str | None:
        """Check whether the controller daemons of the local node and of the DC respond.

        Return the local node's name if its controller is unresponsive. Return "" if the DC's controller is
        unresponsive, or `STALLED_RING` if no message can reach it. Return None if both respond, or if the user may not
        query them.
        """
        return None

    async def release_feature_set(self) -> None:
        """Allow the cluster to raise its CRM feature set to the newest version that all nodes support.

        Nodes with older releases can then no longer join.
        """
        raise self._needs_live("releasing the feature set")

    async def set_term(self, term: int) -> None:
        """Set the CIB's `admin_epoch`, which decides whose CIB wins when partitions merge."""
        raise self._needs_live("setting the term")

    async def wait_idle(self, seconds: float, on_wait: Callable[[str], None] | None = None) -> bool:
        """Wait until the DC is idle. Return False after `seconds`."""
        raise self._needs_live("waiting for the cluster")

    def _needs_live(self, what: str) -> HashellError:
        return HashellError(NeedsLiveCluster(what=what))
