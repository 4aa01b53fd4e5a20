"""Syntax highlighting and live error marking for crm statements (pure).

It reads only cached cluster data. It uses the real parser, so the marked errors are those that would be rejected.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Protocol

from hashell.authoring.partial_input import split_partial_line
from hashell.grammar.agent_metadata import Parameter, agent_attributes, is_fencer_parameter
from hashell.grammar.checks.builtin_attributes import find_rule_errors
from hashell.grammar.checks.settings import find_invalid_attributes, find_invalid_defaults, find_invalid_parameters
from hashell.grammar.syntax_tree import CHILD_REF, KEYWORDS, PROPERTY_LIKE
from hashell.grammar.tokenizer import LogicalLine, Word, logical_lines
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.query.agent import Agent, is_fence_agent
from hashell.model.workloads import profile_of

_KEYWORDS = (
    "params", "meta", "utilization", "operations", "op", "op_params", "op_meta", "rule", "attributes", "docker",
    "podman", "network", "storage", "port-mapping", "storage-mapping", "select", "to", "read", "write", "deny", "date",
    "and", "or", "in", "spec", "defined", "not_defined", "eq", "ne", "lt", "gt", "lte", "gte",
)  # fmt: skip
_SCORE = re.compile(r"[+-]?(?:inf|infinity|\d+):\Z|(?:mandatory|optional|serialize):\Z", re.IGNORECASE)
_NO_STATEMENT = "unknown statement keyword"
_REFERENCES = ("rsc", "with-rsc", "first", "then")


class ClusterLookup(Protocol):
    """The cached cluster data that highlighting needs. No method may block."""

    def has(self, kind: str, name: str) -> bool | None:
        """Return whether the cluster has an object with this name, or None if that is not known.

        `kind` is the type of object, such as `nodes` or `resources`.
        """

    def parse(self, words: list[Word]) -> Any:
        """Parse words into a statement. Raises HashellError."""

    def parameters(self, agent: str) -> Mapping[str, Parameter] | None:
        """Return an agent's parameters, or None if they are unknown."""

    def misspelt(self, agent: str) -> str:
        """Return the closest match for an unknown agent name, or "" if the agent exists or nothing is similar."""


class TextLookup:
    """The cluster's data as seen from one line of a text, whose other lines may define or delete objects."""

    def __init__(self, known: ClusterLookup) -> None:
        self._known = known
        self.parse, self.parameters, self.misspelt = known.parse, known.parameters, known.misspelt
        self._defined: set[str] = set()
        self.is_outdated = False  #: an earlier line may have created or deleted any object

    def define(self, words: list[Word]) -> None:
        """Record the names that a statement defines: its id, a node's name, and the name of a guest node."""
        names = [word.text for word in words[1 : 3 if words[0].text.lower() == "node" else 2]]
        names += [word.text for word in words if word.text.startswith("remote-node=")]
        self._defined.update(name.rpartition("=")[2].rstrip(":") for name in names)

    def has(self, kind: str, name: str) -> bool | None:
        found = None if self.is_outdated else self._known.has(kind, name)
        return None if found is False and name in self._defined else found


@dataclass(frozen=True)
class Span:
    """A highlighted range of text. `kind` selects its style, and `message` describes its error, if any."""

    start: int
    end: int
    kind: str
    message: str = ""


