"""Checks that fencing, SBD and ticket timeouts are safe together (docs/internals/timing.md)."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from math import ceil
from typing import ClassVar

from hashell.lightclass import dataclass, field, replace
from hashell.model.diagnostics import Diagnostic, Severity
from hashell.model.operation.timeouts import find_timeout
from hashell.model.options.self_fencing import parse_option
from hashell.model.query import CibQuery
from hashell.model.query.fencing import SBD_AGENTS, FenceDevice, find_fence_devices, is_fencing_enabled
from hashell.model.release import HASHELL_MARKER
from hashell.model.timing import formulas
from hashell.model.timing.dropout_tolerance import read_hold_tolerance
from hashell.model.values.durations import milliseconds


class UnsafeTiming(Diagnostic):
    """A warning that the timeouts could let a resource run on two nodes, lose writes or make fencing fail."""

    code: ClassVar[str] = "H552"
    severity: ClassVar[Severity] = Severity.WARNING
    says = "{problem}"
    helps = "{advice}"

    problem: str
    advice: str
    subject: str = ""  #: names the broken rule, whatever the values; empty if no loss is proved, or none is promised


@dataclass(frozen=True)
class SbdDevice:
    """A fence device that writes to sbd disks."""

    id: str
    disks: tuple[str, ...]  #: empty if it uses those of the sbd settings
    timeout: float  #: seconds that its agent may take
    timeout_name: str  #: the option or parameter that sets `timeout`


@dataclass(frozen=True)
class TimingSettings:
    """The watchdog, SBD and ticket settings from a CIB that the timeout safety checks need.

    If all fields have their defaults, there is nothing to check.
    """

    watchdog_option: str = ""  #: the value of `stonith-watchdog-timeout`, if watchdog fencing is in use
    pacemaker_dc: bool = False
    sbd_devices: tuple[SbdDevice, ...] = ()
    tickets: tuple[tuple[str, float], ...] = ()  #: each with the seconds needed to give up its resources
    tolerance: float = 0.0  #: `dropout-tolerance`, if the DC may hold fencing and tickets must allow for that


@dataclass(frozen=True)
class SbdDisk:
    """The timeouts in the header of an sbd disk, in seconds."""

    path: str
    watchdog: int
    msgwait: int


@dataclass(frozen=True)
class NodeTiming:
    """A node's fencing-related timeouts that are configured outside the CIB."""

    ring: formulas.RingTiming
    two_node: bool = False
    sbd_watchdog: float | None = None  #: the timeout of a running sbd: 0 if it has disks, None if none runs
    disks: Mapping[str, tuple[SbdDisk, ...]] = field(default_factory=dict)  #: by fence device
    acquire_after: Mapping[str, float] = field(default_factory=dict)  #: by ticket that booth moves automatically


def read_settings(query: CibQuery, *, with_stopped: bool = False) -> TimingSettings:
    """Read the watchdog, SBD and ticket settings for the timeout safety checks from a CIB.

    Stopped fence devices count only `with_stopped`.
    """
    tickets = tuple(sorted(_measure_tickets(query).items()))
    if not is_fencing_enabled(query):
        return TimingSettings(tickets=tickets)
    devices, option = tuple(_find_sbd_devices(query, with_stopped)), query.options().get("stonith-watchdog-timeout", "")
    tolerance = read_hold_tolerance(query) if tickets else 0.0
    settings = TimingSettings(sbd_devices=devices, tickets=tickets, tolerance=tolerance)
    if not parse_option(option):
        return settings
    dc = query.option("dc-version")
    pacemaker_dc = bool(dc) and HASHELL_MARKER not in dc
    return replace(settings, watchdog_option=option, pacemaker_dc=pacemaker_dc)


def _to_seconds(text: str | None) -> float:
    return (milliseconds(text or "") or 0) / 1000


def _read_device_timeout(query: CibQuery, device: FenceDevice) -> tuple[float, str]:
    """Return the seconds that a fence device may take, and the option or parameter that sets them."""
    name = "pcmk_reboot_timeout" if query.option("stonith-action") == "reboot" else "pcmk_off_timeout"
    if own := _to_seconds(device.params.get(name)):
        return own, name
    return _to_seconds(query.option("stonith-timeout")), "stonith-timeout"


def _find_sbd_devices(query: CibQuery, with_stopped: bool) -> Iterator[SbdDevice]:
    for device in find_fence_devices(query):
        parameter = SBD_AGENTS.get(device.agent)
        if parameter and (with_stopped or not device.stopped):
            disks = tuple(re.findall(r"[^;,\s]+", device.params.get(parameter, "")))
            yield SbdDevice(device.id, disks, *_read_device_timeout(query, device))


