"""The kinds of wizard parameter: which values each accepts, and the form in which the consuming program needs them.

A reader returns the value to store, or raises `Unusable`. It leaves a value unchanged that the program accepts as it
is, because a repeated wizard compares its statements with the existing resources.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial

from hashell.grammar.checks.value_types import KINDS, is_address
from hashell.model.values.misreadings import check_delay
from hashell.model.values.scalars import boolean

Reader = Callable[[str], str]
_ID = r"[A-Za-z_][A-Za-z0-9_.-]*"
_LABEL = r"[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?"
_OTHER_LOGIN = "change it on the controller, or use another account"


class Unusable(Exception):
    """A refused value. `problem` follows the value in a message; without a `remedy`, the parameter is described."""

    def __init__(self, problem: str, remedy: str = "") -> None:
        self.problem, self.remedy = problem, remedy


def _require(condition: object, problem: str, remedy: str = "") -> None:
    if not condition:
        raise Unusable(problem, remedy)


def split_list_value(value: str) -> list[str]:
    """Split a list value at commas and whitespace."""
    return [item for item in re.split(r"[,\s]+", value) if item]


def _passing(test: Callable[[str], object], description: str) -> Reader:
    def read(value: str) -> str:
        _require(test(value), f"is not {description}")
        return value

    return read


def _matching(pattern: str, description: str) -> Reader:
    return _passing(partial(re.fullmatch, pattern), description)


def _list_of(read_item: Reader, separator: str = ",") -> Reader:
    def read(value: str) -> str:
        items = []
        for item in split_list_value(value):
            try:
                items.append(read_item(item))
            except Unusable as error:
                raise Unusable(f"has {item}, which {error.problem}" if item != value else error.problem) from None
        _require(items, "is an empty list")
        typed = [item.strip() for item in value.split(separator.strip() or None)]
        return value if typed == items else separator.join(items)

    return read


def _unbracket(value: str) -> str:
    """Remove the brackets around an IPv6 address or network."""
    return re.sub(r"\A\[(.*:.*)\](?=/|\Z)", r"\1", value)


def _read_virtual_ip(value: str, *, allows_loopback: bool = False) -> str:
    """Return an address that IPaddr2 can assign. It takes neither a zone nor an IPv4 address within an IPv6 one."""
    text = _unbracket(value)
    _require("/" not in text, "is not an IP address", "give the number of network bits as cidr_netmask=")
    _require(is_address(text) and re.fullmatch(r"[0-9.]+|[0-9A-Fa-f:]+", text), "is not an IP address")
    address, remedy = ipaddress.ip_address(text), "use a free address in a subnet of the nodes"
    is_special = address.is_multicast or address.is_unspecified or text.startswith(("0.", "255."))
    _require(not is_special, "is not the address of a host", remedy)
    _require(allows_loopback or not address.is_loopback, "is a loopback address, which no client can reach", remedy)
    return text


def _is_netmask(value: str) -> bool:
    return (
        value.isascii() and value.lstrip("0")[:1] not in ("", ".") and len(value) < 16 and KINDS["netmask"].test(value)
    )


def check_subnet(address: str, values: Mapping[str, str]) -> None:
    """Raise Unusable if a virtual IP does not suit the other parameters of IPaddr2 among a wizard's values."""
    _require(values.get("nic") or not address.lower().startswith("fe80::"), "is link-local, which needs nic=")
    if netmask := values.get("cidr_netmask"):
        try:
            own = ipaddress.ip_interface(f"{address}/{netmask}")
        except ValueError:
            remedy = "give the number of network bits: at most 32 for IPv4, or 128 for IPv6"
            raise Unusable(f"cannot have cidr_netmask={netmask}", remedy) from None
        subnet = own.network
        if own.version == 4 and subnet.prefixlen < 31 and own.ip in (subnet.network_address, subnet.broadcast_address):
            raise Unusable(f"is the network or broadcast address of {subnet}", "use a free address between those two")


