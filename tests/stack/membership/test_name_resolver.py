"""A running ring never blocks on a name server."""

from __future__ import annotations

import socket
import threading
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from tests.stack.membership.loopback_ring import Lab
from tests.support.patience import until


class NameServer:
    """A fake name server that blocks every lookup until `up` is set."""

    def __init__(self, names: dict[str, str]) -> None:
        self.names = names
        self.up = threading.Event()
        self.up.set()
        self._look_up = socket.getaddrinfo

    def getaddrinfo(self, host: str, port: Any, family: int = 0, kind: int = 0, proto: int = 0, flags: int = 0) -> Any:
        if host.endswith(".test") and not flags & socket.AI_NUMERICHOST:
            assert self.up.wait(20), "the ring waits for the name server"
            host = self.names.get(host, host)
        return self._look_up(host, port, family, kind, proto, flags)


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> NameServer:
    found = NameServer({})
    monkeypatch.setattr(socket, "getaddrinfo", found.getaddrinfo)
    return found


@pytest.fixture
async def lab(tmp_path: Path) -> AsyncIterator[Lab]:
    value = Lab(tmp_path)
    yield value
    await value.close()


def write(lab: Lab, token: int, names: dict[int, str]) -> None:
    """Write corosync.conf with host names in place of some nodes' addresses."""
    lab.write(token)
    file = lab.folder / "corosync.conf"
    text = file.read_text()
    for node, name in names.items():
        text = text.replace(f"{lab.net}.{node}\n", f"{name}\n")
    file.write_text(text)


async def test_reload_resolves_names_without_blocking_the_ring(lab: Lab, server: NameServer) -> None:
    server.names |= {"two.test": f"{lab.net}.2", "three.test": f"{lab.net}.3"}
    write(lab, 400, {2: "two.test"})
    await lab.ring(1)
    host = lab.hosts[1]
    server.up.clear()
    write(lab, 900, {2: "two.test"})
    host.reload()
    assert host.node.config.totem.token == 1.55, "who knows all names has the new file at once"
    write(lab, 1200, {2: "two.test", 3: "three.test"})
    host.reload()
    assert host.node.config.totem.token == 1.55
    assert host.node.cmap.get("config.reload_in_progress").python() == 1
    server.up.set()
    await until(lambda: host.node.config.totem.token == 1.85)
    assert host.facts.first_addresses == {n: f"{lab.net}.{n}" for n in (1, 2, 3)}
    server.names["three.test"] = f"{lab.net}.4"
    host.reload()
    await until(lambda: host.facts.first_addresses[3] == f"{lab.net}.4")
    write(lab, 1200, {3: "nobody.test"})
    host.reload()
    await until(lambda: "config.reload_error_message" in host.node.cmap.values)
    assert "cannot resolve ring0_addr nobody.test" in str(host.node.cmap.get("config.reload_error_message").python())
