"""Runs commands and transfers files on the cluster's hosts, over SSH or locally for embedded nodes."""

from __future__ import annotations

import os
import shlex
import socket
import subprocess
import textwrap
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import TypeVar

from hashell.client.diagnostics import NO_CLUSTER_HINT, UnreadableFile, failed
from hashell.client.node_names import resolve_node_names
from hashell.client.sources import embedded_nodes, is_running
from hashell.client.ssh import Login, choose_login, extract_output, mark_output
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.text.input_limits import InputTooLarge, format_size
from hashell.settings import TOKEN_FILE, NodeSettings, embedded_dir
from hashell.stack.corosyncconf.line_syntax import decode_conf
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText, check_sections, parse_configured_cluster
from hashell.system.distribution import format_install
from hashell.system.limited_reads import read_text

T = TypeVar("T")
_SECONDS = 60.0
# A host that loses power does not close the connection, so SSH gives up after 30 s without a reply.
_ALIVE = ("-o", "ServerAliveInterval=10", "-o", "ServerAliveCountMax=3")
_SSH_OPTIONS = ("-o", "ConnectTimeout=10", *_ALIVE)
_PUBLIC_DIRECTORIES = (Path("/etc/corosync"), Path("/etc/booth"), TOKEN_FILE.parent)


@contextmanager
def needing_ssh(name: str) -> Iterator[None]:
    """Convert the failure to start an OpenSSH program for the host `name` into a HashellError."""
    try:
        yield
    except FileNotFoundError as error:
        text = f"{name}: there is no {error.filename} on this host"
        raise failed(text, format_install("openssh-client"), reason="not-installed") from None


@dataclass(frozen=True)
class Permissions:
    """The mode of a file or directory, and its owner as USER:GROUP, or "" for the user who creates it."""

    mode: int
    owner: str = ""


