"""A cluster that starts while one of its remote nodes is switched off."""

from __future__ import annotations

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.fencing import mon
from tests.lab.harness.peerlab import NET, Host, wait_for
from tests.lab.harness.remotes import boot_remote, give_key

pytestmark = pytest.mark.timeout(900)
_CONFIGURATION = f"""property stonith-enabled=false
primitive node2 ocf:pacemaker:remote params server={NET}.2 op start timeout=600s interval=0
primitive node3 ocf:pacemaker:remote params server={NET}.3 op start timeout=600s interval=0
primitive app ocf:pacemaker:Dummy op monitor interval=10s
clone apps app
"""


def test_clones_run_on_the_others_before_the_attempt_to_connect_is_over(lab: None) -> None:
    boot_remote(Host(2))
    member = Host(1)
    peerlab.make_ours(member, 1)
    give_key(member)
    peerlab.start_ours(member)
    wait_for("the member online", lambda: "Online: [ node1 ]" in mon(member), 240)
    member.write("/root/config.crm", _CONFIGURATION)
    member.run("hashell", "-F", "configure", "load", "update", "/root/config.crm", timeout=120, check=True)
    wait_for("the clone", lambda: "Started: [ node1 node2 ]" in mon(member))
    member.run("crm_resource", "--fail", "-r", "app", "-N", "node1", check=True)
    wait_for("a new start", lambda: _starts(member) > 1)
    assert "node3 start" not in mon(member), "the attempt to connect is over"


def _starts(member: Host) -> int:
    return member.read("/var/log/hashell/hashell.log").count("result of app_start_0 on node1: rc=0")
