"""The editor's command table, from which its key bindings, footer, help and find box entries are generated.

None of these keys changes the cluster if it is pressed on the board.
"""

from __future__ import annotations

from hashell.model.advice import advised
from hashell.tui.keys import Command, done_by, ways_of

COMMANDS: tuple[Command, ...] = (
    Command("a", "add", "Add", "add a service, a device, a node, an option …", "Draw", footer=1),
    Command("R", "rule", "Rule", "say where something runs, with what, and after what", "Draw", footer=1),
    Command("g", "group", "Group", "put services together: on one node, started one after the other", "Draw", footer=2),
    Command("enter", "edit", "Edit", "edit what is under the cursor", "Draw", "Enter", footer=1),
    Command("d", "delete", "Delete", "delete it, and what would hang in the air without it", "Draw", footer=1),
    Command("v", "text", "Text", "the same as text", "Draw", footer=2),
    Command("ctrl+z", "undo", "Undo", "take the last change of the draft back", "Draw", "^Z", footer=1),
    Command("ctrl+y", "redo", "Redo", "make it again", "Draw", "^Y"),
    Command("ctrl+s", "review", "Review", "what would happen, and make it real", "Draft", "^S", footer=1, changes=True),
    Command("X", "discard", "Throw away", "throw the whole draft away", "Draft"),
    Command("p", "next_finding", "Next fault", "go to the next thing that is wrong", "Draft"),
    Command("L", "app.log", "Log", "what was done, as commands of the shell", "Draft"),
    Command("W", "save", "Save", "write the whole configuration to a .crm file", "Draft"),
    Command("O", "load", "Load", "put what is in a .crm file into the draft", "Draft"),
    Command("G", "graph", "Graph", "the graph of the rules: what hangs on what", "Look", footer=3),
    Command("F", "fencing", "Fencing", "what fences each node, and whether it answers", "Look", footer=3),
    Command("space", "fold", "Fold", "fold or unfold", "Look", "Space"),
    Command(
        "slash", "app.find", "Find", "go to an object by its name, or do anything by its name", "Look", "/", footer=3
    ),
    Command("question_mark", "help", "Help", "this page", "Look", "?", footer=1),
    Command("escape", "leave", "Board", "back to the board; the draft stays", "Look", "Esc", footer=1),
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
_WAYS = {
    **ways_of(_ACTIONS, COMMANDS),
    "configure commit force": "^S y",
    "configure property {}": "{} in the options of the cluster",
    "node show": "the tree",
}


def here(text: str, *, reviewed: bool = False) -> str:
    """Replace the commands suggested in `text` with editor keys or, with `reviewed`, those of the review screen."""
    ways = {**_WAYS, "configure commit force": "y"} if reviewed else _WAYS
    return advised(text, lambda command: done_by(command, ways) or f"`{command}`")