@dataclass(frozen=True)
class Host:
    """A host or embedded node. Commands run directly if it is `local`, otherwise over non-interactive SSH."""

    name: str
    settings: NodeSettings
    local: bool = False
    seconds: float = _SECONDS
    user: str = ""  #: overrides the stored SSH user
    address: str = ""  #: set if corosync.conf lists the node by this address instead of its name

    @property
    def listed_name(self) -> str:
        """The word that identifies the node in the node list of corosync.conf."""
        return self.address or self.name

    @property
    def login(self) -> Login:
        """The SSH login to this host. Raises HashellError if the stored users are unreadable."""
        return choose_login(self.listed_name, self.user)

    def _build_argv(self, command: str) -> list[str]:
        if self.local:
            return ["sh", "-c", command]
        return self.login.build_argv(command, _SSH_OPTIONS)

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        """Run a shell command. Raises HashellError if the host is unreachable or the command times out."""
        words = self._build_argv(command if self.local else mark_output(command))
        env = {**os.environ, "HASHELL_TALK_TO": self.name} if self.settings.embedded else None
        try:
            with needing_ssh(self.name):
                result = subprocess.run(words, input=data or b"", capture_output=True, env=env, timeout=self.seconds)
        except subprocess.TimeoutExpired:
            hint = "check with `uptime` whether the host is overloaded" if self.local else "run it on the node itself"
            raise failed(
                f"{self.name}: timed out after {self.seconds:.0f} s: {_shorten_command(command)}",
                hint,
                reason="timed-out",
            ) from None
        if self.local:
            return result
        if result.returncode == 255:
            raise self.explain_unreachable(result.stderr)
        # Callers take a failed command for an answer, such as "no such file", so a refusal by sudo must not pass.
        if result.returncode and result.stderr and self.login.needs_sudo:
            if command == "true":
                raise failed(
                    f"cannot run commands as root on {self.login.destination}: {last_line(result.stderr)}",
                    self.login.suggest_sudo_rule(last_line(result.stderr)),
                    reason="permission-denied",
                )
            self.run("true")
        output = extract_output(result.stdout)
        if output is None and not result.returncode:
            raise failed(
                f"the login to {self.login.destination} runs no commands: {last_line(result.stdout, 'no output')}",
                "check that user's shell, its startup files, and any forced command in sshd_config or authorized_keys",
                reason="host-unreachable",
            )
        result.stdout = output or b""
        return result

    def explain_unreachable(self, errors: bytes) -> HashellError:
        """Return the error for a failed login, with the remedy for ssh's error output."""
        return failed(
            f"{self.name} cannot be reached: {last_line(errors, 'no answer')}",
            self.login.suggest_remedy(errors.decode(errors="replace")),
            reason="host-unreachable",
        )

    def open(self, command: str, *, is_detached: bool = True) -> subprocess.Popen[bytes]:
        """Start a long-running shell command on the host, and return a process with pipes for stdin and stdout.

        The command ends when the caller closes the connection. If it `is_detached`, Ctrl-C does not kill it, so the
        caller can still use it to clean up after an interrupt. Raises HashellError if there is no SSH client.
        """
        with needing_ssh(self.name):
            return subprocess.Popen(
                self._build_argv(command),
                bufsize=0,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                start_new_session=is_detached,
            )

    def read_optional(self, path: Path) -> bytes | None:
        """Return the contents of a file, or None if it cannot be read. Raises HashellError for an unreachable host."""
        result = self.run(f"cat -- {shlex.quote(str(path))}")
        return None if result.returncode else result.stdout

    def read(self, path: Path, limit: int = 0) -> bytes:
        """Return the contents of a file. Raises HashellError, also if it has more than `limit` bytes."""
        result = self.run(f"{f'head -c {limit + 1}' if limit else 'cat'} -- {shlex.quote(str(path))}")
        if 0 < limit < len(result.stdout):
            raise failed(f"{self.name}: {path}: {InputTooLarge(format_size(limit))}", reason="cannot-read")
        if result.returncode:
            reason = result.stderr.decode(errors="replace").strip().rpartition(": ")[2] or "unreadable"
            raise failed(f"{self.name}: {path}: {reason}", reason="cannot-read")
        return result.stdout

    def conf(self) -> str:
        """Return the text of the host's corosync.conf. Raises HashellError."""
        path = self.settings.corosync_conf
        try:
            return check_sections(decode_conf(self.read(path)))
        except InputTooLarge as error:
            raise HashellError(UnreadableFile(path=f"{path} on {self.name}", reason=str(error))) from None

    def can_own(self, owner: str) -> bool:
        """Return whether files on this host can be given to USER:GROUP. Raises HashellError."""
        probe = (
            f'probe=$(mktemp) || exit 0; chown -- {shlex.quote(owner)} "$probe"; code=$?; rm -f "$probe"; exit $code'
        )
        return not owner or self.run(probe).returncode == 0

    def update(
        self,
        path: Path,
        data: bytes,
        mode: int = 0o644,
        *,
        owner: str = "",
        parents: Mapping[Path, Permissions] | None = None,
    ) -> bool:
        """Write a file, and return whether that changed its content, mode or owner. Raises HashellError."""
        target = shlex.quote(str(path))
        same = f'cmp -s - {target} && test "$(stat -c %a {target})" = {mode:o}'
        if owner:
            same += f" && stat --printf '%U:%G\\n%u:%g\\n' {target} | grep -qxF -e {shlex.quote(owner)}"
        differs = self.run(same, data).returncode != 0
        self.write(path, data, mode, owner=owner, parents=parents)
        return differs

    def write(
        self,
        path: Path,
        data: bytes,
        mode: int = 0o644,
        *,
        owner: str = "",
        parents: Mapping[Path, Permissions] | None = None,
    ) -> None:
        """Replace a file atomically, so that a lost connection leaves it intact. Raises HashellError.

        `owner` is USER:GROUP. Without it, a file that exists keeps its owner.

        Existing directories are left as they are. A missing one gets its permissions from `parents`, or else admits
        those who may read the file. The cluster's configuration directories hold both private and public files, and
        are always created world-readable. The umask has no effect.
        """
        public = (*_PUBLIC_DIRECTORIES, self.settings.corosync_conf.parent, self.settings.state_dir)
        known = {**(parents or {}), **{one: Permissions(0o755) for each in public for one in (each, *each.parents)}}
        readers = Permissions(0o755 if mode & 0o004 else 0o750 if mode & 0o040 else 0o700, _group_of(owner))
        target, part = shlex.quote(str(path)), shlex.quote(f"{path}.hashell-new")
        own = f"chown -- {shlex.quote(owner)} {part}" if owner else f"{{ chown -f --reference={target} {part} || :; }}"
        steps = [
            "umask 077",
            *(_build_mkdir(one, known.get(one, readers)) for one in reversed(path.parents[:-1])),
            f"rm -f -- {part} && set -C && cat > {part} && test $(wc -c < {part}) -eq {len(data)}",
            f"{own} && chmod {mode:o} {part} && sync {part} && mv -fT -- {part} {target}",
        ]
        result = self.run(f"{' && '.join(steps)} || {{ rm -f -- {part} 2>/dev/null; exit 1; }}", data)
        if result.returncode:
            reason = result.stderr.decode(errors="replace").strip().rpartition(": ")[2] or "unwritable"
            raise failed(f"{self.name}: {path}: {reason}", reason="cannot-write")

    def remove(self, *paths: Path) -> None:
        """Delete those of the files that exist. Raises HashellError."""
        result = self.run(f"rm -f -- {shlex.join(map(str, paths))}")
        if result.returncode:
            raise failed(f"{self.name}: {last_line(result.stderr)}", reason="cannot-delete")


