"""Selection of the addresses that a node reports as blocked, so that its controller stops their services. No I/O."""

from __future__ import annotations

from collections.abc import Callable, Sequence

# Seconds after rejoining within which the controller gets the report, even if it hangs and must be restarted.
HEARD_WITHIN = 60.0


class BlockedAddresses:
    """Decides which virtual IPs to report as blocked after this node was excluded from the cluster.

    Only addresses started before the exclusion count. One that is still assigned is always reported. An unassigned one
    is reported for a minute after rejoining, because its services still run here and may also run elsewhere. It then
    expires, since its resource may be deleted and never be stopped.
    """

    def __init__(self) -> None:
        self._epoch = -1
        self._back: float | None = None  # start of the uninterrupted lease in this epoch

    def addresses(
        self, old: Sequence[str], on_card: Callable[[str], bool], *, epoch: int, leased: bool, now: float
    ) -> list[str]:
        """Select which virtual IPs, started before this node's exclusion from the cluster, to report as blocked.

        `epoch` changes with each exclusion. `now` is in seconds.
        """
        over = self._back is not None and now - self._back >= HEARD_WITHIN
        if epoch != self._epoch or not (leased or over):
            self._epoch, self._back, over = epoch, None, False
        if leased and self._back is None:
            self._back = now
        return [address for address in old if not over or on_card(address)]
