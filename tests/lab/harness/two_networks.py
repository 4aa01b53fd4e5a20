"""The web service on two networks, each with a Corosync link, a virtual IP and a connected client."""

from __future__ import annotations

import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from hashell.deploy.cluster_init import conf_text
from hashell.deploy.setup_options import Options
from tests.lab.harness.peerlab import HOME, NET, PREFIX, Host, wait_for
from tests.lab.harness.ring import SECOND_NET, connect_second_network
from tests.lab.harness.waiting_clients import CLIENT_HOST
from tests.lab.harness.web_service import (
    NOW_AND_THEN,
    WARM,
    Ring,
    WebServiceLab,
    find_longest_gap,
    have_leases,
    read_responses,
)

#: By link number: the network, and the start of the names of its switch ports.
_NETS, _PORTS = (NET, SECOND_NET), (f"{PREFIX}v", f"{PREFIX}w")
_SERVICE = f"""{WARM}
primitive ip1 ocf:heartbeat:IPaddr2 params ip={SECOND_NET}.100 cidr_netmask=24 nic=eth1 op monitor interval=10s
colocation together inf: ip1 ip
"""
_POLL_SECONDS = 0.01
_WATCHED_SECONDS = 1.0  # after a link is up again
DOWN_SECONDS = 2.0
#: A fault takes the lab, a link number, and whether the fault begins or ends.
Fault = Callable[["TwoNetworkLab", int, bool], None]


@dataclass(frozen=True)
class _TwoLinks(Ring):
    """The corosync.conf that `cluster init` writes for two links."""

    def conf(self, count: int, voters: tuple[int, ...] = ()) -> str:
        links = [{f"node{number}": f"{net}.{number}" for number in range(1, count + 1)} for net in _NETS]
        return conf_text(links, Options(name="lab"), self.token)


@dataclass(frozen=True)
class Outage:
    """The longest gaps between answers for the client of the other network, in seconds."""

    down: float
    back: float  #: from the network's return until shortly after its link is up


class TwoNetworkLab(WebServiceLab):
    """Three nodes with two links. Both virtual IPs run on the same node."""

    @classmethod
    @contextmanager
    def start(cls, token_ms: int, *, real: bool = False) -> Iterator[Self]:
        """Yield the lab once both clients get answers. With `real`, the nodes run Corosync and Pacemaker."""
        with cls.up(_TwoLinks(token=token_ms), _SERVICE, real=real, visits=NOW_AND_THEN) as lab, ExitStack() as clients:
            connect_second_network(CLIENT_HOST.number)
            for link in range(len(_NETS)):
                clients.enter_context(_run_client(link))
                _wait_for_answer(link)
            lab.wait_idle()
            if not real:
                wait_for("a lease on every node", lambda: have_leases(lab), 60)
            yield lab

    def boot(self, host: Host) -> None:
        connect_second_network(host.number)
        super().boot(host)

    def read_ring_ids(self) -> list[str]:
        """Return each node's ring id, which changes with every new membership."""
        return [re.findall(r"Ring ID: *(\S+)", host.run("corosync-quorumtool", "-s").stdout)[0] for host in self.hosts]

    def are_links_up(self) -> bool:
        """Return whether every node reports both links to both peers as connected."""
        states = (re.findall(r"\bconnected", host.run("corosync-cfgtool", "-s").stdout) for host in self.hosts)
        return all(len(found) == len(_NETS) * (len(self.hosts) - 1) for found in states)

    def interrupt(self, link: int, fault: Fault) -> Outage:
        """Apply a fault to a link's network for `DOWN_SECONDS`, and watch the other network's client."""
        began = time.monotonic()
        fault(self, link, True)
        time.sleep(DOWN_SECONDS)
        ended = time.monotonic()
        fault(self, link, False)
        wait_for("both links", self.are_links_up, 60, 0.5)
        time.sleep(_WATCHED_SECONDS)
        _wait_for_answer(1 - link)
        answers = read_responses(_locate_log(1 - link), sys.maxsize)
        resumed = next(index for index, each in enumerate(answers) if each.answered > ended)
        return Outage(find_longest_gap(answers[: resumed + 1], began), find_longest_gap(answers, ended))


def stop_forwarding(lab: TwoNetworkLab, link: int, is_down: bool) -> None:
    """Have the switch drop the packets between the nodes, which keep their carrier."""
    _set_ports("bridge", link, lab.hosts, "isolated on" if is_down else "isolated off")


def switch_off(lab: TwoNetworkLab, link: int, is_down: bool) -> None:
    """Take the carrier from all nodes."""
    _set_ports("ip", link, lab.hosts, "down" if is_down else "up")


def unplug_holder(lab: TwoNetworkLab, link: int, is_down: bool) -> None:
    """Take the carrier from the node with the virtual IPs."""
    _set_ports("ip", link, [lab.active()] if is_down else lab.hosts, "down" if is_down else "up")


def _set_ports(program: str, link: int, hosts: Iterable[Host], state: str) -> None:
    batch = "".join(f"link set dev {_PORTS[link]}{host.number} {state}\n" for host in hosts)
    subprocess.run([program, "-batch", "-"], input=batch, text=True, check=True)


def _locate_log(link: int) -> Path:
    return HOME / f"visits-{link}"


def _wait_for_answer(link: int) -> None:
    asked = time.monotonic()

    def has_answer() -> bool:
        return any(each.answered > asked for each in read_responses(_locate_log(link)))

    wait_for(f"an answer on network {link}", has_answer, 60)


@contextmanager
def _run_client(link: int) -> Iterator[None]:
    _locate_log(link).write_text("")
    program = [sys.executable, str(Path(__file__).with_name("keepalive_client.py"))]
    words = [f"{_NETS[link]}.100", str(_locate_log(link)), str(_POLL_SECONDS)]
    client = subprocess.Popen(["ip", "netns", "exec", f"{PREFIX}{CLIENT_HOST.number}", *program, *words])
    try:
        yield
    finally:
        client.kill()
        client.wait()
