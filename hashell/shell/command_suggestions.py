"""Adapts the commands suggested in hints to the user's current level, and finds commands at other levels.

A hint gives a command's full path, such as `configure monitor web 10s`. In a shell such as bash, the user must type
`hashell configure monitor web 10s`. At the `configure` prompt, the user must type `monitor web 10s`.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from hashell.shell.command_table import Level, iter_unique_levels

# Matches the start of a command in a hint, and its first two words.
_QUOTED = re.compile(r"(^|`|[:;,] |\bor )([a-z]+)(?: ([a-z][\w-]*))?(?![\w=-])")
_MAX_SUGGESTIONS = 4


def adapt_hint_to_level(hint: str, root: Level, path: Sequence[str], outside: bool) -> str:
    """Rewrite the commands that a hint suggests so that they can be typed at the given shell level.

    With `outside`, rewrite them for the login shell instead.
    """
    above, here = "", root
    for step in path:
        here = here.level(step) or here

    def written(match: re.Match[str]) -> str:
        nonlocal above
        lead, first, second = match.groups()
        level = root.level(first)
        if outside and lead == "`" and (first == "help" or root.command(first) is not None):
            return f"{lead}hashell {match[0][1:]}"
        if level is None or second is None or not (level.command(second) or level.level(second)):
            return match[0]
        if outside:
            return f"{lead}hashell {first} {second}"
        if list(path) == [first]:
            return f"{lead}{second}"
        above = first if here.level(first) is None and not here.is_borrowed(root, [first, second]) else above
        return match[0]

    text = _QUOTED.sub(written, hint)
    return f"{text}; type `up` first to reach `{above}`" if above and "`up`" not in text else text


def adapt_hint_to_batch(hint: str) -> str:
    """Rewrite a hint for non-interactive use, where forcing a commit means repeating the command with -F."""
    return hint.replace("`configure commit force`", "the option -F")


def find_at_other_levels(root: Level, path: str, word: str) -> tuple[str, ...]:
    """Find a command name at other shell levels, and return the full commands to suggest to the user.

    Top-level commands come first, then those of `configure`. If the word is itself the name of a main level, such as
    `resource`, it is the only suggestion.
    """
    if path and root.level(word) is not None:
        return (word,)
    found = []
    for steps, level in iter_unique_levels(root):
        command = level.command(word)
        if command is not None and not command.hidden and " ".join(steps) != path:
            found.append(" ".join([*steps, word]))
    return tuple(
        sorted(found, key=lambda name: (" " in name, not name.startswith("configure "), name))[:_MAX_SUGGESTIONS]
    )
