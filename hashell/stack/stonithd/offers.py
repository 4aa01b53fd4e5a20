"""What a fencer answers to an owner's query: the devices it has for the target. Pure.

See docs/reference/daemons.md 5.3.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.values import integer_of
from hashell.stack.stonithd.device import Support


@dataclass(frozen=True)
class Offer:
    """One device a peer offers: its own timeout (None = the request's) and the longest delay, by action.

    `barred` are the actions this peer may not or cannot carry out on the target; a device that `unfences` has to carry
    out `on` before the target can work.
    """

    id: str
    verified: bool
    timeouts: dict[str, int | None]
    delays: dict[str, int]
    barred: frozenset[str] = frozenset()
    unfences: bool = False
    agent: str = ""


def read_offers(answer: etree._Element, action: str) -> dict[str, Offer]:
    """The devices of an answer to a query for `action`, by id."""
    found = {}
    for item in answer.iter("st_device_id"):
        if ident := item.get("id"):
            found[ident] = _read(ident, item, action)
    return found


def _read(ident: str, item: etree._Element, action: str) -> Offer:
    parts = {action: item, **{child.get("id") or "": child for child in item.iterfind("st_device_action")}}
    barred = {name for name, part in parts.items() if part.get("st_action_disallowed") == "true"}
    if not integer_of(item, "st_device_support_flags", Support.ON) & Support.ON:  # older peers send no flags
        barred.add("on")
    return Offer(
        ident,
        verified=item.get("st_monitor_verified") == "1",
        timeouts={name: integer_of(part, "st_action_timeout") or None for name, part in parts.items()},
        delays={
            name: max(integer_of(part, "st_delay_max"), integer_of(part, "st_delay_base"))
            for name, part in parts.items()
        },
        barred=frozenset(barred),
        unfences="on" in parts and parts["on"].get("st_required") == "1",
        agent=item.get("agent") or "",
    )
