"""The ring's fuzz cases: packets of each layer with one extreme value, forged or sent by a faulty member."""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from hashell.stack.membership.cfg import messages as cfg
from hashell.stack.membership.cfg.service import ACTIVATE
from hashell.stack.membership.cmap.store import Keys
from hashell.stack.membership.cpg import messages as cpg
from hashell.stack.membership.effects import SendPacket
from hashell.stack.membership.sync.state_machine import Barrier, ServiceBuild
from hashell.stack.membership.totem import packets as p
from hashell.stack.membership.totem.packer import GROUP_SERVICES, GROUP_SYNC, HEAD, Frame, encode_frame, wrap_group
from hashell.stack.membership.totem.ring_state import State
from hashell.stack.membership.votequorum import messages as votes
from tests.adversary.absurd import Change, field_changes
from tests.adversary.ring_world import GROUP, MEMBERS, PID, World

_FIXED = 3  #: magic, version and type, without which a packet is none
STRANGERS = tuple(range(1000, 1000 + p.MAX_PROCESSORS))


@dataclass(frozen=True)
class Case:
    """A case whose `play` injects one faulty packet into a healthy ring."""

    name: str
    play: Callable[[World], None]
    quorum: bool = True  #: False where the message is one by which a cluster may be told to need more votes


# ------------------------------------------------------------------- packets


def _gather(world: World) -> None:
    world.net.do(2, lambda node: node.call(node.totem.force_gather))


def _speak(world: World) -> None:
    world.net.do(2, lambda node: node.cpg_mcast(1, b"something", world.net.now))


def _wait(world: World) -> None:
    """Do nothing, because an idle ring sends tokens and merge detections anyway."""


_TRIGGERS: dict[int, Callable[[World], None]] = {
    p.JOIN: _gather,
    p.COMMIT_TOKEN: _gather,
    p.MCAST: _speak,
    p.HOLD_CANCEL: _speak,
    p.ORF_TOKEN: _wait,
    p.MERGE_DETECT: _wait,
}


Play = Callable[[World], None]


def _copy(kind: int, change: Change, trigger: Play, instead: bool = False) -> Play:
    """Return a case function that sends all nodes a changed copy of the next packet of a kind, as its sender."""

    def play(world: World) -> None:
        dealt: list[bytes] = []

        def seen(source: int, effect: SendPacket) -> None:
            if effect.data[3] == kind and not dealt:
                dealt.append(change(effect.data))
                world.net.at(0.0 if instead else 0.0008, lambda: world.blow(dealt[0], source))

        world.in_transit = seen
        trigger(world)
        world.net.run_until(lambda: bool(dealt), world.limit)
        world.in_transit = None
        world.need(bool(dealt), f"no packet of type {kind} to copy")
        world.net.run(0.02)

    return play


_LAYOUTS = (
    ("token", p.ORF_TOKEN, p.TOKEN_FIELDS),
    ("message", p.MCAST, p.MCAST_FIELDS),
    ("merge", p.MERGE_DETECT, p.MERGE_FIELDS),
    ("join", p.JOIN, p.JOIN_FIELDS),
    ("commit", p.COMMIT_TOKEN, p.COMMIT_FIELDS),
    ("cancel", p.HOLD_CANCEL, p.CANCEL_FIELDS),
)


def packets() -> Iterator[Case]:
    """Yield cases that change one value in a totem packet."""
    for name, kind, layout in _LAYOUTS:
        for label, change in field_changes(layout, skip=_FIXED):
            yield Case(f"{name} {label}", _copy(kind, change, _TRIGGERS[kind]))
            yield Case(f"{name} first {label}", _copy(kind, change, _TRIGGERS[kind], instead=True))
    for label, change in field_changes(p.TOKEN_FIELDS, skip=_FIXED):
        yield Case(f"recovery token {label}", _copy(p.ORF_TOKEN, change, _gather))
    entries = p.COMMIT_FIELDS.size + 4 * len(MEMBERS)
    for label, change in field_changes(p.COMMIT_ENTRY, entries):
        yield Case(f"commit entry {label}", _copy(p.COMMIT_TOKEN, change, _gather))
    for label, change in field_changes(struct.Struct("<3I"), p.COMMIT_FIELDS.size):
        yield Case(f"commit members {label}", _copy(p.COMMIT_TOKEN, change, _gather))


# --------------------------------------------------------------------- lists