def _read_network(value: str) -> str:
    """Return a network with a prefix length, as pg_hba.conf needs it."""
    text = _unbracket(value)
    with suppress(ValueError):
        network = ipaddress.ip_network(text)
        return text if text.rpartition("/")[2].isdigit() else str(network)
    raise Unusable("is not a network such as 192.0.2.0/24")


def _read_nfs_client(value: str) -> str:
    """Return a client of exportfs, which takes the first colon outside brackets for the start of the directory."""
    if re.fullmatch(r"@?[\w.*?!^\[\]-]+|gss/\w+", value) and not KINDS["ip"].is_impossible(value):
        return value
    with suppress(ValueError):
        if ipaddress.ip_network(_unbracket(value), strict=False).version == 4 or value.startswith("["):
            return value
        return re.sub(r"^[^/]+", r"[\g<0>]", value)
    raise Unusable("is not a network, an address, a host name with or without wildcards, or a @netgroup")


def _read_host(value: str) -> str:
    text = _unbracket(value)
    is_name = re.fullmatch(r"\w[\w.-]*", text) and not KINDS["ip"].is_impossible(text)
    _require(is_name or is_address(text), "is not an address or a host name")
    return text


def _read_redfish_host(value: str) -> str:
    """Return the host of fence_redfish's URL. The agent splits off a port, except after an IPv6 address."""
    if found := re.fullmatch(r"([^:]+):(\d{1,5})", value):
        return f"{_read_host(found[1])}:{READERS['port'](found[2])}"
    host = _read_host(value)
    _require("%" not in host, "has a zone")
    return f"[{host}]" if ":" in host else host


def _read_controllers(value: str, read_host: Reader) -> str:
    pairs: dict[str, str] = {}
    for node, equals, address in (item.partition("=") for item in split_list_value(value) or [""]):
        _require(equals and re.fullmatch(r"[\w.-]+", node), "is not a list of NAME=ADDRESS")
        _require(node.lower() not in pairs, f"names {node} twice", "give each node one controller")
        try:
            pairs[node.lower()] = f"{node}={read_host(address)}"
        except Unusable as error:
            remedy = "give an IP address or a host name, and any port as port="
            raise Unusable(f"gives {node} '{address}', which {error.problem}", remedy) from None
    return ",".join(pairs.values())


def _read_login(value: str) -> str:
    """Return a user name or password that a fence agent reads unchanged from its standard input."""
    _require(value == value.rstrip(), "ends in white space, which the fence agent removes", _OTHER_LOGIN)
    _require(not re.fullmatch('".*"', value), "is in double quotes, which the fence agent removes", _OTHER_LOGIN)
    return value


def _read_ipmi_login(value: str, most: int) -> str:
    _require(len(value.encode()) <= most, f"is longer than the {most} bytes that IPMI allows", _OTHER_LOGIN)
    return _read_login(value)


def _read_redfish_password(value: str) -> str:
    _require(all(ord(c) < 256 for c in value), "is not Latin-1, which fence_redfish needs", _OTHER_LOGIN)
    return _read_login(value)


def _read_redfish_user(value: str) -> str:
    _require(":" not in value, "has a colon, which ends the user name in an HTTP login", _OTHER_LOGIN)
    return _read_redfish_password(value)


def _read_boolean(value: str) -> str:
    """Return a boolean in a spelling that resource agents know. They take any other for false."""
    if value in ("yes", "true", "1", "YES", "TRUE", "True", "ja", "on", "ON") or boolean(value) is False:
        return value
    _require(boolean(value), "is neither true nor false")
    return "true"


def _read_switch(value: str) -> str:
    """Return "1" or "". fence_redfish takes ssl_insecure=0 for true, because it only looks for the option."""
    return "1" if boolean(_read_boolean(value)) is not False else ""


def _read_minor(value: str) -> str:
    _require(re.fullmatch(r"[0-9]{1,7}", value) and int(value) < 1 << 20, "is not a number from 0 to 1048575")
    return str(int(value))  # it becomes part of the device's name


