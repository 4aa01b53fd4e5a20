"""A hypothetical running cluster for a configuration, with all nodes online and all startable resources started.

No real cluster is needed. Fencing is assumed to work if none is configured, and every promotable instance gets the
promotion score that its agent would normally set.
"""

from __future__ import annotations

import copy

from lxml import etree

from hashell.grammar.edit.nvpairs import set_option
from hashell.grammar.editable_cib import Cib
from hashell.model.query import CibQuery
from hashell.model.query.fencing import has_fence_device
from hashell.prediction.recorder import PLACEHOLDER_NODES, Recorder, as_if_up
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.status.time_formats import host_now


def as_if_started(configuration: etree._Element) -> tuple[etree._Element, tuple[str, ...]]:
    """Simulate starting a cluster with this configuration, and return the resulting CIB and the node names.

    Every clone instance gets a promotion score. Fencing is disabled if no fence device is configured.
    """
    named = copy.deepcopy(configuration)
    _add_nodes(named)
    cib, names = as_if_up(named)
    if not has_fence_device(CibQuery(cib)):
        set_option(Cib(cib), "stonith-enabled", "false")  # a lost node then counts as fenced
    recorder = Recorder(cib, host_now().epoch())
    for primitive in cib.iterfind("configuration/resources//clone//primitive"):
        for name in names:
            recorder.set_attribute(name, f"master-{primitive.get('id')}", "10")
    return cib_after_transition(cib), names


def _add_nodes(cib: etree._Element) -> None:
    """Add the nodes named in location constraints, then placeholders until there are at least two."""
    nodes = cib.find("configuration/nodes")
    assert nodes is not None
    known = {node.get("uname") for node in nodes}
    locations = "configuration/constraints/rsc_location"
    wanted = {place.get("node") for place in cib.iterfind(f"{locations}[@node]")}
    wanted |= {test.get("value") for test in cib.iterfind(f"{locations}//expression[@attribute='#uname']")}
    for name in sorted(name for name in wanted - known if name):
        etree.SubElement(nodes, "node", id=str(len(nodes) + 1), uname=name)
    for name in PLACEHOLDER_NODES[len(nodes) :]:
        etree.SubElement(nodes, "node", id=str(len(nodes) + 1), uname=name)
