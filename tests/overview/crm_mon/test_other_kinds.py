"""Status reports of a cluster with both Pacemaker and hashell nodes."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.release import FEATURE_SET
from hashell.overview.crm_mon.facts import facts_of
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.listing.display import Display
from hashell.status.membership.lease_view import LeaseView

CIB = """<cib crm_feature_set="{}" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" dc-uuid="1"
have-quorum="1"><configuration><crm_config><cluster_property_set id="s"><nvpair id="v" name="dc-version" value="{}"/>
<nvpair id="f" name="stonith-enabled" value="true"/></cluster_property_set></crm_config><nodes>
<node id="1" uname="n1"/></nodes><resources/><constraints/></configuration><status><node_state id="1" uname="n1"
in_ccm="1" crmd="1" join="member" expected="member"/></status></cib>"""


@pytest.mark.parametrize(
    ("feature_set", "version", "told"),
    [
        (FEATURE_SET, "3.0.0-hashell", []),
        ("3.16.1", "3.0.0-hashell", ["feature set is held at 3.16.1"]),
        ("3.16.1", "2.1.5-a3f44794f94", ["feature set is held at 3.16.1", "the DC n1 runs Pacemaker"]),
        (FEATURE_SET, "3.0.0-3.0.0", ["the DC n1 runs Pacemaker"]),
    ],
)
def test_mixed_cluster_problems_depend_on_feature_set_and_dc_version(
    feature_set: str, version: str, told: list[str]
) -> None:
    facts = facts_of(etree.fromstring(CIB.format(feature_set, version)), Display(), 1_795_431_600)
    assert not problems_of(facts.board()), "a cluster without any node of ours hears nothing of it"
    facts.beside = DaemonState(lease=LeaseView("held", ""))
    found = [problem.text for problem in problems_of(facts.board())]
    assert len(found) == len(told) and all(words in text for words, text in zip(told, found)), found


@pytest.mark.parametrize(
    ("place", "pair", "told"),
    [
        (
            "node",
            '<nvpair id="hashell-migration-standby-1-hashell-1" name="standby" value="on"/>',
            "migration of n1 is in progress",
        ),
        (
            "crm_config",
            '<nvpair id="hashell-migration-maintenance-hashell-1" name="maintenance-mode" value="true"/>',
            "resources are unmanaged",
        ),
        ("node", '<nvpair id="nodes-1-standby" name="standby" value="on"/>', ""),
    ],
)
def test_rolling_upgrade_in_progress_is_reported(place: str, pair: str, told: str) -> None:
    """This also applies when the queried node runs Pacemaker."""
    cib = etree.fromstring(CIB.format(FEATURE_SET, "3.0.0-3.0.0"))
    node, options = cib.find(".//nodes/node"), cib.find(".//cluster_property_set")
    assert node is not None and options is not None
    if place == "node":
        etree.SubElement(node, "instance_attributes", id="a").append(etree.fromstring(pair))
    else:
        options.append(etree.fromstring(pair))
    found = [problem.text for problem in problems_of(facts_of(cib, Display(), 1_795_431_600).board())]
    assert len(found) == bool(told) and all(told in text for text in found), found
