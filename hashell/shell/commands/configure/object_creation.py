"""The handler of configuration statements, such as `primitive`, typed at the configure level."""

from __future__ import annotations

from hashell.grammar.diagnostics import UnusableMember
from hashell.grammar.edit.legacy_syntax import convert_legacy
from hashell.grammar.edit.operations import add_monitor
from hashell.grammar.edit.statements import Mode
from hashell.grammar.tokenizer import Word
from hashell.model.diagnostics import HashellError
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session
from hashell.shell.statements import normalize_statement


def define(session: Session, words: list[Word]) -> None:
    """Parse one statement and apply it to the working copy."""
    words = normalize_statement(session.root, words, lambda name: session.workspace.config.find_node(name) is not None)
    if not words:
        from hashell.shell.commands.ra import print_property_names

        print_property_names(session)
        return
    if words[0].text == "monitor":
        _monitor(session, words[0], words[1:])
        return
    statement = session.workspace.parser.parse_words(words)
    try:
        # A script's statements may be those of an export, unless they begin with `configure`.
        is_explicit = session.interactive or "configure" not in session.standing
        session.workspace.apply([statement], Mode.CREATE, is_explicit=is_explicit)
    except HashellError as error:
        if any(isinstance(d, UnusableMember) for d in error.diagnostics) and not session.interactive:
            session.workspace.incomplete = statement.id
        raise
    session.record_definition(statement)


def _monitor(session: Session, head: Word, words: list[Word]) -> None:
    if len(words) != 2:
        raise usage_error("configure", "monitor RESOURCE[:ROLE] INTERVAL[:TIMEOUT]", given=len(words))
    space = session.workspace
    with space.change():
        wanted = convert_legacy(space.config, [space.parser.parse_words([head, *words])])[0].element
        add_monitor(space.config, wanted.get("target", ""), wanted.get("interval", ""), wanted.get("timeout", ""))
