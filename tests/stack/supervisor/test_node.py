"""A node of real processes under the supervisor, with daemons that do nothing."""

from __future__ import annotations

import asyncio
import json
import os
import signal
from pathlib import Path

import pytest
from lxml import etree

from hashell.settings import NodeSettings
from hashell.stack import hashelld
from hashell.stack.supervisor.node_process import NodeProcess, _blame
from hashell.stack.supervisor.process_cleanup import kill_marked, marked_processes
from hashell.stack.supervisor.startup_checks import running_pid
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.pacemaker.envelope import Envelope, payload
from tests.stack.supervisor.process_node import Node
from tests.support.patience import DEADLINE, wait_until


@pytest.fixture
def node(tmp_path):
    node = Node(tmp_path)
    yield node
    assert kill_marked(node.marker)
    if node.process:
        node.process.communicate(timeout=DEADLINE)


@pytest.mark.parametrize(("daemon", "setting"), [("attrd", "attribute_snapshot"), ("cib", "cib_snapshot")])
def test_a_snapshot_outlives_its_daemon_but_not_the_node(node, daemon, setting):
    snapshot = getattr(node.settings, setting)
    snapshot.parent.mkdir(parents=True)
    snapshot.touch()
    node.start("--foreground", membership="ring", **{daemon: "idle"})
    (first,) = wait_until(node.idle)
    assert not snapshot.exists()
    snapshot.touch()
    os.kill(first, signal.SIGKILL)
    wait_until(lambda: node.idle() not in ([], [first]))
    assert snapshot.exists()


def test_daemons_start_and_stop_in_order(node):
    process = node.start("--foreground", membership="ring", cib="idle", crmd="idle")
    wait_until(lambda: node.log().count("idle starts") == 2)
    assert running_pid(node.settings) == process.pid
    names = {Path("/proc", str(pid), "comm").read_text().strip() for pid in node.idle()}
    assert names == {"hashelld-cib", "hashelld-crmd"}
    process.send_signal(signal.SIGTERM)
    assert process.wait(DEADLINE) == 0
    stops = [line.split(" one ")[1].split("[")[0] for line in node.log().splitlines() if "idle stops" in line]
    assert stops == ["crmd", "cib"]
    assert running_pid(node.settings) == 0 and not marked_processes(node.marker)


def test_killed_daemon_is_restarted(node):
    node.start("--foreground", membership="ring", attrd="idle")
    first = wait_until(node.idle)
    os.kill(first[0], signal.SIGKILL)
    second = wait_until(lambda: [pid for pid in node.idle() if pid not in first])
    assert second and "attrd was terminated by signal 9" in node.log()


def test_daemons_do_not_survive_a_killed_supervisor(node):
    process = node.start("--foreground", membership="ring", cib="idle", lrmd="idle")
    wait_until(lambda: len(node.idle()) == 2)
    process.kill()
    wait_until(lambda: not node.idle())
    wait_until(lambda: running_pid(node.settings) == 0)


def test_daemon_with_a_fatal_error_stops_the_node_with_its_message(node):
    process = node.start("--foreground", membership="refuses", cib="idle")
    _out, errors = process.communicate(timeout=DEADLINE)
    assert process.returncode == 6
    assert errors == (
        "hashelld: error: /nowhere cannot be read: a test (hashell cluster init and hashell cluster join write it; "
        "--corosync-conf names another one)\n"
    )
    assert "Traceback" not in node.log()


def test_background_start_returns_when_the_ring_answers(node):
    starter = node.start(membership="ring", pacemakerd="hashell.stack.supervisor.pacemakerd", cib="idle")
    assert starter.communicate(timeout=DEADLINE) == ("", "") and starter.returncode == 0
    pid = running_pid(node.settings)
    assert pid and pid != starter.pid and os.getsid(pid) != os.getsid(0)
    second = node.start(membership="ring")
    _out, errors = second.communicate(timeout=DEADLINE)
    assert second.returncode == 108
    assert (
        errors
        == f"hashelld: error: this node is already running (process {pid}) (stop it first: hashell cluster stop)\n"
    )
    os.kill(pid, signal.SIGTERM)
    wait_until(lambda: running_pid(node.settings) == 0)


