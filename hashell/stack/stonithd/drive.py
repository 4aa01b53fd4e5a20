"""What the owner of a fencing operation keeps of it, the order that it gives to a peer, and its end. Pure.

Its states: asking (not `started`) -> executing (`peer` set) -> ended (dropped by the caller). `owner.py` and
`resetting.py` take it through them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from lxml import etree

from hashell.model.xmltext import representable
from hashell.stack.effects import CancelTimer, Effect, SendPeer
from hashell.stack.stonithd.offers import Offer
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.operation import FenceOp, Outcome, State

TIMEOUT_SHARE = 1.2
#: Each is called `op:KIND:ID OF THE OPERATION`.
TIMERS = ("query", "peer", "total", "reset", "again")


@dataclass
class PeerAnswer:
    """What a peer has answered. `tried` holds (phase, device) that failed or are done; device '' = peer's choice."""

    host: str
    offers: dict[str, Offer]
    tried: list[tuple[str, str]] = field(default_factory=list)


@dataclass
class Drive:
    """The owner's state for one operation. Times are seconds."""

    op: FenceOp
    call: dict[str, str]  #: attributes every message about it carries
    base_timeout: int
    delay: int
    expected: list[str]
    levels: dict[int, list[str]]
    needless: Callable[[], Outcome | None]  #: how it ends if it need not be carried out any more
    relay: str = ""
    stay_off: frozenset[str] = frozenset()  #: devices whose reboot is configured as `off`
    answers: dict[str, PeerAnswer] = field(default_factory=dict)
    started: bool = False
    all_in: bool = False
    overdue: bool = False  #: the timeout of the request has passed; devices may still use up their own
    phase: str = ""  #: the action now: as requested, or off and on of a reboot in parts
    level: int = 0
    position: int = 0
    peer: str = ""
    device: str = ""
    done: list[tuple[str, str]] = field(default_factory=list)  #: (phase, device) that worked
    again: bool = False  #: all levels have failed once
    last: Outcome | None = None
    limited: bool = False  #: the time for all levels runs
    tell: int | None = None  #: a timeout that the client is to be told; the caller takes it
    fences_itself: bool = False  #: the target is known to
    reset_seconds: float = 0.0  #: after which a target that does has certainly been reset; 0 = nobody is to
    resetting: bool = False  #: that time runs
    refusals: int = 0  #: how often it has said that it has no such device
    mark: str = ""  #: of the target's fencer when this was asked for
    returns: int = 0  #: how often it has come as a new process after it was told to reset itself
    life: tuple[int, int] = (0, 0)  #: that of the target when the last order was given; set by the caller

    @property
    def steps(self) -> list[str]:
        """The devices to use in this phase, in order; '' is the peer's choice. New answers may add some at the end."""
        steps = self.levels.get(self.level, [""])
        unfencing = [o.id for answer in self.answers.values() for o in answer.offers.values() if o.unfences]
        if self.op.action == "on":
            return list(dict.fromkeys([*steps, *unfencing]))
        if self.phase == "on":
            return [device for device in steps if device not in self.stay_off and device not in unfencing]
        return steps


def command_for(drive: Drive, action: str, timeout: int, delay: int, device: str) -> etree._Element:
    """The order to a peer."""
    op = drive.op
    command = etree.Element("stonith_command", t=messages.TYPE, st_op="st_fence")
    for name in ("st_callid", "st_callopt"):
        command.set(name, drive.call[name])
    command.set("st_remote_op", op.id)
    command.set("st_target", op.target)
    command.set("st_device_action", action)
    command.set("st_origin", op.origin)
    command.set("st_clientid", op.client_id)
    command.set("st_clientname", representable(op.client_name))
    command.set("st_timeout", str(timeout))
    command.set("st_delay", str(delay))
    if device:
        command.set("st_device_id", device)
    return command


def end(drive: Drive, outcome: Outcome) -> list[Effect]:
    """Tell all fencers how it ended; each, ourselves too, then closes its record."""
    op = drive.op
    if op.outcome is not None:
        return []
    op.outcome = outcome
    op.state = State.DONE if outcome.ok else State.FAILED
    timers: list[Effect] = [CancelTimer(f"op:{kind}:{op.id}") for kind in TIMERS]
    return [*timers, SendPeer(messages.fence_broadcast(op))]
