"""Authorization of local clients of the Corosync services (docs/protocols/ipc.md 2.6).

Users and groups listed under `uidgid`, in corosync.conf or cmap, may do everything except join the process groups of
the cluster daemons. Pacemaker adds the cluster user's group (haclient) so that its daemons can connect; the other
members of that group get read-only access.
"""

from __future__ import annotations

import errno
import grp
import os
import pwd
from enum import IntEnum

from hashell.settings import NodeSettings
from hashell.stack.membership.cmap.store import Cmap
from hashell.stack.wire.ipc.frame import Credentials
from hashell.stack.wire.pacemaker.unix_accounts import cluster_ids, create_user_quotas


class PrivilegeLevel(IntEnum):
    STRANGER = 0
    MEMBER = 1  #: of the cluster's group
    ADMITTED = 2  # listed under uidgid
    CLUSTER = 3  # root, the cluster user, or the daemon's own user


class Callers:
    """Assigns privilege levels to clients and counts their connections.

    User and group names are resolved only once, because a slow lookup would stall the ring.
    """

    def __init__(self, settings: NodeSettings, cmap: Cmap) -> None:
        self._cmap = cmap
        self.guests = create_user_quotas(settings)
        self.connected = self.gone = 0
        self._numbers = 0
        self._user, self._group = cluster_ids(settings)
        self._named = {"uid": set[int](), "gid": set[int]()}
        for kind, name in [key.rsplit(".", 2)[1:] for key in cmap.names("uidgid.config.")]:
            try:
                self._named[kind].add(pwd.getpwnam(name).pw_uid if kind == "uid" else grp.getgrnam(name).gr_gid)
            except KeyError:
                continue

    def number(self) -> int:
        """Return a new unique id for a connection or iterator."""
        self._numbers += 1
        return self._numbers

    def authorise(self, who: Credentials) -> int:
        """Return 0 if the client may connect, otherwise EACCES."""
        return 0 if self.rank(who) else errno.EACCES

    def rank(self, who: Credentials) -> PrivilegeLevel:
        if who.uid in (0, os.getuid(), self._user):
            return PrivilegeLevel.CLUSTER
        if who.uid in self._named["uid"] or who.gid in self._named["gid"]:
            return PrivilegeLevel.ADMITTED
        keys = [f"uidgid.uid.{who.uid}", f"uidgid.config.uid.{who.uid}", f"uidgid.config.gid.{who.gid}"]
        if who.gid != self._group:
            keys.append(f"uidgid.gid.{who.gid}")
        if any(self._cmap.number_of(key) for key in keys):
            return PrivilegeLevel.ADMITTED
        return PrivilegeLevel.MEMBER if who.gid == self._group else PrivilegeLevel.STRANGER
