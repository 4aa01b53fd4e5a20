"""Changes made to a cluster before it is simulated: nodes, tickets, quorum, failures.

See docs/protocols/scheduler-actions.md 23.
"""

from __future__ import annotations

from collections.abc import Callable
from copy import deepcopy
from typing import TYPE_CHECKING

from lxml import etree

from hashell.client.tickets import put_ticket
from hashell.model.operation import Operation, OperationResult
from hashell.model.options.cluster import option_value
from hashell.model.query import CibQuery
from hashell.model.result_codes import ExecStatus
from hashell.model.values.scalars import integer, is_true
from hashell.prediction.recorder import Recorder
from hashell.stack.pengine import find_resource, new_working_set, unpack_cluster
from hashell.status.listing.outline import Outline
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.prediction.injections import Injection, Injections
    from hashell.stack.pengine import WorkingSet


def copy_with_injections(
    cib: _Element, changes: Injections, refuse: Callable[[str], None]
) -> tuple[_Element, list[str]]:
    """Return a copy of the CIB with simulated events applied, and a description of each event.

    Errors are reported to the `refuse` callback.
    """
    merged, now = deepcopy(cib), host_now()
    ws = new_working_set(deepcopy(cib), now=now)
    unpack_cluster(ws)
    out = Outline()
    inject(ws, Recorder(merged, now.epoch()), changes, out, refuse)
    return merged, [line.strip(" *") for line in out.lines[1:]]


def inject(
    ws: WorkingSet, recorder: Recorder, changes: Injections, out: Outline, refuse: Callable[[str], None]
) -> None:
    """Apply simulated quorum, watchdog, node, ticket and operation events to a CIB, and list them in `out`.

    Invalid events are reported to the `refuse` callback and skipped.
    """
    cib = recorder.cib
    out.begin("Performing Requested Modifications")
    if changes.quorum is not None:
        out.item(f"Setting quorum: {changes.quorum}")
        cib.set("have-quorum", changes.quorum)
    if changes.watchdog is not None:
        out.item(f"Setting watchdog: {changes.watchdog}")
        _set_option(cib, "have-watchdog", changes.watchdog)
    recorder.new_nodes = bool(changes.up)
    for name in changes.up:
        out.item(f"Bringing node {name} online")
        recorder.set_up(name)
    for name in changes.down:
        out.item(f"Taking node {name} offline")
        recorder.set_down(name)
    for name in changes.fail:
        out.item(f"Failing node {name}")
        recorder.set_failed(name)
    for words, tickets, attribute, value in (
        ("Granting ticket {}", changes.grant, "granted", "true"),
        ("Revoking ticket {}", changes.revoke, "granted", "false"),
        ("Making ticket {} standby", changes.standby, "standby", "true"),
        ("Activating ticket {}", changes.activate, "standby", "false"),
    ):
        for ticket in tickets:
            out.item(words.format(ticket))
            put_ticket(recorder.cib, ticket, {attribute: value})
    for operation in changes.operations:
        _inject_operation(ws, recorder, operation, out, refuse)
    out.end()


def _set_option(cib: _Element, name: str, value: str) -> None:
    section = cib.find("configuration/crm_config")
    if section is None:
        return
    block = section.find("cluster_property_set")
    if block is None:
        block = etree.SubElement(section, "cluster_property_set", id="cib-bootstrap-options")
    if (pair := CibQuery(cib).options().source(name)) is not None:
        pair.set("value", value)
        return
    etree.SubElement(block, "nvpair", id=f"{block.get('id')}-{name}", name=name, value=value)


def _inject_operation(
    ws: WorkingSet, recorder: Recorder, operation: Injection, out: Outline, refuse: Callable[[str], None]
) -> None:
    rsc = find_resource(ws, operation.rsc)
    out.item(f"Injecting {operation.text} into the configuration")
    if rsc is None:
        refuse(f"Invalid resource name: {operation.rsc}")
        return
    name = operation.rsc
    fatal = operation.task == "stop" or (
        operation.task == "start" and is_true(option_value(ws.options, "start-failure-is-fatal"))
    )
    for text in recorder.add_failcount(operation.node, name, operation.task, operation.interval, operation.rc, fatal):
        out.item(text)
    resource, only = recorder.lrm_resource(operation.node, None, name, rsc.xml, name)
    result = OperationResult(operation.rc, ExecStatus.DONE, "Simulated action result")
    done = Operation(name, operation.task, integer(operation.interval), result=result)
    recorder.record(resource, operation.node, done, only=only)
