"""Agreement to pause an idle ring's token after a few rotations instead of Corosync's 30 (no I/O).

In an idle ring, the representative node holds the token, and a member that wants to send asks it to release the token.
A member asks only if its own count of rotations shows that the ring is idle. If the token were held sooner than a
member expects, that member's messages would have to wait for the hold timer. The token is therefore held early only
after every member has announced that it supports this. Each member announces it once per membership.

The announcement is a CPG message to a group without members. Corosync drops it silently.
"""

from __future__ import annotations

from hashell.stack.membership.cpg.messages import Mcast
from hashell.stack.wire.corosync.binary_codec import Message

_GROUP = b"hashell-early-hold\0"


def encode_announcement(node_id: int) -> bytes:
    """Encode the CPG message by which this node agrees to pause the Totem token sooner when the ring is idle.

    Corosync pauses the token after 30 idle rotations. If all members agree, hashell does so after a few.
    """
    return Mcast(_GROUP, 0, node_id, b"", 0).encode()


def is_announcement(message: Message) -> bool:
    """Return whether a message announces that its sender supports pausing an idle Totem token early.

    If all members do, the token is held after a few idle rotations instead of Corosync's 30.
    """
    return isinstance(message, Mcast) and message.group == _GROUP
