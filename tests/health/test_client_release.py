"""The nodes that the check for strict connection tracking inspects. The lab tests its finding and its remedy."""

from __future__ import annotations

from unittest.mock import Mock

import pytest
from lxml import etree

from hashell.health import client_release
from hashell.model.query import CibQuery

ADDRESS = '<primitive id="{}" class="ocf" provider="heartbeat" type="IPaddr2"/>'


@pytest.mark.parametrize(
    ("resource", "nodes"),
    [
        (ADDRESS.format("top"), ["node1"]),
        (f'<group id="top">{ADDRESS.format("ip")}</group>', ["node1"]),
        (f'<clone id="top">{ADDRESS.format("ip")}</clone>', []),
        ('<primitive id="top" class="systemd" type="nginx"/>', []),
    ],
)
def test_only_members_that_may_take_over_an_address_get_a_note(
    resource: str, nodes: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(client_release, "evaluate", lambda _host, requirements: [each.failure for each in requirements])
    cib = etree.fromstring(f"<cib><configuration><resources>{resource}</resources></configuration></cib>")
    context = Mock(cib=cib, query=CibQuery(cib), eligible={"top": {"node1", "unreachable", "remote"}})
    context.hosts = dict.fromkeys(("node1", "banned", "remote"))
    context.list_online.return_value = ["node1", "banned", "unreachable"]
    assert [check.node for check in client_release.check_client_release(context)] == nodes
