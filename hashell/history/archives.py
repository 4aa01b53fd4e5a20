"""Safe extraction of untrusted archives: reports and history fetched from other nodes."""

from __future__ import annotations

import bz2
import gzip
import lzma
import math
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
import time
import zipfile
import zlib
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path, PurePosixPath
from typing import IO, Any, NamedTuple, cast

from hashell.client.diagnostics import NOT_AN_ARCHIVE, UnreadableFile
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError

#: What reading a damaged, truncated or encrypted file can raise.
DAMAGE = (OSError, EOFError, ValueError, RuntimeError, lzma.LZMAError, zlib.error, tarfile.TarError, zipfile.BadZipFile)
_GIB = 1 << 30
_COMPRESSIONS: dict[bytes, Any] = {b"\x1f\x8b": gzip.open, b"BZh": bz2.open, b"\xfd7zXZ\0": lzma.open}
_ZSTANDARD = b"\x28\xb5\x2f\xfd"
_LONGEST_HEADER = 4 << 20
_MOST_OMITTED = 1000
_NESTED = re.compile(r"(?i)(?:sos|report|pcmk|scc_|nts_)[^/]*\.(?:tar(?:\.(?:gz|bz2|xz|zst))?|t[gbx]z2?|zip)\Z")


@dataclass(frozen=True)
class Limits:
    """The most that the archives of one report may hold together."""

    unpacked_bytes: int = 64 * _GIB  #: including the members that are skipped
    extracted_bytes: int = 8 * _GIB
    members: int = 2_000_000
    extracted_members: int = 200_000
    depth: int = 3  #: a ticket's attachment may hold the output of `sos collect`, which holds sosreports


class _Member(NamedTuple):
    name: str
    size: int
    modified: float
    open: Callable[[], Any] | None  # None unless it is a regular file


