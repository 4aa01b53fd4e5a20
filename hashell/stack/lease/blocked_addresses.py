"""Selection of the addresses that a node reports as blocked, so that its controller stops their services. No I/O."""

from __future__ import annotations

from collections.abc import Callable, Sequence

# Seconds after rejoining within which the controller gets the report, even if it hangs and must be restarted.
HEARD_WITHIN = 60.0


class BlockedAddresses:
    """Decides which virtual IPs to report as blocked after this node was excluded from the cluster.

    Only addresses that were started before the exclusion are considered. An address that is still assigned to an
    interface is always reported. An address that is no longer assigned is reported until a minute after the node
    rejoins, because the services that use it still run here and may also run elsewhere. The time limit is needed
    because the address's resource may have been deleted, and would then never be stopped.
    """

    def __init__(self) -> None:
        self._epoch = -1
        self._back: float | None = None  # start of the uninterrupted lease in this epoch

    def addresses(
        self, old: Sequence[str], on_card: Callable[[str], bool], *, epoch: int, leased: bool, now: float
    ) -> list[str]:
        """Return the virtual IPs that this node should report as blocked.

        The candidates, `old`, are the addresses that were started before this node was last excluded from the cluster.
        `on_card` returns whether an address is still assigned to an interface. `epoch` identifies the exclusion, and
        `leased` means that the node holds a fencing lease again. `now` is the current time in seconds.
        """
        over = self._back is not None and now - self._back >= HEARD_WITHIN
        if epoch != self._epoch or not (leased or over):
            self._epoch, self._back, over = epoch, None, False
        if leased and self._back is None:
            self._back = now
        return [address for address in old if not over or on_card(address)]
