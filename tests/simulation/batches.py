"""A small file that records the seeds already run, so that many seeds can be run in batches.

Each line has the first and the last seed, the version of the code, the day, and the seeds that failed.
"""

from __future__ import annotations

import subprocess
from dataclasses import dataclass, replace
from pathlib import Path

from hashell.system.atomicfile import write_atomically


@dataclass(frozen=True)
class Batch:
    first: int
    last: int
    version: str
    day: str
    failed: tuple[int, ...] = ()

    @property
    def count(self) -> int:
        return self.last - self.first + 1

    def line(self) -> str:
        failed = ",".join(map(str, self.failed)) or "-"
        return f"{self.first}\t{self.last}\t{self.version}\t{self.day}\t{failed}"

    @classmethod
    def read(cls, line: str) -> Batch:
        first, last, version, day, failed = line.split("\t")
        return cls(int(first), int(last), version, day, tuple(map(int, failed.split(","))) if failed != "-" else ())

    def is_continued_by(self, other: Batch) -> bool:
        """Return whether the other batch directly continues this one."""
        return (other.first, other.version, other.day) == (self.last + 1, self.version, self.day)


def version() -> str:
    """Return the Git version of the running code."""
    asked = ["git", "describe", "--always", "--dirty"]
    return subprocess.run(asked, capture_output=True, text=True, check=False).stdout.strip() or "unknown"


class Record:
    """The file that lists all batches."""

    def __init__(self, path: Path) -> None:
        self._path = path
        lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
        self.batches = [Batch.read(line) for line in lines]

    @property
    def next_seed(self) -> int:
        return max((batch.last for batch in self.batches), default=-1) + 1

    def add(self, batch: Batch) -> None:
        """Save a batch at once, merging it with the last one if it continues that."""
        if self.batches and self.batches[-1].is_continued_by(batch):
            before = self.batches.pop()
            batch = replace(before, last=batch.last, failed=before.failed + batch.failed)
        self.batches.append(batch)
        self._path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(self._path, "".join(p.line() + "\n" for p in self.batches))

    def sum(self, what: str = "clusters") -> str:
        seeds = sum(batch.count for batch in self.batches)
        failed = sum(len(batch.failed) for batch in self.batches)
        return f"{seeds} {what} so far, {failed} failed"
