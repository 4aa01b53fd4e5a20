"""Translation of keepalived configurations into a configure script and warnings about everything it omits."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from hashell.authoring.keepalived.reader import Item
from hashell.authoring.keepalived.vrrp_instances import HostConfiguration, Instance
from hashell.client.diagnostics import Warned, failed
from hashell.grammar.render.quoting import name_value
from hashell.model.values.ids import sanitize_id

#: Prefixes of the top-level keywords that identify a keepalived configuration.
_KEYWORDS = ("vrrp_", "global_defs", "virtual_", "static_", "bfd_instance", "track_file", "garp_group", "~", "$")
_ELECTION = "no action needed: cluster membership and location scores replace the VRRP election"
_HINTS = (
    ("state|advert_int|authentication|version|router_id|unicast_.*|mcast_src_ip|.*bfd.*", _ELECTION),
    ("notif.*|smtp_.*", "for notifications: configure alert ID PROGRAM; make a dependent service a resource"),
    ("global_defs", "it configures the keepalived daemon; for mail: configure alert ID PROGRAM"),
    ("virtual_server.*|lvs_.*", "run a load balancer such as haproxy as a clone, and colocate the address with it"),
    ("static_.*", "move it to the host's network configuration"),
    ("track_interface", "monitor the interface with a resource: `ra info ocf:heartbeat:ethmonitor`"),
    (".*track_file", "set a node attribute instead, and add a location rule for it"),
    (".*track_process", "if the host does not need the process, make it a resource and colocate the address with it"),
    ("virtual_routes", "add a resource for each route: `ra info ocf:heartbeat:Route`"),
    ("virtual_rules", "set them from your own resource agent: docs/operate/agents.md"),
    ("preempt_delay", "an address returns as soon as its node is healthy; resource-stickiness prevents that"),
    ("use_vmac|vmac_.*|use_ipvlan", "the address uses each node's own MAC address, announced by gratuitous ARP"),
    ("weight", "the address requires the service, whatever the weight; delete the colocation and order if not"),
    ("fall|rise", "the cluster restarts a failed service; see the migration-threshold meta attribute"),
    ("vrrp_script", "no translated track_script entry uses it"),
    ("[~$].*", "write out the lines that it generates"),
)
_STICKINESS = 1000  #: above any VRRP priority
#: Words that the configure language would not read as a resource id in a group or constraint.
_RESERVED_IDS = ("meta", "params", "op", "rule", "utilization", "operations", "attributes", "xml")
#: Loading derives the ids of nested elements from their resource's id with these suffixes.
_DERIVED = re.compile(r"-(?=instance_attributes|meta_attributes|monitor-|bootstrap-options)")


class Translation:
    """The translation of parsed keepalived configurations into crm statements and warnings.

    `files` is keyed by node name if `named` is true, and otherwise by file name. Raises HashellError.
    """

    def __init__(self, files: Mapping[str, Sequence[Item]], *, named: bool) -> None:
        remarks: list[Warned] = []
        instances: list[Instance] = []
        for host, items in files.items():
            if items and not any(item.name.startswith(_KEYWORDS) for item in items):
                raise failed(
                    f"{items[0].place.file}: no keepalived block, such as vrrp_instance or global_defs, was found",
                    "check that this is keepalived.conf, and that the files it includes are present",
                    reason="invalid-file",
                )
            configuration = HostConfiguration(host, items)
            instances += configuration.instances
            remarks += [*configuration.remarks, *report_leftovers(items)]
            if not configuration.instances:
                remarks.append(Warned(message=f"{host}: no virtual IP found", hint="check that this is the right file"))
        self._nodes = list(files) if named else []
        self._units = pair_instances(instances)
        for unit in self._units:
            remarks += report_conflicts(unit, self._nodes, named=named)
        self.remarks = list({(str(one.place), one.message): one for one in remarks}.values())

    def statements(self) -> str:
        """Return the translated keepalived configuration as crm statements for `configure load update`."""
        return "".join(f"{line}\n" for line in ScriptWriter(self._nodes).write(self._units))


# Matching of the VRRP instances in different hosts' keepalived configurations.
#
# Instance and interface names are local to a host, so they are ignored.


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


# Warnings about the untranslated parts of keepalived.conf, so that no setting is dropped silently.


def report_leftovers(items: Sequence[Item]) -> Iterator[Warned]:
    """Yield a warning for each line or word of keepalived.conf that was not translated.

    A warning about a whole block covers its contents.
    """
    for item in items:
        if item.unused is None:
            yield _warn(item, " ".join([item.name, *item.words]))
            continue
        if item.unused:
            yield _warn(item, f"{' '.join(item.unused)} of {item.name}")
        yield from report_leftovers(item.inside)


def _warn(item: Item, subject: str) -> Warned:
    hints = (hint for pattern, hint in _HINTS if re.fullmatch(pattern, item.name))
    hint = item.hint or next(hints, "the importer knows no equivalent; check whether you need it")
    redacted = re.sub(r"(?<=auth_pass) .*", "", subject)
    return Warned(
        message=f"{redacted} is not translated, so the generated cluster configuration omits this keepalived setting",
        hint=hint,
        place=item.place,
    )


class ScriptWriter:
    """Generates crm statements with unique ids for VRRP instances imported from keepalived.

    `nodes` lists the names of the cluster nodes, and is empty if they are unknown.
    """

    def __init__(self, nodes: Sequence[str]) -> None:
        self._nodes = nodes
        self._taken = {word.lower() for word in (*_RESERVED_IDS, *nodes)}
        self._clones: dict[str, str] = {}

    def write(self, units: Sequence[Sequence[Instance]]) -> Iterator[str]:
        """Yield the crm statements for the services that keepalived tracks, then for each group of VRRP instances."""
        tracked = [pair for unit in units for instance in unit for pair in instance.services.items()]
        for service in dict(tracked):
            seconds = min(int(interval) for name, interval in tracked if name == service)
            name = self._allocate_id(service)
            self._clones[service] = self._allocate_id(f"{name}-everywhere")
            operations = f"op monitor interval={seconds}s timeout=100s op start timeout=100s op stop timeout=100s"
            yield f"primitive {name} systemd:{service} {operations}"
            yield f"clone {self._clones[service]} {name} meta interleave=true"
        for unit in units:
            name = self._allocate_id(next((one.sync_group for one in unit if one.sync_group), unit[0].name))
            yield from self._write_addresses(name, unit)
            yield from self._write_constraints(name, unit)

    def _allocate_id(self, wanted: str) -> str:
        base = _DERIVED.sub("_", sanitize_id(wanted.encode("ascii", "replace").decode()))
        name, number = base, 1
        while name.lower() in self._taken:
            number += 1
            name = f"{base}_{number}"
        self._taken.add(name.lower())
        return name

    def _write_addresses(self, name: str, unit: Sequence[Instance]) -> Iterator[str]:
        addresses: dict[str, dict[str, dict[str, str]]] = {}
        for instance in unit:
            for address, values in instance.addresses.items():
                addresses.setdefault(address, {}).setdefault(instance.host if self._nodes else "", values)
        bodies = [f"ocf:heartbeat:IPaddr2 {_format_params(one)} op monitor interval=10s" for one in addresses.values()]
        meta = f" meta resource-stickiness={_STICKINESS}" if any(one.nopreempt for one in unit) else ""
        if len(bodies) == 1:
            yield f"primitive {name} {bodies[0]}{meta}"
            return
        members = {self._allocate_id(f"{name}-{number}"): body for number, body in enumerate(bodies, 1)}
        yield from (f"primitive {member} {body}" for member, body in members.items())
        yield f"group {name} {' '.join(members)}{meta}"

    def _write_constraints(self, name: str, unit: Sequence[Instance]) -> Iterator[str]:
        for node in self._nodes:
            if priority := next((one.priority for one in unit if one.host == node), ""):
                yield f"location {self._allocate_id(f'{name}-on-{node}')} {name} {priority}: {node}"
        for service in dict.fromkeys(service for one in unit for service in one.services):
            clone = self._clones[service]
            yield f"colocation {self._allocate_id(f'{name}-beside-{service}')} inf: {name} {clone}"
            yield f"order {self._allocate_id(f'{service}-before-{name}')} {clone} {name}"


def _format_params(by_node: Mapping[str, Mapping[str, str]]) -> str:
    """Format a resource's `params` clauses: one for shared values, and rule-based ones for per-node values."""
    first = next(iter(by_node.values()))
    shared = [pair for pair in first.items() if all(pair in values.items() for values in by_node.values())]
    words = ["params", *(name_value(*pair) for pair in shared)]
    for node, values in by_node.items():
        if own := [name_value(*pair) for pair in values.items() if pair not in shared]:
            words += [f"params rule #uname eq {node}", *own]
    return " ".join(words)
