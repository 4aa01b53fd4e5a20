"""Estimates the Totem token timeout that this node needs, from the last day's measurements. No I/O.

CPU scheduling delays must not cause token loss, so the estimate is four times the worst delay plus two token rotations.
If the node is wrongly declared lost, the estimate rises above the timeout that was in force. An increase applies at
once and expires after a day.
"""

from __future__ import annotations

import json
from math import ceil

LEAST, MOST = 150, 1000  #: milliseconds
_STEP = 50
_LATE, _ROUNDS = 4, 2
_ONCE, _AGAIN = 1.5, 2.0
_HOUR = 3600.0
_DAY = 24  #: hours


class TokenEstimator:
    """Estimates the Totem token timeout that this node needs, from the last day's measurements.

    The estimate rises with the measured delays, and whenever this node is wrongly declared lost. `remembered` is the
    history that an earlier run saved. It is keyed by hours since the Unix epoch, so that it stays valid across
    restarts. `file` is the timeout from corosync.conf in milliseconds. Without a history, the estimate is at least that
    value for the first day.
    """

    def __init__(self, file: int, now: float, remembered: str = "") -> None:
        self._asked, self._alarms = _read(remembered)
        self._expire(now)
        if not self._asked:
            self._asked[int(now // _HOUR)] = file

    def late(self, seconds: float, rotation: float, now: float) -> None:
        """Update the required token timeout from the measured scheduling latency and token rotation time (seconds)."""
        self._request(1000 * (_LATE * seconds + _ROUNDS * rotation), now)

    def false_alarm(self, token: float, now: float) -> None:
        """Increase the Totem token timeout that this node asks for, after its peers wrongly declared it lost.

        `token` is the timeout that proved too short, in seconds.
        """
        self._expire(now)
        factor = _AGAIN if self._alarms else _ONCE
        hour = int(now // _HOUR)
        self._alarms[hour] = self._alarms.get(hour, 0) + 1
        self._request(1000 * token * factor, now)

    def milliseconds(self, now: float) -> int:
        self._expire(now)
        return max(self._asked.values(), default=LEAST)

    def alarms(self, now: float) -> int:
        """Return how often this node was wrongly declared lost in the last day."""
        self._expire(now)
        return sum(self._alarms.values())

    def text(self) -> str:
        """Serialize the hourly statistics from which the Totem token timeout is tuned, as JSON to save on disk."""
        return json.dumps({"asked": self._asked, "alarms": self._alarms})

    def _request(self, wanted: float, now: float) -> None:
        hour = int(now // _HOUR)
        stepped = min(MOST, max(LEAST, ceil(wanted / _STEP - 1e-6) * _STEP))
        self._asked[hour] = max(stepped, self._asked.get(hour, 0))

    def _expire(self, now: float) -> None:
        """Discard measurements older than a day, so that they no longer affect the automatic token timeout.

        Measurements dated in the future, because the clock was set back, are discarded too.
        """
        hour = int(now // _HOUR)
        for known in (self._asked, self._alarms):
            for other in [other for other in known if not hour - _DAY <= other <= hour]:
                del known[other]


def _read(text: str) -> tuple[dict[int, int], dict[int, int]]:
    """Parse the saved hourly history of required token timeouts and of false node loss detections.

    Both mappings are empty if the JSON is damaged.
    """
    try:
        told = json.loads(text)
        asked, alarms = ({int(hour): int(told[name][hour]) for hour in told[name]} for name in ("asked", "alarms"))
    except (ValueError, KeyError, TypeError):
        return {}, {}
    return asked, alarms
