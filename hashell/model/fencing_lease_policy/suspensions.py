"""Determines which nodes give up their fencing lease because of maintenance or unmanaged resources.

An expired lease blocks all of a node's virtual IPs until the cluster restarts them. The cluster cannot restart an
address that is unmanaged, or is tied to an unmanaged resource. A node that may run such a service suspends its lease.

Safety does not depend on this result: peers rely only on the lease that a node has announced.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.model.fencing_lease_policy.agent_traits import Trait, trait_of
from hashell.model.fencing_lease_policy.chains import Chains, is_mandatory
from hashell.model.fencing_lease_policy.required_settings import has_unmanaged_setting, is_unmanaged_setting
from hashell.model.operation.history import was_active
from hashell.model.query.agent import read_agent
from hashell.model.values.ids import base_name

if TYPE_CHECKING:
    from lxml.etree import _Element


@dataclass(frozen=True)
class Cause:
    """The setting for which a lease is suspended. `owner` is a node name, a resource id, or "" for `rsc_defaults`."""

    owner: str
    is_node: bool = False
    is_maintenance: bool = True  # otherwise the setting is `is-managed`


class Suspensions:
    """The lease suspensions that one CIB calls for."""

    def __init__(self, cib: _Element) -> None:
        self._states = {state.get("uname", "").lower(): state for state in cib.iterfind("status/node_state")}
        self._nodes: dict[str, Cause] = {}  # nodes in maintenance, by lower-case name
        self._resources: dict[str, Cause] = {}  # primitives whose nodes must have no lease
        self.cluster_wide: Cause | None = None
        configuration = cib.find("configuration")
        if configuration is None or not has_unmanaged_setting(cib):
            return
        chains = Chains(configuration)
        for pair in filter(is_unmanaged_setting, chains.query.defaults("rsc_defaults").sources()):
            self.cluster_wide = Cause("", is_maintenance=pair.get("name") == "maintenance")
        unmanaged = dict(find_unmanaged(chains))
        self._nodes = {name.lower(): Cause(name, is_node=True) for name in _find_nodes_in_maintenance(cib, chains)}
        # An unmanaged connection or virtual machine puts its node into maintenance.
        for id, cause in unmanaged.items():
            element = chains.primitives[id]
            is_connection = chains.query.agent(element).is_remote
            names = [id] if is_connection else chains.query.meta(element).possible("remote-node")
            self._nodes |= dict.fromkeys(map(str.lower, names), cause)
        followers = _find_ordered_after_others(configuration, chains)
        for name, cause in self._nodes.items():
            for history in filter(was_active, self._list_histories(name)):
                id = _resolve_history_id(history, chains)
                # One unmanaged clone instance delays another node's address only if it has to stop first.
                if id not in chains.cloned or id in followers:
                    unmanaged.setdefault(id, cause)
        for members, tied in _list_services(chains, followers):
            if culprits := tied & unmanaged.keys():
                self._resources |= dict.fromkeys(members, unmanaged[min(culprits)])

    @property
    def depends_on_placement(self) -> bool:
        """Whether starting, stopping or probing a resource can change which leases are suspended."""
        return bool(self._nodes or self._resources)

    def find_cause(self, node: str) -> Cause | None:
        """Return why a cluster node must suspend its lease, or None if it may keep it.

        A resource that has not been probed on the node counts as running there.
        """
        if self.cluster_wide or not self.depends_on_placement:
            return self.cluster_wide
        histories = self._list_histories(node)
        active = [each for each in histories if was_active(each)]
        # The history also has the addresses of bundles and of deleted resources.
        if node.lower() in self._nodes and any(trait_of(read_agent(each)) is Trait.ADDRESS for each in active):
            return self._nodes[node.lower()]
        probed = {
            base_name(each.get("id", "")) for each in histories if any(op.get("op-status") != "-1" for op in each)
        }
        stopped = probed - {base_name(each.get("id", "")) for each in active}
        return next((cause for id, cause in self._resources.items() if id not in stopped), None)

    def _list_histories(self, node: str) -> list[_Element]:
        state = self._states.get(node.lower())
        return [] if state is None else state.findall("lrm/lrm_resources/lrm_resource")


def find_unmanaged(chains: Chains) -> Iterator[tuple[str, Cause]]:
    """Yield the primitives and bundles that have or inherit a meta attribute which can make them unmanaged."""
    for id, element in chains.primitives.items():
        meta = chains.query.meta(next(element.iterchildren("primitive"), element))
        for name in ("is-managed", "maintenance"):
            for setting in meta.settings(name):
                if is_unmanaged_setting(setting.source):
                    owner = id if setting.owner.tag == "template" else setting.owner.get("id", id)
                    yield id, Cause(owner, is_maintenance=name == "maintenance")


def _find_nodes_in_maintenance(cib: _Element, chains: Chains) -> Iterator[str]:
    """Yield the names of the nodes with a permanent or transient attribute that can enable maintenance."""
    for node in (*cib.iterfind("configuration/nodes/node"), *cib.iterfind("status/node_state")):
        attributes = chains.query.attributes(
            next(node.iterchildren("transient_attributes"), node), "instance_attributes"
        )
        if any(is_unmanaged_setting(setting.source) for setting in attributes.settings("maintenance")):
            yield node.get("uname", "")


def _find_ordered_after_others(configuration: _Element, chains: Chains) -> set[str]:
    """Return the primitives that a mandatory order may require to stop before another resource does."""
    ids: list[str | None] = []
    for order in filter(is_mandatory, configuration.iterfind("constraints/rsc_order")):
        ids += [order.get("then"), *chains.query.set_members(order)]
        if order.get("first-action") in ("stop", "demote"):
            ids.append(order.get("first"))
    return {primitive for id in ids for primitive in chains.named(id)}


def _resolve_history_id(history: _Element, chains: Chains) -> str:
    """Return the id of the primitive or bundle that an operation history belongs to."""
    id = base_name(history.get("id", ""))
    bundles = (name for name, each in chains.primitives.items() if each.tag == "bundle" and id.startswith(f"{name}-"))
    return id if id in chains.primitives else next(bundles, id)


def _list_services(chains: Chains, followers: Collection[str]) -> Iterator[tuple[list[str], set[str]]]:
    """Yield the members of each service with a virtual IP, and the primitives that restarting it may involve."""

    def has_address(id: str) -> bool:
        element = chains.primitives[id]
        is_address = trait_of(chains.query.agent(element)) is Trait.ADDRESS
        return is_address or element.find("network[@ip-range-start]") is not None

    for members, clones in chains.all():
        if any(map(has_address, members)):
            restarts_clone = any(id in followers for id in clones)
            yield members, chains.find_connected(members) if restarts_clone else {*members, *clones}
    for id in filter(has_address, chains.cloned):
        yield [id], chains.find_connected([id])
