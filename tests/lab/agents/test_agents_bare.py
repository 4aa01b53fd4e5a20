"""Pacemaker's agents on a hashell node without Pacemaker's tools use the bundled equivalents."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import Host, wait_for

TOOLS = ("attrd_updater", "crm_attribute", "crm_master", "crm_mon", "crm_node")
#: Their scripts start a tool for each attribute, which takes long on a busy machine.
TIMES = "op start timeout=600s op stop timeout=600s op monitor interval=10s timeout=600s"
CONFIG = f"""property stonith-enabled=false
primitive net ocf:pacemaker:ping params host_list=127.0.0.1 multiplier=7 dampen=0 {TIMES}
primitive facts ocf:pacemaker:SysInfo {TIMES}
primitive db ocf:pacemaker:Stateful {TIMES} op promote timeout=600s op demote timeout=600s
clone dbs db meta promotable=true
"""


@pytest.fixture(scope="module")
def host(lab: None) -> Iterator[Host]:
    made = peerlab.up_ours(1)[0]
    wait_for("a DC", lambda: "node1" in made.run("crmadmin", "-D").stdout, 180)
    for tool in TOOLS:
        made.run("mv", f"/usr/sbin/{tool}", "/root/", check=True)
    # The executor looks for them when it starts.
    made.run("sh", "-c", "kill $(pgrep -x hashelld-lrmd)", check=True)
    yield made


@pytest.mark.timeout(1800)
def test_pacemakers_agents_set_attributes_without_pacemakers_tools(host: Host) -> None:
    assert host.run("test", "-x", "/usr/lib/ocf/resource.d/pacemaker/ping").returncode == 0
    host.write("/root/config.crm", CONFIG)
    wait_for(
        "the configuration",
        lambda: host.run("hashell", "configure", "load", "update", "/root/config.crm", timeout=120).returncode == 0,
    )

    def value(name: str) -> str:
        return host.run("hashell", "node", "status-attr", "node1", "show", name).stdout.rpartition("value=")[2].strip()

    wait_for("the attribute of ping", lambda: value("pingd") == "7", 300)
    wait_for("the last attribute of SysInfo", lambda: value("#health_disk") == "green", 600)
    wait_for("the promotion score", lambda: value("master-db").isdecimal(), 300)
    wait_for("the promotion", lambda: "Promoted: [ node1 ]" in host.run("hashell", "status").stdout, 300)
