"""A draft that was left and waits for the next session: what it changed, not the configuration it was made from.

It is kept as the record of changes keeps its own, for its owner only, and for each cluster and CIB file one. What is
being drawn is written down beside it, under the name of its process. When that dies, its draft is the one that waits.
"""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from lxml import etree

from hashell.atomicfile import write_atomically
from hashell.authoring.draft.differences import differences
from hashell.client.diagnostics import failed
from hashell.client.login import person
from hashell.client.source import Source
from hashell.client.undo.change import change_between
from hashell.client.undo.record import change_of, element_of, read_own, record_folder, record_name
from hashell.grammar.cib import Cib
from hashell.lightclass import dataclass, replace
from hashell.model.threeway import merge
from hashell.model.xmltext import compact, parse

Element = etree._Element


@dataclass(frozen=True)
class Resumed:
    """`root` is the CIB with the draft in it. lost: the objects that others have changed since, which stayed theirs.

    whose: the people who have left it here; several may work as one user.
    """

    root: Element
    command: str
    lost: tuple[str, ...]
    whose: tuple[str, ...] = ()


class Kept:
    """The place where the draft of one cluster waits."""

    def __init__(self, place: Source, environ: Mapping[str, str] | None = None) -> None:
        self._environ = os.environ if environ is None else environ
        self._path = record_folder(self._environ).parent / "drafts" / record_name(place)

    def write(self, before: Element, after: Element, command: str, others: tuple[str, ...] = ()) -> None:
        """others: who has a part in it besides the user. Raises HashellError."""
        self._write(self._path, before, after, command, others)
        self.release()

    def hold(self, before: Element, after: Element, command: str) -> None:
        """Write down what is being drawn, so that it outlives this process. Raises HashellError."""
        self._write(self._held, before, after, command)

    def release(self) -> None:
        """Nothing is being drawn any more."""
        with suppress(OSError):
            self._held.unlink()

    def _write(self, path: Path, before: Element, after: Element, command: str, others: tuple[str, ...] = ()) -> None:
        whose = "\n".join(dict.fromkeys((person(self._environ), *others)))
        change = replace(change_between(before, after, "draft", time.time(), command), who=whose)
        try:
            path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomically(path, compact(element_of(change)), mode=0o600)
        except OSError as error:
            raise failed(
                f"the draft cannot be kept: {path}: {error.strerror or error}", reason="cannot-write"
            ) from None

    def add(self, before: Element, after: Element, command: str) -> None:
        """The same beside what another monitor has left here meanwhile; of what both change this is the later word.

        Raises HashellError.
        """
        other = self._read(before)
        if other is not None:
            clashes = merge(before, after, other.root).clashes
            after = merge(before, after, other.root, {clash.owner: True for clash in clashes}).root
            command = command if other.command.endswith(command) else f"{other.command}\nhashell {command}"
        self.write(before, after, command, other.whose if other is not None else ())

    def waiting(self, current: Element) -> int:
        """How many objects the draft changes that waits here."""
        self._inherit()
        found = self._read(current)
        return len(differences(Cib(current), Cib(found.root))) if found is not None else 0

    def take(self, current: Element) -> Resumed | None:
        """The draft, which is this process's from now on.

        None if there is none, or it is of an earlier cluster in the same place.
        """
        self._inherit()
        found = self._read(current)
        with suppress(OSError):
            self._path.replace(self._held)
        if found is None:
            self.release()
        return found

    @property
    def _held(self) -> Path:
        """Where this process writes down what it draws."""
        return self._path.with_name(f"{self._path.name}.{os.getpid()}.{_birth_of(os.getpid())}")

    def _inherit(self) -> None:
        """Where none waits, take one whose process has died."""
        with suppress(OSError):
            for path in sorted(self._path.parent.iterdir()):
                pid, _, birth = path.name.removeprefix(f"{self._path.name}.").partition(".")
                if pid.isdecimal() and _birth_of(int(pid)) != birth and not self._path.exists():
                    path.rename(self._path)

    def _read(self, current: Element) -> Resumed | None:
        try:
            change = change_of(parse(read_own(self._path)))
        except (OSError, etree.XMLSyntaxError, ValueError, IndexError):
            return None
        if not change.is_of(current):
            return None
        lost = dict.fromkeys(clash.owner for clash in merge(change.before, change.after, current).clashes)
        merged = merge(change.before, change.after, current, dict.fromkeys(lost, False))
        return Resumed(merged.root, change.command, tuple(lost), tuple(change.who.splitlines()))


def _birth_of(pid: int) -> str:
    """When a process began, in the kernel's ticks: a later one may have its number. '' for none."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19]
    except (OSError, IndexError):
        return ""
