"""All nodes lose contact for a moment: the virtual IP resumes in place, and nothing is restarted or fenced."""

from __future__ import annotations

import time

import pytest

from tests.lab.harness.peerlab import wait_for
from tests.lab.harness.web_service import COLD, Ring, WebServiceLab, drop_out, find_longest_gap, have_leases


@pytest.mark.parametrize("transport, voters", [("knet", ()), ("udpu", (3,))])
def test_the_address_resumes_without_a_restart(lab: None, transport: str, voters: tuple[int, ...]) -> None:
    with WebServiceLab.up(Ring(transport, 300), COLD, voters=voters) as cluster:
        wait_for("a lease on every node", lambda: have_leases(cluster), 60)
        cluster.wait_idle()
        holder = cluster.active()
        server = holder.read("/run/nginx.pid")
        delays = []
        for seconds in (1, 2, 4):
            began = time.monotonic()
            lasted = drop_out(cluster.hosts, seconds)
            cluster.wait_served()
            delays.append(find_longest_gap(cluster.visits(), began) - lasted)
            cluster.wait_online()
            cluster.wait_idle()
            assert {visit.host for visit in cluster.visits() if visit.answered > began} == {holder.name}
            assert holder.read("/run/nginx.pid") == server and not cluster.power.asked
        assert min(delays) <= 0.3, delays  # a busy host can delay the client in any one round
