"""The diagnosis of an absent node while the membership changes."""

from __future__ import annotations

from itertools import repeat
from unittest.mock import AsyncMock, Mock

import pytest

from hashell.client.host import Host
from hashell.client.sources import LiveSource
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.status.membership import peer_diagnosis, queries
from hashell.status.membership.absent_nodes import Absence, Membership
from tests.status.membership.samples import CONF

SPLIT = Membership((Absence("b"),))
JOINED, STILL_SPLIT = Mock(membership=Membership()), Mock(membership=SPLIT)


@pytest.mark.parametrize(
    ("later", "seconds", "expected"),
    [
        ([JOINED], 60, "joined while this command ran"),
        ([STILL_SPLIT, JOINED], 60, "joined while this command ran"),
        (repeat(STILL_SPLIT), 0.01, "firewall"),
        (OSError, 60, "firewall"),
    ],
)
def test_a_firewall_is_not_blamed_once_the_node_has_joined(
    monkeypatch: pytest.MonkeyPatch, later: object, seconds: float, expected: str
) -> None:
    monkeypatch.setattr("os.geteuid", lambda: 0)
    monkeypatch.setattr(Host, "run", Mock(return_value=Mock(stdout=f"60\n\n\n{CONF}".encode())))
    monkeypatch.setattr(peer_diagnosis, "read_local_conf", lambda _: CorosyncText(CONF))
    monkeypatch.setattr(peer_diagnosis, "_MERGE_SECONDS", seconds)
    monkeypatch.setattr(queries, "_read_members", AsyncMock(side_effect=later))
    (found,) = peer_diagnosis.inspect_absent_nodes(LiveSource(NodeSettings()), SPLIT).absent
    assert expected in found.explain()
    assert found.is_running, "`cluster unblock` must still refuse"
