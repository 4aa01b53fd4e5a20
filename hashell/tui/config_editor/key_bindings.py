"""The configuration editor's commands, from which key bindings, footer, help and search entries are built.

A user may press an editor shortcut on the main status screen by mistake. The shortcuts are chosen so that this never
changes the cluster.
"""

from __future__ import annotations

from hashell.model.hints import Advice
from hashell.tui.key_bindings import Command, build_key_hints, find_key_hint

COMMANDS: tuple[Command, ...] = (
    Command("a", "add", "Add", "add a resource, fence device, node or option", "Edit", footer=1),
    Command("R", "rule", "Rule", "add a location, colocation or order constraint", "Edit", footer=1),
    Command("g", "group", "Group", "group resources to run together and start in order", "Edit", footer=2),
    Command("enter", "edit", "Edit", "edit the selected configuration object", "Edit", "Enter", footer=1),
    Command("d", "delete", "Delete", "delete the selected object and what depends on it", "Edit", footer=1),
    Command("v", "text", "Text", "edit the selected object as text in crm syntax", "Edit", footer=2),
    Command("ctrl+z", "undo", "Undo", "undo the last uncommitted change", "Edit", "^Z", footer=1),
    Command("ctrl+y", "redo", "Redo", "redo the undone change", "Edit", "^Y"),
    Command(
        "ctrl+s", "review", "Review", "review and commit the pending changes", "Draft", "^S", footer=1, changes=True
    ),
    Command("X", "discard", "Discard", "discard all uncommitted changes", "Draft"),
    Command("p", "next_finding", "Next error", "go to the next error or warning", "Draft"),
    Command("L", "app.log", "Log", "list this session's changes as shell commands", "Draft"),
    Command("W", "save", "Save", "write the whole configuration to a .crm file", "Draft"),
    Command("O", "load", "Load", "load a .crm file as uncommitted changes", "Draft"),
    Command("G", "graph", "Graph", "show the constraint graph", "View", footer=3),
    Command("F", "fencing", "Fencing", "show each node's fence devices and their state", "View", footer=3),
    Command("space", "fold", "Fold", "collapse or expand the selected entry", "View", "Space"),
    Command("slash", "app.find", "Find", "search objects and actions by name", "View", "/", footer=3),
    Command("question_mark", "help", "Help", "show the editor's keyboard shortcuts", "View", "?", footer=1),
    Command("escape", "leave", "Board", "leave the editor, keeping uncommitted changes", "View", "Esc", footer=1),
)

# Maps unbound letters to the command bound to the same letter in the other case.
MISTYPED = {
    other: command
    for command in COMMANDS
    if len(command.key) == 1 and (other := command.key.swapcase()) not in {each.key for each in COMMANDS}
}

# Shell command prefixes and their equivalent actions; {} stands for the target.
_ACTIONS = {
    "configure edit {}": "edit",
    "configure monitor {}": "edit",
    "configure delete {}": "delete",
    "configure group": "group",
    "configure order": "rule",
    "configure colocation": "rule",
    "help Fencing": "fencing",
    "ra info": "edit",
    "ra list": "add",
}
_KEY_HINTS = {
    **build_key_hints(_ACTIONS, COMMANDS),
    "configure commit force": "^S y",
    "configure property {}": "{} in the cluster options",
    "node show": "the tree",
}


def with_editor_keys(text: str, *, reviewed: bool = False) -> str:
    """Replace the shell commands suggested in a message with the configuration editor's keyboard shortcuts.

    Pass `reviewed=True` if the message is shown on the pre-commit review screen. Only that screen has a shortcut for
    `configure commit force`.
    """
    ways = {**_KEY_HINTS, "configure commit force": "y"} if reviewed else _KEY_HINTS
    return Advice(text).render(lambda command: find_key_hint(command, ways) or f"`{command}`")
