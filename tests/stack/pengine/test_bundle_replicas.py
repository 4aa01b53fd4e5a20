"""A bundle's current replicas stay with their data, and only they are promoted."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.grammar.editable_cib import Cib
from hashell.model.replica_list import (
    DC_VERSION,
    HOSTS_PREFIX,
    PREFIX,
    ListPlan,
    add_hosted_nodes,
    build_section,
    find_current_nodes,
)
from hashell.model.text.xml_format import parse
from hashell.model.values.dates import from_epoch
from hashell.operations.forced_promotion import force_promotion
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.stack.pengine import schedule
from hashell.status.dashboard.board_builder import build_board
from hashell.why import explain
from tests.stack.pengine.cibs import cib, options

BUNDLE = (
    '<bundle id="b"><podman image="i" replicas="2" promoted-max="1"/><network control-port="9999"/>{meta}'
    '<primitive id="db" class="ocf" provider="heartbeat" type="redis"/></bundle>'
)
UNTRACKED = '<meta_attributes id="m"><nvpair id="t" name="track-replicas" value="false"/></meta_attributes>'
HOSTS = "b-0=n1 b-1=n2"


def build(listed: str = "", hosts: str = HOSTS, meta: str = "") -> etree._Element:
    """Return a CIB with three nodes and the stopped bundle. The first replica has the higher promotion score."""
    config = options(stonith_enabled="false", dc_version=DC_VERSION)
    root = parse(cib(BUNDLE.format(meta=meta), nodes=3, config=config))
    if listed:
        (records,) = build_section(f"{PREFIX}db", listed)
        records.extend(*build_section(f"{HOSTS_PREFIX}db", hosts))
        root.find("configuration/crm_config").append(records)
    for node, score in (("b-0", "10"), ("b-1", "5")):
        add_location(root, node, score, role="Promoted")
    return root


def add_location(root: etree._Element, node: str, score: str, **more: str) -> None:
    constraints = root.find("configuration/constraints")
    etree.SubElement(constraints, "rsc_location", id=f"l{len(constraints)}", rsc="b", node=node, score=score, **more)


def settle(root: etree._Element) -> etree._Element:
    for _ in range(4):
        root = cib_after_transition(root)
    return root


def list_hosts(root: etree._Element) -> list[str]:
    return ["".join(build_board(root).places(f"b-podman-{number}")) for number in (0, 1)]


def list_primaries(root: etree._Element) -> list[str]:
    return list(build_board(root).primaries("b"))


def plan(root: etree._Element) -> ListPlan:
    (found,) = schedule(root, now=from_epoch(1700000000, 0)).working_set.replica_plans
    return found


def test_first_start_records_the_hosts():
    assert (plan(build()).wanted_hosts, plan(build()).needs_commit) == (HOSTS, True)


@pytest.mark.parametrize("hosts", [["n2", "n1"], ["n3", "n1"]])
def test_listed_replicas_start_on_their_own_hosts(hosts: list[str]):
    root = settle(build("b-0 b-1", f"b-0={hosts[0]} b-1={hosts[1]}"))
    assert (list_hosts(root), list_primaries(root)) == (hosts, ["b-0"])


def test_unlisted_replica_leaves_the_listed_ones_host_free_and_is_not_promoted():
    root = settle(build("b-1", "b-0=n3 b-1=n1"))
    assert (list_hosts(root), list_primaries(root)) == (["n2", "n1"], ["b-1"])
    assert plan(root).wanted_hosts == "b-0=n2 b-1=n1"


def test_primary_hands_over_before_its_container_moves():
    root = settle(build("b-0 b-1"))
    add_location(root, "n1", "-INFINITY")
    root = settle(root)
    assert (list_hosts(root), list_primaries(root)) == (["", "n2"], ["b-1"])
    assert '"replica-host"' in "".join(explain(root, "b", form="json"))
    assert (plan(root).wanted, plan(root).wanted_hosts) == ("b-1", HOSTS)

    root.find(f".//nvpair[@name='{PREFIX}db']").set("value", "b-1")
    assert plan(root).wanted_hosts == "b-0=n3 b-1=n2"
    assert (list_hosts(settle(root)), list_primaries(settle(root))) == (["n3", "n2"], ["b-1"])


def test_primary_stays_on_its_host_before_there_is_a_list():
    root = settle(build())
    add_location(root, "n3", "INFINITY")
    assert (list_hosts(settle(root))[0], plan(root).wanted) == ("n1", "b-0")


def test_outdated_replica_is_promoted_only_by_force():
    root = build("b-0")
    add_location(root, "n1", "-INFINITY")
    config = Cib(settle(root))
    assert list_primaries(config.root) == []
    force_promotion(config, "b", "b-1")
    assert find_current_nodes(config.root, "db") == ("db", ["b-1"])
    assert list_primaries(settle(config.root)) == ["b-1"]


def test_untracked_bundle_moves_freely():
    root = build("b-0", meta=UNTRACKED)
    add_location(root, "n1", "-INFINITY")
    assert find_current_nodes(root, "db") is None
    assert (plan(root).wanted, plan(root).stored_hosts, plan(root).wanted_hosts) == (None, HOSTS, "")
    assert sorted(list_hosts(settle(root))) == ["n2", "n3"]


def test_replaced_host_takes_its_replica_with_it():
    assert add_hosted_nodes(build("b-0 b-1"), "db", ["n2"]) == {"n2", "b-1"}
