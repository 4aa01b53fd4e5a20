"""Watchdog self-fencing: which nodes support it, and how long to wait for their reset. No I/O.

A watchdog resets a node that hangs or loses quorum (docs/protocols/sbd.md 5.2). If no device can fence such a node, the
other nodes wait (docs/internals/timing.md) and then consider it reset. Pacemaker assumes that every node has a
watchdog, because it refuses to run without sbd while `stonith-watchdog-timeout` is set. Each hashell fencer instead
announces whether its node has one. A node whose watchdog is absent or unknown is never considered reset.

Fencers save the announcements of lost nodes and pass them on to new peers, because all fencers may restart while a node
is away. If saved announcements disagree, "no watchdog" wins, because it is unknown which one is newer. If Pacemaker
fencers are present, a node without a watchdog must leave the cluster.

A clean stop disarms the watchdog. That is harmless if nothing runs on the node, so its announcement stays valid.
Otherwise its fencer first withdraws the announcement (`withdrawal.py`). The withdrawal holds until the node announces
itself again, or is fenced in another way. No report of a third node ends it, because that node may have missed the
stop. It also applies to an sbd disk, because sbd stops with the node.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from math import inf
from typing import TypeGuard

from lxml import etree

from hashell.model.agent_metadata import Action, AgentMetadata
from hashell.model.options.self_fencing import LEFT_RUNNING
from hashell.model.query.fencing import WATCHDOG_AGENT, WATCHDOG_DEVICE
from hashell.model.timing.formulas import SBD_LAG, RingTiming, compute_self_fencing_wait
from hashell.model.values.scalars import integer_of
from hashell.stack.effects import Effect
from hashell.stack.stonithd.device_registry import DeviceSpec
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.messages import DISARMED, RESETS_IN
from hashell.stack.wire.stonithd.operation import NO_DEVICE, Outcome

AGENT, DEVICE = WATCHDOG_AGENT, WATCHDOG_DEVICE
# Metadata of the built-in watchdog device, which has no agent executable.
METADATA = AgentMetadata(
    name=AGENT,
    actions=(
        *(Action(name=name, on_target=True) for name in ("off", "reboot")),
        *(Action(name=name) for name in ("monitor", "list", "status", "metadata")),
    ),
)
# Marks an entry that comes from the sender's saved state. Only "no watchdog" is shared this way.
_KEPT = "kept"
#: In a greeting: the sender acknowledges withdrawals.
ACKNOWLEDGES = "hashell-acknowledges"
# Seconds for which a node may lack a watchdog among Pacemaker nodes, because sbd may still be starting.
_WATCHDOG_GRACE = 10.0
# Key of the withdrawn timeouts in the state file. No node has this name.
_WITHDRAWN = "#disarmed"
#: The result of watchdog fencing for a node that may have been stopped with resources still running.
NOT_RESET = replace(NO_DEVICE, reason=LEFT_RUNNING)


@dataclass(frozen=True, slots=True)
class MustLeave(Effect):
    """Effect: stop the cluster services on this node, because it has no working watchdog.

    If the node were lost, Pacemaker peers would wrongly assume that a watchdog had reset it.
    """


@dataclass(frozen=True, slots=True)
class SaveWatchdogTimeouts(Effect):
    """Effect: save each node's watchdog timeout, so that the fencer still knows it after a restart.

    `told` maps each node to milliseconds: 0 if it has no watchdog, or None if it has announced no timeout. If a stop
    may have disarmed the watchdog while resources were running, the value is negative: the complement of the timeout.
    """

    told: Mapping[str, int | None]

    def withdraws(self, node: str) -> bool:
        return _is_withdrawn(self.told.get(node))


def _is_withdrawn(resets_in: int | None) -> TypeGuard[int]:
    return resets_in is not None and resets_in < 0


def format_timeouts(told: Mapping[str, int | None]) -> str:
    """Return the text of the state file for `SaveWatchdogTimeouts`.

    Older releases rely on every timeout other than 0, and skip an entry that is not a number. A withdrawn timeout is
    therefore stored as 0, and its value in a separate entry.
    """
    withdrawn = {name: ~resets_in for name, resets_in in told.items() if _is_withdrawn(resets_in)}
    return json.dumps({**told, **dict.fromkeys(withdrawn, 0), _WITHDRAWN: withdrawn}) + "\n"


def parse_timeouts(text: str) -> dict[str, int | None]:
    """Return the timeouts in the state file. Raises ValueError or AttributeError if it is damaged."""
    saved = json.loads(text)
    told = {name: value for name, value in saved.items() if value is None or isinstance(value, int)}
    withdrawn = {name: ~value for name, value in saved.get(_WITHDRAWN, {}).items() if isinstance(value, int)}
    return told | withdrawn


def _write_timeout(element: etree._Element, resets_in: int) -> None:
    """Add a node's watchdog timeout to a greeting. Older releases read a disarmed watchdog as a missing one."""
    element.set(RESETS_IN, str(max(resets_in, 0)))
    if _is_withdrawn(resets_in):
        element.set(DISARMED, str(~resets_in))


