"""Changes of ticket state in the status section of a CIB."""

from __future__ import annotations

from collections.abc import Mapping

from lxml import etree

# The attribute and value that each ticket action sets.
VERBS: Mapping[str, tuple[str, str]] = {
    "grant": ("granted", "true"),
    "revoke": ("granted", "false"),
    "standby": ("standby", "true"),
    "activate": ("standby", "false"),
}


def ticket_attributes(verb: str, when: float) -> dict[str, str]:
    """Return the ticket state attributes to set for a command (`verb`) such as grant, revoke or standby.

    A grant also sets `last-granted` to `when`, in epoch seconds.
    """
    name, value = VERBS[verb]
    return {name: value} | ({"last-granted": str(int(when))} if verb == "grant" else {})


def put_ticket(cib: etree._Element, ticket: str, values: Mapping[str, str] | None) -> None:
    """Set attributes of a ticket's state; None removes the state."""
    status = cib.find("status")
    status = status if status is not None else etree.SubElement(cib, "status")
    tickets = status.find("tickets")
    tickets = tickets if tickets is not None else etree.SubElement(status, "tickets")
    state = next((each for each in tickets if each.get("id") == ticket), None)
    if values is None:
        if state is not None:
            tickets.remove(state)
        return
    state = state if state is not None else etree.SubElement(tickets, "ticket_state", id=ticket)
    for name, value in values.items():
        state.set(name, value)
