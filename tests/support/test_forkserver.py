"""A forked program behaves like one in a new interpreter."""

import contextlib
import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.stack.supervisor.process_cleanup import NODE_VARIABLE, marked_processes
from hashell.system.launcher import python_command
from tests.support.forkserver import SHELL, command_for, forking
from tests.support.patience import wait_until


@pytest.fixture
def forked(cib_file: Path) -> Iterator[list[str]]:
    with forking():
        yield command_for(SHELL)


def run(command: list[str], script: str = "", **variables: str) -> tuple[int, str, str]:
    done = subprocess.run(command, input=script, env=os.environ | variables, capture_output=True, text=True)
    return done.returncode, done.stdout, done.stderr


def test_fork_has_the_output_and_exit_code_of_a_new_interpreter(forked: list[str]) -> None:
    script = "show\nshow nothing\n"
    code, out, err = run([*forked, "configure"], script, CIB_file="cib.xml")
    assert code and "node1" in out and "nothing" in err
    assert (code, out, err) == run([*python_command(SHELL), "configure"], script, CIB_file="cib.xml")


def test_replaced_module_is_imported(forked: list[str], tmp_path: Path) -> None:
    (tmp_path / "lxml.py").write_text("import os; os._exit(42)")
    path = os.pathsep.join([str(tmp_path), os.environ.get("PYTHONPATH", "")])
    assert run([*forked, "configure", "show"], PYTHONPATH=path)[0] == 42


@pytest.mark.parametrize("victim", ["client", "forks"])
def test_client_and_fork_are_found_by_their_marker_and_die_together(
    forked: list[str], tmp_path: Path, victim: str
) -> None:
    marker = str(tmp_path)
    environment = os.environ | {NODE_VARIABLE: marker}
    with subprocess.Popen([*forked, "configure"], stdin=subprocess.PIPE, env=environment) as client:
        wait_until(lambda: len(marked_processes(marker)) == 3, "the client, the program and its parent")
        for pid in marked_processes(marker):
            if (pid == client.pid) == (victim == "client"):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
        assert client.wait() == -signal.SIGKILL
        wait_until(lambda: not marked_processes(marker), "the end of the forks")
