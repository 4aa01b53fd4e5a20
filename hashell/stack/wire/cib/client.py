"""A client of the CIB manager's `cib_rw` and `cib_ro` services (docs/protocols/ipc.md 3.2).

The client can keep a local copy of the CIB up to date by applying the patchsets that the manager sends.
"""

from __future__ import annotations

import asyncio
import errno
import itertools
import logging
import os
import pwd
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from lxml import etree

from hashell.model.cib import acl, patchset
from hashell.model.cib.document import CallOption, Rc, move_to_new_document, rc_text
from hashell.model.cib.hidden_parts import Hidden, mark_hidden_parts
from hashell.model.cib.version import CibVersion
from hashell.model.faults import RECURRING
from hashell.model.values.scalars import integer
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.history_filter import apply_without_history, remove_history
from hashell.stack.wire.cib.messages import CAVEAT, HIDDEN, command, output_of, registration, subscription, transaction
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.pacemaker.unix_accounts import unix_groups

#: Seconds a call waits for its answer.
CALL_TIMEOUT = 120.0
_RELOAD_PAUSE = 1.0
# Notifications queued while the local copy loads. If the copy lacks more changes than this, it is loaded again.
_MAX_BACKLOG = 32

log = logging.getLogger(__name__)


class CibError(Exception):
    """The CIB manager rejected a call. `rc` is the negative error code, and `output` any XML in the reply."""

    def __init__(self, op: str, rc: int, output: etree._Element | None = None, caveat: str = "") -> None:
        super().__init__(f"{op}: {rc_text(rc)} ({rc})" + (f"; the change is in effect ({caveat})" if caveat else ""))
        self.op, self.rc, self.output, self.caveat = op, rc, output, caveat


@dataclass(frozen=True, slots=True)
class CibReply:
    """The CIB manager's reply to a call. `output` is None if the reply has no data."""

    rc: int
    output: etree._Element | None = None
    caveat: str = ""  #: why the change, which is in effect, may still be lost
    hidden: Hidden | None = None  #: how much of the CIB ACLs hide, if the CIB manager reports that


#: Called with the answer to a call that was sent without waiting.
OnReply = Callable[[CibReply], None]


