"""The outage that a polling client sees after a stall, a dropout or a power loss, beside Pacemaker and keepalived.

hashell runs with token 300, and with the opt-in 150. Pacemaker runs with Corosync's default of 3000, and with 300.
keepalived advertises every 0.1 s. tools/pages/outagechart.py draws the table.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import product

from tests.lab.harness import extras, peerlab, stalls, web_service
from tests.lab.harness.fencing import is_on
from tests.lab.harness.peerlab import Host, LabError, wait_for
from tests.lab.harness.web_service import ADDRESS, NGINX, WARM, Ring, WebServiceLab

_VISITS = peerlab.HOME / "visits"
_FAULT_SECONDS = 2.0  # of a stall and of a dropout
_DEFAULT_TOKEN_MS, _COROSYNC_TOKEN_MS = 300, 3000
#: The opt-in profile in docs/operate/fast-failover.md.
_SHORT_TOKEN = Ring("knet", 150, ("join: 30", "token_retransmits_before_loss_const: 2"))
_CALM_SECONDS = 5.0  # before a fault, so that failover plans are ready
_OBSERVED_SECONDS = 20.0  # after a stall or a dropout, to include late restarts and fencing
_ANSWER_SECONDS = 30.0  # the longest further wait for keepalived
_ADVERT_SECONDS = 0.1
# Without the global setting, the client's ARP cache can name the wrong host after several have held the address.
_KEEPALIVED_CONF = """global_defs {{
    vrrp_higher_prio_send_advert true
}}
vrrp_instance web {{
    version 3
    interface eth0
    virtual_router_id 7
    advert_int {interval}
    priority {priority}
    virtual_ipaddress {{
        {address}/24
    }}
}}
"""


@dataclass(frozen=True)
class Outage:
    """What one fault cost."""

    seconds: float
    power_cycles: int  #: requests that reached the fence device
    restarts: int | None  #: of the web servers; None after a power loss, which always restarts one
    has_ended: bool = True  #: False if the client still had no answer, so that `seconds` is a lower bound


_Results = dict[str, dict[str, list[Outage]]]  # by stack and fault


class _NoAnswer(LabError):
    """The client gets no answer from the keepalived host that should have the address."""


class _Cluster:
    """hashell or Pacemaker in the web service lab."""

    def __init__(self, lab: WebServiceLab) -> None:
        self.hosts, self.active, self.restore = lab.hosts, lab.active, lab.restore
        self._lab = lab

    def count_power_cycles(self) -> int:
        return len(self._lab.power.asked)

    def lose_active(self) -> float:
        """Power off the node with the address, and return the client's outage."""
        return self._lab.lose(self.active()).gap


class _Keepalived:
    """Three hosts with keepalived. The first has the highest priority, so it always takes the address back."""

    def __init__(self) -> None:
        self.hosts = [Host(number) for number in (1, 2, 3)]
        for host in self.hosts:
            self._boot(host)

    def active(self) -> Host:
        return self.hosts[0]

    def restore(self) -> None:
        for host in self.hosts:
            if not is_on(host.number):
                self._boot(host)
        _wait_for_answer(self.active())

    def count_power_cycles(self) -> int:
        return 0  # keepalived has no fencing.

    def lose_active(self) -> float:
        """Power off the host with the address, and return the client's outage."""
        began = time.monotonic()
        self.active().kill()
        _wait_for_answer(self.hosts[1])
        return _find_longest_gap(began)

    @staticmethod
    def _boot(host: Host) -> None:
        peerlab.peerlab("host", str(host.number), f"{extras.keepalived_layer()}:{peerlab.HOME / 'image-trixie'}")
        host.write("/etc/nginx/nginx.conf", NGINX % host.name)
        conf = _KEEPALIVED_CONF.format(interval=_ADVERT_SECONDS, priority=160 - 10 * host.number, address=ADDRESS)
        host.write("/etc/keepalived/keepalived.conf", conf)
        host.run("sh", "-c", "(nginx && keepalived --vrrp) >/dev/null 2>&1", check=True)


def main(runs: int) -> int:
    """Measure the three stacks and print the table."""
    if why := peerlab.missing():
        print(f"skipped the client outage benchmark: {why}")
        return 0
    default, corosync = Ring("knet", _DEFAULT_TOKEN_MS), Ring("knet", _COROSYNC_TOKEN_MS)
    results: _Results = {}
    for name, ring, real in (("hashell", default, False), ("Pacemaker", corosync, True)):
        with WebServiceLab.up(ring, WARM, real=real) as lab:
            results[name] = _measure_faults(name, _Cluster(lab), runs)
    with _start_keepalived() as hosts:
        results["keepalived"] = _measure_faults("keepalived", hosts, runs)
    for name, ring, real in (("hashell", _SHORT_TOKEN, False), ("Pacemaker", default, True)):
        with WebServiceLab.up(ring, WARM, real=real) as lab:
            results[f"{name}, token {ring.token}"] = {"power loss": _measure_power_losses(_Cluster(lab), runs)}
    print(f"\n{format_table(results)}")
    print(f"load average {web_service.load():.1f}")
    return 0


