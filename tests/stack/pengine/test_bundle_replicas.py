"""A bundle's current replicas stay with their data, and only they are promoted."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.grammar.editable_cib import Cib
from hashell.model.data_records import find_overridden
from hashell.model.replica_list import (
    DC_VERSION,
    HOSTS_PREFIX,
    PREFIX,
    PRIMARY_PREFIX,
    SET_ID,
    ListPlan,
    add_hosted_nodes,
    build_pair,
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
STORAGE = '<storage><storage-mapping id="s" source-dir-root="/srv" target-dir="/data"/></storage>'
OFFLINE = {"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"}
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
    root = settle(build("b-1", "b-0=n1 b-1=n1"))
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


@pytest.mark.parametrize("node", ["b-1", "n2"])
def test_outdated_replica_is_promoted_only_by_force(node: str):
    root = build("b-0")
    add_location(root, "n1", "-INFINITY")
    config = Cib(settle(root))
    assert list_primaries(config.root) == []
    force_promotion(config, "b", node)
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


@pytest.mark.parametrize(("is_host_back", "wanted"), [(True, "b-1"), (False, "b-0 b-1")])
def test_last_primary_goes_first_after_a_gap_only_if_its_host_is_a_member(is_host_back: bool, wanted: str):
    root = build("b-0 b-1")
    root.find(f".//cluster_property_set[@id='{SET_ID}']").append(build_pair(f"{PRIMARY_PREFIX}db", "b-1"))
    if not is_host_back:
        root.find("status/node_state[@uname='n2']").attrib.update(OFFLINE)
    assert plan(root).wanted == wanted
    root.find(f".//nvpair[@name='{PREFIX}db']").set("value", wanted)
    assert list_primaries(settle(root)) == ["b-1" if is_host_back else "b-0"]


def test_promotion_does_not_keep_a_replica_that_cannot_run():
    root = settle(build("b-0 b-1"))
    add_location(root, "n1", "-INFINITY")
    assert plan(root).assigned == ("b-1",)


def test_replica_of_a_removed_host_leaves_the_list_before_it_gets_another():
    root = build("b-0 b-1", "b-0=gone b-1=n2")
    assert (plan(root).wanted, plan(root).wanted_hosts) == ("b-1", "b-0=gone b-1=n2")
    assert (list_hosts(settle(root)), list_primaries(settle(root))) == (["n1", "n2"], ["b-1"])


@pytest.mark.parametrize(("storage", "wanted"), [("", "b-1"), (STORAGE, "b-0 b-1")])
@pytest.mark.parametrize("has_gap", [False, True])
def test_failed_container_stays_listed_only_with_storage(storage: str, wanted: str, has_gap: bool):
    root = settle(build("b-0 b-1", meta=storage))
    if has_gap:
        root.find(f".//cluster_property_set[@id='{SET_ID}']").append(build_pair(f"{PRIMARY_PREFIX}db", "b-0"))
        wanted = "b-0" if storage else wanted
    start = root.find("status/node_state[@uname='n1']//lrm_resource[@id='b-podman-0']/lrm_rsc_op[@operation='start']")
    start.attrib.update({"rc-code": "1", "transition-magic": f"0:1;{start.get('transition-key')}"})
    assert plan(root).wanted == wanted


def test_renaming_a_bundle_overrides_its_list():
    before, after = build("b-0 b-1"), build("b-0 b-1")
    assert not find_overridden(before, after)
    after.find(".//bundle").set("id", "c")
    assert [record.key.name for record in find_overridden(before, after)] == [f"{PREFIX}db"]


def test_outdated_replica_stays_with_its_data_while_there_is_no_primary():
    root = build("b-0", "b-0=n1 b-1=n3")
    add_location(root, "n1", "-INFINITY")
    assert (list_hosts(settle(root)), plan(root).wanted_hosts) == (["", "n3"], "b-0=n1 b-1=n3")


def test_turning_a_bundle_into_a_clone_overrides_its_list():
    before, after = build("b-0 b-1"), build("b-0 b-1")
    bundle = after.find(".//bundle")
    bundle[:], bundle.tag = [bundle.find("primitive")], "master"
    assert [record.key.name for record in find_overridden(before, after)] == [f"{PREFIX}db"]
