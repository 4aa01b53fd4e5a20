"""A helper process that loads the history timeline for a front end and answers queries meanwhile.

A query asks for the details of an entry (its transition and reasons, configuration changes and log lines), or compares
two states.

Input and output are JSON lines. The first input line selects the source, and each later one is a numbered query. The
process exits at the end of its input.
"""

from __future__ import annotations

import difflib
import json
import os
import sys
import threading
from collections.abc import Iterator, Sequence
from copy import deepcopy
from typing import Any, TextIO

from lxml import etree

from hashell.analysis.failover import find_failovers
from hashell.analysis.failover_text import render_timeline
from hashell.client.fencing.history import FencingEvent
from hashell.grammar.configuration import Configuration
from hashell.history.history_files import PeInput, Records, read_input
from hashell.history.log_parser import nearest_lines
from hashell.history.transition_log import TransitionLog, is_step
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import HashellError
from hashell.model.events import EventId
from hashell.model.secrets import redact_diff
from hashell.model.text.typed_json import from_json, to_json
from hashell.model.text.xml_format import parse
from hashell.model.values.dates import format_local_time
from hashell.overview.live.event_detection import events_between
from hashell.prediction.plan import plan_of
from hashell.prediction.simulator import simulate_transition
from hashell.status.dashboard.board_builder import build_board
from hashell.status.time_formats import host_now
from hashell.tui.history.timeline.entries import Kind, TimelineEntry, mention_pattern
from hashell.tui.history.timeline.loader import TimelineLoader, open_timeline
from hashell.why.fencing import describe_fencing, headline

# Low priority, so as not to take CPU time from the cluster daemons.
_NICE = 10
# The window in seconds around an entry in which log lines are shown, and their maximum number.
_AROUND, _LINES = 10.0, 40
# Maximum seconds between an event and the transition that it triggers.
_REACTION_SECONDS = 5.0

Section = tuple[str, list[str]]


class Service:
    """Serves the monitor's history screen from a helper process, by writing JSON lines to `out`.

    It sends the timeline of cluster events, and answers requests to explain an event or compare two points in time.
    """

    def __init__(self, past: TimelineLoader, out: TextIO) -> None:
        self._past, self._out = past, out
        self._lock = threading.Lock()

    def tell(self, **said: object) -> None:
        text = json.dumps(to_json(said))
        with self._lock:
            self._out.write(text + "\n")
            self._out.flush()

    def read(self) -> None:
        """Load the cluster's history, and send the timeline entries to the front end in batches."""
        try:
            for portion in self._past.read():
                self.tell(**to_json(portion))
        except HashellError as error:
            self.tell(part="decisions", gaps=[str(error)], whole=True)

    def answer(self, asked: dict[str, Any]) -> None:
        try:
            lines = list(self._answer(asked))
        except HashellError as error:
            lines = str(error).splitlines()
        self.tell(number=asked["number"], lines=lines)

    def _answer(self, asked: dict[str, Any]) -> Iterator[str]:
        if asked["question"] == "explain":
            moment, event = from_json(TimelineEntry, asked["moment"]), asked.get("fencing")
            yield from explain_entry(self._past, moment, FencingEvent(**event) if event else None)
            return
        inputs = self._past.records.inputs()
        states = [_state(inputs, end) for end in asked["ends"]]
        if states[0] is None or states[1] is None:
            yield "No scheduler input from that time is available. Inputs are stored on the node that was DC."
        else:
            yield from compare_states(states[0], states[1])


def _state(inputs: Any, end: dict[str, Any]) -> State | None:
    """Return one of the two cluster states to compare, which the request gives as a time or as CIB XML."""
    return State(parse(end["cib"].encode()), "current state") if "cib" in end else state_at(inputs, end["when"])


def explain_entry(past: TimelineLoader, moment: TimelineEntry, fencing: FencingEvent | None = None) -> list[str]:
    """Return the details of a history timeline entry as lines of text, grouped under headings.

    `fencing` is the matching fencing event, if any.
    """
    lines = [f"{format_local_time(moment.when)} {moment.text}"]
    for title, said in _sections(past, moment, fencing):
        if said:
            lines += ["", title, *(f"  {line}" for line in said)]
    return lines


def _sections(past: TimelineLoader, moment: TimelineEntry, fencing: FencingEvent | None) -> Iterator[Section]:
    inputs, records = past.records.inputs(), past.records
    followed = next((one for one in inputs if moment.when - 0.5 <= one.when <= moment.when + _REACTION_SECONDS), None)
    if moment.kind is Kind.DECISION:
        yield from _decision(records, next((one for one in inputs if str(one.path) == moment.place), followed))
        return
    if moment.kind is Kind.CHANGE:
        yield "Configuration changes", _configuration_diff(inputs, followed)
    elif fencing is not None:
        sentences, _ = describe_fencing(fencing, records)
        yield "Why", [headline(fencing), *sentences]
    elif moment.event == EventId.NODE_LOST:
        yield "Failover", _loss(past, moment)
    if followed is not None:
        yield "Resulting actions", _plan(followed)
    yield "Log", _nearby_log_lines(past, moment)


