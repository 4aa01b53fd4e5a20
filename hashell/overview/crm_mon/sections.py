"""The operations, tickets and bans sections of a status report."""

from __future__ import annotations

from functools import cmp_to_key
from typing import TYPE_CHECKING, NamedTuple

from hashell.model.result_codes import describe_exit_code
from hashell.model.values.scalars import integer
from hashell.stack.pengine import Entry, Role, compare_entries
from hashell.status.listing.failures import failcount_text, format_ctime, node_histories, nodes_with_state
from hashell.status.listing.node_list import node_title

if TYPE_CHECKING:
    from collections.abc import Iterator

    from lxml import etree

    from hashell.overview.crm_mon.facts import Facts
    from hashell.stack.pengine import Node, Resource
    from hashell.status.listing.outline import Outline


class HistoryLine(NamedTuple):
    """The displayed operation history of one resource on one node."""

    name: str
    rsc: Resource
    entries: list[Entry]


def histories(facts: Facts) -> Iterator[tuple[Node, list[HistoryLine]]]:
    """Yield (node, resource operation histories) for each online node that has operations to show.

    Nodes are in the order of the CIB's status section.
    """
    for node in nodes_with_state(facts.ws):
        lines = []
        for name, rsc, lrm in node_histories(facts.ws, node):
            entries = _shown_entries(lrm)
            if entries:
                lines.append(HistoryLine(name, rsc, entries))
        if lines:
            yield node, lines


def _shown_entries(lrm: etree._Element) -> list[Entry]:
    """Return a resource's sorted history entries, except notifications and probes that found it stopped."""
    entries = [Entry(xml) for xml in lrm.iterchildren("lrm_rsc_op")]
    entries.sort(key=cmp_to_key(compare_entries))
    return [e for e in entries if e.task != "notify" and not (e.is_probe() and e.xml_rc == 7)]


def write_operations(facts: Facts, out: Outline) -> None:
    ws, display = facts.ws, facts.display
    if not nodes_with_state(ws):
        return
    out.blank()
    out.begin("Operations")
    for node, lines in histories(facts):
        title = node_title(node, display)
        out.begin(f"Node: {title}", html=f"{title}:")
        for line in lines:
            out.begin(failcount_text(ws, node, line.rsc, line.name if line.rsc.unique else "")[0])
            for entry in line.entries:
                out.item(_operation(facts, entry))
            out.end()
        out.end()
    out.end()


def _operation(facts: Facts, entry: Entry) -> str:
    xml = entry.xml
    text = f"({xml.get('call-id')}) {'probe' if entry.is_probe() else entry.task}"
    words = []
    if entry.interval:
        words.append(f'interval="{entry.interval}ms"')
    if facts.display.timing:
        if entry.last_change > 0 and xml.get("last-rc-change"):
            words.append(f'last-rc-change="{format_ctime(facts.ws, entry.last_change)}"')
        for name in ("exec-time", "queue-time"):
            if xml.get(name) is not None:
                words.append(f'{name}="{integer(xml.get(name))}ms"')
        words.append(f"rc={entry.xml_rc} ({describe_exit_code(entry.xml_rc)})")
    return text + (f": {' '.join(words)}" if words else "")


def write_tickets(facts: Facts, out: Outline) -> None:
    start = out.begin_optional_list("Tickets", blank=True)
    for ticket in sorted(facts.ws.tickets.values(), key=lambda t: t.id):
        text = f"{ticket.id}\t{'granted' if ticket.granted else 'revoked'}"
        if ticket.standby:
            text += " [standby]"
        if ticket.last_granted > -1:
            text += f' last-granted="{format_ctime(facts.ws, ticket.last_granted)}"'
        out.item(text)
    out.end_optional_list(start)


def bans(facts: Facts) -> Iterator[tuple[str, Resource, Node, int, bool]]:
    """Yield each negative location score as (constraint id, resource, node, score, promoted role only)."""
    for location in reversed(facts.ws.location_constraints):
        if not location.id.startswith(facts.display.ban_prefix):
            continue
        for entry in location.nodes:
            if entry.score < 0:
                yield location.id, location.rsc, entry.node, entry.score, location.role_filter == Role.PROMOTED


def write_bans(facts: Facts, out: Outline) -> None:
    start = out.begin_optional_list("Negative Location Constraints", blank=True)
    for id, rsc, node, _score, promoted in bans(facts):
        how = "running in Promoted role" if promoted else "running"
        out.item(f"{id}\tprevents {rsc.id} from {how} on {node_title(node, facts.display)}")
    out.end_optional_list(start)
