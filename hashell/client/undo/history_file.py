"""The rollback record: a local file of committed changes for each user and cluster or CIB file.

`Cluster.commit` writes it, so it covers all changes made with the shell or the monitor. It holds changed values in
clear text, including passwords, and only its owner can read it. It is not a journal: a change takes effect even if it
cannot be recorded.
"""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import itertools
import os
import pwd
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from lxml import etree
from lxml.etree import _Element as Element

from hashell.client.sources import FileSource, Source
from hashell.client.undo.change import Change, change_between, is_past
from hashell.client.user_identity import describe_user
from hashell.lightclass import replace
from hashell.model.cib.merge import merge
from hashell.model.cib.version import CibVersion
from hashell.model.text.xml_format import compact, parse, replace_invalid_xml
from hashell.system.atomicfile import write_atomically

#: How many changes are kept, how many bytes they may take, and for how many clusters and files.
CHANGES, BYTES, FILES = 50, 4 << 20, 40
# Seconds to wait for the lock. A hung writer must not block a command whose change is already committed.
LOCK_TIMEOUT = 10.0
_BEGINNING, _END = "<change ", "\n</changes>\n"
# The equivalent of `Record.forget` as a shell command, for root on another host.
FORGET = 'test -O "$HOME" || HOME=~root; rm -f -- "${XDG_STATE_HOME:-$HOME/.local/state}/hashell/changes/cluster.xml"'


def record_directory(environ: Mapping[str, str]) -> Path:
    """Return the directory of the user's rollback records, `$XDG_STATE_HOME/hashell/changes`.

    XDG_STATE_HOME defaults to ~/.local/state. If $HOME belongs to another user, as it can under sudo, the effective
    user's home directory is used instead.
    """
    if state := environ.get("XDG_STATE_HOME"):
        return Path(state) / "hashell" / "changes"
    home = Path(environ.get("HOME") or "/")
    with contextlib.suppress(OSError, KeyError):
        if home.stat().st_uid != os.geteuid():
            home = Path(pwd.getpwuid(os.geteuid()).pw_dir)
    return home / ".local" / "state" / "hashell" / "changes"


def record_name(source: Source) -> str:
    """Return the name of the file that stores the undo history of a cluster or CIB file."""
    if isinstance(source, FileSource):
        path = source.path.resolve()
        return f"file-{path.name}-{hashlib.sha256(os.fsencode(path)).hexdigest()[:12]}.xml"
    if source.settings.embedded:  # all embedded nodes share one record
        folder = os.fsencode(source.settings.state_dir.parent.parent)
        return f"embedded-{hashlib.sha256(folder).hexdigest()[:12]}.xml"
    return "cluster.xml"


