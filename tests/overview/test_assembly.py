"""Risky configuration is reported once, as a notice, even if the resources already run."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from hashell.client.sources import FileSource
from hashell.model.text.xml_format import parse
from hashell.overview import assembly
from hashell.overview.live.snapshot_reader import Reader
from hashell.status.dashboard.notices import notices_of
from hashell.status.dashboard.problem_detection import problems_of
from tests.stack.pengine.cibs import cib, ran, state
from tests.status.dashboard.cibs import site

NOW = 1_700_000_000.0


def notices(text: str) -> list[str]:
    root = parse(text)
    return [each.text for each in notices_of(Reader().read(root, when=NOW).board)]


def test_server_not_colocated_with_its_address_gives_a_notice() -> None:
    assert notices(cib(site(together=True))) == []
    assert notices(cib(site(together=False))) == [
        "web1: the resource is not colocated with its virtual IP ip1, so the two may run on different nodes; "
        "`configure group web1-group ip1 web1` keeps them together"
    ]
    (all_of_them,) = notices(cib("".join(site(together=False, number=number) for number in range(1, 5))))
    assert (
        all_of_them == "the configuration of web1 web2 web3 web4 may cause failures; `configure verify` shows details"
    )


def test_warnings_are_recomputed_only_when_the_configuration_changes(monkeypatch: pytest.MonkeyPatch) -> None:
    looked = []

    def counted(root: etree._Element) -> assembly.Warnings:
        looked.append(root.get("epoch"))
        return original(root)

    original = assembly.find_config_warnings
    monkeypatch.setattr(assembly, "find_config_warnings", counted)
    reader = Reader()
    for epoch, node in (("1", state(2)), ("1", state(2, online=False)), ("2", state(2))):
        root = parse(cib(site(together=False), states=state(1, ran("ip1")) + node))
        root.set("epoch", epoch)
        assert len(reader.read(root, when=NOW).board.warnings) == 1
    assert looked == ["1", "2"]


def test_configuration_without_status_reports_what_would_prevent_a_start() -> None:
    root = parse(cib(site(together=False), config=""))
    root.remove(root.find("status"))
    board = Reader(FileSource(Path("cib.xml"))).read(root, when=NOW).board
    first, second = notices_of(board)
    assert first.what == "fencing is enabled but no fence device is configured: nothing would be started"
    assert second.subject == "web1" and problems_of(board) == []