def _group_of(owner: str) -> str:
    """Return the group of USER:GROUP in the form that chown takes, or "" if there is none."""
    return "".join(owner.partition(":")[1:])


def _build_mkdir(path: Path, permissions: Permissions) -> str:
    """Return a shell command that creates a directory unless it exists. An unknown owner is ignored."""
    name = shlex.quote(str(path))
    own = f" && {{ chown -f -- {shlex.quote(permissions.owner)} {name} || :; }}" if permissions.owner else ""
    return f"{{ test -d {name} || {{ mkdir -p -m {permissions.mode:o} -- {name}{own}; }}; }}"


def _shorten_command(command: str) -> str:
    """Shorten a shell command to one line for an error message."""
    return textwrap.shorten(command, 70, placeholder=" …")


def last_line(output: bytes, otherwise: str = "no reason given") -> str:
    """Return the last line of a program's output, which usually gives the cause of a failure."""
    return (output.decode(errors="replace").strip().splitlines() or [otherwise])[-1].removeprefix("error: ")


def map_hosts(hosts: Iterable[Host], work: Callable[[Host], T]) -> list[T]:
    """Call a function for each host in parallel and return the results in order.

    If any call fails, the first failing host's exception is raised after all calls have finished.
    """
    with ThreadPoolExecutor(max_workers=16) as pool:
        return [begun.result() for begun in [pool.submit(work, host) for host in hosts]]


def local_hostname() -> str:
    return socket.gethostname().split(".")[0]


def is_local_address(address: str) -> bool:
    """Return whether `address` is assigned to this host."""
    try:
        family, kind, _, _, there = socket.getaddrinfo(address, 0, type=socket.SOCK_DGRAM)[0]
        with socket.socket(family, kind) as probe:
            probe.bind(there)
    except OSError:
        return False
    return True


def find_local_name(conf: str) -> str:
    """Return this host's node name in the text of a corosync.conf, matched by host name or else by address, or ""."""
    names = CorosyncText(conf).names()
    if name := next((each for each in (socket.gethostname(), local_hostname()) if each in names), ""):
        return name
    cluster = parse_configured_cluster(conf)
    addresses = next(iter(cluster.links().values()), {}) if cluster else {}
    owners = [name for name, address in addresses.items() if is_local_address(address)]
    return owners[0] if len(owners) == 1 else ""  # with ip_nonlocal_bind, every address seems local


