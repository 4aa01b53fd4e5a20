"""The causes given for a node outside the membership."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.membership.ring_host import Rejections
from hashell.status.membership.absent_nodes import Absence
from hashell.status.membership.advice import advice
from hashell.status.membership.lease_view import LeaseView
from hashell.status.membership.peer_diagnosis import diagnose
from hashell.status.membership.ring_status import LinkView, view
from tests.status.membership.samples import CONF

NODES = {"nodelist.node.0.nodeid": 1, "nodelist.node.1.nodeid": 2, "runtime.members.1.status": "joined"}


@pytest.mark.parametrize(
    ("output", "cause", "detail"),
    [
        (f"60\nsame\n\n{CONF}", "blocked", "5405"),
        (f"2\nsame\n\n{CONF}", "", ""),
        (f"\nsame\n\n{CONF}", "", ""),
        (f"60\nother\n\n{CONF}", "key", ""),
        (f"60\nsame\n\n{CONF.replace('sha256', 'sha1')}", "config", "crypto_hash"),
        (f"\nsame\nfailed no {{such}} file\n{CONF}", "failed", "no {such} file"),
        ("This account is not available.\n", "", ""),
    ],
)
def test_cause_follows_from_the_state_of_the_host(output: str, cause: str, detail: str) -> None:
    found = diagnose(Absence("b"), output, CorosyncText(CONF), "same")
    assert found.cause == cause
    assert not cause or detail in found.explain()


def test_wrong_key_is_named_instead_of_the_link_only_while_it_lasts() -> None:
    stats = {"stats.hashell.ignored.key": 9, "stats.hashell.rejecting": ""}
    down = {2: (LinkView(2, 0, "", "192.0.2.2", connected=False),)}
    assert "authkey" in advice(view(1, NODES, stats | {"stats.hashell.node2.rejected": "key"}, down))
    assert "authkey" not in advice(view(1, NODES, stats, down))
    assert "authkey" not in advice(view(1, NODES | {"runtime.members.2.status": "joined"}, stats, {}))


def test_rejections_expire_and_are_bounded() -> None:
    rejections = Rejections()
    for number in range(1000):
        rejections.record(str(number), "key", 0)
    assert "999" in rejections.list_recent(1) and len(rejections.list_recent(1)) < 1000
    assert not rejections.list_recent(60)


@pytest.mark.parametrize(("agent", "is_advised"), [("controld", False), ("Dummy", True)])
def test_freeze_is_not_traded_for_a_lease_under_dlm(agent: str, is_advised: bool) -> None:
    cib = etree.XML(
        '<cib><configuration><crm_config><cluster_property_set id="o">'
        '<nvpair id="q" name="no-quorum-policy" value="freeze"/></cluster_property_set></crm_config><resources>'
        f'<primitive id="r" class="ocf" provider="pacemaker" type="{agent}"/></resources></configuration></cib>'
    )
    assert ("no-quorum-policy=stop" in LeaseView("none").under(cib).advise().remedy) is is_advised
