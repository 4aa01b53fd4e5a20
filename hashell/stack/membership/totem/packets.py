"""Encoding and decoding of Totem single ring protocol packets (docs/protocols/totem.md 1.1 and 1.2).

All integers are little-endian. A packet of the opposite byte order is refused, because services cannot synchronise
across byte orders anyway (docs/protocols/totem.md 5.1). Control messages tolerate trailing bytes.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass, field
from typing import NamedTuple

MAGIC = 0xC070
MAGIC_SWAPPED = 0x70C0
VERSION = 3

ORF_TOKEN = 0
MCAST = 1
MERGE_DETECT = 2
JOIN = 3
COMMIT_TOKEN = 4
HOLD_CANCEL = 5

ENCAPSULATED = 1
NOT_ENCAPSULATED = 2

MAX_PROCESSORS = 384
MAX_RTR = 30

HEADER = struct.Struct("<HBBBII")
MCAST_FIELDS = struct.Struct("<HBBBIIIIiIQIi")
TOKEN_FIELDS = struct.Struct("<HBBBIIIIIIIQIIii")
JOIN_FIELDS = struct.Struct("<HBBBIIIIIQ")
MERGE_FIELDS = struct.Struct("<HBBBIIIIQ")
COMMIT_FIELDS = struct.Struct("<HBBBIIIIQIii")
COMMIT_ENTRY = struct.Struct("<IQIII")
CANCEL_FIELDS = struct.Struct("<HBBBIIIQ")
RTR_ITEM = struct.Struct("<IQI")
MCAST_SIZE = MCAST_FIELDS.size
TOKEN_SIZE = TOKEN_FIELDS.size


class RingId(NamedTuple):
    """Identity of one ring: the representative's node id and a sequence number that only grows."""

    rep: int
    seq: int

    def __str__(self) -> str:
        return f"{self.rep:x}.{self.seq:x}"


NO_RING = RingId(0, 0)


class PacketError(ValueError):
    """A datagram is not a valid Totem packet. `kind` is a category for counting; `text` is for the log."""

    def __init__(self, kind: str, text: str) -> None:
        super().__init__(text)
        self.kind = kind
        self.text = text


@dataclass(slots=True)
class Mcast:
    """A Totem multicast packet. It carries packed messages or, in recovery, a packet of the previous ring."""

    nodeid: int
    seq: int
    ring: RingId
    payload: bytes
    system_from: int = 0
    this_seqno: int = 0
    encapsulated: int = NOT_ENCAPSULATED
    node_id: int = 0
    guarantee: int = 0
    target: int = 0

    def encode(self) -> bytes:
        return (
            MCAST_FIELDS.pack(
                MAGIC,
                VERSION,
                MCAST,
                self.encapsulated,
                self.nodeid,
                self.target,
                self.system_from,
                self.seq,
                self.this_seqno,
                self.ring[0],
                self.ring[1],
                self.node_id,
                self.guarantee,
            )
            + self.payload
        )


@dataclass(slots=True)
class OrfToken:
    """The token that circulates in a Totem ring for ordering, reliability and flow control (ORF)."""

    nodeid: int
    ring: RingId
    seq: int = 0
    token_seq: int = 0
    aru: int = 0
    aru_addr: int = 0
    backlog: int = 0
    fcc: int = 0
    retrans_flg: int = 0
    rtr: list[tuple[RingId, int]] = field(default_factory=list)
    target: int = 0
    encapsulated: int = 0

    def encode(self) -> bytes:
        head = TOKEN_FIELDS.pack(
            MAGIC,
            VERSION,
            ORF_TOKEN,
            self.encapsulated,
            self.nodeid,
            self.target,
            self.seq,
            self.token_seq,
            self.aru,
            self.aru_addr,
            self.ring[0],
            self.ring[1],
            self.backlog,
            self.fcc,
            self.retrans_flg,
            len(self.rtr),
        )
        if not self.rtr:
            return head
        return head + b"".join(RTR_ITEM.pack(ring[0], ring[1], seq) for ring, seq in self.rtr)


@dataclass(slots=True)
class Join:
    """Totem's membership join packet (memb_join).

    A leaving node sends one with node id 0 and itself last in the list of failed nodes.
    """

    nodeid: int
    system_from: int
    proc: list[int]
    failed: list[int]
    ring_seq: int
    target: int = 0
    encapsulated: int = 0

    def encode(self) -> bytes:
        head = JOIN_FIELDS.pack(
            MAGIC,
            VERSION,
            JOIN,
            self.encapsulated,
            self.nodeid,
            self.target,
            self.system_from,
            len(self.proc),
            len(self.failed),
            self.ring_seq,
        )
        ids = [*self.proc, *self.failed]
        return head + struct.pack(f"<{len(ids)}I", *ids)


