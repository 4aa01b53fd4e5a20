"""Nodes that fence themselves: which they are, and how long it takes until that is certain. Pure.

Rules (docs/reference/sbd.md 5.2, and ours): a watchdog resets a node that hangs or is without the majority. If nobody
can fence such a node, the others wait (docs/internals/timing.md) and take it for reset. Pacemaker believes that of
every node, as it runs nowhere without sbd while the option is set. Our fencers tell each other instead whether it is
true, with the message by which they greet: a node that says no is not taken for reset, nor one of which nobody knows.
A fencer that comes later hears from the others what lost nodes had said, and each keeps it for the time after its own
end: all may be started anew while a node is away. Of what they kept, a no counts for all: nobody knows whose memory is
the latest. Where Pacemaker's fencers are among the members, a node without a watchdog must leave.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from math import inf

from lxml import etree

from hashell.model.agentmeta import Action, AgentMetadata
from hashell.model.query.fencing import WATCHDOG_AGENT, WATCHDOG_DEVICE
from hashell.model.timing import RingTiming, compute_self_fencing_wait
from hashell.model.values import integer_of
from hashell.stack.effects import Effect
from hashell.stack.stonithd.devices import DeviceSpec
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.messages import RESETS_IN
from hashell.stack.wire.stonithd.operation import NO_DEVICE, Outcome

AGENT, DEVICE = WATCHDOG_AGENT, WATCHDOG_DEVICE
#: Of the device that each such node has for itself. No program stands behind it.
METADATA = AgentMetadata(
    name=AGENT,
    actions=(
        *(Action(name=name, on_target=True) for name in ("off", "reboot")),
        *(Action(name=name) for name in ("monitor", "list", "status", "metadata")),
    ),
)
#: Marks what a fencer had to keep for the one that tells it now, and only that a node has no watchdog.
_KEPT = "kept"
#: Seconds for which a node may lack its watchdog beside Pacemaker's: sbd may just be started.
_PATIENCE = 10.0


@dataclass(frozen=True, slots=True)
class MustLeave(Effect):
    """End, and the node with us: others would take it for reset while its services run."""


@dataclass(frozen=True, slots=True)
class KeepTold(Effect):
    """Keep this for the fencer that comes after us: by node the milliseconds until its reset, 0 for never, and None for
    the fencers that do not say it."""

    told: Mapping[str, int | None]


class SelfFencing:
    """What the fencer of `local` knows of that. `before` is what the one before it had to keep."""

    def __init__(self, local: str, before: Mapping[str, int | None]) -> None:
        self.local = local
        self._before = dict(before)
        self.waiting_ms = 0  #: of the option; 0 = nobody is believed to fence himself
        self.have_watchdog = False  #: the cluster says that there are such nodes
        self.only: frozenset[str] | None = None  #: the nodes that do, if the configuration names them
        self.resets_in = 0  #: the milliseconds after which this node is reset, 0 for never
        self._told: dict[str, int | None] = {}  #: the same of the others; None of fencers that do not say it
        self._unguarded_since: float | None = None
        self._detections: dict[float, float] = {}  #: by detection time, until when a lost node may still need it

    def set_timing(self, ring: RingTiming, now: float) -> None:
        """Adopt the current membership timeouts.

        A node that was cut off before a reload still runs with the old ones, so those count until they have expired.
        """
        former = {seconds: min(end, now + seconds) for seconds, end in self._detections.items() if end > now}
        self._detections = {**former, ring.detection: inf}

    def greeting(self) -> etree._Element:
        """What tells the other fencers that we are here, and what they have to know."""
        poke = etree.Element("stonith_command", t=messages.TYPE, st_op="poke")
        poke.set(RESETS_IN, str(self.resets_in))
        for name, resets_in in self._told.items():
            if resets_in is not None:
                etree.SubElement(poke, "node", uname=name).set(RESETS_IN, str(resets_in))
        for name, resets_in in self._before.items():
            if resets_in == 0 and name not in self._told:
                etree.SubElement(poke, "node", {"uname": name, RESETS_IN: "0", _KEPT: "true"})
        return poke

    def greeted(self, sender: str, poke: etree._Element) -> list[Effect]:
        told, known = poke.get(RESETS_IN), self._known
        self._told[sender.lower()] = None if told is None else integer_of(poke, RESETS_IN)
        for node in poke.iterchildren("node"):
            name, resets_in = (node.get("uname") or "").lower(), integer_of(node, RESETS_IN)
            if node.get(_KEPT):
                self._before[name] = resets_in
            else:
                self._told.setdefault(name, resets_in)
        return [KeepTold(self._known)] if self._known != known else []

    @property
    def _known(self) -> dict[str, int | None]:
        return {**self._before, **self._told}

    def device(self) -> DeviceSpec | None:
        """The device by which this node fences itself when others ask it to."""
        active = self.waiting_ms and self.resets_in and (self.only is None or self.local.lower() in self.only)
        return DeviceSpec(DEVICE, AGENT, {"pcmk_host_list": self.local}) if active else None

    def seconds(self, target: str) -> float:
        """How long to wait until a node that fences itself has certainly been reset; 0 if none is to."""
        # Pacemaker announces no timeout. Assume ours, as Pacemaker does for a negative option.
        told = self._known.get(target.lower()) or self.resets_in
        detection = max(self._detections, default=0.0)
        return compute_self_fencing_wait(self.waiting_ms / 1000, told / 1000, detection) if self.waiting_ms else 0.0

    def does(self, target: str, *, member: bool) -> tuple[bool, Outcome | None]:
        """Does a node certainly fence itself, and if one might be expected to: why not. Of a remote node nobody has
        heard it."""
        if not self.waiting_ms or not member or (self.only is not None and target.lower() not in self.only):
            return False, None
        known = self._known
        told = known.get(target.lower(), 0)
        if told or (told is None and self.have_watchdog):
            return True, None
        why = "no watchdog resets" if target.lower() in known else "nobody knows whether a watchdog resets"
        return False, replace(NO_DEVICE, reason=f"{why} {target}")

    def must_leave(self, members: Collection[str], now: float, *, guarded: bool) -> bool:
        """Would others take this node for reset that lives on? `guarded`: sbd runs here, or we keep the watchdog.

        Fencers of our older releases say nothing of watchdogs either, but a cluster of those says that it has none.
        """
        others = any(name.lower() in self._told and self._told[name.lower()] is None for name in members)
        in_time = guarded and self.resets_in <= self.waiting_ms
        if in_time or not (self.waiting_ms and self.have_watchdog and others):
            self._unguarded_since = None
            return False
        if self._unguarded_since is None:
            self._unguarded_since = now
        return now - self._unguarded_since >= _PATIENCE