class _TarStream:
    """The decompressed content of a tar archive. It refuses huge headers, which `tarfile` would keep in memory."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file, self.seek, self.tell = file, file.seek, file.tell
        self.last_read = b""
        self._allowed_bytes = math.inf

    @contextmanager
    def reading_header(self) -> Iterator[None]:
        """Limit the sum of all reads, because newer versions of `tarfile` read a long header in pieces."""
        self._allowed_bytes = _LONGEST_HEADER
        try:
            yield
        finally:
            self._allowed_bytes = math.inf

    def read(self, size: int) -> bytes:
        if not 0 <= size <= self._allowed_bytes:
            raise tarfile.HeaderError("a member's header is too long")
        self._allowed_bytes -= size
        self.last_read = self._file.read(size)
        return self.last_read


def open_decompressed(path: Path) -> IO[bytes]:
    """Open a file for reading, and decompress it if it is gzip, bzip2, xz or zstd, whatever its name. Raises DAMAGE."""
    with path.open("rb") as file:
        start = file.read(6)
    if start.startswith(_ZSTANDARD):
        return _open_zstandard(path)
    opener = next((opener for magic, opener in _COMPRESSIONS.items() if start.startswith(magic)), open)
    return cast("IO[bytes]", opener(path, "rb"))


def _open_zstandard(path: Path) -> IO[bytes]:
    """Return a decompressed temporary copy of a file. Python itself cannot read Zstandard before 3.14."""
    if not shutil.which("zstd"):
        raise ValueError("it is compressed with Zstandard; install zstd")
    with ExitStack() as on_error, path.open("rb") as file:
        copy = on_error.enter_context(tempfile.TemporaryFile())
        with subprocess.Popen(["zstd", "-dcqq"], stdin=file, stdout=subprocess.PIPE) as process:
            while process.stdout and (chunk := process.stdout.read(1 << 20)):
                if copy.write(chunk) and copy.tell() > Limits().extracted_bytes:
                    raise ValueError("it is too large; decompress it with `zstd -d`")
        if process.returncode:
            raise EOFError("it is truncated or damaged")
        on_error.pop_all()
    copy.seek(0)
    return copy


def is_archive(path: Path) -> bool:
    """Return whether a file begins like a tar or zip archive. Raises DAMAGE."""
    with open_decompressed(path) as file:
        start = file.read(tarfile.BLOCKSIZE)
    return start.startswith(b"PK\x03\x04") or start[257:262] == b"ustar"


def is_nested_report(name: str) -> bool:
    """Return whether a file in a report is named like the archive of another report."""
    return _NESTED.search(name) is not None


def _list_members(path: Path) -> Iterator[_Member]:
    with open_decompressed(path) as file:
        is_zip = file.read(2) == b"PK" and zipfile.is_zipfile(path)
        file.seek(0)
        if is_zip:
            with zipfile.ZipFile(path) as archive:
                for info in archive.infolist():
                    opener: Callable[[], Any] | None = None if info.is_dir() else partial(archive.open, info)
                    yield _Member(info.filename, info.file_size, time.mktime((*info.date_time, 0, 0, -1)), opener)
            return
        stream = _TarStream(file)
        with stream.reading_header():
            tar = tarfile.TarFile(fileobj=cast("IO[bytes]", stream))
        with tar:
            while True:
                with stream.reading_header():
                    member = tar.next()
                if member is None:
                    break
                if member.size < 0:
                    raise tarfile.HeaderError(f"{member.name} has a negative size")
                opener = partial(tar.extractfile, member) if member.isfile() else None
                yield _Member(member.name, member.size, member.mtime, opener)
                vars(tar)["members"].clear()  # a sosreport has too many to keep
        if stream.last_read != bytes(tarfile.BLOCKSIZE):
            raise EOFError("it is truncated or damaged")


class Extraction:
    """Extracts the needed members of a report's archives, within limits. Links and device files are skipped."""

    def __init__(self, is_needed: Callable[[str], bool], limits: Limits | None = None) -> None:
        self._is_needed, self._limits = is_needed, limits or Limits()
        self.omitted: dict[Path, list[str]] = {}  #: some files that were not needed, by target directory
        self._used: dict[str, int] = {}

    def extract(self, path: Path, folder: Path) -> None:
        """Extract an archive, and the reports nested in it, below `folder`. Raises HashellError."""
        try:
            self._extract(path, folder, 1)
        except DAMAGE as error:
            reason = getattr(error, "strerror", None) or f"{NOT_AN_ARCHIVE}: {error}"
            raise HashellError(UnreadableFile(path=str(path), reason=reason)) from None

    def _extract(self, path: Path, folder: Path, depth: int) -> None:
        if depth > self._limits.depth:
            raise ValueError(f"archives are nested more than {self._limits.depth} deep")
        for member in _list_members(path):
            self._count(members=1, unpacked_bytes=member.size)
            name = PurePosixPath(member.name)
            if name.is_absolute() or ".." in name.parts:
                raise ValueError(f"{member.name} would be extracted outside the target directory")
            is_nested = is_nested_report(member.name)
            if member.open is None or not (is_nested or self._is_needed(member.name)):
                if member.open and member.size and len(self.omitted.setdefault(folder, [])) < _MOST_OMITTED:
                    self.omitted[folder].append(member.name)
                continue
            self._count(extracted_members=1, extracted_bytes=member.size)
            target = folder / name
            target.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
            with member.open() as source, open(target, "wb", opener=partial(os.open, mode=0o600)) as copy:
                shutil.copyfileobj(source, copy)
            with suppress(OverflowError, ValueError):
                os.utime(target, (member.modified, member.modified))
            if is_nested:
                self._extract(target, target.with_name(f"{target.name}.d"), depth + 1)
                target.unlink()

    def _count(self, **amounts: int) -> None:
        for name, amount in amounts.items():
            self._used[name] = self._used.get(name, 0) + amount
            if self._used[name] > (limit := getattr(self._limits, name)):
                raise ValueError(f"it exceeds the limit of {limit:,} {name.replace('_', ' ')}")


def unpack(tar: tarfile.TarFile, folder: Path) -> None:
    """Extract a tar archive without writing outside `folder`. Raises tarfile.TarError and OSError.

    Links and device files are skipped. The extraction filters of `tarfile` cannot be relied on, because they need
    Python 3.11.4 and Debian 12 has 3.11.2.
    """
    tar.extraction_filter = getattr(tarfile, "data_filter", None)
    for member in tar:
        path = PurePosixPath(member.name)
        if path.is_absolute() or ".." in path.parts:
            raise tarfile.ExtractError(f"{member.name} would be extracted outside the target directory")
        if member.isfile() or member.isdir():
            member.mode = 0o700 if member.isdir() else 0o600
            tar.extract(member, folder)
