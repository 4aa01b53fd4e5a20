"""The state and peer messages of a fencing operation that this node's fencer coordinates. No I/O.

The fencer first asks its peers for capable devices, then has a peer execute the action, and finally broadcasts the
result. `coordinator.py` and `watchdog_fencing.py` drive these steps.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from lxml import etree

from hashell.model.text.xml_format import replace_invalid_xml
from hashell.stack.effects import CancelTimer, Effect, SendPeer
from hashell.stack.stonithd.offers import Offer
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.operation import FenceOp, Outcome, State

TIMEOUT_SHARE = 1.2
# Timer kinds. The full name is `op:KIND:OPERATION_ID`.
TIMERS = ("query", "peer", "total", "reset", "again")


@dataclass
class PeerAnswer:
    """The fence devices that one peer offered for an operation, and those already tried through it.

    `tried` holds (action, device id) pairs. An empty id means that the peer chose the device.
    """

    host: str
    offers: dict[str, Offer]
    tried: list[tuple[str, str]] = field(default_factory=list)


@dataclass
class OwnedOperation:
    """The progress of a fencing operation that this fencer coordinates. Times are in seconds."""

    op: FenceOp
    call: dict[str, str]  #: attributes every message about it carries
    base_timeout: int
    delay: int
    expected: list[str]
    levels: dict[int, list[str]]
    needless: Callable[[], Outcome | None]  # returns the outcome if the operation has become redundant
    relay: str = ""
    stay_off: frozenset[str] = frozenset()  #: devices whose reboot is configured as `off`
    answers: dict[str, PeerAnswer] = field(default_factory=dict)
    started: bool = False
    all_in: bool = False
    overdue: bool = False  #: the timeout of the request has passed; devices may still use up their own
    phase: str = ""  # the current action: as requested, or off or on in a split reboot
    level: int = 0
    position: int = 0
    peer: str = ""
    device: str = ""
    done: list[tuple[str, str]] = field(default_factory=list)  #: (phase, device) that worked
    executors: dict[str, str] = field(default_factory=dict)  #: by device: the peer on which it worked
    again: bool = False  #: all levels have failed once
    last: Outcome | None = None
    stall: float = 0.0  # how long a membership change can hold back a message
    limited: bool = False  # the total timeout is running
    tell: int | None = None  # a new timeout for the caller to send to the client
    fences_itself: bool = False  # the target is known to self-fence
    reset_seconds: float = 0.0  # time after which self-fencing is certain; 0 if it is disabled
    resetting: bool = False  # waiting for the target's watchdog
    refusals: int = 0  # times the target reported having no watchdog device
    mark: str = ""  # process mark of the target's fencer at the time of the request
    returns: int = 0  # times that fencer returned as a new process since the reset request
    boot_key: tuple[int, float] = (0, 0)  # identifies the target's boot at the last delegation; set by the caller
    awaits_all: bool = False  # a peer may be switching the target on, and has stopped once it has answered
    power_ons: list[tuple[str, str]] = field(default_factory=list)  # (device, peer) for the caller to hand over

    @property
    def steps(self) -> list[str]:
        """The ids of the fence devices to run, in sequence, at this fencing operation's current topology level.

        The id '' means that the executing peer may choose any suitable device. For unfencing, the list can grow as more
        peers report their devices.
        """
        steps = self.levels.get(self.level, [""])
        unfencing = [o.id for answer in self.answers.values() for o in answer.offers.values() if o.unfences]
        if self.op.action == "on":
            return list(dict.fromkeys([*steps, *unfencing]))
        if self.phase == "on":
            return [device for device in steps if device not in self.stay_off and device not in unfencing]
        return steps


def build_request(drive: OwnedOperation, kind: str, action: str, timeout: int, relay: str = "") -> etree._Element:
    """Build a message to the peers about an operation. `kind` is `st_query` or `st_fence`."""
    op = drive.op
    request = etree.Element("stonith_command", t=messages.TYPE, st_op=kind)
    for name in ("st_callid", "st_callopt"):
        request.set(name, drive.call[name])
    request.set("st_remote_op", op.id)
    if relay:
        request.set("st_remote_op_relay", relay)
    request.set("st_target", op.target)
    request.set("st_device_action", action)
    request.set("st_origin", op.origin)
    request.set("st_clientid", op.client_id)
    request.set("st_clientname", replace_invalid_xml(op.client_name))
    request.set("st_timeout", str(timeout))
    return request


def command_for(drive: OwnedOperation, action: str, timeout: int, delay: int, device: str) -> etree._Element:
    """Build the `st_fence` command that delegates an action to a peer."""
    command = build_request(drive, "st_fence", action, timeout)
    command.set("st_delay", str(delay))
    if device:
        command.set("st_device_id", device)
    return command


def end(drive: OwnedOperation, outcome: Outcome) -> list[Effect]:
    """Set a fencing operation's outcome and broadcast it.

    Every fencer, including this one, completes the operation when it receives the broadcast.
    """
    op = drive.op
    if op.outcome is not None:
        return []
    op.outcome = outcome
    op.state = State.DONE if outcome.ok else State.FAILED
    timers: list[Effect] = [CancelTimer(f"op:{kind}:{op.id}") for kind in TIMERS]
    return [*timers, SendPeer(messages.fence_broadcast(op))]
