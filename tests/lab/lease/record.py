"""A small JSON file that accumulates the counts and best values of long runs across batches."""

from __future__ import annotations

import fcntl
import json
import os
from collections.abc import Mapping
from pathlib import Path

from hashell.system.atomicfile import write_atomically
from tests.lab.harness.peerlab import REPO

#: What begins so is the least of all portions, and the most; everything else is a sum.
_BEST = {"least ": min, "most ": max}


def add(name: str, counts: Mapping[str, float]) -> dict[str, float]:
    """Add `counts` to the named record in $HASHELL_RECORDS (default: build/records) and return the totals."""
    path = Path(os.environ.get("HASHELL_RECORDS", REPO / "build" / "records")) / f"{name}.json"
    path.parent.mkdir(parents=True, exist_ok=True)
    folder = os.open(path.parent, os.O_RDONLY)
    try:
        fcntl.flock(folder, fcntl.LOCK_EX)  # two labs may end at once
        totals: dict[str, float] = json.loads(path.read_text()) if path.exists() else {}
        for key, value in counts.items():
            join = next((best for start, best in _BEST.items() if key.startswith(start)), None)
            before = totals.get(key)
            totals[key] = value if before is None else join(before, value) if join else round(before + value, 3)
        write_atomically(path, json.dumps(totals, indent=2) + "\n")
    finally:
        os.close(folder)
    return totals
