"""A node's directories at start-up."""

from __future__ import annotations

from pathlib import Path

from hashell.settings import NodeSettings
from hashell.stack.supervisor.directories import make_node_directories


def test_existing_copies_of_the_cib_become_private(tmp_path: Path) -> None:
    settings = NodeSettings(
        user="", **{f"{name}_dir": tmp_path / name for name in ("ring", "state", "run", "agent", "log")}
    )
    make_node_directories(settings)
    paths = [settings.cib_dir / name for name in ("cib.xml", "cib-7.raw", "shadow.draft", "cib.last")]
    for path in paths:
        path.touch()
        path.chmod(0o640)
    make_node_directories(settings)
    assert [path.stat().st_mode & 0o777 for path in paths] == [0o600, 0o600, 0o600, 0o640]
