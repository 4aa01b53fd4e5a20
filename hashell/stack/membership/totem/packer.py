"""totempg: packing messages into frames, fragmentation, reassembly and groups (docs/protocols/totem.md 2).

From the regular configuration until synchronisation is complete, a second set of queues and assembly buffers is used,
so that the services can synchronise while client messages wait, possibly half sent.

There are two differences from Corosync. If the start of a fragmented message was missed, only that message is dropped,
not the packet and its successor; a joining node could otherwise lose whole messages. And a message that fits in one
packet is never fragmented, so a membership change can interrupt only long messages. As with Corosync, a joining node
does not receive a message whose start it missed.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import NamedTuple

HEAD = struct.Struct("<hhBBH")
MAX_MESSAGE = 1 << 20
QUEUE_BYTES = 4 << 20
# Four Ethernet datagrams. knet would accept 64 kB and split it into 47 fragments that must all arrive in one attempt.
# With 20% packet loss they never do, so delivery stops and a healthy node is excluded.
_LARGEST_FRAME = 5400

GROUP_SERVICES = b"a"
GROUP_SYNC = b"sync"


class Frame(NamedTuple):
    """One packet of Totem's message packing layer (totempg), holding whole messages or fragments in `parts`.

    `fragmented` is a fragment number if the last part continues in the next packet. `continuation` is a fragment number
    if the first part continues a message from the previous packet. Otherwise each is 0.
    """

    fragmented: int
    continuation: int
    parts: list[bytes]
    version: int = 0
    type: int = 0


def encode_frame(frame: Frame) -> bytes:
    head = HEAD.pack(frame.version, frame.type, frame.fragmented, frame.continuation, len(frame.parts))
    lengths = struct.pack(f"<{len(frame.parts)}H", *map(len, frame.parts))
    return head + lengths + b"".join(frame.parts)


def decode_frame(payload: bytes) -> Frame | None:
    """Decode a totempg packet, or return None if its lengths are inconsistent (docs/protocols/totem.md 2.1)."""
    if len(payload) < HEAD.size:
        return None
    version, kind, fragmented, continuation, count = HEAD.unpack_from(payload)
    offset = HEAD.size + 2 * count
    if len(payload) < offset:
        return None
    lengths = struct.unpack_from(f"<{count}H", payload, HEAD.size)
    if offset + sum(lengths) != len(payload):
        return None
    parts = []
    for length in lengths:
        parts.append(payload[offset : offset + length])
        offset += length
    return Frame(fragmented, continuation, parts, version, kind)


def wrap_group(group: bytes, message: bytes) -> bytes:
    """Prefix a message with the totempg header that addresses one group."""
    return struct.pack("<HH", 1, len(group)) + group + message


def unwrap_groups(data: bytes) -> tuple[list[bytes], bytes] | None:
    """Split a totempg message into the names of its destination groups and its payload.

    Return None if the header is truncated.
    """
    if len(data) < 2:
        return None
    count = data[0] | data[1] << 8
    offset = 2 + 2 * count
    if len(data) < offset:
        return None
    names = []
    for length in struct.unpack_from(f"<{count}H", data, 2):
        names.append(data[offset : offset + length])
        offset += length
    if offset > len(data):
        return None
    return names, data[offset:]


def pack(messages: Iterable[bytes], net_mtu: int) -> list[bytes]:
    """Encode messages into as few packets of at most `net_mtu` bytes as their order allows."""
    limit = net_mtu - HEAD.size
    whole = limit - 2
    frames: list[bytes] = []
    parts: list[bytes] = []
    used = continuation = 0
    for message in messages:
        number, offset = 1, 0
        while True:
            space = limit - used - 2 * (len(parts) + 1)
            rest = len(message) - offset
            if rest <= space:
                parts.append(message[offset:] if offset else message)
                used += rest
                break
            if space > 0 and (offset or len(message) > whole):
                parts.append(message[offset : offset + space])
                offset += space
                frames.append(encode_frame(Frame(number, continuation, parts)))
                continuation = number
                number = number % 255 + 1
            else:
                frames.append(encode_frame(Frame(0, continuation, parts)))
                continuation = 0
            parts, used = [], 0
    if parts:
        frames.append(encode_frame(Frame(0, continuation, parts)))
    return frames


@dataclass(slots=True)
class Assembly:
    """The reassembly buffer for one sender's fragmented message."""

    head: list[bytes] = field(default_factory=list)
    last_fragment: int = 0
    size: int = 0

    def add(self, frame: Frame) -> list[bytes]:
        """Add a frame and return the messages that it completes, in order."""
        parts = list(frame.parts)
        if not parts:
            return []
        if frame.continuation and (not self.head or frame.continuation != self.last_fragment):
            if frame.fragmented and len(parts) == 1:
                self.reset()
                return []
            parts.pop(0)
            self.reset()
        elif frame.continuation:
            self.head.append(parts[0])
            self.size += len(parts[0])
            if frame.fragmented and len(parts) == 1:
                self.last_fragment = frame.fragmented
                if self.size > 2 * MAX_MESSAGE:
                    self.reset()
                return []
            parts[0] = b"".join(self.head)
            self.reset()
        else:
            self.reset()
        if frame.fragmented:
            self.head = [parts.pop()]
            self.size = len(self.head[0])
            self.last_fragment = frame.fragmented
        return parts

    def reset(self) -> None:
        self.head = []
        self.size = 0
        self.last_fragment = 0


class Packer:
    """Packs outgoing messages into Totem frames, and reassembles incoming frames into messages.

    The messages that synchronise Corosync services after a membership change are kept apart from normal traffic.
    """

    def __init__(self, net_mtu: int) -> None:
        self.net_mtu = min(net_mtu, _LARGEST_FRAME)
        self.synchronising = True
        self._waiting: dict[bool, list[bytes]] = {True: [], False: []}
        self._assembly: dict[bool, dict[int, Assembly]] = {True: {}, False: {}}
        self.waiting_bytes = 0

    def put(self, group: bytes, message: bytes) -> None:
        """Queue a message for sending: in the synchronisation queue while services synchronise, else as normal."""
        data = wrap_group(group, message)
        self._waiting[self.synchronising].append(data)
        self.waiting_bytes += len(data)

    def frames(self) -> list[bytes]:
        """Dequeue the outgoing Totem messages, and return them packed into frames that fit the MTU.

        While Corosync services synchronise after a membership change, normal messages stay in their own queue.
        """
        waiting = self._waiting[self.synchronising]
        if not waiting:
            return []
        self._waiting[self.synchronising] = []
        self.waiting_bytes -= sum(map(len, waiting))
        return pack(waiting, self.net_mtu)

    def receive(self, nodeid: int, payload: bytes) -> list[bytes] | None:
        """Reassemble messages from a node's totempg packet, and return those that are now complete.

        Each message still starts with the names of its destination groups. Return None if the packet is malformed.
        """
        frame = decode_frame(payload)
        if frame is None:
            return None
        buffers = self._assembly[self.synchronising]
        assembly = buffers.get(nodeid)
        if assembly is None:
            if not frame.fragmented and not frame.continuation:
                return frame.parts
            assembly = buffers[nodeid] = Assembly()
        return assembly.add(frame)

    def forget(self, nodes: Iterable[int]) -> None:
        """Drop the unfinished messages of nodes that left."""
        for nodeid in nodes:
            self._assembly[True].pop(nodeid, None)
            self._assembly[False].pop(nodeid, None)
