"""The cache of images and packages, whose key changes with every change to their sources."""

from __future__ import annotations

import pytest

from tests.support.patience import wait_until
from tests.vm import images
from tests.vm.images import hash_files

CHANGES = {
    "edit": lambda path: path.write_text("new"),
    "rename": lambda path: path.rename(path.with_name("other")),
    "add": lambda path: path.with_name("other").touch(),
    "delete": lambda path: path.unlink(),
    "chmod": lambda path: path.chmod(0o755),
}


@pytest.mark.smoke
@pytest.mark.parametrize("change", CHANGES)
def test_copies_have_the_same_digest_until_one_changes(tmp_path, change):
    one, other = tmp_path / "one", tmp_path / "other"
    for root in (one, other):
        (root / "package/agents").mkdir(parents=True)
        (root / "package/agents/agent").write_text("old")
    assert hash_files(one, ["package"]) == hash_files(other, ["package"])
    CHANGES[change](other / "package/agents/agent")
    assert hash_files(one, ["package"]) != hash_files(other, ["package"])


@pytest.mark.smoke
def test_images_share_one_build_of_the_packages_and_old_ones_are_deleted(tmp_path, monkeypatch):
    home, source, builds = tmp_path / "home", tmp_path / "source", tmp_path / "builds"
    (source / "hashell").mkdir(parents=True)
    builder = tmp_path / "builder"
    builder.write_text(f'#!/bin/sh\necho >>{builds}\nmkdir "$8" && touch "$8/hashell_1.deb"\n')
    builder.chmod(0o755)

    def call(lab, verb, *arguments):
        assert verb == "image" or (lab.home / "hashell_1.deb").exists()
        return str(source)

    monkeypatch.setattr(images.sys, "executable", str(builder))
    monkeypatch.setattr(images.Lab, "call", call)
    built = [images.ensure_image(home, source, [f"package{number}"]) for number in range(6)]
    assert builds.read_text() == "\n"
    assert set((home / "images").iterdir()) == set(built[2:])
    wait_until(lambda: not any((home / "removed").iterdir()))
    (source / "hashell/new.py").touch()
    images.ensure_image(home, source, [])
    assert builds.read_text() == "\n\n"
