"""The check that the cluster user can read the installation."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.supervisor.installation import check_installation, find_unreadable

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="only root can act as another user")
FILES = ("lib/package/__init__.py", "lib/package/inner/late.so", "lib/package/__pycache__/cached.py")


@pytest.fixture
def root() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        for file in FILES:
            Path(name, file).parent.mkdir(parents=True, exist_ok=True)
            Path(name, file).touch()
        for path in (Path(name), *Path(name).rglob("*")):
            path.chmod(0o755)
        yield Path(name)


@pytest.mark.parametrize("closed", ["", "lib", "lib/package/inner", "lib/package/inner/late.so"])
def test_the_outermost_unreadable_path_prevents_the_start(root: Path, closed: str) -> None:
    (root / closed).chmod(0o700)
    with pytest.raises(HashellError) as raised:
        check_installation(NodeSettings(user="nobody"), [str(root / "lib/package")])
    assert raised.value.diagnostics[0].path == str(root / closed)


def test_private_bytecode_and_an_unlistable_parent_do_no_harm(root: Path) -> None:
    root.chmod(0o711)
    (root / "lib/package/__pycache__").chmod(0o700)
    assert not list(find_unreadable(NodeSettings(user="nobody"), [str(root / "lib/package")]))
