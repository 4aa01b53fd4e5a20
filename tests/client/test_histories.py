"""What a change of the CIB has done to the histories of nodes."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.client.histories import cleaned_up, places_of, to_forget
from hashell.model.diagnostics import HashellError
from hashell.model.xmltext import parse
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
def test_a_cleaned_up_failure_is_no_history_that_went_with_its_node(path: str, found: list[tuple[str, str]]) -> None:
    notification = etree.Element("notify")
    etree.SubElement(etree.SubElement(notification, "diff"), "change", operation="delete", path=path)
    assert list(cleaned_up(notification, cluster())) == found


def test_nobody_forgets_what_a_node_that_is_away_may_still_run() -> None:
    states = state(1, ran("web"), online=False) + state(2, ran("web"))
    root = parse(cib(primitive("web"), states=states))
    assert [place.node for place in to_forget(places_of(root, "web", ""), "")] == ["n2"]
    with pytest.raises(HashellError, match="n1 is away, and web may still run there"):
        to_forget(places_of(root, "web", "n1"), "n1")
    root.find("status/node_state//lrm_rsc_op").set("operation", "stop")
    assert [place.node for place in to_forget(places_of(root, "web", "n1"), "n1")] == ["n1"]
