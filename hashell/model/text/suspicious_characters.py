"""Detection of invisible and look-alike characters, which usually come from pasted text."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, Place, Severity

#: Word processors and blog engines substitute these for ' and ".
CURLY_QUOTES = "\u2018\u2019\u201a\u201b\u201c\u201d\u201e\u201f\u2032\u2033\u00ab\u00bb\uff02\uff07"
#: Unicode classifies these as letters, marks or symbols, but they have no glyph.
_FILLERS = "\u034f\u115f\u1160\u2800\u3164\uffa0"
_NOT_PLAIN = re.compile(r"[^\t\n -~]")


class InvalidCharacter(Diagnostic):
    """A curly quote, an invisible or control character, or a byte that is not UTF-8."""

    code: ClassVar[str] = "H207"
    character: str = ""
    hint: str = ""
    says = "unexpected {character}"
    helps = "{hint}"


class SuspiciousCharacter(InvalidCharacter):
    """A curly quote or an invisible character that may be intended, and is kept."""

    code: ClassVar[str] = "H208"
    severity: ClassVar[Severity] = Severity.WARNING
    says = "the text contains {character}"


def is_undecodable(char: str) -> bool:
    """Return whether the character stands for a byte that is not valid UTF-8."""
    return "\udc80" <= char <= "\udcff"


def find_suspects(text: str) -> Iterator[tuple[int, str]]:
    """Yield (offset, character) for each curly quote, invisible or control character and undecodable byte."""
    for found in _NOT_PLAIN.finditer(text):
        char = found[0]
        if char in CURLY_QUOTES or char in _FILLERS or not char.isprintable():
            yield found.start(), char


def diagnose_character(char: str, place: Place, *, refuse: bool = True) -> InvalidCharacter:
    """Return a diagnostic that identifies an invalid or suspicious input character and how to fix it.

    It is an error if `refuse` is true, else a warning.
    """
    import unicodedata  # only needed for errors

    if is_undecodable(char):
        name, hint = f"byte 0x{ord(char) & 0xFF:02X} that is not UTF-8", "convert the text to UTF-8 with iconv"
    else:
        name = f"U+{ord(char):04X} {unicodedata.name(char, 'control character')}"
        hint = "type a straight quote instead" if char in CURLY_QUOTES else "retype the text without it"
    if not place.line:
        name += f" in column {place.column}"
    if refuse:
        return InvalidCharacter(place=place, character=name, hint=hint)
    return SuspiciousCharacter(place=place, character=name, hint=f"unless it is intended, {hint}")


def check_lines(text: str, file: str, *, refuse: bool = True) -> Iterator[InvalidCharacter]:
    """Yield a diagnostic for the first curly quote or unprintable character of each non-comment line."""
    for number, line in enumerate(text.split("\n"), 1):
        if not line.lstrip().startswith("#") and (found := next(find_suspects(line), None)):
            yield diagnose_character(found[1], Place(file=file, line=number, column=found[0] + 1), refuse=refuse)
