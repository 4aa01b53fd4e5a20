"""Runs hashell's scheduler on a report's inputs, and compares its actions with those that Pacemaker logged."""

from __future__ import annotations

import copy
import re
from typing import NamedTuple

from lxml import etree

from hashell.analysis.timeline import Timeline
from hashell.history import log_clues
from hashell.history.report_layout import SavedInput, read_cib
from hashell.model.diagnostics import HashellError
from hashell.model.values.ids import base_name
from hashell.prediction.summary import NodeAction, node_actions
from hashell.stack.pengine import (
    effective_now,
    new_working_set,
    operation_digests,
    parameters,
    resource_changes,
    schedule,
    unpack_cluster,
    upgrade,
)
from hashell.status.time_formats import host_moment

_MASK = re.compile(r"\*{4,}")
_LOGGING_SECONDS = 5.0  # in which the scheduler logs a transition's actions and saves its input
_AS_START = ("monitor", "migrate_from", "promote")


class Action(NamedTuple):
    """A scheduled action, reduced to what every release of Pacemaker logs about it."""

    kind: str
    subject: str
    nodes: tuple[str, ...]

    def __str__(self) -> str:
        return f"{self.kind} {self.subject}" + (f" ({', '.join(self.nodes)})" if self.nodes else "")


class Comparison(NamedTuple):
    """The actions for one input. `logged` is None if the DC's log does not show that transition."""

    logged: frozenset[Action] | None
    computed: frozenset[Action]
    fencing: tuple[NodeAction, ...]

    @property
    def differs(self) -> bool:
        return self.logged is not None and self.logged != self.computed


def prepare_cib(cib: etree._Element, when: float) -> etree._Element:
    """Return a copy of a report's CIB in the newest schema, to be evaluated at the time `when`.

    Masking a password changes a resource's parameters, which would make the scheduler restart it. The digests in the
    history of such a resource are therefore computed again.
    """
    cib = copy.deepcopy(cib)
    upgrade(cib)
    if not cib.get("execution-date"):
        cib.set("execution-date", str(int(when)))
    if not any(_MASK.search(pair.get("value", "")) for pair in cib.iterfind("configuration//nvpair")):
        return cib
    ws = new_working_set(copy.deepcopy(cib), now=effective_now(cib, host_moment(int(when))))
    unpack_cluster(ws)
    resources = {base_name(leaf.id): leaf for top in ws.resources for leaf in top.leaves()}
    for state in cib.iterfind("status/node_state"):
        node = ws.find_node(state.get("uname", ""))
        for history in state.iter("lrm_resource"):
            resource = resources.get(base_name(history.get("id", "")))
            if node is None or resource is None or not any(map(_MASK.search, parameters(ws, resource, node).values())):
                continue
            for entry in history.iterfind("lrm_rsc_op[@op-digest]"):
                task, interval = entry.get("operation", ""), entry.get("interval", "0")
                task = "start" if interval == "0" and task in _AS_START else task
                digests = operation_digests(
                    ws, resource, task, int(interval) if interval.isdecimal() else 0, node, entry
                )
                entry.set("op-digest", digests.digest_all)
                if digests.digest_restart and entry.get("op-restart-digest"):
                    entry.set("op-restart-digest", digests.digest_restart)
    return cib


def load_input(saved: SavedInput) -> etree._Element | None:
    """Return a scheduler input as `prepare_cib` does, or None if it is unreadable."""
    cib = read_cib(saved.path)
    return None if cib is None else prepare_cib(cib, saved.when)


def compare_input(timeline: Timeline, saved: SavedInput) -> Comparison:
    """Schedule an input again. One that the scheduler rejects has no computed actions."""
    logged, cib = _read_logged_actions(timeline, saved), load_input(saved)
    try:
        ws = None if cib is None else schedule(cib, now=effective_now(cib, host_moment(int(saved.when)))).working_set
    except HashellError:
        ws = None
    if ws is None or not ws.accepted:
        return Comparison(logged, frozenset(), ())
    fencing = tuple(action for action in node_actions(ws) if action.fences)
    computed = {Action("Fence", action.node, ()) for action in fencing}
    computed |= {_reduce(timeline, change.kind, change.id, change.details) for change in resource_changes(ws)}
    return Comparison(logged, frozenset(computed), fencing)


def _reduce(timeline: Timeline, kind: str, subject: str, details: str) -> Action:
    nodes = dict.fromkeys(word for word in details.split() if word in timeline.report.node_names)
    return Action(kind, subject if kind == "Fence" else base_name(subject), tuple(nodes))


def _read_logged_actions(timeline: Timeline, saved: SavedInput) -> frozenset[Action] | None:
    """Return the actions that the DC logged between its previous transition and the one for this input."""
    near = timeline.lines_between(saved.when - _LOGGING_SECONDS, saved.when + 2 * _LOGGING_SECONDS)
    near = [line for line in near if saved.node in ("", line.node)]
    end = next((line for line in near if log_clues.read_calculated_input(line.text) == saved.name), None)
    if end is None:
        return None
    actions = set()
    for line in reversed([each for each in near[: near.index(end)] if each.file == end.file]):
        if log_clues.read_calculated_input(line.text):
            break
        if found := log_clues.read_scheduled_action(line.text):
            actions.add(_reduce(timeline, found.kind, found.subject, found.details))
    return frozenset(actions)
