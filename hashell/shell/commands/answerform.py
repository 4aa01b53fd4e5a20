"""In which form a command answers: `--output-as` among its words."""

from __future__ import annotations

from hashell.client.diagnostics import failed

_OPTION = "--output-as="


def form_in(words: list[str], usage: str, form: str = "text") -> tuple[list[str], str]:
    """The other words, and text, json or xml; `form` where they name none. Raises HashellError."""
    rest = []
    for word in words:
        if not word.startswith(_OPTION):
            rest.append(word)
            continue
        form = word.removeprefix(_OPTION)
        if form not in ("text", "json", "xml"):
            raise failed(f"there is no form '{form}'", usage, reason="invalid-value")
    return rest, form
