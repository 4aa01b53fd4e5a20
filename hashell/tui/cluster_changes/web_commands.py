"""The hashell commands that a browser session may run without --allow-shell.

A command is listed only if no argument can make it run a program or open a file of the user's choice. That excludes
every command that stores free text in the CIB. Such text can reach resource agents and alert agents as a parameter or
attribute, and those agents run on all nodes.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

_BY_LEVEL = {
    "": "help status verify why",
    "cluster": "health status",
    "configure": "delete get_property show verify",
    "corosync": "status tune",
    "history": "events failover info latest log node peinputs resource transitions",
    "maintenance": "off on",
    "node": "clearstate fence maintenance online ready server show standby",
    "resource": "ban cleanup clear constraints delete demote locate maintenance manage move operations promote refresh "
    "restart scores start status stop unmanage why",
    "site": "ticket",
}
COMMANDS = frozenset(f"{level} {name}".lstrip() for level, names in _BY_LEVEL.items() for name in names.split())
#: Names, numbers and a few options. Paths, quotes and blanks are excluded, so every parser sees the same words.
_WORD = re.compile(r"[\w*?][\w.:@*+-]*|-y|-F|--(all|force|help|keep|yes)|--(lifetime|output-as)(=[\w:-]+)?")


def allows(name: str, words: Sequence[str]) -> bool:
    """Return whether a hashell command is on the allowlist for users who run the terminal UI in a browser.

    The allowlist applies unless --allow-shell was given. `name` is the command's full name, and `words` is the whole
    command line, split into words.
    """
    return name in COMMANDS and all(map(_WORD.fullmatch, words))


def allows_prefix(text: str) -> bool:
    """Return whether `text` is the start of an allowed command line, and so may be completed."""
    words = text.split()
    return any(all(a == b for a, b in zip(name.split(), words)) and allows(name, words) for name in COMMANDS)


def refusal(subject: str) -> str:
    """Return the error message for a command or action that is not allowed in a browser session."""
    return f"{subject} is not allowed in the browser: use a terminal, or start the server with --allow-shell"