@dataclass(slots=True)
class MergeDetect:
    nodeid: int
    system_from: int
    ring: RingId
    target: int = 0
    encapsulated: int = 0

    def encode(self) -> bytes:
        return MERGE_FIELDS.pack(
            MAGIC, VERSION, MERGE_DETECT, self.encapsulated, self.nodeid, self.target, self.system_from, *self.ring
        )


@dataclass(slots=True)
class HoldCancel:
    nodeid: int
    ring: RingId
    target: int = 0
    encapsulated: int = 0

    def encode(self) -> bytes:
        return CANCEL_FIELDS.pack(MAGIC, VERSION, HOLD_CANCEL, self.encapsulated, self.nodeid, self.target, *self.ring)


@dataclass(slots=True)
class CommitEntry:
    """One member's state in its old ring, as recorded in the commit token."""

    ring: RingId = NO_RING
    aru: int = 0
    high_delivered: int = 0
    received_flg: int = 0


@dataclass(slots=True)
class CommitToken:
    nodeid: int
    ring: RingId
    addr: list[int]
    entries: list[CommitEntry]
    token_seq: int = 0
    retrans_flg: int = 0
    memb_index: int = 0
    target: int = 0
    encapsulated: int = 0

    def encode(self) -> bytes:
        head = COMMIT_FIELDS.pack(
            MAGIC,
            VERSION,
            COMMIT_TOKEN,
            self.encapsulated,
            self.nodeid,
            self.target,
            self.token_seq,
            self.ring[0],
            self.ring[1],
            self.retrans_flg,
            self.memb_index,
            len(self.addr),
        )
        body = struct.pack(f"<{len(self.addr)}I", *self.addr)
        return (
            head
            + body
            + b"".join(
                COMMIT_ENTRY.pack(e.ring[0], e.ring[1], e.aru, e.high_delivered, e.received_flg) for e in self.entries
            )
        )


Packet = OrfToken | Mcast | MergeDetect | Join | CommitToken | HoldCancel


def packet_type(data: bytes) -> int:
    """Validate a datagram's Totem header and return its packet type. Raises PacketError.

    See docs/protocols/totem.md 1.1.
    """
    if len(data) < HEADER.size:
        raise PacketError("short", f"a Totem message of {len(data)} bytes is too short")
    if data[0] != 0x70 or data[1] != 0xC0:
        magic = data[0] | data[1] << 8
        if magic == MAGIC_SWAPPED:
            raise PacketError("byte-order", "the sender uses the opposite byte order, which is not supported")
        raise PacketError("magic", f"the Totem packet has a bad magic number (probably sent by {guess_sender(data)})")
    if data[2] != VERSION:
        raise PacketError("version", f"unsupported Totem protocol version {data[2]}")
    if data[3] > HOLD_CANCEL:
        raise PacketError("type", f"unknown Totem message type {data[3]}")
    return data[3]


def read_sender(data: bytes) -> int:
    """Return the node id in a datagram's Totem header, which is 0 in a leave message. Raises PacketError."""
    packet_type(data)
    return int(HEADER.unpack_from(data)[4])


def guess_sender(data: bytes) -> str:
    """Guess which software sent a packet with a wrong magic number (docs/protocols/totem.md 1.1)."""
    magic = data[0] | data[1] << 8
    if magic == 0xFFFF:
        return "Corosync 2.2"
    if magic == 0xFEFE:
        return "Corosync 2.3+"
    if data[0] == 1:
        return "unencrypted Kronosnet"
    if data[0] <= 5:
        return "unencrypted Corosync 2.0/2.1/1.x/OpenAIS"
    return "encrypted Kronosnet/Corosync 2.0/2.1/1.x/OpenAIS or unknown"


def decode(data: bytes) -> Packet:
    """Decode a datagram into a Totem packet. Raises PacketError if it is invalid."""
    return _DECODERS[packet_type(data)](data)


def _require_size(data: bytes, size: int, what: str) -> None:
    if len(data) < size:
        raise PacketError("short", f"a Totem {what} message of {len(data)} bytes is too short, {size} needed")


