"""The socket file by which Checkmk's agent recognizes a cluster node.

The agent calls `crm_mon` only if it finds this file or a process with the name of Pacemaker's controller. Using that
name would mislead the programs that look for a running Pacemaker. The file misleads none: nothing listens on it, and
neither Pacemaker 2 and 3 nor their clients use it.
"""

from __future__ import annotations

import contextlib
import logging
import os
import stat
from collections.abc import Iterator
from pathlib import Path

MARKER = Path("/run/crm/cib_ro")

log = logging.getLogger("hashelld")


@contextlib.contextmanager
def keep_marker(path: Path = MARKER) -> Iterator[None]:
    """Create the socket file, and remove it on exit. A failure is only logged, because the node must still start."""
    try:
        path.parent.mkdir(mode=0o755, exist_ok=True)
        path.unlink(missing_ok=True)
        os.mknod(path, stat.S_IFSOCK | 0o600)
    except OSError as error:
        log.warning("cannot create %s, so Checkmk will not detect the cluster: %s", path, error.strerror)
    try:
        yield
    finally:
        with contextlib.suppress(OSError):
            path.unlink()
