"""The lab runner, on small suites that need no lab."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from tests.lab.harness import peerlab
from tests.support import labrun

#: Takes pytest's place where no report is needed, because it starts much faster. Each test file is a shell script.
SHELL = ("sh", "-c", 'for part; do :; done; echo "${part##*/}" >>"$part/../ran"; . "$part/test_it.py"', "sh")

PYTEST = (sys.executable, "-m", "pytest", "-p", "pytest_timeout")


class Suite:
    """A suite in a temporary directory, with one test file per part."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def write(self, **sources: str) -> None:
        for name, source in sources.items():
            (self.path / name).mkdir(exist_ok=True)
            (self.path / name / "test_it.py").write_text(source)

    def run(self, *arguments: str, command: tuple[str, ...] = SHELL) -> tuple[int, list[str]]:
        """Return the runner's exit code and the parts that it started."""
        (self.path / "ran").write_text("")
        code = labrun.main([str(self.path), f"--results={self.path / 'results'}", *arguments], command)
        return code, (self.path / "ran").read_text().split()


@pytest.fixture
def suite(tmp_path: Path) -> Suite:
    return Suite(tmp_path)


def test_parts_are_directories_with_tests_and_top_level_test_files(suite: Suite) -> None:
    suite.write(fencing="")
    (suite.path / "harness").mkdir()
    (suite.path / "harness/hosts.py").touch()
    (suite.path / "test_storage.py").touch()
    assert [part.name for part in labrun.find_parts(suite.path, suite.path)] == ["fencing", "storage"]


def test_second_run_repeats_only_what_has_not_passed(suite: Suite) -> None:
    suite.write(a="true", b="false", c="kill -9 $$")
    assert suite.run() == (1, ["a", "b", "c"])
    assert suite.run("--summary") == (1, [])
    suite.write(b="true", c="true")
    assert suite.run() == (0, ["b", "c"])
    assert suite.run() == (0, [])


def test_selection_and_restart_leave_the_other_parts_alone(suite: Suite) -> None:
    suite.write(a="true", b="true", c="true")
    assert suite.run("b", "a") == (0, ["b", "a"])
    assert suite.run("--restart", "b") == (0, ["b"])
    assert suite.run() == (0, ["c"])


def test_unknown_part_is_a_usage_error(suite: Suite) -> None:
    suite.write(a="true")
    with pytest.raises(SystemExit, match="2"):
        suite.run("b")


def test_interrupt_waits_for_the_cleanup_and_loses_only_the_current_part(suite: Suite) -> None:
    cleanup = 'kill -INT $PPID; sleep 0.1; touch "$part/cleaned"; exit 2'
    suite.write(a="true", b=f"trap '{cleanup}' INT; kill -INT $PPID; while :; do sleep 0.1; done", c="true")
    assert suite.run() == (130, ["a", "b"])
    assert (suite.path / "b/cleaned").exists()
    suite.write(b="true")
    assert suite.run() == (0, ["b", "c"])


def test_two_labs_run_at_once_and_share_no_peerlab_setting(suite: Suite) -> None:
    script = 'env >"$part/env"; until [ -e "$part/../{}/env" ]; do sleep 0.05; done'
    suite.write(a=script.format("b"), b=script.format("a"))
    assert suite.run("--labs=2")[0] == 0
    second = (suite.path / "b/env").read_text().splitlines()
    for name in ("HOME", "NET", "BRIDGE", "PREFIX"):
        (setting,) = (line for line in second if line.startswith(f"PEERLAB_{name}="))
        assert setting != f"PEERLAB_{name}={getattr(peerlab, name)}"


def test_parts_that_use_the_same_outer_addresses_run_in_one_lab(suite):
    script = 'echo "$PEERLAB_BRIDGE" >"$part/bridge"'
    suite.write(docs=script, fencing=script, lease=script)
    assert suite.run("--labs=2")[0] == 0
    docs, fencing, lease = ((suite.path / part / "bridge").read_text() for part in ("docs", "fencing", "lease"))
    assert docs == fencing != lease


def test_summary_has_the_counts_the_commit_and_the_failed_tests(
    suite: Suite, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    source = """
import pytest
def test_passes(): pass
def test_fails(): assert False
def test_has_no_fixture(absent): pass
def test_skips(): pytest.skip()
"""
    suite.write(a=source, b="")
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    assert suite.run("a", command=PYTEST)[0] == 1
    capsys.readouterr()
    suite.run("--summary")
    lines = capsys.readouterr().out.strip().splitlines()
    *counts, _duration, commit = lines[1].split()
    assert counts == ["a", "FAILED", "1", "2", "1"]
    assert commit.removesuffix("-dirty") == labrun.describe_commit().removesuffix("-dirty")
    assert lines[2].split() == ["b", "not", "run"]
    assert [line.partition("::")[2] for line in lines if "::" in line] == ["test_fails", "test_has_no_fixture"]


def test_only_failed_and_unfinished_files_of_a_part_are_repeated(suite, capsys, monkeypatch):
    def write(name, statement):
        record = f"print({name!r}, file=open({str(suite.path / 'ran')!r}, 'a'), flush=True)"
        source = f"import pytest\ndef test_first(): {record}\ndef test_second(): {statement}\n"
        (suite.path / f"part/test_{name}.py").write_text(source)

    (suite.path / "part").mkdir()
    for name, statement in {"a": "pass", "b": "assert False", "c": "pytest.exit('stop')", "d": "pass"}.items():
        write(name, statement)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    assert suite.run(command=PYTEST) == (1, ["a", "b", "c"])
    write("c", "pass")
    assert suite.run(command=PYTEST) == (1, ["b", "c", "d"])
    write("b", "pass")
    assert suite.run(command=PYTEST) == (0, ["b"])
    assert capsys.readouterr().out.splitlines()[-1].split()[:4] == ["total", "8", "0", "0"]
