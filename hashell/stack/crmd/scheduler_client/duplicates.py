"""Records that a resource is active on several nodes, before its recovery erases the evidence."""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.events import EventId
from hashell.model.operation.duplicates import Duplicate, find_duplicates, read_duplicates
from hashell.model.query import CibQuery
from hashell.model.values.ids import base_name
from hashell.stack.crmd.context import Context


def list_duplicates(ctx: Context, cib: etree._Element) -> list[Duplicate]:
    """Return the resources that several nodes report as active in a scheduler input."""
    names = (state.get("uname", "") for state in cib.iterfind("status/node_state"))
    disconnected = [name for name in names if (remote := ctx.remote(name)) is not None and not remote.here]
    return list(find_duplicates(cib, int(ctx.epoch), disconnected))


def record_duplicates(ctx: Context, cib: etree._Element, duplicates: list[Duplicate]) -> None:
    """Log and record those of the `duplicates` that are new to the CIB, and delete the records of deleted resources."""
    known = {record.resource: record for record in read_duplicates(cib)}
    for found in duplicates:
        if found.resource in known and set(found.evidence) <= set(known[found.resource].evidence):
            continue
        nodes = " ".join(found.nodes)
        event = EventId.ACTIVE_TWICE.create(resource=found.resource, nodes=nodes)
        ctx.log("error", f"{found.resource} is active on several nodes, which may damage its data: {nodes}", event)
        ctx.cib("cib_modify", "status", found.build_status(), CallOption.CAN_CREATE)
    configured = {each.get("id") for each in CibQuery(cib).primitives()} if known else set()
    for record in known.values():
        if base_name(record.resource) not in configured:
            ctx.cib("cib_delete", record.path, None, CallOption.XPATH)
