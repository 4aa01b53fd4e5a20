"""The parser that turns keepalived.conf into a tree of lines and blocks, with source positions."""

from __future__ import annotations

import re

from hashell.authoring.keepalived.preprocessor import Preprocessor, input_error
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import HashellError, Place
from hashell.model.text.input_limits import MAX_ERRORS, MAX_NESTING

_TOKEN = re.compile(r'"((?:[^"\\]|\\.)*)"|([{}])|([^\s{}"]+)')


@dataclass
class Item:
    """A line or block of keepalived.conf. For `vrrp_instance web { … }`, `words` is [web] and `inside` the body."""

    name: str
    words: list[str]
    place: Place
    inside: list[Item] = field(default_factory=list)
    unused: list[str] | None = None  #: the words left untranslated; None if the whole item is
    hint: str = ""  #: the explanation to report with the untranslated part

    def consume(self, count: int = 0) -> None:
        """Mark this line's keyword and its first `count` arguments as translated to crm syntax."""
        self.unused = self.words[count:]

    def reject(self, hint: str) -> None:
        """Mark this keepalived.conf line or block as not convertible to cluster configuration.

        `hint` is shown to the user in the resulting warning.
        """
        self.unused, self.hint = None, hint

    def find(self, name: str) -> Item | None:
        return next((item for item in self.inside if item.name == name), None)

    def value(self, name: str, default: str = "") -> str:
        """Return the first argument of a setting in this keepalived.conf block, or the default if there is none."""
        found = self.find(name)
        return found.words[0] if found is not None and found.words else default


class _Tree:
    """Parser state: the items read so far, and the stack of open blocks."""

    def __init__(self) -> None:
        self.top: list[Item] = []
        self.open: list[Item] = []
        self._stray = 0  #: top-level lines since the last block; keepalived has only a few such keywords

    @property
    def _current_block(self) -> list[Item]:
        return self.open[-1].inside if self.open else self.top

    def add(self, words: list[str], place: Place) -> None:
        """Append a parsed line or block header of keepalived.conf to the innermost open block."""
        if words:
            self._current_block.append(Item(words[0], words[1:], place))
            self._stray += not self.open
        if self._stray > MAX_ERRORS:
            raise input_error(
                place,
                f"the import stopped after {MAX_ERRORS} lines outside a block",
                "check that the file is a keepalived.conf",
            )

    def begin(self, place: Place) -> None:
        """Handle an opening brace: start the body of the preceding keyword, which may be on the previous line."""
        if not self._current_block:
            raise _brace_error(place, "an opening brace has no block name before it")
        if len(self.open) == MAX_NESTING:
            raise _brace_error(place, f"blocks are nested more than {MAX_NESTING} levels deep")
        self._stray = 0
        self.open.append(self._current_block[-1])

    def end(self, place: Place) -> None:
        if not self.open:
            raise _brace_error(place, "a closing brace has no matching opening brace")
        self.open.pop()


def read(text: str, file: str, preprocessor: Preprocessor | None = None) -> list[Item]:
    """Parse keepalived.conf into its top-level settings and blocks. Raises HashellError for invalid syntax."""
    tree = _Tree()
    for line, place in (preprocessor or Preprocessor()).expand(text, file):
        words: list[str] = []
        for quoted, brace, word in _TOKEN.findall(line):
            if not brace:
                words.append(quoted or word)
                continue
            tree.add(words, place)
            words = []
            (tree.begin if brace == "{" else tree.end)(place)
        tree.add(words, place)
    if tree.open:
        raise _brace_error(tree.open[-1].place, f"the {tree.open[-1].name} block has no closing brace")
    return tree.top


def _brace_error(place: Place, message: str) -> HashellError:
    return input_error(place, message, "balance the braces")
