"""Decides as which user, and with which keys, SSH logs in to other hosts.

The users are stored in a file that only root can write, and not in the CIB, which the group haclient can change.
"""

from __future__ import annotations

import os
import pwd
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.user_identity import read_inherited
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import HashellError
from hashell.model.text.decoding import decode_text
from hashell.settings import TOKEN_FILE
from hashell.system.limited_reads import read_file

USERS_FILE = TOKEN_FILE.with_name("ssh-users")
_ENTRY = re.compile(r"(\w[\w.-]*)(?:@(\w[\w.:-]*))?", re.ASCII)
_KEY_FILES = ("id_ed25519", "id_ecdsa", "id_rsa", "id_ed25519_sk", "id_ecdsa_sk")
_RESET = "delete the file, and run: hashell cluster ssh-user USER"
# Gives a command the directory and programs of a root login. Enterprise Linux omits /usr/local from sudo's PATH.
_AS_ROOT = "cd; PATH=$PATH:/usr/local/sbin:/usr/local/bin; "
_OUTPUT_MARK = "hashell-output-begins"
# The bytes that fish or csh interpret even between single quotes, or that depend on the locale.
_UNSAFE_BYTE = re.compile(rb"['\\!]|[^ -~]")
_DECODED = '"$(printf %b "$1")"'
_RUN_WITH_SUDO = f"exec sudo -n -H sh -c {_DECODED}"
# Commands from users may rely on bash if that is the login shell. It has already read its startup files.
_RUN_DIRECTLY = f'case $SHELL in */bash) exec "$SHELL" --norc -c {_DECODED};; esac; exec sh -c {_DECODED}'


@dataclass(frozen=True)
class SshUsers:
    """The users as which root logs in to other hosts. An empty name leaves the choice to ssh."""

    default: str = ""
    by_host: Mapping[str, str] = field(default_factory=dict)

    def __bool__(self) -> bool:
        return bool(self.default or self.by_host)

    def find(self, host: str) -> str:
        """Return the user for a host."""
        return self.by_host.get(host, self.default)

    def list_entries(self) -> list[str]:
        """Return the words USER and USER@HOST that define these users."""
        exceptions = [f"{user}@{host}" for host, user in self.by_host.items()]
        return [self.default, *exceptions] if self.default else exceptions

    def encode(self) -> bytes:
        """Return the contents of the file."""
        return "".join(f"{entry}\n" for entry in self.list_entries()).encode()


def parse_users(words: Iterable[str], place: str, hint: str = _RESET) -> SshUsers:
    """Parse the words USER and USER@HOST. Raises HashellError, which names `place`."""
    users: dict[str, str] = {}
    for word in words:
        entry = _ENTRY.fullmatch(word)
        if entry is None:
            raise failed(f"{place}: {word[:60]!r} is neither USER nor USER@HOST", hint, reason="invalid-value")
        user, host = entry.groups("")
        if users.setdefault(host, user) != user:
            raise failed(f"{place}: {users[host]} and {user} are named for the same host", hint, reason="invalid-value")
    default = users.pop("", "")
    return SshUsers(default, users)


def decode_users(data: bytes, place: str) -> SshUsers:
    """Parse the contents of the file. Raises HashellError, which names `place`."""
    return parse_users(re.sub("#.*", "", decode_text(data)).split(), place)


def read_users() -> SshUsers:
    """Return the stored users, or none unless the caller is root. Raises HashellError."""
    if os.geteuid():
        return SshUsers()
    try:
        for path in (USERS_FILE, USERS_FILE.parent):
            status = path.stat()
            if status.st_uid or status.st_mode & 0o022:
                raise failed(
                    f"cannot trust {USERS_FILE}: users other than root can change it",
                    f"check its contents, and run: chown root {path}; chmod go-w {path}",
                    reason="permission-denied",
                )
        return decode_users(read_file(USERS_FILE), str(USERS_FILE))
    except FileNotFoundError:
        return SshUsers()
    except OSError as error:
        raise failed(f"{USERS_FILE}: {error.strerror}", _RESET, reason="cannot-read") from None


def find_sudo_caller() -> str:
    """Return the user who became root through sudo to run this process, or ""."""
    user = os.environ.get("SUDO_USER", "")
    return "" if os.geteuid() or user == "root" else user


def find_account(user: str) -> pwd.struct_passwd | None:
    """Return the local account of that name, if there is one."""
    try:
        return pwd.getpwnam(user)
    except KeyError:
        return None


