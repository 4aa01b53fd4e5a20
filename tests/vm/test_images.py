"""The cache key of an image changes with every change to its sources."""

from __future__ import annotations

import pytest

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
