"""The table of exit codes in docs/reference/compatibility.md."""

from __future__ import annotations

import re

from tools.pages.exitcodes import EXIT_CODES

_HEAD = "| Code | Meaning |\n| --- | --- |\n"


def page(text: str) -> str:
    """Return `text` with its exit code table regenerated."""
    rows = "".join(f"| {int(code)} | {meaning} |\n" for code, meaning in EXIT_CODES.items())
    return re.sub(re.escape(_HEAD) + r"(?:\|[^\n]*\n)*", lambda _: _HEAD + rows, text)