def _joins() -> Iterator[tuple[str, Change]]:
    lists = {
        "nobody": (),
        "me": (1,),
        "members": MEMBERS,
        "two": (2, 3),
        "a stranger": (*MEMBERS, 99),
        "doubles": (2,) * 384,
        "strangers": STRANGERS,
        "members and strangers": (*MEMBERS, *STRANGERS[:381]),
        "nought": (0, *MEMBERS),
        "last": (*MEMBERS, 0xFFFFFFFF),
    }
    for proc_name, proc in lists.items():
        for failed_name, failed in lists.items():
            for leaving in (False, True):

                def change(data: bytes, proc=proc, failed=failed, leaving=leaving) -> bytes:  # type: ignore[no-untyped-def]
                    join = replace(p.decode_join(data), proc=list(proc), failed=list(failed))
                    return (replace(join, nodeid=0) if leaving else join).encode()

                yield f"{'leave' if leaving else 'join'} of {proc_name} without {failed_name}", change


def _commits() -> Iterator[tuple[str, Change]]:
    for name, addr in (
        ("doubles", (1, 1, 2, 3)),
        ("strangers", STRANGERS),
        ("a stranger", (1, 2, 3, 99)),
        ("one", (2,)),
        ("wrong order", (3, 2, 1)),
        ("nought", (0, 1, 2, 3)),
    ):
        for index in (0, 1, len(addr)):

            def change(data: bytes, addr=addr, index=index) -> bytes:  # type: ignore[no-untyped-def]
                entries = [p.CommitEntry() for _ in addr]
                return replace(p.decode_commit(data), addr=list(addr), entries=entries, memb_index=index).encode()

            yield f"commit of {name} at {index}", change


def _requests() -> Iterator[tuple[str, Change]]:
    for name, wanted in (
        ("nought", [0] * 30),
        ("what never was", list(range(5000, 5030))),
        ("the last", [0xFFFFFFFF] * 30),
        ("one", [1]),
        ("the first", list(range(1, 31))),
    ):

        def change(data: bytes, wanted=wanted) -> bytes:  # type: ignore[no-untyped-def]
            token = p.decode_token(data)
            return replace(token, rtr=[(token.ring, seq) for seq in wanted], token_seq=token.token_seq + 1).encode()

        yield f"token that asks for {name}", change


def lists() -> Iterator[Case]:
    """Yield cases with empty and huge lists, duplicates and unknown nodes."""
    for label, change in _joins():
        yield Case(label, _copy(p.JOIN, change, _gather))
        yield Case(f"calm {label}", _calm_join(change))
    for label, change in _commits():
        yield Case(label, _copy(p.COMMIT_TOKEN, change, _gather))
    for label, change in _requests():
        yield Case(label, _copy(p.ORF_TOKEN, change, _wait))


def _calm_join(change: Change) -> Callable[[World], None]:
    def play(world: World) -> None:
        ring = world.net.node(2).totem.ring_id
        world.blow(change(p.Join(2, 2, list(MEMBERS), [], ring.seq).encode()), 2)
        world.net.run(0.02)

    return play


def ring_numbers() -> Iterator[Case]:
    """Yield cases that send a stable ring one join with an extreme ring number, in each member's name."""
    top = 1 << 64
    for seq in (0, 1, 2**32 - 1, 2**32, 2**63 - 1, 2**63, 2**63 + 1, *(top - back for back in range(1, 11))):
        for node in MEMBERS:

            def play(world: World, node: int = node, seq: int = seq) -> None:
                world.blow(p.Join(node, node, list(MEMBERS), [], seq).encode(), node)
                world.net.run(0.02)

            yield Case(f"join of {node} with ring {seq:#x}", play)


# ------------------------------------------------------------------ services


#: what is behind the header of a service's message (docs/protocols/totem.md 5.2 to 5.7)
_HEADER = "<i4xi4x"
_GROUP_NAME = "I4x128s"
Sound = Callable[[World], bytes]


