"""Unique ids ("marks") for fencer processes, used to detect that a node has rebooted. No I/O.

The PIDs that CPG reports are not enough: a rebooted host may reuse a PID, and a new PID does not prove a reboot. Each
fencer therefore announces a unique id. A request that a node fence itself includes the last known id of that node's
fencer. From that id, the node can tell whether it has already rebooted. See docs/protocols/daemons.md 5.3.
"""

from __future__ import annotations

from typing import NamedTuple

from lxml import etree

from hashell.model.result_codes import ExecStatus
from hashell.stack.wire.stonithd.messages import BOOT, FIRST, MARK
from hashell.stack.wire.stonithd.operation import Outcome

# The reply to a self-fencing request that predates the node's reboot.
ALREADY_REBOOTED = Outcome(ExecStatus.DONE, 0, "it was started anew")


class Process(NamedTuple):
    """The identity of a fencer process. `respawned` means that it is not the first since its node started."""

    mark: str = ""
    respawned: bool = False
    boot: str = ""  #: equal ids prove the same boot, but only `mark` can prove a reset

    @classmethod
    def from_greeting(cls, greeting: etree._Element) -> Process:
        return cls(greeting.get(MARK, ""), greeting.get(FIRST) != "true", greeting.get(BOOT, ""))

    def add_identity(self, greeting: etree._Element) -> etree._Element:
        if self.mark:
            greeting.set(MARK, self.mark)
            greeting.set(FIRST, "false" if self.respawned else "true")
        if self.boot:
            greeting.set(BOOT, self.boot)
        return greeting

    def is_successor_of(self, mark: str) -> bool:
        """Return whether `mark` names an earlier fencer of the same hashelld process.

        An id begins with `SUPERVISOR/`, which changes each time hashelld starts.
        """
        supervisor, separator, _ = self.mark.partition("/")
        return bool(supervisor and separator) and mark != self.mark and mark.startswith(f"{supervisor}/")

    def has_rebooted_since(self, mark: str | None) -> bool:
        """Return whether this fencer's node has rebooted since the fencer process with the id `mark` ran on it.

        An id ends with `@BOOT`, where BOOT changes each time the host boots. Ids from
        embedded cluster nodes lack the BOOT part. For those, a different id counts as a reboot, unless only the fencer
        was restarted.
        """
        if mark is None or mark == self.mark or self.respawned:
            return False
        boot = self.mark.partition("@")[2]
        return not boot or boot != mark.partition("@")[2]
