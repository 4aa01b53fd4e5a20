"""Which actions wait for a running action of a superseded transition."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.crmd.graph.transition import Action, Synapse, Transition
from hashell.stack.crmd.holds.overlap import Conflicts
from tests.stack.crmd.holds.cibs import order, pairs, primitive

RESOURCES = (
    f'<group id="g">{primitive("disk")}{primitive("db")}</group>{primitive("free")}{primitive("client")}'
    f'<clone id="all">{primitive("copy")}</clone><bundle id="pod">{primitive("inner")}</bundle>'
    '<primitive id="far" class="ocf" provider="pacemaker" type="remote"/>'
    f'<primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain">'
    f'<meta_attributes id="m">{pairs("m", {"remote-node": "guest"})}</meta_attributes></primitive>'
)


def parse(text: str, number: int = 0) -> Action:
    """Build an action from `TASK RESOURCE NODE`. A cluster action has the resource `-`."""
    task, resource, node = text.split()
    is_connection = resource in ("far", "guest")
    element = etree.Element("rsc_op")
    if resource != "-":
        agent = {"class": "ocf", "provider": "pacemaker", "type": "remote" if is_connection else "Dummy"}
        etree.SubElement(element, "primitive", agent, id=resource)
    kind = "rsc_op" if resource != "-" else "pseudo_event" if node == "guest" else "crm_event"
    return Action(number, kind, task, text, node, node, "" if node.startswith("n") else "n1", element, {})


def is_held(running: str, planned: str, constraints: str = "", strategy: str = "default") -> bool:
    options = f'<cluster_property_set id="o">{pairs("o", {"placement-strategy": strategy})}</cluster_property_set>'
    configuration = etree.fromstring(
        f"<configuration><crm_config>{options}</crm_config><resources>{RESOURCES}</resources>"
        f"<constraints>{constraints}</constraints></configuration>"
    )
    graph = Transition(1, [Synapse(0, 0, [parse(planned)], ())])
    return bool(Conflicts(configuration).find(graph, parse(running)))


@pytest.mark.parametrize(
    ("running", "planned"),
    [
        ("stop db n1", "start db n2"),
        ("stop db n1", "stop disk n1"),
        ("stop db n1", "do_shutdown - n1"),
        ("stop copy n1", "promote copy n2"),
        ("migrate_to free n1", "monitor free n2"),
        ("stop deleted n1", "start free n2"),
        ("start free n1", "stop deleted n1"),
        ("stop free far", "stop far n1"),
        ("stop free guest", "stop vm n1"),
        ("stop inner pod-0", "stop pod-podman-0 n1"),
        ("stop vm n1", "start free n2"),
        ("stop vm n1", "stonith - guest"),
        ("stop pod-podman-0 n1", "start free n2"),
        ("stop far n1", "stonith - far"),
    ],
)
def test_a_related_action_waits(running: str, planned: str) -> None:
    assert is_held(running, planned)


@pytest.mark.parametrize(
    ("running", "planned"),
    [
        ("stop db n1", "start free n1"),
        ("stop db n1", "start far n1"),
        ("stop db n1", "start guest n1"),
        ("stop db n1", "stonith - guest"),
        ("stop db n1", "start pod-podman-0 n1"),
        ("migrate_to vm n1", "start free n1"),
        ("stop db far", "start free n1"),
        ("stop db far", "stonith - far"),
        ("stop deleted n1", "stonith - n2"),
    ],
)
def test_fencing_and_unrelated_actions_do_not_wait(running: str, planned: str) -> None:
    assert not is_held(running, planned)


def test_an_optional_order_relates_resources() -> None:
    assert is_held("start disk n1", "start client n2", order("db", "client", 'kind="Serialize"'))


@pytest.mark.parametrize(("node", "waits"), [("n1", True), ("n2", False)])
def test_a_start_waits_for_the_capacity_that_a_stop_frees(node: str, waits: bool) -> None:
    assert is_held("stop db n1", f"start free {node}", strategy="utilization") is waits
