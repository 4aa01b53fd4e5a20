"""The fail count and failed action sections of a status display."""

from __future__ import annotations

import datetime
from typing import TYPE_CHECKING

from hashell.model.result_codes import describe_exec_status, describe_exit_code
from hashell.model.values.durations import readable_interval
from hashell.model.values.scalars import clamp_epoch, integer
from hashell.stack.pengine import Entry, failcount, find_resource
from hashell.status.listing.node_list import node_title

if TYPE_CHECKING:
    from lxml import etree

    from hashell.stack.pengine import Node, Resource, WorkingSet
    from hashell.status.listing.display import Display
    from hashell.status.listing.outline import Outline


def failcount_text(ws: WorkingSet, node: Node, rsc: Resource, name: str = "") -> tuple[str, int]:
    """Return a line such as `db: migration-threshold=3 fail-count=1 last-failure='…'`, and the fail count."""
    count, last = failcount(ws, node, rsc, effective=False)
    text = f"{name or rsc.display_id()}: migration-threshold={rsc.ban_after_failures}"
    if count:
        text += f" fail-count={count}"
    if last:
        text += f" last-failure='{format_ctime(ws, last)}'"
    return text, count


def write_failcounts(ws: WorkingSet, out: Outline, display: Display) -> None:
    """Write the `Migration Summary` section with the fail counts on each online node."""
    nodes = nodes_with_state(ws)
    if not nodes:
        return
    out.blank()
    out.begin("Migration Summary")
    for node in nodes:
        lines = _failcount_lines(ws, node)
        if lines:
            title = node_title(node, display)
            out.begin(f"Node: {title}", html=f"{title}:")
            for line in lines:
                out.item(line)
            out.end()
    out.end()


def nodes_with_state(ws: WorkingSet) -> list[Node]:
    """Return the online nodes in the order of the status section."""
    by_id = {node.id: node for node in ws.nodes if node.online}
    states = (state.get("id") or "" for state in ws.cib.iterfind("status/node_state"))
    return [by_id[id] for id in states if id in by_id]


def node_histories(ws: WorkingSet, node: Node) -> list[tuple[str, Resource, etree._Element]]:
    """Return (name, resource, lrm_resource element) for each known resource in a node's history, in document order."""
    found = []
    for state in ws.cib.iterfind("status/node_state"):
        if state.get("id") != node.id:
            continue
        for lrm in state.iterfind("lrm/lrm_resources/lrm_resource"):
            name = lrm.get("id") or ""
            rsc = find_resource(ws, name)
            if rsc is not None:
                found.append((name, rsc, lrm))
    return found


def _failcount_lines(ws: WorkingSet, node: Node) -> list[str]:
    lines = []
    for name, rsc, _ in node_histories(ws, node):
        text, count = failcount_text(ws, node, rsc, name)
        if count:
            lines.append(text)
    return lines


def shown_failures(ws: WorkingSet) -> list[Entry]:
    """Return the failed operations, except probes that only report that the agent cannot run on a node."""
    return [entry for entry in map(Entry, ws.failed) if not entry.is_masked_probe()]


def write_failed_actions(ws: WorkingSet, out: Outline, *, detail: bool = True) -> None:
    """Write the `Failed Resource Actions` section."""
    out.begin("Failed Resource Actions")
    for entry in shown_failures(ws):
        out.item(_technical(ws, entry) if detail else _friendly(ws, entry))
    out.end()


def _technical(ws: WorkingSet, entry: Entry) -> str:
    xml = entry.xml
    text = f"{entry.key} on {xml.get('uname')} '{describe_exit_code(entry.xml_rc)}' ({entry.xml_rc}): "
    text += f"call={xml.get('call-id')}, status='{describe_exec_status(entry.xml_status)}'"
    if xml.get("exit-reason"):
        text += f", exitreason='{xml.get('exit-reason')}'"
    if entry.last_change >= 0:
        text += f", last-rc-change='{format_ctime(ws, entry.last_change)}'"
    for word, name in (("queued", "queue-time"), ("exec", "exec-time")):
        if xml.get(name) is not None:
            text += f", {word}={integer(xml.get(name))}ms"
    return text


def _friendly(ws: WorkingSet, entry: Entry) -> str:
    xml = entry.xml
    rsc, task, interval = split_operation_key(entry)
    text = f"{rsc} {readable_interval(interval)}-interval " if interval else f"{rsc} "
    text += "probe" if task == "monitor" and not interval else task
    text += f" on {xml.get('uname')}"
    reason = xml.get("exit-reason")
    if entry.xml_status == 0:
        text += f" returned '{describe_exit_code(entry.xml_rc)}'" + (f" ({reason})" if reason else "")
    else:
        text += (
            f" could not be executed ({describe_exec_status(entry.xml_status)}"
            + (f": {reason}" if reason else "")
            + ")"
        )
    if entry.last_change >= 0:
        text += f" at {format_ctime(ws, entry.last_change)}"
    exec_ms = integer(xml.get("exec-time"))
    return text + (f" after {readable_interval(exec_ms)}" if exec_ms > 0 else "")


def split_operation_key(entry: Entry) -> tuple[str, str, int]:
    """Split an operation key into resource, action and interval in ms."""
    head, _, interval = entry.key.rpartition("_")
    for task in (entry.task, head.rpartition("_")[2]):
        if task and head.endswith(f"_{task}"):
            return head.removesuffix(f"_{task}"), task, integer(interval)
    return entry.key, entry.task, entry.interval


def format_ctime(ws: WorkingSet, epoch: int) -> str:
    """Format epoch seconds in ctime style, in the host's time zone."""
    return _moment(ws, epoch).strftime("%a %b %e %H:%M:%S %Y")


def iso_time(ws: WorkingSet, epoch: int, microseconds: int | None = None) -> str:
    """Format epoch seconds as `2026-01-31 14:30:00 +01:00`, or with Z for UTC."""
    moment = _moment(ws, epoch)
    zone = moment.strftime(" %z")
    fraction = "" if microseconds is None else f".{microseconds:06d}"
    return f"{moment:%Y-%m-%d %H:%M:%S}{fraction}" + (f"{zone[:4]}:{zone[4:]}" if ws.now.host_offset else "Z")


def _moment(ws: WorkingSet, epoch: int) -> datetime.datetime:
    zone = datetime.timezone(datetime.timedelta(seconds=ws.now.host_offset))
    return datetime.datetime.fromtimestamp(clamp_epoch(epoch), zone)
