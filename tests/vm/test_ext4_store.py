"""The ext4 store detects lost files and damage in a real image. These tests need e2fsprogs but no guests."""

from __future__ import annotations

import os
import subprocess

import pytest

from tests.writecheck.ext4 import Ext4Store

pytestmark = pytest.mark.smoke


def run_debugfs(directory, request):
    subprocess.run(["debugfs", "-w", "-R", request, "disk"], cwd=directory, check=True, capture_output=True)


@pytest.fixture
def store(tmp_path):
    (tmp_path / "disk").touch()
    os.truncate(tmp_path / "disk", 8 << 20)
    (tmp_path / "content").write_text("value")
    store = Ext4Store(tmp_path / "disk", connect=pytest.fail)
    store.format()
    run_debugfs(tmp_path, "write content key")
    return store


def test_intact_image_is_clean(store):
    assert (store.read_all(), store.find_damage()) == ({"key": "value"}, "")


@pytest.mark.parametrize(("damage", "contents"), [("unlink key", {}), ("freei key", {"key": "value"})])
def test_damage_is_reported(store, tmp_path, damage, contents):
    run_debugfs(tmp_path, damage)
    assert store.find_damage()
    assert store.read_all() == contents
