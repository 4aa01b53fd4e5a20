"""Geo cluster setup: configuration, resources and service for the booth ticket manager.

booth itself is installed separately.
"""

from __future__ import annotations

import ipaddress
import re
import secrets
import socket
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, is_local_address, last_line, local_or_first, parse_ssh_host, this_host
from hashell.deploy.corosync.conf_updates import check_one_cluster
from hashell.deploy.local_cluster import LocalCluster, configuration
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.deploy.setup_plan import Plan, Step
from hashell.lightclass import dataclass
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.system.distribution import format_install

BOOTH = Path("/etc/booth")
_KEY, _CONF = BOOTH / "authkey", BOOTH / "booth.conf"
_FILES = {_KEY: 0o600, _CONF: 0o644}
_KEY_BYTES = 64
# Seconds that other sites wait after a ticket expires, because the old holder only then begins to stop resources.
_ACQUIRE_AFTER = 180
# Prints the missing packages. booth-pacemaker depends on Pacemaker, so it is listed only where Pacemaker is installed.
_LIST_MISSING_PACKAGES = (
    "PATH=$PATH:/usr/sbin; command -v boothd >/dev/null || echo booth; ! pacemakerd --features >/dev/null 2>&1 || "
    "test -e /usr/lib/ocf/resource.d/pacemaker/booth-site || echo booth-pacemaker"
)
# Debian has a separate arbitrator unit; other distributions use the site unit. Both read booth.conf.
_START = (
    "unit=booth@booth; systemctl cat booth-arbitrator >/dev/null 2>&1 && unit=booth-arbitrator; "
    "systemctl daemon-reload; systemctl enable --quiet $unit && systemctl restart $unit && "
    "systemctl is-active --quiet $unit"
)


@dataclass(frozen=True)
class Booth:
    """The booth configuration and key shared by all sites and the arbitrator."""

    conf: str
    key: bytes

    def values(self, key: str) -> list[str]:
        """Return all values of `key` in booth.conf."""
        return re.findall(rf'^\s*{re.escape(key)}\s*=\s*"?([^"\s]+)', self.conf, re.MULTILINE)


def parse_sites(text: str) -> dict[str, str]:
    """Parse a list of NAME=IP pairs into site addresses by cluster name. Raises HashellError."""
    found: dict[str, str] = {}
    for word in re.split(r"[\s,;]+", text.strip()):
        name, _, address = word.partition("=")
        try:
            ipaddress.ip_address(address)
        except ValueError:
            raise failed(
                f"'{word}' is not NAME=IP", 'two sites: -s "paris=192.0.2.10 rome=192.0.2.20"', reason="invalid-value"
            ) from None
        found[name] = address
    return found


def arbitrator_address(word: str) -> str:
    """Resolve the arbitrator's [USER@]HOST to an IP address, because booth does not accept host names."""
    if not word:
        return ""
    try:
        return str(socket.getaddrinfo(parse_ssh_host(word).name, None, type=socket.SOCK_DGRAM)[0][4][0])
    except OSError:
        raise failed(f"cannot resolve arbitrator {word}", "for example: -a 192.0.2.30", reason="no-address") from None


def booth_conf(clusters: Mapping[str, str], tickets: Sequence[str], arbitrator: str = "") -> str:
    """Render booth.conf."""
    lines = ['transport="UDP"', 'port="9929"', f'authfile="{_KEY}"']
    lines += [f'arbitrator="{arbitrator}"'] if arbitrator else []
    lines += [f'site="{address}"' for address in clusters.values()]
    for ticket in tickets:
        lines += [f'ticket="{ticket}"', '    expire="600"', f'    acquire-after="{_ACQUIRE_AFTER}"']
    return "\n".join(lines) + "\n"


def own_address(running: LocalCluster, hosts: Sequence[Host], clusters: Mapping[str, str]) -> str:
    """Return the local cluster's booth site address from `clusters`, which maps cluster names to addresses.

    Raises HashellError if the local cluster is not in that mapping, or if it already belongs to a geo cluster.
    """
    config = configuration(running)
    name = config.query.options().get("cluster-name") or CorosyncText(local_or_first(hosts).conf()).cluster
    if name not in clusters:
        named = f"is named '{name}', which is not among" if name else "has no name, so it is not among"
        raise failed(
            f"this cluster {named} the geo cluster's sites: {', '.join(clusters)}",
            "give this cluster a site's name (cluster rename NAME), or list this cluster's name in -s",
            reason="no-such-site",
        )
    if config.find("g-booth") is not None:
        raise failed(
            "this cluster is part of a geo cluster already",
            "to leave it: resource stop g-booth, then configure delete g-booth booth-ip booth-site",
            reason="already-configured",
        )
    return clusters[name]


