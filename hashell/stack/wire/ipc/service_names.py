"""The names of the local IPC services, the users trusted to serve them, and lookup of a name's current holder.

Any process can bind an abstract socket name first, so a client checks the server's user before sending anything
(docs/protocols/ipc.md 2.6, 2.7 and 3).
"""

from __future__ import annotations

import contextlib
import os
import pwd
import socket
from pathlib import Path
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc.frame import Credentials

_PROBE_SECONDS = 1.0
_STREAM = "0001"


# Corosync's services.
RING = ("cmap", "cpg", "quorum", "votequorum", "cfg")
# Pacemaker's services: those that only root may serve, and those that the cluster user may serve too.
ROOT_SERVICES = ("pacemakerd", "stonith-ng", "lrmd")
CLUSTER_USER_SERVICES = ("cib_rw", "cib_ro", "cib_shm", "attrd", "pengine", "crmd")
#: Every name that a node serves.
SERVICES = (*RING, *ROOT_SERVICES, *CLUSTER_USER_SERVICES)


class ServedByStranger(Diagnostic):
    code: ClassVar[str] = "H532"
    exit_code: ClassVar[ExitCode] = ExitCode.UNAVAILABLE

    name: str = ""
    holder: str = ""
    pid: int = 0
    says = "the IPC service {name} is taken by {holder}, which is not part of the cluster"

    def remedy(self) -> str:
        return f"stop that process (kill {self.pid}), then start the node" if self.pid else "stop that process first"


def trusted_servers(settings: NodeSettings, service: str) -> frozenset[int]:
    """Return the user ids that are trusted to serve `service`."""
    if not settings.user:
        return frozenset((0, os.geteuid()))
    if service in CLUSTER_USER_SERVICES:
        with contextlib.suppress(KeyError):
            return frozenset((0, pwd.getpwnam(settings.user).pw_uid))
    return frozenset((0,))


def diagnose_untrusted_server(name: str, who: Credentials) -> ServedByStranger:
    """Build the diagnostic for an untrusted process that holds the socket `name`."""
    return ServedByStranger(name=name, holder=describe(who), pid=who.pid)


def describe(who: Credentials) -> str:
    """Describe a process and its user for an error message."""
    try:
        user = pwd.getpwuid(who.uid).pw_name
    except (KeyError, OverflowError):
        user = str(who.uid)
    if not who.pid:
        return "a process that cannot be seen from here" + (f" (user {user})" if who.uid >= 0 else "")
    try:
        command = Path(f"/proc/{who.pid}/comm").read_text(errors="replace").strip()
    except OSError:
        command = ""
    # The process chose this name itself, and it goes to an administrator's terminal.
    command = "".join(char if char.isprintable() else "?" for char in command)
    return f"process {who.pid}" + (f" ({command})" if command else "") + f" of user {user}"


def holder_of(name: str) -> Credentials | None:
    """Return the credentials of the process bound to the socket `name`, or None if the name is free.

    The process need not be listening. If it is not visible, the pid is 0 and the uid -1.
    """
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as probe:
        probe.settimeout(_PROBE_SECONDS)
        with contextlib.suppress(OSError):
            probe.connect(qbframe.abstract_address(name))
            return peer_of(probe)
    inode = _inode_of(name)
    return _owner_of(inode) if inode else None


def peer_of(sock: socket.socket) -> Credentials:
    """Return the credentials of a connected Unix socket's peer."""
    raw = sock.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, qbframe.UCRED.size)
    return Credentials(*qbframe.UCRED.unpack(raw))


def _inode_of(name: str) -> str:
    """Return the inode of the socket bound to `name` according to /proc/net/unix, or ""."""
    wanted = qbframe.abstract_address(name).replace(b"\0", b"@").decode()
    with contextlib.suppress(OSError), open("/proc/net/unix", errors="replace") as table:
        for line in table:
            fields = line.split()
            if len(fields) == 8 and fields[4] == _STREAM and fields[7] == wanted:
                return fields[6]
    return ""


def _owner_of(inode: str) -> Credentials:
    for folder in sorted(Path("/proc").glob("[0-9]*"), key=lambda path: int(path.name)):
        with contextlib.suppress(OSError):
            if any(os.readlink(fd) == f"socket:[{inode}]" for fd in (folder / "fd").iterdir()):
                found = folder.stat()
                return Credentials(int(folder.name), found.st_uid, found.st_gid)
    return Credentials(0, -1, -1)
