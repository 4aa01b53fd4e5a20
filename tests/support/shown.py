"""Match documented output: lines in order, possibly among others, with `…` as a wildcard and blanks ignored."""

from __future__ import annotations

import re
from collections.abc import Iterable


def missing_line(shown: Iterable[str], output: str) -> str:
    """Return the first expected line that the output lacks in order, or '' if it has all."""
    lines = iter([" ".join(line.split()) for line in output.splitlines()])
    return next((wanted for wanted in shown if not any(_pattern(wanted).fullmatch(line) for line in lines)), "")


def _pattern(wanted: str) -> re.Pattern[str]:
    return re.compile(".*".join(re.escape(part) for part in " ".join(wanted.split()).split("…")))