class CibClient:
    """A connection to the local CIB manager.

    `on_diff(notification)` is called after each change has been applied to `cib`, the client's copy of the CIB. Its
    argument is None if the whole copy was reloaded. `on_lost()` is called once if the manager disconnects. If
    `with_history` is false, the copy has no operation history, and changes to that history may go unreported.

    Awaited calls raise CibError if the manager returns an error code. They raise IpcError if the connection is lost,
    and TimeoutError after CALL_TIMEOUT.

    The manager may reply that a change has taken effect but could still be lost. If `on_caveat` is given, it is called
    with such a reply, and no exception is raised.

    With `marks_hidden`, each copy of the whole CIB notes how much ACLs have hidden from it (`hidden_parts.py`).
    """

    def __init__(
        self,
        settings: NodeSettings,
        name: str,
        *,
        rw: bool = True,
        with_history: bool = True,
        user: str | None = None,
        on_diff: Callable[[etree._Element | None], None] | None = None,
        on_lost: Callable[[], None] | None = None,
        on_caveat: OnReply | None = None,
        marks_hidden: bool = False,
    ) -> None:
        self._settings = settings
        self._marks_hidden = marks_hidden
        self.hidden: Hidden | None = None  #: how much of the CIB ACLs hide, according to the last query
        self.name = name
        self.user = user  #: whose ACLs apply to calls; the manager honours it only for a privileged client
        self._on_caveat = on_caveat
        self._with_history = with_history
        self.client_id = ""
        self.cib: etree._Element | None = None  #: the local copy while subscribed; read it, do not change it
        self._on_diff, self._on_lost = on_diff, on_lost
        self._backlog: deque[tuple[etree._Element, etree._Element]] = deque(maxlen=_MAX_BACKLOG)
        self._calls = itertools.count(2)
        self._waiting: dict[int, OnReply] = {}
        self._refreshing: asyncio.Task[None] | None = None
        self._ipc = PacemakerClient(settings, "cib_rw" if rw else "cib_ro", on_event=self._event, on_lost=self._lost)

    @property
    def connected(self) -> bool:
        return self._ipc.connected

    # -- connecting ------------------------------------------------------------------------------------------

    async def connect(self, wait: float = 0.0, *, subscribe: bool | None = None, patience: float | None = None) -> None:
        """Connect to the CIB manager and register as a client. Raises IpcError or TimeoutError.

        The manager has `wait` seconds to start listening, and `patience` seconds to accept the connection. With
        `subscribe`, the client keeps an up-to-date copy of the CIB. That is the default if `on_diff` is set.
        """
        await self._ipc.connect(wait, patience)
        try:
            await self._register()
            if subscribe if subscribe is not None else self._on_diff is not None:
                await self.subscribe()
        except BaseException:
            await self.close()
            raise

    async def _register(self) -> None:
        answer = await self._ipc.request(registration(self.name))
        self.client_id = answer.get("cib_clientid", "")
        if answer.get("cib_op") != "register" or not self.client_id:
            raise IpcError(errno.EPROTO, "cannot connect: the CIB manager did not register this client (invalid reply)")

    async def subscribe(self) -> etree._Element:
        """Subscribe to CIB changes, then load and return a local copy of the CIB.

        From then on, the client keeps its copy up to date by applying each change.
        """
        ack = await self._ipc.request(subscription(with_history=self._with_history))
        if ack.get("status") != "0":
            raise IpcError(errno.EPROTO, "the CIB manager refused the subscription to change notifications")
        await self._read_all()
        assert self.cib is not None
        return self.cib

    async def close(self) -> None:
        if self._refreshing is not None:
            self._refreshing.cancel()
        await self._ipc.close()
        self._fail_all(errno.ENOTCONN)

    # -- calls -----------------------------------------------------------------------------------------------

    async def call(
        self,
        op: str,
        *,
        section: str | None = None,
        data: etree._Element | None = None,
        options: int = 0,
        host: str | None = None,
        user: str | None = None,
    ) -> etree._Element | None:
        """Send a request to the CIB manager, and return the XML output in its reply, or None.

        `data` is the XML input of the operation. The caller's element is not modified.
        """
        answer: asyncio.Future[CibReply] = asyncio.get_running_loop().create_future()

        def done(reply: CibReply) -> None:
            if not answer.done():
                answer.set_result(reply)

        call_id = self.send(op, section=section, data=data, options=options, host=host, user=user, on_reply=done)
        try:
            async with asyncio.timeout(CALL_TIMEOUT):
                reply = await answer
        finally:
            self._waiting.pop(call_id, None)
        if reply.rc == Rc.ENOTCONN:
            raise IpcError(errno.ENOTCONN, "lost the connection to the CIB manager")
        if op == "cib_query":
            self.hidden = reply.hidden
        if reply.caveat and self._on_caveat is not None:
            self._on_caveat(reply)
        elif reply.rc:
            raise CibError(op, reply.rc, reply.output, reply.caveat)
        return reply.output

    def send(
        self,
        op: str,
        *,
        section: str | None = None,
        data: etree._Element | None = None,
        options: int = 0,
        host: str | None = None,
        user: str | None = None,
        on_reply: OnReply | None = None,
    ) -> int:
        """Send an operation without waiting, and return its call id. Raises IpcError.

        `on_reply` receives the reply, or -ENOTCONN if the connection is lost first. Without it, no reply is requested.
        """
        call_id, user = next(self._calls), user or self.user
        if on_reply is None:
            options |= CallOption.DISCARD_REPLY
        element = command(op, section=section, data=data, options=options, call_id=call_id, host=host, user=user)
        if on_reply is not None:
            self._waiting[call_id] = on_reply
        try:
            self._ipc.send(element)
        except IpcError:
            self._waiting.pop(call_id, None)
            raise
        return call_id

    async def query(self, section: str | None = None, xpath: str | None = None, options: int = 0) -> etree._Element:
        """Return the whole CIB, a section, or the matches of an XPath (wrapped in `<xpath-query>` if several).

        Raises CibError with -ENXIO if nothing matches.
        """
        if xpath is not None:
            section, options = xpath, options | CallOption.XPATH
        output = await self.call("cib_query", section=section, options=options)
        if output is None:
            raise CibError("cib_query", Rc.ENXIO)
        if self._marks_hidden and section is None:
            self.mark_hidden(output)
        return output

    def mark_hidden(self, cib: etree._Element) -> None:
        """Note in the CIB that the last query has returned how much ACLs have hidden from it."""
        user = "" if self.hidden is not None else self.user or self._read_own_user()
        if user and user not in acl.SUPERUSERS:
            self.hidden = acl.estimate_hidden(cib, user, unix_groups(user))
        mark_hidden_parts(cib, self.hidden or Hidden.NOTHING)

    def _read_own_user(self) -> str:
        """Return the name under which ACLs apply to this process. The owner of an embedded cluster is exempt."""
        try:
            return "" if self._settings.embedded else pwd.getpwuid(os.geteuid()).pw_name
        except KeyError:
            return ""

    async def create(self, section: str | None, data: etree._Element, options: int = 0) -> None:
        await self.call("cib_create", section=section, data=data, options=options)

    async def modify(self, section: str | None, data: etree._Element, options: int = 0) -> None:
        await self.call("cib_modify", section=section, data=data, options=options)

    async def delete(self, section: str | None, data: etree._Element, options: int = 0) -> None:
        await self.call("cib_delete", section=section, data=data, options=options)

    async def delete_xpath(self, xpath: str, options: int = 0) -> None:
        """Delete the first CIB element that matches an XPath, or all matches with CallOption.MULTIPLE.

        Finding no match is not an error.
        """
        await self.call("cib_delete", section=xpath, options=options | CallOption.XPATH)

    async def replace(self, section: str | None, data: etree._Element, options: int = 0) -> None:
        await self.call("cib_replace", section=section, data=data, options=options)

    async def apply_diff(self, patch: etree._Element, options: int = 0) -> None:
        await self.call("cib_apply_diff", data=patch, options=options)

    async def commit(self, commands: Sequence[etree._Element], options: int = 0, user: str | None = None) -> None:
        """Apply several CIB commands as one atomic transaction.

        Build them with `messages.command` and CallOption.TRANSACTION.
        """
        await self.call("cib_commit_transact", data=transaction(commands), options=options, user=user)

    # -- following -------------------------------------------------------------------------------------------

    async def _read_all(self) -> None:
        """Load the local copy of the CIB, including the changes that are notified while it loads.

        Notifications can be read together with the reply, before this coroutine resumes. If they were dropped, the copy
        would stay outdated until the next change, which may never come.
        """
        self.cib = None
        while self.cib is None:
            self._backlog.clear()
            cib = move_to_new_document(await self.query())
            if not self._with_history:
                remove_history(cib)
            if self.cib is None and self._apply_backlog(cib):
                self.cib = cib
        self._backlog.clear()

    def _apply_backlog(self, cib: etree._Element) -> bool:
        """Apply the queued changes that a newly loaded CIB lacks, and return whether all of them applied."""
        for notification, patch in self._backlog:
            if _targets_newer_version(patch, CibVersion.of(cib)) and self._apply_patch(cib, notification, patch):
                return False
        return True

    def _apply_patch(self, cib: etree._Element, notification: etree._Element, patch: etree._Element) -> int:
        return patchset.apply(cib, patch) if self._with_history else apply_without_history(cib, notification, patch)

    def _event(self, element: etree._Element) -> None:
        if element.tag == "notify" or element.get("t") == "cib_notify":
            self._apply_notification(element)
            return
        output = output_of(element)
        on_reply = self._waiting.pop(integer(element.get("cib_callid")), None)
        if on_reply is not None:
            rc = integer(element.get("cib_rc"), Rc.EPROTO)
            on_reply(CibReply(rc, output, element.get(CAVEAT, ""), Hidden.parse(element.get(HIDDEN))))

    def _apply_notification(self, element: etree._Element) -> None:
        patch = element.find("cib_update_result/diff")
        if patch is None or element.get("cib_rc", "0") != "0":
            return
        if self.cib is None:
            self._backlog.append((element, patch))
            return
        version = CibVersion.of(self.cib)
        rc = self._apply_patch(self.cib, element, patch)
        if rc == Rc.OLD_DATA and not _targets_newer_version(patch, version):
            return
        if rc:
            log.info("cannot patch the local copy of the CIB (%s); reloading it", rc_text(rc))
            self.cib = None
            self._refreshing = asyncio.get_running_loop().create_task(self._refresh())
            return
        if self._on_diff:
            self._on_diff(element)

    async def _refresh(self) -> None:
        """Reload the local copy, retrying for as long as the connection lasts, and report the new copy."""
        while True:
            try:
                await self._read_all()
                break
            except IpcError as error:  # `on_lost` reports the end of the connection
                log.warning("cannot reload the CIB: %s", error)
                return
            except (CibError, TimeoutError) as error:
                log.warning(
                    "cannot reload the CIB, retrying: %s",
                    str(error) or "the CIB manager did not answer",
                    extra=RECURRING.extra,
                )
                await asyncio.sleep(_RELOAD_PAUSE)
        if self._on_diff:
            self._on_diff(None)

    def _lost(self) -> None:
        self._fail_all(errno.ENOTCONN)
        if self._on_lost:
            self._on_lost()

    def _fail_all(self, number: int) -> None:
        waiting = list(self._waiting.values())
        self._waiting.clear()
        for on_reply in waiting:
            on_reply(CibReply(-number))


def _targets_newer_version(patch: etree._Element, version: CibVersion) -> bool:
    """Return whether a CIB patch produces a version newer than the given one.

    For a patch that does not apply, this distinguishes a missed update from a duplicate.
    """
    target = patch.find("version/target")
    return target is not None and CibVersion.of(target) > version
