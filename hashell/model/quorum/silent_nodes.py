"""The cmap values through which the membership daemon asks the fencer whether a silent node is off."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import NamedTuple

#: The cmap key in which the fencer lists the ids of the nodes whose power state it can ask for.
WATCHED_KEY = "power.watched"
#: The cmap key in which the membership daemon lists its `Silence`s. It exists only while there is one.
SILENT_KEY = "runtime.power.silent"
#: The cmap key in which the fencer lists the numbers of the silences whose node is off.
OFF_KEY = "power.off"


class Silence(NamedTuple):
    """A member that has stopped answering."""

    number: int  #: differs for each silence, so that a late answer cannot apply to the next one
    node_id: int
    seconds_left: float  #: from the start of the inquiry until the timeouts would exclude the node


def encode_silences(silences: Iterable[Silence]) -> str:
    """Return the value of `SILENT_KEY`."""
    return json.dumps(list(silences))


def decode_silences(text: str | None) -> list[Silence]:
    """Parse the value of `SILENT_KEY`, which is None if the key does not exist."""
    return [Silence(*fields[: len(Silence._fields)]) for fields in json.loads(text or "[]")]
