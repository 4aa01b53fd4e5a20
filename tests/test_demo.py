"""`hashell demo`: cleanup, address selection and Ctrl-C in its shell. tests/readme covers the rest."""

from __future__ import annotations

import os
import shlex
import signal
import socket
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from types import SimpleNamespace

import pytest
from rich.console import Console

from hashell import demo
from hashell.authoring.example_configs import EXAMPLES
from hashell.model.diagnostics import HashellError
from hashell.stack.embedded import EmbeddedCluster
from hashell.stack.supervisor.process_cleanup import NODE_VARIABLE
from tests.support.hashellcommand import Hashell
from tests.support.terminal import Terminal

#: Says who has got the signal: the program at the terminal, or the one that has started it.
IN_FOREGROUND = """
import asyncio, sys
from hashell.demo import run_in_foreground
words = ["sh", "-c", "trap 'echo the program has it; exit' INT; echo ready; while :; do sleep 0.1; done"]
try:
    asyncio.run(run_in_foreground(words, {"PATH": "/bin:/usr/bin"}))
except KeyboardInterrupt:
    print("its starter has it too")
print(input("and the terminal is back: "))
"""

#: A demo whose nodes are but words.
RUNNING = """
import asyncio, signal, sys
from hashell import demo

signal.signal(signal.SIGINT, signal.default_int_handler)

async def run(self):
    print("it runs", flush=True)
    await asyncio.sleep(600)

async def stop(self):
    print("its nodes are stopped", flush=True)

demo.Demo.run, demo.Demo.stop = run, stop
sys.exit(demo.main([]))
"""


@pytest.mark.parametrize("number", [signal.SIGHUP, signal.SIGTERM, signal.SIGINT])
def test_signal_stops_the_demos_nodes(number: signal.Signals, tmp_path: Path) -> None:
    """A closed terminal sends SIGHUP."""
    environ = {**os.environ, "HASHELL_EMBEDDED_DIR": str(tmp_path / "embedded")}
    with subprocess.Popen(
        (sys.executable, "-c", RUNNING),
        env=environ,
        stdin=subprocess.DEVNULL,
        text=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    ) as process:
        assert process.stdout is not None and process.stdout.readline() == "it runs\n"
        process.send_signal(number)
        said, errors = process.communicate()
    assert (process.returncode, said, errors) == (130, "its nodes are stopped\n", "demo: stopped\n")


def test_ctrl_c_reaches_only_the_foreground_program(tmp_path: Path) -> None:
    terminal = Terminal((sys.executable, "-c", IN_FOREGROUND), os.environ, Path.cwd())
    try:
        terminal.expect("ready")
        terminal.send("\x03")
        terminal.expect("the program has it")
        terminal.expect("the terminal is back")
        terminal.line("yes")
        assert terminal.end() == 0 and "its starter" not in terminal.screen()
    finally:
        terminal.close()


def test_previous_demo_is_deleted(tmp_path: Path) -> None:
    """Changes to the previous demo's cluster could prevent the next demo from completing."""
    EmbeddedCluster(tmp_path / "demo", demo.NODES)._write()
    found = demo.Demo(tmp_path / "demo", EXAMPLES / "web-cluster.crm", ("127.0.0.100", 8080), Console())
    assert not found.runs()
    found.forget()
    assert not (tmp_path / "demo").exists()


def test_second_demo_is_refused_while_one_runs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "embedded"))
    monkeypatch.setattr(demo.Demo, "runs", lambda self: True)
    assert demo.main([]) == 1
    assert "hashell demo --stop" in capsys.readouterr().err


