"""A lab that cannot run fails and names the remedy, and CI accepts only the listed skips."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.prerequisites import ALLOWED_SKIPS, describe_missing, is_allowed_skip

REPO = Path(__file__).resolve().parents[2]
#: Seven unlisted skips, a listed one, two expected failures and a test that passes.
SKIPPING_SUITE = {
    "pytest.ini": "",
    "directory/conftest.py": "import pytest; pytest.importorskip('missing')",
    "directory/test_hidden.py": "def test_hidden(): pass",
    "test_import.py": "import pytest; pytest.importorskip('absent')",
    "test_module.py": "import pytest; pytest.skip('no program', allow_module_level=True)",
    "tests/simulation/test_cluster.py": """
import pytest

@pytest.fixture
def image(): pytest.skip("no image")

def test_fixture(image): pass

@pytest.mark.skipif(True, reason="no root")
def test_marker(): pass

@pytest.mark.parametrize("case", [])
def test_no_cases(case): pass

@pytest.mark.xfail
def test_skips_before_its_expected_failure(): pytest.skip()

def test_one_seed(): pytest.skip("HASHELL_SEED names no seed")

@pytest.mark.xfail
def test_marked_failure(): assert False

def test_declared_failure(): pytest.xfail()

def test_passes(): pass
""",
}


def _run_pytest(*arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "pytest", "-q", *arguments]
    variables = os.environ | {"CI": ""} | environment
    return subprocess.run(command, cwd=REPO, env=variables, capture_output=True, text=True, check=False)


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


@pytest.mark.parametrize(
    ("ci", "workers", "counts"),
    [
        ("true", 1, "1 failed, 1 passed, 1 skipped, 2 xfailed, 6 errors"),
        pytest.param("true", 0, "1 failed, 1 passed, 1 skipped, 2 xfailed, 6 errors", marks=pytest.mark.full),
        pytest.param("", 0, "1 passed, 8 skipped, 2 xfailed", marks=pytest.mark.full),
    ],
    ids=["xdist", "one-process", "without-ci"],
)
def test_every_kind_of_unlisted_skip_fails_only_in_ci(tmp_path: Path, ci: str, workers: int, counts: str) -> None:
    for name, text in SKIPPING_SUITE.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    options = ("-p", "tests.conftest", "-p", "no:schemathesis", "--continue-on-collection-errors", "-Wignore")
    result = _run_pytest(*options, f"-n{workers}", str(tmp_path), CI=ci)
    assert result.stdout.splitlines()[-1].startswith(f"{counts} in "), result.stdout
    assert result.returncode == (pytest.ExitCode.TESTS_FAILED if ci else pytest.ExitCode.OK)


def test_listed_skip_needs_both_its_test_and_its_message() -> None:
    test, message = "tests/simulation/test_cluster.py::test_one_seed", "HASHELL_SEED names no seed"
    assert is_allowed_skip(test, message)
    assert not is_allowed_skip(test, "needs root")
    assert not is_allowed_skip("tests/simulation/test_cluster.py::test_other", message)


def test_listed_skips_name_existing_tests_and_a_reason() -> None:
    for skip in ALLOWED_SKIPS:
        file, _, name = skip.tests.partition("::")
        assert name.strip("*") in (REPO / file).read_text() and skip.reason, skip
