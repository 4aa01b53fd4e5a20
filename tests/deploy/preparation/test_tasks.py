"""Tasks on this host."""

from __future__ import annotations

import random
import shlex
import signal
import threading
from functools import partial

import pytest

from hashell.client.diagnostics import Warned
from hashell.client.host import this_host
from hashell.deploy.preparation import tasks
from hashell.deploy.preparation.tasks import Call, Command, File, copy_files, describe_stages, run_stages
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


def test_error_gives_the_message_rather_than_its_continuation():
    with pytest.raises(HashellError, match="connection refused"):
        run(Command("copy", r"printf 'connection refused\n\tIs the server running?\n'; false"))


def test_no_task_begins_after_ctrl_c(tmp_path):
    reported = threading.Event()

    def interrupt(host):
        reported.clear()
        signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
        reported.wait(10)

    stage = {"node1": [Call("interrupt", interrupt), File(f"{tmp_path}/later", "")]}
    former = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            run_stages(lambda event: reported.set(), {"node1": this_host()}, [stage])
    finally:
        signal.signal(signal.SIGINT, former)
    assert not (tmp_path / "later").exists()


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


def test_kept_configuration_file_is_reported(monkeypatch):
    monkeypatch.setattr(tasks, "report_kept_files", lambda name, output: [Warned(message=output.decode())])
    assert Warned(message="kept") in run(Command("install", "printf kept", uses_apt=True))


@pytest.mark.parametrize(("name", "place"), [("a b", "copy"), ("missing", "copy"), ("a b", "a b/big/below")])
def test_copy_is_complete_or_fails(tmp_path, name, place):
    content = random.Random(1).randbytes(3 << 20)
    (tmp_path / "a b").mkdir()
    (tmp_path / "a b/big").write_bytes(content)
    rename = shlex.quote(f"--transform=s|{str(tmp_path)[1:]}/a b|{str(tmp_path)[1:]}/{place}|")
    copy = partial(copy_files, this_host(), [f"{tmp_path}/{name}"], this_host(), unpacking=rename)
    if (name, place) == ("a b", "copy"):
        copy()
        assert (tmp_path / "copy/big").read_bytes() == content
    else:
        pytest.raises(HashellError, copy)