@dataclass(frozen=True)
class Login:
    """A login to a host. A user other than root runs commands through sudo."""

    host: str
    user: str = ""

    @property
    def destination(self) -> str:
        """HOST or USER@HOST."""
        return f"{self.user}@{self.host}" if self.user else self.host

    @property
    def needs_sudo(self) -> bool:
        return self.user not in ("", "root")

    def wrap(self, command: str) -> str:
        """Return the line for ssh with which this user runs a POSIX shell command as root."""
        return encode_command(_AS_ROOT + command, with_sudo=True) if self.needs_sudo else encode_command(command)

    def build_argv(self, command: str, options: Sequence[str]) -> list[str]:
        """Return the ssh command line that runs a shell command without any prompt. Raises HashellError."""
        credentials = _list_credentials(self.user) if self.needs_sudo and not os.geteuid() else []
        return ["ssh", "-o", "BatchMode=yes", *options, *credentials, "--", self.destination, self.wrap(command)]

    def format_command(self, command: str = "true") -> str:
        """Return what a person types to run a simple command on the host."""
        sudo = "sudo -n " if self.needs_sudo else ""
        return f"ssh {self.destination} {sudo}{command}"

    def suggest_remedy(self, error: str) -> str:
        """Return the remedy for the error output of a failed ssh or sudo."""
        check = f"check that this works without a password: {self.format_command()}"
        if "IDENTIFICATION HAS CHANGED" in error:
            files = f"as root and as {self.user}" if self.needs_sudo else "here"
            return f"its host key has changed; if you expect that, run `ssh-keygen -R {self.host}` {files}, and {check}"
        if "Could not resolve hostname" in error:
            return f"check the spelling of {self.host}, or add it to DNS or /etc/hosts"
        if "Host key verification failed" in error:
            return f"verify and accept its host key: {self.format_command()}"
        if "Permission denied (" in error or error.strip().endswith("Permission denied"):
            other = "" if self.needs_sudo else "; if root may not log in: hashell cluster ssh-user USER"
            return f"authorize a key from ssh-keygen with `ssh-copy-id {self.destination}`{other}"
        if "Connection closed by" in error or "Connection reset by" in error:
            return f"wait a minute, because sshd may block a client after failed logins, then {check}"
        if self.needs_sudo and "sudo" in error:
            return self.suggest_sudo_rule(error)
        return check

    def suggest_sudo_rule(self, error: str) -> str:
        """Return the remedy for a refusal by sudo."""
        rule = f"Defaults:{self.user} !requiretty" if "have a tty" in error else f"{self.user} ALL=(root) NOPASSWD: ALL"
        return f"on {self.host}, add this sudo rule with visudo: {rule}"


def encode_command(command: str, *, with_sudo: bool = False) -> str:
    """Return a line that runs a POSIX shell command unchanged, whichever login shell reads it.

    The command is decoded before sudo runs, so that sudo's log shows it as it was given.
    """
    encoded = _UNSAFE_BYTE.sub(lambda byte: b"\\0%03o" % ord(byte[0]), os.fsencode(command))
    return f"exec sh -c '{_RUN_WITH_SUDO if with_sudo else _RUN_DIRECTLY}' sh '{encoded.decode()}'"


def mark_output(command: str) -> str:
    """Return a shell command whose output `extract_output` can tell from what the login prints before it."""
    return f"echo {_OUTPUT_MARK}; {command}"


def extract_output(output: bytes) -> bytes | None:
    """Return the output of a marked command, without that of files such as .bashrc, or None if it did not run."""
    _, mark, own = output.partition(f"{_OUTPUT_MARK}\n".encode())
    return own if mark else None


def choose_login(host: str, user: str = "") -> Login:
    """Return the login to a host as the given user, or else as the stored one. Raises HashellError.

    A `host` of the form USER@HOST is passed to ssh as it is, and gets no sudo.
    """
    if user or "@" in host:
        return Login(host, user)
    return Login(host, read_users().find(host))


def choose_hint_login(host: str) -> Login:
    """Return the login to name in a hint, even if the stored users are unreadable."""
    try:
        return choose_login(host)
    except HashellError:
        return Login(host)


def _list_credentials(user: str) -> list[str]:
    """Return the ssh options that add an administrator's keys, agent and known hosts to those of root.

    That account's ssh configuration is not read, because it can name commands, which would run as root.
    """
    caller = find_sudo_caller()
    account = find_account(user) or find_account(caller)
    if account is None:
        return []
    own, other = Path(pwd.getpwuid(0).pw_dir, ".ssh"), Path(account.pw_dir, ".ssh")
    keys = [directory / name for directory in (own, other) for name in _KEY_FILES]
    options = [f"IdentityFile={_quote(key)}" for key in keys if os.path.isfile(key)]
    # The namesake of a single host's user need not be an administrator here, and so cannot vouch for host keys.
    if account.pw_name in (caller, read_users().default):
        options.append(f"UserKnownHostsFile={_quote(own / 'known_hosts')} {_quote(other / 'known_hosts')}")
    if account.pw_name == caller and (agent := _find_agent(account.pw_uid)):
        options.append(f"IdentityAgent={_quote(agent)}")
    return [word for option in options for word in ("-o", option)]


def _find_agent(uid: int) -> Path | None:
    """Return the socket of the calling user's own ssh-agent, if sudo has removed it from the environment."""
    if os.environ.get("SSH_AUTH_SOCK"):
        return None
    path = Path(read_inherited("SSH_AUTH_SOCK"))
    with suppress(OSError):
        if path.is_socket() and path.stat().st_uid == uid:
            return path
    return None


def _quote(path: Path) -> str:
    """Quote a path for the value of an ssh option."""
    escaped = str(path).replace("\\", "\\\\").replace('"', '\\"').replace("%", "%%")
    return f'"{escaped}"'
