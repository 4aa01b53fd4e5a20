"""The console's dependency graph document."""

from lxml import etree

from hashell.server.console.dependency_graph import build_graph
from tests.status.clusters import cluster


def test_constraints_on_the_promoted_role_share_an_edge_from_its_row():
    linked, single = build_graph(cluster())["components"]
    assert [(box["name"], box["column"]) for box in linked["boxes"]] == [("disk-clone", 0), ("web", 1)]
    [edge] = linked["edges"]
    assert (edge["relations"], edge["points"][0], edge["optional"]) == (["after", "with"], (0, 1), False)
    assert set(linked["constraints"]) == {"web-with-disk", "web-after-disk"}
    assert set(single["constraints"]) == {"cli-prefer-db", "db-needs"}


def test_a_cycle_has_one_reversed_edge():
    cib = cluster()
    etree.SubElement(cib.find(".//constraints"), "rsc_order", id="back", first="web", then="disk-clone")
    assert sorted(edge["reversed"] for edge in build_graph(cib)["components"][0]["edges"]) == [False, True]


def test_acls_may_hide_the_configuration_or_the_attributes_of_constraints():
    assert build_graph(etree.Element("cib")) == {"components": []}
    cib = cluster()
    for constraint in cib.find(".//constraints"):
        etree.strip_attributes(constraint, *(set(constraint.attrib) - {"id"}))
    assert not any(component["edges"] for component in build_graph(cib)["components"])
