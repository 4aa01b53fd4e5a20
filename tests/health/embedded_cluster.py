"""A fixture with two embedded nodes."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.stack.embedded.cluster import EmbeddedCluster
from tests.support.hashellcommand import Hashell


@pytest.fixture
def cluster(hashell: Hashell, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[EmbeddedCluster]:
    monkeypatch.delenv("CIB_file")
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "embedded"))
    try:
        assert hashell("-w", "cluster", "start", "--embedded", "2").code == 0
        yield EmbeddedCluster()
    finally:
        hashell("cluster", "destroy", "-y")
