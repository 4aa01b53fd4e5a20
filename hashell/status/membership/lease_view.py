"""The state of this node's fencing lease, which determines whether its resources can fail over before fencing."""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from typing import TYPE_CHECKING

from hashell.client.sources import LiveSource, Source
from hashell.lightclass import dataclass, replace
from hashell.model.fencing_lease_policy.required_settings import find_forbidding_option
from hashell.model.fencing_lease_policy.suspensions import Suspensions
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.hints import Advice, Remedy
from hashell.model.query import CibQuery
from hashell.model.query.dlm import uses_dlm
from hashell.model.query.fencing import has_fencing_method
from hashell.model.timing.formulas import CMAP_KEYS, TWO_NODE_KEY, RingTiming, is_two_node
from hashell.model.values.scalars import integer_of
from hashell.settings import NodeSettings
from hashell.status.membership.queries import QUERY_ERRORS, RING_QUERY_TIMEOUT, quorum, read_map
from hashell.status.membership.suspended_leases import describe_cause, list_suspended_leases

if TYPE_CHECKING:
    from lxml.etree import _Element

_KEYS = "runtime.lease."
_STATE, _REASON, _LENGTH = f"{_KEYS}state", f"{_KEYS}reason", f"{_KEYS}ms"
_SILENT, _DOUBLES = f"{_KEYS}silent.", f"{_KEYS}doubles."

# The reason that the membership daemon reports when leases are disabled. It does not know which option is responsible.
_UNWANTED = "an option is against it"
# The reason that it reports on an isolated node.
_OUTVOTED = "silent until there is a majority"
# The reason that it reports on a voter, whose peers may have leases.
_VOTER = "this node only votes"
# For each option that can disable leases, the value that permits them.
_PERMITTING_VALUES = {
    "fencing-lease": "auto",
    "stonith-enabled": "true",
    "fencing-enabled": "true",
    "no-quorum-policy": "stop",
}
# Enabling these is suggested only if a fencing method exists.
_FENCING = ("stonith-enabled", "fencing-enabled")


@dataclass(frozen=True)
class LeaseView:
    """The state of a node's fencing lease, which lets its resources fail over without waiting for fencing.

    `state` is "held" if the node has a lease and "none" if it does not. It is "muted" if the node's virtual IPs are
    blocked. `reason` explains why the lease is missing or has no effect.
    """

    state: str
    reason: str = ""
    command: str = ""  # the shell command that removes the reason
    seconds: float = 0.0  # how long the node may send from its virtual IPs after its last token
    silent: frozenset[int] = frozenset()  # the ids of lost nodes whose leases have expired
    spare: bool = True  # the cluster keeps quorum after another node failure, or ignores quorum
    doubles: tuple[tuple[int, str], ...] = ()  # (node id, address) for addresses also present on another node
    stale: tuple[str, ...] = ()  # local addresses that stay blocked until they resume or restart
    ring: RingTiming | None = None  # for predicting a fencing hold; None if unknown, or without a third vote

    @property
    def held(self) -> bool:
        return self.state == "held" and not self.reason

    @property
    def is_expired(self) -> bool:
        """Whether the node's virtual IPs are blocked until it rejoins a majority."""
        return self.state == "held" and self.reason == _OUTVOTED

    @property
    def is_possible(self) -> bool:
        """Whether the cluster has leases, or only a setting in the CIB prevents them."""
        return self.state != "none" or self.reason in ("", _VOTER) or _UNWANTED in self.reason

    def under(self, cib: _Element, node: str = "") -> LeaseView:
        """Return this node's fencing lease state as it would be with the configuration in `cib`.

        If a setting such as `no-quorum-policy=ignore` disables leases, the result's `reason` field names that setting.
        Without the name of this `node`, only settings that affect all nodes count.
        """
        against, command = _find_lease_obstacle(cib, node)
        if against and self.state != "muted":
            spare = self.spare or against == "no-quorum-policy=ignore"
            return replace(self, state="none", reason=against, command=command, spare=spare)
        return replace(self, state="held", reason="") if self.state == "none" and _UNWANTED in self.reason else self

    def silent_nodes(self, cib: _Element, lost: Collection[str]) -> set[str]:
        """Return the nodes whose fencing leases have expired, or would expire if the given nodes were lost."""
        states = cib.iterfind("status/node_state")
        before = {state.get("uname", "") for state in states if integer_of(state, "id") in self.silent}
        is_suspended = any(each.is_dc or each.node in lost for each in list_suspended_leases(cib))
        return before | set(lost if self.under(cib).held and not is_suspended else ())

    def advise(self) -> Advice:
        """Return the advice for a node without a valid fencing lease. It is empty if no command helps."""
        if self.state == "muted":
            return Advice("`cluster health` shows how to fix it")
        return Advice("{} changes that", Remedy(self.command)) if self.command and self.state == "none" else Advice()

    def text(self) -> str:
        """Describe in one sentence whether this node holds a fencing lease, and how that affects failover."""
        why = f": {self.reason}" if self.reason else ""
        if self.state == "muted":
            return f"this node is blocked from sending from {' '.join(self.stale) or 'its virtual IPs'}{why}"
        if self.is_expired:
            return "this node's lease has expired: its virtual IPs are blocked until it rejoins a majority"
        if self.reason == "maintenance-mode=true":
            return f"this node has no lease, and nothing is started elsewhere if it is lost{why}"
        if not self.held:
            return f"this node has no lease, so its resources fail over only after fencing{why}"
        if not self.spare:
            return "this node has a lease, but another node failure would cause loss of quorum and stop all resources"
        return "this node has a lease: stateless resources can fail over before it is fenced"