class LineHighlighter:
    """Collects the text ranges to highlight in one command or statement, which may span several lines.

    `starts` holds the offset at which each line begins in the whole input text. `finished` is false while the user is
    still typing the last word.
    """

    def __init__(self, line: LogicalLine, starts: list[int], known: ClusterLookup, finished: bool) -> None:
        self._line, self._starts, self._known, self._finished = line, starts, known, finished
        self.found: list[Span] = []

    def _absolute(self, offset: int) -> int:
        row, column = self._line.position(max(0, min(offset, len(self._line.text) - 1)))
        return self._starts[row - 1] + column - 1

    def add(self, word: Word, kind: str, message: str = "") -> None:
        start = self._absolute(word.offset)
        end = self._absolute(word.offset + max(1, word.width) - 1) + 1
        self.found.append(Span(start, max(end, start), kind, message))

    def kind(self, word: Word) -> str:
        if _SCORE.match(word.text):
            return "score"
        if self._known.has("nodes", word.text):
            return "node"
        return "reference" if self._known.has("ids", word.text.split(":")[0]) else ""

    def statement(self, words: list[Word]) -> None:
        """Highlight the words of a statement, except its leading keyword, which the caller handles."""
        for position, word in enumerate(words[1:]):
            if position == 0 and "=" not in word.text:
                self.add(word, "id")
            elif word.text.lower() in _KEYWORDS:
                self.add(word, "keyword")
            elif "=" in word.text and not word.text.startswith("="):
                self._pair(word)
            else:
                self.add(word, self.kind(word))
        for word, message in self._faults(words):
            if word is not words[-1] or self._finished:
                self.add(word, "wrong", message)

    def _pair(self, word: Word) -> None:
        start = self._absolute(word.offset)
        end = self._absolute(word.offset + word.width - 1) + 1
        cut = start + word.text.index("=")
        self.found += [Span(start, cut, "name"), Span(cut + 1, end, "value")]

    def _faults(self, words: list[Word]) -> Iterator[tuple[Word, str]]:
        """Yield (word, error message) for each invalid word in a crm statement that the user is typing.

        A statement that is merely incomplete yields no error.
        """
        keyword = KEYWORDS.get(words[0].text.lower(), words[0].text)
        if keyword in ("primitive", "rsc_template"):
            if len(words) > 2 and (meant := self._known.misspelt(words[2].text)):
                yield words[2], f"there is no agent {words[2].text}; did you mean '{meant}'?"
            yield from self._unknown_parameters(words)
        try:
            statement = self._known.parse(words)
        except HashellError as error:
            for diagnostic in error.diagnostics[:1]:
                place = diagnostic.place
                word = next((w for w in words[1:] if w.place == place), None)
                if word is not None:
                    remedy = diagnostic.remedy()
                    yield word, diagnostic.text() + (f" ({remedy})" if remedy else "")
            return
        if (
            keyword not in (*PROPERTY_LIKE, "node", "monitor", "xml")
            and len(words) > 1
            and (self._known.has("ids", words[1].text))
        ):
            yield words[1], f"{words[1].text} already exists"
        yield from self._missing(words, statement)
        yield from self._unusable_values(words, keyword, statement.element)

    def _unusable_values(self, words: list[Word], keyword: str, element: Any) -> Iterator[tuple[Word, str]]:
        """Yield (word, error message) for each invalid attribute, parameter or rule value in a crm statement."""
        faults = [*find_invalid_attributes(element), *find_invalid_defaults(element, keyword)]
        if keyword in ("primitive", "rsc_template") and len(words) > 2:
            faults += find_invalid_parameters(element, self._known.parameters(words[2].text) or {})
        for fault in faults:
            word = next(
                (
                    w
                    for w in words[1:]
                    if w.text == f"{fault.name}={fault.value}"
                    or (keyword == "monitor" and fault.value in w.text.split(":"))
                ),
                None,
            )
            if word is not None:
                yield word, f"{fault.text()} ({fault.hint})"
        for strange in find_rule_errors(element):
            word = next((w for w in words[2:] if w.text == strange.word), None)
            if word is not None:
                yield word, f"{strange.text} ({strange.hint})"

    def _missing(self, words: list[Word], statement: Any) -> Iterator[tuple[Word, str]]:
        """Yield (word, error message) for each reference to a nonexistent object or node in a crm statement."""
        element = statement.element
        names = [e.get("id", "") for e in element.iter(CHILD_REF, "resource_ref", "obj_ref")]
        names += [element.get(name, "") for name in _REFERENCES if element.tag.startswith("rsc_")]
        for name in filter(None, names):
            if self._known.has("ids", name) is False:
                word = next((w for w in words[2:] if w.text.strip("()[]{}").split(":")[0] == name), None)
                if word is not None:
                    yield word, f"{name} does not exist"
        node = element.get("node", "") if element.tag == "rsc_location" else ""
        if node and self._known.has("nodes", node) is False:
            yield next((w for w in words if w.text == node), words[-1]), f"there is no node {node}"

    def _unknown_parameters(self, words: list[Word]) -> Iterator[tuple[Word, str]]:
        """Yield the words that set a parameter unknown to the agent, with their errors."""
        named = len(words) > 3 or (len(words) == 3 and self._finished)
        parameters = self._known.parameters(words[2].text) if named else None
        if parameters is None:
            return
        section, agent = "params", agent_attributes(words[2].text)
        prefixes = profile_of(Agent(agent["class"], "", agent["type"])).open_prefixes
        for word in words[3:]:
            lowered = word.text.lower()
            if lowered in ("params", "meta", "utilization", "op", "operations"):
                section = lowered
            name, equals, _ = word.text.partition("=")
            if (
                section == "params"
                and equals
                and name != "description"
                and name[:1] not in "$@"
                and not name.startswith(prefixes)
                and not (is_fence_agent(words[2].text) and is_fencer_parameter(name))
                and (name.replace("-", "_") not in parameters and name not in parameters)
            ):
                near = difflib.get_close_matches(name, parameters, 1)
                hint = f"; did you mean '{near[0]}'?" if near else ""
                yield word, f"{words[2].text} has no parameter {name}{hint}"


