"""The CIB on disk: cib.xml, its signature and the numbered backups (docs/protocols/daemons.md 2.1).

A power failure never loses a completed write. A save first hard-links the current cib.xml and its signature as backup
`cib-N.raw`, and records the next backup number. It then writes the new CIB and signature under temporary names, and
renames them into place. If it is interrupted between the two renames, the next load finds the matching signature under
its temporary name. Unusable files are renamed, never deleted.
"""

from __future__ import annotations

import contextlib
import errno
import os
import re
import stat
from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from typing import ClassVar, Protocol

from lxml import etree

from hashell.model.cib.digest import digest_v1, digest_v2
from hashell.model.cib.document import Rc, copy_tree, empty_cib, strip_text
from hashell.model.cib.feature_set import feature_set_for_schema
from hashell.model.cib.limits import find_limit_violation
from hashell.model.cib.sections import HIGHEST_SCHEMA, parse_schema_version
from hashell.model.cib.version import COUNTERS, CibVersion
from hashell.model.diagnostics import Diagnostic, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.schema import find_cib_problems
from hashell.model.schema.elements import find_violations
from hashell.model.text.xml_format import parse, pretty
from hashell.stack.cib.ticket_records import TicketRecords

SERIES = 100
_LIVE, _SIGNATURE, _SEQUENCE = "cib.xml", "cib.xml.sig", "cib.last"
#: Exists while cib.xml has changes that no majority of the nodes has seen.
_PROVISIONAL = "cib.provisional"
#: The ticket revocations that this node has seen.
_REVOCATIONS = "cib.revocations"
#: Not "cib-": such files are loaded as backups.
_DISCARDED = "discarded-"
_DISCARDED_FILE = re.compile(_DISCARDED + r"[0-9.]+-[0-9a-f]+\.xml")
_LAST_KNOWN = re.compile(rb"[0-9]{1,9}")
_BACKUP_NUMBER = re.compile(r"[0-9]{1,2}")
_HEX = frozenset("0123456789abcdef")


class CibFileDiagnostic(Diagnostic):
    """Base class of diagnostics about CIB files; `file` is the path."""

    file: str = ""
    reason: str = ""


class CibFileSetAside(CibFileDiagnostic):
    code: ClassVar[str] = "H310"
    severity: ClassVar[Severity] = Severity.WARNING
    kept: str = ""
    says = "the configuration {file} is not usable ({reason}) and was kept as {kept}"
    helps = "compare it with the running configuration; remove it when nothing is missing"


class CibBackupUsed(CibFileDiagnostic):
    code: ClassVar[str] = "H311"
    severity: ClassVar[Severity] = Severity.WARNING
    version: str = ""
    says = "the configuration was read from the backup {file}, version {version}"
    helps = "changes made after it come back from the other nodes when they join"


class CibBackupUnusable(CibFileDiagnostic):
    code: ClassVar[str] = "H312"
    severity: ClassVar[Severity] = Severity.WARNING
    says = "the backup {file} is not usable ({reason}); trying the next older one"


class CibStartsEmpty(CibFileDiagnostic):
    code: ClassVar[str] = "H313"
    severity: ClassVar[Severity] = Severity.NOTE
    says = "there is no configuration in {file}: starting with an empty one"


class CibNotValid(CibFileDiagnostic):
    code: ClassVar[str] = "H314"
    exit_code: ClassVar[ExitCode] = ExitCode.CONFIG
    says = "the configuration {file} is not valid: {reason}"
    helps = "every request is refused until a valid configuration replaces it"


class CibNotWritten(CibFileDiagnostic):
    code: ClassVar[str] = "H315"
    exit_code: ClassVar[ExitCode] = ExitCode.CANTCREAT
    says = "the configuration could not be written to {file}: {reason}"
    helps = "free disk space or fix the permissions; the write is retried every few seconds"


