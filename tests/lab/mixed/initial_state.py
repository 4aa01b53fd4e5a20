"""The initial configuration of a mixed cluster."""

from __future__ import annotations

from tests.lab.harness.mixed_cluster import FORMER, OLD, OURS, MixedCluster, configuration
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import Host, wait_for


def begin(mixture: MixedCluster, leader: str = "") -> None:
    """Start all nodes with the first as DC, and give each a resource."""
    first, *others = mixture.hosts
    mixture.boot(first, FORMER if mixture.of(OLD) else "")
    wait_for("a DC", lambda: mixture.dc() == first, 90, 0.5)
    for host in others:
        mixture.boot(host)
    wait_for("all nodes online", mixture.online, 120, 0.5)
    _load(mixture, first, leader or ("hashell" if mixture.kinds[1] == OURS else "pacemaker"))
    mixture.settle(uptime())


def _load(mixture: MixedCluster, host: Host, leader: str) -> None:
    host.write("/root/config.xml", configuration(leader))
    load = "cibadmin --modify --allow-create --scope configuration --xml-file /root/config.xml"
    host.run(*load.split(), check=True)
