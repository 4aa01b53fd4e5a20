"""The rules for curly quotes, invisible characters and control characters in the words of a command."""

from __future__ import annotations

import re
from collections.abc import Iterable

from hashell.grammar.lines import Word
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.text.characters import CURLY_QUOTES, diagnose_character, find_suspects
from hashell.model.text.xml_format import replace_invalid_xml

_QUOTED = re.compile(r"""\\.|'[^']*'|"(?:[^"\\]|\\.)*+\"""", re.DOTALL)


def check_characters(words: Iterable[Word], *, strict: bool = True) -> list[Diagnostic]:
    """Return a warning for each word with a suspect character. Raises HashellError for one that XML cannot store.

    strict: also refuse suspect characters outside straight quotes. Inside them they stay legal, so that every stored
    value can be saved and loaded.
    """
    warnings: list[Diagnostic] = []
    for word in words:
        if word.text.isascii() and word.text.isprintable():
            continue
        unquoted = _QUOTED.sub(lambda found: " " * len(found[0]), word.typed)
        warning = None
        for offset, char in find_suspects(word.typed):
            # `show` does not quote letters, and a few letters are invisible.
            if replace_invalid_xml(char) != char or (strict and unquoted[offset] == char and not char.isalnum()):
                raise HashellError(diagnose_character(char, word.place_at(offset)))
            if warning is None and not (char in CURLY_QUOTES and word.text.startswith("description=")):
                warning = diagnose_character(char, word.place_at(offset), refuse=False)
                warnings.append(warning)
    return warnings
