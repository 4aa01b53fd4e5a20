"""The outage after nginx is killed or its address is removed, with monitors every 10 s, beside Pacemaker.

Both stacks run the same two groups on two nodes with systemd. The faults are spread evenly over the monitor interval.
The client keeps its connection, sets no timeout, and reconnects after an error.
"""

from __future__ import annotations

import statistics
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import pairwise

from lxml import etree

from tests.lab.harness import peerlab, web_service
from tests.lab.harness.connected_client import CLIENT_ADDRESS, PAUSE, connect
from tests.lab.harness.fencing import add_controller_addresses
from tests.lab.harness.peerlab import NET, Host, wait_for

_INTERVAL = 10
_TOKEN_MS = 3000
_UNIT_ADDRESS, _AGENT_ADDRESS = f"{NET}.100", f"{NET}.101"
_CALM_SECONDS = 0.5  # the least time from a recovery to the next fault
# Debian's nginx otherwise logs to stderr, and the OCF agent's start waits for that to be closed.
_NGINX = """error_log /var/log/{name}.log;
pid /run/{name}.pid;
events {{}}
http {{
    access_log off;
    server {{
        listen {port};
        return 200;
    }}
}}
"""
_CONFIGURATION = f"""property stonith-enabled=false load-threshold=1000%
rsc_defaults resource-stickiness=100
primitive unit-ip ocf:heartbeat:IPaddr2 params ip={_UNIT_ADDRESS} cidr_netmask=24 op monitor interval={_INTERVAL}s
primitive unit systemd:nginx op monitor interval={_INTERVAL}s
group by-systemd unit-ip unit
primitive agent-ip ocf:heartbeat:IPaddr2 params ip={_AGENT_ADDRESS} cidr_netmask=24 op monitor interval={_INTERVAL}s
primitive agent ocf:heartbeat:nginx params configfile=/etc/nginx/agent.conf op monitor interval={_INTERVAL}s
group by-agent agent-ip agent
location unit-home by-systemd inf: node1
location agent-home by-agent inf: node1
"""
# The workers are killed too, because they would otherwise keep serving. systemd may end them first.
_KILL = "main=$(cat /run/{}.pid); workers=$(pgrep -P $main); kill -KILL $main || exit; kill -KILL $workers || true"


@dataclass(frozen=True)
class _Case:
    title: str
    resource: str  #: whose monitor finds the fault
    address: str
    port: int
    command: str


_CASES = (
    _Case("nginx killed, systemd", "unit", _UNIT_ADDRESS, 80, _KILL.format("nginx")),
    _Case("nginx killed, OCF", "agent", _AGENT_ADDRESS, 8080, _KILL.format("agent")),
    _Case("address removed, systemd", "unit-ip", _UNIT_ADDRESS, 80, f"ip address del {_UNIT_ADDRESS}/24 dev eth0"),
)


def main(runs: int) -> int:
    """Measure `runs` faults of each case on both stacks, and print the table. Each run takes about a minute."""
    if why := peerlab.missing():
        print(f"skipped the service crash benchmark: {why}")
        return 0
    hashell, pacemaker = _measure_stack(runs, real=False), _measure_stack(runs, real=True)
    print(f"\noutage of a connected client, in seconds; median (range) of {runs} faults; monitors every {_INTERVAL} s")
    row = "{:<26}{:>20}{:>22}".format
    print(row("", "hashell", "Pacemaker"))
    for case in _CASES:
        print(row(case.title, _format_range(hashell[case]), _format_range(pacemaker[case])))
    print(f"load average {web_service.load():.1f}")
    return 0


def _format_range(seconds: list[float]) -> str:
    return f"{statistics.median(seconds):.2f} ({min(seconds):.2f}-{max(seconds):.2f})"


def _measure_stack(runs: int, *, real: bool) -> dict[_Case, list[float]]:
    outages: dict[_Case, list[float]] = {case: [] for case in _CASES}
    with _start_cluster(real=real) as host:
        for case in _CASES:
            for run in range(runs):
                phase = (run + 0.5) / runs * _INTERVAL
                outages[case].append(_measure_fault(host, case, phase))
                stack = "Pacemaker" if real else "hashell"
                print(f"  {stack}, {case.title}, {phase:.1f} s after a monitor: {outages[case][-1]:.2f} s", flush=True)
    return outages


def _measure_fault(host: Host, case: _Case, phase: float) -> float:
    """Inject a fault `phase` seconds after a monitor, and return the longest time between two answers."""
    call, first_run = wait_for(f"the monitor of {case.resource}", lambda: _read_monitor(host, case.resource))
    with connect(case.address, case.port) as answers:
        time.sleep(_CALM_SECONDS)
        time.sleep((first_run + phase - time.time()) % _INTERVAL)
        del answers[:-1]
        host.run("sh", "-c", case.command, check=True)
        injected = time.monotonic()
        wait_for("an answer", lambda: answers[-1] > injected + 5 * PAUSE, 60, 0.05)
        wait_for("a restart", lambda: (_read_monitor(host, case.resource) or (call,))[0] != call, 60, 0.5)
        restarted = time.monotonic()
        wait_for("an answer after the restart", lambda: answers[-1] > restarted, 60, 0.05)
        return max(later - earlier for earlier, later in pairwise(answers[:]))


def _read_monitor(host: Host, resource: str) -> tuple[str, float] | None:
    """Return the call id of a resource's successful monitor and the time of its first run, to within half a second."""
    path = f"//node_state[@uname='{host.name}']//lrm_rsc_op[@id='{resource}_monitor_{_INTERVAL}000'][@rc-code='0']"
    if not (text := host.run("cibadmin", "--query", "--xpath", path).stdout):
        return None
    entry = etree.fromstring(text)
    return entry.get("call-id"), int(entry.get("last-rc-change")) + 0.5


@contextmanager
def _start_cluster(*, real: bool) -> Iterator[Host]:
    """Yield the node that runs both groups."""
    hosts = [Host(1), Host(2)]
    peerlab.down()
    try:
        add_controller_addresses(CLIENT_ADDRESS)
        conf = peerlab.peerlab("conf", str(len(hosts)), "udpu", str(_TOKEN_MS))
        for host in hosts:
            if real:
                peerlab.boot(host.number)
                host.write("/etc/corosync/corosync.conf", conf)
            else:
                peerlab.make_ours_with_systemd(host, len(hosts), _TOKEN_MS)
            host.run("hostname", host.name, check=True)
            host.run("systemctl", "disable", "nginx", check=True)
            host.write("/etc/nginx/nginx.conf", _NGINX.format(name="nginx", port=80))
            host.write("/etc/nginx/agent.conf", _NGINX.format(name="agent", port=8080))
            host.start_unit("pacemaker" if real else "hashelld")
        first = hosts[0]
        wait_for("both nodes online", lambda: "Online: [ node1 node2 ]" in first.run("crm_mon", "-1").stdout)
        first.write("/root/web.crm", _CONFIGURATION)
        first.run("crm" if real else "hashell", "-F", "configure", "load", "update", "/root/web.crm", check=True)
        for name in ("unit", "agent"):
            wait_for(f"the start of {name}", lambda name=name: _read_monitor(first, name), 60, 0.5)
        yield first
    finally:
        peerlab.down()
