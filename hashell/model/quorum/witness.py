"""The cmap values through which the CIB manager and clients learn what the voter knows about the CIB's term."""

from __future__ import annotations

import json
from typing import NamedTuple

#: The cmap key of the `WitnessState`. It exists only in a cluster with exactly one voter.
WITNESS_KEY = "runtime.witness.state"
#: The cmap key through which the CIB manager reports the term on its disk.
TERM_KEY = "witness.term"
#: The cmap keys for the rest of that report, which are set first: see `ReportTerm`.
KEPT_TERM_KEY, CHANGING_KEY = "witness.kept_term", "witness.changing"
#: The cmap key through which the CIB manager reports whether it has caught up with a peer since it started, as 0 or 1.
CAUGHT_UP_KEY = "witness.caught_up"
#: Stands for a term to let the voter vote with any node, under `start-alone=any-node`.
ANY_TERM = -1


class WitnessState(NamedTuple):
    """The voter's view in the current membership. A term is None while it is unknown."""

    voter_id: int
    ring: int = 0  #: the sequence number of the membership
    own_term: int | None = None  #: as the local CIB manager has reported it
    member_term: int | None = None  #: the highest on the disk of any member
    required_term: int | None = None  #: for the vote; also None if the voter is absent or votes with any node
    stored_term: int | None = None  #: on the voter's disk
    is_abstaining: bool = False
    error: str = ""  #: why the voter cannot store its term

    @classmethod
    def decode(cls, text: str) -> WitnessState:
        """Parse the value of `WITNESS_KEY`, ignoring the fields of later releases."""
        return cls(*json.loads(text)[: len(cls._fields)])
