"""Notifications to systemd, over a real datagram socket."""

from __future__ import annotations

import socket
from pathlib import Path

from hashell.stack.supervisor.node_process import PauseLimit
from hashell.stack.supervisor.systemd_notify import ServiceManager
from hashell.system.atomicfile import write_atomically


def test_systemd_receives_ready_watchdog_and_stopping(tmp_path: Path) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(str(tmp_path / "notify"))
        environ = {"NOTIFY_SOCKET": str(tmp_path / "notify"), "WATCHDOG_USEC": "30000000", "WATCHDOG_PID": "7"}
        manager = ServiceManager(environ, 7)
        assert environ == {} and manager.pulse == 15.0
        manager.ready("up")
        manager.alive()
        manager.stopping()
        heard = [systemd.recv(200).decode() for _ in range(3)]
        assert heard[:2] == ["READY=1\nSTATUS=up", "WATCHDOG=1"] and heard[2].startswith("STOPPING=1")


def test_missing_socket_or_invalid_settings_disable_the_watchdog(tmp_path: Path) -> None:
    for environ in ({}, {"NOTIFY_SOCKET": str(tmp_path / "gone"), "WATCHDOG_USEC": "x"}, {"WATCHDOG_USEC": "1000"}):
        manager = ServiceManager(environ, 7)
        manager.ready("up")
        manager.alive()
        assert manager.pulse == 0.0


def test_watchdog_for_another_pid_is_ignored(tmp_path: Path) -> None:
    environ = {"NOTIFY_SOCKET": "@abstract", "WATCHDOG_USEC": "30000000", "WATCHDOG_PID": "8"}
    assert ServiceManager(environ, 7).pulse == 0.0


def test_watchdog_timeout_grows_with_the_token_and_never_shrinks(tmp_path: Path) -> None:
    conf = tmp_path / "corosync.conf"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(str(tmp_path / "notify"))
        systemd.setblocking(False)
        manager = ServiceManager({"NOTIFY_SOCKET": str(tmp_path / "notify"), "WATCHDOG_USEC": "30000000"}, 7)
        limit = PauseLimit(conf)
        manager.allow_pause(limit.read())  # the file is missing
        for totem, seconds, is_longer in [
            ("token: 5000", 41, True),
            ("token: 30000", 96, True),
            ("token: 300", 96, False),
            ("token: x", 96, False),
            ("token: 30000\nconsensus: 40000", 100, True),
        ]:
            write_atomically(conf, f"totem {{\n{totem}\n}}\n")
            manager.allow_pause(limit.read())
            if not is_longer:
                manager.alive()
            assert systemd.recv(200).decode().split() == [f"WATCHDOG_USEC={seconds}000000", "WATCHDOG=1"]
