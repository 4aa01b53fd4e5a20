"""Fixtures that share a cluster between cases, and the report of their failover times."""

from __future__ import annotations

import os
import re
import tempfile
from collections.abc import Generator, Iterator, Sequence
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from tests.prerequisites import describe_missing
from tests.vm.cluster import Cluster
from tests.vm.guests import Guests
from tests.vm.images import ensure_image, export_source
from tests.vm.lab import REPO, Lab, open_lab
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
_CACHE = pytest.StashKey["ClusterCache"]()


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

    def create_pair(self, workload: Workload) -> Pair:
        """Return a new two-node cluster that runs `workload`."""
        lab, logs = self.create_lab(workload.packages, DOMAIN)
        self.cluster = self._cleanup.enter_context(closing(Pair(lab, workload, logs)))
        self.cluster.create()
        return self.cluster

    def create_lab(self, packages: Sequence[str], domain: str = "") -> tuple[Lab, Path]:
        """Return a new lab without guests, whose image has these Debian packages, and a directory for its logs."""
        self.close()
        image = ensure_image(self._home, self._source, packages)
        lab = self._cleanup.enter_context(open_lab(self._home, image, domain))
        return lab, Path(self._cleanup.enter_context(tempfile.TemporaryDirectory(prefix="vmlab-logs-")))

    def close(self) -> None:
        """Remove the cluster and its guests."""
        self.cluster = None
        self._cleanup.close()


@pytest.fixture(scope="session", autouse=True)
def prerequisites() -> None:
    # xdist reports pytest.exit() in a worker as an internal error, without the message.
    if message := describe_missing(_PROGRAMS):
        pytest.fail(message, pytrace=False)
    if not Path("/dev/net/tun").exists():
        pytest.fail("/dev/net/tun is missing; load its driver with: modprobe tun", pytrace=False)


@pytest.fixture(scope="session")
def clusters(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterCache]:
    source = tmp_path_factory.mktemp("source")
    export_source(os.environ.get("HASHELL_REVISION", ""), source)
    with closing(ClusterCache(Path(os.environ.get("VMLAB_HOME", "/var/tmp/vmlab")).resolve(), source)) as cache:
        pytestconfig.stash[_CACHE] = cache
        yield cache


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Save the logs of a failed case and discard its cluster, so that the next case starts from a known state."""
    report = yield
    cache = item.config.stash.get(_CACHE, None)
    if report.failed and cache and cache.cluster:
        target = REPO / "build/vm-logs" / item.name.replace("[", "-").removesuffix("]")
        cache.cluster.save_logs(target)
        (target / "failure.log").write_text(report.longreprtext)
        cache.close()
        report.sections.append(("guest logs", str(target)))
        for console in sorted(target.glob("*.console.log")):
            # Otherwise a panic shows up only as an SSH timeout or an unexpected fencing.
            if panic := re.search(r"Kernel panic(.*\n){1,30}", console.read_text(errors="replace")):
                report.sections.append((f"kernel panic in {console.name}", panic[0]))
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Print the `failover` property of each case."""
    reports = terminalreporter.getreports("passed") + terminalreporter.getreports("failed")
    lines = sorted(text for report in reports for name, text in report.user_properties if name == "failover")
    if lines:
        terminalreporter.section("failover times, relative to the fault")
        terminalreporter.line("\n".join(lines))
