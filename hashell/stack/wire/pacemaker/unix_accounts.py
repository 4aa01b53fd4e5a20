"""Lookups of local Unix accounts: the cluster user and group, and the names and groups of clients."""

from __future__ import annotations

import contextlib
import grp
import os
import pwd

from hashell.settings import NodeSettings
from hashell.stack.wire.ipc.frame import Credentials
from hashell.stack.wire.ipc.quotas import UserQuotas


def user_name(uid: int) -> str:
    """Return the user name for a uid, or the uid as text if it has no passwd entry."""
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)


def cluster_ids(settings: NodeSettings) -> tuple[int | None, int | None]:
    """Return the cluster user's uid and the cluster group's gid, each None if it does not exist on this host."""
    user = group = None
    if settings.user:
        with contextlib.suppress(KeyError):
            user = pwd.getpwnam(settings.user).pw_uid
        with contextlib.suppress(KeyError):
            group = grp.getgrnam(settings.group).gr_gid
    return user, group


def create_user_quotas(settings: NodeSettings) -> UserQuotas:
    """Create the per-user limits on a daemon's IPC connections, memory and CPU time.

    Higher limits apply to root, the cluster user and the user that runs the daemon.
    """
    user = cluster_ids(settings)[0]
    return UserQuotas((0, os.getuid()) if user is None else (0, os.getuid(), user))


def groups_of(who: Credentials) -> list[int]:
    """Return a client's primary group id and its user's supplementary group ids."""
    try:
        return os.getgrouplist(pwd.getpwuid(who.uid).pw_name, who.gid)
    except KeyError:
        return [who.gid]


def unix_groups(user: str) -> tuple[str, ...]:
    """Return the names of a user's Unix groups, or () for an unknown user."""
    try:
        entry = pwd.getpwnam(user)
    except KeyError:
        return ()
    names = []
    for gid in os.getgrouplist(user, entry.pw_gid):
        try:
            names.append(grp.getgrgid(gid).gr_name)
        except KeyError:
            continue
    return tuple(names)


def may_act_as(settings: NodeSettings, user: str) -> bool:
    """Return whether this process may make CIB requests on behalf of another ACL user.

    If it may not, the CIB manager silently applies the ACLs of the process's own user.
    """
    uid = os.geteuid()
    with contextlib.suppress(OSError):
        if settings.embedded and settings.state_dir.stat().st_uid == uid:
            return True
    return uid in (0, cluster_ids(settings)[0]) or user == user_name(uid)
