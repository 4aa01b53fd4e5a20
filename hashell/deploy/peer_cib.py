"""Fetching the live CIB from another node, for use when the local node is stopped or is a voter."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

from lxml import etree

from hashell.client.host import Host
from hashell.deploy.host_setup.system import run_hashell_on
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import parse


@dataclass(frozen=True)
class PeerCib:
    """A CIB fetched from a running cluster node, together with the host that supplied it."""

    host: Host
    cib: etree._Element


def fetch_peer_cib(hosts: Iterable[Host]) -> PeerCib | None:
    """Return the live CIB of the first host that responds, trying the local host first, or None."""
    for host in sorted(hosts, key=lambda host: not host.local):
        with suppress(HashellError, etree.XMLSyntaxError, ValueError):
            # Ask for the status first: unlike the configuration, it is available only on a running node.
            status = parse(run_hashell_on(host, "cibstatus show").stdout)
            cib = parse(run_hashell_on(host, "configure save xml -").stdout)
            cib.append(status)
            return PeerCib(host, cib)
    return None
