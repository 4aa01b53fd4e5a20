"""Validation of a configuration file (syntax, schema and semantics), with source locations.

When a file is checked without a CIB, references to nodes and resources that it does not define are only warnings.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import ClassVar

from lxml import etree

from hashell.grammar.agent_metadata import AgentDirectory
from hashell.grammar.checks.clones import MissingInterleave
from hashell.grammar.checks.exact_values import ValueRewritten, judge_values, rewrite_values
from hashell.grammar.checks.objects import check
from hashell.grammar.checks.schema_rules import find_schema_errors
from hashell.grammar.checks.timeouts import ShortTimeouts
from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import CheckError, WordedFault, diagnose_error_limit
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.parse.parser import CrmParser
from hashell.grammar.selectors import find_changed_objects
from hashell.grammar.syntax_tree import CHILD_REF, CONSTRAINTS, REFERENCES, Statement
from hashell.grammar.tokenizer import Word
from hashell.model.cib.document import empty_cib
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.schema import BadId, BadValue, DuplicateId
from hashell.model.text.input_limits import MAX_ERRORS
from hashell.model.text.spelling import closest_match

_QUOTED = re.compile(r"[\"']([^\"']+)[\"']")
_ELSEWHERE = re.compile(
    r"(referenced node|target) \S+ (does not exist|not a node)|"
    r"(resource|role|object|template) \S+ does not exist|\S+: no such resource template"
)


class FileFinding(WordedFault):
    """A configuration file has a semantic error."""

    code: ClassVar[str] = "H222"


class FileWarning(FileFinding):
    """A configuration file has a questionable setting that may be intended."""

    code: ClassVar[str] = "H223"
    severity: ClassVar[Severity] = Severity.WARNING


class FileAdvice(FileWarning):
    """A configuration file relies on a default that is unsuitable, which does not fail `check --strict`."""


def check_text(
    text: str,
    file: str,
    agents: AgentDirectory | None = None,
    schema: str = "pacemaker-4.0",
    parser: CrmParser | None = None,
    into: etree._Element | None = None,
    judge: Callable[[Cib, Cib, AgentDirectory | None], Iterable[Diagnostic]] | None = None,
) -> list[Diagnostic]:
    """Return all diagnostics for configuration text, sorted by location. Never raises for invalid text.

    into: the CIB that the text will be loaded into; the text is applied to a copy.
    judge: finds further problems, given the CIB before and after the text.
    """
    parser = parser or CrmParser()
    outcome = parser.parse_text(text, file)
    found: list[Diagnostic] = list(outcome.diagnostics)
    if len(found) > MAX_ERRORS:
        return found
    before = Configuration(empty_cib(schema) if into is None else into, agents, parser)
    config = Configuration(before.root, agents, parser)
    statements = _drop_duplicates(outcome.statements)
    found += _unknown_names(statements, before, alone=into is None)
    statements = _apply(config, statements, found)
    found += [note for note in config.notes if note.place is not None]
    places = {(s.is_node, s.id or s.keyword): s for s in statements}
    config.notes.clear()
    rewrite_values(before.root, config)
    for note in (note for note in config.notes if isinstance(note, ValueRewritten)):
        statement = _statement_of(note.owner, places, config)
        found.append(note.copy_with(place=None if statement is None else statement.place))
    errors, warnings = find_schema_errors(config)
    errors += judge_values(before.root, config.root)
    further = judge(before, config, agents) if judge else ()
    for finding in [*errors, *warnings, *check(config, find_changed_objects(config, before)), *further]:
        located = _add_location(finding, places, config)
        if located is not None:
            found.append(located)
    distinct = {(str(each.place), _order(each), each.code, each.text()): each for each in found}
    return _limit_errors(sorted(distinct.values(), key=_order))


def _limit_errors(found: list[Diagnostic]) -> list[Diagnostic]:
    errors = [index for index, each in enumerate(found) if each.severity is Severity.ERROR]
    if len(errors) <= MAX_ERRORS:
        return found
    end = errors[MAX_ERRORS]
    return [*found[:end], diagnose_error_limit(found[end].place)]


def _order(finding: Diagnostic) -> tuple[int, int]:
    place = finding.place
    return (place.line, place.column) if place is not None and place.line else (1 << 30, 0)


def _drop_duplicates(statements: Sequence[Statement]) -> list[Statement]:
    """Return the statements without duplicate definitions, which the parser has already reported."""
    seen: dict[tuple[bool, str], Statement] = {}
    return [s for s in statements if not s.id or seen.setdefault((s.is_node, s.id), s) is s]


def _apply(config: Configuration, statements: list[Statement], found: list[Diagnostic]) -> list[Statement]:
    """Apply the valid crm statements to the configuration, and return the statements that were applied.

    The errors of rejected statements are appended to the `found` list.
    """
    known = {*config.by_name(), *(s.id for s in statements)}
    left = [s for s in statements if s.element.tag not in CONSTRAINTS or known.issuperset(_names(s.element))]
    while left:
        if sum(each.severity is Severity.ERROR for each in found) > MAX_ERRORS:
            return []
        try:
            apply_statements(config, left, Mode.UPDATE)
            return left
        except HashellError as error:
            found += [d for d in error.diagnostics if d not in found and "which doesn't exist" not in d.text()]
            place = error.diagnostics[0].place
            culprit = next((s for s in left if _covers(s, place)), None)
            if culprit is None:
                return []
            left.remove(culprit)
    return left


def _covers(statement: Statement, place: object) -> bool:
    return statement.place == place or any(w.place == place for w in statement.words)


# -- names -------------------------------------------------------------------------------------------------------


def _unknown_names(statements: list[Statement], before: Cib, *, alone: bool) -> list[Diagnostic]:
    """Return diagnostics for references to undefined resources and nodes.

    Undefined members of groups, clones and bundles are also removed from the statements.
    """
    known = {s.id for s in statements if s.id and not s.is_node} | {object_id(e) for e in before.objects()}
    nodes = [s.id for s in statements if s.is_node] + before.node_names()
    found: list[Diagnostic] = []
    for statement in list(statements):
        for name in _names(statement.element):
            if name not in known:
                candidates = known if len(found) < MAX_ERRORS else ()  # a suggestion compares with every id
                found.append(_report_unknown_name(statement, name, candidates, "resource", alone))
                if statement.element.tag in ("group", "clone", "master", "bundle"):
                    _drop_member(statement, name, statements)
        node = statement.element.get("node")
        if nodes and node and statement.element.tag == "rsc_location" and node not in nodes:
            found.append(_report_unknown_name(statement, node, nodes, "node", alone))
    return found


def _names(element: etree._Element) -> list[str]:
    names = [element.get(a, "") for a in REFERENCES] if element.tag in CONSTRAINTS else []
    refs = [r.get("id", "") for tag in ("resource_ref", "obj_ref", "role", CHILD_REF) for r in element.iter(tag)]
    refs += [r.get("reference", "") for r in element.iter("acl_permission")]
    template = element.get("template", "") if element.tag == "primitive" else ""
    return list(dict.fromkeys(n for n in [*names, *refs, template] if n))


def _drop_member(statement: Statement, name: str, statements: list[Statement]) -> None:
    for ref in list(statement.element.iter(CHILD_REF)):
        if ref.get("id") == name and (parent := ref.getparent()) is not None:
            parent.remove(ref)
    if statement.element.find(CHILD_REF) is None and statement in statements and statement.keyword != "bundle":
        statements.remove(statement)


def _report_unknown_name(
    statement: Statement, name: str, known: Collection[str], kind: str, alone: bool
) -> FileFinding:
    near = closest_match(name, known)
    message = f"{statement.id or statement.keyword}: {kind} {name} " + (
        "is not defined in this file" if alone else "does not exist"
    )
    hint = (
        "it must already exist in the cluster when the file is loaded"
        if alone
        else "define it in this file or before loading it"
    )
    word = _word_of(statement, name)
    return _make_finding(
        FileWarning if alone or kind == "node" else FileFinding,
        statement,
        word,
        message,
        f"did you mean '{near}'?" if near else hint,
    )


def _word_of(statement: Statement, text: str) -> Word | None:
    """Find the word of a crm statement that an error refers to, so that the error can show its position.

    `text` may match a whole word, either side of a NAME=VALUE word, or one item of a comma-separated list. Return None
    if no word matches.
    """
    tests: tuple[Callable[[str], bool], ...] = (
        lambda w: w == text,
        lambda w: re.split(r"[=:]", w, maxsplit=1)[0] == text,
        lambda w: w.lstrip("@(").rstrip(")") == text,
        lambda w: w.endswith(f"={text}"),
        lambda w: text in w.split(","),
    )
    for test in tests:
        for word in statement.words[1:]:
            if test(word.text):
                return word
    return None


# -- source locations ---------------------------------------------------------------------------------------------


def _add_location(
    finding: Diagnostic, places: dict[tuple[bool, str], Statement], config: Configuration
) -> Diagnostic | None:
    """Add the position in the configuration file to a validation error or warning.

    Returns None if the diagnostic applies only to a whole cluster, not to a single file.
    """
    if not isinstance(finding, CheckError):
        return _locate_id_error(finding, places.values())
    if not finding.owner:
        return finding if finding.severity is Severity.WARNING else None
    if _ELSEWHERE.match(finding.message):
        return None  # the cluster defines the nodes, and other names were already checked
    statement = _statement_of(finding.owner, places, config)
    if statement is None:
        return finding
    word = next(
        (
            w
            for text in (*_QUOTED.findall(finding.message), *re.findall(r"for (\w+) (?:is|\d)", finding.message))
            if (w := _word_of(statement, text)) is not None
        ),
        None,
    )
    if word is None and "resource agent" in finding.message and len(statement.words) > 2:
        word = statement.words[2]
    kind = FileWarning if finding.severity is Severity.WARNING else FileFinding
    hint = finding.remedy()
    if isinstance(finding, ShortTimeouts):
        hint = f"in this file, set {finding.settings}"  # the usual remedy edits the CIB
        if not finding.is_explicit:
            kind = FileAdvice
    elif isinstance(finding, MissingInterleave):
        kind, hint = FileAdvice, "set interleave=true if each instance needs only the local one, or else false"
    return _make_finding(kind, statement, word, finding.text(), hint)


def _make_finding(
    kind: type[FileFinding], statement: Statement, word: Word | None, message: str, hint: str
) -> FileFinding:
    """Create a configuration file diagnostic, located at the offending word or else at its statement."""
    return kind(
        place=word.place if word else statement.place,
        source=word.source if word else statement.source,
        width=word.width if word else 1,
        message=message,
        hint=hint,
    )


def _statement_of(owner: str, places: dict[tuple[bool, str], Statement], config: Configuration) -> Statement | None:
    for key in ((False, owner), (True, owner)):
        if key in places:
            return places[key]
    element = config.find(owner)
    keyword = {"cluster_property_set": "property", "fencing-topology": "fencing_topology"}.get(
        element.tag if element is not None else "", owner
    )
    if element is not None and element.tag == "meta_attributes" and (parent := element.getparent()) is not None:
        keyword = parent.tag
    return places.get((False, keyword))


def _locate_id_error(finding: Diagnostic, statements: Collection[Statement]) -> Diagnostic:
    """Add a file position to an error about an id or a keyword: the last statement that uses it."""
    if isinstance(finding, BadId | DuplicateId | BadValue):
        text = finding.value if isinstance(finding, BadValue) else finding.ident
        for statement in reversed(list(statements)):
            if (word := _word_of(statement, text)) is not None:
                return _make_finding(FileFinding, statement, word, finding.text(), finding.remedy())
    return finding