class CibDiscarded(CibFileDiagnostic):
    code: ClassVar[str] = "H330"
    severity: ClassVar[Severity] = Severity.WARNING
    says = "another partition's configuration replaced changes made on this node; the previous one is in {file}"
    helps = "compare it with the running configuration, repeat the changes that are still needed, and remove the file"


class FileLayer(Protocol):
    """The file operations of CIB storage, each atomic for readers. Names are relative to the CIB directory.

    All may raise OSError, and `read` raises FileNotFoundError for a missing file.
    """

    def names(self) -> list[str]: ...
    def read(self, name: str) -> bytes: ...
    def changed_at(self, name: str) -> float: ...
    def write_new(self, name: str, data: bytes, mode: int) -> None: ...
    def link(self, old: str, new: str) -> None: ...
    def rename(self, old: str, new: str) -> None: ...
    def remove(self, name: str) -> None: ...
    def sync(self) -> None: ...


class CibDirectory:
    """A FileLayer on a real directory, created with mode 0750. Files belong to `owner` (uid, gid) if given."""

    def __init__(self, path: Path, owner: tuple[int, int] | None = None) -> None:
        self.path = path
        self._owner = owner
        path.mkdir(parents=True, exist_ok=True, mode=0o750)
        if owner:
            with contextlib.suppress(OSError):
                os.chown(path, *owner)

    def names(self) -> list[str]:
        return sorted(entry.name for entry in os.scandir(self.path) if entry.is_file(follow_symlinks=False))

    def read(self, name: str) -> bytes:
        return (self.path / name).read_bytes()

    def changed_at(self, name: str) -> float:
        return os.stat(self.path / name).st_ctime

    def write_new(self, name: str, data: bytes, mode: int) -> None:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.path / name)
        handle = os.open(self.path / name, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, mode)
        try:
            os.fchmod(handle, stat.S_IMODE(mode))
            if self._owner:
                os.fchown(handle, *self._owner)
            view = memoryview(data)
            while view:
                view = view[os.write(handle, view) :]
            os.fsync(handle)
        finally:
            os.close(handle)

    def link(self, old: str, new: str) -> None:
        os.link(self.path / old, self.path / new)

    def rename(self, old: str, new: str) -> None:
        os.rename(self.path / old, self.path / new)

    def remove(self, name: str) -> None:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.path / name)

    def sync(self) -> None:
        handle = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            os.fsync(handle)
        finally:
            os.close(handle)


@dataclass(slots=True)
class LoadedCib:
    """A CIB loaded from disk. `status` is 0, or -203 if the document violates its schema."""

    document: etree._Element
    status: int = 0
    notes: list[Diagnostic] = field(default_factory=list)
    is_provisional: bool = False
    revocations: TicketRecords | None = None


