"""Formulas for how long the cluster must wait before it assumes that a lost node has stopped.

All times are seconds. docs/internals/timing.md derives each formula; update it for any change here, or any new way of
shortening a wait.
"""

from __future__ import annotations

from collections.abc import Mapping

from hashell.lightclass import dataclass
from hashell.model.values.scalars import integer

#: The largest token + consensus at which a majority may exclude a node earlier than Corosync would.
SHORTCUT_LIMIT = 2.5
#: How long sbd keeps feeding the watchdog after the last good status report: its I/O timeout plus its loop timeout.
SBD_LAG = 4.0
#: A health check may take this share of the watchdog timeout and still count.
WATCHDOG_CHECK_SHARE = 0.5
#: How much earlier than its holder the other booth sites may consider a ticket expired.
BOOTH_SKEW = 1.0
#: The time allowed for electing a DC, joining it, running the scheduler and finding a fence device.
ELECTION_ALLOWANCE = 5.0

#: The least rate of a lost node's clock, relative to a survivor's.
CLOCK_RATE = 0.99
#: The length of a lease, relative to the time for which the survivors delay the report of a loss.
LEASE_SHARE = 0.985
#: The least rate of the kernel's monotonic clock while it is being slewed.
SLEWED_RATE = 0.9

TOKEN_KEY, CONSENSUS_KEY = "runtime.config.totem.token", "runtime.config.totem.consensus"
_HOLD_KEY, _DEVICE_KEY = "runtime.config.totem.hold", "quorum.device.model"
_DEVICE_TIMEOUTS_MS = (("quorum.device.timeout", 10_000), ("quorum.device.sync_timeout", 30_000))
TWO_NODE_KEY = "quorum.two_node"
#: The cmap keys that `RingTiming.from_cmap` reads. Corosync and the bundled ring both publish them.
CMAP_KEYS = (TOKEN_KEY, CONSENSUS_KEY, _HOLD_KEY, _DEVICE_KEY, *(key for key, _ in _DEVICE_TIMEOUTS_MS))

_GRACE_PARTS = 6
_LEAST_GRACE, _GRACE_PER_NODE = 0.030, 0.002


def is_two_node(values: Mapping[str, object]) -> bool:
    """Return whether cmap values show a two-node cluster in which both sides of a split keep quorum."""
    return values.get(TWO_NODE_KEY) == 1 and not values.get(_DEVICE_KEY)


def allows_early_exclusion(token: float, consensus: float) -> bool:
    """Return whether Totem's timeouts are short enough to exclude an unresponsive node before `consensus` ends.

    The excluded node itself still waits for the full consensus timeout, and considers itself quorate until then. sbd
    and Pacemaker do not expect that lag, so it must be small.
    """
    return token + consensus <= SHORTCUT_LIMIT


def compute_least_grace(nodes: int) -> float:
    """Return the minimum seconds to wait for an unresponsive node before forming a membership without it.

    The time grows with the number of nodes, because all of them must exchange Totem join messages.
    """
    return max(_LEAST_GRACE, _GRACE_PER_NODE * nodes)


def compute_grace(token: float, nodes: int) -> float:
    """Return the extra seconds that an unresponsive node gets to answer before it is excluded from the cluster.

    The period begins when a majority of the nodes has agreed on a new membership.
    """
    return max(token / _GRACE_PARTS, compute_least_grace(nodes))


