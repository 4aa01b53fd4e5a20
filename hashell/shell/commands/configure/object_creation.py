"""The handler of configuration statements, such as `primitive`, typed at the configure level."""

from __future__ import annotations

from collections.abc import Callable

from hashell.grammar.diagnostics import UnusableMember
from hashell.grammar.edit.legacy_syntax import convert_legacy
from hashell.grammar.edit.operations import add_monitor
from hashell.grammar.edit.statements import Mode
from hashell.grammar.tokenizer import Word
from hashell.model.diagnostics import HashellError
from hashell.shell.command_table import Level
from hashell.shell.diagnostics import UnknownCommand, usage_error
from hashell.shell.session import Session

_ALIASES = {"resource": "primitive", "rsc-defaults": "rsc_defaults", "op-defaults": "op_defaults"}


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
        session.workspace.apply([statement], Mode.CREATE)
    except HashellError as error:
        if any(isinstance(d, UnusableMember) for d in error.diagnostics) and not session.interactive:
            session.workspace.incomplete = statement.id
        raise
    session.record_definition(statement)


def normalize_statement(root: Level, words: list[Word], is_node: Callable[[str], bool]) -> list[Word]:
    """Return a typed statement as the parser expects it, or [] for a bare `property`. Raises HashellError."""
    head, rest = words[0], words[1:]
    if rest and rest[0].text.startswith("id="):
        rest = [rest[0].named(rest[0].text[3:]), *rest[1:]]
    _refuse_other_levels(root, head.text.lower(), [word.text for word in rest], is_node)
    name = _ALIASES.get(head.text.lower(), head.text)
    if name in ("rsc_defaults", "op_defaults") and not rest:
        raise usage_error("configure", f"{name} [ID:] NAME=VALUE…", "no value given")
    return [] if name == "property" and not rest else [head.named(name), *rest]


def _refuse_other_levels(root: Level, head: str, rest: list[str], is_node: Callable[[str], bool]) -> None:
    """Raise HashellError if a line typed at the configure level is really a command of another level.

    For example, `node standby …` would otherwise be read as the definition of a node named "standby".
    """
    other = root.level(head)
    if other is None or not rest or other.command(rest[0]) is None:
        return
    if head != "node" or not is_node(rest[0]):
        raise HashellError(
            UnknownCommand(level="configure", word=f"{head} {rest[0]}", elsewhere=(f"{head} {rest[0]}",))
        )


def _monitor(session: Session, head: Word, words: list[Word]) -> None:
    if len(words) != 2:
        raise usage_error("configure", "monitor RESOURCE[:ROLE] INTERVAL[:TIMEOUT]", given=len(words))
    space = session.workspace
    with space.change():
        wanted = convert_legacy(space.config, [space.parser.parse_words([head, *words])])[0].element
        add_monitor(space.config, wanted.get("target", ""), wanted.get("interval", ""), wanted.get("timeout", ""))
