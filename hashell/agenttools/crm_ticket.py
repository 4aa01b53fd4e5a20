"""`crm_ticket`: read and write ticket state, with the options that the booth ticket manager uses.

Each call makes at most one CIB change (docs/reference/booth.md 4). The cluster itself does not check whether a ticket
has expired, and another site may already hold such a ticket. While booth is not running, booth's resource agent
therefore calls this tool with --revoke-expired.
"""

from __future__ import annotations

import argparse
import sys
import time

from lxml import etree

from hashell.agenttools.cib_access import CibAccess, find_all, open_cib
from hashell.agenttools.options import Options
from hashell.model.cib.document import CallOption, Rc
from hashell.model.exit_codes import ExitCode
from hashell.model.values.scalars import integer_of, is_true
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibError


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("crm_ticket", "Show and change the state of a geo cluster ticket.")
    options.value("-t", "--ticket", text="name of the ticket")
    options.switch("-q", "--query-xml", text="show the ticket's state as XML")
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
    options.switch("-f", "--force", text="confirm that no other site holds the ticket; a grant warns without this")
    options.switch("--revoke-expired", text="revoke all expired tickets")
    given = options.parse(words)
    if given.revoke_expired:
        return given
    if not given.ticket or "'" in given.ticket:
        options.error("a ticket name is required: use --ticket NAME")
    if len(given.set_attr) != len(given.attr_value):
        options.error("each --set-attr needs a matching --attr-value")
    return given


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return no variable, because every request goes through `open_cib`."""
    return ()


async def run(settings: NodeSettings, words: list[str]) -> int:
    """Run `crm_ticket` and return the exit code. Raises IpcError or TimeoutError if the CIB manager is unavailable."""
    given = _parse(words)
    try:
        async with open_cib(settings, "crm_ticket") as client:
            if given.revoke_expired:
                return await _revoke_expired(client)
            return await _perform(client, given)
    except CibError as error:
        if error.rc == Rc.EACCES:
            raise
        known = "does not exist" if error.rc == Rc.ENXIO else f"could not be read or changed: {error}"
        print(f"crm_ticket: ticket {given.ticket} {known}", file=sys.stderr)
        return ExitCode.NOSUCH if error.rc == Rc.ENXIO else ExitCode.ERROR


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


async def _perform(client: CibAccess, given: argparse.Namespace) -> int:
    values = dict(zip(given.set_attr, given.attr_value, strict=True))
    if given.grant or given.revoke:
        values["granted"] = "true" if given.grant else "false"
    if given.grant:
        values["last-granted"] = f"{time.time():.0f}"
    if values:
        await _modify(client, given.ticket, values)
        if is_true(values.get("granted")) and not given.force:
            print(
                f"crm_ticket: warning: granted {given.ticket} without checking the other sites; if one holds it too, "
                "its resources run twice. Check them first, and confirm that with --force",
                file=sys.stderr,
            )
        return ExitCode.OK
    place = f"/cib/status/tickets/ticket_state[@id='{given.ticket}']"
    state = await client.call("cib_query", section=place, options=CallOption.XPATH)
    if state is None:
        raise CibError("cib_query", Rc.ENXIO)
    if given.delete_attr:
        state.attrib.pop(given.delete_attr, "")
        await client.call("cib_replace", section=place, data=state, options=CallOption.XPATH)
    else:
        # booth skips the first two lines.
        print("State XML:\n", etree.tostring(state, encoding="unicode", with_tail=False), sep="\n")
    return ExitCode.OK
