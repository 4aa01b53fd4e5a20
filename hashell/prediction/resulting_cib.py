"""The CIB that results from a cluster's next transition, or from its first start."""

from __future__ import annotations

from collections.abc import Collection
from copy import deepcopy
from typing import TYPE_CHECKING

from lxml import etree

from hashell.grammar.edit.nvpairs import set_option
from hashell.grammar.editable_cib import Cib
from hashell.model.operation.history import was_active
from hashell.model.query import CibQuery
from hashell.model.query.fencing import has_fence_device
from hashell.prediction.recorder import PLACEHOLDER_NODES, Recorder, as_if_up
from hashell.prediction.simulator import simulate_transition
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime


def cib_after_transition(cib: _Element, now: DateTime | None = None) -> _Element:
    """Return a copy of `cib` after its next transition, assuming that every action succeeds.

    `now` is the effective date, by default the current time. Raises HashellError if the scheduler rejects the CIB.
    """
    simulation = simulate_transition(deepcopy(cib), now or host_now())
    deleted = {leaf.id for top in simulation.model.resources for leaf in top.leaves() if leaf.removed and leaf.managed}
    _erase_deleted_history(simulation.cib, deleted)
    return simulation.cib


def _erase_deleted_history(cib: _Element, deleted: Collection[str]) -> None:
    """Erase from the CIB the operation history of resources that were deleted and have stopped.

    Real nodes do the same. Otherwise a deleted fence device would still appear to exist.
    """
    for histories in cib.iterfind("status/node_state/lrm/lrm_resources"):
        for history in [each for each in histories if each.get("id") in deleted and not was_active(each)]:
            histories.remove(history)


def as_if_started(configuration: _Element) -> tuple[_Element, tuple[str, ...]]:
    """Simulate starting a cluster with this configuration, and return the resulting CIB and the node names.

    No real cluster is needed. Every clone instance gets the promotion score that its agent would normally set.
    Fencing is disabled if no fence device is configured.
    """
    named = deepcopy(configuration)
    _add_nodes(named)
    cib, names = as_if_up(named)
    if not has_fence_device(CibQuery(cib)):
        set_option(Cib(cib), "stonith-enabled", "false")  # a lost node then counts as fenced
    recorder = Recorder(cib, host_now().epoch())
    for primitive in cib.iterfind("configuration/resources//clone//primitive"):
        for name in names:
            recorder.set_attribute(name, f"master-{primitive.get('id')}", "10")
    return cib_after_transition(cib), names


def _add_nodes(cib: _Element) -> None:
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
