"""Fixtures that share a cluster between cases, and the report of their failover times."""

from __future__ import annotations

import re
from collections.abc import Generator, Iterator

import pytest

from tests.vm.clusters import ClusterCache, find_missing, open_clusters
from tests.vm.lab import REPO

_CACHE = pytest.StashKey[ClusterCache]()


@pytest.fixture(scope="session", autouse=True)
def prerequisites() -> None:
    # xdist reports pytest.exit() in a worker as an internal error, without the message.
    if message := find_missing():
        pytest.fail(message, pytrace=False)


@pytest.fixture(scope="session")
def clusters(pytestconfig: pytest.Config) -> Iterator[ClusterCache]:
    with open_clusters() as cache:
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
