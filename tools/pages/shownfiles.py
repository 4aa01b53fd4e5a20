"""Embedding of repository files in documentation. A comment names the file that fills the code block below it:

<!-- examples/web-systemd.crm -->
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path

REPO = Path(__file__).resolve().parents[2]
_BLOCK = re.compile(r"(<!-- ([\w./-]+) -->\n```\w+\n).*?(^```$)", re.DOTALL | re.MULTILINE)


def pages() -> Mapping[str, Callable[[], str]]:
    """Map each page that embeds a file to a function that regenerates the page."""
    found = sorted(REPO.glob("docs/**/*.md"))
    texts = {str(path.relative_to(REPO)): path.read_text(encoding="utf-8") for path in found}
    return {name: partial(page, text) for name, text in texts.items() if _BLOCK.search(text)}


def page(text: str) -> str:
    """Return `text` with the current contents of its embedded files."""
    return _BLOCK.sub(lambda found: found[1] + (REPO / found[2]).read_text(encoding="utf-8") + found[3], text)
