"""The socket file for Checkmk exists while the node runs, and never prevents its start."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.stack.hashelld import keep_marker


def test_marker_is_a_socket_until_the_node_stops(tmp_path: Path) -> None:
    path = tmp_path / "crm/cib_ro"
    with keep_marker(path):
        assert path.is_socket()
    assert not path.exists()


def test_leftover_link_is_replaced_and_not_followed(tmp_path: Path) -> None:
    path, target = tmp_path / "cib_ro", tmp_path / "target"
    path.symlink_to(target)
    with keep_marker(path):
        assert path.is_socket() and not target.exists()


def test_unusable_directory_is_only_logged(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    (tmp_path / "crm").touch()
    with keep_marker(tmp_path / "crm/cib_ro"):
        assert [record.levelname for record in caplog.records] == ["WARNING"]
