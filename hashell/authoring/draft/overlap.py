"""Conflicts between a draft and another user's commit, as diffs from which the user chooses."""

from __future__ import annotations

from collections.abc import Sequence

from hashell.authoring.changedlines import changed_lines, lines_of
from hashell.grammar.configuration import Configuration
from hashell.lightclass import dataclass


@dataclass(frozen=True)
class Overlap:
    """A conflict on the object `name`. `lines` is the diff from the cluster's version (-) to the draft's (+)."""

    name: str
    lines: tuple[str, ...]


def overlap_of(name: str, clashes: Sequence[str], theirs: Configuration, mine: Configuration) -> Overlap:
    """Return the conflict for an object, falling back to the descriptions in `clashes` if the crm text is equal."""
    return Overlap(name, tuple(changed_lines(lines_of(theirs, name), lines_of(mine, name)) or clashes))
