"""When a daemon that does not answer hangs (pure).

It is asked all the time, and ended when it hangs. That must not meet one that is only slow: a restart gains nothing
where the machine is busy, or stood still as a whole. So only the time counts in which the daemon could have answered
and did nothing instead. It does not count when

- the supervisor itself was late, by as much as that was;
- the daemon worked, or waited for a processor or for a disk;
- the process has never answered: it waits for other daemons.

A daemon that was stopped by a signal or a debugger is the plainest case: that one counts even before its first answer.
Whoever works without an end, or waits for a disk that does not come back, is given up after `LONGEST`. Where the kernel
does not tell what a process does, all wait for so long.

Daemons that hang together are ended together, though one may have answered a question more than another. A new
controller that waited for a CIB manager whose turn comes a period later would be back too late: its node is fenced.
"""

from __future__ import annotations

from typing import NamedTuple

PERIOD = 2.0  #: seconds between two questions
#: The usual interval of a monitor. A question to a name server may block a daemon for half as long.
PATIENCE = 10.0
LONGEST = 120.0
#: Whoever has answered for so long since its start has got over what made an earlier process hang.
_CALM = 600.0


class Life(NamedTuple):
    """What the kernel tells of a process."""

    state: str = ""  #: its letter in /proc, "" when that is unknown
    busy: float | None = None  #: seconds that its threads have worked or waited for a processor, None = unknown

    @property
    def stopped(self) -> bool:
        return self.state in ("T", "t")


class Silence:
    """How long one daemon has not answered. A process that hangs again soon is borne for twice as long."""

    def __init__(self) -> None:
        self._patience = PATIENCE
        self._began = 0.0
        self._answered = False
        self._before: Life = Life()
        self.idle = 0.0  #: seconds in which it could have answered
        self._whole = 0.0

    def begins(self, now: float) -> None:
        """There is a new process."""
        self._began, self._answered = now, False
        self._over()

    def _over(self) -> None:
        self.idle = self._whole = 0.0
        self._before = Life()

    def heard(self, now: float) -> None:
        """It has answered."""
        self._answered = True
        self._over()
        if now - self._began > _CALM:
            self._patience = PATIENCE

    def lasts(self, late: float, life: Life) -> bool:
        """It has not answered for another period, of which the supervisor slept `late` seconds; whether it hangs."""
        before, self._before = self._before, life
        if not self._answered and not life.stopped:
            return False
        seconds = max(0.0, PERIOD - late)
        self._whole += seconds
        self.idle += seconds if life.stopped else max(0.0, seconds - _worked(before, life))
        if self.idle < self._patience and self._whole < LONGEST:
            return False
        self._give_up()
        return True

    def hangs_too(self) -> bool:
        """Another daemon was found to hang; whether this one is at most a question behind."""
        if self.idle + PERIOD < self._patience:
            return False
        self._give_up()
        return True

    def _give_up(self) -> None:
        self.idle = self._whole = 0.0
        self._patience = min(2 * self._patience, LONGEST)


def _worked(before: Life, life: Life) -> float:
    """Seconds of the last period in which a process could not answer; the whole when that is unknown."""
    if before.busy is None or life.busy is None or life.busy < before.busy or life.state == "D":
        return PERIOD
    return life.busy - before.busy