def read_local_node_name(settings: NodeSettings | None = None) -> str:
    """Return the local node's name, or the short host name if corosync.conf is unreadable or does not list it."""
    settings = settings or NodeSettings()
    try:
        if settings.name:
            return settings.name
        conf = read_text(settings.corosync_conf)
        return resolve_node_names(CorosyncText(conf), settings).get(find_local_name(conf)) or local_hostname()
    except (OSError, HashellError):
        return local_hostname()


def this_host(settings: NodeSettings | None = None) -> Host:
    return Host(local_hostname(), settings or NodeSettings(), local=True)


def parse_ssh_host(word: str, settings: NodeSettings | None = None) -> Host:
    """Return the host for an SSH destination, HOST or USER@HOST."""
    user, _, name = word.rpartition("@")
    return Host(name, settings or NodeSettings(), user=user)


def read_local_conf(settings: NodeSettings) -> CorosyncText | None:
    """Return the parsed local corosync.conf, or None if it defines no cluster. Raises HashellError if unreadable."""
    try:
        return parse_configured_cluster(check_sections(read_text(settings.corosync_conf)))
    except FileNotFoundError:
        return None
    except OSError as error:
        path = settings.corosync_conf
        is_denied = isinstance(error, PermissionError)
        hint = f"as root: chmod 755 {path.parent}; chmod 644 {path}" if is_denied else "repair or remove it first"
        raise failed(f"{path}: {error.strerror}", hint, reason="cannot-read") from None


def in_cluster(settings: NodeSettings) -> bool:
    """Return whether a node belongs to a cluster, even a stopped one. An unreadable corosync.conf counts as yes."""
    try:
        return settings.embedded or read_local_conf(settings) is not None
    except HashellError:
        return True


def all_hosts(environ: Mapping[str, str]) -> list[Host]:
    """Return all hosts of the cluster, or the embedded nodes that `environ` selects. Raises HashellError."""
    embedded = _embedded(environ)
    if embedded:
        return [Host(settings.name, settings, local=True) for settings in embedded]
    settings = NodeSettings()
    try:
        conf = check_sections(read_text(settings.corosync_conf))
    except InputTooLarge as error:
        raise HashellError(UnreadableFile(path=str(settings.corosync_conf), reason=str(error))) from None
    except OSError as error:
        raise failed(
            f"this host is not in a cluster: {settings.corosync_conf}: {error.strerror}",
            NO_CLUSTER_HINT,
            reason="not-in-cluster",
        ) from None
    here = find_local_name(conf)
    return [
        Host(name, settings, local=listed == here, address=listed if listed != name else "")
        for listed, name in resolve_node_names(CorosyncText(conf), settings).items()
    ]


def local_or_first(hosts: Sequence[Host]) -> Host:
    """Return the local host among `hosts`, or else the first."""
    return next((host for host in hosts if host.local), hosts[0])


def _embedded(environ: Mapping[str, str]) -> list[NodeSettings]:
    nodes = embedded_nodes(embedded_dir(environ))
    return [] if nodes and not any(map(is_running, nodes)) and NodeSettings().corosync_conf.exists() else nodes


def chosen_hosts(environ: Mapping[str, str], names: list[str]) -> list[Host]:
    """Return the named hosts, or all if none is named. Raises HashellError for an unknown name."""
    known = all_hosts(environ)
    for name in names:
        if not any(name in (h.name, h.listed_name) for h in known):
            raise failed(
                f"{name} is not a node of the cluster",
                f"nodes: {' '.join(h.name for h in known)}",
                reason="no-such-node",
            )
    return [h for h in known if not names or h.name in names or h.listed_name in names]