def _decision(records: Records, one: PeInput | None) -> Iterator[Section]:
    if one is None:
        yield "Scheduled actions", ["the scheduler input is no longer available"]
        return
    yield "Scheduled actions", _plan(one)
    log, ended = TransitionLog(records.lines()).of(one.name, one.when)
    steps = [str(line) for line in log if is_step(line)]
    yield "Results", steps + ([f"{format_local_time(log[-1].when)} done"] if ended else [])


def _plan(one: PeInput) -> list[str]:
    try:
        return plan_of(read_input(one.path), None).lines()
    except HashellError as error:
        return str(error).splitlines()


def _configuration_diff(inputs: list[PeInput], followed: PeInput | None) -> list[str]:
    """Return the configuration diff between a saved scheduler input and the one before it."""
    place = inputs.index(followed) if followed is not None else 0
    if not place:
        return ["the previous configuration is not available"]
    try:
        return diff_configurations(*(read_input(one.path) for one in inputs[place - 1 : place + 1]))
    except HashellError as error:
        return str(error).splitlines()


def _loss(past: TimelineLoader, moment: TimelineEntry) -> list[str]:
    near = [line for line in past.records.lines() if abs(line.when - moment.when) <= 600]
    found = (loss for loss in find_failovers(near, past.names()) if moment.subject in loss.nodes)
    return next((render_timeline(loss, "text").splitlines() for loss in found), [])


def _nearby_log_lines(past: TimelineLoader, moment: TimelineEntry) -> list[str]:
    """Return the lines logged around the time of a cluster history event.

    Lines that mention the event's resources and nodes are preferred.
    """
    near = [line for line in past.records.lines() if abs(line.when - moment.when) <= _AROUND]
    lines = past.records.filter_verbose(near)
    names = past.names()
    known = {*names.nodes.values(), *(name for members in names.members.values() for name in members)}
    mentioned = {name for name in known if name and mention_pattern([name]).search(moment.text)}
    own = [line for line in lines if mentioned and mention_pattern(mentioned).search(line.text)]
    return [str(line) for line in nearest_lines(own or lines, moment.when, _LINES)]


# -- comparison of two points in time ------------------------------------------------------------------------------


@dataclass(frozen=True)
class State:
    """A cluster's CIB at one point in time, with a description of its origin."""

    cib: etree._Element
    words: str


def state_at(inputs: Sequence[PeInput], when: float) -> State | None:
    """Reconstruct the cluster state just after the time `when` from saved scheduler inputs.

    If the scheduler ran right after that time, its input is returned. Otherwise the last earlier transition is
    simulated, and its outcome is returned. If there was no earlier transition, the oldest input is used. Return None if
    there are no inputs.
    """
    after = next((one for one in inputs if one.when >= when - 0.5), None)
    before = next((one for one in reversed(inputs) if one.when < when - 0.5), None)
    if after is not None and (after.when <= when + _REACTION_SECONDS or before is None):
        return State(
            read_input(after.path), f"input of the transition at {format_local_time(after.when)} ({after.name})"
        )
    if before is None:
        return None
    words = f"expected outcome of the transition at {format_local_time(before.when)} ({before.name})"
    return State(outcome_of(read_input(before.path)), words)


def outcome_of(cib: etree._Element) -> etree._Element:
    """Return the CIB after simulating its transition, or the original if the simulation fails."""
    try:
        return simulate_transition(deepcopy(cib), host_now()).cib
    except HashellError:
        return cib


def compare_states(old: State, new: State) -> list[str]:
    """Describe how the cluster changed between two points in time: status changes, then a configuration diff."""
    before, after = (replace(build_board(state.cib), version=(0, 0, 0)) for state in (old, new))
    lines = ["Before", f"  {old.words}", "After", f"  {new.words}", "", "Status changes"]
    lines += [f"  {event.text}" for event in events_between(before, after, 0.0)] or ["  none"]
    return [*lines, "", "Configuration", *(diff_configurations(old.cib, new.cib) or ["  unchanged"])]


def diff_configurations(old: etree._Element, new: etree._Element) -> list[str]:
    """Return a unified diff of two configurations in crm syntax, with secrets masked."""
    texts = [_configuration(cib).show_both() for cib in (old, new)]
    before, after = (plain.splitlines() for plain, _ in texts)
    lines = redact_diff(difflib.unified_diff(before, after, lineterm="", n=1), *texts)[2:]
    return [line.replace("\t", "    ") for line in lines if not line.startswith("@@")]


def _configuration(cib: etree._Element) -> Configuration:
    """Return a copy of a CIB's configuration for comparison, omitting the potentially large status section."""
    root = etree.Element("cib")
    root.extend(deepcopy(section) for section in cib.iterfind("configuration"))
    return Configuration(root)


def main() -> None:
    """Run the helper process that loads the cluster's event timeline for the monitor's history screen.

    Requests arrive on stdin and replies go to stdout, as JSON lines. The first line specifies which history to load.
    """
    os.nice(_NICE)
    wanted = json.loads(sys.stdin.readline())
    try:
        service = Service(open_timeline(wanted["kind"], wanted["what"], wanted["start"]), sys.stdout)
    except HashellError as error:
        print(json.dumps({"part": "logs", "gaps": [str(error)], "whole": True}), flush=True)
        return
    threading.Thread(target=service.read, daemon=True).start()
    for line in sys.stdin:
        service.answer(json.loads(line))
    os._exit(0)  # abandon any loading still in progress


if __name__ == "__main__":
    main()
