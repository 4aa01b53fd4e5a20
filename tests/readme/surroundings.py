"""The environment in which the README runs: a home directory, the example site's address, and cleanup."""

from __future__ import annotations

import asyncio
import contextlib
import fcntl
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.authoring.example_configs import EXAMPLES
from hashell.demo import port_is_free, site_of
from hashell.stack.embedded import EmbeddedCluster


def environment(home: Path, programs: Path | None = None) -> dict[str, str]:
    """Return the environment of a user who has just logged in."""
    path = f"{os.defpath}:/usr/sbin:/sbin"
    return {"HOME": str(home), "LANG": "C.UTF-8", "PATH": f"{programs}:{path}" if programs else path}


@contextlib.contextmanager
def clusters(home: Path) -> Iterator[None]:
    """Run one reader at a time, because all use the same address, and stop its clusters afterwards."""
    with open(Path(tempfile.gettempdir()) / f"hashell-example-site-{os.getuid()}", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        address, port = site_of(EXAMPLES / "web-cluster.crm")
        if not port_is_free((address, port)):
            pytest.skip(f"{address}:{port} is in use, perhaps by a demo")
        try:
            yield
        finally:
            for plan in home.rglob("cluster.json"):
                nodes = EmbeddedCluster(plan.parent)
                for name in nodes.names:
                    asyncio.run(nodes.kill_node(name))