def highlight_lines(
    text: str, known: ClusterLookup, look: Callable[[LineHighlighter, list[Word], bool], None]
) -> list[Span]:
    """Return the syntax highlighting spans of a multi-line text, sorted by position.

    The `look` callback highlights each logical line. It receives a LineHighlighter, the line's words, and whether the
    user has finished typing the last word.
    """
    starts = [0]
    for raw in text.split("\n"):
        starts.append(starts[-1] + len(raw) + 1)
    found: list[Span] = []
    for line in logical_lines(text):
        words, finished = split_partial_line(line, text)
        marks = LineHighlighter(line, starts, known, finished)
        look(marks, words, finished)
        found += marks.found
    found += [
        Span(starts[n], starts[n] + len(raw), "comment")
        for n, raw in enumerate(text.split("\n"))
        if raw.lstrip().startswith("#")
    ]
    return sorted(found, key=lambda span: span.start)


def statement_spans(text: str, known: ClusterLookup) -> list[Span]:
    """Return the highlighting spans for a text of crm statements, which may refer to each other in any order."""
    lookup = TextLookup(known)
    for line in logical_lines(text):
        words, _ = split_partial_line(line, text)
        if words and words[0].text.lower() in KEYWORDS:
            lookup.define(words)

    def look(marks: LineHighlighter, words: list[Word], finished: bool) -> None:
        if words:
            right = words[0].text.lower() in (*KEYWORDS, "monitor", "xml")
            marks.add(words[0], "command" if right or (len(words) == 1 and not finished) else "wrong", _NO_STATEMENT)
            if right and words[0].text.lower() != "xml":
                marks.statement(words)

    return highlight_lines(text, lookup, look)


def first_error_span(found: list[Span]) -> Span | None:
    return next((span for span in found if span.kind == "wrong"), None)


def paint(text: str, found: list[Span], style: Callable[[str], str]) -> list[tuple[str, str]]:
    """Split a text into (style, text) runs. Error spans take precedence over others."""
    kinds = [""] * len(text)
    for span in sorted(found, key=lambda s: s.kind == "wrong"):
        for index in range(span.start, min(span.end, len(text))):
            kinds[index] = span.kind
    out: list[tuple[str, str]] = []
    for kind, char in zip(kinds, text):
        if out and out[-1][0] == style(kind):
            out[-1] = (out[-1][0], out[-1][1] + char)
        else:
            out.append((style(kind), char))
    return out
