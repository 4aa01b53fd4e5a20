"""A lab that cannot run fails and names the remedy."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.prerequisites import describe_missing

REPO = Path(__file__).resolve().parents[2]


def _run_pytest(*arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "pytest", "-q", *arguments]
    return subprocess.run(command, cwd=REPO, env=os.environ | environment, capture_output=True, text=True, check=False)


def test_one_command_installs_exactly_the_missing_packages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    assert describe_missing({"sh": "dash"}) == ""
    programs = {"sh": "dash", "absent-1": "two", "absent-2": "one", "absent-3": "two"}
    assert describe_missing(programs).endswith("apt-get install one two")


def test_root_is_required(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    assert "sudo" in describe_missing({})


def test_the_lab_fails_with_the_packages_of_the_selected_tests(tmp_path: Path) -> None:
    result = _run_pytest("tests/lab/deploy/test_packages.py", "-k", "lintian", PATH=str(tmp_path))
    assert result.returncode == pytest.ExitCode.TESTS_FAILED
    packages = result.stdout.partition("apt-get install")[2].split()
    assert {"debootstrap", "iproute2", "lintian"} <= set(packages)
    assert "rpm" not in packages


def test_only_smoke_tests_fail_when_skipped(tmp_path: Path) -> None:
    sample = tmp_path / "test_sample.py"
    sample.write_text("""
import pytest

@pytest.fixture
def image(): pytest.skip("no image")

@pytest.mark.smoke
def test_skipped_by_fixture(image): pass

@pytest.mark.smoke
@pytest.mark.skip
def test_skipped_by_marker(): pass

@pytest.mark.smoke
def test_skipped_in_body(): pytest.skip()

def test_ordinary(image): pass
""")
    result = _run_pytest("-p", "tests.conftest", "-o", "markers=smoke", str(sample))
    assert result.returncode == pytest.ExitCode.TESTS_FAILED
    summary = result.stdout.splitlines()[-1]
    assert "1 failed, 1 skipped" in summary and "2 errors" in summary
    assert "no image" in result.stdout


@pytest.mark.parametrize(("directory", "status"), [("absent", pytest.ExitCode.OK), (".", pytest.ExitCode.TESTS_FAILED)])
def test_scheduler_cases_may_be_skipped_only_if_absent(tmp_path, monkeypatch, directory, status):
    monkeypatch.setenv("HASHELL_SCHEDULER_CASES", str(tmp_path / directory))
    assert _run_pytest("tests/conformance/test_why_claims.py").returncode == status
