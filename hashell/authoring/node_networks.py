"""Lookup of the cluster nodes' subnets, to check that a virtual IP belongs to one of them."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network

from hashell.authoring.node_agents import run_on_other_nodes
from hashell.client.host import this_host
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.system.limited_reads import read_text

Network = IPv4Network | IPv6Network

# Cache lifetime; the user may repair a node's network in the meantime.
_KNOWN_SECONDS = 30.0
_ROUTES = "PATH=$PATH:/usr/sbin:/sbin; ip -o -4 route show && { ip -o -6 route show; true; }"


class NodeNetworks:
    """Looks up whether an IP address belongs to a cluster node or lies in one of the nodes' subnets.

    The nodes' routing tables are read on demand and cached. `environ` holds the environment variables that select the
    cluster.
    """

    def __init__(self, environ: Mapping[str, str], clock: Callable[[], float] = time.monotonic) -> None:
        self._environ, self._clock = environ, clock
        self._known: dict[bool, tuple[float, list[str] | None]] = {}  #: routes of this node, and (True) of the others

    def hold(self, address: str) -> bool | None:
        """Return whether the address is in any node's subnet, or None if unknown. Checks this node first."""
        for others in (False, True):
            routes = self._routes(others)
            if routes is None:
                return None
            if any(ip_address(address) in network for each in routes for network in parse_connected_networks(each)):
                return True
        return False

    def owner_of(self, address: str) -> str:
        """Return the name of the node that has an IP address, or "" if no such node is known.

        The local node's addresses come from its routing table. For the other nodes, only the addresses in corosync.conf
        are checked.
        """
        if any(f" src {address} " in f"{line} " for each in self._routes(False) or () for line in each.splitlines()):
            return this_host().name
        with suppress(OSError):
            conf = CorosyncText(read_text(NodeSettings().corosync_conf))
            for nodes in conf.links().values():
                if found := next((name for name, own in nodes.items() if own == address), ""):
                    return found
        return ""

    def _routes(self, others: bool) -> list[str] | None:
        known = self._known.get(others)
        if known is None or self._clock() - known[0] > _KNOWN_SECONDS:
            known = self._clock(), self._read_remote_routes() if others else self._read_local_routes()
            self._known[others] = known
        return known[1]

    def _read_local_routes(self) -> list[str] | None:
        with suppress(HashellError):
            done = this_host().run(_ROUTES)
            return None if done.returncode else [done.stdout.decode(errors="replace")]
        return None

    def _read_remote_routes(self) -> list[str] | None:
        answers = run_on_other_nodes(self._environ, _ROUTES)
        if answers is None or any(answer.said is None for answer in answers):
            return None
        return [answer.said or "" for answer in answers]


def parse_connected_networks(routes: str) -> list[Network]:
    """Return the directly connected networks in the output of `ip route`."""
    found = []
    for line in routes.splitlines():
        words = line.split()
        if words and "via" not in words and "dev" in words:
            with suppress(ValueError):  # `default`, or a route type before the network
                found.append(ip_network(words[0]))
    return found
