"""Detects rules whose end date has passed, such as that of a temporary ban, for `hashell why`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.dates import parse_date

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime


def is_rule_expired(rule: _Element, now: DateTime) -> bool:
    """Return whether any end date in the rule has passed."""
    for element in rule.iter("date_expression"):
        end = parse_date(element.get("end"), now) if element.get("operation") in ("lt", "in_range") else None
        if end is not None and end.epoch() <= now.epoch():
            return True
    return False
