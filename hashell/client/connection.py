"""A synchronous wrapper around the asynchronous `Cluster` client, which connects on demand."""

from __future__ import annotations

import os
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, TypeVar

from hashell.client.diagnostics import Warned
from hashell.model.diagnostics import Diagnostic, HashellError, Severity

if TYPE_CHECKING:
    from lxml import etree

    from hashell.client.cluster import Cluster
    from hashell.client.loop_thread import LoopThread
    from hashell.client.sources import Source
    from hashell.grammar.editable_cib import Cib

T = TypeVar("T")
_DELAYED_SECONDS = 2.0


class Connection:
    """A blocking connection to a cluster or CIB file. Every method may raise HashellError.

    The `environ` callback returns the environment variables that select the cluster, and is called for each new
    connection. The optional `place` callback overrides that selection by returning the cluster or file to use. The
    `tell` callback receives warnings, for example that the cluster is stopped and its saved CIB was read.

    `user` is the user whose ACLs apply on a live cluster. Set `is_local` when serving requests from the network, to
    limit what they can reach. Validation then uses no SSH and does not inspect paths named in the configuration.
    """

    def __init__(
        self,
        environ: Callable[[], Mapping[str, str]] = lambda: os.environ,
        tell: Callable[[Diagnostic], None] = lambda warning: None,
        place: Callable[[], Source] | None = None,
        *,
        user: str = "",
        is_local: bool = False,
    ) -> None:
        self.user, self.is_local = user, is_local
        self.environ = environ
        self._place = place
        self.purpose = ""  # a short form of the command that makes the next changes, without values
        self.opened: Cluster | None = None
        self._caveats: list[Diagnostic] | None = None
        #: Called before the first change over each connection; it raises HashellError to prevent the change.
        self.before_change: Callable[[], None] = lambda: None
        #: Started when a call of `run` takes long, and cancelled when that call returns.
        self.while_delayed: Callable[[], Awaitable[None]] | None = None
        self._is_approved = False
        self._tell = tell
        self._loop: LoopThread | None = None
        self._change_count = 0

    @property
    def change_count(self) -> int:
        """The number of requests so far that changed the cluster's configuration or state."""
        return self._change_count + (self.opened.change_count if self.opened is not None else 0)

    def count_change(self) -> None:
        """Record that the cluster was changed by other means than this connection, such as by writing a file.

        Callers compare `change_count` before and after a command to learn whether it changed anything.
        """
        self._change_count += 1

    def place(self) -> Source:
        """Return the live cluster or file that this connection refers to."""
        from hashell.client.sources import find_source

        return self._place() if self._place is not None else find_source(self.environ())

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine to completion and return its result."""
        if self._loop is None:
            from hashell.client.loop_thread import LoopThread

            self._loop = LoopThread()
        return self._loop.run(work if self.while_delayed is None else _run_watched(work, self.while_delayed))

    def interrupt(self) -> None:
        """Interrupt the thread that uses this connection, as Ctrl-C would in the main thread."""
        if self._loop is not None:
            self._loop.interrupt()

    def result_of(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine that reads or changes the CIB, without starting an event loop for a CIB file."""
        return self.run(work) if self.cluster().live else _run_without_loop(work)

    def cluster(self) -> Cluster:
        """Return the asynchronous `Cluster` client, connecting first if necessary."""
        if self.opened is None:
            from hashell.client.sources import FileSource

            place = self.place()
            if isinstance(place, FileSource):
                from hashell.client.factory import open_file

                self.opened = _run_without_loop(open_file(place))
            else:
                from hashell.client.factory import open_cluster

                self.opened = self.run(open_cluster(place, self.user))
        self.opened.purpose = self.purpose
        self.opened.on_caveat = self._take_caveat
        return self.opened

    @contextmanager
    def deferring_caveats(self, *, to_outer: bool = False) -> Iterator[None]:
        """Hold back reports that a committed change may still be lost until the `with` block ends.

        Such a report, for example that too few nodes saved the change to disk, could otherwise abort a command between
        its steps. With `to_outer`, a nested block leaves the reporting to the enclosing block.
        """
        if to_outer and self._caveats is not None:
            yield
            return
        collected: list[Diagnostic] = []
        outer, self._caveats = self._caveats, collected
        try:
            yield
        except BaseException:
            for caveat in collected:
                self._tell(caveat)
            raise
        finally:
            self._caveats = outer
        self._report(collected)

    def _take_caveat(self, caveat: Diagnostic) -> None:
        if self._caveats is None:
            self._report([caveat])
        elif caveat not in self._caveats:
            self._caveats.append(caveat)

    def _report(self, caveats: list[Diagnostic]) -> None:
        if errors := [caveat for caveat in caveats if caveat.severity is Severity.ERROR]:
            raise HashellError(*errors)
        for caveat in caveats:
            self._tell(caveat)

    def check_stored(self) -> None:
        """Report a problem if disk write errors on the nodes mean that the configuration is not durably saved.

        Do nothing if the cluster cannot be reached.
        """
        try:
            cluster = self.cluster()
        except HashellError:
            return
        self.result_of(cluster.check_stored())

    def approve_change(self) -> None:
        """Obtain approval for changing the cluster from the `before_change` hook, which raises to refuse.

        The approval is remembered, so repeated calls do not run the hook again.
        """
        if not self._is_approved:
            self.before_change()
            self._is_approved = True

    def revoke_approval(self) -> None:
        """Make the next change run the `before_change` hook again."""
        self._is_approved = False

    def cib(self) -> Cib:
        """Return the current CIB."""
        from hashell.grammar.editable_cib import Cib

        return Cib(self.result_of(self.cluster().cib()))

    def change(
        self, edit: Callable[[Cib], object], *, read: etree._Element | None = None
    ) -> tuple[etree._Element, Cib]:
        """Apply an editing function to the configuration, commit it, and return the CIB before and after."""
        self.approve_change()
        return self.result_of(self.cluster().change(edit, read=read))

    def read_cib(self) -> etree._Element:
        """Return the current CIB or, if the cluster is stopped, the last saved one."""
        try:
            return self.cib().root
        except HashellError as error:
            return self.read_saved_cib(self.place(), error)

    def read_saved_cib(self, place: Source, error: HashellError) -> etree._Element:
        """Return the CIB last saved on disk, with a warning, as a fallback when the cluster is not running.

        `error` is the error from the failed connection attempt. It is raised again if no saved CIB can be used.
        """
        from hashell.client.on_disk_cib_reader import find_saved_cib

        found = find_saved_cib(place, error)
        if found is None:
            raise error
        self._tell(Warned(message=found.words, hint=error.diagnostics[0].remedy()))
        return found.cib

    def end(self) -> None:
        """Disconnect; the next use reconnects."""
        self._change_count = self.change_count
        self._is_approved = False
        cluster, self.opened = self.opened, None
        if cluster is not None and cluster.live:
            with suppress(HashellError):
                self.run(cluster.close())

    def close(self) -> None:
        """Disconnect and stop the event loop."""
        self.end()
        if self._loop is not None:
            self._loop.close()


async def _run_watched(work: Coroutine[Any, Any, T], while_delayed: Callable[[], Awaitable[None]]) -> T:
    import asyncio  # commands on a CIB file do not load it

    async def watch() -> None:
        await asyncio.sleep(_DELAYED_SECONDS)
        await while_delayed()

    watcher = asyncio.ensure_future(watch())
    try:
        return await work
    finally:
        watcher.cancel()


def _run_without_loop(work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine that never suspends, without the cost of an event loop."""
    try:
        work.send(None)
    except StopIteration as end:
        found: T = end.value
        return found
    work.close()
    raise RuntimeError(f"coroutine {work} suspended without an event loop")
