"""A rolling upgrade from the oldest supported release, with a node failure while that release is still the DC."""

from __future__ import annotations

from hashell.deploy.rolling_upgrade.install_wheel import FILES
from hashell.model.release import OLDEST_PEER
from tests.lab.harness.fault_lab import FaultLab
from tests.lab.harness.peerlab import HOST_LIB, Host, wait_for
from tests.lab.harness.release import install_checkout, install_release


class Cluster(FaultLab):
    """Hosts boot the oldest supported release until they are upgraded."""

    upgraded: frozenset[str] = frozenset()

    def prepare(self, host: Host) -> None:
        if host.name not in self.upgraded:
            install_release(host, OLDEST_PEER)

    def _watch(self, host: Host) -> None:
        # The watcher imports modules that the release may lack.
        if host.name in self.upgraded:
            super()._watch(host)

    def upgrade(self, host: Host) -> None:
        host.run("hashell", "-y", "cluster", "stop", check=True, timeout=240)
        wait_for("the daemons have exited", lambda: not self.pid(host, "hashelld"), 60)
        install_checkout(host)
        self.upgraded |= {host.name}
        self.start(host)
        self._watch(host)

    def count_versions(self) -> int:
        """Count the different installations by their files, because a checkout may keep the release's number."""
        command = f"cd {HOST_LIB} && {FILES} | sha256sum"
        return len({host.run("sh", "-c", command, check=True).stdout for host in self.hosts})


def test_rolling_upgrade_keeps_resources_and_commits(lab):
    with Cluster.up(3) as cluster:
        cluster.configure_watched(fencing=True, slow=0)
        dc = cluster.dc()
        first, second = (host for host in cluster.hosts if host != dc)
        cluster.upgrade(first)
        cluster.verify()
        with cluster.writing(first):
            cluster.upgrade(second)
            cluster.verify()
        assert cluster.count_versions() == 2 and cluster.dc() == dc and cluster.orders() == []

        with cluster.writing(first):
            cluster.power_loss(second)
            cluster.wait_fenced(second)
            cluster.verify()
        fence_orders = cluster.orders()

        with cluster.writing(first, second):
            cluster.upgrade(dc)
            cluster.verify()
        assert cluster.count_versions() == 1 and cluster.orders() == fence_orders
        assert cluster.oracle.acknowledged()
