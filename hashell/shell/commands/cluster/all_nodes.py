"""Handlers of `cluster run`, `copy` and `diff`: one command or file on all nodes."""

from __future__ import annotations

import difflib
import hashlib
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, chosen_hosts, local_or_first, this_host
from hashell.deploy.corosync.conf_updates import check_current
from hashell.deploy.node_files import install_file, read_files
from hashell.deploy.own_files import find_own_content
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import redact_diff, redact_file
from hashell.model.text.input_limits import InputTooLarge
from hashell.shell.command_options import Arguments
from hashell.shell.session import Session
from hashell.system.limited_reads import read_file

#: A copied or compared file passes through memory several times.
_MAX_BYTES = 128 << 20


def run(session: Session, words: list[str]) -> ExitCode:
    """Run a shell command on the named nodes, or on all, in parallel, and print the output node by node."""
    hosts = chosen_hosts(session.environ(), words[1:])
    session.connection.count_change()  # the effect of an arbitrary command is unknown
    bad = 0

    def one(host: Host) -> tuple[int, str]:
        try:
            result = host.run(words[0])
        except HashellError as error:
            cause = error.diagnostics[0]
            return 255, f"{cause.text()}\n{cause.remedy()}"
        return result.returncode, (result.stdout + result.stderr).decode("utf-8", "replace").rstrip("\n")

    with ThreadPoolExecutor(max_workers=16) as pool:
        for host, (code, text) in zip(hosts, pool.map(one, hosts)):
            session.out(f"{host.name}: {'done' if code == 0 else f'exit status {code}'}")
            for line in text.splitlines():
                session.out(f"  {line}")
            bad += code != 0
    return ExitCode.ERROR if bad else ExitCode.OK


def _other_hosts(session: Session, names: list[str], what: str) -> list[Host]:
    hosts = [h for h in chosen_hosts(session.environ(), names) if not h.local]
    if not hosts:
        raise failed(
            f"there is no other host to {what}",
            "name a node on another host; embedded nodes share this host's files and need no copy",
            reason="local-node-named",
        )
    return hosts


def copy(session: Session, words: list[str]) -> None:
    """Copy a local file, with its owner and mode, to the same path on the named nodes, or on all other nodes."""
    path = Path(words[0]).absolute()
    try:
        read_file(path, _MAX_BYTES)
    except OSError as error:
        hint = "copy it with scp" if isinstance(error, InputTooLarge) else ""
        raise failed(f"{path}: {error.strerror}", hint, reason="cannot-read") from None
    others = _other_hosts(session, words[1:], "copy to")
    ring = others[0].settings
    if path.resolve() in (ring.corosync_conf.resolve(), ring.authkey.resolve()) and not session.options.force:
        own = local_or_first(chosen_hosts(session.environ(), []))
        check_current(own.conf(), own.name, others)
    file = read_files(this_host(), [path])[path]
    if not session.options.force:
        nodes = chosen_hosts(session.environ(), [])
        for host in others:
            if cause := find_own_content(file, host, nodes):
                hint = "edit this file on each node, or copy a separate file with the shared part; -F copies it anyway"
                raise failed(f"cannot copy {path} to {host.name}: {cause}", hint, reason="force-required")
    for host in others:
        install_file(session.tell, host, file)
        session.note(f"{path} copied to {host.name}")


def diff(session: Session, words: Arguments) -> None:
    """Compare a file across the named nodes, or all nodes, as a diff or by checksum."""
    name, *names = words
    path = Path(name).absolute()
    hosts = chosen_hosts(session.environ(), names)
    if names and not words.has("--checksum") and not any(h.local for h in hosts):
        hosts = [*(h for h in chosen_hosts(session.environ(), []) if h.local), *hosts]
    texts = {h.name: h.read(path, _MAX_BYTES) for h in hosts}
    print_differences(session, str(path), texts, next(iter(texts.items())), checksum=words.has("--checksum"))


def print_differences(
    session: Session, what: str, texts: Mapping[str, bytes], base: tuple[str, bytes], *, checksum: bool
) -> None:
    """Print how each node's copy of a file differs from a reference copy, or print each copy's checksum."""
    if checksum:
        for name, data in texts.items():
            session.out(f"{hashlib.sha1(data, usedforsecurity=False).hexdigest()}  {name}")
        return
    different = False
    for name, data in texts.items():
        one, other = (text.decode("utf-8", "replace") for text in (base[1], data))
        lines = difflib.unified_diff(one.splitlines(), other.splitlines(), base[0], name, lineterm="")
        for line in redact_diff(lines, (one, redact_file(one)), (other, redact_file(other))):
            session.out(line)
            different = True
    if not different:
        session.out(f"{what} is the same on {', '.join(texts)}")
