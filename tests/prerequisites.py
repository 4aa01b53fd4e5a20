"""Checks for the privileges and programs that the lab tests need on this machine."""

from __future__ import annotations

import os
import shutil
from collections.abc import Generator, Mapping

import pytest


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


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Report a skipped smoke test as failed, so that a passing run means that all of them ran."""
    report = yield
    if report.skipped and item.get_closest_marker("smoke") and isinstance(report.longrepr, tuple):
        _file, _line, reason = report.longrepr
        report.outcome = "failed"
        report.longrepr = f"a smoke test must run, but this one did not. {reason}"
    return report