def test_status_command_finds_the_cluster_from_another_terminal(
    hashell: Hashell, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("CIB_file")
    shown = demo.Demo(tmp_path / "a demo", tmp_path / "s", ("127.0.0.1", 1), Console()).status_command()
    variable, program, command = shlex.split(shown)
    name, _, folder = variable.partition("=")
    EmbeddedCluster(tmp_path / "a demo", demo.NODES)._write()
    monkeypatch.setenv(name, folder)
    assert Path(program).name == "hashell" and "embedded node1" in hashell("cluster", command).out


def test_status_command_uses_the_full_path_of_a_temporary_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """uvx creates such an environment."""
    programs = tmp_path / "environment/bin"
    programs.mkdir(parents=True)
    (programs / "hashell").write_text("#!/bin/sh\n")
    (programs / "hashell").chmod(0o755)
    monkeypatch.setattr(sys, "executable", str(programs / "python"))
    monkeypatch.setattr(sys, "prefix", str(programs.parent))
    found = demo.Demo(tmp_path / "demo", tmp_path / "s", ("127.0.0.1", 1), Console())
    monkeypatch.setenv("PATH", str(programs))
    assert f" {programs}/hashell status" in found.status_command()
    elsewhere = tmp_path / "bin"
    elsewhere.mkdir()
    (elsewhere / "hashell").symlink_to(programs / "hashell")
    monkeypatch.setenv("PATH", str(elsewhere))
    assert found.status_command().endswith(" hashell status")


def test_address_or_port_in_use_is_skipped() -> None:
    """The address changes if a cluster with the same example has it, and the port if a wildcard listener has it."""
    with socket.create_server(("127.0.0.100", 0)) as somebody:
        taken = somebody.getsockname()[1]
        assert demo.find_free_site(("127.0.0.100", taken), lambda address: True) == ("127.0.0.101", taken)
    with socket.create_server(("", 0)) as somebody:
        taken = somebody.getsockname()[1]
        address, port = demo.find_free_site(("127.0.0.100", taken), lambda address: True)
    assert address == "127.0.0.100" and port > taken
    script = EXAMPLES / "web-cluster.crm"
    moved = demo.relocate_site(script.read_text(), ("127.0.0.101", port))
    assert f" port={port} " in moved and "port=8080" not in moved
    assert " ip=127.0.0.101 " in moved and " listenaddress=127.0.0.101 " in moved and "127.0.0.100" not in moved


def test_address_of_another_cluster_is_skipped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """This holds even while nothing listens there, because its page could later replace the demo's."""
    monkeypatch.setenv("HASHELL_ADDRESS_DIR", str(tmp_path / "addresses"))
    first, second = (
        demo.Demo(tmp_path / name, tmp_path / "s", ("127.0.0.100", 1), Console()) for name in ("first", "second")
    )
    for one in (first, second):
        one._nodes._write()
        one._nodes.node_settings("node1").agent_dir.mkdir(parents=True, exist_ok=True)
    node = {**os.environ, NODE_VARIABLE: first._nodes.plan.marker("node2")}
    with subprocess.Popen(["sleep", "60"], env=node) as process:
        try:
            assert first.has_address("127.0.0.100") and not second.has_address("127.0.0.100")
            assert demo.find_free_site(("127.0.0.100", 65000), second.has_address)[0] == "127.0.0.101"
        finally:
            process.kill()
    assert second.has_address("127.0.0.100")


def test_site_is_fetched_without_a_proxy(monkeypatch: pytest.MonkeyPatch) -> None:
    class Page(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b"<h1>node2</h1>")

        def log_message(self, *_: object) -> None:
            pass

    monkeypatch.setenv("http_proxy", "http://127.0.0.1:9")
    with HTTPServer(("127.0.0.1", 0), Page) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        assert demo.fetch_node(f"http://127.0.0.1:{server.server_port}/") == "node2"


def test_unusable_or_full_directory_is_reported_before_the_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "file").touch()
    with pytest.raises(HashellError, match="cannot create .*/file/demo: Not a directory"):
        demo.check_machine(tmp_path / "file" / "demo", "127.0.0.1")
    monkeypatch.setattr(demo.shutil, "disk_usage", lambda place: SimpleNamespace(free=3_000_000))
    with pytest.raises(HashellError, match="/not/yet has 3 MB left"):
        demo.check_machine(tmp_path / "not" / "yet", "127.0.0.1")
