"""The node attribute that lists a node's unresponsive daemons, for the status display on all nodes."""

from __future__ import annotations

from collections.abc import Mapping

from hashell.model.values.scalars import integer

ATTRIBUTE = "#silent"
# Without the executor, a node cannot start, stop or monitor resources.
EXECUTOR = "lrmd"
# The DC's controller makes the decisions for all nodes.
CONTROLLER = "crmd"
#: Stands in for the name of a node with an unresponsive controller if the ring delivers no messages at all.
STALLED_RING = "(ring)"


def format_unresponsive(silent: Mapping[str, int]) -> str | None:
    """Encode a node's unresponsive daemons as a node attribute value, or return None if there are none.

    Each entry is `DAEMON=TIME`, where TIME is when it stopped responding, in epoch seconds.
    """
    return " ".join(f"{daemon}={since}" for daemon, since in silent.items()) or None


def parse_unresponsive(value: str) -> dict[str, int]:
    """Parse the node attribute that lists a node's unresponsive daemons.

    The result maps each daemon's name to the time when it stopped responding, in epoch seconds.
    """
    pairs = (word.partition("=") for word in value.split())
    return {daemon: integer(since) for daemon, _, since in pairs}
