"""A server dies, and its management controller cannot switch it on again. Debian's real agents fence it."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from dataclasses import replace

import pytest

from tests.lab.docs.ipmi import Controllers
from tests.lab.harness import extras, peerlab
from tests.lab.harness.fencing import WEB, FencedLab, is_on, mon
from tests.lab.harness.peerlab import NET, Host, wait_for
from tests.lab.harness.redfish import PASSWORD, SYSTEMS, USER

pytestmark = pytest.mark.timeout(900)

#: The agents wait for the power without a limit of their own, so only this ends an `on`.
TIMEOUT = 30
DEVICE = "primitive power{n} stonith:{agent} pcmk_host_list=node{n}\nlocation elsewhere{n} power{n} -inf: node{n}\n"


class IpmiLab(FencedLab):
    """Hosts with the IPMI agent in place of the Redfish one."""

    def __init__(self, count: int, further: tuple[int, ...]) -> None:
        super().__init__(count, further)
        self._image = f"{extras.ipmi_layer()}:{peerlab._image()}"


@pytest.fixture(scope="module", params=["fence_ipmilan", "fence_redfish"])
def cluster(lab: None, request: pytest.FixtureRequest) -> Iterator[FencedLab]:
    """Yield two nodes with one device each. The Redfish controller's `is_dead` also applies to IPMI."""
    is_ipmi = request.param == "fence_ipmilan"
    with (IpmiLab if is_ipmi else FencedLab).up(2) as fenced:
        power = fenced.controller.power

        def switch_on(number: int) -> None:
            if not fenced.controller.moods[number].is_dead:
                power.on(number)

        ipmi = Controllers([f"{NET}.201", f"{NET}.202"], replace(power, on=switch_on)) if is_ipmi else None
        text = f"property stonith-enabled=true stonith-timeout={TIMEOUT}s\nrsc_defaults resource-stickiness=100\n{WEB}"
        for n in (1, 2):
            params = f"{fenced.parameters()} systems_uri={SYSTEMS}/{n}"
            if is_ipmi:
                params = f"ip={NET}.20{n} username={USER} password={PASSWORD} lanplus=1"
            text += DEVICE.format(n=n, agent=f"{request.param} params {params}")
        try:
            fenced.configure(text)
            wait_for("web and the devices started", lambda: mon(fenced.hosts[0]).count("Started node") == 3)
            yield fenced
        finally:
            if ipmi is not None:
                ipmi.close()
    peerlab.down()


def find_remedy(host: Host) -> str:
    """Return the command that `status` suggests for a node that could not be switched on, or ''."""
    found = re.search(r"may still be off.*`(hashell [^`]+)`", host.run("hashell", "status").stdout)
    return found[1] if found else ""


def lose_server(cluster: FencedLab) -> str:
    """Break the first host, check that its service moves, and return the remedy once `status` has one."""
    victim, survivor = cluster.hosts
    cluster.settle()
    cluster.run_web_on(victim)
    cluster.controller.moods[victim.number].is_dead = True
    lost = time.time()
    victim.kill()
    _, started = cluster.started_elsewhere(victim, 3 * TIMEOUT)
    print(f"recovered after {started - lost:.1f} s")
    assert "failed" not in cluster.history(survivor, victim.name) and not is_on(victim.number)
    return wait_for("the problem", lambda: find_remedy(survivor), 3 * TIMEOUT)


@pytest.mark.smoke
def test_repaired_server_is_switched_on_even_after_a_restart_of_the_fencer(cluster: FencedLab) -> None:
    victim, survivor = cluster.hosts
    lose_server(cluster)
    fencer = survivor.run("pgrep", "-x", "hashelld-stonit", check=True).stdout.strip()
    survivor.run("sh", "-c", f"kill -9 {fencer}", check=True)
    wait_for("a new fencer", lambda: survivor.run("pgrep", "-x", "hashelld-stonit").stdout.strip() not in ("", fencer))
    wait_for("the problem again", lambda: find_remedy(survivor), 3 * TIMEOUT)
    cluster.controller.moods[victim.number].is_dead = False
    cluster.wait_online()
    assert not find_remedy(survivor)


def test_remedy_leaves_the_server_off(cluster: FencedLab) -> None:
    victim, survivor = cluster.hosts
    program, *words = lose_server(cluster).split()
    survivor.run(program, "--force", *words, check=True, timeout=120)
    wait_for("the end of the problem", lambda: not find_remedy(survivor))
    cluster.controller.moods[victim.number].is_dead = False
    time.sleep(TIMEOUT)  # longer than the first pauses between attempts
    assert not is_on(victim.number) and not find_remedy(survivor)
