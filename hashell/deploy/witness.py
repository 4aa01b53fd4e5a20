"""Fetching the live CIB from another node, for use when the local node is stopped or is a voter."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

from lxml import etree

from hashell.client.hosts import Host
from hashell.deploy.machines.unit import elsewhere
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.xmltext import parse


@dataclass(frozen=True)
class Witness:
    """A running node and its CIB."""

    host: Host
    cib: etree._Element


def witness_among(hosts: Iterable[Host]) -> Witness | None:
    """Return the live CIB of the first host that responds, trying the local host first, or None."""
    for host in sorted(hosts, key=lambda host: not host.local):
        with suppress(HashellError, etree.XMLSyntaxError, ValueError):
            # Ask for the status first: unlike the configuration, it is available only on a running node.
            status = parse(elsewhere(host, "cibstatus show").stdout)
            cib = parse(elsewhere(host, "configure show xml").stdout)
            cib.append(status)
            return Witness(host, cib)
    return None
