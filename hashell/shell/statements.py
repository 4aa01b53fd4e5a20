"""Converts a statement typed at the configure level to the form that the parser expects."""

from __future__ import annotations

from collections.abc import Callable

from hashell.grammar.tokenizer import Word
from hashell.model.diagnostics import HashellError
from hashell.shell.command_table import Level
from hashell.shell.diagnostics import UnknownCommand, usage_error

_ALIASES = {"resource": "primitive", "rsc-defaults": "rsc_defaults", "op-defaults": "op_defaults"}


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
