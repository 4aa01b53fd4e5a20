"""Linux calls work with and without the functions that some Python builds lack."""

from __future__ import annotations

import errno
import os
import select
import signal
import subprocess

import pytest

from hashell.system.linuxcalls import open_memory, open_process, signal_process


@pytest.fixture(params=["of this Python", "by ctypes"])
def calls(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if request.param == "by ctypes":
        monkeypatch.delattr(os, "pidfd_open", raising=False)
        monkeypatch.delattr(os, "memfd_create", raising=False)
        monkeypatch.delattr(signal, "pidfd_send_signal", raising=False)


@pytest.mark.usefixtures("calls")
def test_process_is_signalled_and_awaited_through_a_pidfd() -> None:
    with subprocess.Popen(["sleep", "60"]) as process:
        handle = open_process(process.pid)
        try:
            assert not os.get_inheritable(handle)
            signal_process(handle, signal.SIGKILL)
            assert select.select([handle], [], [], 10)[0]
        finally:
            os.close(handle)
    assert process.returncode == -signal.SIGKILL
    with pytest.raises(OSError) as refused:
        open_process(process.pid)
    assert refused.value.errno == errno.ESRCH


@pytest.mark.usefixtures("calls")
def test_memory_file_is_readable_and_not_inherited() -> None:
    handle = open_memory("certificate")
    try:
        os.write(handle, b"a key")
        assert not os.get_inheritable(handle)
        with open(f"/proc/self/fd/{handle}", "rb") as file:
            assert file.read() == b"a key"
    finally:
        os.close(handle)
