"""The controller's connections to remote nodes over real sockets, against a small executor behind TLS."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest
from lxml import etree

from hashell.model.operation import Operation
from hashell.ra.agent_types import AgentId
from hashell.settings import NodeSettings
from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.connections import remotes
from hashell.stack.crmd.connections.remotes import RemoteCallbacks, RemoteConnections
from hashell.stack.wire.lrmd.messages import generic_notify, new_client_notify, reply, result_event
from hashell.stack.wire.remote.connection import RemoteStream, make_server_factory
from hashell.stack.wire.remote.credentials import Credentials
from hashell.stack.wire.remote.gnutls import Tls
from hashell.stack.wire.remote.messages import NOTIFY, REPLY, from_remote, number_of, with_remote_header
from tests.support.patience import DEADLINE, until

KEY = b"k" * 4096
DUMMY = AgentId("ocf", "pacemaker", "Dummy")


class Remote:
    """A remote node that answers every operation except those in `mute`."""

    def __init__(self) -> None:
        self.port = 0
        self.mute: tuple[str, ...] = ()
        self.asked: list[str] = []
        self.streams: list[RemoteStream] = []

    def accept(self, stream: RemoteStream) -> None:
        stream.on_message = lambda element: self._answer(stream, element)
        stream.on_closed = lambda _reason: None
        self.streams.append(stream)

    def tell(self, element: etree._Element) -> None:
        self.streams[-1].send(with_remote_header(element, NOTIFY))

    def _answer(self, stream: RemoteStream, request: etree._Element) -> None:
        op = request.get("lrmd_op", "")
        self.asked.append(op if op != "ipc_fwd" else request.get("lrmd_ipc_op", ""))
        if op in self.mute:
            return
        answer = reply("test", 0, len(self.asked))
        if op == "register":
            assert request.get("lrmd_is_ipc_provider") == "true"
            for name, value in (("lrmd_op", op), ("lrmd_clientid", "x"), ("uptime", "74")):
                answer.set(name, value)
        stream.send(with_remote_header(answer, REPLY, number_of(request)))
        if op == "lrmd_rsc_poke":
            self.tell(generic_notify(0, len(self.asked), op, ""))


@contextlib.asynccontextmanager
async def serving() -> AsyncIterator[Remote]:
    found = Remote()
    make = make_server_factory(Tls(Credentials(KEY), server=True), found.accept)
    server = await asyncio.get_running_loop().create_server(make, "127.0.0.1", 0)
    found.port = server.sockets[0].getsockname()[1]
    try:
        yield found
    finally:
        server.close()
        for one in found.streams:
            one.close()


class Bench:
    """Remote connections that record their callbacks."""

    def __init__(self, settings: NodeSettings) -> None:
        self.news: list[tuple[object, ...]] = []
        self.token = 0.0
        self.connections = RemoteConnections(
            settings,
            RemoteCallbacks(**{name: self._note(name) for name in RemoteCallbacks.__annotations__}),
            lambda: self.token,
        )

    def _note(self, name: str) -> Callable[..., None]:
        return lambda *told: self.news.append((name, *told))

    def connect(self, node: str, port: int, number: int = 1) -> None:
        self.connections.connect(fx.ConnectRemote(node, number, "127.0.0.1", port, DEADLINE))

    async def until(self, *kinds: str) -> None:
        """Wait until exactly these callbacks have been recorded."""
        await until(lambda: len(self.news) >= len(kinds), f"the callbacks {kinds}")
        assert [told[0] for told in self.news] == list(kinds)


@pytest.fixture
async def bench(tmp_path: Path) -> AsyncIterator[Bench]:
    key = tmp_path / "authkey"
    key.write_bytes(KEY)
    found = Bench(NodeSettings(env={"PCMK_authkey_location": str(key)}))
    yield found
    await found.connections.close()


async def test_operations_are_sent_and_their_results_reported(bench: Bench) -> None:
    async with serving() as remote:
        bench.connect("r1", remote.port)
        await bench.until("connected")
        assert bench.news.pop() == ("connected", "r1", 1, 74, "")
        op = Operation("d", "start", 0, "1:2:0:x", timeout_ms=20000)
        for order in (fx.RegisterResource("d", DUMMY), fx.ExecuteOperation(5, op), fx.CancelOperation(6, "d", "m", 9)):
            bench.connections.do(fx.OnRemote("r1", order))
        await bench.until("order_cancelled")
        assert remote.asked == ["register", "lrmd_rsc_register", "lrmd_rsc_exec", "lrmd_rsc_cancel"]
        bench.news.clear()
        remote.tell(result_event(op))
        bench.connections.poke(fx.PokeRemote("r1"))
        remote.tell(new_client_notify())
        remote.tell(from_remote("shutdown_req", "0"))
        await bench.until("result", "taken_over", "wants_to_stop", "poked")
        told = bench.news[0][2]
        assert isinstance(told, Operation) and told.transition_key == "1:2:0:x"
        bench.connections.answer_stop(fx.AnswerRemoteStop("r1", wait=True))
        bench.connections.poke(fx.PokeRemote("r1"))
        await bench.until("result", "taken_over", "wants_to_stop", "poked", "poked")
        assert remote.asked[-2:] == ["shutdown_ack", "lrmd_rsc_poke"]


async def test_unresponsive_remote_node_delays_no_other_and_times_out(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(remotes, "_REPLY_TIMEOUT", 0.5)
    async with serving() as mute, serving() as other:
        mute.mute = ("lrmd_rsc_register",)
        for name, remote in (("r1", mute), ("r2", other)):
            bench.connect(name, remote.port)
        await bench.until("connected", "connected")
        bench.news.clear()
        for name in ("r1", "r2"):
            bench.connections.do(fx.OnRemote(name, fx.RegisterResource("d", DUMMY)))
            bench.connections.do(fx.OnRemote(name, fx.CancelOperation(7, "d", "monitor", 9)))
        await bench.until("order_cancelled")
        await bench.until("order_cancelled", "lost")
        assert bench.news[1][:3] == ("lost", "r1", 1)


async def test_registration_timeout_fails_the_connection(bench: Bench, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(remotes, "_REPLY_TIMEOUT", 0.2)
    async with serving() as remote:
        remote.mute = ("register",)
        bench.connect("r1", remote.port)
        await bench.until("refused")
        assert bench.news[0][4] is False


async def test_disconnect_is_reported_once_and_only_if_unrequested(bench: Bench) -> None:
    async with serving() as remote:
        bench.connect("r1", remote.port)
        await bench.until("connected")
        remote.streams[0].close()
        await bench.until("connected", "lost")
        bench.connect("r1", remote.port, 2)
        await bench.until("connected", "lost", "connected")
        bench.connections.disconnect(fx.DisconnectRemote("r1"))
        bench.connect("r1", remote.port, 3)
        await bench.until("connected", "lost", "connected", "connected")


async def test_missing_key_is_a_permanent_failure(tmp_path: Path) -> None:
    bench = Bench(NodeSettings(env={"PCMK_authkey_location": str(tmp_path / "none")}))
    bench.connect("r1", 1)
    await bench.until("refused")
    assert bench.news[0][4] is True and "No such file" in str(bench.news[0][3])
    await bench.connections.close()


async def test_refused_connection_is_a_temporary_failure(bench: Bench) -> None:
    async with serving() as remote:
        port = remote.port
    bench.connect("r1", port)
    await bench.until("refused")
    assert bench.news[0][4] is False


async def test_remote_node_may_take_the_token_timeout_to_reply(bench: Bench, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(remotes, "_REPLY_TIMEOUT", 0.0)
    bench.token = 30.0
    async with serving() as remote:
        bench.connect("r1", remote.port)
        await bench.until("connected")
