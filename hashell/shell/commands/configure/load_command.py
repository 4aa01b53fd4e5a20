"""The handler of `configure load`, which reads crm statements or XML from a file, URL or standard input.

Its methods are update, replace and push. See docs/protocols/crm-language.md 5.1.
"""

from __future__ import annotations

from collections.abc import Collection
from copy import deepcopy

from lxml import etree

from hashell.authoring.declarative_config.secret_masking import restore_secrets
from hashell.authoring.declarative_config.state_keeping import describe_kept, keep_state
from hashell.authoring.input_files import read_source, read_source_bytes
from hashell.client.diagnostics import Note, UnreadableFile, failed
from hashell.grammar.checks.exact_values import rewrite_values
from hashell.grammar.edit import objects
from hashell.grammar.edit.legacy_syntax import convert_legacy
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.syntax_tree import CHILD_REF, PROPERTY_LIKE, Statement, detach, keyword_of
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.text.input_limits import MAX_XML_BYTES
from hashell.model.text.xml_format import parse_document
from hashell.operations.deletions import refuse_deleting_running, refuse_empty_input
from hashell.shell.diagnostics import usage_error
from hashell.shell.script_files import refuse_script
from hashell.shell.session import Session

METHODS = ("update", "replace", "push")


def load(session: Session, words: list[str]) -> None:
    """Load statements or XML into the working copy: `load [xml] METHOD FILE|URL|-`."""
    as_xml = words[:1] == ["xml"]
    rest = words[1:] if as_xml else words
    usage = "load [xml] update|replace|push FILE|URL|-"
    if len(rest) == 1 and rest[0] not in METHODS:
        rest = ["update", *rest]
    if len(rest) != 2:
        raise usage_error("configure", usage, given=len(words))
    method, path = rest
    if method not in METHODS:
        raise usage_error("configure", usage, f"unknown method {method}")
    file = "stdin" if path == "-" else path
    if as_xml:
        _confirm_and_apply(session, xml_statements(read_source_bytes(path, MAX_XML_BYTES), path), method, in_order=True)
        return
    load_text(session, read_source(path), file, method)


def load_text(session: Session, text: str, file: str, method: str) -> None:
    """Load the statements that were read from a file into the working copy. Raises HashellError."""
    outcome = session.workspace.parser.parse_text(text, file)
    if not outcome.ok:
        refuse_script(session.root, text, file)
    try:
        statements = outcome.check()
        session.tell(*outcome.diagnostics)
        _confirm_and_apply(session, statements, method)
        _report_loaded(session, "standard input" if file == "stdin" else file)
        for statement in statements:
            session.record_definition(statement)
    except HashellError as error:
        if error.diagnostics[0].place is None:  # the error is not in the loaded text
            raise
        raise _add_remaining_errors(session, error, text, file, method) from None


def _report_loaded(session: Session, file: str) -> None:
    """Print how many objects are new or changed, so that a user at a terminal sees the effect of loading a file."""
    from hashell.grammar.selectors import changed_statements

    space = session.workspace
    if session.terminal:
        count = len(changed_statements(space.config, space.original))
        then = "; `commit` applies the changes" if session.interactive else "; this command commits the changes"
        verb = "is" if count == 1 else "are"
        session.note(
            f"loaded {file}: {count or 'no'} object{'s' * (count != 1)} {verb} new or changed{then * bool(count)}"
        )


def _add_remaining_errors(session: Session, error: HashellError, text: str, file: str, method: str) -> HashellError:
    """Check a configuration file that failed to load, and return one error that lists all its problems."""
    from hashell.grammar.checks.config_file import check_text

    space = session.workspace
    into = Cib(deepcopy(space.config.root))
    if method == "replace":
        objects.erase(into)
    found = check_text(text, file, space.agents, parser=space.parser, into=into.root)
    found = [one for one in found if one.severity is not Severity.NOTE]
    lines = [one.place.line for one in found if one.place is not None]
    found = [one for one in error.diagnostics if one.place is None or one.place.line not in lines] + found
    return HashellError(
        *found, Note(message=f"{summarize_counts(found)}; nothing was changed"), exit_code=error.exit_code
    )


def summarize_counts(found: Collection[Diagnostic]) -> str:
    """Return a count of diagnostics by severity, such as `2 errors, 1 warning`."""
    numbers = ((sum(one.severity is kind for one in found), kind) for kind in (Severity.ERROR, Severity.WARNING))
    return ", ".join(f"{number} {kind}{'s' * (number != 1)}" for number, kind in numbers)


