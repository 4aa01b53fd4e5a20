"""Lets a clone that elects its primary fail over while its lost node awaits fencing.

The election proves that the old primary acknowledges nothing, and the lease blocks its addresses. The scheduler input
therefore shows both as stopped on that node. See docs/internals/postgresql.md.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from hashell.model.election import read_record
from hashell.model.fencing_lease_policy.agent_traits import Trait, trait_of
from hashell.model.fencing_lease_policy.chains import Chains
from hashell.model.fencing_lease_policy.overrides import Overrides
from hashell.model.fencing_lease_policy.required_settings import allows_leases, has_unmanaged_setting
from hashell.model.operation.history import may_be_promoted
from hashell.model.query import CibQuery
from hashell.model.values.ids import base_name
from hashell.model.workloads import profile_of

if TYPE_CHECKING:
    from lxml.etree import _Element

_HISTORIES = "lrm/lrm_resources/lrm_resource"


def find_self_protecting(cib: _Element) -> frozenset[str]:
    """Return the electing primitives that need not wait for fencing, and the virtual IPs that depend only on them."""
    query = CibQuery(cib)
    electing = [each for each in query.primitives() if profile_of(query.agent(each)).keeps_election]
    configuration = cib.find("configuration")
    if not electing or configuration is None or not allows_leases(configuration.find("crm_config")):
        return frozenset()
    chains, overrides = Chains(configuration), Overrides(configuration)

    def is_free(id: str) -> bool:
        element = chains.primitives[id]
        is_refused = overrides.requires(element) or overrides.lease(element) - {"yes"}
        return not (
            is_refused or overrides.has_namespace(element) or has_unmanaged_setting(chains.cloned.get(id, element))
        )

    found = {id for each in electing if (id := each.get("id", "")) in chains.cloned and is_free(id)}
    for members, clones in chains.all():
        are_addresses = all(trait_of(query.agent(chains.primitives[id])) is Trait.ADDRESS for id in members)
        if are_addresses and clones and found.issuperset(clones) and all(map(is_free, members)):
            found.update(members)
    return frozenset(found)


def select_histories(cib: _Element, node_ids: Collection[int], resources: Collection[str]) -> Iterator[_Element]:
    """Yield the operation histories of some resources on some nodes."""
    for state in cib.iterfind("status/node_state"):
        if state.get("id") in {str(id) for id in node_ids}:
            yield from (each for each in state.iterfind(_HISTORIES) if base_name(each.get("id", "")) in resources)


def find_deposed(cib: _Element, state: _Element) -> Iterator[_Element]:
    """Yield a lost node's histories of the primaries whose successor has been elected."""
    for history in state.iterfind(_HISTORIES):
        record = read_record(cib, base_name(history.get("id", "")))
        if record and record.system and record.primary != state.get("uname") and may_be_promoted(history):
            yield history
