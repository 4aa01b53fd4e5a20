"""Detection of typos in rules that use built-in node attributes such as `#kind` and `#uname`.

The cluster accepts a rule on an undefined attribute: it is false on every node, or true with `ne`. One typo can
therefore stop a resource on all nodes.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Any

from hashell.lightclass import dataclass
from hashell.model.text.spelling import closest_match

# Possible values of each attribute; empty if any value is possible.
_VALUES: dict[str, tuple[str, ...]] = {
    "#uname": (),
    "#id": (),
    "#kind": ("cluster", "remote", "container"),
    "#is_dc": ("true", "false"),
    "#cluster-name": (),
    "#site-name": (),
    "#ra-version": (),
    "#feature-set": (),
    "#hashell-version": (),
    "#attrd-protocol": (),
    "#node-unfenced": (),
    "#digests-all": (),
    "#digests-secure": (),
    "#health": (),
}
_HEALTH = "#health"  # prefix of all node health attributes


@dataclass(frozen=True, slots=True)
class RuleProblem:
    """A misspelt built-in node attribute in a rule, or an impossible value for one. `word` is the bad text."""

    word: str
    text: str
    hint: str


def find_rule_errors(element: Any, others: Collection[str] = ()) -> Iterator[RuleProblem]:
    """Yield an error for each misspelt built-in node attribute or impossible value in an object's rules.

    `others` names the attributes that are set on some node, and so are valid even if they start with `#`.
    """
    for expression in element.iter("expression"):
        name, value = expression.get("attribute") or "", expression.get("value")
        if not name.startswith("#") or name in others:
            continue
        if name not in _VALUES and not name.startswith(_HEALTH):
            near = closest_match(name.lower(), _VALUES)
            if near:
                yield RuleProblem(name, f"no node has an attribute {name}", f"did you mean '{near}'?")
            continue
        allowed = _VALUES.get(name, ())
        literal = (expression.get("value-source") or "literal") == "literal"
        if allowed and literal and value is not None and value.lower() not in allowed:
            near = closest_match(value.lower(), allowed)
            meant = f"; did you mean '{near}'?" if near else ""
            listed = f"{', '.join(allowed[:-1])} or {allowed[-1]}"
            yield RuleProblem(value, f"{name} is never '{value}'", f"expected {listed}{meant}")
