"""Finds renamed cluster options whose value depends on the release that reads them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial

from lxml.etree import _Element as Element

from hashell.grammar.checks.misread_values import Flaw
from hashell.grammar.edit.nvpairs import update_pair
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.feature_set import has_renamed_options
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES
from hashell.model.values.durations import milliseconds
from hashell.model.values.scalars import boolean


def check_option_names(cib: Cib, is_stored: Callable[[Element], bool]) -> Iterator[Flaw]:
    """Yield a flaw for each option whose two names disagree, or whose only name some members may ignore.

    If a change has set just one of the names, according to `is_stored`, the repair gives both that value.
    """
    options = cib.query.options(newer_names=False)
    for newer, older in NEWER_NAMES.items():
        pair = options.source(newer)
        if pair is None or (older not in options and has_renamed_options(cib.root)):
            continue
        option = PROPERTIES[older]
        other = options.get(older, option.default or "")
        if _parse_value(option.kind, options[newer]) == _parse_value(option.kind, other):
            continue
        origin = "" if older in options else "the default "
        flaw = Flaw(
            pair,
            f"{newer}={options[newer]} conflicts with {origin}{older}={other}: "
            f"Pacemaker before 3.0.2 uses {other}, but later releases and hashell use {options[newer]}",
            f"`configure property {older}=VALUE` sets both names",
        )
        changed = [each for each in (pair, options.source(older)) if each is not None and not is_stored(each)]
        if len(changed) == 1:
            value = changed[0].get("value", "")
            repair = partial(update_pair, cib, changed[0], value)
            flaw = flaw._replace(repair=repair, outcome=f"{newer} and {older} are both set to {value}")
        yield flaw


def _parse_value(kind: str, value: str) -> object:
    parsed = boolean(value) if kind == "boolean" else milliseconds(value)
    return value.lower() if parsed is None else parsed
