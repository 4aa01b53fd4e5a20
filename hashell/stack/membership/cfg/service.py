"""Corosync's cfg service, which sends reload, kill and shutdown requests to all members.

See docs/protocols/totem.md 5.7.
"""

from __future__ import annotations

from collections.abc import Callable

from hashell.model.exit_codes import ExitCode
from hashell.stack.effects import CancelTimer, Effect, Exit, LogLine, SetTimer
from hashell.stack.membership.cfg import messages as m
from hashell.stack.membership.effects import AskShutdown, ChangeKey, Die, Refused, ReloadConfig, ShutdownReply
from hashell.stack.wire.corosync.binary_codec import CsError, Message
from hashell.stack.wire.corosync.cfg import SHUTDOWN_IMMEDIATE, SHUTDOWN_REGARDLESS

ACTIVATE, CLEANUP = 1, 2
_TIMER = "cfg.shutdown"


class Cfg:
    """Corosync's cfg service, which handles reload, kill and shutdown requests. `send` multicasts a message."""

    service_id = 1
    messages = m.MESSAGES

    def __init__(self, me: int, out: list[Effect], send: Callable[[bytes], None], timeout: float) -> None:
        self.me = me
        self.out = out
        self.send = send
        self.timeout = timeout
        self.trackers: list[int] = []
        self._asked: list[int] = []
        self._asker: int | None = None
        self._flags = 0

    def message(self, nodeid: int, message: Message) -> None:
        """Handle a cfg message from `nodeid`, delivered in total order."""
        match message:
            case m.Reload():
                self.out.append(LogLine("notice", f"Config reload requested by node {nodeid}"))
                self.out.append(ReloadConfig(nodeid))
            case m.Shutdown():
                self.out.append(LogLine("notice", f"Node {nodeid} was shut down by sysadmin"))
                if nodeid == self.me:
                    self.out.append(Exit(ExitCode.OK))
            case m.KillNode(nodeid=self.me):
                reason = message.reason.rstrip(b"\0").decode(errors="replace")
                self.out.append(LogLine("critical", f"Killed by node {nodeid} : {reason}"))
                self.out.append(Die())
            case m.ChangeKey() if nodeid == self.me and message.phase in (ACTIVATE, CLEANUP):
                self.out.append(ChangeKey(message.phase))
                if message.phase == ACTIVATE:
                    self.change_key(CLEANUP)

    # --------------------------------------------------------------- requests

    def reload(self, client: int) -> None:
        self.send(m.Reload(self.me, client).encode())

    def change_key(self, phase: int = ACTIVATE) -> None:
        """Multicast a step of an authkey rotation: use the new key (ACTIVATE) or drop the old one (CLEANUP).

        The rotation follows a reload of corosync.conf. A node switches keys when it receives its own message, because
        all other nodes have reloaded by then.
        """
        self.send(m.ChangeKey(phase).encode())

    def kill(self, nodeid: int, reason: bytes) -> None:
        self.send(m.KillNode(nodeid, reason[:256]).encode())

    def try_shutdown(self, client: int, flags: int) -> None:
        """Handle a client's request to shut down the membership daemon, consulting subscribed clients first.

        An immediate shutdown consults no clients. The requester receives the decision as a ShutdownReply. Raises
        Refused(EXIST) if another request is pending.
        """
        if self._asker is not None:
            raise Refused(CsError.EXIST)
        others = [c for c in self.trackers if c != client]
        self._asker, self._flags = client, flags
        if flags == SHUTDOWN_IMMEDIATE or not others:
            self._decide(True)
            return
        self._asked = others
        self.out.append(AskShutdown(tuple(others), flags))
        self.out.append(SetTimer(_TIMER, self.timeout))

    def reply_shutdown(self, client: int, yes: bool) -> None:
        if self._asker is None or client not in self._asked:
            return
        self._asked.remove(client)
        if not yes and self._flags != SHUTDOWN_REGARDLESS:
            self._decide(False)
        elif not self._asked:
            self._decide(True)

    def timer(self, name: str) -> None:
        if self._asker is not None:
            self._decide(self._flags == SHUTDOWN_REGARDLESS)

    def track(self, client: int) -> None:
        """Subscribe the client to shutdown requests. Raises Refused(EXIST) if it is already subscribed."""
        if client in self.trackers:
            raise Refused(CsError.EXIST)
        self.trackers.append(client)

    def untrack(self, client: int) -> None:
        if client in self.trackers:
            self.trackers.remove(client)

    def disconnect(self, client: int) -> None:
        self.untrack(client)
        if client in self._asked:
            self.reply_shutdown(client, True)
        if client == self._asker:
            self._asker = None
            self.out.append(CancelTimer(_TIMER))

    def _decide(self, yes: bool) -> None:
        client, self._asker, self._asked = self._asker, None, []
        self.out.append(CancelTimer(_TIMER))
        if client is not None:
            self.out.append(ShutdownReply(client, CsError.OK if yes else CsError.BUSY))
        if yes:
            self.send(m.Shutdown().encode())
