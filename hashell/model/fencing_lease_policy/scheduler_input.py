"""Edits the scheduler's copy of the CIB so that eligible resources can fail over before fencing completes.

This applies once the lost node's fencing lease has expired, which blocks the traffic of its virtual IPs.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.fencing_lease_policy.early_failover import (
    active_histories,
    find_early_failover_candidates,
    find_fencing_exempt,
    rewrite_as_succeeded,
    stopping_histories,
)
from hashell.model.fencing_lease_policy.elections import find_deposed, find_self_protecting, select_histories
from hashell.model.fencing_lease_policy.eligibility import coverage_of
from hashell.model.fencing_lease_policy.overrides import Overrides
from hashell.model.fencing_lease_policy.pending_stops import avoid_stopping_instances
from hashell.model.fencing_lease_policy.promotion_guard import count_promoted_in_maintenance
from hashell.model.fencing_lease_policy.unclean_nodes import any_failure_fences, find_possibly_unclean, is_member
from hashell.model.fencing_lease_policy.unsafe_states import (
    find_active_without_lease,
    find_member_to_unfence,
    find_remote_node_ids,
    uses_unfencing,
)
from hashell.model.query import CibQuery
from hashell.model.query.fencing import is_fencing_enabled
from hashell.model.values.scalars import is_true

if TYPE_CHECKING:
    from lxml.etree import _Element

# CIB attributes that identify a configuration, even if two partitions changed it independently.
_STAMP = ("admin_epoch", "epoch", "cib-last-written", "update-origin", "update-client", "update-user")


class SchedulerInputPreparer:
    """Adjusts the scheduler's copy of the CIB so that eligible resources can fail over before fencing.

    The costly analysis of the latest configuration is cached.
    """

    def __init__(self) -> None:
        self._stamp: tuple[str | None, ...] = ()
        self.covered: frozenset[str] = frozenset()  # resources that may fail over on the lease alone
        self._eased: frozenset[str] = frozenset()
        self._chains: list[frozenset[str]] = []
        self._uses_unfencing = False
        self._movable: frozenset[str] = frozenset()
        self._exempt: frozenset[str] = frozenset()  # by their `requires`, even if they are stateful
        self.self_protecting: frozenset[str] = frozenset()  # these wait only for the end of the fencing hold
        self.released: frozenset[int] = frozenset()  # the nodes for which the last input has allowed for that
        self._strict = False  # any failure can cause fencing

    def prepare(self, cib: _Element, silent: Collection[int], returning: Collection[int] = ()) -> list[tuple[str, str]]:
        """Adjust the scheduler's input so that resources covered by a fencing lease can fail over before fencing.

        `silent` holds the ids of the lost nodes whose leases have expired. `returning` holds the ids of lost nodes that
        have rejoined but have not reported their resources yet.

        A resource that has already failed over is recorded as stopped on its lost node. Return (node id, resource id)
        for each such resource, unless it is stateful: the CIB must still show that one if its node returns unfenced.
        """
        self.ease(cib, silent)
        found = self.taken_over(cib, returning, with_stateful=True)
        named = [(next(each.iterancestors("node_state")).get("id", ""), each.get("id", "")) for each in found]
        for history in found:
            # Deleting the history would make its state there unknown, and its next start would wait for fencing.
            rewrite_as_succeeded(history, "stop")
        avoid_stopping_instances(cib)
        count_promoted_in_maintenance(cib)
        return [(node, resource) for node, resource in named if resource in self._movable]

    def release(self, cib: _Element, node_ids: Collection[int]) -> None:
        """Let the electing primaries and their addresses fail over from the nodes whose lease and hold have ended."""
        self.released = frozenset(node_ids)
        unblocked = self._find_unblocked(cib, node_ids)
        if unblocked is not None and self.self_protecting and self.self_protecting.isdisjoint(unblocked):
            for history in select_histories(cib, node_ids, self.self_protecting):
                rewrite_as_succeeded(history, "stop")
            _require_quorum(cib, _select_eased(cib, [self.self_protecting]))

    def ease(self, cib: _Element, silent: Collection[int]) -> bool:
        """Let eligible resources fail over before fencing, by setting requires=quorum in the scheduler's input.

        `silent` holds the ids of the nodes whose fencing leases have expired. A remote node delays only the chains that
        are active on it. Returns whether early failover was allowed.
        """
        unblocked = self._find_unblocked(cib, silent)
        if unblocked is None or not self.covered:
            return False
        chains = [chain for chain in self._chains if chain.isdisjoint(unblocked)]
        _require_quorum(cib, self._eased if chains == self._chains else _select_eased(cib, chains))
        return bool(chains)

    def _find_unblocked(self, cib: _Element, silent: Collection[int]) -> Collection[str] | None:
        """Return the resources that may be active where no lease blocks them, or None if nothing may start early.

        That is so if any cluster node but the `silent` ones may be unclean, because it could still be serving clients.
        """
        if not silent or not is_true(cib.get("have-quorum")):
            return None
        self.analyse_configuration(cib)
        if not (self.covered or self.self_protecting):
            return None
        doubtful = find_possibly_unclean(cib, strict=self._strict) - find_remote_node_ids(cib)
        if not doubtful or not doubtful <= {str(node) for node in silent}:
            return None
        if self._uses_unfencing and find_member_to_unfence(cib):
            return None
        return find_active_without_lease(cib, set(map(str, silent))).keys()

    def taken_over(
        self, cib: _Element, returning: Collection[int] = (), *, with_stateful: bool = False
    ) -> list[_Element]:
        """Return the lost nodes' operation histories for resources that have already failed over to another node.

        These histories still show the resources as active, so the caller rewrites them as stopped. Otherwise the
        scheduler would consider the resources multiply active, and stop or restart them. The result does not depend on
        which fencing leases expired, because a new DC may not know that.

        `returning` holds the ids of lost nodes that are members again but have no controller yet. They still count as
        lost. Do not include a node where only the controller died, because its resources really are running.

        `with_stateful` adds the stateful resources whose `requires` waives fencing. They may really be active twice,
        but the scheduler would only ignore their stickiness, and move them again.
        """
        states, back = cib.findall("status/node_state"), set(map(str, returning))
        if all(map(is_member, states)) and not back:
            return []
        self.analyse_configuration(cib)
        doubtful = find_possibly_unclean(cib, strict=self._strict)
        # Only the scheduler can determine whether a remote node is lost.
        own = [state for state in states if not is_true(state.get("remote_node"))]
        away = (state for state in own if state.get("id") in back or not is_member(state))
        lost = [state for state in away if state.get("id") in doubtful]
        gone = [each for state in lost for each in active_histories(state) + stopping_histories(state)]
        sound = [state for state in states if gone and state.get("id") not in doubtful]
        here = {each.get("id") for state in sound for each in active_histories(state)}
        here &= (self._movable | self._exempt) if with_stateful else self._movable
        deposed = [each for state in lost for each in find_deposed(cib, state)]
        return [each for each in gone if each.get("id") in here] + deposed

    def analyse_configuration(self, cib: _Element) -> None:
        """Compute and cache which resources may fail over before fencing, if the configuration has changed.

        Later scheduler runs then need not wait for this analysis.
        """
        stamp = tuple(cib.get(name) for name in _STAMP)
        if stamp == self._stamp:
            return
        coverage = coverage_of(cib)
        self.covered = frozenset(coverage.covered)
        # An address waits for all instances of its web server, including one starting on a node that just joined.
        self._chains, self._eased = coverage.chains, _select_eased(cib, coverage.chains)
        self._uses_unfencing = uses_unfencing(cib)
        # Without fencing, the scheduler already ignores the resources of a lost node.
        has_fencing = is_fencing_enabled(CibQuery(cib))
        self._movable = frozenset(find_early_failover_candidates(cib) if has_fencing else ())
        self._exempt = frozenset(find_fencing_exempt(cib) if has_fencing else ())
        self.self_protecting = find_self_protecting(cib)
        self._strict = any_failure_fences(cib)
        self._stamp = stamp if None not in stamp[:2] else ()


def _require_quorum(cib: _Element, ids: Collection[str]) -> None:
    for element in _find_resources(cib, ids):
        # No id-ref: like Pacemaker's, the scheduler does not resolve references from inside a clone.
        word = f"{element.get('id')}-lease"
        block = etree.SubElement(element, "meta_attributes", id=word)
        etree.SubElement(block, "nvpair", id=f"{word}-requires", name="requires", value="quorum")


def _select_eased(cib: _Element, chains: Iterable[frozenset[str]]) -> frozenset[str]:
    """Return the ids of the resources that need requires=quorum for these chains to start before fencing."""
    return frozenset(_find_default_requires(cib, {id for chain in chains for id in chain}))


def _find_default_requires(cib: _Element, ids: Collection[str]) -> Iterator[str]:
    """Yield those of the resource `ids` that leave `requires` unset, so that the lease policy may set it.

    If that is true of every member of a group or clone, the parent's id is yielded instead of the members' ids.
    """
    configuration = cib.find("configuration")
    if configuration is None or not ids:
        return
    overrides = Overrides(configuration)
    for top in configuration.iterfind("resources/*"):
        members = [top] if top.tag == "primitive" else top.findall(".//primitive")
        free = [each.get("id", "") for each in members if each.get("id") in ids and not overrides.requires(each)]
        yield from [top.get("id", "")] if free and len(free) == len(members) else free


def _find_resources(cib: _Element, ids: Collection[str]) -> Iterable[_Element]:
    """Yield the resources with these ids, at the top level or inside groups and clones."""
    for top in cib.iterfind("configuration/resources/*"):
        if top.get("id") in ids:
            yield top
        elif top.tag in ("group", "clone", "master"):
            yield from [each for each in top.iter("primitive") if each.get("id") in ids]
