"""Shell tests for the settings without which a failover of an NFS or Samba server loses locks or writes."""

from __future__ import annotations

from collections.abc import Sequence
from shlex import quote

from hashell.model.query import Agent
from hashell.ra.systemd import unit_name
from hashell.workloads.needs import SKIPPED

#: Passes if the kernel grants no delegations, and is skipped if it has no such setting.
DELEGATION_TEST = f'v=$(sysctl -n fs.leases-enable 2>/dev/null) || exit {SKIPPED}; test "$v" = 0'
#: Prints the writable shares of `testparm -sv` that are not synchronous. Its [global] section has all defaults.
_FIND_SHARES = r"""
function get(key) { return tolower((share, key) in set ? set[share, key] : set["[global]", key]) }
/^\[/ { share = $0; shares[++count] = share; next }
{ key = $1; sub(/^[ \t]+/, "", key); set[share, key] = substr($0, length($1) + 4) }
END {
    mounts = split(ENVIRON["MOUNTS"], mount, "\n")
    for (n = 1; n <= count; n++) {
        share = shares[n]; moves = !mounts
        for (m = 1; m <= mounts; m++) if (index(set[share, "path"] "/", mount[m] "/") == 1) moves = 1
        if (share == "[global]" || !moves || get("printable") == "yes") continue
        if (get("read only") == "yes" && get("write list") == "") continue
        if (get("sync always") != "yes" || get("strict sync") != "yes") { print share; failed = 1 }
    }
    exit failed
}
"""


def is_samba(agent: Agent) -> bool:
    return agent.klass in ("systemd", "service", "lsb") and unit_name(agent.type) in ("smb.service", "smbd.service")


def build_sync_test(mounts: Sequence[str]) -> str:
    """Return a test that Samba acknowledges only writes that are on disk, which prints the shares that fail it.

    With `mounts`, the directories that the cluster provides, only the shares in those count. The exit status is 127 if
    Samba's configuration cannot be read.
    """
    read = "s=$(testparm -sv 2>/dev/null) || { echo 'testparm failed' >&2; exit 127; }"
    directories = quote("\n".join(mounts))
    return f"{read}; printf '%s\\n' \"$s\" | MOUNTS={directories} awk -F ' = ' {quote(_FIND_SHARES)}"
