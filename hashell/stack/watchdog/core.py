"""When the watchdog is fed: the rules, without clock and device.

The others take a lost node for reset after twice the watchdog's timeout. So it is fed only after a look that found this
node in order: it has the majority, and its controller is among the others. The first such look arms it. What is fed no
more resets the machine, unless all is well again before.
"""

from __future__ import annotations

from hashell.model.timing import WATCHDOG_CHECK_SHARE

LOOKS = 5  #: in the time after which the watchdog resets the machine


class Keeper:
    """`seconds` is the watchdog's timeout; times are seconds of a clock that nobody sets."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.armed = False
        self._last = 0.0

    def looked(self, *, well: bool, asked: float, now: float) -> bool:
        """Whether to feed it after a look that began at `asked`.

        After a pause of this process the first answer counts for nothing: whoever gave it may have paused as well, and
        not know yet that the ring went on without us.
        """
        paused = self.armed and asked - self._last > WATCHDOG_CHECK_SHARE * self.seconds
        self._last = now
        if not well or paused or now - asked > WATCHDOG_CHECK_SHARE * self.seconds:
            return False
        self.armed = True
        return True
