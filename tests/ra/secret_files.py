"""Stores a resource's secret as a node does."""

from __future__ import annotations

import hashlib
from pathlib import Path


def keep(folder: Path, resource: str, name: str, value: str, sign: str | None = None) -> None:
    (folder / resource).mkdir(parents=True, exist_ok=True)
    (folder / resource / name).write_text(value + "\n")
    (folder / resource / f"{name}.sign").write_text((sign or hashlib.md5(value.encode()).hexdigest()) + "\n")