def _is_delay(value: str) -> bool:
    return (found := check_delay(value)) is None or bool(found.exact)


def _are_delays(value: str) -> bool:
    return all(map(_is_delay, re.findall(r"[:=]([^;\s]*)", value) or [value]))


def _read_sbd_disks(value: str) -> str:
    disks = _list_of(READERS["plain-file"])(value.replace(";", ","))
    items = split_list_value(disks)
    _require(len(set(items)) == len(items) <= 3, "is not a list of one to three different disks")
    return disks


#: The reader of each kind. Other kinds, such as string, secret and resource, accept any text.
READERS: Mapping[str, Reader] = {
    "boolean": _read_boolean,
    "broadcast": _passing(lambda v: v in ("+", "-") or (is_address(v) and ":" not in v), "an IPv4 address, + or -"),
    "copies": _matching(r"\+?0*[1-9][0-9]{0,5}", "a number of 1 or more"),
    "count": _matching(r"\+?[0-9]{1,9}", "a number of 0 or more"),
    "delay": _passing(_is_delay, "a duration in whole seconds, such as 10s"),
    "delays": _passing(_are_delays, "a duration in whole seconds, such as 10s"),
    "file": _matching(r"/.*", "an absolute path"),
    "fsid": _matching(r"[+-]?[0-9]+|root|(-*[0-9A-Fa-f]){32}", "a number, a UUID or root"),
    "hosts": _list_of(_read_host, " "),
    "id": _matching(_ID, "an id: letters, digits, _ . - and a letter first"),
    "ids": _list_of(_matching(_ID, "an id: letters, digits, _ . - and a letter first")),
    "ip": _passing(is_address, "an IP address"),
    "ipmi-controllers": partial(_read_controllers, read_host=_read_host),
    "ipmi-password": partial(_read_ipmi_login, most=20),
    "ipmi-user": partial(_read_ipmi_login, most=16),
    "local-or-virtual-ip": partial(_read_virtual_ip, allows_loopback=True),  # for a trial on one host
    "minor": _read_minor,
    "netmask": _passing(_is_netmask, "a number of network bits"),
    "network": _read_network,
    "networks": _list_of(_read_network),
    "nfs-clients": _list_of(_read_nfs_client),
    "nodes": _list_of(str),
    "number": _passing(KINDS["score"].test, "a number or INFINITY"),
    "options": lambda value: re.sub(r"\s*,\s*", ",", value),
    "pairs": _matching(r"[\w.-]+=[\w.:-]+([, ]+[\w.-]+=[\w.:-]+)*", "a list of NAME=ADDRESS"),
    "path": _matching(r"/[\w/.:@+-]+", "an absolute path without spaces or special characters"),
    "plain-file": _matching(r"/\S*", "an absolute path without spaces"),
    "plain-files": _matching(r"/\S*( +/\S*)*", "a list of absolute paths, separated by spaces"),
    "port": _passing(lambda value: len(value) < 9 and KINDS["port"].test(value), "a port"),
    "redfish-controllers": partial(_read_controllers, read_host=_read_redfish_host),
    "redfish-password": _read_redfish_password,
    "redfish-user": _read_redfish_user,
    "role": _matching(
        r"(?!pg_)[a-z_][a-z0-9_]{0,62}", "a name of up to 63 lower-case letters, digits and _, without pg_"
    ),
    "sbd-disks": _read_sbd_disks,
    "scope": _matching(rf"(?!.{{65}}){_LABEL}(\.{_LABEL})*", "a host name of up to 64 letters, digits, - and ."),
    "switch": _read_switch,
    "timeout": _passing(KINDS["timeout"].test, "a duration such as 30s or 2min"),
    "virtual-ip": _read_virtual_ip,
    "word": _matching(r"\S+", "a single word"),
}


def read_value(kind: str, value: str) -> str:
    """Return a value in the form that its program needs. Raises Unusable."""
    _require(not re.search(r"[\0\n\r\ud800-\udfff]", value), "is not one line of UTF-8 text")
    return READERS.get(kind, str)(value)