def _confirm_and_apply(session: Session, statements: list[Statement], method: str, *, in_order: bool = False) -> None:
    """Apply loaded statements, asking first if `replace` would discard pending changes."""
    if (
        method == "replace"
        and session.interactive
        and session.pending
        and not session.ask("This operation will erase all changes. Do you want to proceed?")
    ):
        return
    apply_loaded(session, statements, method, in_order=in_order)


def apply_loaded(session: Session, statements: list[Statement], method: str, *, in_order: bool = False) -> None:
    """Apply loaded configuration statements to the working copy with the method update, replace or push.

    A failure leaves the working copy unchanged. `in_order` means that the statements are in the order of the CIB's
    elements, and have not been sorted for display.
    """
    if method != "update":
        refuse_empty_input(statements)
    space = session.workspace
    with space.change() as before:
        if method == "replace":
            objects.erase(space.config)
        statements = convert_legacy(space.config, statements)  # push must keep the defaults that this adds
        apply_statements(space.config, statements, Mode.UPDATE, previous=before)
        if not space.keeps_values:
            rewrite_values(before, space.config)  # first, so that `target_role` counts as a stated target-role
        restore_secrets(space.config, before)  # validation rejects the masks that remain
        if method == "push":
            cib = Cib(space.config.root)
            _delete_unnamed(cib, statements, space.present())
            space.config.notes += [note for note in cib.notes if note.severity == "warning"]
        kept = keep_state(before, space.config, replaces=method != "update")
        space.config.notes += describe_kept(space.config, kept)
        if method != "update":
            refuse_deleting_running(session, session.workspace, before, fencing=False)
            if not in_order:
                space.keep_order(before)
    space.loaded.update(statement.id for statement in statements)


def _delete_unnamed(cib: Cib, statements: list[Statement], present: etree._Element) -> None:
    """Delete the CIB objects that the loaded statements do not mention.

    A node is kept if it has a status entry, because losing its attributes, such as standby and promotion scores, would
    move resources. If there is no `node` statement at all, every node is kept.
    """
    named = {(s.is_node, s.id) for s in statements if s.id}
    named |= {(True, state.get("uname", "")) for state in present.iterfind("status/node_state")}
    kinds = {s.keyword for s in statements if not s.id}
    if not any(s.is_node for s in statements):
        kinds.add("node")
    omitted = []
    for name, is_node in [(object_id(e), e.tag == "node") for e in cib.objects() if keyword_of(e) not in kinds]:
        if (is_node, name) in named:
            continue
        element = cib.find_node(name) if is_node else cib.find(name)
        if element is not None and is_node:
            detach(element)
        elif element is not None:
            omitted.append(name)
    objects.delete(cib, omitted)


def xml_statements(text: str | bytes, path: str) -> list[Statement]:
    """Convert the objects in a CIB document to statements. Raises HashellError."""
    try:
        root = parse_document(text.encode() if isinstance(text, str) else text)
    except OSError as error:
        raise HashellError(UnreadableFile(path=path, reason=str(error))) from None
    except (etree.XMLSyntaxError, ValueError) as error:
        raise failed(f"{path}: not well-formed XML: {error}", reason="invalid-file") from None
    configuration = root.find("configuration")
    if configuration is None:
        raise failed(
            f"{path}: the CIB has no configuration element",
            "the root is <cib>, with <configuration> inside",
            reason="invalid-file",
        )
    out: list[Statement] = []
    for section in list(configuration):
        if not isinstance(section.tag, str):
            continue
        elements = [section] if section.tag == "fencing-topology" else list(section)
        for element in elements:
            _collect(element, out)
    return out


def _collect(element: etree._Element, out: list[Statement]) -> None:
    keyword = keyword_of(element) if isinstance(element.tag, str) else ""
    if not keyword:
        return
    if element.tag in ("group", "clone", "master", "bundle"):
        for child in [c for c in element if c.tag in ("primitive", "group")]:
            _collect(child, out)
            ref = etree.Element(CHILD_REF, id=child.get("id", ""))
            parent = child.getparent()
            if parent is not None:
                parent.replace(child, ref)
    name = "" if keyword in PROPERTY_LIKE and not element.get("id") else object_id(element)
    out.append(Statement(keyword, name, element))
