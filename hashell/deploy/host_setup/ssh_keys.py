"""Passwordless root ssh between nodes.

Nothing is overwritten: a key is generated only where none exists, and authorized_keys is only appended to.
"""

from __future__ import annotations

import os
import shlex
import subprocess
from collections.abc import Sequence
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line, local_hostname, needing_ssh, this_host
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note, warn
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError

# Trust a host key on first use, but reject a changed one.
_ACCEPT_NEW = ("-o", "StrictHostKeyChecking=accept-new")
_CONNECT = ("-o", "BatchMode=yes", "-o", "ConnectTimeout=10")
_UNREACHED = 255
_MARK = "known"
# Reads authorized keys, a line `known`, then known hosts, and adds them. Prints the host's own keys in that format.
_SYNC_KEYS = """\
set -e
umask 077
home=$(getent passwd "$(id -u)" | cut -d: -f6)/.ssh
mkdir -p "$home"
types="ed25519 ecdsa rsa" usable=.
# In FIPS mode, OpenSSH neither creates nor uses Ed25519 keys.
[ "$(cat /proc/sys/crypto/fips_enabled 2>/dev/null)" != 1 ] || types="ecdsa rsa" usable='^ecdsa-|^ssh-rsa '
for type in $types; do
    grep -qsE "$usable" "$home"/id_*.pub && break
    [ -e "$home/id_$type" ] || ssh-keygen -q -t $type -N '' -f "$home/id_$type" </dev/null || continue
    # A key that was brought here may lack its public half.
    public=$(ssh-keygen -y -P '' -f "$home/id_$type" </dev/null) || continue
    printf '%s\\n' "$public" >"$home/id_$type.pub"
done
grep -qsE "$usable" "$home"/id_*.pub
file=$home/authorized_keys
while IFS= read -r line; do
    if [ "$line" = known ]; then file=$home/known_hosts; continue; fi
    grep -qxF -e "$line" "$file" 2>/dev/null && continue
    [ -z "$(tail -c 1 "$file" 2>/dev/null)" ] || echo >>"$file"
    printf '%s\\n' "$line" >>"$file"
    echo key-added >&2
done
cat "$home"/id_*.pub
echo known
cat /etc/ssh/ssh_host_*_key.pub 2>/dev/null || true
"""


def ensure_local_key(progress: ProgressCallback, *, agent: bool = True) -> None:
    """Create a local ssh key for root if needed, and authorize it on this host. Raises HashellError.

    agent: also authorize the keys held by ssh-agent.
    """
    held = []
    if agent and os.environ.get("SSH_AUTH_SOCK"):
        with needing_ssh(local_hostname()):
            listed = subprocess.run(["ssh-add", "-L"], capture_output=True, text=True)
        held = listed.stdout.splitlines() if listed.returncode == 0 else []
    here = this_host()
    keys, known = _sync_keys(progress, here, held, [])
    _sync_keys(progress, here, keys, _known_hosts_lines(here.name, known))
    agents = ", as are the keys in ssh-agent" * bool(held)
    note(progress, f"{here.name}: root's ssh key is authorized for logins to this host{agents}")


def ensure_login(progress: ProgressCallback, host: Host, *, terminal: bool) -> None:
    """Ensure that passwordless ssh to `host` works. Raises HashellError.

    Set `terminal` if the user can be asked for a password. A denied login is then fixed by running ssh-copy-id.
    """
    reached = _try_login(host)
    if reached.returncode != _UNREACHED:
        return
    is_denied = b"ermission denied" in reached.stderr
    if is_denied and terminal:
        ensure_local_key(progress)
        with needing_ssh(host.name):
            copied = subprocess.run(["ssh-copy-id", *_ACCEPT_NEW, "--", host.login])
        if copied.returncode == 0:
            mark_changed(progress)
            return
    raise failed(
        f"{host.name} cannot be reached: {last_line(reached.stderr, 'no answer')}",
        f"check that this works without a password: ssh {host.login} true"
        + (f"; {_login_hint(host.login)}" if is_denied else ""),
        reason="host-unreachable",
    )


def _login_hint(name: str) -> str:
    """Return a hint on setting up key-based login, mentioning ssh-keygen if the user has no key."""
    key = "" if any(Path("~/.ssh").expanduser().glob("id_*.pub")) else "create a key with ssh-keygen and "
    return f"{key}authorize your key with ssh-copy-id {name}"


