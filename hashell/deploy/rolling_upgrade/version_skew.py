"""Detection of partial upgrades: each host's installed hashell version, and whether its node is running it."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from hashell.client.diagnostics import Warned
from hashell.client.host import Host, map_hosts
from hashell.deploy.rolling_upgrade import stack_control
from hashell.deploy.rolling_upgrade.install_wheel import runs_installed_release
from hashell.deploy.rolling_upgrade.stack_control import HASHELL
from hashell.lightclass import dataclass
from hashell.model.cib.version import compare_feature_sets
from hashell.model.diagnostics import HashellError

_RELEASE = re.compile(r"\d+(?:\.\d+)+")


@dataclass(frozen=True)
class Release:
    """The hashell version on the host `name`.

    `installed` is the version on disk, or "" if there is none. `behind` is true if the node's daemons were started
    before that version was installed.
    """

    name: str
    installed: str
    behind: bool = False


def query_releases(hosts: Sequence[Host]) -> list[Release]:
    """Return the installed version of each reachable host."""
    return [found for found in map_hosts(hosts, _query_release) if found is not None]


def _query_release(host: Host) -> Release | None:
    try:
        said = host.run("PATH=$PATH:/usr/local/bin; hashell --version 2>/dev/null | head -n 1").stdout.decode()
    except HashellError:
        return None
    found = _RELEASE.search(said)
    return Release(host.name, found[0] if found else "", bool(found) and _is_behind(host))


def _is_behind(host: Host) -> bool:
    """Return whether the node needs a restart to run the installed version; False if unknown."""
    try:
        return stack_control.query_units(host).stack is HASHELL and not runs_installed_release(host)
    except HashellError:
        return False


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
