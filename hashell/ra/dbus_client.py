"""A D-Bus system bus client that reconnects and retries calls. No other module uses the D-Bus library.

It uses only the API common to dbus-next and its maintained successor dbus-fast, so that they are interchangeable.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any

_BUS = "org.freedesktop.DBus"
_BUS_PATH = "/org/freedesktop/DBus"
_RETRY_SECONDS = 0.25
_CLOSE_SECONDS = 1.0
#: dbus-next drops the connection when its socket is full, and the system bus allows 128 pending replies.
_MAX_PENDING_CALLS = 32
#: The system bus allows 512 match rules for each connection.
_MAX_MATCHES = 500
#: How long a service that has answered before may be away. The caller's own timeout normally ends the wait.
_OUTAGE_SECONDS = 600.0
#: Prefixes of the errors with which the bus reports that a service is not (yet) on it again.
_ABSENT = tuple(
    f"{_BUS}.Error.{name}"
    for name in ("ServiceUnknown", "NameHasNoOwner", "NoReply", "Disconnected", "TimedOut", "Spawn.")
)
_OVERLOADED = f"{_BUS}.Error.LimitsExceeded"


class BusError(Exception):
    """A D-Bus error reply: `name` is the error name, and str() its message."""

    def __init__(self, name: str, text: str, sender: str = _BUS) -> None:
        super().__init__(text)
        self.name = name
        self.sender = sender


class LibraryBroken(BusError):
    """The D-Bus library cannot be imported, so no call can be made."""

    def __init__(self, cause: Exception) -> None:
        text = f"cannot import the D-Bus library ({cause}); reinstall hashell with its dependencies"
        super().__init__(f"{_BUS}.Error.NotSupported", text)


class BusLost(Exception):
    """The system bus is unavailable and did not return in time."""


Call = Callable[..., Awaitable[list[Any]]]


class SystemBus:
    """A D-Bus system bus connection, opened on first use and reopened when lost.

    `on_signal(path, member, body)` receives the signals selected by the match rules in `matches`. `greet` is an
    async callback that sets up each new connection, for example by subscribing to signals. It receives a function for
    calling methods on that connection. `address` defaults to DBUS_SYSTEM_BUS_ADDRESS or the standard system bus.
    """

    def __init__(
        self,
        *,
        matches: Sequence[str] = (),
        on_signal: Callable[[str, str, list[Any]], None] | None = None,
        greet: Callable[[Call], Awaitable[None]] | None = None,
        address: str | None = None,
        patience: float = 10.0,
    ) -> None:
        self._matches, self._on_signal, self._greet = list(matches), on_signal, greet
        self._address = address
        self._patience = patience
        self._bus: Any = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._connecting = asyncio.Lock()
        self._greeted = False
        self._slots = asyncio.Semaphore(_MAX_PENDING_CALLS)
        self._has_answered = False
        self.outage = ""  #: why calls are being repeated
        self._ending: asyncio.Future[Any] | None = None

    async def call(
        self, destination: str, path: str, interface: str, member: str, signature: str = "", *body: Any
    ) -> list[Any]:
        """Call a D-Bus method and return the values of its reply.

        The call is retried if the connection is lost or the service is not on the bus, so the method must be
        idempotent. Retries last for the `patience` seconds given to the constructor, or much longer if any earlier call
        has succeeded. Raises BusLost when that time runs out, and BusError on an error reply.
        """
        loop = asyncio.get_running_loop()
        if self._loop is not loop:  # a connection belongs to the loop that it was made in
            self._loop, self._bus, self._connecting, self._greeted = loop, None, asyncio.Lock(), False
            self._slots = asyncio.Semaphore(_MAX_PENDING_CALLS)
        began = loop.time()
        while True:
            try:
                async with self._slots:
                    bus = await self._ensure_connected()
                    reply = await self._call_once(bus, destination, path, interface, member, signature, *body)
                self._has_answered, self.outage = True, ""
                return reply
            except BusError as error:
                if error.name.startswith(_ABSENT):
                    self._greeted = False  # the service may come back without its subscriptions
                elif error.name != _OVERLOADED or error.sender != _BUS:
                    raise  # A service's own limit, such as systemd's on reloads, can last for hours.
                self.outage = str(error)
            except (OSError, EOFError, BusLost) as error:
                self.outage = str(error) or type(error).__name__
            if loop.time() + _RETRY_SECONDS - began > (_OUTAGE_SECONDS if self._has_answered else self._patience):
                raise BusLost(self.outage)
            await asyncio.sleep(_RETRY_SECONDS)

    async def add_match(self, rule: str) -> None:
        """Receive the signals of another match rule, on this connection and later ones. Raises BusError and BusLost."""
        if rule in self._matches:
            return
        if len(self._matches) >= _MAX_MATCHES:
            raise BusError(_OVERLOADED, "too many match rules")
        await self.call(_BUS, _BUS_PATH, _BUS, "AddMatch", "s", rule)
        self._matches.append(rule)

    async def close(self) -> None:
        """Disconnect; calls under way fail, and a later one connects again."""
        bus, self._bus = self._bus, None
        if bus is not None and self._loop is asyncio.get_running_loop():
            if bus.connected:
                bus.disconnect()
            if self._ending is not None:
                await asyncio.wait([self._ending], timeout=_CLOSE_SECONDS)
            _release(bus, self._loop)

    async def _ensure_connected(self) -> Any:
        async with self._connecting:
            if self._bus is None or not self._bus.connected:
                await self._connect()
            if not self._greeted and self._greet is not None:
                await self._greet(partial(self._call_once, self._bus))
            self._greeted = True
            return self._bus

    async def _connect(self) -> None:
        try:
            from hashell.ra.dbus_library import AuthError, BusType, InvalidAddressError, MessageBus
        except Exception as error:  # a library for another Python version can raise anything
            raise LibraryBroken(error) from None

        await self.close()
        try:
            address: Any = self._address
            bus = MessageBus(bus_address=address, bus_type=BusType.SYSTEM)
            self._bus = await asyncio.wait_for(bus.connect(), self._patience)
        except (AuthError, InvalidAddressError, TimeoutError) as error:
            raise BusLost(str(error) or "no answer") from None
        self._greeted = False
        self._ending = asyncio.ensure_future(self._bus.wait_for_disconnect())
        self._ending.add_done_callback(_consume_exception)
        self._bus.add_message_handler(self._message)
        for rule in self._matches:
            await self._call_once(self._bus, _BUS, _BUS_PATH, _BUS, "AddMatch", "s", rule)

    @staticmethod
    async def _call_once(
        bus: Any, destination: str, path: str, interface: str, member: str, signature: str = "", *body: Any
    ) -> list[Any]:
        from hashell.ra.dbus_library import Message, MessageType

        message = Message(
            destination=destination, path=path, interface=interface, member=member, signature=signature, body=list(body)
        )
        reply = await bus.call(message)
        if reply is None:
            raise BusLost("the connection was lost")
        if reply.message_type is MessageType.ERROR:
            raise BusError(reply.error_name, str(reply.body[0]) if reply.body else reply.error_name, reply.sender)
        return list(reply.body)

    def _message(self, message: Any) -> None:
        from hashell.ra.dbus_library import MessageType

        if message.message_type is MessageType.SIGNAL and self._on_signal is not None:
            self._on_signal(message.path or "", message.member or "", list(message.body))


def _consume_exception(ending: asyncio.Future[Any]) -> None:
    """Retrieve the exception of a closed D-Bus connection, so that asyncio does not log it as unhandled.

    The failed calls already report the error, and nothing awaits this future.
    """
    if not ending.cancelled():
        ending.exception()


def _release(bus: Any, loop: asyncio.AbstractEventLoop) -> None:
    """Close the socket of a connection that has ended: the library leaves that to the garbage collector."""
    for part in (getattr(bus, name, None) for name in ("_stream", "_sock")):
        if part is None:
            continue
        with contextlib.suppress(OSError, ValueError):
            loop.remove_reader(part.fileno())
            loop.remove_writer(part.fileno())
        with contextlib.suppress(OSError, ValueError):
            part.close()
