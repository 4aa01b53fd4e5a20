"""Detection of changes that give a running resource's virtual IP to a second resource, which would disrupt both."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator

from hashell.grammar.checkaddresses import brought_addresses
from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import CheckError
from hashell.model.coverage.takeover import running


def taken_addresses(before: Configuration, after: Configuration) -> Iterator[CheckError]:
    """Yield an error for each resource that would newly use the virtual IP of a running resource."""
    had, left = _brought(before), _brought(after)
    new = {name: address for name, address in left.items() if had.get(name) != address}
    if not new:
        return
    runs = {each.get("id", "") for state in before.root.iterfind("status/node_state") for each in running(state)}
    holders = {address: name for name, address in had.items() if name in runs and left.get(name) == address}
    for name, address in new.items():
        if address in holders:
            message = f"{address} is already used by the running resource {holders[address]}"
            yield CheckError(owner=name, message=message, hint=f"choose another ip for {name}")


def _brought(config: Configuration) -> dict[str, str]:
    """Return the normalized virtual IP of each resource that is not configured as stopped."""
    found = {}
    for name, address in brought_addresses(config).items():
        element = config.find(name)
        if element is not None and not config.query.is_stopped(element):
            found[name] = _usual(address)
    return found


def _usual(address: str) -> str:
    try:
        return str(ipaddress.ip_address(address))
    except ValueError:
        return address
