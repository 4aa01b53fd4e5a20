"""The modules loaded before the daemons are forked, forked checks, and the choice of daemons."""

from __future__ import annotations

import os
import time

import pytest

from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack import hashelld
from hashell.stack.supervisor.check_process import run_forked
from hashell.stack.supervisor.node_process import NodeProcess
from hashell.stack.supervisor.startup_checks import AlreadyRunning
from hashell.stack.supervisor.state_machine import DaemonSpec
from tests.stack.supervisor.loaded_modules import modules_after

LOAD = "from hashell.stack import hashelld\nhashelld.load_daemons(hashelld.DAEMONS)"


def test_daemons_inherit_their_own_modules_but_no_rarely_used_heavy_ones():
    found = modules_after(LOAD)
    used_later = {"hashell.stack.wire.peers.cpg_connection", "hashell.ra.subprocess_runner", "hashell.ra.systemd_jobs"}
    assert {spec.module for spec in hashelld.DAEMONS} | used_later <= found
    heavy = {"tempfile", "rich", "pyparsing", "textual", "prompt_toolkit", "dbus_next", "dbus_fast"}
    assert not found & heavy


def test_the_first_transition_imports_nothing():
    """Only a DC uses the scheduler, so a new DC would wait for imports while a lost node's resources are down."""
    run = """
import time
from hashell.model.cib.document import empty_cib
from hashell.stack.schedulerd import daemon
assert daemon._schedule(empty_cib(), time.time(), 1)[1] is not None"""
    imported = modules_after(f"{LOAD}{run}") - modules_after(LOAD)
    assert not imported


@pytest.mark.parametrize("source", ["raise AttributeError", "import no_such_module", "syntax error"])
def test_broken_module_of_a_daemon_prevents_the_start(source: str, tmp_path, monkeypatch: pytest.MonkeyPatch):
    (tmp_path / "broken_library.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(HashellError) as caught:
        hashelld.load_daemons((DaemonSpec("cib", "json", first_use=("broken_library",)),))
    (problem,) = caught.value.diagnostics
    assert (problem.code, problem.module) == ("H516", "broken_library")


def test_forked_check_returns_its_result():
    warning = AlreadyRunning(pid=5)
    assert run_forked(lambda: [warning]) == [warning]
    assert run_forked(lambda: [AlreadyRunning(pid=os.getpid())]) != [AlreadyRunning(pid=os.getpid())]


def test_forked_check_raises_its_error_in_the_parent():
    def refuse() -> list:
        raise HashellError(AlreadyRunning(pid=6), exit_code=ExitCode.CONFIG)

    with pytest.raises(HashellError) as caught:
        run_forked(refuse)
    assert caught.value.exit_code == ExitCode.CONFIG
    assert caught.value.diagnostics == (AlreadyRunning(pid=6),)
    with pytest.raises(RuntimeError, match="ZeroDivisionError"):
        run_forked(lambda: [1 / 0])  # type: ignore[list-item]


@pytest.mark.parametrize(("value", "runs"), [(None, True), ("yes", True), ("no", False), ("False", False)])
def test_tickle_daemon_outlasts_the_controller_unless_it_is_turned_off(value: str | None, runs: bool):
    specs = hashelld.add_tickle_daemon(hashelld.DAEMONS, {"HASHELL_RELEASE_CLIENTS": value} if value else {})
    assert [spec.name for spec in specs[-2:]] == ["tickle" if runs else "schedulerd", "crmd"]


def test_ring_options_select_the_daemons():
    assert [spec.name for spec in hashelld.choose_daemons(with_corosync=False, only_ring=True)] == ["membership"]
    assert "membership" not in [spec.name for spec in hashelld.choose_daemons(with_corosync=True)]
    with pytest.raises(SystemExit) as caught:
        hashelld.build_parser().parse_args(["--only-ring", "--ring", "corosync"])
    assert caught.value.code == ExitCode.USAGE


def test_a_daemon_that_cannot_be_imported_ends_the_node_with_its_name(tmp_path):
    settings = NodeSettings(log_dir=tmp_path, ipc_prefix=f"t{os.getpid()}-", user="")
    pid = os.fork()
    if pid == 0:
        node = NodeProcess(settings, (DaemonSpec("lost", "tests.no_such_daemon"),), on_ready=lambda: None)
        code = node.run()
        (tmp_path / "words").write_text(node.last_words)
        os._exit(code)
    deadline = time.monotonic() + 60
    while (done := os.waitpid(pid, os.WNOHANG)) == (0, 0):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    assert os.waitstatus_to_exitcode(done[1]) == ExitCode.NOT_INSTALLED
    assert "tests.no_such_daemon cannot be imported" in (tmp_path / "words").read_text()
