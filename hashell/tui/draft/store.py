"""Saves a user's uncommitted configuration edits (a draft), so that a later session can resume them.

Only the differences are stored, in one private file per user and cluster or CIB file. A running editor also autosaves
to a file named after its process id. If the editor dies, that file becomes the saved draft.
"""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from lxml import etree
from lxml.etree import _Element as Element

from hashell.client.diagnostics import failed
from hashell.client.sources import Source
from hashell.client.undo.change import change_between
from hashell.client.undo.history_file import (
    change_from_xml,
    change_to_xml,
    read_owned_file,
    record_directory,
    record_name,
)
from hashell.client.user_identity import describe_user
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import dataclass, replace
from hashell.model.cib.merge import merge
from hashell.model.text.xml_format import compact, parse
from hashell.ra.orphans import read_start_time
from hashell.system.atomicfile import write_atomically
from hashell.tui.draft.changes import differences


@dataclass(frozen=True)
class ResumedDraft:
    """Uncommitted configuration changes restored from an earlier editor session.

    `root` is the current CIB with the changes applied. `lost` lists the objects whose changes were dropped because they
    conflict with a later commit. `whose` lists the people who made the changes, as several people may share one login
    account.
    """

    root: Element
    command: str
    lost: tuple[str, ...]
    whose: tuple[str, ...] = ()


class DraftStore:
    """The on-disk store that keeps a user's uncommitted changes to one cluster between editor sessions."""

    def __init__(self, place: Source, environ: Mapping[str, str] | None = None) -> None:
        self._environ = os.environ if environ is None else environ
        self._path = record_directory(self._environ).parent / "drafts" / record_name(place)

    def write(self, before: Element, after: Element, command: str, others: tuple[str, ...] = ()) -> None:
        """Save uncommitted configuration changes for the next session, and delete this process's autosave file.

        The current user and the users in `others` are recorded as the authors of the changes. Raises HashellError.
        """
        self._write(self._path, before, after, command, others)
        self.release()

    def hold(self, before: Element, after: Element, command: str) -> None:
        """Write the uncommitted configuration changes to this process's autosave file. Raises HashellError."""
        self._write(self._autosave_path, before, after, command)

    def release(self) -> None:
        """Delete this process's autosave file."""
        with suppress(OSError):
            self._autosave_path.unlink()

    def _write(self, path: Path, before: Element, after: Element, command: str, others: tuple[str, ...] = ()) -> None:
        whose = "\n".join(dict.fromkeys((describe_user(self._environ), *others)))
        change = replace(change_between(before, after, "draft", time.time(), command), who=whose)
        try:
            path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomically(path, compact(change_to_xml(change)), mode=0o600)
        except OSError as error:
            raise failed(f"cannot save the draft: {path}: {error.strerror or error}", reason="cannot-write") from None

    def add(self, before: Element, after: Element, command: str) -> None:
        """Save the draft, merging it with one that another editor session has saved meanwhile.

        This session's changes win any conflict. Raises HashellError.
        """
        other = self._read(before)
        if other is not None:
            clashes = merge(before, after, other.root).clashes
            after = merge(before, after, other.root, {clash.owner: True for clash in clashes}).root
            command = command if other.command.endswith(command) else f"{other.command}\nhashell {command}"
        self.write(before, after, command, other.whose if other is not None else ())

    def waiting(self, current: Element) -> int:
        """Return the number of objects that the saved draft changes."""
        self._adopt_orphaned_autosave()
        found = self._read(current)
        return len(differences(Cib(current), Cib(found.root))) if found is not None else 0

    def take(self, current: Element) -> ResumedDraft | None:
        """Load the draft that an earlier editor session saved, and claim it so that no other session resumes it.

        Return None if there is no saved draft, or if the cluster has been recreated since the draft was saved.
        """
        self._adopt_orphaned_autosave()
        found = self._read(current)
        with suppress(OSError):
            self._path.replace(self._autosave_path)
        if found is None:
            self.release()
        return found

    @property
    def _autosave_path(self) -> Path:
        """The path of this process's autosave file."""
        return self._path.with_name(f"{self._path.name}.{os.getpid()}.{read_start_time(os.getpid())}")

    def _adopt_orphaned_autosave(self) -> None:
        """Recover the edits of a crashed editor process by making its autosave file the saved draft.

        Do nothing if a saved draft already exists.
        """
        with suppress(OSError):
            for path in sorted(self._path.parent.iterdir()):
                pid, _, birth = path.name.removeprefix(f"{self._path.name}.").partition(".")
                if pid.isdecimal() and read_start_time(int(pid)) != birth and not self._path.exists():
                    path.rename(self._path)

    def _read(self, current: Element) -> ResumedDraft | None:
        try:
            change = change_from_xml(parse(read_owned_file(self._path)))
        except (OSError, etree.XMLSyntaxError, ValueError, IndexError):
            return None
        if not change.is_of(current):
            return None
        lost = dict.fromkeys(clash.owner for clash in merge(change.before, change.after, current).clashes)
        merged = merge(change.before, change.after, current, dict.fromkeys(lost, False))
        return ResumedDraft(merged.root, change.command, tuple(lost), tuple(change.who.splitlines()))
