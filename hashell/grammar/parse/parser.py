"""Parser for configure statements. It reports each error with its location and continues with the next statement.

The first word selects the grammar, which is built on first use. See docs/protocols/crm-language.md 2.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any

from lxml import etree

from hashell.grammar.diagnostics import (
    DuplicateObject,
    StatementFault,
    SyntaxFault,
    UnknownStatement,
    XmlFault,
    diagnose_error_limit,
)
from hashell.grammar.parse.character_checks import check_characters
from hashell.grammar.parse.fast_path import parse_simple_statement
from hashell.grammar.syntax_tree import (
    CHILD_REF,
    CONTAINERS,
    KEYWORDS,
    PROPERTY_LIKE,
    SECTIONS,
    Elem,
    Statement,
    keyword_of_xml,
    xml_safe,
)
from hashell.grammar.tokenizer import LogicalLine, Word, check_complete, check_length, iter_lines, split_words
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.text.input_limits import MAX_ERRORS
from hashell.model.text.spelling import closest_match

_MINIMUM = {"primitive": 2, "rsc_template": 2, "group": 2, "clone": 2, "ms": 2, "location": 2, "colocation": 2,
            "rsc_ticket": 2, "order": 2, "tag": 2, "alert": 2, "acl_target": 2, "acl_group": 2, "user": 2,
            "node": 1, "bundle": 2, "role": 2, "property": 1, "rsc_defaults": 1, "op_defaults": 1}  # fmt: skip
_OBJECT_ID = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]*\Z")
_CHILDREN_OF = {
    "group": ("primitive",),
    "clone": ("primitive", "group"),
    "master": ("primitive", "group"),
    "bundle": ("primitive",),
}


@dataclass
class ParseResult:
    """The result of parsing a text: the valid statements and all diagnostics."""

    statements: list[Statement] = field(default_factory=list)
    diagnostics: list[Diagnostic] = field(default_factory=list)

    @property
    def ok(self) -> bool:
        return not any(d.severity == "error" for d in self.diagnostics)

    def check(self) -> list[Statement]:
        """Return the parsed statements. Raises HashellError with all diagnostics if parsing found an error."""
        if not self.ok:
            raise HashellError(*self.diagnostics)
        return self.statements


class CrmParser:
    """Parses configure statements. Grammars are built when their statement is first met."""

    def __init__(self) -> None:
        self._grammars: dict[str, Any] = {}

    def parse_text(self, text: str, file: str = "") -> ParseResult:
        """Parse all statements in `text` without applying them, as for load, edit and filter."""
        outcome = ParseResult()
        seen: dict[tuple[bool, str], Statement] = {}
        for line in iter_lines(text, file):
            if len(outcome.diagnostics) >= MAX_ERRORS:
                outcome.diagnostics.append(diagnose_error_limit(line.place(0)))
                break
            try:
                statement = self.parse_line(line)
            except HashellError as error:
                outcome.diagnostics += error.diagnostics
                continue
            key = (statement.is_node, statement.id)
            if statement.id and statement.keyword not in PROPERTY_LIKE:
                if key in seen:
                    outcome.diagnostics.append(
                        DuplicateObject(
                            place=statement.place, source=statement.source, kind=statement.keyword, name=statement.id
                        )
                    )
                seen[key] = statement
            outcome.statements.append(statement)
        return outcome

    def parse_line(self, line: LogicalLine) -> Statement:
        """Parse one logical line. Raises HashellError."""
        check_complete(line)
        if line.text[:3].lower() == "xml" and (len(line.text) == 3 or line.text[3].isspace()):
            check_length(line)
            whole = Word(line.text, line, 0, len(line.text))
            warnings = check_characters([whole], strict=False)
            try:
                statement = self._xml(" ".join(line.text.split())[4:], line)
            except HashellError as error:
                raise HashellError(*error.diagnostics, *warnings) from None
            statement.warnings = warnings
            return statement
        return self.parse_words(split_words(line), line.comments)

    def parse_words(self, words: list[Word], comments: list[str] | None = None) -> Statement:
        """Parse one statement that is already split into words. Raises HashellError."""
        warnings = check_characters(words)
        statement = self._parse_statement(words, comments)
        statement.warnings = warnings
        return statement

    def _parse_statement(self, words: list[Word], comments: list[str] | None) -> Statement:
        head = words[0]
        keyword = KEYWORDS.get(head.text.lower(), "")
        if head.text.lower() == "monitor":
            return _monitor(words, comments)
        if head.text.lower() == "xml":
            return self._xml(" ".join(w.text for w in words[1:]), None, words)
        if not keyword:
            near = closest_match(head.text.lower(), KEYWORDS)
            raise HashellError(
                UnknownStatement(place=head.place, source=head.source, width=head.width, word=head.text, near=near)
            )
        if len(words) - 1 < _MINIMUM.get(keyword, 0):
            raise HashellError(
                SyntaxFault(
                    place=head.place,
                    source=head.source,
                    width=head.width,
                    statement=keyword,
                    expected=f"at least {_MINIMUM[keyword]} arguments",
                    hint=f"`help configure {keyword}` shows the syntax",
                )
            )
        element = self._run(keyword, words).to_xml()
        statement = Statement(keyword, "", element, list(comments or []), head.place, words, head.source)
        statement.id = element.get("uname") or element.get("id") or "" if keyword == "node" else element.get("id", "")
        self._check_id(statement)
        return statement

    def _run(self, keyword: str, words: list[Word]) -> Elem:
        rest = words[1:]
        plain = parse_simple_statement(keyword, [w.text for w in rest])
        if plain is not None:
            return plain
        import pyparsing as pp

        from hashell.grammar.parse.token_parsers import SEP

        texts = [w.text.replace(SEP, "") or '""' for w in rest]
        joined = SEP.join(texts)
        try:
            element: Elem = self._grammar(keyword).parse_string(joined)[0]
        except pp.ParseBaseException as error:
            raise HashellError(_convert_syntax_error(keyword, words[0], rest, texts, error)) from None
        return element

    def _grammar(self, keyword: str) -> Any:
        if keyword not in self._grammars:
            self._grammars[keyword] = _builders()[keyword]().parse_with_tabs()
        return self._grammars[keyword]

    def _check_id(self, statement: Statement) -> None:
        name = statement.element.get("id")
        if statement.is_node or not name or _OBJECT_ID.match(name):
            return
        where = next((w for w in statement.words if w.text.rstrip(":") == name), None)
        raise HashellError(
            StatementFault(
                place=where.place if where else statement.place,
                source=statement.source,
                statement=statement.keyword,
                message=f"'{name}' is not a valid object id",
                hint="ids start with a letter or _, followed by letters, digits, _ . -",
            )
        )

    def _xml(self, raw: str, line: LogicalLine | None, words: list[Word] | None = None) -> Statement:
        place = line.place(0) if line else (words[0].place if words else None)
        source = line.source(0) if line else (words[0].source if words else "")
        try:
            element = etree.fromstring(raw, etree.XMLParser(remove_blank_text=True, resolve_entities=False))
        except (etree.XMLSyntaxError, ValueError) as error:
            raise HashellError(XmlFault(place=place, source=source, message=str(error).partition(" (<")[0])) from None
        element, keyword = _xml_object(element)
        if not keyword:
            raise HashellError(
                XmlFault(place=place, source=source, message=f"element {element.tag} is not a configuration object")
            )
        name = element.get("uname" if keyword == "node" else "id", element.get("id", ""))
        comments = line.comments if line else []
        return Statement(keyword, name, element, list(comments), place, words or [], source)


def _monitor(words: list[Word], comments: list[str] | None) -> Statement:
    """Parse `monitor RESOURCE[:ROLE] INTERVAL[:TIMEOUT]`, which adds an operation to a resource."""
    head = words[0]
    if len(words) != 3:
        where = words[3] if len(words) > 3 else head
        raise HashellError(
            SyntaxFault(
                place=where.place,
                source=where.source,
                width=where.width,
                statement="monitor",
                found=where.text,
                expected="RESOURCE[:ROLE] INTERVAL[:TIMEOUT]",
                hint="for example: monitor web 10s:20s",
            )
        )
    interval, _, timeout = words[2].text.partition(":")
    element = etree.Element(
        "monitor", target=xml_safe(words[1].text), interval=xml_safe(interval), timeout=xml_safe(timeout)
    )
    return Statement("monitor", "", element, list(comments or []), head.place, words, head.source)


def _xml_object(element: etree._Element) -> tuple[etree._Element, str]:
    """Return the configuration object in a raw `xml` statement, and the crm keyword for its type.

    An enclosing `rsc_defaults` or `op_defaults` element is stripped.
    """
    if element.tag in ("op_defaults", "rsc_defaults") and len(element) == 1:
        return element[0], element.tag
    keyword = next((word for word, (tag, _) in SECTIONS.items() if element.tag == tag), "")
    if not keyword:
        return element, ""
    keyword = keyword_of_xml(element, keyword)
    if element.tag in CONTAINERS:
        for child in list(element):
            if child.tag in _CHILDREN_OF[element.tag]:
                ref = etree.Element(CHILD_REF, id=child.get("id", ""))
                element.replace(child, ref)
    return element, keyword


def _convert_syntax_error(keyword: str, head: Word, rest: list[Word], texts: list[str], error: Any) -> SyntaxFault:
    """Convert a pyparsing error into a diagnostic that names the offending word and what was expected."""
    offset, index = error.loc, 0
    for index, text in enumerate(texts):  # noqa: B007
        if offset < len(text) + 1:
            break
        offset -= len(text) + 1
    else:
        index = len(texts)
    expected = str(error.msg)
    expected = expected.removeprefix("Expected ").strip()
    if offset and index < len(texts) and offset >= len(texts[index]):
        index += 1
    at_end = index >= len(rest)
    word = rest[index] if not at_end else (rest[-1] if rest else head)
    place = word.place
    if at_end:
        place = type(place)(file=place.file, line=place.line, column=place.column + word.width + 1)
    hint = "" if at_end else _suggest_word(word.text, expected)
    return SyntaxFault(
        place=place,
        source=word.source,
        width=1 if at_end else word.width,
        statement=keyword,
        expected=expected,
        found="" if at_end else word.text,
        hint=hint or f"`help configure {keyword}` shows the syntax",
    )


def _suggest_word(found: str, expected: str) -> str:
    """Return a "did you mean" hint if the word resembles an expected one, else ''."""
    if expected.startswith(("<score>:", "<ticket>:")) and re.fullmatch(r"[\w+-]+", found) and "rule" not in expected:
        return f"did you mean '{found}:'?"
    name, equals, value = found.partition("=")
    known = _keywords_in(expected)
    if "date part" in expected or "duration part" in expected:
        from hashell.grammar.parse.rules import DATE_PARTS

        known = [*DATE_PARTS, "start", "end"]
    if equals and expected.startswith(f"{name} "):  # the name is right, and its valid values follow
        near = closest_match(value.lower(), known, 0.7)
        return f"did you mean '{name}={near}'?" if near else ""
    near = closest_match(name.lower(), known, 0.7)
    return f"did you mean '{near}{equals}'?" if near and near != found.lower() else ""


def _keywords_in(expected: str) -> list[str]:
    return re.findall(r"[a-z_]{2,}", re.sub(r"<[^>]*>|'[^']*'", "", expected).lower())


def _builders() -> dict[str, Callable[[], Any]]:
    from hashell.grammar.parse import acl, cluster, constraints, resources

    return {
        "node": cluster.node,
        "primitive": resources.primitive,
        "rsc_template": resources.rsc_template,
        "group": lambda: resources.container("group"),
        "clone": lambda: resources.container("clone"),
        "ms": lambda: resources.container("master"),
        "bundle": resources.bundle,
        "location": constraints.location,
        "colocation": constraints.colocation,
        "order": constraints.order,
        "rsc_ticket": constraints.rsc_ticket,
        "property": lambda: cluster.property_set("cluster_property_set"),
        "rsc_defaults": lambda: cluster.property_set("meta_attributes"),
        "op_defaults": lambda: cluster.property_set("meta_attributes"),
        "fencing_topology": cluster.fencing_topology,
        "tag": cluster.tag,
        "acl_target": lambda: cluster.acl_members("acl_target"),
        "acl_group": lambda: cluster.acl_members("acl_group"),
        "role": acl.role,
        "user": acl.user,
        "alert": cluster.alert,
    }