def test_background_start_reports_a_failure(node):
    starter = node.start(membership="refuses", pacemakerd="hashell.stack.supervisor.pacemakerd")
    _out, errors = starter.communicate(timeout=DEADLINE)
    assert starter.returncode == 6
    assert errors.startswith("hashelld: error: the node did not start: /nowhere cannot be read: a test")


async def test_the_pacemakerd_service_answers_and_stops_the_node(node):
    process = node.start(
        "--foreground", membership="ring", pacemakerd="hashell.stack.supervisor.pacemakerd", cib="idle"
    )
    events: list[etree._Element] = []
    client = PacemakerClient(node.settings, "pacemakerd", on_event=events.append)
    await client.connect(DEADLINE)

    def ask(task: str) -> etree._Element:
        reference = f"{task}-me"
        return Envelope(task=task, reference=reference, sys_from="me", sys_to="pacemakerd", t="pacemakerd").element()

    async with asyncio.timeout(DEADLINE):
        state = ""
        while state != "running":
            ack = await client.request(ask("ping"), DEADLINE)
            assert ack.get("status") == "112"
            while not events:
                await asyncio.sleep(0.01)
            reply = events.pop()
            assert (reply.get("reference"), reply.get("crm_sys_to")) == ("ping-me", "me")
            state = payload(reply).get("pacemakerd_state")
    assert (await client.request(ask("nonsense"), DEADLINE)).get("status") == "2"
    assert (await client.request(ask("rm_node_cache"), DEADLINE)).get("status") == "0"
    ack = await client.request(ask("quit"), DEADLINE)
    assert ack.get("status") == "112"
    assert await asyncio.to_thread(process.wait, DEADLINE) == 0
    assert payload(events[-1]).get("op_status") == "0"
    with pytest.raises(IpcError):
        await PacemakerClient(node.settings, "pacemakerd").connect()
    await client.close()


@pytest.mark.parametrize(
    ("text", "what"),
    [("", "cannot be used"), ("[]", "not a JSON object"), ("{", "cannot be used"), (None, "No such file")],
)
def test_bad_settings_give_a_one_line_error(tmp_path, capsys, text, what):
    path = tmp_path / "settings.json"
    if text is not None:
        path.write_text(text)
    assert hashelld.main(["--settings", str(path), "-f"]) == 78
    errors = capsys.readouterr().err
    assert what in errors and errors.count("\n") == 1


def test_missing_configuration_or_unusable_directory_gives_a_one_line_error(node, capsys, monkeypatch):
    monkeypatch.setattr(hashelld, "choose_daemons", lambda **options: ())
    arguments = ["--settings", str(node.settings_file), "-f"]
    node.settings.corosync_conf.unlink()
    assert hashelld.main(arguments) == 6
    assert "cannot be read: No such file" in capsys.readouterr().err
    node.settings.corosync_conf.write_text("")
    node.settings.state_dir.write_text("a file where a folder should be")
    assert hashelld.main(arguments) == 73
    errors = capsys.readouterr().err
    assert str(node.settings.state_dir) in errors and errors.count("\n") == 1


def test_socket_name_held_by_another_stack_is_reported(node, capsys, monkeypatch):
    monkeypatch.setattr(hashelld, "choose_daemons", lambda **options: ())
    node.start("--foreground", membership="ring")
    wait_until(lambda: node.settings.ipc_name("cmap").encode() in Path("/proc/net/unix").read_bytes())
    data = json.loads(node.settings_file.read_text())
    data["run_dir"] = str(node.settings.run_dir / "other")
    node.settings_file.write_text(json.dumps(data))
    assert hashelld.main(["--settings", str(node.settings_file), "-f"]) == 69
    assert "cmap is already served" in capsys.readouterr().err


def test_exit_report_has_the_message_and_the_blamed_inputs():
    process = NodeProcess(NodeSettings(user=""), (), on_ready=lambda: None)
    for said, words, blamed in ((b"full", "full", []), (b"", "", ["d1g3st", "user joe"])):
        process._words["cib"], write = os.pipe()
        os.write(write, said)
        for name in blamed:
            _blame(write, name)
        os.close(write)
        assert process._read_exit_report("cib") == (words, blamed)