@dataclass(frozen=True)
class RingTiming:
    """The effective Corosync timeouts, such as token and consensus, that determine failure detection time."""

    token: float = 0.0
    consensus: float = 0.0
    hold: float = 0.0  #: how long an idle ring holds its token
    quorum_device: float = 0.0  #: how long a quorum device may delay the verdict on quorum; 0 without one

    @classmethod
    def from_cmap(cls, values: Mapping[str, object]) -> RingTiming:
        """Read the membership timeouts from values in Corosync's configuration map (cmap)."""

        def read(key: str, default_ms: int = 0) -> float:
            return (integer(str(values.get(key) or "")) or default_ms) / 1000

        device = max(read(key, default) for key, default in _DEVICE_TIMEOUTS_MS) if values.get(_DEVICE_KEY) else 0.0
        return cls(read(TOKEN_KEY), read(CONSENSUS_KEY), read(_HOLD_KEY), device)

    @property
    def detection(self) -> float:
        """The longest time that a node needs to notice its loss of quorum after being cut off from the majority."""
        return max(self.token, self.consensus) + self.consensus + self.token / _GRACE_PARTS + self.quorum_device

    @property
    def exclusion(self) -> float:
        """The time for which a silent node has already been away when the other nodes report its loss."""
        return self.token if allows_early_exclusion(self.token, self.consensus) else self.token + self.consensus

    @property
    def head_start(self) -> float:
        """The longest time by which the majority can detect a network split earlier than the minority.

        It assumes that the membership was stable before the split.
        """
        shortcut = self.token + self.consensus if allows_early_exclusion(self.token, self.consensus) else 0.0
        return max(shortcut, self.hold) + self.quorum_device


def compute_fencing_hold(ring: RingTiming, tolerance: float) -> float:
    """Return the longest time for which the DC holds back the fencing of a node after its loss was reported.

    `tolerance` is `dropout-tolerance`. It counts from the node's last token, so a long token timeout leaves no hold.
    """
    return max(0.0, tolerance - ring.exclusion)


def compute_watchdog_timeout(option: float) -> int:
    """Return the timeout of hashelld's own watchdog: half of `stonith-watchdog-timeout`, in whole seconds."""
    return int(option // 2)


def compute_self_fencing_wait(option: float, watchdog: float, detection: float) -> float:
    """Return the seconds to wait after a node leaves the membership until its watchdog must have reset it.

    `option` is `stonith-watchdog-timeout`. `watchdog` is the timeout that the node announced, or 0.
    """
    return detection + SBD_LAG + max(option, 2 * watchdog)


def compute_least_watchdog_option(ring: RingTiming, watchdog: float) -> float:
    """Return the smallest `stonith-watchdog-timeout`, in seconds, that is safe with Pacemaker's fencer.

    That fencer waits only for the configured time. The value must therefore cover the lost node's delay in noticing the
    split, sbd's reaction time and the watchdog timeout.
    """
    return ring.head_start + SBD_LAG + watchdog


def compute_least_msgwait(ring: RingTiming, watchdog: float) -> float:
    """Return the minimum safe sbd `msgwait`: the time a node needs to reset after losing disks and network."""
    if ring.quorum_device > watchdog:  # sbd then distrusts quorum, and never lets a node survive without its disks
        return SBD_LAG + watchdog
    return ring.head_start + SBD_LAG + watchdog


def compute_sbd_agent_timeout(msgwait: int) -> int:
    """Return the time that an sbd fence agent needs: `msgwait` plus a fifth for disk access."""
    return -(-12 * msgwait // 10)


def compute_least_acquire_after(release: float, hold: float = 0.0) -> float:
    """Return the minimum safe booth `acquire-after`, given the seconds needed to stop a ticket's resources.

    The fencing `hold` counts because the lost node may run boothd, without which nothing revokes the ticket.
    """
    return BOOTH_SKEW + hold + release


def compute_fencing_time(ring: RingTiming, hold: float, attempt: float) -> float:
    """Return the longest time from the isolation of a node to the end of the first attempt to fence it.

    `attempt` is the sum of the fencing delays, the devices' timeouts and the wait for a watchdog.
    """
    return round(ring.detection + hold + ELECTION_ALLOWANCE + attempt, 3)


def compute_report_delay(lease: float) -> float:
    """Return the seconds to wait before reporting a node as lost, so that its fencing lease has expired."""
    return lease / LEASE_SHARE


def compute_kernel_deadline(end: float, now: float, kernel_now: float) -> float:
    """Convert a fencing lease's expiry time to a deadline on the kernel's clock.

    `end` is the expiry time and `now` the current time, both on the lease's clock. `kernel_now` is the current time on
    the kernel's clock, and must have been read before `now`. The remaining time is shortened so that the deadline is
    not late even if time synchronization slows the kernel's clock.
    """
    return kernel_now + (end - now) * SLEWED_RATE
