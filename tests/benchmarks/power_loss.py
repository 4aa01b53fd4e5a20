"""The outage of a virtual IP and nginx on two nodes after a power loss or a hang, beside Pacemaker.

Both stacks run the same group, fence device and token timeout. Each fault hits the node that runs the service, which
from the second run on is also the DC.
"""

from __future__ import annotations

import math
import random
import statistics
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from itertools import pairwise

from hashell.stack.corosyncconf.timing import TOLERANT_TOKEN_MS
from tests.lab.docs.ipmi import Controllers
from tests.lab.harness import connected_client, extras, peerlab, stalls, web_service
from tests.lab.harness.fencing import is_on, mon
from tests.lab.harness.peerlab import NET, Host, LabError, wait_for
from tests.lab.harness.redfish import PASSWORD, USER, Power
from tests.lab.harness.web_service import ADDRESS, COLD, Ring, WebServiceLab

_CLOUD_TOKEN_MS = 30_000
_CALM_SECONDS = 3.0  # before a fault, plus a random part of a second
_LONGEST_SECONDS = 180.0
_HUNG_QUERY_SECONDS = 19.0  # just below the agent's own limit
_IPMI_DEVICE = """primitive power{n} stonith:fence_ipmilan \
    params ip={net}.20{n} username={user} password={password} lanplus=1 pcmk_host_list=node{n}
location elsewhere{n} power{n} -inf: node{n}
"""


@dataclass(frozen=True)
class _Case:
    title: str
    hangs: bool = False  #: the node is frozen instead of powered off
    query_seconds: float = 0.0  #: until the device answers a power query
    is_on_pacemaker: bool = True  #: False to compare with Pacemaker's plain power loss


_POWER_LOSS = _Case("power loss")
_DEFAULT_CASES = (
    _POWER_LOSS,
    _Case("node hangs", hangs=True),
    _Case("power loss, no answer to the query", query_seconds=_HUNG_QUERY_SECONDS, is_on_pacemaker=False),
)
_LONG_TOKEN = _Case(f"power loss, token {_CLOUD_TOKEN_MS}")
_IPMI = _Case("power loss, fence_ipmilan", is_on_pacemaker=False)

# By case, the outages of the connected and of the polling client in each run.
_Results = dict[_Case, list[tuple[float, float]]]


def main(runs: int) -> int:
    """Measure each case on both stacks, and print the table."""
    if why := peerlab.missing():
        print(f"skipped the power loss benchmark: {why}")
        return 0
    pacemaker, hashell = _measure_stack(runs, real=True), _measure_stack(runs, real=False)
    print(f"\ntwo nodes; outage of a connected and of a new client in seconds, as the median of {runs} (range)")
    print(f"{'':<36}{'hashell':<28}{'Pacemaker':<28}ratio")
    print(f"{'':<36}" + f"{'connected':<21}{'new':<7}" * 2 + "of new")
    for case, ours in hashell.items():
        theirs = pacemaker.get(case, pacemaker[_POWER_LOSS])
        ratio = statistics.median(new for _, new in ours) / statistics.median(new for _, new in theirs)
        print(f"{case.title:<36}{_format_cells(ours)}{_format_cells(theirs)}{ratio:.2f}")
    print(f"load average {web_service.load():.1f}")
    return 0


def _format_cells(outages: list[tuple[float, float]]) -> str:
    connected, new = zip(*outages)
    spread = f"{statistics.median(connected):.2f} ({min(connected):.1f}-{max(connected):.1f})"
    spread = "hangs" if min(connected) == math.inf else spread
    return f"{spread:<21}{statistics.median(new):<7.2f}"


def _measure_stack(runs: int, *, real: bool) -> _Results:
    results: _Results = {}
    with WebServiceLab.up(Ring("knet", TOLERANT_TOKEN_MS), COLD, real=real, count=2, layer=extras.ipmi_layer()) as lab:
        for case in _DEFAULT_CASES:
            if case.is_on_pacemaker or not real:
                results[case] = [measure_fault(lab, case) for _ in range(runs)]
        if not real:
            with _use_ipmi(lab):
                results[_IPMI] = [measure_fault(lab, _IPMI) for _ in range(runs)]
    with WebServiceLab.up(Ring("knet", _CLOUD_TOKEN_MS), COLD, real=real, count=2) as lab:
        results[_LONG_TOKEN] = [measure_fault(lab, _LONG_TOKEN) for _ in range(runs)]
    return results


@contextmanager
def _use_ipmi(lab: WebServiceLab) -> Iterator[None]:
    """Replace the lab's fence device with Debian's IPMI agent and a simulated controller for each node."""
    lab.restore()
    power = Power(is_on=is_on, off=lambda number: Host(number).kill(), on=lambda _number: None)
    controllers = Controllers([f"{NET}.20{host.number}" for host in lab.hosts], power)
    try:
        host = lab.alive()
        text = "".join(_IPMI_DEVICE.format(n=each.number, net=NET, user=USER, password=PASSWORD) for each in lab.hosts)
        host.write("/root/ipmi.crm", text)
        host.run("hashell", "-F", "configure", "load", "update", "/root/ipmi.crm", timeout=120, check=True)
        host.run("cibadmin", "--delete", "--xpath", "//primitive[@id='power']", check=True)
        wait_for("both devices", lambda: mon(host).count("fence_ipmilan):\t Started") == len(lab.hosts))
        yield
    finally:
        controllers.close()


def measure_fault(lab: WebServiceLab, case: _Case) -> tuple[float, float]:
    """Inject one fault, and return the longest time without an answer for the connected and the polling client."""
    lab.restore()
    lab.power.status_takes, victim = case.query_seconds, lab.active()
    with connected_client.connect(ADDRESS) as answers, ExitStack() as fault:
        time.sleep(_CALM_SECONDS + random.random())
        began = time.monotonic()
        del answers[:-1]
        if case.hangs:
            fault.enter_context(stalls.freeze(victim))
        else:
            victim.kill()
        wait_for("an answer of the other node", lambda: lab.active() is not victim, _LONGEST_SECONDS, 0.05)
        moved = time.monotonic()
        connected = math.inf
        # TCP's next retransmission is at most the length of the outage away. A hung node has acknowledged the request.
        with suppress(LabError):
            wait_for("the connected client", lambda: answers[-1] > moved, moved - began + _CALM_SECONDS, 0.05)
            connected = max(later - earlier for earlier, later in pairwise(answers[:]))
    lab.power.status_takes = 0.0
    new = web_service.find_longest_gap(lab.visits(), began)
    print(f"  {'Pacemaker' if lab.real else 'hashell'}, {case.title}: {connected:.2f} s and {new:.2f} s", flush=True)
    return connected, new