def _read_timeout(element: etree._Element) -> int:
    return ~integer_of(element, DISARMED) if element.get(DISARMED) else integer_of(element, RESETS_IN)


class SelfFencing:
    """Tracks which nodes can fence themselves with a watchdog, and how long each node takes to reset.

    `local` is this node's name. `before` holds the nodes' watchdog timeouts as saved by the previous fencer process.
    `resets_in` is this node's own timeout. It is needed from the start, because the peers act on the first greeting if
    no other follows.
    """

    def __init__(self, local: str, before: Mapping[str, int | None], resets_in: int = 0) -> None:
        self.local = local
        self._before = dict(before)
        if _is_withdrawn(before.get(local.lower())):  # this node has been started again
            del self._before[local.lower()]
        self.waiting_ms = 0  # stonith-watchdog-timeout; 0 disables self-fencing
        self.have_watchdog = False  # the `have-watchdog` cluster property
        self.has_sbd_disk = False  # a fence device relies on the target's sbd
        self.only: frozenset[str] | None = None  # the self-fencing nodes, if the configuration lists them
        self.resets_in = resets_in  #: the milliseconds after which this node is reset, 0 for never
        self.is_withdrawn = False  #: the greeting asks the peers not to rely on that reset
        self.nodes: Mapping[str, str] = {}  #: the ids of the configured cluster nodes, by name in lower case
        self.members: set[str] = set()  #: the nodes in the fencers' group, in lower case
        self.present: set[str] = set()  #: likewise, the members of the cluster, even those without a fencer
        self._told: dict[str, int | None] = {}  # the peers' timeouts; None if not announced
        self._greeted: set[str] = set()  # the members that have greeted since they joined
        self._met: set[str] = set()  # the nodes that have ever greeted
        self._heard: dict[str, set[str]] = {}  # by former member, the peers that have shared what they know of it
        self._left_running: dict[str, int] = {}  # overrides both once this node has stopped
        self._unguarded_since: float | None = None
        self._detections: dict[float, float] = {}  #: by detection time, until when a lost node may still need it
        self._exclusions: dict[str, tuple[float, float]] = {}  # by lost node, when it was excluded and its wait then

    def set_timing(self, ring: RingTiming, now: float) -> None:
        """Apply new Corosync timeouts to the estimate of how long a lost node takes to fence itself.

        A node that was cut off just before the reload still uses the old timeouts. The old failure detection time
        therefore remains in force for its own duration: for example, 10 s counts for another 10 s.
        """
        former = {seconds: min(end, now + seconds) for seconds, end in self._detections.items() if end > now}
        self._detections = {**former, ring.detection: inf}

    @property
    def detection(self) -> float:
        """The longest failure detection time that a node may still be using, in seconds."""
        return max(self._detections, default=0.0)

    def greeting(self) -> etree._Element:
        """Build the message that introduces this fencer to its peers and shares the nodes' watchdog timeouts."""
        poke = etree.Element("stonith_command", t=messages.TYPE, st_op="poke")
        poke.set(ACKNOWLEDGES, "true")
        own = ~self.resets_in if self.is_withdrawn else self.resets_in
        _write_timeout(poke, self._left_running.get(self.local.lower(), own))
        for name, resets_in in self._told.items():
            if resets_in is not None:
                _write_timeout(etree.SubElement(poke, "node", uname=name), resets_in)
        for name, resets_in in self._before.items():
            if resets_in is not None and resets_in <= 0 and name not in self._told:
                _write_timeout(etree.SubElement(poke, "node", {"uname": name, _KEPT: "true"}), resets_in)
        return poke

    def record_members(self, members: Collection[str]) -> None:
        """Record the nodes in the fencers' group."""
        before, self.members = self.members, {name.lower() for name in members}
        self._greeted &= self.members
        for name in before - self.members:
            self._heard[name] = set(self._greeted)

    def record_greeting(self, sender: str, poke: etree._Element) -> list[Effect]:
        told, known = poke.get(RESETS_IN), self._known
        self._told[sender.lower()] = None if told is None else _read_timeout(poke)
        for node in poke.iterchildren("node"):
            name, resets_in = (node.get("uname") or "").lower(), _read_timeout(node)
            if _is_withdrawn(resets_in):
                if name not in self.members:  # a member reports for itself
                    self._told[name] = resets_in
            elif node.get(_KEPT):
                self._before[name] = min(resets_in, self._before.get(name) or 0)
            elif not _is_withdrawn(known.get(name)):
                self._told.setdefault(name, resets_in)
        self._greeted.add(sender.lower())
        for heard in (self._met, *self._heard.values()):
            heard.add(sender.lower())
        return [self.save()] if self._known != known else []

    def save(self) -> SaveWatchdogTimeouts:
        return SaveWatchdogTimeouts(self._known)

    def runs_hashell(self, node: str) -> bool:
        return self._known.get(node) is not None

    def list_pacemaker_nodes(self) -> list[str]:
        """Return the configured nodes whose fencer was last seen to be Pacemaker's."""
        return sorted(name for name, told in self._known.items() if told is None and name in self.nodes)

    def record_stop(self, left_running: Collection[str]) -> list[Effect]:
        """Record this node's clean stop, and stop relying on the watchdogs of the nodes in `left_running`.

        This fencer will not hear whether the others stop too, so it saves their withdrawals in advance.
        """
        known = {**self._known, self.local.lower(): self.resets_in}
        names = (name.lower() for name in left_running)
        # With a disk, sbd resets nodes that announce 0. Remote nodes are never known, as they announce nothing.
        relied_on = {name for name, told in known.items() if told != 0 or self.has_sbd_disk}
        timeouts = {name: known[name] or 0 for name in names if name in relied_on}
        self._left_running = {name: told if _is_withdrawn(told) else ~told for name, told in timeouts.items()}
        return [self.save()] if self._left_running else []

    @property
    def distrusted(self) -> Collection[str]:
        """The nodes whose withdrawals `record_stop` has saved."""
        return self._left_running.keys()

    def record_fencing(self, node: str) -> list[Effect]:
        """End the withdrawal of a node's timeout, because the node has been fenced or confirmed to be off.

        Otherwise it would block every later start of the cluster without that node.
        """
        told = self._known.get(node.lower())
        if not _is_withdrawn(told):
            return []
        self._told[node.lower()] = ~told
        return [self.save()]

    def is_disarmed(self, node: str) -> bool:
        """Return whether another node may have been stopped with resources still running."""
        return node.lower() != self.local.lower() and _is_withdrawn(self._known.get(node.lower()))

    def may_be_disarmed(self, node: str) -> bool:
        """Return whether a node is disarmed, or a present node whose fencer is down may be alone in knowing that."""
        if node.lower() not in self.nodes or node.lower() in self.members:
            return self.is_disarmed(node)
        unheard = self.nodes.keys() - self._heard.get(node.lower(), self._met) - {node.lower(), self.local.lower()}
        return self.is_disarmed(node) or any(map(self.runs_hashell, unheard & self.present))

    @property
    def _known(self) -> dict[str, int | None]:
        return {**self._before, **self._told, **self._left_running}

    def device(self) -> DeviceSpec | None:
        """Return the watchdog device through which this node fences itself on request, or None."""
        active = self.waiting_ms and self.resets_in and (self.only is None or self.local.lower() in self.only)
        return DeviceSpec(DEVICE, AGENT, {"pcmk_host_list": self.local}) if active else None

    def seconds(self, target: str) -> float:
        """Return the seconds after which the target has certainly self-fenced, or 0 if self-fencing is disabled."""
        # Pacemaker announces no timeout. Assume ours, as Pacemaker does for a negative option.
        told = self._known.get(target.lower()) or self.resets_in
        detection = self.detection
        return compute_self_fencing_wait(self.waiting_ms / 1000, told / 1000, detection) if self.waiting_ms else 0.0

    def record_exclusions(self, is_excluded: Callable[[str], bool], now: float | None) -> None:
        """Record which lost nodes a new membership excludes.

        Earlier memberships do not count, because this node may have missed one in which a lost node had quorum.
        """
        excluded = filter(is_excluded, self._known)
        self._exclusions = {} if now is None else {name: (now, self.seconds(name)) for name in excluded}

    def compute_remaining_wait(self, target: str, now: float) -> float:
        """Return the seconds from `now` until the target has certainly self-fenced, or 0 if self-fencing is disabled.

        The time since its exclusion counts, so that the DC's fencing hold does not slow down recovery. Some wait always
        remains, in which this fencer reads any queued report of the target's return.
        """
        whole = self.seconds(target)
        if not whole or target.lower() not in self._exclusions:
            return whole
        since, former = self._exclusions[target.lower()]
        return max(SBD_LAG, max(whole, former) - max(0.0, now - since)) if former else whole

    def check_watchdog(self, target: str, *, member: bool) -> tuple[bool, Outcome | None]:
        """Return (possible, failure) for fencing a node by waiting until its watchdog resets it.

        `failure` is an error result if watchdog fencing is configured for the node, but the node is not known to have a
        watchdog. Otherwise it is None.

        Pass `member=False` for a remote node. Remote nodes cannot be fenced this way, because they do not report
        whether they have a watchdog.
        """
        if not self.waiting_ms or not member or (self.only is not None and target.lower() not in self.only):
            return False, None
        if self.is_disarmed(target):
            return False, NOT_RESET
        known = self._known
        told = known.get(target.lower(), 0)
        if told or (told is None and self.have_watchdog):
            return True, None
        why = "no watchdog resets" if target.lower() in known else "it is unknown whether a watchdog resets"
        return False, replace(NO_DEVICE, reason=f"{why} {target}")

    def must_leave(self, members: Collection[str], now: float, *, guarded: bool) -> bool:
        """Return whether this node must stop because Pacemaker peers would wrongly assume that it self-fences.

        With watchdog fencing, Pacemaker assumes that a lost node resets itself within the watchdog timeout. A node that
        cannot guarantee this must stop after a grace period. `guarded` means that sbd or hashell feeds this node's
        watchdog.

        Pacemaker peers are recognized by sending no watchdog information.
        """
        others = any(name.lower() in self._told and self._told[name.lower()] is None for name in members)
        in_time = guarded and self.resets_in <= self.waiting_ms
        if in_time or not (self.waiting_ms and self.have_watchdog and others):
            self._unguarded_since = None
            return False
        if self._unguarded_since is None:
            self._unguarded_since = now
        return now - self._unguarded_since >= _WATCHDOG_GRACE
