"""A node that requests its own fencing has another node execute it, whichever stack either runs."""

from __future__ import annotations

import pytest

from tests.lab.harness.mixed_cluster import NEW, OURS, MixedCluster, ask, configuration
from tests.lab.harness.peerlab import wait_for


@pytest.fixture(params=[(NEW, OURS, OURS), (OURS, NEW, NEW)], ids="-".join)
def mixture(lab, request):
    with MixedCluster.up(request.param) as cluster:
        yield cluster


def test_self_fencing_request_is_relayed_to_the_other_stack(mixture):
    lone, other, _ = mixture.hosts
    for host in mixture.hosts:
        mixture.boot(host)
    wait_for("all nodes online", mixture.online, 120, 0.5)
    other.write("/root/config.xml", configuration("hashell"))
    other.run("cibadmin", "-M", "--allow-create", "-o", "configuration", "-x", "/root/config.xml", check=True)
    wait_for("the services", lambda: mixture.oracle.where("w1") and mixture.idle(), 120, 0.5)
    lone.run("setsid", "-f", "sh", "-c", f"stonith_admin --reboot {lone.name} >/dev/null 2>&1 </dev/null")
    wait_for("the fencing", lambda: mixture.fenced, 60, 0.5)
    wait_for("its end", lambda: "pending" not in ask(other, "crm_mon", "-1").lower() and mixture.online(), 120, 1)
    assert mixture.fenced == [lone.name]