def format_table(results: _Results) -> str:
    """Return a row for each fault and stack."""

    def format_gap(outage: Outage) -> str:
        return f"{outage.seconds:.2f}" if outage.has_ended else f">{outage.seconds:.2f}"

    row = "{:<33}{:>8}{:>8}{:>8}{:>6}{:>8}{:>10}".format
    lines = ["longest gap between answers, in seconds; fencings and restarts in all runs"]
    lines.append(row("", "median", "best", "worst", "runs", "fenced", "restarts"))
    for fault, stack in product(next(iter(results.values())), results):
        if outages := sorted(results[stack].get(fault, ()), key=lambda outage: outage.seconds):
            gaps = map(format_gap, (outages[len(outages) // 2], outages[0], outages[-1]))
            fenced = sum(outage.power_cycles for outage in outages)
            restarts = "-" if outages[0].restarts is None else sum(outage.restarts for outage in outages)
            lines.append(row(f"{fault}, {stack}", *gaps, len(outages), fenced, restarts))
    return "\n".join(lines)


def _measure_faults(name: str, stack: _Cluster | _Keepalived, runs: int) -> dict[str, list[Outage]]:
    def stall(seconds: float) -> None:
        with stalls.freeze(stack.active()):
            time.sleep(seconds)

    def drop_out(seconds: float) -> None:
        web_service.drop_out(stack.hosts, seconds)

    outages = {}
    for title, fault in {"stall": stall, "dropout": drop_out}.items():
        outages[title] = [_measure_interruption(stack, fault, _FAULT_SECONDS, run / runs) for run in range(runs)]
    outages["power loss"] = _measure_power_losses(stack, runs)
    print(f"  measured {name}", flush=True)
    return outages


def _measure_interruption(
    stack: _Cluster | _Keepalived, fault: Callable[[float], None], seconds: float, phase: float = 0.0
) -> Outage:
    stack.restore()
    time.sleep(_CALM_SECONDS + phase * _ADVERT_SECONDS)
    servers = [host.read("/run/nginx.pid") for host in stack.hosts]
    began, cycles = time.monotonic(), stack.count_power_cycles()
    fault(seconds)
    time.sleep(_OBSERVED_SECONDS)
    is_restored = True
    try:
        stack.restore()
    except _NoAnswer:
        is_restored = False
    gap, has_ended = (_find_longest_gap(began), True) if is_restored else _find_open_gap(began)
    restarts = sum(host.read("/run/nginx.pid") != pid for host, pid in zip(stack.hosts, servers, strict=True))
    print(f"  {fault.__name__} for {seconds} s: {gap:.2f} s", flush=True)
    outage = Outage(gap, stack.count_power_cycles() - cycles, restarts, has_ended)
    if not is_restored:
        stack.lose_active()  # A takeover announces the address again, so the next fault starts with a working client.
    return outage


def _measure_power_losses(stack: _Cluster | _Keepalived, runs: int) -> list[Outage]:
    outages = []
    stack.restore()
    for run in range(runs):
        time.sleep(_CALM_SECONDS + run / runs * _ADVERT_SECONDS)
        before = stack.count_power_cycles()
        gap = stack.lose_active()
        stack.restore()
        outages.append(Outage(gap, stack.count_power_cycles() - before, None))
        print(f"  power loss: {outages[-1]}", flush=True)
    return outages


@contextmanager
def _start_keepalived() -> Iterator[_Keepalived]:
    peerlab.down()
    try:
        stack = _Keepalived()
        with web_service.run_client_host(_VISITS, *web_service.CLOSE):
            yield stack
    finally:
        peerlab.down()


def _wait_for_answer(host: Host) -> None:
    since = time.monotonic()

    def has_answered() -> bool:
        latest = web_service.read_responses(_VISITS)[-1:]
        return any(visit.host == host.name and visit.answered > since for visit in latest)

    try:
        wait_for(f"an answer from {host.name}", has_answered, _ANSWER_SECONDS)
    except LabError as error:
        raise _NoAnswer(str(error)) from None


def _find_open_gap(since: float) -> tuple[float, bool]:
    """Return the longest time without an answer from `since` until now, and whether an answer ended it."""
    answers = [visit.answered for visit in web_service.read_responses(_VISITS, sys.maxsize) if visit.answered > since]
    closed = _find_longest_gap(since) if answers else 0.0
    current = time.monotonic() - max(answers, default=since)
    return max(closed, current), closed >= current


def _find_longest_gap(since: float) -> float:
    return web_service.find_longest_gap(web_service.read_responses(_VISITS, sys.maxsize), since)
