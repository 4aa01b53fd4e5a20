"""Text that omits a group but keeps its constraint gets the same warning as `configure delete`."""

from pathlib import Path

import pytest

from tests.support.hashellcommand import Hashell

KEPT = "primitive a ocf:pacemaker:Dummy\nprimitive b ocf:pacemaker:Dummy\nlocation ban g -inf: node1\n"


@pytest.mark.parametrize("push", [True, False])
def test_the_lost_ban_is_reported(hashell: Hashell, tmp_path: Path, push: bool) -> None:
    file = tmp_path / "in.crm"
    file.write_text(KEPT + "group g a b\n")
    assert hashell("-F", "configure", "load", "update", str(file)).code == 0
    file.write_text(KEPT)
    command = ("load", "push", str(file)) if push else ("filter", "sed /^group/d")
    assert "warning: ban: " in hashell("-F", "configure", *command).err
