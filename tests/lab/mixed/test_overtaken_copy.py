"""A hashell node joins a Pacemaker DC while status updates overtake the DC's copy of the CIB."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

import pytest

from tests.lab.harness.mixed_cluster import NEW, OURS, MixedCluster, ask, digest
from tests.lab.harness.peerlab import Host, wait_for

pytestmark = pytest.mark.timeout(600)
ROUNDS = 3
#: Several writers keep an update in transit. They also postpone the DC's ping, which would repair a node's CIB.
#: They use node attributes, because Pacemaker starts an election when cibadmin changes `<status>`.
_STREAM = """touch /root/stream
for writer in 1 2 3 4; do
    n=0
    while [ -e /root/stream ]; do
        n=$((n + 1))
        attrd_updater --name "writer$writer" --update "$n"
    done &
done
wait
touch /root/stream-ended
"""


@pytest.fixture
def mixture(lab: None) -> Iterator[MixedCluster]:
    with MixedCluster.up((NEW, NEW, OURS)) as found:
        yield found


def test_change_through_a_node_that_has_just_joined_reaches_the_dc(mixture: MixedCluster) -> None:
    dc, _, joining = mixture.hosts
    mixture.boot(dc)
    wait_for("a DC", lambda: mixture.dc() == dc, 90, 0.5)
    dc.run("crm_attribute", "--name", "stonith-enabled", "--update", "false", check=True)
    dc.run("crm_attribute", "--name", "dc-preference", "--update", "pacemaker", check=True)
    for number in range(ROUNDS):
        if number:
            mixture.stop(joining)
        with _stream_status_updates(dc):
            if number:
                mixture.start(joining)
            else:
                mixture.boot(joining)
            wait_for("the join", lambda: "Online: [ node1 node3 ]" in ask(dc, "crm_mon", "-1"), 60, 0.5)
        assert mixture.dc() == dc
        delay = f"{61 + number}s"
        joining.run("hashell", "-y", "configure", "property", f"cluster-delay={delay}", check=True)
        assert f'value="{delay}"' in ask(dc, "cibadmin", "--query", "--scope", "crm_config"), f"round {number}"
        wait_for("equal digests", lambda: _read_digest(dc) == _read_digest(joining) != "", 15, 0.5)


def _read_digest(host: Host) -> str:
    return digest(ask(host, "cibadmin", "--query", "--local"))


@contextlib.contextmanager
def _stream_status_updates(host: Host) -> Iterator[None]:
    host.write("/root/stream.sh", _STREAM)
    host.run("sh", "-c", "rm -f /root/stream-ended; setsid sh /root/stream.sh >/dev/null 2>&1 </dev/null &", check=True)
    try:
        yield
    finally:
        host.run("rm", "/root/stream", check=True)
        wait_for("the last status update", host.place("/root/stream-ended").exists, 30)
