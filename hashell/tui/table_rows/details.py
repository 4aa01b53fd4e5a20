"""Selection of the detailed explanation that belongs to a table row."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence

from hashell.client.undo.change import Change
from hashell.history.history_files import Records
from hashell.history.replay import Replay
from hashell.model.values.ids import base_name
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.snapshot import Snapshot
from hashell.tui.widgets.grid import Row
from hashell.why.detail_report import (
    DetailReport,
    LogReader,
    build_element_details,
    build_event_details,
    build_fencing_details,
    build_node_details,
    build_resource_details,
    no_logs,
)


def is_all_nodes_row(row: Row, node: str) -> bool:
    """Return whether the cursor is on the status table's row of node states, but not in any node's column."""
    return row.kind == "node" and not (node or row.subject)


def failed_since_change(change: Change, name: str, board: Board) -> bool:
    """Return whether a configuration change involved the named resource, and the resource has failed since."""
    failed = any(base_name(f.resource) == base_name(name) and f.when >= int(change.when) for f in board.failures)
    return failed and base_name(name) in re.split(r"[ ,]+", change.words())


def explain_row(
    shot: Snapshot,
    row: Row,
    node: str,
    tab: str,
    replay: Replay | None,
    problems: Sequence[str] = (),
    called: Callable[[str], str] = str,
) -> DetailReport:
    """Build the details page for the node, resource, constraint or event in a row of the terminal UI.

    This may read logs and be slow. `node` is the node of the selected column. `problems` holds the messages to list on
    the "All nodes" page. `called` converts a suggested command to the text to display.
    """
    logs = replay.log_lines if replay is not None else no_logs
    records = replay.records if replay is not None else None
    if is_all_nodes_row(row, node):
        story = DetailReport("All nodes")
        story.add("Problems", problems or ["none"])
        story.add("Nodes", [f"{one.name} is {one.state}" for one in shot.board.nodes])
        story.add("Log", logs(("quorum", "DC", "member"), row.when))
        return story
    if found := explain_non_resource(shot, row, node, tab, records, logs):
        return found
    if is_resource_row(shot, row):
        story = build_resource_details(shot, row.subject, node if tab == "board" else "", logs, called)
    else:
        words = (row.subject,) if row.subject else ("quorum", "DC", "member")
        story = build_event_details(row.subject or row.kind, _texts(row), logs, words, row.when)
    if tab == "events":
        story.sections.insert(0, ("What happened", _texts(row)))
    return story


def explain_non_resource(
    shot: Snapshot, row: Row, node: str, tab: str, records: Records | None, logs: LogReader = no_logs
) -> DetailReport | None:
    """Build the details of the fencing event, node or constraint behind a row, or return None for other rows."""
    for event in shot.board.fencing if tab == "fencing" else ():
        if event.target == row.subject and event.when == int(row.when):
            return build_fencing_details(event, records, logs)
    if row.kind == "node" and (node or row.subject):
        return build_node_details(shot, node or row.subject, logs, records)
    return build_element_details(shot, row.subject) if row.kind == "constraint" else None


def is_resource_row(shot: Snapshot, row: Row) -> bool:
    known = any(base_name(r.id) == base_name(row.subject) for r in shot.board.resources)
    return row.kind in ("resource", "failure") and known


def _texts(row: Row) -> list[str]:
    return [text for text, _ in row.cells if text]
