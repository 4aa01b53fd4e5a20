"""Checks that the token timeout suits DLM, and that no watchdog resets a node for a pause that the token tolerates."""

from __future__ import annotations

from math import ceil
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, Severity
from hashell.model.options.self_fencing import parse_option
from hashell.model.timing.checks import NodeTiming, TimingSettings
from hashell.model.timing.formulas import compute_watchdog_timeout

#: The shortest token timeout for a cluster with DLM, which is Corosync's default.
DLM_TOKEN_MS = 3000
DLM_REASON = "DLM cannot take back a node that left the membership, so every longer stall gets a node fenced"


class TokenMismatch(Diagnostic):
    """A warning that the token timeout and another setting together let a brief stall reset a node."""

    code: ClassVar[str] = "H556"
    severity: ClassVar[Severity] = Severity.WARNING
    says = "{problem}"
    helps = "{advice}"

    problem: str
    advice: str


def advise_token(token_ms: int, *, is_adaptive: bool) -> str:
    """Return the commands that give all nodes a fixed token timeout."""
    fixed = "`corosync set totem.hashell_token file`, " if is_adaptive else ""
    return f"run {fixed}`corosync set totem.token {token_ms}`, `corosync push` and `corosync reload`"


def check_dlm(token_ms: int, *, is_adaptive: bool) -> list[TokenMismatch]:
    """Return a warning if the token timeout is too short for DLM, or if `hashell_token: auto` can make it so."""
    if token_ms < DLM_TOKEN_MS:
        problem = f"the token timeout of {token_ms} ms is too short"
    elif is_adaptive:
        problem = "hashell_token: auto can make the token timeout too short"
    else:
        return []
    advice = advise_token(max(token_ms, DLM_TOKEN_MS), is_adaptive=is_adaptive)
    return [TokenMismatch(problem=f"{problem}: {DLM_REASON}", advice=advice)]


def check_watchdog(settings: TimingSettings, node: NodeTiming) -> list[TokenMismatch]:
    """Return a warning if the node's watchdog timeout is shorter than the token timeout."""
    advised = ceil(2 * node.ring.token)
    if disks := [disk.watchdog for of_device in node.disks.values() for disk in of_device]:
        seconds: float = min(disks)
        advice = f"run `sbd configure watchdog-timeout={advised}`"
    elif not settings.watchdog_option:
        return []
    elif node.sbd_watchdog is None:
        seconds = compute_watchdog_timeout(parse_option(settings.watchdog_option) / 1000)
        advice = f"run `configure property stonith-watchdog-timeout={2 * advised}s`"
    else:
        seconds = node.sbd_watchdog
        advice = (
            f"raise stonith-watchdog-timeout to {2 * advised}s, then SBD_WATCHDOG_TIMEOUT to {advised} on all nodes"
        )
    if not 0 < seconds < node.ring.token:
        return []
    problem = (
        f"the watchdog resets a node that pauses for {seconds:g} s, although the token allows {node.ring.token:g} s"
    )
    return [TokenMismatch(problem=problem, advice=advice)]
