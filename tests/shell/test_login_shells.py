"""The Tab key in bash, zsh and fish on a terminal."""

from __future__ import annotations

import os
import re
import shutil
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, redirect_stdout
from pathlib import Path

import pytest

from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import iter_unique_levels
from hashell.shell.commands.tool_launchers import SHELLS, completion_script
from hashell.shell.completion import print_candidates
from tests.support.terminal import Terminal

Press = Callable[[str], str]

# Starting Python for each key would take minutes, so this launcher asks the test's process for the candidates.
LAUNCHER = """#!/bin/sh
if [ "$1" = _complete ]; then printf %s "$2" > .request; exec cat .reply; fi
IFS='|'; echo "<<$*>>"
"""
STARTS = {
    "bash": ("--norc", "PS1=rea'dy> '; . /usr/share/bash-completion/bash_completion; . ./_hashell"),
    "zsh": ("-f", "PS1=rea'dy> '; fpath=($PWD $fpath); autoload compinit; compinit -uD"),
    "fish": ("-N", "function fish_prompt; echo rea'dy> '; end; set fish_autosuggestion_enabled 0; source _hashell"),
}


def serve_candidates() -> None:
    while line := Path(".request").read_text():
        with open(".reply", "w") as reply, redirect_stdout(reply):
            print_candidates([line])


@pytest.fixture(params=SHELLS)
def press(request: pytest.FixtureRequest, cib_file: Path) -> Iterator[Press]:
    """Provide a function that types a line, and returns the arguments that hashell gets, joined by `|`."""
    shell, home = request.param, cib_file.parent
    if not shutil.which(shell):
        pytest.skip(f"{shell} is not installed")
    Path("hashell").write_text(LAUNCHER)
    Path("hashell").chmod(0o755)
    Path("_hashell").write_text(completion_script(shell))
    for directory in (".local/share", ".cache"):  # or fish would index all man pages
        Path(directory, "fish/generated_completions").mkdir(parents=True)
    os.mkfifo(".request")
    os.mkfifo(".reply")
    server = threading.Thread(target=serve_candidates, daemon=True)
    server.start()
    option, setup = STARTS[shell]
    terminal = Terminal([shell, option], {"HOME": str(home), "PATH": f"{home}:{os.environ['PATH']}"}, home)

    def type_line(keys: str) -> str:
        terminal.expect("ready>")
        terminal.line(keys)
        return terminal.expect_match(re.compile("<<(.*)>>"))[1]

    terminal.line(setup)
    yield type_line
    terminal.close()
    if server.is_alive():
        Path(".request").write_text("")
        server.join(10)


def test_every_command_is_completed(press: Press) -> None:
    for path, level in iter_unique_levels(root_level()):
        names = [*level.children(), *(() if path else ("help", "ls", "cd", "up", "quit", "serve", "exporter"))]
        for name in level.children():
            others = [other for other in names if other != name]
            prefixes = (name[:length] for length in range(1, len(name) + 1))
            unique = next((each for each in prefixes if not any(other.startswith(each) for other in others)), "")
            # A name that begins another one must not be completed to that one.
            keys = f"{unique}\tX" if unique else f"{name}\t X"
            assert press(" ".join(["hashell", *path, keys])) == "|".join([*path, name, "X"])


def test_arguments_are_completed(press: Press) -> None:
    Path("site").mkdir()
    Path("site/web one.crm").touch()
    cases = {
        "hashell configure load update si\tw\tX": "configure|load|update|site/web one.crm|X",
        "hashell configure load xml push cib.\tX": "configure|load|xml|push|cib.xml|X",
        "hashell configure save cib.\tX": "configure|save|cib.xml|X",
        "hashell --dry\t-f ~/cib.\tX": f"--dry-run|-f|{Path.home()}/cib.xml|X",
        "hashell configure primitive vip Statef\tX": "configure|primitive|vip|Stateful|X",
        "hashell configure primitive p ocf:pacemaker:Du\tfak\tX": "configure|primitive|p|ocf:pacemaker:Dummy|fake=X",
        "hashell configure property maintenance-m\tt\tX": "configure|property|maintenance-mode=true|X",
        "hashell ser\tto\tcr\t--wr\tX": "serve|token|create|--write|X",
        "hashell serve --tls-cert cib.\tX": "serve|--tls-cert|cib.xml|X",
        "true; hashell node stan\tnode2\tX": "node|standby|node2|X",
    }
    assert {keys: press(keys) for keys in cases} == cases


def test_own_prompt_shows_a_pasted_tab_as_spaces(cib_file: Path) -> None:
    with closing(Terminal([sys.executable, "-m", "hashell.cli"], os.environ, cib_file.parent)) as terminal:
        terminal.expect("#")
        terminal.line("\x1b[200~node\tshow\x1b[201~")
        terminal.expect("node3(3)")
        assert "^I" not in terminal.screen()
