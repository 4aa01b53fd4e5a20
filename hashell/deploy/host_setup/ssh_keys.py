"""Passwordless ssh between nodes: root's keys are authorized for root, or for the stored SSH user.

Nothing is overwritten: a key is generated only where none exists, and authorized_keys is only appended to.
"""

from __future__ import annotations

import os
import shlex
import subprocess
from collections.abc import Callable, Sequence

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line, local_hostname, map_hosts, needing_ssh, this_host
from hashell.client.ssh import (
    USERS_FILE,
    Login,
    SshUsers,
    decode_users,
    encode_command,
    extract_output,
    find_account,
    find_sudo_caller,
    mark_output,
    parse_users,
    read_users,
)
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note, warn
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError

# Trust a host key on first use, but reject a changed one.
_ACCEPT_NEW = ("-o", "StrictHostKeyChecking=accept-new")
_CONNECT = ("-o", "ConnectTimeout=10", *_ACCEPT_NEW)
_UNREACHED = 255
_MARK = "known"
_FORBIDS_ROOT = "PATH=$PATH:/usr/sbin; sshd -T 2>/dev/null | grep -qiE '^permitrootlogin (no|forced-commands-only)$'"
_PREPARE = """\
set -e
umask 077
home=$(getent passwd "$(id -u)" | cut -d: -f6)/.ssh
mkdir -p "$home"
"""
# Reads authorized keys, a line `known`, then known hosts, and adds them.
_APPEND = """\
file=$home/authorized_keys
while IFS= read -r line; do
    if [ "$line" = known ]; then file=$home/known_hosts; continue; fi
    grep -qxF -e "$line" "$file" 2>/dev/null && continue
    [ -z "$(tail -c 1 "$file" 2>/dev/null)" ] || echo >>"$file"
    printf '%s\\n' "$line" >>"$file"
    echo key-added >&2
done
"""
# Also prints the host's own keys in that format.
_SYNC_KEYS = f"""{_PREPARE}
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
{_APPEND}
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
    keys, known = _sync_keys(progress, here, [], [])
    _authorize(progress, here, read_users().find(here.name), [*held, *keys], _known_hosts_lines(here.name, known))
    agents = ", as are the keys in ssh-agent" * bool(held)
    note(progress, f"{here.name}: root's ssh key is authorized for logins to this host{agents}")


def ensure_login(progress: ProgressCallback, host: Host, *, terminal: bool) -> None:
    """Ensure that passwordless ssh to `host` works. Raises HashellError.

    Set `terminal` if the user can be asked for a password. A denied login is then fixed by authorizing a key.
    """
    _repair_login(progress, host, _try_login(host), terminal=terminal)


def _repair_login(
    progress: ProgressCallback, host: Host, reached: subprocess.CompletedProcess[bytes], *, terminal: bool
) -> None:
    if reached.returncode != _UNREACHED:
        return
    if _is_denied(reached) and terminal:
        if not host.login.needs_sudo:
            ensure_local_key(progress)
        if _authorize_by_password(progress, host):
            return
    raise host.explain_unreachable(reached.stderr)


def reach(
    progress: ProgressCallback, host: Host, *, terminal: bool, trusts: Callable[[str, str], bool] | None = None
) -> Host:
    """Return a future peer with a login that works. Raises HashellError.

    If no user is named or stored and the host refuses root's keys, the user who called sudo is tried: first with
    keys, and then with a password. Root's password is the last resort. `trusts` decides on changed host keys.
    """
    caller = replace(host, user=find_sudo_caller())
    reached = _try_login(host)  # only once, because sshd blocks a client after a few failures
    if trusts and b"IDENTIFICATION HAS CHANGED" in reached.stderr and _renew_host_keys(host.name, trusts):
        reached = _try_login(host)
    if caller.user and not host.login.user and _is_denied(reached):
        as_caller = _try_login(caller)
        if as_caller.returncode != _UNREACHED or (terminal and _authorize_by_password(progress, caller)):
            return caller
        if not terminal:
            raise caller.explain_unreachable(as_caller.stderr)
    _repair_login(progress, host, reached, terminal=terminal)
    return host


def _renew_host_keys(name: str, trusts: Callable[[str, str], bool]) -> bool:
    """Replace a host's keys in root's known hosts with those that it presents, if the user trusts these."""
    here, quoted = this_host(), shlex.quote(name)
    keys = here.run(f"ssh-keyscan -- {quoted} | grep -v '^#'").stdout
    listed = here.run("ssh-keygen -lf -", keys).stdout.decode(errors="replace").splitlines()
    fingerprints = ", ".join(f"{words[1]} {words[-1]}" for words in map(str.split, listed))
    if not (fingerprints and trusts(name, fingerprints)):
        return False
    here.run(f"ssh-keygen -R {quoted}; {_PREPARE}{_APPEND}", f"{_MARK}\n".encode() + keys)
    return True


def _authorize_by_password(progress: ProgressCallback, host: Host) -> bool:
    """Let ssh ask for the user's password, authorize root's keys for that user, and return whether that worked.

    ssh-copy-id would first fail further logins, after which sshd blocks the client.
    """
    destination = host.login.destination
    note(progress, f"logging in to {destination} with a password, to authorize this host's ssh key")
    keys, _ = _sync_keys(progress, this_host(), [], [])
    command = encode_command(f"exec 2>&1; {_PREPARE}{_APPEND}")
    with needing_ssh(host.name):
        words = ["ssh", *_CONNECT, "--", destination, command]
        result = subprocess.run(words, input="".join(f"{key}\n" for key in keys).encode(), stdout=subprocess.PIPE)
    if b"key-added" in result.stdout:
        mark_changed(progress)
    return result.returncode == 0


def check_own_sudo(peers: Sequence[Host]) -> None:
    """Raise HashellError if the user as which `peers` will log in to this host cannot become root here."""
    try:
        users = choose_users(peers) if peers else SshUsers()
    except HashellError:
        return  # the caller finds that a peer runs no commands
    _check_sudo(this_host(), users.find(local_hostname()))


def fetch_users(host: Host) -> SshUsers:
    """Return the SSH users that are stored on a host. Raises HashellError."""
    return decode_users(host.read_optional(USERS_FILE) or b"", f"{host.name}: {USERS_FILE}")


def choose_users(peers: Sequence[Host]) -> SshUsers:
    """Return the SSH users for a cluster of this host and `peers`. Raises HashellError.

    Those stored here are kept. Otherwise the peers' present logins become permanent if a host forbids root logins.
    """
    if stored := read_users():
        return stored
    default = next((host.user for host in peers if host.login.needs_sudo), "")
    if not default or all(host.run(_FORBIDS_ROOT).returncode for host in (this_host(), *peers)):
        return SshUsers()
    users = {host.listed_name: host.user or "root" for host in peers}
    if find_account(default) is None:
        users[local_hostname()] = find_sudo_caller() or "root"
    exceptions = [f"{user}@{name}" for name, user in users.items() if user != default]
    return parse_users([default, *exceptions], "cannot store the SSH user", "name another user: USER@HOST")


def describe_exchange(names: str, users: SshUsers) -> str:
    """Return the line of a plan for `exchange`."""
    logins = f", for logins as {' '.join(users.list_entries())}" if users else ""
    return f"exchange root's ssh keys between {names}{logins}"


def need_exchange(contact: Host, others: Sequence[Host], users: SshUsers) -> bool:
    """Return whether ssh keys must be exchanged because passwordless login may not work yet.

    Login is tested from the local host to each host in `others`. The reverse direction is tested from only one host,
    `contact`. With `users`, a test proves nothing, because the login may depend on an agent that cron lacks.
    """
    if users or _run_through(contact, Login(local_hostname()), "true").returncode:
        return True
    return any(_try_login(replace(host, user="")).returncode == _UNREACHED for host in others)


def _try_login(host: Host) -> subprocess.CompletedProcess[bytes]:
    with needing_ssh(host.name):
        return subprocess.run(host.login.build_argv("true", _CONNECT), capture_output=True, stdin=subprocess.DEVNULL)


def _is_denied(login: subprocess.CompletedProcess[bytes]) -> bool:
    return login.returncode == _UNREACHED and b"ermission denied" in login.stderr


def change_users(progress: ProgressCallback, hosts: Sequence[Host], users: SshUsers, *, terminal: bool) -> None:
    """Set up the logins of `users` between all hosts, and store them there. Raises HashellError.

    A host is reached by its present login, or else by the new one.
    """
    peers = []
    for host in (host for host in hosts if not host.local):
        peer = replace(host, user=host.login.user)
        if _try_login(peer).returncode:
            peer = replace(host, user=users.find(host.listed_name) or "root")
            ensure_login(progress, peer, terminal=terminal)
        peer.run("true")
        peers.append(peer)
    own = next((host for host in hosts if host.local), this_host())
    if peers:
        names = [host.listed_name for host in (own, *peers)]
        exchange(progress, names, peers[0], peers, own=own.listed_name, users=users)
    else:
        _check_sudo(own, users.find(own.listed_name))
        _store_users(progress, [own], users)


def exchange(
    progress: ProgressCallback,
    names: Sequence[str],
    through: Host,
    logins: Sequence[Host] = (),
    *,
    own: str = "",
    users: SshUsers,
) -> None:
    """Exchange root's public ssh keys and the host keys between all hosts in `names`. Raises HashellError.

    The keys are authorized for `users`, which are then stored on all hosts, or else for root.

    `through` is used as a jump host for hosts that are not yet directly reachable. It and the hosts in `logins` are
    accessed by their present logins, because the final ones may not work yet. `own` is the local host's entry in
    `names`, if that is not its short host name.
    """
    own = own or local_hostname()
    present = {host.listed_name: host.user for host in (through, *logins)}
    hosts = [
        Host(name, through.settings, local=name == own, user=present.get(name, users.find(name))) for name in names
    ]
    keys: list[str] = []
    known: list[str] = []
    for host in hosts:
        _check_sudo(host, users.find(host.name), through)
        theirs, machine = _sync_keys(progress, host, [], [], through)
        keys += theirs
        known += _known_hosts_lines(host.name, machine)
    for host in hosts:
        _authorize(progress, host, users.find(host.name), keys, known, through)
    if users:
        _store_users(progress, hosts, users)
    # Only incoming ssh is still untested; this host may not run an ssh server.
    login = Login(own, users.find(own))
    back = _run_through(through, login, "true")
    if back.returncode:
        warn(
            progress,
            f"root cannot ssh from {through.name} to {login.destination}: {last_line(back.stderr, 'no answer')}",
            f"as root on {through.name}: {login.suggest_remedy(back.stderr.decode(errors='replace'))}",
        )
    else:
        tested = sorted({users.find(name) or "root" for name in names})
        kind = f"ssh as {' and '.join(tested)}" if users else "root ssh"
        note(progress, f"passwordless {kind} works between {', '.join(names)}")


def _check_sudo(host: Host, user: str, through: Host | None = None) -> None:
    """Raise HashellError unless a user exists on a host, and can become root there without a password."""
    login = Login(host.name, user)
    if not login.needs_sudo:
        return
    name = shlex.quote(user)
    # -k ignores a password that the user has entered recently.
    result = _run_on(host, f"id {name} && runuser -u {name} -- sudo -k -n sh -c true", b"", through)
    if result.returncode:
        error = last_line(result.stderr)
        raise failed(
            f"{user} cannot run commands as root on {host.name}: {error}",
            login.suggest_sudo_rule(error) if b"uid=" in result.stdout else "create that user there, or name another",
            reason="permission-denied",
        )


def _store_users(progress: ProgressCallback, hosts: Sequence[Host], users: SshUsers) -> None:
    """Write the users on all hosts, unless one of their logins fails. Raises HashellError."""
    final = [replace(host, user=users.find(host.listed_name) or "root") for host in hosts]
    map_hosts(final, lambda host: host.run("true"))
    if any(map_hosts(final, lambda host: host.update(USERS_FILE, users.encode(), owner="0:0"))):
        mark_changed(progress)


def _authorize(
    progress: ProgressCallback, host: Host, user: str, keys: list[str], known: list[str], through: Host | None = None
) -> None:
    """Authorize keys for a user of a host, and add to root's known hosts there. Raises HashellError."""
    if not Login(host.name, user).needs_sudo:
        _sync_keys(progress, host, keys, known, through)
        return
    _sync_keys(progress, host, [], known, through)
    # Root would follow the user's symbolic links, and may have no access to a home directory on NFS.
    command = shlex.join(["runuser", "-u", user, "--", "sh", "-c", _PREPARE + _APPEND])
    result = _run_on(host, command, "".join(f"{key}\n" for key in keys).encode(), through)
    if result.returncode:
        warn(
            progress,
            f"{host.name}: cannot authorize root's keys for {user}: {last_line(result.stderr)}",
            f"authorize /root/.ssh/id_*.pub of all nodes yourself, or logins will depend on the keys of {user}",
        )
    elif b"key-added" in result.stderr:
        mark_changed(progress)


