"""Calculates a suitable Totem token timeout from the delays that the membership daemon has measured.

The timeout must cover node stalls, the token rotation time and some packet loss. Each lost token adds a retransmission
delay of token / (retransmits + 0.2). The timeout should be no longer than necessary, because it determines how quickly
a dead node is detected.

A delay raises the proposed timeout only if it recurs in more than 5% of the measured minutes. A one-off delay only
prevents the timeout from being lowered.

A pause may have been up to 0.1 s longer than measured. The minimum timeout and the margin on delays cover that.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

from hashell.lightclass import dataclass, replace
from hashell.model.timing.token_checks import DLM_REASON, DLM_TOKEN_MS
from hashell.model.values.scalars import integer
from hashell.stack.corosyncconf.timing import (
    DROPOUT_SECONDS,
    FAST_TOKEN_MS,
    MIN_LEASE_NODES,
    SAFE_TOKEN_MS,
    TOLERANT_TOKEN_MS,
    default_consensus,
    estimate_survivable_dropout,
)
from hashell.status.membership.lease_view import LeaseView
from hashell.status.membership.ring_status import RingView
from hashell.system.cloud import Cloud

MAX_TOKEN_SECONDS = 30.0
MIN_MEASURED_MINUTES = 10  # minutes of measurements required for a proposal
_ROUND = 0.1
_STALL_MARGIN = 1.5
_LATE_MARGIN = 4  # one hour's maximum underestimates the long-term maximum
_AVERAGE_ROUNDS, _SLOW_ROUNDS = 20, 2
_ACCEPTED = 1e-6  # acceptable probability of token loss per rotation without a stall
_RETRANSMITS = 4


@dataclass(frozen=True, slots=True)
class Proposal:
    """A proposed totem.token value in ms, with the `reasons` for it, most significant first."""

    token: int
    retransmits: int
    effective: int
    current: int
    reasons: tuple[str, ...]
    flatten: bool = False  # set token_coefficient to 0, so that the timeout no longer grows with the node count

    @property
    def changes(self) -> bool:
        return self.flatten or self.token != self.current or self.retransmits != _RETRANSMITS


@dataclass(frozen=True, slots=True)
class _TimeoutBound:
    """The minimum Totem token timeout, in seconds, that one kind of measured delay requires.

    `usual` is the timeout needed for the delays that recur. `worst` is the timeout needed for the longest delay, even
    if it occurred only once.
    """

    usual: float
    worst: float
    text: str


def propose(view: RingView, cloud: Cloud | None = None, *, has_dlm: bool = False) -> Proposal:
    """Recommend a Totem token timeout from the measured scheduling delays, network latency and packet loss.

    A cloud or DLM sets a minimum, because an hour's measurements do not show rare stalls. A longer timeout is then
    kept.
    """
    measured = _propose_for_cluster_size(view)
    if cloud:
        least, reason = cloud.token_ms, f"{cloud.name} prescribes {cloud.token_ms} ms to survive host maintenance"
    elif has_dlm:
        least, reason = DLM_TOKEN_MS, DLM_REASON
    else:
        return measured
    token_ms = round(view.token * 1000)
    if measured.effective > max(least, token_ms):
        return measured
    if token_ms >= least:
        return Proposal(measured.current, measured.retransmits, token_ms, measured.current, (reason,))
    flatten = bool(view.coefficient and len(view.names) > 2)
    return Proposal(least, measured.retransmits, least, measured.current, (reason,), flatten)


def _propose_for_cluster_size(view: RingView) -> Proposal:
    """Recommend a token timeout that covers the measured delays and suits the cluster's size.

    A cluster that cannot have a fencing lease gains little from a short timeout, so it gets one that survives network
    dropouts. The result includes the reasons for the recommendation.
    """
    measured = _propose_from_delays(view)
    if _can_have_lease(view):
        return measured
    token_ms = round(view.token * 1000)
    consensus_ms = integer(view.facts.get("totem.consensus")) or default_consensus(token_ms)
    dropout = estimate_survivable_dropout(view.token, consensus_ms / 1000, len(view.names))
    reason = (
        f"a cluster without a fencing lease should survive network dropouts of {DROPOUT_SECONDS} s; "
        f"the current timeouts survive about {dropout:.1f} s"
    )
    least = min(token_ms, TOLERANT_TOKEN_MS) if dropout >= DROPOUT_SECONDS else TOLERANT_TOKEN_MS
    if measured.effective > least:
        return replace(measured, reasons=(*measured.reasons, reason))
    if least == token_ms:
        return Proposal(measured.current, measured.retransmits, least, measured.current, (reason,))
    flatten = bool(view.coefficient and len(view.names) > 2)
    return Proposal(least, measured.retransmits, least, measured.current, (reason,), flatten)


def _can_have_lease(view: RingView) -> bool:
    state = view.facts.get("runtime.lease.state")  # Corosync has none
    if state is None or len(view.names) < MIN_LEASE_NODES:
        return False
    return LeaseView(state, view.facts.get("runtime.lease.reason", "")).is_possible


def _propose_from_delays(view: RingView) -> Proposal:
    """Return the shortest token timeout that covers the measured delays."""
    current = round(view.configured_token * 1000)
    if view.late and view.minutes < MIN_MEASURED_MINUTES:
        text = f"this node has only {view.minutes} min of measurements, and a proposal needs {MIN_MEASURED_MINUTES} min"
        return Proposal(current, _RETRANSMITS, round(view.token * 1000), current, (text,))
    nodes = max(2, len(view.names))
    # Without scheduling delay data, assume a busy host that needs a longer timeout.
    least = (FAST_TOKEN_MS if view.late else SAFE_TOKEN_MS) / 1000
    loss = max([link.loss or 0.0 for link in view.links], default=0.0)
    retransmits = _retransmits(loss)
    demands = [*_demands(view, nodes)]
    if retransmits != _RETRANSMITS:
        need = least * retransmits / _RETRANSMITS
        demands.append(_TimeoutBound(need, need, f"{100 * loss:.1f} % of the packets of a link are lost"))
    kind = "with low scheduling delay" if view.late else "under load"
    demands.append(_TimeoutBound(least, least, f"{least:.1f} s is the minimum for a node {kind}"))
    flatten = bool(view.late and view.coefficient and nodes > 2)
    growth = max(0, nodes - 2) * view.coefficient
    raised, kept = max(demand.usual for demand in demands), max(demand.worst for demand in demands)
    wanted = min(max(view.configured_token + growth, raised), max(raised, kept))
    extra = 0.0 if flatten else growth
    token = max(least, math.ceil((wanted - extra) / _ROUND - 1e-9) * _ROUND)
    if not flatten and wanted == view.configured_token + growth:
        token = view.configured_token
    demands.sort(key=lambda demand: (-demand.usual, -demand.worst))
    reasons = (*(demand.text for demand in demands), _basis(view))
    if wanted > raised:
        single = f"the worst single event below needs {kept:.1f} s, so the timeout is not lowered further"
        reasons = (single + (": try again an hour after that event" if view.minutes else ""), *reasons)
    return Proposal(round(token * 1000), retransmits, round((token + extra) * 1000), current, reasons, flatten)


def _demands(view: RingView, nodes: int) -> Iterator[_TimeoutBound]:
    if view.late:
        usual, worst = (_LATE_MARGIN * late + 2 * view.rotation for late in (view.late_usual, view.late))
        often = f"this node's scheduling delay was usually at most {view.late_usual * 1000:.1f} ms"
        yield _TimeoutBound(usual, worst, f"{often}, and {view.late * 1000:.1f} ms at worst")
    if view.stalls and view.stalls.longest:
        need = view.stalls.longest * _STALL_MARGIN
        text = f"this node once stalled for {view.stalls.longest:.1f} s ({view.stalls.cause})"
        if need > MAX_TOKEN_SECONDS:
            text += f"; no timeout below {MAX_TOKEN_SECONDS:.0f} s covers that: fix the cause"
        yield _TimeoutBound(0.0, min(need, MAX_TOKEN_SECONDS), text)
    measured = [link for link in view.links if link.latency]
    if measured:
        average = _AVERAGE_ROUNDS * nodes / 2 * max(link.latency or 0.0 for link in measured)
        slow = max(link.latency_usual or link.latency or 0.0 for link in measured)
        slowest = max(link.latency_max or link.latency or 0.0 for link in measured)
        usual, worst = (max(average, _SLOW_ROUNDS * nodes / 2 * trip) for trip in (slow, slowest))
        text = f"the round trip time was usually at most {slow * 1000:.1f} ms"
        yield _TimeoutBound(usual, worst, f"{text}, and {slowest * 1000:.1f} ms at worst")


def _retransmits(loss: float) -> int:
    if loss <= 0.001:
        return _RETRANSMITS
    return min(20, max(_RETRANSMITS, math.ceil(math.log(_ACCEPTED) / math.log(min(0.9, loss)))))


def _basis(view: RingView) -> str:
    if view.minutes:
        return f"these measurements cover the last {view.minutes} min; a single event never raises the timeout"
    return "these are Corosync's counters since it started; it does not report scheduling delays"
