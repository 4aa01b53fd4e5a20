"""`hashell monitor` from the command line: what is printed once, what is refused, and the operator's changes."""

from __future__ import annotations

import fcntl
import json
import os
import struct
import subprocess
import sys
import termios
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.diagnostics import Refused
from hashell.client.sources import FileSource
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import parse, pretty
from hashell.operations.actions import Action
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor
from hashell.tui.main import disable_flow_control, main
from tests.status.clusters import cluster
from tests.support.patience import wait_until


@pytest.fixture
def source(tmp_path: Path) -> FileSource:
    path = tmp_path / "cib.xml"
    path.write_text(pretty(cluster(db_failed=True)))
    return FileSource(path)


def configuration(text: str) -> bytes:
    """The configuration of a CIB, without the empty sets that a deleted last value leaves."""
    root = etree.fromstring(text.encode(), etree.XMLParser(remove_blank_text=True)).find("configuration")
    assert root is not None
    for block in root.xpath("//instance_attributes[not(*)]|//meta_attributes[not(*)]"):
        block.getparent().remove(block)
    return etree.tostring(root, method="c14n", with_tail=False)


@pytest.mark.parametrize(
    ("action", "expected"),
    [
        (Action("move", "ip", "node2"), 'id="cli-prefer-ip"'),
        (Action("ban", "db", "node3"), 'id="cli-ban-db-on-node3"'),
        (Action("stop", "db"), 'name="target-role" value="Stopped"'),
        (Action("standby", "node1"), 'name="standby" value="on"'),
        (Action("node-maintenance", "node1"), 'name="maintenance" value="true"'),
        (Action("maintenance-on", "db"), 'name="maintenance" value="true"'),
        (Action("maintenance-on", ""), 'name="maintenance-mode" value="true"'),
        (Action("demote", "disk-clone"), 'name="target-role" value="Unpromoted"'),
    ],
)
async def test_actions_change_the_configuration(source: FileSource, action: Action, expected: str) -> None:
    await ClusterChangeExecutor(source).carry_out(action)
    assert expected in source.path.read_text()


@pytest.mark.parametrize(
    "action",
    [
        Action("move", "ip", "node2"),
        Action("ban", "db", "node3"),
        Action("stop", "db"),
        Action("start", "db"),
        Action("clear", "db"),
        Action("standby", "node1"),
        Action("maintenance-on", ""),
        Action("demote", "disk-clone"),
    ],
)
async def test_what_is_taken_back_is_as_it_was_and_the_rest_stays(source: FileSource, action: Action) -> None:
    operator = ClusterChangeExecutor(source)
    await operator.carry_out(Action("maintenance-on", "ip"))
    before = source.path.read_text()
    assert await operator.carry_out(action)
    change = operator.last(parse(source.path.read_bytes()))
    assert change is not None and configuration(source.path.read_text()) != configuration(before)
    await operator.carry_out(Action("standby", "node3"))
    await operator.roll_back(change)
    await operator.carry_out(Action("online", "node3"))
    assert configuration(source.path.read_text()) == configuration(before)


async def test_what_was_changed_again_is_not_taken_back(source: FileSource) -> None:
    operator = ClusterChangeExecutor(source)
    await operator.carry_out(Action("stop", "db"))
    change = operator.last(parse(source.path.read_bytes()))
    await operator.carry_out(Action("start", "db"))
    before = source.path.read_text()
    assert change is not None
    with pytest.raises(HashellError, match="target-role of db is now Started, but was to be deleted"):
        await operator.roll_back(change)
    assert source.path.read_text() == before


async def test_clear_and_back_from_standby(source: FileSource) -> None:
    operator = ClusterChangeExecutor(source)
    await operator.carry_out(Action("clear", "db"))
    assert "cli-prefer-db" not in source.path.read_text()
    await operator.carry_out(Action("standby", "node1"))
    await operator.carry_out(Action("online", "node1"))
    assert 'name="standby"' not in source.path.read_text()


