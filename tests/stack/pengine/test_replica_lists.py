"""Which primaries the scheduler trusts, and how the list of current replicas places instances."""

from __future__ import annotations

import re

import pytest
from lxml import etree

from hashell.model.replica_list import DC_VERSION, PREFIX, PRIMARY_PREFIX, SET_ID, UPKEEP_TAG, build_pair
from hashell.model.values.dates import from_epoch
from hashell.stack.pengine import Role, schedule
from tests.operations.site import FENCING, Site, attributes, prop
from tests.shell.runningcib import let_run

KEY = "1:1:0:6f4f1b2c-0d3b-4a1e-9a55-000000000000"
PROBED = {"rc-code": "8"}
PROMOTED = {"operation": "promote", "transition-key": KEY, "transition-magic": f"0:0;{KEY}"}


@pytest.fixture
def build(hashell, cib_file):
    """Return a function that writes a CIB in which `db` runs on some nodes, with another last result on node1."""

    def build(listed: str, running: str, result: dict[str, str], text: str = "", meta: str = "") -> Site:
        site = Site(hashell, cib_file)
        site.load(f"{FENCING}primitive db ocf:pacemaker:Stateful\nclone dbs db meta promotable=true {meta}\n")
        site.load(f"property dc-version={DC_VERSION}\n{text}\n")
        site.write(attributes("master-db", "10", "5", "5"))
        if listed:
            site.write(prop(SET_ID, f"{PREFIX}db", listed))
        let_run(cib_file, db=running)
        cib = site.cib()
        cib.find("status/node_state[@uname='node1']//lrm_rsc_op").attrib.update(result)
        cib_file.write_bytes(etree.tostring(cib))
        return site

    return build


def decide(site: Site):
    """Return the role that each node's instance is to have, and the plan for the list."""
    ws = schedule(site.cib(), now=from_epoch(1700000000, 0)).working_set
    leaves = [leaf for top in ws.resources if top.id == "dbs" for leaf in top.leaves() if leaf.next_node]
    return {leaf.next_node.name: leaf.next_role for leaf in leaves}, ws.replica_plans[0]


def test_a_probed_primary_on_an_unlisted_node_is_demoted(build):
    roles, plan = decide(build("node2", "node1 node2", PROBED))
    assert (roles["node1"], roles["node2"]) == (Role.UNPROMOTED, Role.PROMOTED)
    assert (plan.wanted, plan.outdated_primaries) == ("node2", ("node1",))


@pytest.mark.parametrize(("call_id", "wanted"), [("1", "node2"), ("99", "node1")])
def test_a_promoted_monitor_shows_a_promotion_unless_it_is_from_before_the_probe(build, cib_file, call_id, wanted):
    site = build("node2", "node1 node2", PROBED | {"call-id": "50"})
    cib, key = site.cib(), KEY.replace("1:1:0:", "2:1:8:")
    probe = cib.find("status/node_state[@uname='node1']//lrm_rsc_op")
    monitor = {"id": "db_monitor_10000", "operation": "monitor", "interval": "10000", "call-id": call_id}
    monitor |= {"transition-key": key, "transition-magic": f"0:8;{key}"}
    probe.addnext(etree.Element("lrm_rsc_op", dict(probe.attrib) | monitor))
    cib_file.write_bytes(etree.tostring(cib))
    assert decide(site)[1].wanted == wanted


def test_the_maintenance_of_its_own_node_does_not_make_it_current(build):
    _, plan = decide(build("node2", "node1 node2", PROBED, "node node1 attributes maintenance=true"))
    assert (plan.wanted, plan.outdated_primaries) == ("node2", ("node1",))


@pytest.mark.parametrize(
    ("listed", "result", "text", "meta"),
    [
        pytest.param("", PROBED, "", "", id="first list"),
        pytest.param("node2", PROMOTED, "", "", id="older list"),
        pytest.param("node2", PROBED, "property maintenance-mode=true", "", id="cluster maintenance"),
        pytest.param("node2", PROBED, "", "maintenance=true", id="resource maintenance"),
        pytest.param("node2", PROBED, "", "is-managed=false", id="unmanaged"),
        pytest.param(
            "node2", PROBED, "\n".join(f"node node{n} attributes maintenance=true" for n in (1, 2)), "", id="nodes"
        ),
    ],
)
def test_a_primary_that_the_cluster_or_an_administrator_has_promoted_is_listed(build, listed, result, text, meta):
    roles, plan = decide(build(listed, "node1 node2", result, text, meta))
    assert (roles["node1"], plan.wanted, plan.outdated_primaries) == (Role.PROMOTED, "node1", ())