class Record:
    """One user's recorded changes to one cluster."""

    def __init__(self, source: Source, environ: Mapping[str, str] | None = None) -> None:
        self._environ = os.environ if environ is None else environ
        self.path = record_directory(self._environ) / record_name(source)
        self._is_scratch = isinstance(source, FileSource) and source.is_scratch
        self.problem = ""  # why the last change could not be recorded
        self.has_noted = False  # the last change was recorded and can be reverted; false if it was empty
        self._began: tuple[Change, Element, Element] | None = None

    def changes(self, current: Element | None = None) -> list[Change]:
        """Return the recorded configuration changes, newest first. Raises OSError.

        If the current CIB is given, changes from before the cluster was recreated are omitted.
        """
        return [change for change in self._read() if current is None or change.is_of(current)]

    def forget(self) -> None:
        """Delete the user's saved history of configuration changes, because the cluster is being recreated.

        Errors are ignored: at worst, stale changes are offered for rollback.
        """
        with contextlib.suppress(OSError):
            self.path.unlink(missing_ok=True)

    def note(
        self,
        old: Element,
        new: Element,
        command: str = "",
        takes_back: tuple[str, ...] = (),
        failed: tuple[str, ...] = (),
    ) -> None:
        """Save a committed CIB change in the user's change history file, so that it can be rolled back later.

        The commits of one command are merged into one entry, which is dropped if they cancel out. `failed` lists the
        resources that had failed before the change. If the file cannot be written, the error is stored in
        `self.problem` instead of being raised.
        """
        self.problem, self.has_noted = "", False
        if self._is_scratch:
            return
        ident, before, after = f"{time.time_ns():x}", old, new
        earlier = self._began
        if earlier is not None and earlier[0].command == command:
            merged = merge(old, new, earlier[2])
            if not merged.clashes:
                ident, before, after = earlier[0].ident, earlier[1], merged.root
                failed = earlier[0].failed
        change = change_between(before, after, ident, time.time(), command, takes_back)
        change = replace(change, who=describe_user(self._environ), failed=failed)
        if change.is_empty and earlier is None:
            return
        self._began = change, before, after
        try:
            with self._locked():
                kept = [text for text in self._texts() if _should_keep(text, ident, old)]
                self._write([*([] if change.is_empty else [compact(change_to_xml(change))]), *kept])
            self.has_noted = not change.is_empty
        except OSError as error:
            self.problem = f"{self.path}: {error.strerror or error}"

    def begin_command(self) -> None:
        """Give the next commit an entry of its own, even if its command has the same name as the last one."""
        self._began = None

    def rewrite(self, edit: Callable[[Change], Change | None]) -> None:
        """Edit the user's saved history of configuration changes, which is kept for rollback. Raises OSError.

        `edit` is called with each change, and returns its replacement, or None to drop it.
        """
        with self._locked():
            self._write([compact(change_to_xml(change)) for change in map(edit, self._read()) if change is not None])

    # -- the file ------------------------------------------------------------------------------------------

    @contextlib.contextmanager
    def _locked(self) -> Iterator[None]:
        """Lock the directory of the user's configuration change history for the duration of a `with` block.

        Raises OSError if the lock cannot be taken in time or the directory belongs to another user.
        """
        folder = self.path.parent
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        handle = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC | os.O_NOFOLLOW)
        try:
            _check_owner(os.fstat(handle))
            os.fchmod(handle, 0o700)
            deadline = time.monotonic() + LOCK_TIMEOUT
            while not _try_lock(handle):
                if time.monotonic() > deadline:
                    raise TimeoutError(None, "another process has locked the rollback history")
                time.sleep(0.02)
            yield
        finally:
            os.close(handle)

    def _read(self) -> list[Change]:
        """Return the recorded changes, skipping any that cannot be parsed."""
        found = []
        for text in self._texts():
            with contextlib.suppress(etree.XMLSyntaxError, ValueError, IndexError):
                found.append(change_from_xml(parse(text)))
        return found

    def _texts(self) -> list[str]:
        """Read the undo history file, and return the XML text of each recorded configuration change.

        The file may take megabytes, so it is split at the lines that start a change instead of being parsed.
        """
        try:
            text = read_owned_file(self.path).decode(errors="replace")
        except FileNotFoundError:
            return []
        return [_BEGINNING + rest for rest in text.removesuffix(_END).split(f"\n{_BEGINNING}")[1:]]

    def _write(self, changes: list[str]) -> None:
        sizes = itertools.accumulate(map(len, changes[:CHANGES]))
        texts = [text for text, size in zip(changes, sizes) if size <= BYTES]
        write_atomically(self.path, "\n".join(["<changes>", *texts]) + _END, mode=0o600)
        with contextlib.suppress(FileNotFoundError):  # another shell is pruning the same files
            others = sorted(self.path.parent.glob("*.xml"), key=lambda path: path.stat().st_mtime, reverse=True)
            for path in others[FILES:]:
                path.unlink(missing_ok=True)


def _try_lock(handle: int) -> bool:
    """Try to take an exclusive flock on a file descriptor without blocking, and return whether that succeeded."""
    try:
        fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def read_owned_file(path: Path) -> bytes:
    """Read a file, which must belong to the current user. Raises OSError."""
    _check_owner(os.lstat(path))
    return path.read_bytes()


def _check_owner(state: os.stat_result) -> None:
    if state.st_uid != os.geteuid():
        raise PermissionError(None, "the rollback history or its directory belongs to another user")


def change_to_xml(change: Change) -> Element:
    """Serialize a change as an XML element."""
    element = etree.Element(
        "change",
        ident=change.ident,
        when=f"{change.when:.3f}",
        version=str(change.version),
        command=replace_invalid_xml(change.command),
        takes_back=" ".join(change.takes_back),
        who=replace_invalid_xml(change.who),
        failed=replace_invalid_xml("\n".join(change.failed)),
    )
    for side in (change.before, change.after):
        element.append(side)
    return element


def _should_keep(text: str, ident: str, cib: Element) -> bool:
    """Return whether an existing entry, given as XML text, stays in the rollback record when a change is added.

    `ident` is the id of the new change, which replaces any entry with the same id. Entries from before the CIB was
    recreated are dropped too. Only the entry's start tag is parsed.
    """
    try:
        head = parse(text[: text.index(">")].removesuffix("/") + "/>")
        return head.get("ident") != ident and is_past(_version_of(head), cib)
    except (etree.XMLSyntaxError, ValueError):
        return False


def _version_of(element: Element) -> CibVersion:
    return CibVersion(*(int(part) for part in element.get("version", "").split(".")[:3]))


def change_from_xml(element: Element) -> Change:
    """Deserialize a change. Raises ValueError or IndexError if the element is malformed."""
    version = _version_of(element)
    before, after = element[0], element[1]
    for side in (before, after):
        element.remove(side)
    return Change(
        element.get("ident", ""),
        float(element.get("when", "")),
        element.get("command", ""),
        version,
        before,
        after,
        tuple(element.get("takes_back", "").split()),
        element.get("who", ""),
        tuple(element.get("failed", "").splitlines()),
    )