@pytest.mark.parametrize("verb", ["cleanup", "refresh", "fence", "confirm"])
async def test_what_needs_a_live_cluster_says_so(source: FileSource, verb: str) -> None:
    with pytest.raises(HashellError, match="needs a live cluster"):
        await ClusterChangeExecutor(source).carry_out(Action(verb, "node1"))


async def test_a_command_of_a_story_is_run_on_the_same_source(source: FileSource) -> None:
    operator = ClusterChangeExecutor(source)
    await operator.run("resource stop db")
    assert 'value="Stopped"' in source.path.read_text()
    with pytest.raises(HashellError, match="nothing-such"):
        await operator.run("resource stop nothing-such")


def test_json_and_xml_say_the_same(source: FileSource, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["--once", "-x", str(source.path), "--output-as=json"]) == 0
    data = json.loads(capsys.readouterr().out)
    assert main(["--once", "-x", str(source.path), "--output-as=xml"]) == 0
    root = etree.fromstring(capsys.readouterr().out)
    assert [node["name"] for node in data["nodes"]] == [str(e.get("name")) for e in root.iterfind("nodes/node")]
    assert [r["id"] for r in data["resources"]] == [str(e.get("id")) for e in root.iterfind("resources/*")]
    assert data["nodes"][0]["online"] is True and data["summary"]["nodes_configured"]["number"] == 3
    assert data["failures"][0]["exitreason"] == "the database is gone"


def test_errors_have_one_line_and_a_code(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["--once", "-x", str(tmp_path / "none")]) != 0
    assert str(tmp_path / "none") in capsys.readouterr().err
    assert main(["--once", "--output-as=yaml"]) == 64
    assert main(["--help"]) == 0


def test_without_a_terminal_it_says_what_to_do() -> None:
    done = subprocess.run(
        [sys.executable, "-m", "hashell.cli", "monitor"],
        capture_output=True,
        text=True,
        stdin=subprocess.DEVNULL,
        timeout=60,
    )
    assert done.returncode == 64 and "--once" in done.stderr and "Traceback" not in done.stderr


def test_where_no_cluster_runs_one_can_be_drawn(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def nobody(*_: object) -> None:
        raise HashellError(Refused(what="looking", reason="nobody is there"), exit_code=ExitCode.DISCONNECT)

    monkeypatch.setattr("hashell.tui.startup.prepare_monitor", nobody)
    assert main(["--plain"]) == ExitCode.DISCONNECT
    assert "hashell monitor --new" in capsys.readouterr().err


def test_a_key_that_stops_terminals_does_not_stop_the_monitor() -> None:
    ours, terminal = os.openpty()
    before = termios.tcgetattr(terminal)
    with disable_flow_control(terminal):
        assert not termios.tcgetattr(terminal)[0] & termios.IXON
    assert before[0] & termios.IXON and termios.tcgetattr(terminal) == before
    os.close(ours)
    os.close(terminal)


@pytest.mark.parametrize(("name", "option"), [("lab.crm", "--new"), ("cib.xml", "-x"), ("", "-p")])
def test_a_file_without_its_option_is_told_that(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], name: str, option: str
) -> None:
    path = tmp_path / name
    if name:
        path.touch()
    assert main([str(path)]) == ExitCode.USAGE
    assert capsys.readouterr().err == f"error: {path} must follow an option: hashell monitor {option} {path}\n"


def test_monitor_exits_when_its_terminal_closes_without_a_signal(tmp_path: Path) -> None:
    """This happens after `su` when the connection is lost: the terminal is not its controlling one."""
    path = tmp_path / "cib.xml"
    path.write_bytes(etree.tostring(cluster()))
    ours, terminal = os.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
    environment = {**os.environ, "CIB_file": str(path), "TERM": "xterm-256color"}
    words = [sys.executable, "-m", "hashell.cli", "monitor"]
    with subprocess.Popen(
        words, stdin=terminal, stdout=terminal, stderr=terminal, env=environment, start_new_session=True
    ) as monitor:
        os.close(terminal)
        seen = b""
        while b"node1" not in seen:
            seen += os.read(ours, 65536)
        os.close(ours)
        try:
            wait_until(lambda: monitor.poll() is not None, "the monitor's exit", timeout=120)
        finally:
            monitor.kill()
