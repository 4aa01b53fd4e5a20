"""Matching of the VRRP instances in different hosts' keepalived configurations.

Instance and interface names are local to a host, so they are ignored.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from hashell.authoring.keepalived.vrrp_instances import Instance
from hashell.client.diagnostics import Warned


def pair_instances(instances: Sequence[Instance]) -> list[list[Instance]]:
    """Group the VRRP instances that fail over together because they share an address or a sync group.

    An equal router id is not enough, because separate networks can reuse one.
    """
    parents = list(range(len(instances)))

    def find_root(index: int) -> int:
        while parents[index] != index:
            parents[index] = parents[parents[index]]
            index = parents[index]
        return index

    first: dict[str | tuple[str, str], int] = {}
    for index, instance in enumerate(instances):
        keys: list[str | tuple[str, str]] = [*instance.addresses]
        if instance.sync_group:
            keys.append((instance.host, instance.sync_group))
        for key in keys:
            parents[find_root(index)] = find_root(first.setdefault(key, index))
    units: dict[int, list[Instance]] = {}
    for index, instance in enumerate(instances):
        units.setdefault(find_root(index), []).append(instance)
    return list(units.values())


def report_conflicts(unit: Sequence[Instance], hosts: Sequence[str], *, named: bool) -> Iterator[Warned]:
    """Yield warnings where hosts configure one VRRP instance differently in their keepalived.conf files.

    Only differences that the generated cluster configuration cannot preserve are reported. `unit` holds each host's
    version of the instance.
    """
    for instance in unit:
        for message, hint in _find_conflicts(instance, unit, hosts, named):
            yield Warned(message=f"{instance.name}: {message}", hint=hint, place=instance.place)


def _find_conflicts(
    one: Instance, unit: Sequence[Instance], hosts: Sequence[str], named: bool
) -> Iterator[tuple[str, str]]:
    local = [other for other in unit if other.host == one.host]
    if not named:
        yield "the priority is not translated", "pass every file as NODE=FILE"
    elif one.priority != local[0].priority:
        yield f"priority {one.priority} is not translated", f"the group has the priority of {local[0].name}"
    for service in one.services:
        if {other.host for other in unit if service in other.services} != {other.host for other in unit}:
            yield f"only some hosts track {service}", "the address now requires it on every node"
    for address, values in one.addresses.items():
        peers = [other for other in unit if address in other.addresses]
        if missing := [host for host in hosts if all(peer.host != host for peer in peers)]:
            yield f"{address} is not configured on {', '.join(missing)}", "add a -inf location if it must not run there"
        if one.router_id != peers[0].router_id:
            yield (
                f"{address} has a different virtual_router_id at {peers[0].place}",
                "check that both instances should become one resource",
            )
        kept = next(peer for peer in peers if peer.host == one.host or not named)
        if values != kept.addresses[address]:
            yield f"{address} has other options at {kept.place}", "those are used; only NODE=FILE inputs can differ"
