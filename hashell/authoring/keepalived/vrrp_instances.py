"""Extraction of the VRRP instances from one host's keepalived.conf.

Each line that is used is marked as translated, so that the others can be reported.
"""

from __future__ import annotations

import ipaddress
import itertools
import re
from collections.abc import Iterator, Sequence

from hashell.authoring.keepalived.reader import Item
from hashell.client.diagnostics import Warned
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import Place

_ONE_TO_255 = re.compile(r"[1-9][0-9]?|1[0-9][0-9]|2[0-4][0-9]|25[0-5]")
_NAME = r"[\w.@+-]+"
INTERFACE = re.compile(_NAME)
#: The keywords and addresses that may stand beside the interface's name after `use_vmac` or `use_ipvlan`.
_NOT_A_NAME = re.compile(r"name|group|netlink_notify_msg|bridge|private|vepa|[0-9./]+|[^:]*:.*")
#: The IPaddr2 parameter for each option, and a pattern whose group captures its value.
_OPTIONS = {
    "dev": ("nic", re.compile(f"({_NAME})")),
    "brd": ("broadcast", re.compile(r"([0-9.]+)")),
    "broadcast": ("broadcast", re.compile(r"([0-9.]+)")),
    "label": ("iflabel", re.compile(f"(?:{_NAME}:)?({_NAME})")),
}
_PROCESS_CHECK = re.compile(
    r"(?:\S*/)?(?:(?:killall5?|pkill) +-0|pidof|pgrep|systemctl +(?:-\S+ +)*(?:is-active|status))(?: +-\S+)*"
    r" +(\w[\w@.-]*?)(?:\.service)?(?:\s*[&12]?>\s*(?:/dev/null|&[12]))*"
)
#: The cluster stops its services on a node that is in standby or has no quorum. No list of the services that a host
#: needs (SSH, DNS, VPNs, container runtimes) could be complete, so this lists those known to serve only clients.
_CLIENT_FACING = re.compile(
    "apache2|caddy|dovecot|envoy|haproxy|httpd|kamailio|lighttpd|maxscale|nginx|openresty|opensips|pgbouncer|pound"
    "|proftpd|proxysql|squid|tomcat[0-9]*|traefik|varnish|vsftpd"
)


@dataclass
class Instance:
    """A `vrrp_instance` as one host configures it."""

    name: str
    host: str
    place: Place
    router_id: str
    priority: str
    nopreempt: bool = False
    sync_group: str = ""
    addresses: dict[str, dict[str, str]] = field(default_factory=dict)  #: IPaddr2 parameters by address
    services: dict[str, str] = field(default_factory=dict)  #: monitor interval in seconds by service


class HostConfiguration:
    """The VRRP instances in one host's keepalived.conf, with warnings about behaviour that will change."""

    def __init__(self, host: str, items: Sequence[Item]) -> None:
        self.remarks: list[Warned] = []
        self._scripts = {item.words[0]: item for item in items if item.name == "vrrp_script" and item.words}
        self._parents = _map_virtual_interfaces(items)
        self.instances: list[Instance] = []
        for item in items:
            if item.name == "vrrp_instance":
                self._add_instance(host, item)
        for item in items:
            if item.name == "vrrp_sync_group" and item.words:
                self._apply_sync_group(item)

    def _add_instance(self, host: str, item: Item) -> None:
        instance = Instance(
            name="".join(item.words[:1]) or "address",
            host=host,
            place=item.place,
            router_id=_consume_value(item, "virtual_router_id", _ONE_TO_255),
            priority=_consume_value(item, "priority", _ONE_TO_255) or "100",
        )
        interface = _consume_value(item, "interface", INTERFACE)
        for entry in _open_blocks(item, "virtual_ipaddress", "virtual_ipaddress_excluded"):
            if values := convert_address(entry, interface):
                self._replace_virtual_interface(values, entry)
                key = values["ip"]
                # A link-local address such as fe80::1 is a different address on each network.
                if ipaddress.ip_address(key).is_link_local:
                    key += f" (router {instance.router_id})"
                if instance.addresses.setdefault(key, values) != values:
                    entry.reject("the instance already has this address with other options")
            else:
                entry.reject("expected ADDRESS[/PREFIX]; correct the entry or define its parameter")
        if not instance.addresses:
            item.reject("it has no valid address; check its virtual_ipaddress block and any $PARAMETER in it")
            return
        item.consume(1)
        if flag := item.find("nopreempt"):
            flag.consume()
            instance.nopreempt = True
        instance.services.update(self._track_services(item))
        self.instances.append(instance)

    def _replace_virtual_interface(self, values: dict[str, str], entry: Item) -> None:
        """Move an address from a network interface that keepalived creates to the one below it."""
        name = values.get("nic", "")
        if name not in self._parents:
            return
        parent, seen = name, set()
        while parent in self._parents and parent not in seen:
            seen.add(parent)
            parent = self._parents[parent]
        if parent not in seen and INTERFACE.fullmatch(parent):
            values["nic"] = parent
        else:
            del values["nic"]
        used = values.get("nic", "the interface of its subnet")
        message = f"{name} exists only while keepalived runs, so {values['ip']} uses {used}"
        hint = f"update any firewall rules and services that name {name}"
        self.remarks.append(Warned(message=message, hint=hint, place=entry.place))

    def _apply_sync_group(self, group: Item) -> None:
        members: list[Instance] = []
        for entry in _open_blocks(group, "group"):
            names = [entry.name, *entry.words]
            found = [one for one in self.instances if one.name in names and not one.sync_group]
            entry.hint = "no translated instance has this name, or it is already in a sync group"
            if found:
                entry.unused = [name for name in names if all(one.name != name for one in found)]
            members += found
        if not members:
            group.reject("none of its members is a translated instance outside other sync groups")
            return
        group.consume(1)
        services = dict(self._track_services(group))
        for member in members:
            member.sync_group = group.words[0]
            member.services.update(services)

    def _track_services(self, owner: Item) -> Iterator[tuple[str, str]]:
        """Yield (service, monitor interval) for each `track_script` entry that can become a cluster resource."""
        for entry in _open_blocks(owner, "track_script"):
            script = self._scripts.get(entry.name)
            command = script.find("script") if script else None
            if script is None or command is None:
                entry.reject("no vrrp_script with a command has this name; pass the file that defines it")
                continue
            text = " ".join(command.words)
            service = find_checked_service(text)
            if obstacle := _find_obstacle(text, service, [entry, *script.inside]):
                entry.reject(obstacle)
                continue
            entry.consume()
            entry.hint = f"the address requires {service}, whatever the weight; delete the colocation and order if not"
            script.consume(1)
            command.consume(len(command.words))
            message = f"{service} becomes a cluster resource"
            hint = f"it must no longer start at boot; on each node: systemctl disable {service}"
            self.remarks.append(Warned(message=message, hint=hint, place=command.place))
            yield service, _consume_value(script, "interval", re.compile("[1-9][0-9]{0,4}")) or "10"


