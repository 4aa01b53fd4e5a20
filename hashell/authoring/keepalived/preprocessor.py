"""The line-level syntax of keepalived.conf: comments, `@host` conditions, `$NAME` parameters and `include`."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence

from hashell.client.diagnostics import CommandFailed, Warned
from hashell.model.diagnostics import HashellError, Place
from hashell.model.text.suspicious_characters import diagnose_character, find_suspects

#: Takes a glob pattern and the including file; returns the name and text of each match.
#: Takes a pattern and the including file. Returns each matching file's name, and a function that reads it.
IncludeReader = Callable[[str, str], Sequence[tuple[str, Callable[[], str]]]]
Lines = Iterator[tuple[str, Place]]

MAX_DEPTH = 32
MAX_SIZE = 4 * 1024 * 1024
_CODE = re.compile(r'(?:"[^"]*"|[^!#])*+')
_CONDITION = re.compile(r"@(\^?)(\S*)\s*(.*)")
_DEFINITION = re.compile(r"\$([A-Za-z_]\w*)=\s*(.*)")
_REFERENCE = re.compile(r"\$\{(\w+)\}|\$(\w+)(?!\S)")
_INCLUDE = re.compile(r"include[rmwba]?\s+(.+)")


def input_error(place: Place, message: str, hint: str) -> HashellError:
    return HashellError(CommandFailed(message=message, hint=hint, place=place, reason="invalid-file"))


class Preprocessor:
    """Expands the includes, `$NAME` parameters and `@host` conditions of keepalived.conf for one node.

    `node` is that node's name, or "" if unknown. `nodes` lists all nodes being imported.
    """

    def __init__(self, node: str = "", nodes: Sequence[str] = (), include: IncludeReader | None = None) -> None:
        self.remarks: list[Warned] = []
        self._host = node.partition(".")[0]
        self._hosts = {name.partition(".")[0] for name in (node, *nodes)}
        self._include = include
        self._values = {"_INSTANCE": self._host} if node else {}
        self._size = 0

    def expand(self, text: str, file: str, depth: int = 0) -> Lines:
        """Preprocess a keepalived.conf file and yield each resulting line with its source position.

        Raises HashellError.
        """
        lines = _strip_comments(text, file)
        for line, place in lines:
            if line:
                yield from self._expand_line(line, place, lines, depth)

    def _expand_line(self, line: str, place: Place, following: Lines, depth: int) -> Lines:
        if depth > MAX_DEPTH:
            raise input_error(
                place,
                f"include files or $NAME substitutions nest over {MAX_DEPTH} levels deep",
                "check for a file that includes itself, or a $NAME that refers to itself",
            )
        self._count(line, place)
        if found := _CONDITION.fullmatch(line):
            if not self._host or found[2] not in self._hosts:
                self._warn(place, f"@{found[2]} matches no node name", f"pass that host's file as {found[2]}=FILE")
            if (found[2] == self._host) != bool(found[1]):
                yield from self._expand_line(found[3], place, following, depth + 1)
        elif found := _DEFINITION.fullmatch(line):
            parts = [found[2]]
            while parts[-1].endswith("\\"):
                parts.append(next(following, ("", place))[0])
            self._values[found[1]] = "\n".join(part.removesuffix("\\").strip() for part in parts)
        elif not line.startswith("~") and (expanded := self._substitute(line, place)) != line:
            for part in expanded.split("\n"):
                yield from self._expand_line(part.strip(), place, following, depth + 1)
        elif found := _INCLUDE.fullmatch(line):
            yield from self._expand_include(found[1].strip('"'), place, depth + 1)
        else:
            yield line, place

    def _substitute(self, line: str, place: Place) -> str:
        return _REFERENCE.sub(lambda found: self._count(self._values.get(found[1] or found[2], found[0]), place), line)

    def _expand_include(self, pattern: str, place: Place, depth: int) -> Lines:
        files = self._include(pattern, place.file or "") if self._include else ()
        if not files:
            self._warn(place, f"include {pattern} is not translated: no file found", "copy the included files too")
        elif pattern.startswith("/") and len(self._hosts) > 1:
            self._warn(
                place, f"include {pattern} was read on this host", "for another node, include a copy of its files"
            )
        for name, read in files:
            yield from self.expand(read(), name, depth)

    def _count(self, text: str, place: Place) -> str:
        """Add a text's length to the size of the expanded configuration, and return the text unchanged.

        Raises HashellError above the size limit, because expansion can grow exponentially.
        """
        self._size += len(text) + 1
        if self._size > MAX_SIZE:
            raise input_error(place, f"the configuration expands to over {MAX_SIZE >> 20} MiB", "import it in parts")
        return text

    def _warn(self, place: Place, message: str, hint: str) -> None:
        self.remarks.append(Warned(message=message, hint=hint, place=place))


def _strip_comments(text: str, file: str) -> Lines:
    """Yield each line of keepalived.conf without its comment, together with its source position.

    Raises HashellError for a character that would be misread.
    """
    for number, line in enumerate(text.split("\n"), 1):
        place, found = Place(file=file, line=number), _CODE.match(line)
        code = found[0] if found else ""
        for offset, char in find_suspects(code):
            if char not in "\r\f\v":
                raise HashellError(diagnose_character(char, Place(file=file, line=number, column=offset + 1)))
        yield code.strip(), place
