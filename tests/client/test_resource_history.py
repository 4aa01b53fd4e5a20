"""Changes to the nodes' resource histories, and when a history may be deleted."""

from __future__ import annotations

from contextlib import nullcontext

import pytest
from lxml import etree

from hashell.client.resource_history import (
    check_nothing_left,
    find_cleaned_failures,
    find_histories,
    has_failure,
    select_deletable,
)
from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import parse
from tests.stack.pengine.cibs import cib, primitive, ran, state
from tests.status.clusters import cluster

RESOURCE = "/cib/status/node_state[@id='2']/lrm[@id='2']/lrm_resources/lrm_resource[@id='db']"


@pytest.mark.parametrize(
    ("path", "found"),
    [
        (RESOURCE, [("node2", "db")]),
        (f"{RESOURCE}/lrm_rsc_op[@id='db_last_failure_0']", [("node2", "db")]),
        (f"{RESOURCE}/lrm_rsc_op[@id='db_monitor_10000']", []),
        ("/cib/status/node_state[@id='2']/lrm[@id='2']", []),
    ],
)
def test_cleanup_is_distinguished_from_the_removal_of_a_nodes_history(path: str, found: list[tuple[str, str]]) -> None:
    notification = etree.Element("notify")
    etree.SubElement(etree.SubElement(notification, "diff"), "change", operation="delete", path=path)
    assert list(find_cleaned_failures(notification, cluster())) == found


def test_history_of_a_resource_that_may_run_on_an_offline_node_is_not_deleted() -> None:
    states = state(1, ran("web"), online=False) + state(2, ran("web"))
    root = parse(cib(primitive("web"), states=states))
    assert [place.node for place in select_deletable(find_histories(root, "web", ""), "")] == ["n2"]
    with pytest.raises(HashellError, match="n1 is offline, and web may still run there"):
        select_deletable(find_histories(root, "web", "n1"), "n1")
    root.find("status/node_state//lrm_rsc_op").set("operation", "stop")
    assert [place.node for place in select_deletable(find_histories(root, "web", "n1"), "n1")] == ["n1"]


@pytest.mark.parametrize(("rc", "left"), [("0", True), ("1", True), ("5", False), ("7", False)])
def test_a_node_is_deleted_only_if_its_probes_have_found_nothing(rc: str, left: bool) -> None:
    root = parse(cib(primitive("web"), states=state(1, ran("web"), online=False)))
    root.find("status//lrm_rsc_op").attrib.update({"operation": "monitor", "rc-code": rc})
    with pytest.raises(HashellError, match="may still run") if left else nullcontext():
        check_nothing_left(root, "n1")


@pytest.mark.parametrize(
    ("status", "rc", "is_failed"), [("0", "0", False), ("-1", "193", False), ("0", "1", True), ("2", "1", True)]
)
@pytest.mark.parametrize("action", ["migrate_to", "migrate_from"])
def test_cleanup_selects_a_failed_migration(action: str, status: str, rc: str, is_failed: bool) -> None:
    root = etree.fromstring(
        f"""<cib><status><node_state uname="n1" crmd="online"><lrm><lrm_resources>
        <lrm_resource id="vm" class="ocf" provider="heartbeat" type="VirtualDomain">
        <lrm_rsc_op id="vm_{action}_0" operation="{action}" op-status="{status}" rc-code="{rc}"/>
        </lrm_resource></lrm_resources></lrm></node_state></status></cib>"""
    )
    (place,) = find_histories(root, "", "")
    assert has_failure(root, place) is is_failed
