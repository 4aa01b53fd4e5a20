"""The guard that rolls back a change which may have locked its user out."""

from __future__ import annotations

from pathlib import Path
from select import select

import pytest
from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.sources import FileSource, LiveSource
from hashell.client.undo.change import change_between
from hashell.model.query import CibQuery
from hashell.operations import guard
from hashell.operations.deletions import build_stopping_cib
from hashell.operations.guard import Guard
from hashell.stack.embedded.cluster import EmbeddedCluster
from tests.status.clusters import cluster

NEW = '<primitive id="new" class="ocf" provider="pacemaker" type="Dummy"/>'


def with_new_resource() -> etree._Element:
    cib = cluster()
    cib.find("configuration/resources").append(etree.fromstring(NEW))
    return cib


def roll_back(path: Path, before: etree._Element, after: etree._Element, current: etree._Element) -> etree._Element:
    path.write_bytes(etree.tostring(current))
    guard._roll_back(FileSource(path), before, change_between(before, after, "1", 1.0, ""))
    return etree.parse(path).getroot()


def test_rollback_is_retried_until_the_cluster_answers(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    errors, commit = [failed("there is no DC"), failed("the cluster is not running")], guard.commit_edit

    def commit_later(*arguments, **options):
        if errors:
            raise errors.pop()
        return commit(*arguments, **options)

    monkeypatch.setattr(guard, "commit_edit", commit_later)
    monkeypatch.setattr(guard, "_RETRY_SECONDS", 0.0)
    result = roll_back(tmp_path / "cib.xml", cluster(), with_new_resource(), with_new_resource())
    assert not errors and result.find(".//primitive[@id='new']") is None


def test_resource_that_was_stopped_for_an_unfinished_deletion_starts_again(tmp_path: Path) -> None:
    before = with_new_resource()
    result = roll_back(tmp_path / "cib.xml", before, cluster(), build_stopping_cib(before, ["new"]))
    assert not CibQuery(result).is_stopped(result.find(".//primitive[@id='new']"))


def armed(folder: Path, seconds: float) -> Guard:
    source = LiveSource(EmbeddedCluster(folder, 1).node_settings("node1"))
    return Guard.arm(source, cluster(), with_new_resource(), seconds)


def test_confirmation_in_time_keeps_the_change(tmp_path: Path) -> None:
    way = armed(tmp_path, 3600.0)
    assert not way.is_over()
    assert way.keep()
    way.process.wait()
    assert way.was_kept() and not way.has_failed()


def test_late_confirmation_is_refused(tmp_path: Path) -> None:
    way = armed(tmp_path, 0.0)
    assert way.process.stdout is not None
    select([way.process.stdout], [], [])
    assert not way.keep() and not way.was_kept()
    way.process.kill()
    way.process.wait()
    assert not way.keep()


@pytest.mark.parametrize("value", ["1m30s", "1month"])
def test_rollback_restores_a_misread_value_as_it_was(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, value: str
) -> None:
    monkeypatch.setattr(guard, "_TRY_SECONDS", 0.0)
    before = with_new_resource()
    operations = etree.SubElement(before.find(".//primitive[@id='new']"), "operations")
    etree.SubElement(operations, "op", id="check", name="monitor", interval="10s", timeout=value)
    result = roll_back(tmp_path / "cib.xml", before, with_new_resource(), with_new_resource())
    assert result.xpath("//op[@id='check']/@timeout") == [value]
