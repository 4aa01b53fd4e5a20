"""The risks for which a change is refused unless the user accepts them by name."""

from __future__ import annotations

from enum import StrEnum


class Hazard(StrEnum):
    """A way in which a change can lose data, run a resource twice or fence the wrong server.

    The value is the name that a user gives to accept it, so it is part of the stable interface.
    """

    UNFENCED_DATA = "unfenced-data"  #: shared or replicated data would be recovered without fencing
    OUTDATED_REPLICA = "outdated-replica"  #: a data record is overridden, or an outdated replica is promoted
    DOUBLE_START = "double-start"  #: a resource would be started while it may still run elsewhere
    NO_QUORUM = "no-quorum"  #: the change is made without quorum, so a merge may discard it
