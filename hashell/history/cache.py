"""A disk cache for unpacked cluster reports, and for logs and scheduler inputs fetched from other nodes.

The files outlive the command, so that the user can still open the paths that it printed.
"""

from __future__ import annotations

import os
import re
import shutil
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from hashell.settings import cache_dir

_OWNED = re.compile(r"of-(\d+)-")
_KEPT = 7 * 86400.0  # seconds after which an unused directory is deleted


def history_cache_dir() -> Path:
    """Create and return the user's history cache directory, or a temporary directory if that is not writable."""
    folder = cache_dir(os.environ) / "records"
    try:
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)
        if os.access(folder, os.W_OK):
            return folder
    except OSError:
        pass
    return Path(tempfile.mkdtemp(prefix="hashell-history-"))


def create_process_dir() -> Path:
    """Create an empty history cache directory for this process, and delete old ones.

    Of the directories left by exited processes, only the newest is kept.
    """
    base = history_cache_dir()
    ended = []
    for old in base.iterdir():
        try:
            changed, owner = old.stat().st_mtime, _OWNED.match(old.name)
        except OSError:
            continue
        if changed < time.time() - _KEPT:
            shutil.rmtree(old, ignore_errors=True)
        elif owner and not Path("/proc", owner[1]).exists():
            ended.append((changed, old))
    for _, old in sorted(ended)[:-1]:
        shutil.rmtree(old, ignore_errors=True)
    return Path(tempfile.mkdtemp(prefix=f"of-{os.getpid()}-", dir=base))


def ensure_cached_dir(name: str, fill: Callable[[Path], None]) -> Path:
    """Return the named history cache directory, calling `fill` to populate it if it does not exist yet.

    If `fill` raises, no partial directory remains.
    """
    target = history_cache_dir() / name
    if not target.is_dir():
        made = create_process_dir()
        try:
            fill(made)
            made.rename(target)
        except BaseException:
            shutil.rmtree(made, ignore_errors=True)
            if not target.is_dir():  # otherwise another process created it first
                raise
    os.utime(target)
    return target
