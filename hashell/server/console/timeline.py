"""The console's timeline document: events grouped into episodes, such as a node loss and the recovery from it."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from itertools import groupby
from typing import Any

from hashell.lightclass import replace
from hashell.model.events import Event, EventId

#: A longer pause between two events ends an episode.
QUIET_SECONDS = 60
# A node that goes down this soon after other trouble, such as a failed stop, belongs to the same episode.
_CONSEQUENCE_SECONDS = 2
# This many simultaneous events of one kind share a row.
_MANY = 5
_ABOUT_NODES = ("node", "fencing")
# The kinds of trouble that can take a node down. Other trouble, such as a missing DC, is a symptom.
_CAUSES = (*_ABOUT_NODES, "failure")


def build_timeline(
    events: Sequence[Event], changes: Mapping[Event, str], reversible: Collection[str] = ()
) -> dict[str, Any]:
    """Group related cluster events, such as a node loss and its recovery, for the timeline; newest first.

    `changes` describes the changes of the configuration, by event. `reversible` has the versions of those that can
    be rolled back.
    """
    events = [replace(each, text=f"configuration: {changes[each]}") if each in changes else each for each in events]
    episodes: list[list[Event]] = [[]]
    for when, group in groupby(events, key=lambda event: event.when):
        simultaneous = _combine_alike(list(group))
        if _awaits_fencing(episodes[-1]):  # the incident continues after a change, and includes the recovery
            edits = [event for event in simultaneous if event.id is EventId.CONFIGURATION_CHANGED]
            episodes[-1:-1] = [edits]
            simultaneous = [event for event in simultaneous if event not in edits]
        if episodes[-1] and any(_begins_episode(event, episodes[-1]) for event in simultaneous):
            episodes[-1:] = _split_before_symptoms(episodes[-1], when)
        episodes[-1] += simultaneous
    ordered = sorted(filter(None, episodes), key=lambda episode: episode[0].when)
    return {"episodes": [_describe_episode(episode, reversible) for episode in reversed(ordered)]}


def _awaits_fencing(episode: Sequence[Event]) -> bool:
    """Return whether an episode has left a node unclean."""
    states = {event.subject: event["state"] for event in episode if event.id is EventId.NODE_CHANGED}
    return "UNCLEAN" in states.values()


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


def _begins_episode(event: Event, episode: Sequence[Event]) -> bool:
    """Return whether an event starts a new group of related events (an episode) in the timeline.

    A new episode starts after a quiet period and at the first failure after routine events. An incident also ends at a
    change of the configuration, at the failure of another resource and at an unrelated node loss, unless it may have
    caused them. The timeline shows times relative to the start of the episode, so starting it at the failure shows how
    long recovery took.
    """
    if event.when - episode[-1].when > QUIET_SECONDS:
        return True
    is_incident = any(map(_is_trouble, episode))
    is_later = event.when - episode[-1].when > _CONSEQUENCE_SECONDS
    if event.id is EventId.CONFIGURATION_CHANGED:  # a recovery changes it too, as when a promotion is recorded
        return is_incident and is_later
    if not _is_trouble(event):
        return False
    if not is_incident:
        return True
    if event.id is EventId.OPERATION_FAILED:
        return is_later and not _awaits_fencing(episode) and all(each.subject != event.subject for each in episode)
    if event.kind not in _ABOUT_NODES:
        return False
    if any(earlier.kind in _CAUSES and _is_recent_trouble(earlier, event.when) for earlier in episode):
        return False
    history = [earlier for earlier in episode if earlier.kind in _ABOUT_NODES and earlier.subject == event.subject]
    return not history or (history[-1].kind == "node" and not history[-1].bad)


def _is_trouble(event: Event) -> bool:
    # A fencing has the fencer's timestamp, so it can precede the moment at which the server sees the node's loss.
    return event.bad or event.id is EventId.FENCING_SUCCEEDED


def _is_recent_trouble(event: Event, now: float) -> bool:
    return _is_trouble(event) and now - event.when <= _CONSEQUENCE_SECONDS


def _split_before_symptoms(episode: list[Event], now: float) -> tuple[list[Event], list[Event]]:
    """Split an episode that ends at `now` into its own events and those that belong to the next episode.

    A node loss can be reported just after its symptoms, such as a missing DC.
    """
    first = next((index for index, event in enumerate(episode) if _is_recent_trouble(event, now)), len(episode))
    return episode[:first], episode[first:]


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
