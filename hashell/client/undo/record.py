"""The record of committed changes: one file for each cluster and CIB file, of each user, for this machine.

The shell and the monitor write it by way of `Cluster.commit`, so whatever changes a configuration with them is in it.
It holds what was changed in clear, passwords too where they were changed, and is for its owner only. It is no
journal: a change counts when the cluster has taken it, whether it could be noted or not.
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

from hashell.atomicfile import write_atomically
from hashell.client.login import person
from hashell.client.source import FileSource, Source
from hashell.client.undo.change import Change, change_between, is_past
from hashell.lightclass import replace
from hashell.model.threeway import merge
from hashell.model.version import CibVersion
from hashell.model.xmltext import compact, parse, representable

Element = etree._Element
#: How many changes are kept, how many bytes they may take, and for how many clusters and files.
CHANGES, BYTES, FILES = 50, 4 << 20, 40
#: Seconds to wait for other writers; one that is frozen must not hold up what is done already.
PATIENCE = 10.0
_BEGINNING, _END = "<change ", "\n</changes>\n"
#: What `Record.forget` does for the cluster of a machine, for root's shell there.
FORGET = 'test -O "$HOME" || HOME=~root; rm -f -- "${XDG_STATE_HOME:-$HOME/.local/state}/hashell/changes/cluster.xml"'


def record_folder(environ: Mapping[str, str]) -> Path:
    """`$XDG_STATE_HOME/hashell/changes`; whoever became root in another user's home has his own all the same."""
    if state := environ.get("XDG_STATE_HOME"):
        return Path(state) / "hashell" / "changes"
    home = Path(environ.get("HOME") or "/")
    with contextlib.suppress(OSError, KeyError):
        if home.stat().st_uid != os.geteuid():
            home = Path(pwd.getpwuid(os.geteuid()).pw_dir)
    return home / ".local" / "state" / "hashell" / "changes"


def record_name(source: Source) -> str:
    """The file of a cluster or a CIB file."""
    if isinstance(source, FileSource):
        path = source.path.resolve()
        return f"file-{path.name}-{hashlib.sha256(os.fsencode(path)).hexdigest()[:12]}.xml"
    if source.settings.embedded:  # all its nodes are one cluster
        folder = os.fsencode(source.settings.state_dir.parent.parent)
        return f"embedded-{hashlib.sha256(folder).hexdigest()[:12]}.xml"
    return "cluster.xml"


class Record:
    """The changes of one user to one cluster."""

    def __init__(self, source: Source, environ: Mapping[str, str] | None = None) -> None:
        self._environ = os.environ if environ is None else environ
        self.path = record_folder(self._environ) / record_name(source)
        self.problem = ""  #: why the last change could not be noted
        self.has_noted = False  #: whether it was, and can be taken back; one that changed nothing cannot
        self._began: tuple[Change, Element, Element] | None = None

    def changes(self, current: Element | None = None) -> list[Change]:
        """Newest first. With the CIB as it is now, none of an earlier CIB in the same place. Raises OSError."""
        return [change for change in self._read() if current is None or change.is_of(current)]

    def forget(self) -> None:
        """A new cluster begins in this place. Never fails: at worst, changes of the old one are offered."""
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
        """Note a change that `command` made. Never fails: `problem` says what went wrong.

        What one command changes in several steps is one change; what it took back itself is none. failed: what did not
        run before.
        """
        self.problem, self.has_noted = "", False
        ident, before, after = f"{time.time_ns():x}", old, new
        earlier = self._began
        if earlier is not None and earlier[0].command == command:
            merged = merge(old, new, earlier[2])
            if not merged.clashes:
                ident, before, after = earlier[0].ident, earlier[1], merged.root
                failed = earlier[0].failed
        change = change_between(before, after, ident, time.time(), command, takes_back)
        change = replace(change, who=person(self._environ), failed=failed)
        if change.is_empty and earlier is None:
            return
        self._began = change, before, after
        try:
            with self._locked():
                kept = [text for text in self._texts() if _still_counts(text, ident, old)]
                self._write([*([] if change.is_empty else [compact(element_of(change))]), *kept])
            self.has_noted = not change.is_empty
        except OSError as error:
            self.problem = f"{self.path}: {error.strerror or error}"

    def rewrite(self, edit: Callable[[Change], Change | None]) -> None:
        """Replace each change by the result of `edit`, or discard it for None. Raises OSError."""
        with self._locked():
            self._write([compact(element_of(change)) for change in map(edit, self._read()) if change is not None])

    # -- the file ------------------------------------------------------------------------------------------

    @contextlib.contextmanager
    def _locked(self) -> Iterator[None]:
        """One writer at a time. Raises OSError, also for a folder that is another user's."""
        folder = self.path.parent
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        handle = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC | os.O_NOFOLLOW)
        try:
            _check_owner(os.fstat(handle))
            os.fchmod(handle, 0o700)
            deadline = time.monotonic() + PATIENCE
            while not _taken(handle):
                if time.monotonic() > deadline:
                    raise TimeoutError(None, "another process holds it")
                time.sleep(0.02)
            yield
        finally:
            os.close(handle)

    def _read(self) -> list[Change]:
        """The recorded changes, without those that cannot be understood."""
        found = []
        for text in self._texts():
            with contextlib.suppress(etree.XMLSyntaxError, ValueError, IndexError):
                found.append(change_of(parse(text)))
        return found

    def _texts(self) -> list[str]:
        """The same as they are written, each from the beginning of a line. They may take megabytes."""
        try:
            text = read_own(self.path).decode(errors="replace")
        except FileNotFoundError:
            return []
        return [_BEGINNING + rest for rest in text.removesuffix(_END).split(f"\n{_BEGINNING}")[1:]]

    def _write(self, changes: list[str]) -> None:
        sizes = itertools.accumulate(map(len, changes[:CHANGES]))
        texts = [text for text, size in zip(changes, sizes) if size <= BYTES]
        write_atomically(self.path, "\n".join(["<changes>", *texts]) + _END, mode=0o600)
        others = sorted(self.path.parent.glob("*.xml"), key=lambda path: path.stat().st_mtime, reverse=True)
        for path in others[FILES:]:
            path.unlink(missing_ok=True)


def _taken(handle: int) -> bool:
    """Whether the lock could be had at once."""
    try:
        fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def read_own(path: Path) -> bytes:
    """A file that is the user's own. Raises OSError."""
    _check_owner(os.lstat(path))
    return path.read_bytes()


def _check_owner(state: os.stat_result) -> None:
    if state.st_uid != os.geteuid():
        raise PermissionError(None, "it belongs to another user")


def element_of(change: Change) -> Element:
    """A change as it is written."""
    element = etree.Element(
        "change",
        ident=change.ident,
        when=f"{change.when:.3f}",
        version=str(change.version),
        command=representable(change.command),
        takes_back=" ".join(change.takes_back),
        who=representable(change.who),
        failed=representable("\n".join(change.failed)),
    )
    for side in (change.before, change.after):
        element.append(side)
    return element


def _still_counts(text: str, ident: str, cib: Element) -> bool:
    """Whether a written change is another one than `ident`, and of this CIB. Its first tag tells that."""
    try:
        head = parse(text[: text.index(">")].removesuffix("/") + "/>")
        return head.get("ident") != ident and is_past(_version_of(head), cib)
    except (etree.XMLSyntaxError, ValueError):
        return False


def _version_of(element: Element) -> CibVersion:
    return CibVersion(*(int(part) for part in element.get("version", "").split(".")[:3]))


def change_of(element: Element) -> Change:
    """A change as it was written. Raises ValueError or IndexError for what is none."""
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