def _service_messages() -> Iterator[tuple[str, bytes, str, Sound]]:
    """Yield the name, group, layout and valid message from node 2 for each service message."""
    own = PID + 2
    part = cpg.PartialMcast(GROUP, own, 2, b"x", 100, 1, 1)

    def ring_of(world: World) -> p.RingId:
        return world.net.node(2).totem.ring_id

    yield "barrier", GROUP_SYNC, "IQ", lambda world: Barrier(ring_of(world)).encode()
    yield "service list", GROUP_SYNC, "IQ4xI4x5I", lambda world: ServiceBuild(ring_of(world), (0, 2, 3, 5)).encode()
    for name, layout, data in (
        ("config version", "B7xB23xH6x256sB7xQQ", Keys.version(0, 5).encode()),
        ("new config version", "B7xB23xH6x256sB7xQQ", Keys.version(1, 5).encode()),
        ("reenable", "I4xQ", cfg.RingReenable().encode() + bytes(16)),
        ("shutdown", "", cfg.Shutdown().encode()),
        ("reload", "I4xQ", cfg.Reload(0, 0).encode()),
        ("new key", "I", cfg.ChangeKey(ACTIVATE).encode()),
        ("kill", "I4xH6x256s", cfg.KillNode(99, b"why\0").encode()),
        ("process joins", _GROUP_NAME + "I4xI", cpg.ProcJoin(GROUP, own, 1).encode()),
        ("process leaves", _GROUP_NAME + "I4xI", cpg.ProcLeave(GROUP, own, 2).encode()),
        ("group message", _GROUP_NAME + "I4xI4xI4xQ", cpg.Mcast(GROUP, own, 2, b"text", 1).encode()),
        ("part of a message", _GROUP_NAME + "I4xI4xI4xI4xI4xQ", part.encode()),
        ("joinlist", "8xI4x" + _GROUP_NAME, cpg.Joinlist(((own, GROUP),)).encode()),
        ("downlist", "I4xI4x3I", cpg.Downlist(3, (1, 3)).encode()),
        ("votes", "IIII", votes.NodeInfo(2, 1, 3, 1).encode()),
        ("votes of the device", "IIII", votes.NodeInfo(0, 0, 0, 0).encode()),
        ("expected votes", "IIB", votes.Reconfigure(2, 3, votes.Param.EXPECTED_VOTES).encode()),
        ("changed votes", "IIB", votes.Reconfigure(2, 1, votes.Param.NODE_VOTES).encode()),
        ("device comes", "I255s", votes.QdeviceRegistration(1, "Qdevice").encode()),
        ("device renamed", "255s255s", votes.QdeviceRename("Qdevice", "other").encode()),
    ):
        yield name, GROUP_SERVICES, layout, lambda world, data=data: data  # type: ignore[misc]


_CREDIBLE = (" 0", " 1", "lowest", "lowest+1", "one less", "one more", "100 more")


def _broken_member(group: bytes, sound: Sound, change: Change, late: bool) -> Play:
    """Return a case function in which node 2 sends the message in agreed order, to a stable or synchronizing ring."""

    def play(world: World) -> None:
        node = world.net.node(2)
        if late:
            _gather(world)
            world.net.run_until(lambda: node.totem.state is not State.OPERATIONAL, world.limit)
            world.net.run_until(lambda: node.totem.state is State.OPERATIONAL and node.synchronising, world.limit)
        node.packer.put(group, change(sound(world)))
        world.net.do(2, lambda n: n.call(n.totem.want_token))
        world.net.run(0.05)

    return play


def services() -> Iterator[Case]:
    """Yield cases that change one value in a service message."""
    for name, group, layout, sound in _service_messages():
        for label, change in field_changes(struct.Struct(_HEADER + layout)):
            quorum = "votes" not in name or not label.endswith(_CREDIBLE)
            yield Case(f"{name} {label}", _broken_member(group, sound, change, late=False), quorum)
            yield Case(f"{name} while synchronising {label}", _broken_member(group, sound, change, late=True), quorum)


def packing() -> Iterator[Case]:
    """Yield cases that change one value in a frame header or a message's group header."""
    message = wrap_group(GROUP_SERVICES, cpg.Mcast(GROUP, PID + 2, 2, b"text", 1).encode())
    layouts = (
        ("frame", HEAD, 0),
        ("frame lengths", struct.Struct("<H"), HEAD.size),
        ("groups", struct.Struct("<HH"), HEAD.size + 2),
    )
    for name, layout, start in layouts:
        for label, change in field_changes(layout, start):
            for fragmented in (0, 1):
                frame = change(encode_frame(Frame(fragmented, 0, [message])))

                def play(world: World, frame: bytes = frame) -> None:
                    node = world.net.node(2)
                    node.totem.queue_frame(frame)
                    world.net.do(2, lambda n: n.call(n.totem.want_token))
                    world.net.run(0.05)

                yield Case(f"{name} {'cut ' if fragmented else ''}{label}", play)


def every() -> list[Case]:
    """Return all cases in a fixed order."""
    return [*ring_numbers(), *lists(), *packets(), *packing(), *services()]
