"""`.ci/run` on a repository whose `make` only records its calls."""

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from tests.support.patience import DEADLINE, wait_until

SCRIPT = Path(__file__).parents[1] / ".ci/run"
#: A target outside the idle scheduling class uses real time. It fails if another one of its lane is running.
MAKE = """
echo "$* cases=$HASHELL_SCHEDULER_CASES" >>"$STATE/calls"
[ -z "$HASHELL_SEED$PYTEST_ADDOPTS" ] || exit 8
[ -n "$CI" ] || exit 7
if ! chrt -p $$ | grep -q IDLE; then
    case $1 in
        test-browser | lab-vm-smoke) lanes=side;;
        test-live | faults-seeds) lanes="main side";;
        *) lanes=main;;
    esac
    (cd "$STATE" && mkdir $lanes && sleep 0.05 && rmdir $lanes) || exit 9
fi
mkdir "$BASETEMP" || exit 6
printf '%s\\n' "$BASETEMP" "$PWD" >>"$STATE/directories"
[ "$1" != "$DIRTY" ] || touch leftover
case " $HANG " in *" $1 "*)
    trap 'touch "$STATE/$1.cleaned"; exit 130' INT
    touch "$STATE/$1.started"
    while :; do sleep 0.1; done;;
esac
case " $FAIL " in *" $1 "*) exit "${STATUS:-2}";; esac
"""
pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="git is not installed")


@pytest.fixture
def start(tmp_path):
    repository = tmp_path / "repository"
    programs = {"bin/make": MAKE, "bin/dpkg-query": "echo installed", "repository/tools/peerlab/peerlab": ""}
    programs |= {f"bin/python{version}": "echo $0" for version in ("3.6", "3.13", "3.15")}
    programs["repository/.venv/bin/coverage"] = "echo 90"
    for name, text in programs.items():
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)
    shutil.copytree(SCRIPT.parent, repository / ".ci")
    environment = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}", "STATE": str(tmp_path)}
    commit = "git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm Start"
    subprocess.run(commit, shell=True, cwd=repository, env=environment, check=True)

    def start(*words, **variables):
        command = [repository / ".ci/run", *words]
        return subprocess.Popen(command, env=environment | variables, stdout=subprocess.PIPE, text=True)

    return start


def finish(process):
    """Return the exit status and each stage's result."""
    summary = process.communicate(timeout=DEADLINE)[0].rpartition("== Results")[2]
    return process.returncode, dict(re.findall(r"^(\S+) +([A-Za-z]+)", summary, flags=re.MULTILINE))


def test_every_failing_stage_is_reported(start):
    status, results = finish(start(FAIL="test lab-smoke check", DIRTY="site"))
    assert status == 1
    assert {name for name in results if results[name] == "FAILED"} == {"test", "lab", "check", "unchanged"}
    assert results["browser"] == results["seeds"] == "passed" and "vm" not in results


def test_only_the_named_stages_run(start, tmp_path):
    assert finish(start("spin", "test")) == (0, dict.fromkeys(("setup", "test", "spin", "unchanged"), "passed"))
    targets = [call.split()[0] for call in (tmp_path / "calls").read_text().splitlines()]
    assert sorted(targets) == ["model", "setup-all", "test"]


def test_full_run_is_the_default_and_the_extra_stages_once_each(start, tmp_path):
    (tmp_path / "shared/scheduler-cases").mkdir(parents=True)
    default, extra = finish(start())[1], finish(start("--extra"))[1]
    assert default.keys() & extra.keys() == {"setup", "unchanged"}
    (tmp_path / "calls").unlink()
    assert finish(start("--full")) == (0, dict.fromkeys(default | extra, "passed"))
    assert len((tmp_path / "calls").read_text().splitlines()) == len((default | extra).keys() - {"unchanged"})


def test_run_removes_its_clones_and_temporary_directories(start, tmp_path):
    assert finish(start("test", "lowest", "live", FAIL="test-live"))[0] == 1
    directories = [Path(line) for line in (tmp_path / "directories").read_text().splitlines()]
    assert directories and not [path for path in directories if path.parent.exists()]


def test_offline_stages_run_beside_the_first_stage(start, tmp_path):
    process = start("live", "check", "seeds", HANG="test-live check simulation-smoke")
    wait_until(lambda: len(list(tmp_path.glob("*.started"))) == 3)
    process.send_signal(signal.SIGTERM)
    assert list(finish(process)[1].values()).count("interrupted") == 3


@pytest.mark.parametrize("word", ["tset", "--ful", "te.t", ""])
def test_unknown_stage_runs_nothing(start, tmp_path, word):
    assert finish(start("test", word)) == (2, {})
    assert not (tmp_path / "calls").exists()


def test_failed_setup_fails_the_run(start):
    status, results = finish(start(FAIL="setup-all"))
    assert status == 1 and "passed" not in results.values()


def test_scheduler_cases_are_skipped_only_if_absent(start, tmp_path):
    status, results = finish(start())
    assert (status, results.pop("conformance"), set(results.values())) == (0, "skipped", {"passed"})
    (tmp_path / "calls").unlink()
    (tmp_path / "shared/scheduler-cases").mkdir(parents=True)
    assert set(finish(start())[1].values()) == {"passed"}
    calls = (tmp_path / "calls").read_text().splitlines()
    assert [call.split()[0] for call in calls if call.endswith("shared/scheduler-cases")] == ["conformance"]


def test_summary_gives_the_reason_for_a_skipped_stage(start, tmp_path):
    summary = start("conformance").communicate(timeout=DEADLINE)[0].rpartition("== Results")[2]
    (line,) = (line for line in summary.splitlines() if line.startswith("conformance"))
    assert line.split()[1] == "skipped" and line.endswith(str(tmp_path / "shared/scheduler-cases"))


def test_stage_cannot_skip_itself_with_an_exit_status(start):
    status, results = finish(start("test", FAIL="test", STATUS="77"))
    assert (status, results["test"]) == (1, "FAILED")


def test_interrupted_run_lets_its_stages_clean_up_and_starts_no_more(start, tmp_path):
    process = start(HANG="lab-smoke test-browser simulation-smoke test-offline")
    wait_until(lambda: len(list(tmp_path.glob("*.started"))) == 4)
    process.send_signal(signal.SIGTERM)
    status, results = finish(process)
    assert status == 130 and len(list(tmp_path.glob("*.cleaned"))) == 4
    assert {name for name in results if results[name] == "passed"} == {"setup", "test", "live"}
    assert {name for name in results if results[name] == "interrupted"} == {"lab", "browser", "seeds", "offline"}


def test_callers_settings_do_not_reach_the_stages(start):
    assert finish(start("seeds", HASHELL_SEED="15", PYTEST_ADDOPTS="-k nothing"))[0] == 0


def test_mistyped_directory_of_scheduler_cases_is_refused(start, tmp_path):
    assert finish(start(HASHELL_SCHEDULER_CASES=str(tmp_path / "typo"))) == (2, {})


def test_interrupted_setup_leaves_no_process(start, tmp_path):
    """A surviving process would keep the output open."""
    process = start(HANG="setup-all")
    wait_until((tmp_path / "setup-all.started").exists)
    process.send_signal(signal.SIGTERM)
    assert finish(process)[0] == 130
