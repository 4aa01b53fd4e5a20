"""Decides whether one node of two may start without its peer (the cluster option `start-alone`).

docs/internals/start-alone.md has the safety argument. A setting that depends on a rule counts with every value that it
can take.
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from hashell.model.cib.version import CibVersion
from hashell.model.query import CibQuery
from hashell.model.query.fencing import has_watchdog_fencing, is_fencing_enabled
from hashell.model.quorum.survivor_record import MAX_STARTS, Evidence, Mode, SurvivorRecord
from hashell.model.timing.dropout_tolerance import has_fabric_fencing
from hashell.model.values.durations import interval_ms
from hashell.model.values.scalars import is_true
from hashell.model.workloads import PROFILES

if TYPE_CHECKING:
    from lxml.etree import _Element

#: Agents, in lower case, that replicate data between the nodes' own disks, even if they are not promotable.
_REPLICATING_AGENTS = {"drbddisk", "drbd-attr", "rabbitmq-cluster"}
_REPLICATING_AGENTS |= {name.lower() for name, profile in PROFILES.items() if profile.always_replicates}


class Policy(NamedTuple):
    """The parts of a CIB that determine whether a node may start alone."""

    mode: Mode
    delay: float  #: seconds
    version: tuple[int, int]  #: `admin_epoch` and `epoch`
    obstacle: str  #: why an absent or fenced peer might still run resources
    replicated: str  #: a resource that keeps node-local data


class Verdict(StrEnum):
    """Whether a node would start alone, or the first reason why not."""

    RAN_LAST = "ran-last"
    ANY_NODE = "any-node"  #: it starts once the peer's fence device reports the power as off
    DISABLED = "disabled"
    OBSTACLE = "obstacle"
    INVALID_RECORD = "invalid-record"
    OLDER_CIB = "older-cib"
    REPEATED_STARTS = "repeated-starts"
    NO_RECORD = "no-record"

    @property
    def may_start(self) -> bool:
        """Whether the node tries to start once `start-alone-delay` has passed."""
        return self in (Verdict.RAN_LAST, Verdict.ANY_NODE)


def decide(policy: Policy, record: SurvivorRecord) -> Verdict:
    """Return whether a node with this record may fence its absent peer and start the resources."""
    if policy.mode is Mode.NEVER:
        return Verdict.DISABLED
    if policy.obstacle:
        return Verdict.OBSTACLE
    if record.evidence is Evidence.INVALID:
        return Verdict.INVALID_RECORD
    if record.ran_last and policy.version < (record.admin_epoch, record.epoch):
        return Verdict.OLDER_CIB
    if record.starts >= MAX_STARTS:
        return Verdict.REPEATED_STARTS
    if record.ran_last and record.is_binding:
        return Verdict.RAN_LAST
    return Verdict.ANY_NODE if policy.mode is Mode.ANY_NODE and not policy.replicated else Verdict.NO_RECORD


def read_policy(cib: _Element) -> Policy:
    """Return the start-alone settings of a CIB, and what in it prevents their use."""
    query = CibQuery(cib)
    delay = interval_ms(query.option("start-alone-delay")) / 1000
    replicated = next((each.get("id", "") for each in list_replicated(query)), "")
    return Policy(read_mode(query), delay, CibVersion.of(cib)[:2], _find_obstacle(query), replicated)


def read_mode(query: CibQuery) -> Mode:
    """Return the value of `start-alone`. One that is invalid or depends on a rule counts as `never`."""
    if "start-alone" in query.options().conditional_names():
        return Mode.NEVER
    return Mode(query.option("start-alone").lower())


def list_replicated(query: CibQuery) -> Iterator[_Element]:
    """Yield the primitives that are promotable or have a known replication agent."""
    for primitive in query.primitives():
        is_promotable = any(map(query.is_promotable, primitive.iterancestors("clone", "master")))
        is_promotable |= bool(primitive.xpath("parent::bundle/*[@promoted-max > 0 or @masters > 0]"))
        if is_promotable or query.agent(primitive).type.lower() in _REPLICATING_AGENTS:
            yield primitive


def _find_obstacle(query: CibQuery) -> str:
    options = query.options(newer_names=True)
    if not (is_fencing_enabled(query) and all(map(is_true, options.possible("stonith-enabled")))):
        return "fencing is disabled"
    if "ignore" in map(str.lower, options.possible("no-quorum-policy")):
        return "no-quorum-policy=ignore lets a node run resources without quorum"
    if has_watchdog_fencing(query):
        return "watchdog fencing does not prove that one of two nodes is down"
    if has_fabric_fencing(query):
        return "fabric fencing leaves a fenced node running"
    if any(map(is_true, options.possible("maintenance-mode"))):
        return "the cluster is in maintenance mode"
    for path in ("configuration/nodes/node", "status/node_state/transient_attributes"):
        for owner in query.root.iterfind(path):
            if any(map(is_true, query.attributes(owner, "instance_attributes").possible("maintenance"))):
                return "a node is in maintenance mode"
    for primitive in query.primitives():
        meta = query.meta(primitive)
        is_managed = all(is_true(value) or value == "default" for value in meta.possible("is-managed"))
        if not is_managed or any(map(is_true, meta.possible("maintenance"))):
            return f"{primitive.get('id')} is unmanaged"
    return ""
