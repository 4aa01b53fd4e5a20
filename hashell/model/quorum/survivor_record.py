"""The survivor record of a two-node cluster, and the cmap values through which the daemons and clients share it."""

from __future__ import annotations

import json
from enum import StrEnum
from typing import NamedTuple

#: The cmap keys for a `SurvivorState` and a `PeerReport`. The first exists only in a cluster that can use the option.
STATE_KEY, REPORT_KEY = "runtime.survivor.state", "survivor.report"
#: The number of automatic starts in a row after which a node waits, unless it had quorum for `STABLE_SECONDS` between.
MAX_STARTS, STABLE_SECONDS = 3, 3600.0
#: The requester that the fencing history and the logs name for an automatic start.
START_ALONE_CLIENT = "start-alone"


class Mode(StrEnum):
    NEVER = "never"
    LAST_SURVIVOR = "last-survivor"
    ANY_NODE = "any-node"


class Evidence(StrEnum):
    """How a node knows that its peer has run nothing since they last shared a membership."""

    NONE = "none"
    FENCED = "fenced"  #: by a device, or confirmed down by a user
    STOPPED = "stopped"
    INVALID = "invalid"  #: the stored record was unreadable, torn or outdated


class SurvivorRecord(NamedTuple):
    """What a node remembers across restarts about its peer's absence."""

    evidence: Evidence = Evidence.NONE
    since: int = 0  #: epoch seconds
    is_binding: bool = False  #: the node cannot have joined its peer with this record on disk
    admin_epoch: int = 0
    epoch: int = 0
    starts: int = 0  #: automatic starts in a row

    @property
    def ran_last(self) -> bool:
        """Whether the record states that this node outlived its peer."""
        return self.evidence in (Evidence.FENCED, Evidence.STOPPED)

    @classmethod
    def from_list(cls, values: list[object]) -> SurvivorRecord:
        """Restore a record from its JSON form. Raises ValueError or TypeError."""
        evidence, since, is_binding, admin_epoch, epoch, starts = values
        counts = (int(str(each)) for each in (admin_epoch, epoch, starts))
        return cls(Evidence(str(evidence)), int(str(since)), is_binding is True, *counts)


class SurvivorState(NamedTuple):
    """The membership daemon's survivor record and its condition, as published in cmap."""

    node_id: int
    peer_id: int
    record: SurvivorRecord
    began: float  #: the daemon's start, in monotonic seconds
    error: str = ""  #: why the record on disk is not up to date
    blocks_peer: bool = False  #: the peer cannot join, because the record is still on disk

    @classmethod
    def decode(cls, text: str) -> SurvivorState:
        """Parse the value of `STATE_KEY`."""
        node_id, peer_id, record, *others = json.loads(text)
        return cls(node_id, peer_id, SurvivorRecord.from_list(record), *others)


class PeerReport(NamedTuple):
    """The controller's report to the membership daemon while the peer is absent."""

    mode: Mode
    delay: float  #: seconds
    admin_epoch: int
    epoch: int
    evidence: Evidence = Evidence.NONE
    ring: int = 0  #: the last membership with the peer; the evidence is newer than its formation
    since: int = 0  #: epoch seconds

    @classmethod
    def decode(cls, text: str) -> PeerReport:
        """Parse the value of `REPORT_KEY`. Raises ValueError, TypeError or OverflowError."""
        mode, delay, admin_epoch, epoch, evidence, ring, since = json.loads(text)
        return cls(Mode(mode), float(delay), int(admin_epoch), int(epoch), Evidence(evidence), int(ring), int(since))