class ReadOnlyCibDirectory:
    """Read-only access to the files in a CIB directory. Any attempt to change a file raises OSError."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def names(self) -> list[str]:
        return sorted(entry.name for entry in os.scandir(self._folder) if entry.is_file(follow_symlinks=False))

    def read(self, name: str) -> bytes:
        return (self._folder / name).read_bytes()

    def changed_at(self, name: str) -> float:
        return os.stat(self._folder / name).st_ctime

    def write_new(self, name: str, data: bytes, mode: int) -> None:
        raise OSError(errno.EROFS, "cannot change CIB files: the CIB directory was opened read-only")

    def link(self, old: str, new: str) -> None:
        raise OSError(errno.EROFS, "cannot change CIB files: the CIB directory was opened read-only")

    rename = link

    def remove(self, name: str) -> None:
        raise OSError(errno.EROFS, "cannot change CIB files: the CIB directory was opened read-only")

    def sync(self) -> None:
        return


class CibStorage:
    """Loads and saves cib.xml, with its signature and backups.

    File access goes through a FileLayer. `where` is the directory name shown in messages.
    """

    def __init__(self, files: FileLayer, where: str = "") -> None:
        self._files = files
        self._where = where
        self._saved = ""  # version 2 digest of what was saved last

    # -- loading ---------------------------------------------------------------------------------------------

    def load(self, schema: str = HIGHEST_SCHEMA) -> LoadedCib:
        """Load the newest usable CIB from cib.xml or its backups. Never raises.

        The status section is emptied, missing version counters are added, and dc-uuid is removed. If no file is usable,
        the result is an empty CIB that uses the given schema.
        """
        notes: list[Diagnostic] = []
        document, source = self._load_live(notes)
        if document is None:
            document, source = self._load_backup(notes)
        if document is None:
            notes.append(CibStartsEmpty(file=self._where or "the CIB directory"))
            document = empty_cib(schema)
            document.set("crm_feature_set", feature_set_for_schema(schema))
        prepare_loaded(document)
        wrong = [p for p in find_cib_problems(document) if p.severity is Severity.ERROR]
        if wrong:
            notes.append(CibNotValid(file=self._path(source), reason=wrong[0].text()))
        elif version := parse_schema_version(document.get("validate-with")):
            notes += [violation.as_warning() for violation in islice(find_violations(document, version), 1)]
        status, names = Rc.SCHEMA_VALIDATION if wrong else 0, self._names()
        return LoadedCib(document, status, notes, _PROVISIONAL in names, self._load_revocations())

    def _load_revocations(self) -> TicketRecords | None:
        try:
            return TicketRecords.from_xml(parse(self._files.read(_REVOCATIONS)))
        except (OSError, etree.XMLSyntaxError):
            return None

    def _load_live(self, notes: list[Diagnostic]) -> tuple[etree._Element | None, str]:
        try:
            data = self._files.read(_LIVE)
        except FileNotFoundError:
            return None, _LIVE
        except OSError as error:
            notes.append(self._set_aside(f"cannot be read: {error.strerror}"))
            return None, _LIVE
        document, reason = _parse(data)
        if document is not None:
            digest = digest_v1(document)
            wanted = self._signature(_SIGNATURE)
            if wanted in (None, digest) or self._adopt_signature(digest):
                return document, _LIVE
            reason = "its digest is not the one in cib.xml.sig"
        notes.append(self._set_aside(reason))
        return None, _LIVE

    def _adopt_signature(self, digest: str) -> bool:
        """Recover the signature of cib.xml from a temporary file after an interrupted save; return True if found."""
        for name in self._names():
            if name.startswith("cib.tmp") and self._signature(name) == digest:
                with contextlib.suppress(OSError):
                    self._files.rename(name, _SIGNATURE)
                    self._files.sync()
                return True
        return False

    def _set_aside(self, reason: str) -> CibFileSetAside:
        names = self._names()
        number = next(n for n in range(len(names) + 1) if f"cib.auto.{n:06d}" not in names)
        kept = f"cib.auto.{number:06d}"
        with contextlib.suppress(OSError):
            if _SIGNATURE in names:
                self._files.rename(_SIGNATURE, f"{kept}.sig")
            self._files.rename(_LIVE, kept)
            self._files.sync()
        return CibFileSetAside(file=self._path(_LIVE), reason=reason, kept=self._path(kept))

    def _load_backup(self, notes: list[Diagnostic]) -> tuple[etree._Element | None, str]:
        candidates = [n for n in self._names() if n.startswith("cib-") and not n.endswith(".sig")]
        candidates.sort(key=self._age)
        for name in candidates:
            try:
                document, reason = _parse(self._files.read(name))
            except OSError as error:
                document, reason = None, error.strerror or "cannot be read"
            wanted = self._signature(f"{name}.sig")
            if document is not None and wanted in (None, digest_v1(document)):
                version = CibVersion.of(document)
                notes.append(CibBackupUsed(file=self._path(name), version=str(version)))
                return document, name
            notes.append(
                CibBackupUnusable(file=self._path(name), reason=reason or "its digest does not match its signature")
            )
        return None, _LIVE

    def _age(self, name: str) -> tuple[int, float, str]:
        """Return a sort key that orders CIB backup files newest first.

        It uses the sequence number, because copying changes file times. The file time is the fallback for unnumbered
        names or an unusable cib.last.
        """
        number = name.removeprefix("cib-").removesuffix(".raw")
        if not (_LAST_KNOWN.fullmatch(self._last()) and _BACKUP_NUMBER.fullmatch(number)):
            return SERIES, -self._changed_at(name), name
        back = (self._sequence() - 1 - int(number)) % SERIES
        if back == SERIES - 1 and f"cib-{(int(number) + 1) % SERIES}.raw" not in self._names():
            back = -1  # the series has not wrapped yet: a save was interrupted before updating cib.last
        return back, 0.0, name

    def _changed_at(self, name: str) -> float:
        try:
            return self._files.changed_at(name)
        except OSError:
            return 0.0

    def _signature(self, name: str) -> str | None:
        """Return the digest in a signature file: None if the file is missing, '' if it is unreadable or malformed."""
        try:
            text = self._files.read(name).decode("ascii", "replace").strip()
        except FileNotFoundError:
            return None
        except OSError:
            return ""
        return text if len(text) == 32 and _HEX.issuperset(text) else ""

    def _names(self) -> list[str]:
        try:
            return self._files.names()
        except OSError:
            return []

    def _path(self, name: str) -> str:
        return f"{self._where}/{name}" if self._where else name

    # -- saving ----------------------------------------------------------------------------------------------

    def save(self, document: etree._Element, now_text: str = "") -> list[Diagnostic]:
        """Write the CIB to disk and return diagnostics, which include CibNotWritten on failure.

        A non-empty `now_text` is stored as cib-last-written; `document` is not modified. The write is skipped if only
        the status changed, so that backups hold distinct configurations.
        """
        notes: list[Diagnostic] = []
        stored = _stored_form(document, now_text)
        digest = digest_v2(stored)
        if digest == self._saved and _LIVE in self._names():
            return notes
        text = pretty(stored).encode()
        written, _reason = _parse(text)
        if written is None:
            return [CibNotWritten(file=self._path(_LIVE), reason="its text could not be read back")]
        try:
            self._check_live(notes)
            self._rotate()
            self._files.write_new("cib.tmp.xml", text, 0o600)
            self._files.write_new("cib.tmp.sig", digest_v1(written).encode(), 0o600)
            if self._files.read("cib.tmp.xml") != text:
                raise OSError(5, "verification failed: the CIB file differs from the data written")
            self._files.rename("cib.tmp.xml", _LIVE)
            self._files.rename("cib.tmp.sig", _SIGNATURE)
            self._files.sync()
            self._saved = digest
        except OSError as error:
            notes.append(CibNotWritten(file=self._path(_LIVE), reason=error.strerror or str(error)))
        return notes

    def store(
        self,
        document: etree._Element,
        now_text: str,
        discarded: Iterable[etree._Element],
        *,
        is_provisional: bool,
        revocations: TicketRecords | None = None,
    ) -> list[Diagnostic]:
        """Save the CIB to disk, after backing up the `discarded` configurations that a peer's CIB replaced.

        `is_provisional` means that the CIB has changes which a partition merge may still discard. A marker file records
        this, so that those changes are backed up even if the merge follows a restart. To be safe against power
        loss, the marker and the `revocations` are written before the CIB, and the marker is removed only after it.
        """
        try:
            kept = [self._keep_discarded(each) for each in discarded]
            if is_provisional and _PROVISIONAL not in self._names():
                self._files.write_new(_PROVISIONAL, b"", 0o600)
                self._files.sync()
            if revocations is not None and revocations != self._load_revocations():
                self._files.write_new("cib.tmp.revocations", etree.tostring(revocations.to_xml()), 0o600)
                self._files.rename("cib.tmp.revocations", _REVOCATIONS)
                self._files.sync()
            notes = self.save(document, now_text)
            if not is_provisional and not any(isinstance(note, CibNotWritten) for note in notes):
                self._files.remove(_PROVISIONAL)
        except OSError as error:
            return [CibNotWritten(file=self._path(_LIVE), reason=error.strerror or str(error))]
        return [*kept, *notes]

    def _keep_discarded(self, document: etree._Element) -> Diagnostic:
        stored = _stored_form(document, "")
        etree.SubElement(stored, "status")
        name = f"{_DISCARDED}{CibVersion.of(stored)}-{digest_v2(stored)[:8]}.xml"
        self._files.write_new("cib.tmp.discarded", pretty(stored).encode(), 0o600)
        self._files.rename("cib.tmp.discarded", name)
        self._files.sync()
        return CibDiscarded(file=self._path(name))

    def list_discarded(self) -> list[str]:
        """Return the backup files of configurations that were overwritten when partitions merged."""
        return [self._path(name) for name in self._names() if _DISCARDED_FILE.fullmatch(name)]

    def _check_live(self, notes: list[Diagnostic]) -> None:
        """Check whether cib.xml is damaged or was modified outside the cluster, before it is overwritten.

        If so, the file and its signature are renamed to preserve them, and a diagnostic is appended to `notes`.
        """
        try:
            data = self._files.read(_LIVE)
        except FileNotFoundError:
            return
        document, reason = _parse(data)
        wanted = self._signature(_SIGNATURE)
        if document is None or (wanted is not None and wanted != digest_v1(document)):
            if document is not None and self._adopt_signature(digest_v1(document)):
                return
            notes.append(self._set_aside(reason or "it was changed while the cluster was running"))

    def _rotate(self) -> None:
        if _LIVE not in self._names():
            return
        number = self._sequence()
        backup = f"cib-{number}.raw"
        self._files.remove(f"{backup}.sig")
        self._files.remove(backup)
        self._files.link(_LIVE, backup)
        if self._signature(_SIGNATURE) is not None:
            self._files.link(_SIGNATURE, f"{backup}.sig")
        self._files.write_new("cib.tmp.last", str((number + 1) % SERIES).encode(), 0o640)
        self._files.rename("cib.tmp.last", _SEQUENCE)
        self._files.sync()

    def _sequence(self) -> int:
        """Return the number of the next backup."""
        text = self._last()
        return int(text) % SERIES if _LAST_KNOWN.fullmatch(text) else 0

    def _last(self) -> bytes:
        try:
            return self._files.read(_SEQUENCE).strip()
        except OSError:
            return b""


def _parse(data: bytes) -> tuple[etree._Element | None, str]:
    """Parse a CIB file, and return (document, "") or (None, reason)."""
    if not data.strip():
        return None, "the file is empty"
    try:
        document = parse(data)
    except etree.XMLSyntaxError as error:
        return None, f"line {error.lineno}: {error.msg}"
    if document.tag != "cib":
        return None, f"its root element is <{document.tag}>, not <cib>"
    if reason := find_limit_violation(document):
        return None, reason
    return document, ""


def _stored_form(document: etree._Element, now_text: str) -> etree._Element:
    stored = copy_tree(document)
    stored.set("num_updates", "0")
    if now_text:
        stored.set("cib-last-written", now_text)
    for status in stored.findall("status"):
        stored.remove(status)
    strip_text(stored)
    return stored


def prepare_loaded(document: etree._Element) -> None:
    """Empty the status of a CIB that was read from a file, add missing version counters, and remove dc-uuid."""
    strip_text(document)
    for status in document.findall("status"):
        document.remove(status)
    etree.SubElement(document, "status")
    for name in COUNTERS:
        if not document.get(name, "").isdigit():
            document.set(name, "0")
    document.attrib.pop("dc-uuid", "")
