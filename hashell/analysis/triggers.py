"""Finds what made the scheduler stop, move or demote a resource that had not failed."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise

from lxml import etree

from hashell.analysis.incidents import Incident
from hashell.analysis.timeline import Evidence, Timeline
from hashell.history.log_clues import Sign
from hashell.history.report_layout import read_cib
from hashell.model.events import EventId
from hashell.model.secrets import is_secret

_REACTION = 60.0  # seconds from a change to its transition, allowing for the dampening of attributes
_MOST = 3
_CONSEQUENCES = ("node availability", "required ", "unrunnable ")  # the scheduler's reasons that follow from a change
_TEXTS = {
    Sign.NODE_SHUTDOWN: "{node} was shut down",
    Sign.CLUSTER_STOP: "{node} was shut down",
    Sign.NODE_JOINED: "{node} joined",
    Sign.ATTRIBUTE: "{name} on {node} became {value}",
    Sign.RESCHEDULING: "{text}",
}


def find_triggers(timeline: Timeline, incident: Incident) -> dict[str, Evidence]:
    """Return the scheduler's reasons for an interruption and the last changes before it, each with its evidence."""
    start = incident.start - _REACTION
    earlier = timeline.lines_between(start, incident.start - 0.001)
    start = max((start, *(line.when for line in earlier if line.match(EventId.DC_IDLE))))
    found = dict(_compare_inputs(timeline, incident.start))
    if not found:
        signs = timeline.find(start, incident.start, *_TEXTS)
        signs = signs or timeline.find(incident.start - _REACTION, incident.start, *_TEXTS)
        for line, sign, fields in reversed(signs):
            found.setdefault(_TEXTS[sign].format_map({"node": line.node, **fields}), Evidence.of(line))
    stated = {each.action.reason: each.evidence for each in incident.triggers if each.action and each.action.reason}
    if found:
        stated = {reason: evidence for reason, evidence in stated.items() if not reason.startswith(_CONSEQUENCES)}
    return dict(list((stated | found).items())[:_MOST])


def _compare_inputs(timeline: Timeline, when: float) -> Iterator[tuple[str, Evidence]]:
    """Yield the differences between the input of the transition that began at a time and the input before it."""
    calculated = (line for line in reversed(timeline.lines_between(when - 1, when)) if line.event)
    name = next((line.event["input"] for line in calculated if line.event and line.event["input"]), "")
    for previous, saved in pairwise(timeline.inputs):
        if abs(saved.when - when) < _REACTION and f"{saved.name}." in f"{name}.":
            old, new = read_cib(previous.path), read_cib(saved.path)
            if old is None or new is None:
                return
            before, after = _list_settings(old), _list_settings(new)
            changes = [f"{key} {value[0]}" for key, value in after.items() if before.get(key) != value]
            changes += [f"{key} was removed" for key in before if key not in after]
            evidence = Evidence.about(saved, f"compared with {previous.name}")
            yield from ((text, evidence) for text in changes)


def _list_settings(cib: etree._Element) -> dict[str, tuple[str, object]]:
    """Map the name of each constraint, option, attribute and node to the words for its change, and its content."""
    settings: dict[str, tuple[str, object]] = {}
    for state in cib.iterfind("status/node_state"):
        settings[state.get("uname", "")] = ("joined" if state.get("join") == "member" else "left", None)
    for constraint in cib.iterfind("configuration/constraints/*"):
        content = [dict(each.attrib) for each in constraint.iter("*")]
        settings[f"the constraint {constraint.get('id')}"] = ("was set", content)
    for pair in cib.iter("nvpair"):
        name, value = pair.get("name", ""), pair.get("value", "")
        owner = next(pair.iterancestors("node_state", "node", "primitive", "group", "clone", "master", "bundle"), None)
        place = "" if owner is None else f" on {owner.get('uname') or owner.get('id')}"
        if not name.startswith(("#", "last-")):
            words = {"shutdown": "was cleared" if value == "0" else "was requested"}.get(name, f"became {value}")
            settings[name + place] = ("changed" if is_secret(name) else words, value)
    return settings
