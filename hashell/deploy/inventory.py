"""The files that a node needs besides the installed software and the CIB."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterable, Mapping
from enum import Enum, auto
from pathlib import Path

from lxml import etree

from hashell.client.host import Host
from hashell.client.ssh import USERS_FILE
from hashell.deploy.corosync.authkey import locate_key
from hashell.deploy.node_files import NodeFile, list_files, read_files
from hashell.deploy.sbd.host_operations import UNIT_FILES
from hashell.deploy.tokens import locate_ledger
from hashell.model.query import CibQuery
from hashell.ra.secrets import secrets_folder
from hashell.settings import TOKEN_FILE, NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.system.sysconfig_files import DIRECTORIES

#: Temporary files, locks, markers, and the dated copies that setup commands keep.
_TRANSIENT = re.compile(r"/\.new-[^/]*/|\.(hashell-new|lock|rotating|\d{8}-\d{6})$")


class Kind(Enum):
    MEMBERSHIP = auto()  #: corosync.conf, the authkey and the quorum device's certificates
    SBD = auto()
    PEER_KEYS = auto()  #: for remote nodes and the other sites of a geo cluster
    TOKENS = auto()
    SSH_USERS = auto()  #: older ones could lock the nodes out of each other
    SETTINGS = auto()
    SECRETS = auto()
    AGENTS = auto()  #: resource, fence and alert agents that no package provides


class Inventory:
    """The places of a cluster's files on a node."""

    def __init__(self, settings: NodeSettings, conf: CorosyncText, cib: etree._Element) -> None:
        def in_etc(*paths: Path) -> list[Path]:
            return [settings.corosync_conf.parents[1] / path.relative_to("/etc") for path in paths]

        def settings_of(*names: str) -> list[Path]:
            return in_etc(*(directory / name for directory in DIRECTORIES for name in names))

        query = CibQuery(cib)
        fencers = {agent.type for agent in map(query.agent, query.primitives()) if agent.is_fencing}
        alerts = {Path(alert.get("path", "")) for alert in cib.iterfind("configuration/alerts/alert")}
        self._places: Mapping[Kind, Collection[Path]] = {
            Kind.MEMBERSHIP: [settings.corosync_conf.parent, locate_key(settings, conf)],
            Kind.SBD: [*settings_of("sbd"), *in_etc(*UNIT_FILES)],
            Kind.PEER_KEYS: in_etc(Path("/etc/pacemaker"), Path("/etc/booth")),
            Kind.TOKENS: in_etc(TOKEN_FILE, locate_ledger(TOKEN_FILE)),
            Kind.SSH_USERS: in_etc(USERS_FILE),
            Kind.SETTINGS: [
                *settings_of("hashell", "hashell-exporter", "hashell-serve", "pacemaker"),
                *in_etc(TOKEN_FILE.parent),
            ],
            Kind.SECRETS: [secrets_folder(settings.state_dir)],
            Kind.AGENTS: [
                settings.ocf_root / "resource.d",
                *(Path("/usr/sbin", name) for name in sorted(fencers) if name.startswith("fence_")),
                *(path for path in sorted(alerts) if len(path.parts) > 2 and path.is_absolute()),
            ],
        }

    def classify(self, path: Path) -> Kind | None:
        """Return the kind of a file, or None if it is not one of the cluster's."""
        if ".." in path.parts:
            return None
        return next((kind for kind, places in self._places.items() if any(map(path.is_relative_to, places))), None)

    def collect(self, host: Host, kinds: Collection[Kind] = tuple(Kind)) -> list[NodeFile]:
        """Read a host's files of the given kinds. Raises HashellError."""
        listed = list_files(host, [place for kind in kinds for place in self._places[kind]])
        paths = [path for path in listed if self.classify(path) in kinds and not _TRANSIENT.search(str(path))]
        packaged = _find_packaged(host, [path for path in paths if self.classify(path) is Kind.AGENTS])
        return list(read_files(host, [path for path in paths if path not in packaged]).values())


def _find_packaged(host: Host, paths: Iterable[Path]) -> set[Path]:
    """Return those of the paths that dpkg or rpm has installed, possibly with others."""
    names = shlex.join(map(str, paths))
    if not names:
        return set()
    result = host.run(f'set -- {names}; dpkg-query -S "$@"; rpm -qf --qf \'[%{{FILENAMES}}\\n]\' "$@" | grep ^/')
    return {Path(line.rpartition(": ")[2]) for line in result.stdout.decode(errors="replace").splitlines()}
