"""Conversion of a `virtual_ipaddress` entry to IPaddr2 parameters."""

from __future__ import annotations

import ipaddress
import re

from hashell.authoring.keepalived.reader import Item

_NAME = r"[\w.@+-]+"
INTERFACE = re.compile(_NAME)
#: The IPaddr2 parameter for each option, and a pattern whose group captures its value.
_OPTIONS = {
    "dev": ("nic", re.compile(f"({_NAME})")),
    "brd": ("broadcast", re.compile(r"([0-9.]+)")),
    "broadcast": ("broadcast", re.compile(r"([0-9.]+)")),
    "label": ("iflabel", re.compile(f"(?:{_NAME}:)?({_NAME})")),
}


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
