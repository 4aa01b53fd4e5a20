"""Creates the clusters of the VM tests and benchmarks, one at a time."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from tests.support.prerequisites import describe_missing
from tests.vm.bare_pair import BarePair
from tests.vm.cluster import Cluster
from tests.vm.guests import Guests
from tests.vm.images import ensure_image, export_source
from tests.vm.lab import Lab, open_lab
from tests.vm.methods import FencingMethod
from tests.vm.pair import DOMAIN, Pair
from tests.vm.workloads import Workload

_PROGRAMS = {
    "debootstrap": "debootstrap",
    "ip": "iproute2",
    "pgrep": "procps",
    "dpkg-deb": "dpkg",
    **dict.fromkeys(("mke2fs", "e2fsck", "debugfs"), "e2fsprogs"),
    **dict.fromkeys(("nsenter", "unshare", "taskset"), "util-linux"),
}


class ClusterCache:
    """Keeps the latest cluster running, because rebooting one node is much faster than setting up three."""

    def __init__(self, home: Path, source: Path) -> None:
        self.cluster: Guests | None = None
        self._home = home
        self._source = source
        self._cleanup = ExitStack()

    def acquire(self, method: FencingMethod, token_ms: int) -> Cluster:
        """Return a cluster with these settings, all nodes online and the resource stopped."""
        if isinstance(self.cluster, Cluster) and self.cluster.method == method:
            self.cluster.restore(token_ms)
            return self.cluster
        lab, logs = self.create_lab(method.packages)
        self.cluster = self._cleanup.enter_context(closing(Cluster(lab, method, logs)))
        self.cluster.create(token_ms)
        return self.cluster

    def create_pair(self, workload: Workload, token_ms: int = 5000, kind: type[Pair] = Pair) -> Pair:
        """Return a new two-node cluster that runs `workload`. A short token would keep the guests busy."""
        lab, logs = self.create_lab((*workload.packages, *kind.PACKAGES), DOMAIN)
        self.cluster = self._cleanup.enter_context(closing(kind(lab, workload, logs)))
        self.cluster.create(token_ms)
        return self.cluster

    def create_bare_pair(self) -> BarePair:
        """Return two booted hosts without a cluster, of which the first has hashell."""
        lab, logs = self.create_lab(BarePair.OFFERED, DOMAIN, bare=True)
        self.cluster = self._cleanup.enter_context(closing(BarePair(lab, logs)))
        self.cluster.boot()
        return self.cluster

    def create_lab(self, packages: Sequence[str], domain: str = "", *, bare: bool = False) -> tuple[Lab, Path]:
        """Return a new lab without guests, whose image has these Debian packages, and a directory for its logs."""
        self.close()
        image = ensure_image(self._home, self._source, packages, bare=bare)
        lab = self._cleanup.enter_context(open_lab(self._home, image, domain))
        return lab, Path(self._cleanup.enter_context(tempfile.TemporaryDirectory(prefix="vmlab-logs-")))

    def close(self) -> None:
        """Remove the cluster and its guests."""
        self.cluster = None
        self._cleanup.close()


def find_missing() -> str:
    """Return what this host lacks to run guests, with the remedy, or ""."""
    if not Path("/dev/net/tun").exists():
        return "/dev/net/tun is missing; load its driver with: modprobe tun"
    return describe_missing(_PROGRAMS)


@contextmanager
def open_clusters() -> Iterator[ClusterCache]:
    """Yield a source of clusters that run the working tree, or the git revision in HASHELL_REVISION."""
    with tempfile.TemporaryDirectory(prefix="vmlab-source-") as source:
        export_source(os.environ.get("HASHELL_REVISION", ""), Path(source))
        home = Path(os.environ.get("VMLAB_HOME", "/var/tmp/vmlab")).resolve()
        with closing(ClusterCache(home, Path(source))) as cache:
            yield cache