def _run_through(
    contact: Host, login: Login, command: str, data: bytes | None = None
) -> subprocess.CompletedProcess[bytes]:
    """Run a command on a host through an intermediate ssh host, with the keys of root there.

    The exit code is 1 if the command fails or the target host is unreachable.
    """
    words = ["ssh", "-o", "BatchMode=yes", *_CONNECT, "--", login.destination, login.wrap(mark_output(command))]
    result = contact.run(f"{shlex.join(words)} || exit 1", data)
    result.stdout = extract_output(result.stdout) or b""
    return result


def _run_on(host: Host, command: str, data: bytes, through: Host | None) -> subprocess.CompletedProcess[bytes]:
    """Run a command on a host, directly or else through another. Raises HashellError if both ways fail."""
    command = f"PATH=$PATH:/usr/sbin; {command}"
    try:
        return host.run(command, data)
    except HashellError as error:
        is_sudo_refused = error.diagnostics[0].stable_reason() == "permission-denied"
        if through is None or through.listed_name == host.name or is_sudo_refused:
            raise
    result = _run_through(through, host.login, command, data)
    if result.returncode:
        raise failed(
            f"{host.name} cannot be reached directly or via {through.name}: {last_line(result.stderr, 'no answer')}",
            f"if it is off, start it, or take it out of the cluster (on {through.name}: hashell cluster remove -F "
            f"{host.name}); if it is on, check that this works without a password: {host.login.format_command()}",
            reason="host-unreachable",
        )
    return result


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
    result = _run_on(host, _SYNC_KEYS, data, through)
    if result.returncode:
        raise failed(
            f"{host.name}: cannot set up ssh keys: {last_line(result.stderr)}",
            f"set them up manually: ssh-keygen, then ssh-copy-id {host.login.destination}",
            reason="program-failed",
        )
    if b"key-added" in result.stderr:
        mark_changed(progress)
    lines = result.stdout.decode("utf-8", "replace").splitlines()
    cut = lines.index(_MARK)
    return lines[:cut], lines[cut + 1 :]
