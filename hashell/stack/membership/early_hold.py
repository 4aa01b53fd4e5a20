"""Agreement to hold an idle token after a few rotations instead of Corosync's 30 (no I/O).

A member asks for a held token only once its own count says that the ring is idle. If the representative held the token
before that, the member's messages would wait for the hold timer. So the ring holds early only after every member has
announced support, which each does once per membership.

The announcement is a CPG message to a group without members. Corosync and older releases drop it silently.
"""

from __future__ import annotations

from hashell.stack.membership.cpg.messages import Mcast
from hashell.stack.wire.corosync.binary_codec import Message

_GROUP = b"hashell-early-hold\0"


def encode_announcement(node_id: int) -> bytes:
    """Return the service message with which a node announces its support."""
    return Mcast(_GROUP, 0, node_id, b"", 0).encode()


def is_announcement(message: Message) -> bool:
    """Return whether a service message announces its sender's support."""
    return isinstance(message, Mcast) and message.group == _GROUP
