"""CIBs with every kind of constraint, and the verdicts on their transitions."""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import empty_cib
from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.model.operation.digest import operation_digest
from hashell.model.operation.unfinished import AT_JOIN, mark_in_progress
from hashell.stack.crmd.graph.transition import unpack
from hashell.stack.crmd.holds.dependent_actions import (
    build_input_without,
    find_missing_actions,
    find_possible_dependents,
)
from tests.simulation.policy import decide

NODES = ("n1", "n2", "n3")
PROMOTABLE = {"promotable": "true"}


def pairs(id: str, values: dict[str, str]) -> str:
    return "".join(f'<nvpair id="{id}-{name}" name="{name}" value="{value}"/>' for name, value in values.items())


def primitive(id: str) -> str:
    return f'<primitive id="{id}" class="ocf" provider="pacemaker" type="Stateful"/>'


def clone(inner: str, meta: dict[str, str] | None = None) -> str:
    return f'<clone id="all"><meta_attributes id="m">{pairs("m", meta or {})}</meta_attributes>{inner}</clone>'


def order(first: str, then: str, more: str = "") -> str:
    return f'<rsc_order id="{first}-{then}" first="{first}" then="{then}" {more}/>'


def prefers(id: str, node: str) -> str:
    return f'<rsc_location id="at-{id}" rsc="{id}" node="{node}" score="100"/>'


def history(id: str, task: str) -> etree._Element:
    element = etree.Element("lrm_resource", {"id": id, "class": "ocf", "provider": "pacemaker", "type": "Stateful"})
    record = etree.SubElement(element, "lrm_rsc_op", id=f"{id}_last_0", operation=task, operation_key=f"{id}_{task}_0")
    record.attrib.update({"call-id": "5", "rc-code": "0", "op-status": "0", "interval": "0"})
    record.set("op-digest", operation_digest({}, recurring=False))
    record.attrib.update({"transition-key": f"1:1:0:{'a' * 36}", "crm-debug-origin": AT_JOIN})
    record.set("transition-magic", f"0:0;{record.get('transition-key')}")
    return element


def cluster(resources: str, constraints: str, done: dict[str, str], going: str, task: str = "stop") -> etree._Element:
    """`done` has the last operation by "resource@node"; `going` is stopping on n1. `x` is there, and down."""
    cib = empty_cib()
    cib.attrib.update({"have-quorum": "true", "dc-uuid": "1"})
    options = f'<cluster_property_set id="o">{pairs("o", {"stonith-enabled": "false"})}</cluster_property_set>'
    nodes = "".join(f'<node id="{name[1]}" uname="{name}"/>' for name in NODES)
    parts = {"crm_config": options, "nodes": nodes, "resources": resources + primitive("x"), "constraints": constraints}
    for section, text in parts.items():
        cib.find(f"configuration/{section}").extend(etree.fromstring(f"<all>{text}</all>"))
    for name in NODES:
        state = etree.SubElement(cib.find("status"), "node_state", id=name[1], uname=name, in_ccm="1", crmd="1")
        state.attrib.update({"join": "member", "expected": "member"})
        scores = f'<instance_attributes id="s{name}">{pairs(name, {"master-r": "5"})}</instance_attributes>'
        state.append(etree.fromstring(f'<transient_attributes id="{name[1]}">{scores}</transient_attributes>'))
        histories = etree.SubElement(etree.SubElement(state, "lrm", id=name[1]), "lrm_resources")
        histories.extend(history(key[:-3], last) for key, last in done.items() if key.endswith(name))
    mark_in_progress(cib.find(f"status/node_state[@id='1']//lrm_resource[@id='{going}']"), task)
    return cib


def verdicts(cib: etree._Element, going: str) -> dict[str, bool]:
    """Return for each "task resource" whether it waits on any node."""
    SchedulerInputPreparer().prepare(cib, ())
    graph = unpack(decide(cib, 1))
    changes = [action for action in graph.actions.values() if action.is_change]
    places = {("n1", going)}
    held = find_missing_actions(
        unpack(decide(build_input_without(cib, graph, places), 0)), find_possible_dependents(cib, graph, places)
    )
    return {f"{a.task} {a.resource_id}": False for a in changes} | {f"{a.task} {a.resource_id}": True for a in held}


R, S = primitive("r"), primitive("s")
ONE = {"r@n1": "start"}
EVERYWHERE = {f"r@{node}": "start" for node in NODES}
BESIDE = '<rsc_colocation id="beside" rsc="x" with-rsc="r" score="INFINITY"/>'
GROUP = f'<group id="g">{R}{S}</group>'


ELSEWHERE = '<rsc_location id="best" rsc="all" role="Promoted" node="n2" score="100"/>'
