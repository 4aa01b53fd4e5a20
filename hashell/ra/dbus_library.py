"""The D-Bus library: dbus-next, or from Python 3.15 on, where that cannot be imported, its maintained fork dbus-fast.

Importing it is slow and costs memory, so this module is imported on first use.
"""

from __future__ import annotations

import sys

if sys.version_info >= (3, 15):
    from dbus_fast import AuthError, BusType, InvalidAddressError, Message, MessageType, Variant
    from dbus_fast.aio import MessageBus
else:
    from dbus_next.aio.message_bus import MessageBus
    from dbus_next.constants import BusType, MessageType
    from dbus_next.errors import AuthError, InvalidAddressError
    from dbus_next.message import Message
    from dbus_next.signature import Variant

__all__ = ["AuthError", "BusType", "InvalidAddressError", "Message", "MessageBus", "MessageType", "Variant"]
