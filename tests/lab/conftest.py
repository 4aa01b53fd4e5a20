"""Checks the lab's prerequisites before its first test, and removes the hosts after each module and at the end.

The hosts' logs are kept when a test fails, so that rare failures can be diagnosed.
"""

from __future__ import annotations

import re
import shutil
import subprocess
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest

from tests.lab.harness import peerlab
from tests.support import prerequisites

HERE = Path(__file__).parent
_IMAGE_TIMEOUT = 850


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if HERE in item.path.parents:
            item.add_marker(pytest.mark.lab)


@pytest.fixture(scope="session", autouse=True)
def _require_prerequisites(request: pytest.FixtureRequest) -> None:
    """Check the programs that the selected tests need, and build the hosts' image if it is missing.

    All tests are checked at once, so that one command installs everything that is missing.
    """
    programs = dict(peerlab.REQUIRED_PROGRAMS)
    for item in request.session.items:
        for mark in item.iter_markers("programs"):
            programs.update(*mark.args)
    prerequisites.require(programs)
    # This also creates the lab's directory, in which tests write files before they start a host.
    peerlab.peerlab("image", timeout=_IMAGE_TIMEOUT)


@pytest.fixture(scope="session", autouse=True)
def _remove_hosts(_require_prerequisites: None) -> Iterator[None]:
    """Remove the hosts at the end of the run, including those of a fixture that Ctrl-C interrupted during its setup."""
    yield
    peerlab.down()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed and HERE in item.path.parents:
        kept = _keep_logs(item.name)
        # pytest prints failures only at the end of the run, which can be an hour away.
        (kept / "failure.txt").write_text(f"{report.longreprtext}\n{report.capstdout}")
        report.sections.append(("logs of the hosts", str(kept)))
    return report


def _keep_logs(name: str) -> Path:
    """Copy the hosts' logs to a directory named after the test, and return it."""
    target = peerlab.HOME / "failed" / re.sub(r"[^\w.-]+", "_", name)
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir(parents=True)
    for host in (peerlab.HOME / "nodes").glob("*/upper"):
        (target / host.parent.name).mkdir(parents=True, exist_ok=True)
        for noted in ("var/log", "var/lib/lab"):
            # A file may go away meanwhile: the hosts go on.
            words = ["cp", "-r", "--", str(host / noted), str(target / host.parent.name)]
            subprocess.run(words, capture_output=True, check=False)
    return target


@pytest.fixture(scope="module")
def lab() -> Iterator[None]:
    """Remove all lab hosts before and after the module."""
    peerlab.down()
    yield
    peerlab.down()
