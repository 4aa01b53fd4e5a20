"""Loads a cluster's event history in batches, so that it can be displayed before loading has finished.

Events from each node's logs come first, followed by transitions from saved scheduler inputs.
"""

from __future__ import annotations

import contextlib
import os
import time
from collections.abc import Collection, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from pathlib import Path

from lxml import etree

from hashell.client.host import Host
from hashell.client.sources import FileSource, LiveSource, Source
from hashell.client.undo.change import Change, change_between, revert_changes
from hashell.client.undo.history_file import Record
from hashell.history.history_files import PeInput, Records, read_input, stored_records
from hashell.history.live_records import LiveRecords, hosts_with_records
from hashell.history.names import Names
from hashell.history.replay import replay_of
from hashell.lightclass import dataclass, field
from hashell.model.cib.version import CibVersion
from hashell.model.diagnostics import HashellError
from hashell.prediction.plan import Plan, plan_of
from hashell.settings import NodeSettings
from hashell.status.dashboard.problem import abbreviate_names
from hashell.tui.history.timeline.entries import Kind, TimelineEntry, from_logs

# Seconds spent analysing transitions before a batch is delivered.
_BATCH_SECONDS = 0.5
# Maximum number of resources named per action.
_NAMES = 3
# Offset in seconds that sorts a change before the transition it caused.
_BEFORE = 0.001


@dataclass(frozen=True)
class TimelineBatch:
    """A batch of history timeline entries, delivered while loading is in progress.

    `part` is "logs" for entries from log files, or "decisions" for entries from saved scheduler inputs. If `anew` is
    true, this batch replaces all earlier batches with the same `part`.

    `until` is the time of the last log line read, in epoch seconds. `gaps` has an error message for each node whose
    history could not be fetched. `whole` is true for the final batch.
    """

    part: str
    moments: Sequence[TimelineEntry] = ()
    anew: bool = False
    until: float = 0.0
    gaps: Sequence[str] = ()
    whole: bool = False


@dataclass
class TimelineLoader:
    """Loads the timeline of a cluster's history from logs and saved scheduler inputs.

    `start` is the beginning of the period, in epoch seconds. `own` lists the configuration changes that were made on
    this host, which are added to the timeline.
    """

    pieces: Sequence[Records]
    start: float
    own: Sequence[Change] = ()
    source: str = "live"
    gaps: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.records = Records(self.source, [], start=self.start)

    def read(self) -> Iterator[TimelineBatch]:
        """Load the cluster's history, yielding batches of timeline entries as they become available."""
        with ThreadPoolExecutor(max(len(self.pieces), 1)) as pool:
            waiting = {pool.submit(_fetch, piece) for piece in self.pieces}
            while waiting:
                done, waiting = wait(waiting, return_when=FIRST_COMPLETED)
                for piece, gaps in [each.result() for each in done]:
                    self.records.places += piece.places
                    self.gaps += gaps
                yield self._logs()
        inputs = self.records.inputs()
        yield TimelineBatch("decisions", [placeholder_entry(one) for one in inputs], anew=True)
        yield from self._decisions(inputs)
        yield TimelineBatch("decisions", whole=True)

    def _logs(self) -> TimelineBatch:
        lines = self.records.lines()
        until = lines[-1].when if lines else 0.0
        return TimelineBatch("logs", from_logs(lines, self.names()), anew=True, until=until, gaps=tuple(self.gaps))

    def _decisions(self, inputs: Sequence[PeInput]) -> Iterator[TimelineBatch]:
        found: list[TimelineEntry] = []
        began = time.monotonic()
        for moment in decisions(inputs, [change for change in self.own if change.when >= self.start]):
            found.append(moment)
            if time.monotonic() - began > _BATCH_SECONDS:
                yield TimelineBatch("decisions", found)
                found, began = [], time.monotonic()
        yield TimelineBatch("decisions", found)

    def names(self) -> Names:
        """Return the node and resource names from the newest readable scheduler input."""
        for one in reversed(self.records.inputs()[-2:]):
            with contextlib.suppress(HashellError):
                return Names.of(read_input(one.path))
        return Names()


def _fetch(piece: Records) -> tuple[Records, list[str]]:
    """Fetch logs and scheduler inputs if they are remote, and return them with an error per failed node."""
    if not isinstance(piece, LiveRecords):
        return piece, []
    answers = piece.renew(lambda nodes: contextlib.nullcontext(lambda node, count, whole: None))
    return piece, [f"{answer.node}: {answer.problem}" for answer in answers if answer.problem]