def decode_mcast(data: bytes) -> Mcast:
    _require_size(data, MCAST_SIZE, "mcast")
    (_, _, _, enc, nodeid, target, origin, seq, this, rep, rseq, node_id, guarantee) = MCAST_FIELDS.unpack_from(data)
    return Mcast(
        nodeid,
        seq,
        RingId(rep, rseq),
        data[MCAST_SIZE:],
        system_from=origin,
        this_seqno=this,
        encapsulated=enc,
        node_id=node_id,
        guarantee=guarantee,
        target=target,
    )


def decode_token(data: bytes) -> OrfToken:
    _require_size(data, TOKEN_SIZE, "orf_token")
    (_, _, _, enc, nodeid, target, seq, token_seq, aru, aru_addr, rep, rseq, backlog, fcc, flag, count) = (
        TOKEN_FIELDS.unpack_from(data)
    )
    rtr: list[tuple[RingId, int]] = []
    if count:
        if not 0 <= count <= MAX_RTR:
            raise PacketError("length", f"invalid Totem token: {count} retransmit entries")
        _require_size(data, TOKEN_SIZE + RTR_ITEM.size * count, "orf_token")
        for i in range(count):
            item = RTR_ITEM.unpack_from(data, TOKEN_SIZE + RTR_ITEM.size * i)
            rtr.append((RingId(item[0], item[1]), item[2]))
    return OrfToken(
        nodeid,
        RingId(rep, rseq),
        seq=seq,
        token_seq=token_seq,
        aru=aru,
        aru_addr=aru_addr,
        backlog=backlog,
        fcc=fcc,
        retrans_flg=flag,
        rtr=rtr,
        target=target,
        encapsulated=enc,
    )


def decode_join(data: bytes) -> Join:
    _require_size(data, JOIN_FIELDS.size, "memb_join")
    (_, _, _, enc, nodeid, target, system_from, procs, fails, ring_seq) = JOIN_FIELDS.unpack_from(data)
    if procs > MAX_PROCESSORS or fails > MAX_PROCESSORS:
        raise PacketError("length", f"invalid Totem join message: {procs} members and {fails} failed nodes")
    _require_size(data, JOIN_FIELDS.size + 4 * (procs + fails), "memb_join")
    ids = struct.unpack_from(f"<{procs + fails}I", data, JOIN_FIELDS.size)
    return Join(nodeid, system_from, list(ids[:procs]), list(ids[procs:]), ring_seq, target, enc)


def decode_merge(data: bytes) -> MergeDetect:
    _require_size(data, MERGE_FIELDS.size, "memb_merge_detect")
    (_, _, _, enc, nodeid, target, system_from, rep, seq) = MERGE_FIELDS.unpack_from(data)
    return MergeDetect(nodeid, system_from, RingId(rep, seq), target, enc)


def decode_commit(data: bytes) -> CommitToken:
    _require_size(data, COMMIT_FIELDS.size, "memb_commit_token")
    (_, _, _, enc, nodeid, target, token_seq, rep, seq, retrans, index, count) = COMMIT_FIELDS.unpack_from(data)
    if not 0 < count <= MAX_PROCESSORS or not 0 <= index <= count:
        raise PacketError("length", f"invalid Totem commit token: index {index} of {count} members")
    start = COMMIT_FIELDS.size + 4 * count
    _require_size(data, start + COMMIT_ENTRY.size * count, "memb_commit_token")
    addr = list(struct.unpack_from(f"<{count}I", data, COMMIT_FIELDS.size))
    entries = []
    for i in range(count):
        erep, eseq, aru, high, flag = COMMIT_ENTRY.unpack_from(data, start + COMMIT_ENTRY.size * i)
        entries.append(CommitEntry(RingId(erep, eseq), aru, high, flag))
    return CommitToken(
        nodeid,
        RingId(rep, seq),
        addr,
        entries,
        token_seq=token_seq,
        retrans_flg=retrans,
        memb_index=index,
        target=target,
        encapsulated=enc,
    )


def decode_cancel(data: bytes) -> HoldCancel:
    _require_size(data, CANCEL_FIELDS.size, "token_hold_cancel")
    (_, _, _, enc, nodeid, target, rep, seq) = CANCEL_FIELDS.unpack_from(data)
    return HoldCancel(nodeid, RingId(rep, seq), target, enc)


_DECODERS = (decode_token, decode_mcast, decode_merge, decode_join, decode_commit, decode_cancel)
