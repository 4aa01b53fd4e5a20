"""The client outage benchmark records a long silence of keepalived, and continues with the next fault."""

from dataclasses import dataclass
from types import SimpleNamespace

import pytest

from tests.benchmarks import client_outage
from tests.benchmarks.client_outage import Outage
from tests.lab.harness.peerlab import LabError
from tests.lab.harness.web_service import Response


@dataclass
class Network:
    """A virtual clock, and a client that gets an answer from `server` every second."""

    responses: list[Response]
    now: float = 0.0
    server: str | None = "node1"

    def monotonic(self):
        return self.now

    def sleep(self, seconds):
        for _ in range(int(seconds)):
            self.now += 1
            if self.server:
                self.responses.append(Response(self.now, self.now, self.server))

    def wait_for(self, what, probe, seconds):
        for _ in range(int(seconds)):
            self.sleep(1)
            if probe():
                return
        raise LabError(what)

    def announce(self, server):
        self.server = server

    def create_host(self, number):
        return SimpleNamespace(number=number, name=f"node{number}", read=str, kill=lambda: self.announce("node2"))


@pytest.fixture
def network(monkeypatch):
    network = Network([])
    monkeypatch.setattr(client_outage, "time", network)
    monkeypatch.setattr(client_outage, "wait_for", network.wait_for)
    monkeypatch.setattr(client_outage, "Host", network.create_host)
    monkeypatch.setattr(client_outage, "is_on", lambda _: network.server != "node2")
    monkeypatch.setattr(client_outage._Keepalived, "_boot", lambda *_: network.announce("node1"))
    monkeypatch.setattr(client_outage.web_service, "read_responses", lambda *_: network.responses)
    return network


@pytest.mark.parametrize(
    ("during", "after", "expected"),
    [
        ("node3", None, Outage(50, 0, 0, has_ended=False)),
        ("node1", None, Outage(50, 0, 0, has_ended=False)),
        (None, None, Outage(52, 0, 0, has_ended=False)),
        (None, "node1", Outage(3, 0, 0)),
        (None, "node3", Outage(3, 0, 0)),
    ],
)
def test_silence_is_recorded_and_does_not_affect_the_next_fault(network, during, after, expected):
    def drop_out(seconds):
        network.announce(during)
        network.sleep(seconds)
        network.announce(after)

    stack = client_outage._Keepalived()
    assert client_outage._measure_interruption(stack, drop_out, 2) == expected
    assert client_outage._measure_interruption(stack, network.sleep, 2) == Outage(1, 0, 0)
