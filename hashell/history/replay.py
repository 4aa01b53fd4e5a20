"""Replay of saved scheduler inputs and their logs, for stepping through past states in the monitor."""

from __future__ import annotations

import os
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import local_hostname, read_local_node_name
from hashell.client.sources import FileSource, Source, embedded_nodes
from hashell.history.history_files import PeInput, Records, read_input, records_in_place, stored_records
from hashell.history.log_parser import nearest_lines
from hashell.lightclass import replace
from hashell.model.values.scalars import integer
from hashell.settings import embedded_dir
from hashell.status.dashboard.snapshot import Snapshot, snapshot_of

# Maximum number of log lines shown, and the search window around a point in time, in seconds.
LOG_LINES = 30
AROUND = 120.0


class Replay:
    """A cluster's saved scheduler inputs and logs, from which its past states can be displayed.

    Call `refresh` to pick up new files.
    """

    def __init__(self, records: Records) -> None:
        self.records = records
        self.inputs: list[PeInput] = []
        self.refresh()

    def refresh(self) -> None:
        self.inputs = self.records.inputs()

    def load(self, index: int) -> Snapshot:
        """Return the cluster status recorded in a saved scheduler input, evaluated at its execution date.

        Raises HashellError if the file is unreadable.
        """
        chosen = self.inputs[index]
        cib = read_input(chosen.path)
        when = float(integer(cib.get("execution-date")) or chosen.when)
        return snapshot_of(cib, when=when, title=f"{chosen.name} of {chosen.node}" if chosen.node else chosen.name)

    def log_lines(self, words: tuple[str, ...], when: float) -> list[str]:
        """Return a limited number of log lines that contain any of `words`, from around the time `when`.

        `when` is in epoch seconds. Pass 0 to get the newest matching lines.
        """
        lines = self.records.filter_verbose(self.records.lines(agents=True))
        found = [line for line in lines if any(word in line.text for word in words)]
        if when:
            found = nearest_lines([line for line in found if abs(line.when - when) <= AROUND], when, LOG_LINES)
        return [str(line) for line in found[-LOG_LINES:]]


def replay_of(source: Source) -> Replay:
    """Return a cluster's scheduler inputs and logs stored on this host, for replay. A CIB file has none."""
    if isinstance(source, FileSource):
        return Replay(Records(str(source), []))
    settings = source.settings
    nodes = [settings]
    if settings.embedded:
        base = settings.state_dir.parent.parent
        nodes = embedded_nodes(base) or embedded_nodes(embedded_dir(os.environ)) or [settings]
    elif (name := read_local_node_name(settings)) != local_hostname():  # the logs contain the host name
        return Replay(replace(records_in_place([replace(settings, name=name)]), node_names=frozenset({name})))
    return Replay(records_in_place(nodes))


def replay_in(folder: Path) -> Replay:
    """Return a replay of a directory or report. Raises HashellError if it has no scheduler inputs."""
    replay = Replay(stored_records(folder))
    if not replay.inputs:
        raise failed(
            f"{folder} contains no saved scheduler inputs (pe-input-N, pe-warn-N, pe-error-N)", reason="no-history"
        )
    return replay
