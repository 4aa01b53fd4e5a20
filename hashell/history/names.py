"""Node and resource names from the CIB, needed to interpret logs."""

from __future__ import annotations

from collections.abc import Mapping

from lxml import etree

from hashell.lightclass import dataclass, field, replace
from hashell.model.operation.history import was_active
from hashell.model.query import CibQuery
from hashell.model.query.fencing import find_fence_primitives


@dataclass(frozen=True)
class Names:
    """A lookup table from the CIB for interpreting logs, with data such as node names and fence device ids."""

    nodes: Mapping[str, str] = field(default_factory=dict)
    devices: frozenset[str] = frozenset()
    members: Mapping[str, frozenset[str]] = field(default_factory=dict)  #: the primitives of each group and clone
    copied: frozenset[str] = frozenset()  # the primitives in clones and bundles
    voters: Mapping[str, str] = field(default_factory=dict)  # names by node id, if the membership was queried
    running: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  #: the resources of each node

    @classmethod
    def of(cls, cib: etree._Element) -> Names:
        listed = [each for each in cib.iterfind("configuration/nodes/node") if each.get("type") != "remote"]
        nodes = {each.get("id", ""): each.get("uname", "") for each in listed}
        devices = find_fence_primitives(CibQuery(cib))
        tops = [top for top in cib.iterfind("configuration/resources/*") if top.tag != "primitive"]
        members = {top.get("id", ""): frozenset(e.get("id", "") for e in top.iter("primitive")) for top in tops}
        copied = frozenset(e.get("id", "") for top in tops if top.tag != "group" for e in top.iter("primitive"))
        running = {
            state.get("uname", ""): tuple(each.get("id", "") for each in state.iter("lrm_resource") if was_active(each))
            for state in cib.iterfind("status/node_state")
        }
        return cls(nodes, frozenset(each.get("id", "") for each in devices), members, copied, running=running)

    def merge_earlier(self, former: Names) -> Names:
        """Return a copy of this CIB data for interpreting logs, combined with the data of an earlier CIB, `former`.

        Old log lines may mention nodes and fence devices that have since been removed, so those of both CIBs are
        included. The list of resources running on each node comes from `former` alone.
        """
        nodes = {**self.nodes, **former.nodes}
        return replace(self, nodes=nodes, devices=self.devices | former.devices, running=former.running)

    def resources(self, name: str) -> frozenset[str]:
        """Return the primitives in the group or clone `name`, or just `name` for a primitive."""
        return self.members.get(name, frozenset((name,)))

    def of_ids(self, ids: str) -> tuple[str, ...]:
        return tuple(self.nodes.get(id) or self.voters.get(id) or f"node {id}" for id in ids.split())

    def are_voters(self, ids: str) -> bool:
        """Return whether all the given node ids belong to quorum-only nodes (voters).

        Voters are recognized by their absence from the CIB, so the result is False if it lists no nodes.
        """
        return bool(self.nodes) and self.nodes.keys().isdisjoint(ids.split())
