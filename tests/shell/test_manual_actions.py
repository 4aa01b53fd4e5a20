"""`maintenance action` respects the records about data."""

from __future__ import annotations

from pathlib import Path

from tests.shell.runningcib import let_run
from tests.support.hashellcommand import Hashell

SETUP = "primitive s ocf:pacemaker:Stateful\nclone c s meta promotable=true\n"


def test_manual_action_does_not_promote_an_outdated_replica(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("configure", stdin=SETUP).code == 0
    outdate = ("node", "attribute", "node2", "set", "master-s", "-1")
    assert hashell("--accept-risk=outdated-replica", *outdate).code == 0
    let_run(cib_file, s="node2")
    result = hashell("-F", "maintenance", "action", "s", "promote", "ssh")
    assert result.code == 11 and "outdated-replica" in result.err