def _find_lease_obstacle(cib: _Element, node: str) -> tuple[str, str]:
    """Find a setting that disables all leases or that of `node`, and return (description, command to change it).

    The command is "" if none can be suggested. Both strings are "" if no setting disables leases.
    """
    if option := find_forbidding_option(cib.find("configuration/crm_config")):
        name = option.partition("=")[0]
        if name == "maintenance-mode":
            return option, "maintenance off"
        refused = name in _FENCING and not has_fencing_method(CibQuery(cib))
        refused |= name == "no-quorum-policy" and uses_dlm(CibQuery(cib))
        return option, "" if refused else f"configure property {name}={_PERMITTING_VALUES[name]}"
    suspensions = Suspensions(cib)
    cause = suspensions.find_cause(node) if node else suspensions.cluster_wide
    return describe_cause(cause) if cause else ("", "")


async def read_lease(settings: NodeSettings) -> LeaseView | None:
    """Return the node's lease state, or None if the membership daemon lacks leases (Corosync) or does not answer."""
    try:
        async with asyncio.timeout(RING_QUERY_TIMEOUT):
            found = await read_map(settings, prefix=_KEYS)
    except QUERY_ERRORS:
        return None
    if not found.get(_STATE):
        return None
    length = found.get(_LENGTH)
    seconds = length / 1000 if isinstance(length, int) else 0.0
    silent = frozenset(int(key.removeprefix(_SILENT)) for key, value in found.items() if _SILENT in key and value == 1)
    doubles = [
        (int(key.removeprefix(_DOUBLES)), address)
        for key, value in found.items()
        if _DOUBLES in key
        for address in str(value).split()
    ]
    reason = str(found.get(_REASON) or "")
    stale = tuple(str(found.get(f"{_KEYS}stale") or "").split())
    return LeaseView(str(found[_STATE]), reason, seconds=seconds, silent=silent, doubles=tuple(doubles), stale=stale)


async def lease_of(source: Source | None) -> LeaseView | None:
    """Return the fencing lease state of the connected node.

    Return None for a CIB file, an embedded cluster or a node without lease support.
    """
    if not isinstance(source, LiveSource) or source.settings.embedded:
        return None
    return await read_lease(source.settings)


async def expected_lease(source: Source | None) -> LeaseView | None:
    """Return the local node's fencing lease state, for predicting how resources would fail over.

    The result's `spare` field states whether quorum would survive the loss of another node. Return None for a CIB file,
    an embedded cluster or a node without lease support.
    """
    lease = await lease_of(source)
    if lease is None or not isinstance(source, LiveSource):
        return None
    try:
        async with asyncio.timeout(RING_QUERY_TIMEOUT):
            found = await quorum(source.settings)
            lease = replace(lease, spare=found.votes.survives_any_loss(found.members))
            values = await read_map(source.settings, (*CMAP_KEYS, TWO_NODE_KEY))
    except QUERY_ERRORS:
        return lease
    return lease if is_two_node(values) else replace(lease, ring=RingTiming.from_cmap(values))


async def read_expired_leases(source: Source | None, cib: _Element) -> frozenset[int]:
    """Return the ids of lost nodes whose leases are known to have expired."""
    if all(map(is_member, cib.iterfind("status/node_state"))):
        return frozenset()
    lease = await lease_of(source)
    return lease.silent if lease is not None else frozenset()
