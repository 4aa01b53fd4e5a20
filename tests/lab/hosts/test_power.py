"""A lab host reaps orphans and loses power as a real host does."""

from __future__ import annotations

import select
import socket
import subprocess
from collections.abc import Callable, Iterator

import pytest

from tests.lab.harness import peerlab, shareddisk
from tests.lab.harness.fencing import add_controller_addresses
from tests.lab.harness.peerlab import NET, PREFIX, Host, wait_for

pytestmark = pytest.mark.smoke
HOST = Host(1)
PEER = f"{NET}.254"


@pytest.fixture(autouse=True)
def _remove_host(lab: None) -> Iterator[None]:
    yield
    peerlab.down()


def start_idle() -> None:
    peerlab.peerlab("host", "1", peerlab.peerlab("image").strip())


def start_systemd() -> None:
    peerlab.boot(1)


def kill() -> None:
    peerlab.peerlab("kill", "1")


def starve_watchdog() -> None:
    init = HOST.root
    with shareddisk.watchdogs([HOST], 0):
        wait_for("the watchdog device", HOST.place("/dev/watchdog").exists)
        HOST.write("/dev/watchdog", ".")
        wait_for("the reset", lambda: not init.exists())


def connect_from_host() -> socket.socket:
    """Return the peer's end of a TCP connection that a process on the host keeps open."""
    with socket.create_server((PEER, 0)) as server:
        port = server.getsockname()[1]
        HOST.run("bash", "-ec", f"exec 3<>/dev/tcp/{PEER}/{port}; setsid -f sleep infinity &>/dev/null", check=True)
        return server.accept()[0]


def test_killed_daemon_leaves_no_zombie() -> None:
    start_idle()
    pid = HOST.run("sh", "-c", "sleep infinity >/dev/null 2>&1 & echo $!", check=True).stdout.strip()
    HOST.run("kill", "-9", pid, check=True)
    wait_for("the end of the process", lambda: HOST.run("kill", "-0", pid).returncode, 10)


@pytest.mark.parametrize(
    ("power_on", "power_off"), [(start_idle, kill), (start_systemd, kill), (start_idle, starve_watchdog)]
)
def test_power_loss_closes_no_connection(power_on: Callable[[], None], power_off: Callable[[], None]) -> None:
    add_controller_addresses(PEER)
    power_on()
    with connect_from_host() as connection:
        init = HOST.root.parent
        power_off()
        wait_for("the end of the host's processes", lambda: not init.exists())
        power_on()
        sockets = subprocess.check_output(["ss", "-N", f"{PREFIX}1", "-Htan", "dst", PEER], text=True)
        connect_from_host().close()  # Any earlier packet has arrived by now.
        assert not select.select([connection], [], [], 0)[0], "the peer received a FIN or RST"
        assert not sockets, "a socket of the previous boot could still retransmit"

        connection.settimeout(30)
        connection.send(b"?")
        with pytest.raises(ConnectionResetError):
            connection.recv(1)
