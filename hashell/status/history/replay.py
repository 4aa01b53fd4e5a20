"""Saved inputs of the policy engine to step through, as the monitor does with [ and ], and the logs beside them."""

from __future__ import annotations

import os
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.source import FileSource, Source, embedded_dir, embedded_nodes
from hashell.model.values import integer
from hashell.status.board.snapshot import Snapshot, snapshot_of
from hashell.status.history.logtext import nearest
from hashell.status.history.records import PeInput, Records, read_input, records_in_place, stored_records

#: Log lines that are quoted at most, and how far from a moment they are looked for, in seconds.
LOG_LINES = 30
AROUND = 120.0


class Replay:
    """The inputs and logs of one source. Files that come later are seen by the next `refresh`."""

    def __init__(self, records: Records) -> None:
        self.records = records
        self.inputs: list[PeInput] = []
        self.refresh()

    def refresh(self) -> None:
        self.inputs = self.records.inputs()

    def load(self, index: int) -> Snapshot:
        """The board of one input, as of when it was made. Raises HashellError when it cannot be read."""
        chosen = self.inputs[index]
        cib = read_input(chosen.path)
        when = float(integer(cib.get("execution-date")) or chosen.when)
        return snapshot_of(cib, when=when, title=f"{chosen.name} of {chosen.node}" if chosen.node else chosen.name)

    def log_lines(self, words: tuple[str, ...], when: float) -> list[str]:
        """Lines that have one of the words, the newest, or those nearest to a moment (epoch seconds)."""
        lines = self.records.shown(self.records.lines(agents=True))
        found = [line for line in lines if any(word in line.text for word in words)]
        if when:
            found = nearest([line for line in found if abs(line.when - when) <= AROUND], when, LOG_LINES)
        return [str(line) for line in found[-LOG_LINES:]]


def replay_of(source: Source) -> Replay:
    """What belongs to a source: the nodes' own folders, none for a CIB file."""
    if isinstance(source, FileSource):
        return Replay(Records(str(source), []))
    settings = source.settings
    nodes = [settings]
    if settings.embedded:
        base = settings.state_dir.parent.parent
        nodes = embedded_nodes(base) or embedded_nodes(embedded_dir(os.environ)) or [settings]
    return Replay(records_in_place(nodes))


def replay_in(folder: Path) -> Replay:
    """A folder of inputs, or a report. Raises HashellError when there is nothing in it."""
    replay = Replay(stored_records(folder))
    if not replay.inputs:
        raise failed(f"{folder} holds no saved policy inputs (pe-input-N, pe-warn-N, pe-error-N)", reason="no-history")
    return replay