def open_timeline(kind: str, what: Sequence[str], start: float) -> TimelineLoader:
    """Return a loader for a cluster's history since `start`. Raises HashellError if there is no history.

    `kind` is the type of source, and `what` is its location. For "folder" and "file", `what` holds one path. For
    "node", it holds the node's settings as JSON. For "hosts", it holds SSH host names.
    """
    match kind:
        case "folder":
            records = stored_records(Path(what[0]))
            return TimelineLoader([records], 0.0, source=records.source)
        case "hosts":
            return _of_hosts([Host(name, NodeSettings()) for name in what], start)
    source: Source = FileSource(Path(what[0])) if kind == "file" else LiveSource(NodeSettings.from_json(what[0]))
    own = Record(source).changes()  # the only history that a CIB file has
    if isinstance(source, FileSource) or source.settings.embedded:
        return TimelineLoader([replay_of(source).records], start, own)
    return _of_hosts(hosts_with_records(source, os.environ), start, own)


def _of_hosts(hosts: Sequence[Host], start: float, own: Sequence[Change] = ()) -> TimelineLoader:
    """Return a history loader that queries each host separately, so that a hung host delays no other."""
    return TimelineLoader([LiveRecords("live", [], start=start, hosts=[host]) for host in hosts], start, own)


# Timeline entries for transitions and configuration changes, derived from saved scheduler inputs.


def placeholder_entry(one: PeInput) -> TimelineEntry:
    """Return a temporary timeline entry for a saved scheduler input that has not been analysed yet."""
    return TimelineEntry(one.when, Kind.DECISION, f"{one.node or 'the DC'} decided ({one.name})", place=str(one.path))


def decisions(inputs: Sequence[PeInput], own: Sequence[Change]) -> Iterator[TimelineEntry]:
    """Yield history timeline entries for scheduler transitions and configuration changes.

    Changes made on this host (`own`) come first. The rest is derived from saved scheduler inputs, newest first.
    """
    newer: tuple[PeInput, etree._Element] | None = None
    yield from (_local_change_entry(change) for change in own)
    for one in reversed(inputs):
        try:
            cib = read_input(one.path)
            plan = plan_of(cib, None)
        except HashellError:  # it is being written, or was removed
            continue
        if newer is not None and (change := _change_entry(cib, *newer, own)) is not None:
            yield change
        disturbed = bool(plan.stopped or plan.fencing)
        text = f"{one.node or 'the DC'} decided: {summarize_plan(plan, Names.of(cib).devices)}"
        yield TimelineEntry(one.when, Kind.DECISION, text, disturbed, str(one.path))
        newer = one, cib


def _local_change_entry(change: Change) -> TimelineEntry:
    return TimelineEntry(change.when, Kind.CHANGE, f"{change.words()}, by `{change.command}`", place=change.ident)


def _change_entry(
    older: etree._Element, one: PeInput, newer: etree._Element, own: Sequence[Change]
) -> TimelineEntry | None:
    """Return a timeline entry for the configuration changes between two saved scheduler inputs, or None.

    Changes made on this host are excluded, because they have their own entries.
    """
    first, last = CibVersion.of(older), CibVersion.of(newer)
    if first[:2] == last[:2]:
        return None
    told = newer
    with contextlib.suppress(HashellError):  # if the same objects changed again, report both changes
        told = revert_changes([change for change in own if first[:2] <= change.version[:2] < last[:2]], newer)
    change = change_between(older, told, "", one.when, "")
    if change.is_empty:
        return None
    who = " with ".join(dict.fromkeys(filter(None, (newer.get("update-user"), newer.get("update-client")))))
    by = f", by {who}" if who else ""
    where = f" on {newer.get('update-origin')}" if by and newer.get("update-origin") else ""
    return TimelineEntry(one.when - _BEFORE, Kind.CHANGE, f"{change.words()}{by}{where}", place=f"before {one.path}")


def summarize_plan(plan: Plan, devices: Collection[str] = ()) -> str:
    """Summarize the actions of a transition on one line, such as `fence node3; move web, ip; start db`.

    `devices` holds the ids of the fence devices, which get the prefix "the device". Otherwise, starting a device named
    `fencing` would read as if a node were being fenced.
    """
    steps: dict[str, list[str]] = {}
    for change in plan.told():
        verb = change.kind.lower()
        name = f"the device {change.id}" if change.id in devices else change.id
        steps.setdefault(f"cannot {verb}" if change.blocked else verb, []).append(name)
    parts = [f"{action}"[0].lower() + f"{action}"[1:] for action in plan.nodes]
    for verb, names in steps.items():
        parts.append(f"{verb} {abbreviate_names(names, _NAMES, ', ')}")
    return "; ".join(parts) or "nothing to be done"
