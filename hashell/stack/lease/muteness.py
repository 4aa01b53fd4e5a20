"""For which addresses a node calls itself mute, so that its controller puts down what stands behind them (pure)."""

from __future__ import annotations

from collections.abc import Callable, Sequence

#: Seconds among the others in which a controller hears that its node is mute; one that hangs is replaced meanwhile.
HEARD_WITHIN = 60.0


class Muteness:
    """An address that was started before its node was left out counts as long as it is on a card.

    One that has left its card counts for the first minute after the return: the services behind it still run, and may
    have been started elsewhere. It does not count for ever, as its resource may be gone and nobody would stop it.
    """

    def __init__(self) -> None:
        self._epoch = -1
        self._back: float | None = None  #: since when the node has had a lease without a break, in this epoch

    def addresses(
        self, old: Sequence[str], on_card: Callable[[str], bool], *, epoch: int, leased: bool, now: float
    ) -> list[str]:
        """Those of the `old` ones that count. `epoch` changes when the node is left out; `now` is in seconds."""
        over = self._back is not None and now - self._back >= HEARD_WITHIN
        if epoch != self._epoch or not (leased or over):
            self._epoch, self._back, over = epoch, None, False
        if leased and self._back is None:
            self._back = now
        return [address for address in old if not over or on_card(address)]
