"""ssh between nodes: keys with which root of each machine gets into the others without a password.

Nothing that is there is replaced: a machine without a key gets one, and keys are added to those that are let in.
"""

from __future__ import annotations

import os
import shlex
import subprocess
from collections.abc import Sequence
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.hosts import Host, last_line, this_host, this_machine
from hashell.deploy.events import Tell, mark_changed, note, warn
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError

#: A machine that is met for the first time is believed; one whose key has changed is not.
_FIRST = ("-o", "StrictHostKeyChecking=accept-new")
_CONNECT = ("-o", "BatchMode=yes", "-o", "ConnectTimeout=10")
_UNREACHED = 255
_MARK = "known"
#: Adds keys that are let in, up to a line `known`, and known hosts after it; prints the machine's own in the same way.
_MEET = """\
set -e
umask 077
home=$(getent passwd "$(id -u)" | cut -d: -f6)/.ssh
mkdir -p "$home"
if ! ls "$home"/id_*.pub >/dev/null 2>&1; then
    [ -e "$home/id_ed25519" ] || ssh-keygen -q -t ed25519 -N '' -f "$home/id_ed25519" </dev/null
    # A key that was brought here may lack its public half.
    public=$(ssh-keygen -y -P '' -f "$home/id_ed25519" </dev/null)
    printf '%s\\n' "$public" >"$home/id_ed25519.pub"
fi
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


def own_keys(tell: Tell, *, agent: bool = True) -> None:
    """Give root here a key where it has none, and let it in here. Raises HashellError.

    agent: keys that an ssh-agent holds are let in as well.
    """
    held = []
    if agent and os.environ.get("SSH_AUTH_SOCK"):
        listed = subprocess.run(["ssh-add", "-L"], capture_output=True, text=True)
        held = listed.stdout.splitlines() if listed.returncode == 0 else []
    here = this_host()
    keys, known = _meet(tell, here, held, [])
    _meet(tell, here, keys, _named(here.name, known))
    agents = ", as with those of the agent" * bool(held)
    note(tell, f"{here.name}: root has a key, and is let in with it{agents}")


def ensure_login(tell: Tell, host: Host, *, terminal: bool) -> None:
    """Have ssh to a machine work without a password. Raises HashellError.

    terminal: ssh may ask somebody for the password once.
    """
    reached = _try(host)
    if reached.returncode != _UNREACHED:
        return
    if b"ermission denied" in reached.stderr and terminal:
        own_keys(tell)
        if subprocess.run(["ssh-copy-id", *_FIRST, "--", host.login]).returncode == 0:
            mark_changed(tell)
            return
    raise failed(
        f"{host.name} cannot be reached: {last_line(reached.stderr, 'no answer')}",
        f"check that this works without a password: ssh {host.login} true; {_way_in(host.login)}",
        reason="host-unreachable",
    )


def _way_in(name: str) -> str:
    """A fresh machine has no key that could be copied."""
    key = "" if any(Path("~/.ssh").expanduser().glob("id_*.pub")) else "ssh-keygen makes a key, and "
    return f"{key}ssh-copy-id {name} lets it in"


def need_exchange(contact: Host, others: Sequence[Host]) -> bool:
    """Whether ssh does not work yet from here to one of the others, or from `contact` to here."""
    if _run_through(contact, this_machine(), "true").returncode:
        return True
    return any(_try(replace(host, user="")).returncode == _UNREACHED for host in others)


def _try(host: Host) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run(
        ["ssh", *_CONNECT, *_FIRST, "--", host.login, "true"], capture_output=True, stdin=subprocess.DEVNULL
    )


def exchange(tell: Tell, names: Sequence[str], through: Host, logins: Sequence[Host] = ()) -> None:
    """Let root of each machine into all of them, and make them known to each other.

    through: a machine that reaches those which this one does not reach yet. Raises HashellError.
    logins: hosts that were named with a user, who is needed until root can log in.
    """
    settings, users = through.settings, {host.name: host.user for host in (through, *logins)}
    hosts = [Host(name, settings, local=name == this_machine(), user=users.get(name, "")) for name in names]
    keys: list[str] = []
    known: list[str] = []
    for host in hosts:
        theirs, machine = _meet(tell, host, [], [], through)
        keys += theirs
        known += _named(host.name, machine)
    for host in hosts:
        _meet(tell, host, keys, known, through)
    # The others were reached just now. Nobody has come to this machine yet, which may have no server for ssh.
    back = _run_through(through, this_machine(), "true")
    if back.returncode:
        warn(
            tell,
            f"root of {through.name} does not get into {this_machine()}: {last_line(back.stderr, 'no answer')}",
            f"check that this works there without a password: ssh {this_machine()} true",
        )
    else:
        note(tell, f"root of {', '.join(names)} gets from each to each without a password")


def _run_through(
    contact: Host, name: str, command: str, data: bytes | None = None
) -> subprocess.CompletedProcess[bytes]:
    """A command on a machine that another one reaches; 1 where that one does not reach it either."""
    return contact.run(f"{shlex.join(['ssh', *_CONNECT, *_FIRST, '--', name, command])} || exit 1", data)


def _named(name: str, keys: list[str]) -> list[str]:
    """Lines of known_hosts."""
    return [f"{name} {' '.join(key.split()[:2])}" for key in keys]


def _meet(
    tell: Tell, host: Host, keys: list[str], known: list[str], through: Host | None = None
) -> tuple[list[str], list[str]]:
    """The root's keys of a machine and its own, after it has learnt those that are given. Raises HashellError."""
    data = "".join(f"{line}\n" for line in [*keys, _MARK, *known]).encode()
    try:
        result = host.run(_MEET, data)
    except HashellError:
        if through is None or through.name == host.name:
            raise
        result = _run_through(through, host.name, _MEET, data)
        if result.returncode:
            raise failed(
                f"{host.name} cannot be reached, nor from {through.name}: {last_line(result.stderr, 'no answer')}",
                f"if it is off, start it, or take it out of the cluster (on {through.name}: hashell cluster remove -F "
                f"{host.name}); if it is on, check that this works without a password: ssh {host.name} true",
                reason="host-unreachable",
            ) from None
    if result.returncode:
        raise failed(
            f"{host.name}: no keys for ssh: {last_line(result.stderr)}",
            f"make them by hand: ssh-keygen, and ssh-copy-id {host.name}",
            reason="program-failed",
        )
    if b"key-added" in result.stderr:
        mark_changed(tell)
    lines = result.stdout.decode("utf-8", "replace").splitlines()
    cut = lines.index(_MARK)
    return lines[:cut], lines[cut + 1 :]