def need_exchange(contact: Host, others: Sequence[Host]) -> bool:
    """Return whether ssh keys must be exchanged because passwordless login does not work yet.

    Login is tested from the local host to each host in `others`. The reverse direction is tested from only one host,
    `contact`.
    """
    if _run_through(contact, local_hostname(), "true").returncode:
        return True
    return any(_try_login(replace(host, user="")).returncode == _UNREACHED for host in others)


def _try_login(host: Host) -> subprocess.CompletedProcess[bytes]:
    words = ["ssh", *_CONNECT, *_ACCEPT_NEW, "--", host.login, "true"]
    with needing_ssh(host.name):
        return subprocess.run(words, capture_output=True, stdin=subprocess.DEVNULL)


def exchange(
    progress: ProgressCallback, names: Sequence[str], through: Host, logins: Sequence[Host] = (), *, own: str = ""
) -> None:
    """Exchange root's public ssh keys and the host keys between all hosts in `names`. Raises HashellError.

    `through` is used as a jump host for hosts that are not yet directly reachable. `logins` lists the hosts that were
    specified as USER@HOST. They are accessed as that user, because root may not be able to log in yet. `own` is the
    local host's entry in `names`, if that is not its short host name.
    """
    own = own or local_hostname()
    settings, users = through.settings, {host.name: host.user for host in (through, *logins)}
    hosts = [Host(name, settings, local=name == own, user=users.get(name, "")) for name in names]
    keys: list[str] = []
    known: list[str] = []
    for host in hosts:
        theirs, machine = _sync_keys(progress, host, [], [], through)
        keys += theirs
        known += _known_hosts_lines(host.name, machine)
    for host in hosts:
        _sync_keys(progress, host, keys, known, through)
    # Only incoming ssh is still untested; this host may not run an ssh server.
    back = _run_through(through, own, "true")
    if back.returncode:
        warn(
            progress,
            f"root cannot ssh from {through.name} to {own}: {last_line(back.stderr, 'no answer')}",
            f"check that this works there without a password: ssh {own} true",
        )
    else:
        note(progress, f"passwordless root ssh works between {', '.join(names)}")


def _run_through(
    contact: Host, name: str, command: str, data: bytes | None = None
) -> subprocess.CompletedProcess[bytes]:
    """Run a command on a host through an intermediate ssh host.

    The exit code is 1 if the command fails or the target host is unreachable.
    """
    return contact.run(f"{shlex.join(['ssh', *_CONNECT, *_ACCEPT_NEW, '--', name, command])} || exit 1", data)


def _known_hosts_lines(name: str, keys: list[str]) -> list[str]:
    """Format a host's public keys as known_hosts lines."""
    return [f"{name} {' '.join(key.split()[:2])}" for key in keys]


def _sync_keys(
    progress: ProgressCallback, host: Host, keys: list[str], known: list[str], through: Host | None = None
) -> tuple[list[str], list[str]]:
    """Add authorized keys and known hosts on `host`; return root's public keys and the host keys.

    Raises HashellError.
    """
    data = "".join(f"{line}\n" for line in [*keys, _MARK, *known]).encode()
    try:
        result = host.run(_SYNC_KEYS, data)
    except HashellError:
        if through is None or through.listed_name == host.name:
            raise
        result = _run_through(through, host.name, _SYNC_KEYS, data)
        if result.returncode:
            raise failed(
                f"{host.name} cannot be reached directly or via {through.name}: "
                f"{last_line(result.stderr, 'no answer')}",
                f"if it is off, start it, or take it out of the cluster (on {through.name}: hashell cluster remove -F "
                f"{host.name}); if it is on, check that this works without a password: ssh {host.name} true",
                reason="host-unreachable",
            ) from None
    if result.returncode:
        raise failed(
            f"{host.name}: cannot set up ssh keys: {last_line(result.stderr)}",
            f"set them up manually: ssh-keygen, then ssh-copy-id {host.name}",
            reason="program-failed",
        )
    if b"key-added" in result.stderr:
        mark_changed(progress)
    lines = result.stdout.decode("utf-8", "replace").splitlines()
    cut = lines.index(_MARK)
    return lines[:cut], lines[cut + 1 :]
