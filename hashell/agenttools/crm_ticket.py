"""`crm_ticket`: read and write ticket state, for administrators and the booth ticket manager.

Each call makes at most one CIB change (docs/protocols/booth.md 4). The cluster itself does not check whether a ticket
has expired, and another site may already hold such a ticket. While booth is not running, booth's resource agent
therefore calls this tool with --revoke-expired.
"""

from __future__ import annotations

import argparse
import sys
import time

from lxml import etree

from hashell.agenttools.cib_access import CibAccess, find_all, open_cib, query_marked, require_complete
from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options
from hashell.agenttools.output import Output
from hashell.model.cib.document import CallOption, Rc, attributes
from hashell.model.cib.hidden_parts import Hidden
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import pretty
from hashell.model.values.scalars import integer_of, is_true
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibError


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("crm_ticket", "Show and change the state of a geo cluster ticket.")
    options.value("-t", "--ticket", text="name of the ticket")
    options.command("-l", "--info", text="show the state of the ticket, or of all tickets")
    options.command("-L", "--details", text="like --info, with all attributes")
    options.command("-w", "--raw", text="show only the names of the tickets")
    options.command("-q", "--query-xml", text="show the ticket's state as XML")
    options.command("-c", "--constraints", text="show the constraints that depend on the ticket")
    options.command("-G", "--get-attr", operand="NAME", text="show an attribute of the ticket")
    options.command("-C", "--cleanup", text="delete the ticket's state at this site")
    options.value("-d", "--default", text="with --get-attr: the value to show if the attribute is unset")
    options.switch("-s", "--standby", text="stop the ticket's resources without applying their loss-policy")
    options.switch("-a", "--activate", text="end the ticket's standby")
    options.switch("-g", "--grant", text="grant the ticket to this site")
    options.switch("-r", "--revoke", text="revoke the ticket from this site")
    options.add_argument(
        "-S",
        "--set-attr",
        metavar="NAME",
        action="append",
        default=[],
        help="set the ticket attribute NAME to the value of -v",
    )
    options.add_argument(
        "-v",
        "--attr-value",
        metavar="VALUE",
        action="append",
        default=[],
        help="new value of the ticket attribute named by -S",
    )
    options.value("-D", "--delete-attr", text="remove this attribute from the ticket")
    options.switch("-f", "--force", text="confirm a grant, a revocation, or the cleanup of a granted ticket")
    options.switch("--revoke-expired", text="revoke all expired tickets")
    options.add_output()
    given = options.parse(words)
    if given.revoke_expired:
        return given
    is_change = any((given.grant, given.revoke, given.standby, given.activate, given.set_attr, given.delete_attr))
    if is_change and given.command not in (None, "query-xml"):
        options.error(f"--{given.command} cannot be combined with a change")
    needs_name = is_change or given.command in (None, "get-attr", "cleanup")
    if (needs_name and not given.ticket) or "'" in (given.ticket or ""):
        options.error("a ticket name is required: use --ticket NAME")
    if len(given.set_attr) != len(given.attr_value):
        options.error("each --set-attr needs a matching --attr-value")
    return given


async def run(settings: NodeSettings, words: list[str]) -> int:
    """Run `crm_ticket` and return the exit code. Raises IpcError or TimeoutError if the CIB manager is unavailable."""
    given = _parse(words)
    with Output("crm_ticket", words, given) as out:
        try:
            async with open_cib(settings, "crm_ticket") as client:
                if given.revoke_expired:
                    return await _revoke_expired(client)
                await _perform(client, given, out)
        except CibError as error:
            if error.rc == Rc.EACCES:
                raise
            subject = f"ticket {given.ticket}" if given.ticket else "the ticket section"
            if error.rc == Rc.ENXIO:
                raise ToolError(f"{subject} does not exist", ExitCode.NOSUCH) from None
            raise ToolError(f"{subject} could not be read or changed: {error}", ExitCode.ERROR) from None
    return out.code


async def _revoke_expired(client: CibAccess) -> int:
    for state in await find_all(client, "/cib/status/tickets/ticket_state[@granted='true']"):
        if 0 < integer_of(state, "expires") < time.time():
            print(f"crm_ticket: {state.get('id')} has expired and is revoked", file=sys.stderr)
            await _modify(client, state.get("id") or "", {"granted": "false"})
    return ExitCode.OK


