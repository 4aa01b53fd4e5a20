"""A user who came by an address of his cluster, and a guard that writes down what is asked of it."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.client.cluster_selection import LiveSource
from hashell.lightclass import replace
from hashell.settings import NodeSettings
from hashell.tui.screens import commit_confirm
from tests.status.clusters import cluster
from tests.tui.stage import Stage

ADDRESS = "192.0.2.9"


class Guarded:
    """A way back. `late`: it is being taken back already; `over`: that is done."""

    def __init__(self) -> None:
        self.armed: list[tuple[etree._Element, etree._Element]] = []
        self.kept = self.late = self.over = False

    def arm(self, _source: object, before: etree._Element, after: etree._Element, _seconds: float) -> Guarded:
        self.armed.append((before, after))
        return self

    def keep(self) -> bool:
        self.kept = not self.late
        return self.kept

    def is_over(self) -> bool:
        return self.over

    def was_kept(self) -> bool:
        return False

    def has_failed(self) -> bool:
        return False


def came_by_address(monkeypatch: pytest.MonkeyPatch) -> tuple[Stage, Guarded]:
    """A cluster whose resource `ip` keeps the address to which the user is connected."""
    cib, guard = cluster(), Guarded()
    pairs = f'<instance_attributes id="ip-p"><nvpair id="ip-p-ip" name="ip" value="{ADDRESS}"/></instance_attributes>'
    cib.find(".//primitive[@id='ip']").insert(0, etree.fromstring(pairs))
    stage = Stage(cib)
    stage.watched = replace(stage.watched, source=LiveSource(NodeSettings(name="node1")))
    monkeypatch.setenv("SSH_CONNECTION", f"192.0.2.1 40000 {ADDRESS} 22")
    monkeypatch.setattr(commit_confirm.Guard, "arm", guard.arm)
    return stage, guard
