"""Raising the epoch for a peer that rejects the local CIB: which failures end the attempts."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib.document import Rc
from hashell.model.cib.version import CibVersion
from hashell.stack.cib.pacemaker_resyncs import PacemakerResyncs
from hashell.stack.effects import Effect, LogLine, SendPeer


def make_cib(epoch: int, num_updates: int = 0) -> etree._Element:
    return etree.Element("cib", admin_epoch="0", epoch=str(epoch), num_updates=str(num_updates))


def list_recipients(effects: list[Effect]) -> list[str | None]:
    return [effect.to for effect in effects if isinstance(effect, SendPeer)]


@pytest.fixture
def resyncs() -> PacemakerResyncs:
    """The peer has rejected epoch 5, and the update of the epoch is in flight."""
    resyncs = PacemakerResyncs()
    resyncs.begin("n2", make_cib(5))
    resyncs.handle_version_reply("n2", CibVersion.of(make_cib(6)), make_cib(5))
    return resyncs


def test_conflicts_with_status_updates_never_end_the_attempts(resyncs: PacemakerResyncs) -> None:
    for updates in range(1, 100):
        assert list_recipients(resyncs.handle_epoch_raised("n2", Rc.OLD_DATA, make_cib(5, updates))) == [None]
    assert list_recipients(resyncs.handle_epoch_raised("n2", Rc.OK, make_cib(16))) == ["n2", "n2"]


def test_the_cib_is_sent_if_other_changes_have_raised_the_epoch_enough(resyncs: PacemakerResyncs) -> None:
    assert list_recipients(resyncs.handle_epoch_raised("n2", Rc.OLD_DATA, make_cib(17))) == ["n2", "n2"]


def test_an_update_that_fails_without_a_conflict_ends_with_an_error(resyncs: PacemakerResyncs) -> None:
    effects = [each for _ in range(100) for each in resyncs.handle_epoch_raised("n2", Rc.OLD_DATA, make_cib(5))]
    assert [effect.level for effect in effects if isinstance(effect, LogLine)] == ["error"]
    assert "n2" not in resyncs
