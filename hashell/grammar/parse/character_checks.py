"""The rules for backslashes, curly quotes, and invisible and control characters in the words of a command."""

from __future__ import annotations

import re
from collections.abc import Iterable

from hashell.grammar.tokenizer import Word
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.text.suspicious_characters import (
    CURLY_QUOTES,
    SuspiciousCharacter,
    diagnose_character,
    find_suspects,
)
from hashell.model.text.xml_format import replace_invalid_xml

_QUOTED = re.compile(r"""\\.|'[^']*'|"(?:[^"\\]|\\.)*+\"""", re.DOTALL)
#: Escapes that the tokenizer needs, or that are harmless habits from the login shell: `\#uname`, `\$id`, a lone `\(`.
_INTENDED_ESCAPE = re.compile(r"""\\[\s'"\\]|\A\\(?:[#$]|\W\Z)""")


def check_characters(words: Iterable[Word], *, strict: bool = True) -> list[Diagnostic]:
    """Return a warning for each word with a curly quote, or an invisible or control character.

    A character that XML cannot store always raises HashellError. With `strict`, the other suspicious characters also
    raise it if they are unquoted. Inside ordinary quotes they only cause a warning, so that any value in the CIB can be
    exported as text and loaded again.
    """
    warnings: list[Diagnostic] = []
    for word in words:
        if word.width != len(word.text) and (removed := check_backslashes(word)):
            warnings.append(removed)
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


def check_backslashes(word: Word) -> Diagnostic | None:
    """Return a warning if a word has an unquoted backslash that escapes nothing and so is dropped.

    The warning does not quote the word, which may be a secret.
    """
    typed = word.typed
    for found in _QUOTED.finditer(typed):
        if found[0].startswith("\\") and not _INTENDED_ESCAPE.match(typed, found.start()):
            return SuspiciousCharacter(
                place=word.place_at(found.start()),
                character="an unquoted backslash, which is removed",
                hint="to keep it, put the value or pattern in single quotes",
            )
    return None
