"""The items that the monitor's search dialog offers, and their ranking. Does no I/O.

Each item has a value that specifies what happens when it is selected. On the main screen, `show NAME` selects an object
and `key ACTION` runs an action. In the configuration editor, `open NAME` and `draw ACTION` do the same. `cluster
NUMBER` switches to another cluster, `run COMMAND` runs a hashell command, and `fill TEXT` inserts a completion.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from lxml import etree

from hashell.grammar.constraint_text.dependencies import sentences_in
from hashell.grammar.editable_cib import Cib
from hashell.status.dashboard.board import Board, ResourceView
from hashell.tui.config_editor.key_bindings import COMMANDS as OF_THE_CONFIGURATION
from hashell.tui.draft.tree import RULES, Entry, outline
from hashell.tui.key_bindings import COMMANDS, Command
from hashell.tui.screens.pick_list import Item

# Maximum number of results.
_MAX_RESULTS = 200
# Actions that make no sense inside the find box.
_NOT_HERE = ("find", "quit", "leave")


def board_items(board: Board, cib: etree._Element | None) -> list[Item]:
    """Return search items for the nodes and resources with their state, then for all other configuration objects."""
    nodes = [(f"show {node.name}", node.name, f"node, {node.state}, runs {node.running}") for node in board.nodes]
    resources = {view.id.partition(":")[0]: _describe_resource(view) for view in board.resources}
    services = [(f"show {name}", name, about) for name, about in resources.items()]
    return [*nodes, *services, *_configuration_items(cib, {name for _, name, _ in (*nodes, *services)})]


def _describe_resource(view: ResourceView) -> str:
    place = " on ".join(filter(None, (view.state, " ".join(view.nodes))))
    return f"{view.agent or view.kind}, {place}"


def _configuration_items(cib: etree._Element | None, known: set[str]) -> Iterator[Item]:
    configuration = cib.find("configuration") if cib is not None else None
    if cib is None or configuration is None:
        return
    whole = Cib(cib)
    sentences = sentences_in(configuration)
    for entry in outline(whole, whole, {}):
        if entry.id not in known:
            place = "show" if entry.section == RULES else "open"
            yield f"{place} {entry.id}", sentences.get(entry.id, entry.title), entry.id


def draft_items(entries: Iterable[Entry], titles: Iterable[str]) -> list[Item]:
    """Return search items for the objects in the editor. `titles` are their display names."""
    return [
        (f"open {entry.id}", title, entry.about if title == entry.title else entry.id)
        for entry, title in zip(entries, titles, strict=True)
    ]


def action_items(drawing: bool, can_change: bool) -> list[Item]:
    """Return the search dialog's entries for keyboard actions, those of the current screen first.

    Actions that make changes are included only with `can_change`.
    """
    tabs_last = sorted(COMMANDS, key=lambda c: c.action.startswith("tab("))
    board = [
        (f"key {c.action}", f"{c.title} ({c.label})", c.help)
        for c in tabs_last
        if _is_searchable(c) and (can_change or not c.changes)
    ]
    # A search from the main screen omits the editor's actions that this screen has too.
    omitted = set() if drawing else {c.action for c in COMMANDS}
    configuration = [
        (f"draw {c.action}", f"{c.title} ({c.label})", c.help)
        for c in OF_THE_CONFIGURATION
        if _is_searchable(c) and (can_change or c.group == "View") and c.action not in omitted
    ]
    return [*configuration, *board] if drawing else [*board, *configuration]


def _is_searchable(command: Command) -> bool:
    return command.action.partition("(")[0] not in _NOT_HERE


def match_items(items: Sequence[Item], text: str) -> list[Item]:
    """Return the items that contain all words of `text`, best match first. An empty text matches everything."""
    words = text.lower().split()
    if not words:
        return list(items[:_MAX_RESULTS])
    ranked = [(_rank(item, words), number) for number, item in enumerate(items)]
    return [items[number] for rank, number in sorted(ranked) if rank < _NONE][:_MAX_RESULTS]


_NONE = 1_000


def _rank(item: Item, words: Sequence[str]) -> int:
    """Rank a match, lowest first: exact name, name prefix, word prefix, substring, then description."""
    name, about = item[1].lower(), item[2].lower()
    worst = 0
    for word in words:
        if name == word:
            rank = 0
        elif name.startswith(word):
            rank = 1
        elif f" {word}" in name or f"-{word}" in name or f"({word})" in name:
            rank = 2
        elif word in name:
            rank = 3
        else:
            rank = 4 if word in about else _NONE
        worst = max(worst, rank)
    return worst
