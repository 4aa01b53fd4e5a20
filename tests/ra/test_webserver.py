"""The bundled web server agent with each server that is installed."""

from __future__ import annotations

import os
import shutil
import signal
import socket
import tempfile
import urllib.request
from pathlib import Path

import pytest

from hashell.settings import NodeSettings
from tests.ra.bench import Bench, free_port

SERVERS = [
    pytest.param(kind, marks=[] if found else [pytest.mark.skip(reason=f"{kind} is not installed")])
    for kind, found in (
        ("nginx", shutil.which("nginx", path="/usr/sbin:/usr/bin:/sbin")),
        ("apache", shutil.which("apache2", path="/usr/sbin:/usr/bin:/sbin")),
        ("python", True),
    )
]


def page(port: str) -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/", timeout=10) as answer:
        return answer.read().decode()


def leader(settings: NodeSettings) -> int:
    return int((settings.agent_dir / "webserver-r1" / "pid").read_text().split()[0])


@pytest.mark.parametrize("server", SERVERS)
async def test_server_serves_reloads_and_stops(settings: NodeSettings, server: str) -> None:
    do = Bench(settings, "webserver", server=server, content="Hello from %n")
    result = await do("start")
    assert result.rc == 0, result
    try:
        assert page(do.params["port"]) == "Hello from n1\n"
        pid = leader(settings)
        assert os.getsid(pid) == pid
        assert b"HASHELL_NODE=mark\0" in Path(f"/proc/{pid}/environ").read_bytes()
        assert (await do("monitor")).rc == 0
        assert (await do("monitor", content="something else")).rc == 1
        assert (await do("reload-agent", content="something else")).rc == 0
        assert page(do.params["port"]) == "something else\n"
    finally:
        assert (await do("stop")).rc == 0
    assert not Path(f"/proc/{pid}/exe").exists()
    with pytest.raises(OSError):
        page(do.params["port"])


@pytest.mark.parametrize("server", SERVERS)
async def test_public_docroot_of_the_agents_user_is_served(settings: NodeSettings, server: str) -> None:
    """That user is root on a real node, and Apache refuses to serve as root."""
    with tempfile.TemporaryDirectory() as docroot:
        Path(docroot, "index.html").write_text("public")
        Path(docroot, "index.html").chmod(0o644)
        Path(docroot).chmod(0o755)
        do = Bench(settings, "webserver", server=server, docroot=docroot)
        try:
            assert (await do("start")).rc == 0
            assert page(do.params["port"]) == "public"
        finally:
            assert (await do("stop")).rc == 0


@pytest.mark.parametrize("server", SERVERS)
async def test_busy_port_is_explained(settings: NodeSettings, server: str) -> None:
    with socket.socket() as sock:
        sock.bind(("127.0.0.1", 0))
        sock.listen()
        sock.settimeout(0)
        do = Bench(settings, "webserver", server=server, port=str(sock.getsockname()[1]))
        result = await do("start", CRM_meta_timeout="8000")
        assert result.rc == 1 and "listens on 127.0.0.1 port" in result.reason
        assert f", process {os.getpid()})" in result.reason
        assert (await do("monitor")).rc == 7


async def test_unassigned_listen_address_is_explained(settings: NodeSettings) -> None:
    result = await Bench(settings, "webserver", listenaddress="198.51.100.7", port="8080")("start")
    assert result.rc == 1 and "198.51.100.7 is not assigned to this node" in result.reason


async def test_killed_server_is_not_running_and_starts_again(settings: NodeSettings) -> None:
    do = Bench(settings, "webserver", port=str(free_port()))
    assert (await do("start")).rc == 0
    os.kill(leader(settings), signal.SIGKILL)
    for _ in range(100):
        if (await do("monitor")).rc == 7:
            break
    result = await do("monitor")
    assert result.rc == 7 and result.reason.startswith("the server was killed, or has ended by itself")
    assert (await do("start")).rc == 0
    assert (await do("stop")).rc == 0


async def test_frozen_server_fails_its_monitor_and_can_be_stopped(settings: NodeSettings) -> None:
    do = Bench(settings, "webserver", port=str(free_port()))
    assert (await do("start")).rc == 0
    os.kill(leader(settings), signal.SIGSTOP)
    result = await do("monitor", CRM_meta_timeout="2000")
    assert result.rc == 1 and "does not answer" in result.reason
    assert (await do("stop", CRM_meta_timeout="2000")).rc == 0
    assert (await do("monitor")).rc == 7


async def test_hung_server_is_killed_promptly_despite_a_long_stop_timeout(settings: NodeSettings) -> None:
    """Waiting for half of the one-hour stop timeout would exceed the test's limit of 20 s for the agent."""
    do = Bench(settings, "webserver", port=str(free_port()))
    assert (await do("start")).rc == 0
    os.kill(leader(settings), signal.SIGSTOP)
    assert (await do("stop", CRM_meta_timeout="3600000")).rc == 0
    assert (await do("monitor")).rc == 7


async def test_docroot_is_served_and_a_missing_test_url_fails_the_monitor(
    settings: NodeSettings, tmp_path: Path
) -> None:
    (tmp_path / "www").mkdir()
    (tmp_path / "www" / "index.html").write_text("from a folder")
    do = Bench(settings, "webserver", docroot=str(tmp_path / "www"))
    assert (await do("start")).rc == 0
    assert page(do.params["port"]) == "from a folder"
    assert (await do("monitor", testurl="/nothing")).rc == 1
    assert (await do("stop")).rc == 0