def new_booth(clusters: Mapping[str, str], tickets: Sequence[str], arbitrator: str) -> Booth:
    """Create the shared booth configuration and key. Raises HashellError if the arbitrator cannot be resolved."""
    return Booth(booth_conf(clusters, tickets, arbitrator_address(arbitrator)), new_key())


def new_key() -> bytes:
    """Generate a random authentication key for booth.

    The first byte is never 0, because booth disables authentication for such a key (docs/protocols/booth.md 1.2).
    """
    return bytes([secrets.choice(range(1, 256))]) + secrets.token_bytes(_KEY_BYTES - 1)


def fetch_booth(first: str, address: str = "") -> Booth:
    """Fetch the booth configuration and key from the host `first`, a node of an existing geo cluster.

    Raises HashellError if that host lacks the files. `address` is the joining site's IP address, if any. It is also an
    error if the configuration has no site with that address.
    """
    other = parse_ssh_host(first)
    if other.run(f"test -r {_CONF} -a -r {_KEY}").returncode:
        raise failed(
            f"{other.name} is not in a geo cluster",
            "create one there first: cluster geo_init",
            reason="not-in-geo-cluster",
        )
    booth = Booth(other.read(_CONF).decode("utf-8", "replace"), other.read(_KEY))
    if address and f'site="{address}"' not in booth.conf.splitlines():
        raise failed(
            f"the geo cluster of {first} has no site with address {address}",
            f"its sites: {' '.join(booth.values('site'))}; use the same -s value as for geo_init",
            reason="no-such-site",
        )
    return booth


def plan_site(running: LocalCluster, hosts: Sequence[Host], booth: Booth, address: str) -> Plan:
    """Return the plan that sets up this cluster as a booth site with the given address.

    Raises HashellError unless all hosts are reachable and agree on the node list.
    """
    check_one_cluster(hosts)
    statements = (
        f"primitive booth-ip IPaddr2 params ip={address} op monitor interval=10s\n"
        # While booth is down, this site does not notice that a ticket has expired and may be granted elsewhere.
        "primitive booth-site ocf:pacemaker:booth-site params config=booth op monitor interval=10s "
        "meta failure-timeout=60s\n"
        "group g-booth booth-ip booth-site meta target-role=Stopped\n"
    )
    running.review(statements)
    return Plan(
        hosts,
        [
            *_file_steps(hosts, booth),
            Step("define the resource group g-booth", lambda _: running.configure(statements)),
        ],
        f"set up this cluster as the site with address {address}:",
        endings=[Step("", partial(_report_next_steps, hosts))],
        files=_FILES,
    )


def _file_steps(hosts: Sequence[Host], booth: Booth) -> list[Step]:
    """Return the steps that write booth's files to every node, because booth may run on any of them."""

    def writing(path: Path, data: bytes) -> Step:
        def do(_tell: ProgressCallback) -> None:
            for host in hosts:
                host.write(path, data, _FILES[path])

        return Step(f"write {path} on {', '.join(host.name for host in hosts)}", do)

    return [writing(_KEY, booth.key), writing(_CONF, booth.conf.encode())]


def _report_next_steps(hosts: Sequence[Host], progress: ProgressCallback) -> None:
    note(progress, "resource group g-booth defined; run `resource start g-booth` once every site has joined")
    lacking = {host.name: host.run(_LIST_MISSING_PACKAGES).stdout.decode().split() for host in hosts}
    if packages := sorted({package for found in lacking.values() for package in found}):
        without = ", ".join(name for name, found in lacking.items() if found)
        warn(progress, f"booth is not installed on {without}", f"on those nodes: {format_install(*packages)}")


def plan_arbitrator(first: str) -> Plan:
    """Return the plan that makes this host the booth arbitrator of a geo cluster. Raises HashellError.

    first: a node of that geo cluster, from which the configuration is fetched.
    """
    booth = fetch_booth(first)
    arbitrators = booth.values("arbitrator")
    if not any(map(is_local_address, arbitrators)):
        raise failed(
            f"this host is not the arbitrator of {first}'s geo cluster "
            f"(arbitrators: {', '.join(arbitrators) or 'none'})",
            "the arbitrator is set with geo_init -a ADDRESS",
            reason="no-such-site",
        )
    here = [this_host()]
    start = Step("start booth, now and at boot", _start_arbitrator)
    return Plan(here, _file_steps(here, booth), "set up this host as arbitrator:", endings=[start], files=_FILES)


def _start_arbitrator(progress: ProgressCallback) -> None:
    result = this_host().run(_START)
    if result.returncode:
        raise failed(
            f"the booth arbitrator was not started: {last_line(result.stderr)}",
            f"install booth ({format_install('booth')}), then repeat this",
            reason="service-start-failed",
        )
    note(progress, "the booth arbitrator is started and enabled at boot")