PREFERENCES = "location one dbs 100: node1\nlocation two dbs 200: node2"


@pytest.mark.parametrize("running", ["", "node1 node2", "node1"])
def test_a_listed_node_gets_an_instance_first(build, running):
    roles, _ = decide(build("node3", running, {}, PREFERENCES, "clone-max=2"))
    assert roles["node3"] == Role.PROMOTED and len(roles) == 2


def test_a_listed_node_that_is_banned_gets_no_instance(build):
    roles, _ = decide(build("node3", "", {}, "location away dbs -inf: node3", "clone-max=2"))
    assert roles == {"node1": Role.UNPROMOTED, "node2": Role.UNPROMOTED}


def test_the_primary_does_not_leave_for_an_outdated_node(build):
    """It would be stopped there, return to the listed node, and leave again."""
    preferences = "location two dbs 100: node2\nlocation three dbs 200: node3"
    roles, _ = decide(build("node1", "node1", PROMOTED, preferences, "clone-max=2"))
    assert roles == {"node1": Role.PROMOTED, "node3": Role.UNPROMOTED}


def list_remedies(site: Site) -> list[str]:
    return re.findall(r'"remedy": ?"([^"]+)"', site.hashell("why", "dbs", "--output-as=json").out)


def test_why_names_a_command_if_no_node_is_listed(build):
    site = build("-", "node1 node2 node3", {})
    assert "resource force-promote dbs node2" in list_remedies(site)
    site.run("-y", "resource", "force-promote", "dbs", "node2")
    assert decide(site)[0]["node2"] == Role.PROMOTED


def build_recorded(build, running, result, text=""):
    """Write a CIB that names node2 as the primary, although node1 has the best score."""
    site = build("node1 node2 node3", running, result, text)
    pair = build_pair(f"{PRIMARY_PREFIX}db", "node2")
    site.write(lambda cib: cib.root.find(f".//*[@id='{SET_ID}']").append(pair))
    return site


def test_only_a_primary_that_has_returned_is_promoted(build):
    roles, plan = decide(build_recorded(build, "node1 node2 node3", {}))
    assert (roles["node2"], plan.wanted) == (Role.PROMOTED, "node2")


def test_an_older_record_does_not_count_beside_a_running_primary(build):
    roles, plan = decide(build_recorded(build, "node1 node2 node3", PROMOTED))
    assert (roles["node1"], plan.wanted) == (Role.PROMOTED, "node1 node2 node3")


@pytest.mark.parametrize("text", ["property maintenance-mode=true", "rsc_defaults is-managed=false"])
def test_the_record_does_not_count_while_an_administrator_is_in_charge(build, text):
    assert decide(build_recorded(build, "node1 node2 node3", {}, text))[1].wanted == "node1 node2 node3"


def test_the_record_does_not_count_without_a_gap_in_the_upkeep(build, cib_file):
    site = build_recorded(build, "node1 node2 node3", {})
    cib = site.cib()
    etree.SubElement(cib.find("status"), UPKEEP_TAG)
    cib_file.write_bytes(etree.tostring(cib))
    roles, plan = decide(site)
    assert (roles["node1"], plan.wanted) == (Role.PROMOTED, "node1 node2 node3")


def test_constraint_does_not_promote_a_node_that_an_election_would_refuse(hashell, cib_file) -> None:
    site = Site(hashell, cib_file)
    site.load(
        f"{FENCING}primitive db ocf:hashell:postgresql params bindir=/usr/bin datadir=/srv/db "
        "op monitor role=Promoted interval=5s op monitor role=Unpromoted interval=10s\n"
        "clone dbs db meta promotable=true\nlocation wanted dbs rule role=Promoted inf: #uname eq node3\n"
    )
    site.write(attributes("master-db", "100", "100"))
    let_run(cib_file, db="node1 node2 node3")
    ws = schedule(site.cib(), now=from_epoch(1700000000, 0)).working_set
    instances = next(each for each in ws.resources if each.id == "dbs").children
    assert {each.next_node.name for each in instances if each.next_role == Role.PROMOTED} in ({"node1"}, {"node2"})
