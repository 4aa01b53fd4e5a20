"""Credentials between cluster nodes and remote nodes: a pre-shared key or X.509 certificates."""

from __future__ import annotations

import os
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, local_or_first, map_hosts
from hashell.deploy.remote_nodes.remote_host import RemoteHost, locate_settings
from hashell.deploy.remote_nodes.sysconfig import Settings
from hashell.lightclass import dataclass, field
from hashell.model.text.decoding import decode_text
from hashell.stack.wire.remote.credentials import CERTIFICATES, DEFAULT_KEY, KEY

# The key size used in Pacemaker's manual.
_KEY_BYTES = 4096


@dataclass(frozen=True)
class Credentials:
    """A cluster's key or certificate files for remote nodes, with their contents."""

    files: Mapping[Path, bytes] = field(repr=False)
    certificates: Mapping[str, str]  # the PCMK_* variables with their paths; empty with a pre-shared key
    lacking: Sequence[Host] = ()  #: members that do not have the key yet
    new: bool = False  # the key was just generated
    former: Mapping[str, bytes] = field(default_factory=dict, repr=False)  #: each member's key, for a rollback

    def settings(self, machine: RemoteHost) -> Settings:
        """Return the PCMK_* settings that a remote node needs for the cluster's authentication method.

        If the cluster uses a pre-shared key, the certificate settings are cleared. If it uses certificates, they are
        filled in, unless the remote node already has its own.
        """
        if self.certificates and machine.settings.certificates:
            return machine.settings
        return machine.settings.with_values({name: self.certificates.get(name, "") for name in CERTIFICATES})

    def files_of(self, machine: RemoteHost) -> Mapping[Path, bytes]:
        """Return the files that a remote node needs, keyed by their path on that node."""
        if self.certificates:
            return {} if machine.settings.certificates else self.files
        (key,) = self.files.values()
        return {Path(machine.settings.get(KEY) or DEFAULT_KEY): key}


def read_credentials(members: Sequence[Host], *, is_in_use: bool = True) -> Credentials:
    """Read the TLS certificates or pre-shared key that the cluster nodes use for Pacemaker Remote.

    A new key is generated if there is neither. Raises HashellError if the nodes have different keys that are in
    use. Unused keys are made equal instead, because Debian's pacemaker-common generates one on each host.
    """
    local = local_or_first(members)
    settings = Settings(decode_text(local.read_optional(locate_settings(local)) or b""))
    if paths := settings.certificates:
        return Credentials({Path(path): local.read(Path(path)) for path in paths}, dict(zip(CERTIFICATES, paths)))
    path = Path(settings.get(KEY) or DEFAULT_KEY)
    keys = map_hosts(members, lambda host: host.read_optional(path))
    having = [(host, key) for host, key in zip(members, keys) if key]
    for host, key in having:
        if is_in_use and key != having[0][1]:
            raise failed(
                f"{path} differs between {host.name} and {having[0][0].name}",
                f"copy the key that the remote nodes use to all cluster nodes: cluster copy {path}",
                reason="secret-differs",
            )
    key = having[0][1] if having else os.urandom(_KEY_BYTES)
    lacking = [host for host, known in zip(members, keys) if known != key]
    former = {host.name: known for host, known in having}
    return Credentials({path: key}, {}, lacking, new=not having, former=former)


def install_files(host: Host, files: Mapping[Path, bytes]) -> None:
    """Write files that only root and the cluster's daemons may read. Raises HashellError."""
    group = host.settings.group
    owner = f":{group}" if files and host.can_own(f":{group}") else ""
    for path, data in files.items():
        host.write(path, data, 0o640, owner=owner)
        directory = shlex.quote(str(path.parent))  # it may exist already, and be closed to the daemons
        host.run(f"chgrp {shlex.quote(group)} {directory} && chmod g+rx {directory}")


def restore_files(host: Host, before: Mapping[Path, bytes | None]) -> None:
    """Restore a host's credential files from saved contents, deleting newly created ones. Raises HashellError."""
    install_files(host, {path: data for path, data in before.items() if data is not None})
    gone = [shlex.quote(str(path)) for path, data in before.items() if data is None]
    if gone:
        host.run(f"rm -f -- {' '.join(gone)}")
