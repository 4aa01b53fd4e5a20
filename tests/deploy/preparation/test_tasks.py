"""Tasks on this host."""

from __future__ import annotations

import pytest

from hashell.client.host import this_host
from hashell.deploy.preparation import tasks
from hashell.deploy.preparation.tasks import Command, File, describe_stages, run_stages
from hashell.model.diagnostics import HashellError


@pytest.fixture(autouse=True)
def private_lock(tmp_path, monkeypatch):
    monkeypatch.setattr(tasks, "_LOCK", str(tmp_path / "lock"))
    monkeypatch.setattr(tasks, "_FLUSH", "true")


def run(*tasks_of_node):
    events = []
    run_stages(events.append, {"node1": this_host()}, [{"node1": tasks_of_node}])
    return events


def test_second_run_does_nothing(tmp_path):
    log = tmp_path / "log"
    both = File(str(tmp_path / "new/file"), "text\n"), Command("append", f"echo once >>{log}", f"test -e {log}")
    assert run(*both)
    assert not run(*both)
    assert (log.read_text(), (tmp_path / "new/file").read_text()) == ("once\n", "text\n")


def test_failed_command_ends_the_script_and_the_run(tmp_path):
    with pytest.raises(HashellError, match="no space"):
        run(Command("fail", f"echo no space >&2\nfalse\ntouch {tmp_path}/a"), File(f"{tmp_path}/b", ""))
    assert not list(tmp_path.glob("[ab]"))


def test_password_is_not_in_a_command_line_or_the_description(tmp_path):
    password = r"""a 'b' "c" $d \e"""
    script = f'printf %s "$password" >{tmp_path}/seen; cat /proc/$$/cmdline /proc/$PPID/cmdline >{tmp_path}/words'
    command = Command("store", script, password=password)
    events = run(command)
    assert (tmp_path / "seen").read_text() == password
    assert password not in f"{(tmp_path / 'words').read_text()} {list(describe_stages([{'a': [command]}]))} {events}"


def test_description_shows_a_shared_task_once():
    shared = Command("install", "apt-get install x")
    lines = list(describe_stages([{"a": [shared, File("/f", "one\n")], "b": [shared, File("/f", "two\n")]}]))
    assert [line for line in lines if not line.startswith(" ")] == ["a, b: install", "a: write /f", "b: write /f"]
