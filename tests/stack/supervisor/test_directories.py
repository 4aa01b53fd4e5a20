"""A node's directories at start-up."""

from __future__ import annotations

import grp
import os
import pwd
from pathlib import Path

import pytest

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


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file away")
def test_a_cib_that_root_has_copied_stays_readable_for_the_cluster_user(tmp_path: Path) -> None:
    account = pwd.getpwnam("nobody")
    directories = {f"{name}_dir": tmp_path / name for name in ("ring", "state", "run", "agent", "log")}
    settings = NodeSettings(user="nobody", group=grp.getgrgid(account.pw_gid).gr_name, **directories)
    settings.cib_dir.mkdir(parents=True)
    paths = [settings.cib_dir / name for name in ("cib.xml", "shadow.draft", "cib-1.raw")]
    for path in paths:
        path.touch()
        path.chmod(0o644)
    os.link(paths[-1], tmp_path / "elsewhere")
    make_node_directories(settings)
    found = [(path.stat().st_uid, path.stat().st_mode & 0o777) for path in paths]
    assert found == [(account.pw_uid, 0o600), (0, 0o600), (0, 0o644)]
