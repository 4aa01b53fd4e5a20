"""Determines which resources may keep running for `dropout-tolerance` after their partition loses quorum.

A late stop is harmless only if no other partition relies on that stop. docs/internals/timing.md has the argument.
A setting that depends on a rule counts with every value that it can take.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from hashell.model.fence_device_kinds import DeviceKind, find_device_kind
from hashell.model.fencing_lease_policy.chains import Chains
from hashell.model.fencing_lease_policy.overrides import Overrides
from hashell.model.fencing_lease_policy.unsafe_states import uses_unfencing
from hashell.model.query import CibQuery
from hashell.model.query.dlm import uses_dlm
from hashell.model.query.fencing import find_fence_devices, has_fencing_method, is_fencing_enabled
from hashell.model.release import HASHELL_MARKER
from hashell.model.values.durations import interval_ms
from hashell.model.values.scalars import is_true

if TYPE_CHECKING:
    from lxml.etree import _Element


def find_tolerant_resources(configuration: _Element) -> frozenset[str]:
    """Return the ids of the primitives whose stop may be postponed after a loss of quorum."""
    query = CibQuery(configuration)
    policies = {policy.lower() for policy in query.options().possible("no-quorum-policy")}
    if not policies <= {"stop", "demote"} or not fences_before_recovery(query) or has_fabric_fencing(query):
        return frozenset()
    chains = Chains(configuration)
    return frozenset(chains.primitives.keys() - chains.find_connected(_find_unprotected(configuration, chains)))


def read_hold_tolerance(query: CibQuery) -> float:
    """Return the longest `dropout-tolerance` in seconds, or 0 if the CIB shows that the DC holds no fencing."""
    options, dc = query.options(), query.option("dc-version")
    ignores_quorum = options.unconditional("no-quorum-policy") and all(
        policy.lower() == "ignore" for policy in options.possible("no-quorum-policy")
    )
    if (dc and HASHELL_MARKER not in dc) or ignores_quorum or not is_fencing_enabled(query) or uses_dlm(query):
        return 0.0
    return max(map(interval_ms, (query.option("dropout-tolerance"), *options.possible("dropout-tolerance")))) / 1000


def may_fence_for_flapping(query: CibQuery) -> bool:
    """Return whether the scheduler would certainly fence a lost node, which requires a managed resource."""
    if not is_fencing_enabled(query) or not has_fencing_method(query):
        return False
    if any(map(is_true, query.options().possible("maintenance-mode"))):
        return False
    return any(
        all(map(is_true, meta.possible("is-managed"))) and not any(map(is_true, meta.possible("maintenance")))
        for meta in map(query.meta, query.primitives())
    )


def fences_before_recovery(query: CibQuery) -> bool:
    """Return whether every partition fences a missing node before it recovers that node's resources."""
    options = query.options()
    values = (*options.possible("stonith-enabled"), *options.possible("startup-fencing"))
    return all(map(is_true, values)) and has_fencing_method(query)


def has_fabric_fencing(query: CibQuery) -> bool:
    """Return whether a node may stay up after it has been fenced."""
    kinds = (find_device_kind(device.agent, device.params) for device in find_fence_devices(query))
    return uses_unfencing(query.root) or DeviceKind.FABRIC in kinds


def _find_unprotected(configuration: _Element, chains: Chains) -> Iterator[str]:
    """Yield the resources that another partition or site may take over without fencing their node.

    Fence devices are omitted, because a second instance of one is harmless.
    """
    query, overrides = chains.query, Overrides(configuration)
    for id, resource in chains.primitives.items():
        if not query.is_fence_device(resource) and (
            overrides.requires(resource) - {"fencing"} or _has_remote_connection(query, resource)
        ):
            yield id
    for constraint in configuration.iterfind("constraints/rsc_ticket"):
        for name in (constraint.get("rsc"), *query.set_members(constraint)):
            yield from chains.named(name)


def _has_remote_connection(query: CibQuery, resource: _Element) -> bool:
    """Return whether a resource is a remote connection, a guest node or a bundle."""
    return query.agent(resource).is_remote or resource.tag == "bundle" or "remote-node" in query.meta(resource)
