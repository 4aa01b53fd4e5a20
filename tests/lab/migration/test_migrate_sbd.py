"""Nodes that fence themselves by Debian's sbd go from Pacemaker to hashell and back, and sbd with them."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack
from functools import cached_property

import pytest

from tests.lab.fencing.sbd_hosts import active
from tests.lab.harness import admin, extras, shareddisk
from tests.lab.harness.migrated import MigratedLab
from tests.lab.harness.peerlab import Host
from tests.lab.harness.web_service import WARM, Ring

pytestmark = pytest.mark.timeout(1800)
RESET_SECONDS = 5


class SbdLab(MigratedLab):
    """With sbd and no disk, and a watchdog for each machine."""

    @cached_property
    def watchdogs(self) -> ExitStack:
        return ExitStack()

    def _switch_on(self, host: Host) -> None:
        super()._switch_on(host)
        admin.copy_layer(extras.sbd_layer(), host)
        self.watchdogs.enter_context(shareddisk.watchdogs([host], RESET_SECONDS))
        host.run("systemctl", "daemon-reload", check=True)
        host.run("systemctl", "enable", "--quiet", "sbd", check=True)


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[SbdLab]:
    with SbdLab.up(Ring(token=1000), WARM, real=True) as site, site.watchdogs:
        site.hosts[0].run("crm_attribute", "--name", "stonith-watchdog-timeout", "--update", "15s", check=True)
        yield site


@pytest.mark.parametrize("to", ["hashell", "pacemaker"])
def test_sbd_watches_each_node_before_and_after(site: SbdLab, to: str) -> None:
    """Pass: no watchdog resets a machine on the way, and sbd runs on all of them in the end."""
    site.wait_until_idle()
    assert all(map(active, site.hosts))
    first, began = [host.root for host in site.hosts], time.monotonic()
    done = site.migrate("--to", to)
    print(done.stdout, done.stderr, f"{time.monotonic() - began:.0f} s", sep="\n")
    assert done.returncode == 0
    assert site.stacks() == [to] * 3 and all(map(active, site.hosts))
    assert [host.root for host in site.hosts] == first and all(root.exists() for root in first)
    assert not site.power.asked
