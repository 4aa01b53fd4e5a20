"""Finds renamed cluster options whose value depends on the release that reads them."""

from __future__ import annotations

from collections.abc import Iterator

from lxml.etree import _Element as Element

from hashell.grammar.diagnostics import CheckWarning
from hashell.model.cib.feature_set import has_renamed_options
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES
from hashell.model.query import CibQuery
from hashell.model.values.durations import milliseconds
from hashell.model.values.scalars import boolean


def check_option_names(root: Element) -> Iterator[CheckWarning]:
    """Yield a warning for each option whose two names disagree, or whose only name some members may ignore."""
    options = CibQuery(root).options(newer_names=False)
    for newer, older in NEWER_NAMES.items():
        pair = options.source(newer)
        if pair is None or (older not in options and has_renamed_options(root)):
            continue
        option = PROPERTIES[older]
        other = options.get(older, option.default or "")
        if _parse_value(option.kind, options[newer]) == _parse_value(option.kind, other):
            continue
        origin = "" if older in options else "the default "
        yield CheckWarning(
            owner=next(pair.iterancestors()).get("id", ""),
            message=f"{newer}={options[newer]} conflicts with {origin}{older}={other}: "
            f"Pacemaker before 3.0.2 uses {other}, but later releases and hashell use {options[newer]}",
            hint=f"`configure property {older}=VALUE` sets both names",
        )


def _parse_value(kind: str, value: str) -> object:
    parsed = boolean(value) if kind == "boolean" else milliseconds(value)
    return value if parsed is None else parsed