def _map_virtual_interfaces(items: Sequence[Item]) -> dict[str, str]:
    """Map the name of each macvlan and ipvlan interface that keepalived creates to its parent's, or to ""."""
    prefixes = [item.value("vmac_prefix") for item in items if item.name == "global_defs"]
    prefix = next(filter(None, prefixes), "vrrp")
    parents, unnamed = {}, []
    for instance in items:
        setting = instance.find("use_vmac") or instance.find("use_ipvlan")
        if instance.name != "vrrp_instance" or setting is None:
            continue
        pairs = itertools.pairwise(["", *setting.words])
        if given := [word for before, word in pairs if before == "name" or not _NOT_A_NAME.fullmatch(word)]:
            parents[given[0]] = instance.value("interface")
        else:
            unnamed.append(instance)
    for instance in unnamed:
        # keepalived numbers the prefix if several instances have one router id. For IPv6 it tries 6 first.
        block = instance.find("virtual_ipaddress")
        is_ipv6 = block is not None and any(":" in entry.name for entry in block.inside[:1])
        numbers = itertools.chain(["", "6"] if is_ipv6 else [""], map(str, itertools.count(1)))
        names = (f"{prefix}{number}.{instance.value('virtual_router_id')}" for number in numbers)
        parents[next(name for name in names if name not in parents)] = instance.value("interface")
    return parents


def _find_obstacle(command: str, service: str, settings: Sequence[Item]) -> str:
    """Return why the service that a keepalived `vrrp_script` checks cannot be imported as a resource, or ""."""
    if not service:
        return f"it runs {command}; monitor the service with a resource agent instead: `ra list ocf`"
    if not is_safe_to_manage(service):
        return (
            f"the host may need {service} without the cluster, so the check and its weight are omitted; "
            "only a service that may stop during standby should become a clone"
        )
    if any("reverse" in item.words for item in settings):
        return "the check is reversed; use a colocation with a negative score"
    return ""


def _open_blocks(parent: Item, *names: str) -> Iterator[Item]:
    """Yield the entries inside the named keepalived.conf blocks.

    Each block's opening line is marked as handled, so that the conversion to crm syntax does not report it as
    untranslated.
    """
    for block in parent.inside:
        if block.name in names:
            block.consume()
            yield from block.inside


def _consume_value(parent: Item, name: str, pattern: re.Pattern[str]) -> str:
    """Return the last valid value of the setting `name` in a keepalived.conf block, or "" if there is none.

    That line is marked as converted to cluster configuration. Invalid and overridden lines are marked for a warning.
    """
    value = ""
    for item in reversed(parent.inside):
        if item.name != name:
            continue
        if value:
            item.reject("a later line overrides it")
        elif item.words and pattern.fullmatch(item.words[0]):
            item.consume(1)
            value = item.words[0]
        else:
            item.reject("the value is invalid or an undefined parameter; correct it")
    return value


# Conversion of a `virtual_ipaddress` entry to IPaddr2 parameters.


def convert_address(item: Item, interface: str) -> dict[str, str]:
    """Convert a keepalived `virtual_ipaddress` entry to IPaddr2 parameters, or {} if it is not an address."""
    try:
        address = ipaddress.ip_interface(item.name)
    except ValueError:
        return {}
    values = {"ip": str(address.ip), "cidr_netmask": str(address.network.prefixlen), "nic": interface}
    unused, words = [], item.words[::-1]
    while words:
        word = words.pop()
        if words and word in _OPTIONS and (found := _OPTIONS[word][1].fullmatch(words[-1])):
            values[_OPTIONS[word][0]] = found[1]
            words.pop()
        else:
            unused.append(word)
    item.unused = unused
    return {name: value for name, value in values.items() if value}


# Recognizes keepalived `track_script` commands that check a service which could become a resource.


def find_checked_service(command: str) -> str:
    """Return the name of the service that a keepalived check command, such as `pidof nginx`, looks for.

    Return "" if the command does anything other than test whether a service is running.
    """
    found = _PROCESS_CHECK.fullmatch(command.strip())
    return found[1] if found else ""


def is_safe_to_manage(service: str) -> bool:
    return _CLIENT_FACING.fullmatch(service.partition("@")[0]) is not None
