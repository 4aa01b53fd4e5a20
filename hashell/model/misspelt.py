"""What somebody may have meant by a word that is not known."""

from __future__ import annotations

from collections.abc import Iterable

#: A longer word is no typing error, and would be slow to compare.
_LONGEST = 256


def nearest(word: str, known: Iterable[str], likeness: float = 0.6) -> str:
    """The known word that is most like this one, "" when none is. likeness: 1 is the same word."""
    if len(word) > _LONGEST:
        return ""
    import difflib  # only mistakes need it

    return "".join(difflib.get_close_matches(word, list(known), 1, likeness))
