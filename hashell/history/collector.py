"""A standalone script that writes a node's logs, scheduler inputs, configuration and state as a tar stream.

It is piped to `python3 -` on each node, where hashell may not be installed, so it uses only the standard library of
Python 3.6, which SLES 15 has. That version evaluates annotations, so newer ones are quoted.

Its single argument is a JSON object: `start` and `end` (epoch seconds), `inputs` (a directory), `logs` (glob patterns),
`files`, `skip` (name patterns to omit), `units` (whose journal is read), `programs` (whose messages are taken from the
journal, or else from `syslogs`, however they were started), `commands` (name: argument list) and `secrets` (the
directory of stored secrets, or ""). The last archive member, `collected.json`, lists the unreadable paths, and the
secrets that the caller must redact.
"""

import bz2
import contextlib
import fnmatch
import getpass
import glob
import gzip
import io
import json
import lzma
import os
import re
import subprocess
import sys
import tarfile
import time
import zlib
from typing import Any

# Sent first, to show the client that collection has started.
GREETING = b"hashell-collector\n"
LOG_BYTES = 64 << 20
# Matches the program name in a syslog line.
SYSLOG_PROGRAM = re.compile(rb" ([^ :\[\]]+)(?:\[\d+\])?: ")
_SECONDS = 20
_PACKED: "dict[str, Any]" = {".gz": gzip.open, ".bz2": bz2.open, ".xz": lzma.open}


def read_log_tail(path: str) -> "tuple[bytes, bool]":
    """Return a log's last 64 MiB, decompressed, and whether it is complete. Raises OSError and ValueError."""
    suffix = os.path.splitext(path)[1]
    with _PACKED.get(suffix, open)(path, "rb") as file:
        if suffix not in _PACKED:
            file.seek(max(0, os.path.getsize(path) - LOG_BYTES - 1))
        before, last, whole = b"", b"", True
        while True:
            more = file.read(LOG_BYTES)
            if not more:
                data = before + last
                return data[-LOG_BYTES:], whole and len(data) <= LOG_BYTES
            whole = whole and not before
            before, last = last, more


