"""The handler of `site ticket`, for managing tickets manually when there is no ticket manager."""

from __future__ import annotations

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.tickets import VERBS
from hashell.model.cib.hidden_parts import require_visible
from hashell.model.values.dates import format_local_time
from hashell.model.values.scalars import is_true
from hashell.operations.actions import Action
from hashell.shell.commands.actions import run_actions
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session

_VERBS = (*VERBS, "show", "time", "delete")


def ticket(session: Session, words: list[str]) -> None:
    """Change or show the state of a ticket: `ticket grant|revoke|standby|activate|show|time|delete TICKET`."""
    verb, name = words
    if verb not in _VERBS:
        raise usage_error("site", f"ticket {'|'.join(_VERBS)} TICKET", f"unknown ticket action '{verb}'")
    cib = session.run(session.cluster().cib())
    state = next((t for t in cib.iterfind("status/tickets/ticket_state") if t.get("id") == name), None)
    if verb in ("show", "time"):
        if state is None:
            require_visible(cib, f"the state of ticket {name}")
        _print_ticket(session, verb, name, state)
        return
    used = [c.get("id", "") for c in cib.iterfind("configuration/constraints/rsc_ticket") if c.get("ticket") == name]
    if state is None and not used and verb != "grant" and not session.options.force:
        raise failed(f"there is no ticket {name}", _ticket_hint(cib), reason="no-such-ticket")
    if verb == "delete":
        if state is not None and is_true(state.get("granted")) and not session.options.force:
            raise failed(
                f"ticket {name} is granted, so it cannot be deleted",
                f"revoke it first: site ticket revoke {name}",
                reason="ticket-granted",
            )
        session.connection.approve_change()
        session.run(session.cluster().set_ticket(name, None))
        session.note(f"ticket {name} deleted")
        return
    if (
        verb in ("revoke", "standby")
        and used
        and not session.ask(
            f"Resources bound to {name} by {', '.join(used)} will be stopped or demoted. Continue", default=True
        )
    ):
        session.note("nothing was done")
        return
    if verb == "grant" and not session.is_file:
        session.confirm(
            f"hashell cannot check whether {name} is granted at another site too; if so, the ticket's resources "
            "will run at both sites. Grant the ticket at this site"
        )
    session.connection.approve_change()
    run_actions(session, Action("ticket", name, verb))
    done = {"grant": "granted", "revoke": "revoked", "standby": "on standby", "activate": "active"}[verb]
    session.note(f"ticket {name} is {done}" + ("" if used else "; no rsc_ticket constraint uses it"))


def _ticket_hint(cib: etree._Element) -> str:
    names = {t.get("id", ""): None for t in cib.iterfind("status/tickets/ticket_state")}
    names |= {c.get("ticket", ""): None for c in cib.iterfind("configuration/constraints/rsc_ticket")}
    return f"tickets: {' '.join(names)}" if names else "configure rsc_ticket defines what depends on a ticket"


def _print_ticket(session: Session, verb: str, name: str, state: etree._Element | None) -> None:
    if state is None:
        raise failed(
            f"ticket {name} was never granted here, so this site has no ticket state to show",
            f"to grant the ticket: site ticket grant {name}",
            reason="ticket-not-granted",
        )
    when = state.get("last-granted", "")
    shown = format_local_time(int(when)) if when.isdigit() else "never"
    if verb == "time":
        session.out(shown)
        return
    word = "granted" if is_true(state.get("granted")) else "revoked"
    standby = ", standby" if is_true(state.get("standby")) else ""
    session.out(f"{name}: {word}{standby}, last granted {shown}")