async def _modify(client: CibAccess, ticket: str, values: dict[str, str]) -> None:
    status = etree.Element("status")
    etree.SubElement(etree.SubElement(status, "tickets"), "ticket_state", {"id": ticket, **values})
    await client.call("cib_modify", section="status", data=status)


async def _perform(client: CibAccess, given: argparse.Namespace, out: Output) -> None:
    if given.command in ("info", "details", "raw", "constraints"):
        from hashell.agenttools.ticket_queries import show_constraints, show_tickets  # booth never needs these

        show = show_constraints if given.command == "constraints" else show_tickets
        show(await query_marked(client), given, out)
    elif given.command == "get-attr":
        await _show_attribute(client, given, out)
    elif given.command == "cleanup":
        await _clean_up(client, given, out)
    else:
        await _use_state(client, given, out)


def _build_xpath(ticket: str | None) -> str:
    return f"/cib/status/tickets/ticket_state[@id='{ticket}']" if ticket else "/cib/status/tickets"


async def _find_states(client: CibAccess, ticket: str | None) -> list[etree._Element]:
    """Return the state of a ticket, or the section with all states. Raises HashellError if ACLs may hide it."""
    states = await find_all(client, _build_xpath(ticket))
    if not (ticket and states and len(states[0].attrib) > 1):
        require_complete(client, "the state of the ticket", Hidden.STATE)
    return states


def _describe_risk(ticket: str, *, is_grant: bool) -> str:
    if is_grant:
        return (
            f"nothing was changed: if another site holds {ticket} too, its resources run twice; "
            "make sure that no other site holds it, then add --force"
        )
    return (
        f"nothing was changed: revoking {ticket} applies its loss-policy, which can fence nodes; "
        "stop its resources with --standby first, then add --force"
    )


async def _show_attribute(client: CibAccess, given: argparse.Namespace, out: Output) -> None:
    states = await _find_states(client, given.ticket)
    value = attributes(states[0]).get(given.operand, given.default) if states else given.default
    if value is None:
        raise ToolError(f"ticket {given.ticket} has no attribute {given.operand}", ExitCode.NOSUCH)
    out.print(value)
    ticket = etree.SubElement(out.add("tickets"), "ticket", id=given.ticket)
    etree.SubElement(ticket, "attribute", name=given.operand, value=value)


async def _clean_up(client: CibAccess, given: argparse.Namespace, out: Output) -> None:
    place = _build_xpath(given.ticket)
    states = [] if given.force else await _find_states(client, given.ticket)
    if not states and not given.force:
        raise CibError("cib_query", Rc.ENXIO)
    if not given.force and is_true(states[0].get("granted")):
        raise ToolError(
            f"ticket {given.ticket} is granted, so deleting it applies its loss-policy; add --force to confirm it",
            ExitCode.INSUFFICIENT_PRIV,
        )
    await client.call("cib_delete", section=place, options=CallOption.XPATH)
    out.print(f"Cleaned up {given.ticket}")


async def _use_state(client: CibAccess, given: argparse.Namespace, out: Output) -> None:
    """Change a ticket's attributes or, if no change is requested, show them as XML."""
    values = dict(zip(given.set_attr, given.attr_value, strict=True))
    if given.grant or given.revoke:
        values["granted"] = "true" if given.grant else "false"
    if given.grant:
        values["last-granted"] = f"{time.time():.0f}"
    if given.standby or given.activate:
        values["standby"] = "true" if given.standby else "false"
    if ("granted" in values or given.delete_attr == "granted") and not given.force:
        raise ToolError(_describe_risk(given.ticket, is_grant=is_true(values.get("granted"))), ExitCode.UNSAFE)
    if values:
        await _modify(client, given.ticket, values)
        return
    place = _build_xpath(given.ticket)
    states = await _find_states(client, given.ticket)
    if not states:
        raise CibError("cib_query", Rc.ENXIO)
    state = states[0]
    if given.delete_attr:
        state.attrib.pop(given.delete_attr, "")
        await client.call("cib_replace", section=place, data=state, options=CallOption.XPATH)
    else:
        # booth skips the first two lines.
        out.print("State XML:", "", pretty(state).rstrip())
        out.add("tickets").extend(etree.Element("ticket", attributes(each)) for each in state.iter("ticket_state"))
