"""The console's timeline document. Each episode is an incident, or a run of routine events."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any

from hashell.analysis.incidents import Join, Kind, Trigger, group_triggers
from hashell.analysis.timeline import Evidence
from hashell.lightclass import replace
from hashell.model.events import Event, EventId

#: A longer pause between two events ends an episode.
QUIET_SECONDS = 60
# Events that are at most this many seconds apart count as cause and effect.
_CONSEQUENCE_SECONDS = 2
# This many simultaneous events of one kind share a row.
_MANY = 5
_KINDS = {
    EventId.FENCING_REQUESTED: Kind.REQUESTED,
    EventId.FENCING_SUCCEEDED: Kind.FENCED,
    EventId.FENCING_CONFIRMED: Kind.FENCED,
    EventId.FENCING_FAILED: Kind.NOT_FENCED,
    EventId.QUORUM_LOST: Kind.NO_QUORUM,
}


def build_timeline(
    events: Sequence[Event], changes: Mapping[Event, str], reversible: Collection[str] = ()
) -> dict[str, Any]:
    """Group related cluster events, such as a node loss and its recovery, for the timeline; newest first.

    `changes` describes the changes of the configuration, by event. `reversible` has the versions of those that can
    be rolled back.
    """
    events = [replace(each, text=f"configuration: {changes[each]}") if each in changes else each for each in events]
    rows = [row for _, group in groupby(events, key=lambda event: event.when) for row in _combine_alike(list(group))]
    joins = [Join(each.when, each.subject) for each in rows if each.kind == "node" and not each.bad]
    incidents = group_triggers(_list_triggers(rows), sorted(_estimate_idle_times(rows)), joins)
    periods = [(each.start, each.end) for each in reversed(incidents)]
    episodes: dict[tuple[float, ...], list[Event]] = {}
    key: tuple[float, ...] = ()
    for previous, event in zip([None, *rows], rows):
        pause = event.when - previous.when if previous else math.inf
        period = next((each for each in periods if each[0] <= event.when <= each[1]), None)
        if period and not _is_independent_change(event, pause):
            key = period
        elif key in periods or pause > QUIET_SECONDS:
            key = (event.when,)
        episodes.setdefault(key, []).append(event)
    return {"episodes": [_describe_episode(episode, reversible) for episode in reversed(episodes.values())]}


def _list_triggers(events: Sequence[Event]) -> Iterator[Trigger]:
    down: set[str] = set()
    for event in events:
        evidence = Evidence("", "", 0, event.text, event.when)
        if event.kind != "node":
            if _is_trouble(event):
                yield Trigger(event.when, _KINDS.get(event.id, Kind.FAILED), event["node"], evidence)
        elif event.bad:
            kind = Kind.FENCED if event.subject in down else Kind.LOST  # an unclean node becomes offline
            down.add(event.subject)
            yield Trigger(event.when, kind, event.subject, evidence, since=event.when)
        else:
            down.discard(event.subject)


def _estimate_idle_times(events: Sequence[Event]) -> Iterator[float]:
    """Yield when the DC was presumably idle, which the server cannot observe.

    That is before a quiet period, an independent change of the configuration, or trouble with another node or resource.
    """
    involved: set[str] = set()
    unclean: set[str] = set()
    last_trouble = -math.inf
    for index, event in enumerate(events):
        pause = event.when - events[index - 1].when if index else 0.0
        is_unrelated = _is_trouble(event) and event.subject not in involved
        is_unrelated &= event.when - last_trouble > _CONSEQUENCE_SECONDS
        if pause > QUIET_SECONDS or (not unclean and (is_unrelated or _is_independent_change(event, pause))):
            earlier = (each.when for each in events[index::-1] if event.when - each.when > _CONSEQUENCE_SECONDS)
            yield next(earlier, 0.0)
            involved.clear()
        if event.kind == "node":
            (unclean.add if event["state"] == "UNCLEAN" else unclean.discard)(event.subject)
        if event.kind == "node" and not event.bad:
            involved.discard(event.subject)
        elif event.subject and event.id is not EventId.DC_ELECTED:
            involved.add(event.subject)
        if _is_trouble(event):
            last_trouble = event.when
    yield from (each.when for each in events[-1:])


def _is_independent_change(event: Event, pause: float) -> bool:
    """Return whether an event is a change of the configuration that no recovery has made, as a promotion does."""
    return event.id is EventId.CONFIGURATION_CHANGED and pause > _CONSEQUENCE_SECONDS


def _combine_alike(events: list[Event]) -> list[Event]:
    """Replace many routine events that differ only in their resource with one, whose text names all resources."""
    groups: dict[object, list[Event]] = {}
    for index, event in enumerate(events):
        is_routine = event.id is EventId.RESOURCE_CHANGED and not event.bad
        groups.setdefault(event.text.removeprefix(event.subject) if is_routine else index, []).append(event)
    combined = []
    for rest, group in groups.items():
        if len(group) < _MANY:
            combined += group
        else:
            names = ", ".join(event.subject for event in group)
            combined.append(replace(group[0], text=f"each of {len(group)} resources{rest} ({names})"))
    return combined


def _is_trouble(event: Event) -> bool:
    # A fencing has the fencer's timestamp, so it can precede the moment at which the server sees the node's loss.
    return event.bad or event.id is EventId.FENCING_SUCCEEDED


def _describe_episode(events: Sequence[Event], reversible: Collection[str]) -> dict[str, Any]:
    return {
        "title": min(events, key=_rank_as_title).text,
        "bad": any(event.bad for event in events),
        "events": [
            {
                "time": event.when,
                "text": event.text,
                "bad": event.bad,
                "change": event["version"] if event["version"] in reversible else "",
            }
            for event in events
        ],
    }


def _rank_as_title(event: Event) -> tuple[bool, ...]:
    """Return a sort key for choosing the event that titles a group of related events in the timeline.

    A likely cause, such as a lost node, ranks before its effects, such as a missing DC.
    """
    is_effect = event.id is EventId.RESOURCE_CHANGED and not event.bad
    return not event.bad, event.kind not in ("node", "failure"), is_effect, event.id is EventId.CONFIGURATION_CHANGED
