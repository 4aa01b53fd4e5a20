"""The fence devices that a peer offers for a target in its query reply (docs/protocols/daemons.md 5.3). Pure."""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.values.scalars import integer_of
from hashell.stack.stonithd.device import Support
from hashell.stack.wire.stonithd.messages import POWER_ON


@dataclass(frozen=True)
class Offer:
    """A fence device that a peer has offered to use on the node being fenced.

    `timeouts` and `delays` hold the device's timeout and maximum delay for each action. If a timeout is None, the
    timeout of the fencing request is used. `barred` lists the actions that the peer is not allowed or not able to run.
    If `unfences` is true, the device must run `on` before the target can start resources. `powers_on` means that the
    peer can run the `on` of a reboot after the result has been reported.
    """

    id: str
    verified: bool
    timeouts: dict[str, int | None]
    delays: dict[str, int]
    barred: frozenset[str] = frozenset()
    unfences: bool = False
    agent: str = ""
    powers_on: bool = False


def read_offers(answer: etree._Element, action: str) -> dict[str, Offer]:
    """Parse a peer fencer's list of the devices that can perform a fencing action, and return them by id."""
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
        powers_on=item.get(POWER_ON) == "true" and "on" not in barred,
    )
