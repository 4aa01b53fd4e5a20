"""Checks for the privileges, programs and data that tests need on this machine."""

from __future__ import annotations

import os
import shutil
from collections.abc import Generator, Mapping

import pytest

from tests.conformance.scheduler_runner import cases_dir, explain_missing_cases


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


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Report a skip as a failure for smoke tests, and for tests of scheduler cases whose directory exists."""
    report = yield
    if report.skipped and _must_run(item) and isinstance(report.longrepr, tuple):
        _file, _line, reason = report.longrepr
        report.outcome = "failed"
        report.longrepr = f"this test must run, but did not. {reason}"
    return report
