"""Checks for the privileges, programs and data that tests need on this machine.

It is also the pytest plugin that decides which tests may be skipped. If `CI` is set, only `ALLOWED_SKIPS` may.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Generator, Mapping
from fnmatch import fnmatchcase
from typing import NamedTuple

import pytest

from tests.conformance.scheduler_runner import cases_dir, explain_missing_cases


class AllowedSkip(NamedTuple):
    """A skip that no installation can avoid. `tests` and `message` are glob patterns, and both must match."""

    tests: str
    message: str
    reason: str


ALLOWED_SKIPS = (
    AllowedSkip(
        "tests/stack/fencing_lease/test_kinds.py::test_address_without_a_lease_is_blocked*",
        "cannot create the interface: Error: Unknown device type.",
        "The host's kernel may be built without VLANs, bonding, ipvlan, VRFs or tunnels.",
    ),
    AllowedSkip(
        "tests/simulation/test_cluster.py::test_one_seed",
        "HASHELL_SEED names no seed",
        "It replays one seed for debugging.",
    ),
    AllowedSkip(
        "tests/simulation/test_cluster.py::*_mixed_seeds_*",
        "got empty parameter set *",
        "The tiers give them no seeds, because the stage `seeds` runs them.",
    ),
    AllowedSkip(
        "tests/lab/membership/test_ring_strangers.py::*",
        "Corosync itself does not survive it",
        "Corosync fails on these packets, so only rings without it receive them.",
    ),
    AllowedSkip(
        "tests/deploy/preparation/test_fencing.py::test_real_agent_*",
        "*needs fence_redfish",
        "Fence agents are installed on the lab's hosts, where the site tests run this one.",
    ),
    AllowedSkip(
        "tests/vm/test_drbd9.py::*",
        "HASHELL_DRBD9_MODULES names no directory",
        "Debian has no package of DRBD 9's kernel module.",
    ),
)


def describe_missing(programs: Mapping[str, str]) -> str:
    """Return a message with each missing prerequisite and its remedy, or "" if there is none.

    `programs` maps each required program to the Debian package that provides it. Root is always required.
    """
    problems = []
    if os.geteuid() != 0:
        problems.append("these tests need root; run them with sudo")
    if absent := [program for program in programs if not shutil.which(program)]:
        packages = " ".join(sorted({programs[program] for program in absent}))
        problems.append(f"not found in PATH: {', '.join(absent)}; install with: apt-get install {packages}")
    return "\n".join(problems)


def require(programs: Mapping[str, str]) -> None:
    """End the pytest run with a failure and the remedy unless it has root and all of `programs`.

    Call it from a session-scoped autouse fixture, so that collecting tests needs no prerequisites.
    """
    if message := describe_missing(programs):
        pytest.exit(message, returncode=pytest.ExitCode.TESTS_FAILED)


def pytest_runtest_setup(item: pytest.Item) -> None:
    """Skip tests marked `scheduler_cases` if those third-party files are absent."""
    if item.get_closest_marker("scheduler_cases") and not cases_dir().exists():
        pytest.skip(explain_missing_cases())


def _must_run(item: pytest.Item) -> bool:
    if item.get_closest_marker("scheduler_cases"):
        return cases_dir().exists()
    return item.get_closest_marker("smoke") is not None


def is_allowed_skip(test: str, message: str) -> bool:
    """Return whether `ALLOWED_SKIPS` lets the test with this id be skipped with this message."""
    return any(fnmatchcase(test, skip.tests) and fnmatchcase(message, skip.message) for skip in ALLOWED_SKIPS)


def _fail_forbidden_skip(report: pytest.TestReport | pytest.CollectReport, *, must_run: bool = False) -> None:
    # pytest also reports an expected failure as skipped, but with a traceback instead of this tuple.
    if not report.skipped or not isinstance(report.longrepr, tuple):
        return
    message = report.longrepr[2].removeprefix("Skipped: ")
    if must_run:
        report.outcome = "failed"
        report.longrepr = f"this test must run, but was skipped: {message}"
    elif os.environ.get("CI") and not is_allowed_skip(report.nodeid, message):
        report.outcome = "failed"
        report.longrepr = (
            f"skipped although CI is set: {message}\n"
            "Install what it needs in .ci/run, or add it to ALLOWED_SKIPS in tests/support/prerequisites.py."
        )


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Report an unlisted skip as a failure if `CI` is set.

    Smoke tests, and tests of scheduler cases whose directory exists, may never be skipped.
    """
    report = yield
    _fail_forbidden_skip(report, must_run=_must_run(item))
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Report an unlisted skip of a whole file or directory as an error if `CI` is set."""
    report = yield
    _fail_forbidden_skip(report)
    return report
