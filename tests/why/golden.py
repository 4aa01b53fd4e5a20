"""The golden file: for each situation, hashell's explanation and crm_resource's output for the same CIB."""

from __future__ import annotations

from hashell.model.text.xml_format import parse
from hashell.model.values.dates import from_epoch
from hashell.why import explain
from tests.stack.pengine.cibs import NOW
from tests.why.situations import GOLDEN, Situation

PEER = "-- crm_resource --why:"


def explained(situation: Situation, form: str = "text") -> list[str]:
    return explain(parse(situation.xml), situation.ask, form=form, now=from_epoch(NOW, 0))


def read_golden() -> dict[str, tuple[list[str], list[str]]]:
    """Return hashell's lines and Pacemaker's lines for each situation."""
    found: dict[str, tuple[list[str], list[str]]] = {}
    if not GOLDEN.exists():
        return found
    for part in GOLDEN.read_text(encoding="utf-8").split("== ")[1:]:
        heading, _, rest = part.partition("\n")
        ours, _, theirs = rest.partition(PEER + "\n")
        found[heading.partition(":")[0]] = (ours.splitlines(), theirs.strip().splitlines())
    return found