class Collector:
    """Writes one node's logs, scheduler inputs and other diagnostic data to a tar stream.

    File names in the archive omit the directories that the files came from.
    """

    def __init__(self, wanted: "dict[str, Any]", tar: tarfile.TarFile) -> None:
        self.wanted, self.tar = wanted, tar
        self.names: set[str] = set()
        self.unreadable: list[list[str]] = []  #: pairs of path and reason
        self.cut: list[str] = []  # logs that were truncated

    def run(self) -> None:
        for pattern in self.wanted["logs"]:
            for path in sorted(glob.glob(pattern)) or self.hidden(pattern):
                self.log(path)
        if self.wanted["units"] and not self.journal():
            self.syslog()
        for path in self.wanted["files"]:
            self.file(path, os.path.basename(path))
        self.inputs(self.wanted["inputs"])
        for name, words in self.wanted["commands"].items():
            self.command(name, words)
        about = {
            "unreadable": self.unreadable,
            "cut": self.cut,
            "user": getpass.getuser(),
            "offset": time.localtime().tm_gmtoff,
            "now": time.time(),
            "secrets": self.secrets(self.wanted.get("secrets", "")),
        }
        self.add("collected.json", json.dumps(about).encode(), time.time())

    def secrets(self, folder: str) -> "list[str]":
        """Return the values of the node's stored secrets, as far as this user can read them."""
        values = []
        for path in glob.glob(os.path.join(folder, "*", "*")) if folder else ():
            if not path.endswith(".sign"):
                with contextlib.suppress(OSError), open(path, encoding="utf-8", errors="replace") as file:
                    values.append(file.read(1 << 16))
        return values

    def hidden(self, pattern: str) -> "list[str]":
        """Record a glob pattern's directory as unreadable if it cannot be listed, and return [].

        Call this when the pattern matched no files, because `glob` silently ignores permission errors.
        """
        self.names_in(os.path.dirname(pattern))
        return []

    def names_in(self, folder: str) -> "list[str]":
        try:
            return sorted(os.listdir(folder or "."))
        except FileNotFoundError:
            return []
        except OSError as error:
            self.missed(folder, str(error.strerror))
            return []

    def missed(self, path: str, reason: str) -> None:
        if [path, reason] not in self.unreadable:
            self.unreadable.append([path, reason])

    def add(self, name: str, data: bytes, when: float) -> None:
        if any(fnmatch.fnmatchcase(os.path.basename(name), p) for p in self.wanted["skip"]):
            return
        while name in self.names:  # same file name in different directories
            name += "+"
        self.names.add(name)
        entry = tarfile.TarInfo(name)
        entry.size, entry.mtime, entry.mode = len(data), when, 0o600
        self.tar.addfile(entry, io.BytesIO(data))

    def log(self, path: str) -> None:
        """Add a log file's decompressed tail to the archive, unless the file predates the requested period."""
        try:
            if not os.path.isfile(path) or os.path.getmtime(path) < self.wanted["start"]:
                return
            data, whole = read_log_tail(path)
            if not whole:
                self.cut.append(path)
            name, suffix = os.path.splitext(os.path.basename(path))
            self.add(name if suffix in _PACKED else name + suffix, data, os.path.getmtime(path))
        except (OSError, EOFError, ValueError, lzma.LZMAError, zlib.error) as error:
            self.missed(path, getattr(error, "strerror", None) or str(error))

    def file(self, path: str, name: str) -> None:
        try:
            with open(path, "rb") as file:
                self.add(name, file.read(LOG_BYTES), os.path.getmtime(path))
        except FileNotFoundError:
            pass
        except OSError as error:
            self.missed(path, str(error.strerror))

    def inputs(self, folder: str) -> None:
        for name in self.names_in(folder):
            path = os.path.join(folder, name)
            try:
                when = os.path.getmtime(path)
            except OSError:
                continue  # deleted meanwhile
            if re.match(r"pe-(input|warn|error)-\d+", name) and self.wanted["start"] <= when <= self.wanted["end"]:
                self.file(path, "pengine/" + name)

    def output(self, words: "list[str]", errors: int = subprocess.STDOUT) -> "bytes | None":
        """Return a command's output, or None if it cannot be run."""
        try:
            done = subprocess.run(
                words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors, timeout=_SECONDS
            )
        except subprocess.TimeoutExpired:
            return f"{words[0]}: timed out after {_SECONDS} s\n".encode()
        except OSError:
            return None
        return done.stdout

    def journal(self) -> bool:
        """Archive the cluster's systemd journal entries, and return whether there were any."""
        words = [
            "journalctl",
            "--quiet",
            "--no-pager",
            "-o",
            "short-iso-precise",
            f"--since=@{self.wanted['start']:.0f}",
            f"--until=@{min(self.wanted['end'], time.time()) + 1:.0f}",
        ]
        known = self.output([*words, *("--unit=" + unit for unit in self.wanted["units"])], errors=subprocess.DEVNULL)
        said = self.output([*words, *("-t" + name for name in self.wanted["programs"])], errors=subprocess.DEVNULL)
        there = set((known or b"").splitlines())
        further = b"".join(line for line in (said or b"").splitlines(True) if line.rstrip(b"\n") not in there)
        host = self.output([*words, *self.host_matches()], subprocess.DEVNULL) if self.wanted["commands"] else b""
        for name, data in (("journal", known), ("journal-programs", further), ("journal-host", host)):
            if data:
                if len(data) > LOG_BYTES:
                    self.cut.append(name)
                self.add(name + ".log", data[-LOG_BYTES:], time.time())
        if not known and os.geteuid() and self.output([*words[:3], "--lines=1", "_UID=0"], subprocess.DEVNULL) == b"":
            self.missed("the system's journal", "Permission denied")
        return bool(known or further)

    def host_matches(self) -> "list[str]":
        """Return journalctl's arguments for the kernel's messages, all warnings, and the units that the CIB names."""
        words = ["--lines=50000", "_TRANSPORT=kernel", "+", *(f"PRIORITY={level}" for level in range(5))]
        pattern = '<(primitive|template) .*class="(systemd|service)"'
        resources = self.output(["grep", "-hE", pattern, "--", *self.wanted["files"]], subprocess.DEVNULL) or b""
        for name in re.findall(r' type="([^"]+)"', resources.decode(errors="replace")):
            for unit in (name, name + ".service"):
                words += ["+", "_SYSTEMD_UNIT=" + unit, "+", "UNIT=" + unit]
        return words

    def syslog(self) -> None:
        """Add the syslog lines written by the cluster's programs."""
        programs = {name.encode() for name in self.wanted["programs"]}
        for path in sorted(path for pattern in self.wanted["syslogs"] for path in glob.glob(pattern)):
            try:
                when = os.path.getmtime(path)
                lines = read_log_tail(path)[0].splitlines(True) if when >= self.wanted["start"] else []
            except (OSError, EOFError, ValueError, lzma.LZMAError, zlib.error) as error:
                self.missed(path, getattr(error, "strerror", None) or str(error))
                continue
            spoken = ((SYSLOG_PROGRAM.search(line), line) for line in lines)
            data = b"".join(line for speaker, line in spoken if speaker and speaker[1] in programs)
            if data:
                self.add("syslog.log", data, when)

    def command(self, name: str, words: "list[str]") -> None:
        data = self.output(words)
        if data is not None:
            self.add(name, data, time.time())


def main() -> None:
    stream = sys.stdout.buffer
    stream.write(GREETING)
    stream.flush()
    packed = gzip.GzipFile(fileobj=stream, mode="wb", compresslevel=1)
    with packed, tarfile.open(fileobj=packed, mode="w|") as tar:
        Collector(json.loads(sys.argv[1]), tar).run()


if __name__ == "__main__":
    main()