def _measure_tickets(query: CibQuery) -> dict[str, float]:
    """Map each ticket to the longest time, in seconds, that its loss-policy can take to carry out."""
    found: dict[str, float] = {}
    for constraint in query.root.iter("rsc_ticket"):
        policy, ticket = constraint.get("loss-policy", "stop"), constraint.get("ticket", "")
        if policy == "fence":
            seconds = _to_seconds(query.option("stonith-timeout"))
        elif policy == "freeze":
            continue
        else:
            names = query.set_members(constraint) or [constraint.get("rsc", "")]
            seconds = max(_measure_release(query, name, demote_only=policy == "demote") for name in names)
        found[ticket] = max(found.get(ticket, 0.0), seconds)
    return found


def _measure_release(query: CibQuery, name: str, *, demote_only: bool) -> float:
    """Return the longest time, in seconds, that demoting and stopping a resource can take.

    The timeouts of all its primitives are added up, because a group stops its members one at a time. With
    `demote_only`, the stop timeouts of promotable primitives are left out.
    """
    total = 0.0
    for primitive in query.primitives():
        family = [primitive, *primitive.iterancestors()]
        if any(each.get("id") == name for each in family):
            promotable = any(map(query.is_promotable, family))
            actions = ["stop"] if not promotable else ["demote"] if demote_only else ["demote", "stop"]
            total += sum(find_timeout(query, primitive, action).ms for action in actions) / 1000
    return total


def find_hazards(settings: TimingSettings, node: NodeTiming) -> list[UnsafeTiming]:
    """Return each combination of timeouts that could let a resource run twice or make fencing fail."""
    found = list(_check_watchdog(settings, node)) if settings.watchdog_option else []
    for device in settings.sbd_devices:
        for disk in node.disks.get(device.id, ()):
            found += _check_sbd_disk(device, disk, node.ring)
    hold = 0.0 if node.two_node else formulas.compute_fencing_hold(node.ring, settings.tolerance)
    for ticket, release in settings.tickets:
        least = ceil(formulas.compute_least_acquire_after(release, hold))
        if node.acquire_after.get(ticket, least) < least:
            problem = (
                f"another site can acquire ticket {ticket} {node.acquire_after[ticket]:g} s after it expires, "
                f"but this site may need {release:g} s to give up its resources"
            )
            if hold:
                problem += f", after waiting {hold:.1f} s for a lost node that runs boothd (dropout-tolerance)"
            advice = f"set acquire-after to at least {least} in the booth configuration of all sites and arbitrators"
            found.append(UnsafeTiming(problem=problem, advice=advice, subject=f"acquire-after of {ticket}"))
    return found


def _check_watchdog(settings: TimingSettings, node: NodeTiming) -> Iterator[UnsafeTiming]:
    if node.two_node and node.sbd_watchdog != 0:
        yield UnsafeTiming(
            problem="watchdog fencing does not work with two_node: after a split both nodes have quorum",
            advice="add a third vote, or use an sbd disk or a fence device",
            subject="two_node",
        )
    option = parse_option(settings.watchdog_option, round(1000 * (node.sbd_watchdog or 0))) / 1000
    own = formulas.compute_watchdog_timeout(option)
    if node.sbd_watchdog is None and not own:
        yield UnsafeTiming(
            problem=f"stonith-watchdog-timeout={settings.watchdog_option} is too short to arm a watchdog",
            advice="`configure property stonith-watchdog-timeout=10s`",
            subject="stonith-watchdog-timeout",
        )
    watchdog = node.sbd_watchdog or own
    least = formulas.compute_least_watchdog_option(node.ring, watchdog)
    # hashell's fencer extends its wait by itself, but an option below sbd's timeout is a mistake under any DC.
    if option < least and (settings.pacemaker_dc or option <= watchdog):
        # hashelld's own watchdog takes half of the option, so the other half has to cover the rest.
        advised = ceil(2 * max(watchdog, least - watchdog))
        yield UnsafeTiming(
            problem=f"an isolated node can run for {ceil(least)} s after its loss is noticed, but Pacemaker's fencer "
            f"assumes a reset after {option:g} s (stonith-watchdog-timeout)",
            advice=f"`configure property stonith-watchdog-timeout={advised}s`",
            subject="stonith-watchdog-timeout",
        )


def _check_sbd_disk(device: SbdDevice, disk: SbdDisk, ring: formulas.RingTiming) -> Iterator[UnsafeTiming]:
    least = ceil(formulas.compute_least_msgwait(ring, disk.watchdog))
    if disk.msgwait < least:
        yield UnsafeTiming(
            problem=f"a node that loses both {disk.path} and its network can run for {least} s, "
            f"but sbd reports it as fenced after {disk.msgwait} s (msgwait)",
            advice=f"`sbd configure watchdog-timeout={disk.watchdog} msgwait-timeout={max(least, 2 * disk.watchdog)}`",
            subject="msgwait",
        )
    if device.timeout <= disk.msgwait:
        yield UnsafeTiming(
            problem=f"fencing with {device.id} always times out: {device.timeout_name} is {device.timeout:g} s, "
            f"and sbd waits {disk.msgwait} s (msgwait of {disk.path})",
            advice=f"raise {device.timeout_name} to at least {formulas.compute_sbd_agent_timeout(disk.msgwait)}s",
            subject="the timeout of the sbd agent",
        )
