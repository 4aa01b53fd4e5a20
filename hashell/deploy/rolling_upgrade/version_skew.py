"""Detection of partial upgrades: each host's installed hashell version, and whether its node is running it."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress

from lxml import etree

from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, map_hosts
from hashell.deploy.rolling_upgrade import stack_control
from hashell.deploy.rolling_upgrade.install_wheel import runs_installed_release
from hashell.deploy.rolling_upgrade.stack_control import HASHELL, PACEMAKER
from hashell.lightclass import dataclass
from hashell.model.cib.feature_set import VERSION_ATTRIBUTE
from hashell.model.cib.version import compare_feature_sets
from hashell.model.diagnostics import HashellError
from hashell.model.release import OLDEST_PEER

_RELEASE = re.compile(r"\d+(?:\.\d+)+")
UNSUPPORTED_HINT = f"upgrade all nodes and voters to hashell {OLDEST_PEER} first: docs/operate/upgrading.md#before-15"


@dataclass(frozen=True)
class Release:
    """The hashell version on the host `name`.

    `installed` is the version on disk, or "" if there is none. `behind` is true if the node's daemons were started
    before that version was installed. `is_client` is true if the node runs Pacemaker.
    """

    name: str
    installed: str
    behind: bool = False
    is_client: bool = False


def query_releases(hosts: Sequence[Host]) -> list[Release]:
    """Return the installed version of each reachable host."""
    return [found for found in map_hosts(hosts, _query_release) if found is not None]


def _query_release(host: Host) -> Release | None:
    try:
        said = host.run("PATH=$PATH:/usr/local/bin; hashell --version 2>/dev/null | head -n 1").stdout.decode()
    except HashellError:
        return None
    found = _RELEASE.search(said)
    if found is None:
        return Release(host.name, "")
    with suppress(HashellError):
        stack = stack_control.query_units(host).stack
        return Release(host.name, found[0], stack is HASHELL and not runs_installed_release(host), stack is PACEMAKER)
    return Release(host.name, found[0])


def find_unsupported(releases: Sequence[Release], read_cib: Callable[[], etree._Element]) -> dict[str, str]:
    """Return a message for each node whose installed or running release is too old to be a peer, by node name.

    `read_cib` is called only if a node does not run its installed release, and may raise HashellError.
    """
    versions = {one.name: one.installed for one in releases if one.installed and not one.is_client}
    names = [name for name, version in versions.items() if _is_too_old(version)]
    if behind := [one.name for one in releases if one.behind and one.name not in names]:
        with suppress(HashellError):
            names += [name for name in _list_running_too_old(read_cib()) if name in behind]
    return {name: f"{name} has a release of hashell before {OLDEST_PEER}, which is not supported" for name in names}


def _is_too_old(version: str) -> bool:
    return compare_feature_sets(version, OLDEST_PEER) < 0


def _list_running_too_old(cib: etree._Element) -> Iterator[str]:
    """Yield the joined nodes that report an unsupported release or, as before 1.4.1, none."""
    for state in cib.iterfind("status/node_state"):
        values = {pair.get("name"): pair.get("value", "") for pair in state.iterfind("transient_attributes/*/nvpair")}
        if "#feature-set" in values and _is_too_old(values.get(VERSION_ATTRIBUTE, "0")):
            yield state.get("uname", "")


def require_supported(hosts: Sequence[Host], read_cib: Callable[[], etree._Element]) -> None:
    """Raise HashellError if the release of a reachable host is too old to be a peer."""
    if found := find_unsupported(query_releases(hosts), read_cib):
        raise failed("; ".join(found.values()), UNSUPPORTED_HINT, reason="unsupported-version")


def version_skew_warnings(machines: Sequence[Release]) -> Iterator[Warned]:
    """Yield warnings if the installed versions differ or a node is not running its installed version."""
    releases: dict[str, list[str]] = {}
    for one in machines:
        if one.installed:
            releases.setdefault(one.installed, []).append(one.name)
    newest = next((mine for mine in releases if all(compare_feature_sets(mine, other) >= 0 for other in releases)), "")
    former = [f"{' '.join(names)} still on {release}" for release, names in releases.items() if release != newest]
    if former:
        having = releases[newest]
        has = "have" if len(having) > 1 else "has"
        yield Warned(
            message=f"{' '.join(having)} {has} hashell {newest}, but versions differ across the cluster: "
            f"{', '.join(former)}",
            hint=f"on {having[0]}, `cluster upgrade --install` upgrades the other nodes",
        )
    if behind := [one.name for one in machines if one.behind]:
        yield Warned(
            message=f"{' '.join(behind)}: the running hashell release differs from the installed one",
            hint="`cluster upgrade --restart` restarts these nodes one at a time; on a voter, run "
            "`systemctl restart hashelld`",
        )
