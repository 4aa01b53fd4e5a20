"""A guest that is set up with its recipe's commands, and the checks after each operation or fault."""

from __future__ import annotations

import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import pairwise
from typing import Self

from tests.docs.walkthroughs import Walkthrough
from tests.lab.databases.cluster import Cluster
from tests.lab.guests.guest import Guest, build_disk, has_qemu
from tests.lab.guests.hypervisors import DISK, DOMAIN, STORAGE, Hypervisors, build_hypervisor_image
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import run
from tests.writecheck.history import Failover

#: In milliseconds. Only a fault may change the membership, also on a busy machine.
_TOKEN = 5000
_WRITES_PER_CHECK = 10
#: In MiB/s. At the first speed, a migration takes about 15 s.
_SLOW, _FAST = "4", "10000"


class Scenario:
    """The cluster and its guest. `owner` is the host on which the guest last wrote, and `boots` its boot counter."""

    def __init__(self, cluster: Cluster, guest: Guest) -> None:
        self.cluster, self.guest = cluster, guest
        self.owner, self.boots = cluster.hosts[0], 0
        self._failovers: list[Failover] = []
        self._fenced: list[str] = []

    @classmethod
    @contextmanager
    def start(cls) -> Iterator[Self]:
        """Yield the scenario once the guest has booted for the first time."""
        shutil.rmtree(STORAGE, ignore_errors=True)
        STORAGE.mkdir()
        try:
            build_disk(STORAGE / DISK)
            with (
                Hypervisors.start(2, build_hypervisor_image(), _TOKEN) as cluster,
                Guest(STORAGE / DISK, cluster.hosts) as guest,
            ):
                scenario = cls(cluster, guest)
                scenario.owner.write("/root/guest.xml", DOMAIN)
                scenario.owner.run("virsh", "define", "/root/guest.xml", check=True)
                scenario.run_section("Setup")
                scenario.settle()
                assert scenario.boots == 1
                yield scenario
        finally:
            shutil.rmtree(STORAGE)

    @property
    def spare(self) -> Host:
        return self.cluster.list_others(self.owner)[0]

    def run_section(self, heading: str) -> None:
        """Run commands of the recipe, with the guest's host as its node1."""
        self.cluster.run_steps(Walkthrough.VIRTUAL_MACHINE.read_section(heading), self.owner)

    def settle(self) -> None:
        """Wait until the guest writes and the cluster is idle, and check all writes and fencings so far."""
        self._wait_for_writes()
        run(self.owner, "cluster", "wait_for_startup", "180")
        self._wait_for_writes()
        violations = self.guest.find_violations(self._failovers)
        assert not violations, "\n".join(map(str, violations))
        assert self.cluster.list_fenced() == self._fenced
        assert not has_qemu(self.spare)
        assert f"running on: {self.owner.name}" in run(self.owner, "resource", "locate", "guest")

    @contextmanager
    def expect(self, owner: Host | None, *, boots: int = 0) -> Iterator[None]:
        """Check that the block boots the guest this many times, and leaves it on `owner` if one is given."""
        before = self.boots
        yield
        self.settle()
        assert self.boots - before == boots
        assert owner in (None, self.owner)

    def check_no_failure(self) -> None:
        status = run(self.owner, "status")
        assert "Failed Resource Actions" not in status, status

    def measure_handover(self, since: float) -> float:
        """Return the seconds between the last write on one host and the first on the next, which must happen once."""
        writes = pairwise(self.guest.list_writes(since))
        (pause,) = (later.sent - earlier.sent for earlier, later in writes if later.node != earlier.node)
        return pause

    def begin_slow_move(self) -> None:
        """Ask for a move to the spare host, and return while the guest's memory is being copied."""
        source, target = self.owner, self.spare
        setting = "migrate_set_parameter zero-page-detection none"
        source.run("virsh", "qemu-monitor-command", "guest", "--hmp", setting, check=True)
        source.run("virsh", "migrate-setspeed", "guest", _SLOW, check=True)
        run(source, "resource", "move", "guest", target.name, "--keep")
        wait_for("the migration", lambda: "Memory processed" in source.run("virsh", "domjobinfo", "guest").stdout)

    def end_slow_move(self) -> None:
        """Remove the constraint and the speed limit of `begin_slow_move`."""
        self.owner.run("virsh", "migrate-setspeed", "guest", _FAST, check=True)
        run(self.owner, "resource", "clear", "guest")

    @contextmanager
    def lose(self, victim: Host, *, is_power_loss: bool = True) -> Iterator[None]:
        """Isolate a host, wait for its fencing and for the guest, and run the block. Then let the host rejoin.

        It stays isolated after its reboot, because it would otherwise reset the connections of a migration.
        """
        was_owner, injected = victim == self.owner, time.monotonic()
        with self.cluster.partition(victim):
            if is_power_loss:
                victim.kill()
            fenced = self.cluster.wait_for_fencing(victim, injected)
            self._fenced.append(victim.name)
            self._wait_for_writes()
            if was_owner:
                self._failovers.append(Failover(victim.name, injected, fenced))
                first = next(each for each in self.guest.list_writes(injected) if each.node != victim.name)
                assert first.sent > fenced, "the guest ran elsewhere before its host was fenced"
                print(f"first write on {first.node} after {first.sent - injected:.1f} s", flush=True)
            print(f"{victim.name} was fenced after {fenced - injected:.1f} s", flush=True)
            self.settle()
            yield
        self._failovers.clear()  # the victim may run the guest again
        self.rejoin(victim)

    def rejoin(self, host: Host) -> None:
        run(host, "cluster", "start")
        run(host, "cluster", "wait_for_startup", "180")

    def _wait_for_writes(self) -> None:
        now = time.monotonic()
        wait_for("the guest's writes", lambda: len(self.guest.list_writes(now)) >= _WRITES_PER_CHECK, 180)
        last = self.guest.list_writes(now)[-1]
        self.owner = next(host for host in self.cluster.hosts if host.name == last.node)
        self.boots = int(last.value)
