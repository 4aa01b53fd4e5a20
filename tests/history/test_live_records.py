"""The history of a host whose name differs from its node name."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.client import host as client_host
from hashell.client.sources import LiveSource
from hashell.history.live_records import live_records
from hashell.history.replay import replay_of
from hashell.settings import NodeSettings

NODES = "".join(f"node {{\nname: member-{n}\nring0_addr: 192.0.2.{n}\n}}\n" for n in (1, 2))


@pytest.mark.parametrize(("bindable", "local"), [("2", ["member-2"]), ("12", []), ("", [])])
def test_node_is_identified_by_address(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, bindable: str, local: list[str]
) -> None:
    monkeypatch.setattr(client_host, "embedded_nodes", lambda _: [])
    monkeypatch.setattr(client_host, "read_text", lambda _: f"nodelist {{\n{NODES}}}\n")
    monkeypatch.setattr(client_host, "is_local_address", lambda address: address[-1] in bindable)
    records = live_records(LiveSource(NodeSettings()), {})
    assert [host.name for host in records.hosts if host.local] == local
    log = tmp_path / "hashell.log"
    log.write_text("2020-01-01 10:00:00,000 other-name crmd[1] NOTICE: hello\n")
    records.places, records.start = [("member-2", [], [log])], 0
    assert [line.node for line in records.lines()] == ["member-2"]


def test_local_logs_are_attributed_to_the_node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    log = tmp_path / "hashell.log"
    log.write_text("2020-01-01 10:00:00,000 other-name crmd[1] NOTICE: hello\n")
    monkeypatch.setattr(client_host, "read_text", lambda _: f"nodelist {{\n{NODES}}}\n")
    monkeypatch.setattr(client_host, "is_local_address", lambda address: address == "192.0.2.2")
    monkeypatch.setattr("hashell.history.history_files.logs_of", lambda _: [log])
    assert [line.node for line in replay_of(LiveSource(NodeSettings())).records.lines()] == ["member-2"]
