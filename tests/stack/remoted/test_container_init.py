"""The remote daemon as the first process of a container."""

from __future__ import annotations

import os
import signal
import subprocess
import sys

import pytest

from hashell.stack.remoted import container_init
from hashell.system.launcher import with_hashell_pythonpath

SETTINGS = """# for this host
PCMK_remote_port=3500
PCMK_logfile="/var/log/a b"
PCMK_kept=new
no setting
1x=2
"""


@pytest.mark.parametrize(
    ("wish", "pid", "first", "reads"),
    [(None, 1, True, True), (None, 7, False, False), ("full", 7, True, True), ("vars", 1, False, True)],
)
def test_environment_file_is_read_only_in_the_selected_mode(tmp_path, wish, pid, first, reads):
    path = tmp_path / "pcmk-init.env"
    path.write_text(SETTINGS)
    environment = {"PCMK_kept": "old", **({"PCMK_remote_pid1": wish} if wish else {})}
    before = dict(environment)
    assert container_init.prepare(environment, pid, str(path)) is first
    found = {"PCMK_remote_port": "3500", "PCMK_logfile": "/var/log/a b"} if reads else {}
    assert environment == {**before, **found}
    assert container_init.prepare({}, 1, str(tmp_path / "none")) is True


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("3500  # the host's port", "3500"),
        ('"/log/a b" # quoted', "/log/a b"),
        (r"/log/a\ b", "/log/a b"),
        (r'"a \"b\""', 'a "b"'),
        ("/log/'a b'/c", "/log/a b/c"),
        ("a#b", "a#b"),
        ("'#a'", "#a"),
        ("a b", "a b"),
        ("", ""),
        ('"unclosed', None),
    ],
)
def test_values_are_unquoted_as_in_a_shell(tmp_path, text, value):
    path = tmp_path / "pcmk-init.env"
    path.write_text(f"\n# don't edit\n  PCMK_x={text}\nPCMK_y=1")
    environment = {}
    container_init.prepare(environment, 1, str(path))
    assert (environment.get("PCMK_x"), environment["PCMK_y"]) == (value, "1")


PROGRAM = """
import os, signal, sys
from hashell.stack.remoted.container_init import run_as_init

def run():
    if sys.argv[1] == "told":
        assert signal.SIGTERM not in signal.pthread_sigmask(signal.SIG_BLOCK, [])
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        print("ready", flush=True)
        signal.sigwait([signal.SIGTERM])
        return 5
    if sys.argv[1] == "killed":
        os.kill(os.getpid(), signal.SIGKILL)
    return int(sys.argv[1])

sys.exit(run_as_init(run))
"""


def begin(word: str) -> subprocess.Popen[str]:
    words = [sys.executable, "-c", PROGRAM, word]
    return subprocess.Popen(words, stdout=subprocess.PIPE, text=True, env=with_hashell_pythonpath(os.environ))


@pytest.mark.parametrize(("word", "code"), [("0", 0), ("100", 100), ("killed", 128 + signal.SIGKILL)])
def test_init_exits_with_the_daemons_code(word, code):
    assert begin(word).wait(60) == code


def test_init_forwards_sigterm():
    process = begin("told")
    assert process.stdout is not None and process.stdout.readline() == "ready\n"
    process.terminate()
    assert process.wait(60) == 5
