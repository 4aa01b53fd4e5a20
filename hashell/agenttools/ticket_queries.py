"""The queries of `crm_ticket` that cover constraints as well as ticket states."""

from __future__ import annotations

import argparse
import time

from lxml import etree

from hashell.agenttools.errors import ToolError
from hashell.agenttools.output import Output
from hashell.model.cib.hidden_parts import Hidden, require_visible
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import pretty
from hashell.model.values.scalars import clamp_epoch, integer
from hashell.overview.crm_mon.facts import facts_of
from hashell.overview.crm_mon.xml_report import add_tickets
from hashell.status.listing.display import Display
from hashell.status.listing.failures import format_ctime


def show_tickets(cib: etree._Element, given: argparse.Namespace, out: Output) -> None:
    """Write one ticket or all, including those that only a constraint names."""
    require_visible(cib, "the state of the tickets")
    facts = facts_of(cib, Display(tickets=True), int(time.time()))
    if given.ticket:
        if given.ticket not in facts.ws.tickets:
            raise ToolError(f"ticket {given.ticket} does not exist", ExitCode.NOSUCH)
        facts.ws.tickets = {given.ticket: facts.ws.tickets[given.ticket]}
    add_tickets(facts, out.root)
    if not facts.ws.tickets:
        out.add("tickets")
    for name, ticket in sorted(facts.ws.tickets.items()):
        line = f"{name}\t{'granted' if ticket.granted else 'revoked'}{' [standby]' * ticket.standby}"
        if given.command == "raw":
            line = name
        elif given.command == "details" and ticket.state:
            line += f"\t({', '.join(_format_attribute(*item) for item in ticket.state.items() if item[0] != 'id')})"
        elif ticket.last_granted > -1:
            line += f' last-granted="{format_ctime(facts.ws, ticket.last_granted)}"'
        out.print(line)


def _format_attribute(name: str, value: str) -> str:
    if name in ("last-granted", "expires"):
        value = time.ctime(clamp_epoch(integer(value)))
    return f"{name}={value}"


def show_constraints(cib: etree._Element, given: argparse.Namespace, out: Output) -> None:
    """Write the constraints that depend on one ticket or on any."""
    require_visible(cib, "the list of constraints", Hidden.SETTINGS)
    found = [each for each in cib.iter("rsc_ticket") if given.ticket in (None, each.get("ticket"))]
    if not found:
        raise ToolError(f"no constraint depends on {given.ticket or 'a ticket'}", ExitCode.NOSUCH)
    out.print("Constraints XML:", "", *(pretty(each).rstrip() for each in found))
    tickets, resources = out.add("tickets"), out.add("resources")
    for constraint in found:
        ticket = etree.SubElement(tickets, "ticket", id=constraint.get("ticket", ""))
        etree.SubElement(ticket, "constraints").append(constraint)
        if resource := constraint.get("rsc"):
            etree.SubElement(resources, "resource", id=resource)
