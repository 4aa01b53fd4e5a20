"""The secret files of one node, in the format of Pacemaker's cibsecret.

The node needs a POSIX shell and coreutils, but no hashell. Values travel only on the standard input and output of that
shell, because every user can read a command line.
"""

from __future__ import annotations

import base64
import shlex
from collections.abc import Collection, Mapping

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.lightclass import dataclass, field
from hashell.model.cib.secret_references import SIGN_SUFFIX, Secret
from hashell.ra.secrets import decode_secret, encode_secret, secrets_folder

#: Separates the answers from whatever a login script prints.
_TAG = "hashell-file:"
# `test -e` cannot distinguish a missing file from a directory that the user may not search.
_READ = f"""
get() {{
    if out=$(LC_ALL=C base64 -w0 -- "$base/$1" 2>&1); then echo "{_TAG}$out"; return; fi
    case $out in *"No such file"*) echo "{_TAG}-" ;; *) echo "$out" >&2; exit 1 ;; esac
}}
echo
"""
# Files are staged and measured first, so that a full disk or a lost connection leaves the old ones intact.
_WRITE = """
set -e
umask 022; mkdir -p -- "$state"
umask 077; mkdir -p -- "$base"
stage=$(mktemp -d -- "$base/.new-XXXXXX")
trap 'rm -rf -- "$stage"' EXIT
trap 'exit 1' HUP INT PIPE TERM
receive() { dd bs=1 count="$2" of="$stage/$1" conv=fsync status=none; test "$(wc -c <"$stage/$1")" -eq "$2"; }
publish() { mkdir -p -- "$base/$1"; mv -f -- "$stage"/* "$base/$1/"; sync -- "$base/$1"; }
remove() { rm -f -- "$base/$1/$2"; rmdir -- "$base/$1" 2>/dev/null || :; }
"""


@dataclass(frozen=True)
class Copy:
    """The value file and the checksum file of one secret on one node; None for a file that does not exist."""

    data: bytes | None = field(default=None, repr=False)
    sign: bytes | None = field(default=None, repr=False)

    @classmethod
    def from_value(cls, value: str) -> Copy:
        return cls(*encode_secret(value))

    @property
    def value(self) -> str | None:
        """The value that an agent would get, or None if the files are missing or damaged."""
        return None if self.data is None or self.sign is None else decode_secret(self.data, self.sign)


def read_copies(host: Host, secrets: Collection[Secret]) -> dict[Secret, Copy]:
    """Read each secret parameter's value file and checksum file from a node. Raises HashellError."""
    paths = [f"{secret.resource}/{secret.parameter}{suffix}" for secret in secrets for suffix in ("", SIGN_SUFFIX)]
    output = _run_script(host, "read", [_READ, *(shlex.join(["get", path]) for path in paths)])
    answers = [line.removeprefix(_TAG) for line in output.splitlines() if line.startswith(_TAG)]
    if len(answers) != len(paths):
        raise failed(
            f"cannot read secrets on {host.name}: the command that reads the secret files returned incomplete output",
            f"check the login: {host.login.format_command()}",
            reason="secret-inaccessible",
        )
    files = [None if answer == "-" else base64.b64decode(answer) for answer in answers]
    return dict(zip(secrets, map(Copy, files[::2], files[1::2]), strict=True))


def write_copies(host: Host, copies: Mapping[Secret, Copy]) -> None:
    """Write or delete the given secret files on a node, and sync them to disk. Raises HashellError."""
    script, payload = [_WRITE], b""
    for secret, copy in copies.items():
        for name, data in ((secret.parameter, copy.data), (secret.parameter + SIGN_SUFFIX, copy.sign)):
            command = ["remove", secret.resource, name] if data is None else ["receive", name, str(len(data))]
            script.append(shlex.join(command))
            payload += data or b""
        if copy != Copy():
            script.append(shlex.join(["publish", secret.resource]))
    _run_script(host, "write", [*script, 'sync -- "$base" "$base/.." "$state"'], payload)


def _run_script(host: Host, verb: str, lines: list[str], payload: bytes = b"") -> str:
    state = host.settings.state_dir
    places = f"state={shlex.quote(str(state))} base={shlex.quote(str(secrets_folder(state)))}"
    result = host.run("\n".join([f": {verb} secrets", places, *lines]), payload)
    if result.returncode:
        raise failed(
            f"cannot {verb} secrets on {host.name}: {last_line(result.stderr).rpartition(': ')[2]}",
            f"run as root, and check {secrets_folder(state)} there",
            reason="secret-inaccessible",
        )
    return result.stdout.decode(errors="replace")
