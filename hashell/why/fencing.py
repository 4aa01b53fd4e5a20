"""Explanations of fencing events: the requester, the trigger, the recovery of resources and the duration."""

from __future__ import annotations

import math
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING

from hashell.history.cluster_events import describe_delay_end, describe_found_off
from hashell.history.failover_steps import NAME_SEPARATOR, SERVING_STAGES, Stage, Step, describe_holds, read_steps
from hashell.history.history_files import read_input
from hashell.history.membership_changes import find_rings, find_token_loss, read_fenced, read_joined
from hashell.history.names import Names
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.events import EventId
from hashell.model.values.dates import format_local_time
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of
from hashell.model.wait_reasons import HoldEnd
from hashell.prediction.impact import format_name_list
from hashell.prediction.plan import plan_of

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.fencing.history import FencingEvent
    from hashell.history.history_files import Records
    from hashell.history.log_parser import LogLine

# The search window around a fencing event in seconds, and the maximum number of scheduler inputs read.
_AROUND = 600.0
_DECISIONS = 3
# Maximum seconds by which a log line may lag the fencing history's timestamp.
_LATER = 2.0
# Seconds after rejoining during which a node may still be fenced for its earlier loss.
_JOINING = 10.0
# Seconds after a node's return for which its stall is mentioned.
_RECENT = 3600.0
_FENCING_ENDS = (
    EventId.FENCING_SUCCEEDED,
    EventId.FENCING_CONFIRMED,
    EventId.FENCING_FAILED,
    EventId.FENCING_CANCELLED,
)


def headline(event: FencingEvent) -> str:
    """Summarize a fencing event, as in `node3 was fenced on 2026-12-24 05:00:00 by node1`."""
    what = {"success": event.done, "failed": "could not be fenced"}.get(event.state, "is being fenced")
    when = f" on {format_local_time(event.when)}" if event.when else ""
    return f"{event.target} {what}{when}" + (f" by {event.delegate}" if event.delegate and not event.by_hand else "")


def describe_fencing(event: FencingEvent, records: Records | None) -> tuple[list[str], bool]:
    """Explain a fencing event to the user, and return the pair (sentences, may_be_lost).

    `records` provides the cluster's logs and saved scheduler inputs. Without it, only the requester is named.

    `may_be_lost` is false if the logs show that the target did not drop out of the cluster unexpectedly. For example,
    it may have been stopped, or may never have joined.
    """
    said, may_be_lost = [_describe_requester(event)], True
    if records is None:
        return said, may_be_lost
    moment = event.when or float("inf")
    near = replace(records, start=event.when - _AROUND if event.when else 0.0, end=moment + _AROUND)
    lines, is_done = near.lines(), event.state == "success"
    decided = _decision(near, lines, event.target, moment)
    if decided is not None:
        cib, when, reason, gone, promoted = decided
        # After a user's request or a known failure, the scheduler may have seen only the effect of the fencing.
        if event.by_cluster and not (is_done and event.reason):
            said.append(f"the scheduler's reason: {reason}")
        names = Names.of(cib)
        steps = _read_last_loss(lines, names, event.target, moment, when)
        may_be_lost = bool(steps)
        said += describe_holds(steps, event.target)
        away: dict[str, str] = {}
        for step in steps:
            if step.event is Stage.PROMOTED or (step.event in SERVING_STAGES and step.about not in names.copied):
                away.setdefault(step.about, f"{step.about} on {step.who} after {step.after:.1f} s")
        led = (
            "was then scheduled for promotion on {}" if is_done else "needed this fencing in order to be promoted on {}"
        )
        said += [f"{name} {led.format(target)}" for name, target in promoted.items() if name not in away]
        said += _describe_resource_recovery(gone, away, is_done)
    earlier = [line for line in lines if line.when <= moment + _LATER]
    if not event.by_hand:
        said += _describe_power_answers(earlier, event.target, moment - _LATER)
    seconds = _measure_fencing(earlier, event.target)
    if seconds is not None and is_done and not event.by_hand:
        said.append(f"fencing took {seconds:.1f} s")
    return said, may_be_lost


def _describe_power_answers(lines: list[LogLine], node: str, before: float) -> list[str]:
    """Describe what the answer "off" has hastened since the last fencing of a node that ended before `before`."""
    said: list[str] = []
    for line in lines:
        if (ended := line.match(EventId.FENCING_DELAY_ENDED)) and ended["node"] == node:
            said.append(describe_delay_end(ended))
        elif (found := line.match(EventId.FOUND_OFF)) and found["node"] == node:
            said.append(describe_found_off(found))
        elif line.when < before and (end := line.match(*_FENCING_ENDS)) and end["node"] == node:
            said.clear()
    return said


def describe_recent_stall(cib: _Element, node: str, last: FencingEvent | None, records: Records) -> str:
    """Describe a node's return from a fencing hold, or return "" if its latest hold ended otherwise or long ago.

    `last` is its latest fencing. The logs are read only if the node has recently joined, because that can be slow.
    """
    since = max(time.time() - _RECENT, last.when if last else 0)
    states = (state for state in cib.iterfind("status/node_state") if state.get("uname") == node)
    if not any(integer_of(state, "in_ccm") >= since for state in states):
        return ""
    lines = replace(records, start=since).lines()
    end = next((line for line in reversed(lines) if line.field(EventId.FENCING_HOLD_ENDED, "node") == node), None)
    if end is None or end.field(EventId.FENCING_HOLD_ENDED, "reason") != HoldEnd.RETURNED:
        return ""
    return (
        f"{node} lost contact and returned on {format_local_time(end.when)}, in time to avoid fencing; "
        f"`history failover {node}` shows the effects"
    )


def _read_last_loss(lines: list[LogLine], names: Names, node: str, moment: float, decided: float) -> list[Step]:
    """Return the steps of the loss for which a node was fenced at `moment`, counted from when it was last seen.

    The scheduler decided on that fencing at the time `decided`. The result is empty if the node had rejoined by then,
    so that the fencing had another cause. Joining takes some time, unless the node had already been fenced.
    """
    losses = [(find_token_loss(lines, ring)[0], ring) for ring in find_rings(lines, names)]
    own = [(seen, ring) for seen, ring in losses if node in names.of_ids(ring.ids) and seen <= moment + _LATER]
    if not own:
        return []
    begin, ring = own[-1]
    idle = (line.when for line in lines if line.when >= max(moment, ring.when) and line.match(EventId.DC_IDLE))
    steps = read_steps(lines, [ring], names, begin, next(idle, math.inf))
    about = (step for step in steps if node in step.about.split(NAME_SEPARATOR))
    earlier = [step for step in about if begin + step.after < moment - _LATER]
    was_down = any(step.event in (Stage.FENCED, Stage.CONFIRMED) for step in earlier)
    returns = (begin + step.after for step in earlier if step.event is Stage.BACK)
    return [] if any(was_down or when + _JOINING < decided for when in returns) else steps


def _measure_fencing(lines: list[LogLine], node: str) -> float | None:
    """Return the seconds from request to completion of the node's last logged fencing, or None."""
    asked: float | None = None
    took: float | None = None
    for line in lines:
        if line.field(EventId.FENCING_REQUESTED, "node") == node:
            asked = line.when
        elif read_fenced(line) == node and asked is not None:
            took, asked = line.when - asked, None
    return took


def _describe_requester(event: FencingEvent) -> str:
    tool = event.client.partition(".")[0]
    if event.by_hand:
        return f"a user on {event.origin} confirmed this; no fence device was used"
    if event.by_cluster:
        return f"requested by the cluster, whose DC was {event.origin}"
    if event.by_start_alone:
        return f"requested by {event.origin}, in order to start without {event.target} (start-alone)"
    return f"requested by a user on {event.origin}" + (f", with {tool}" if tool else "")


def _decision(
    records: Records, lines: list[LogLine], node: str, moment: float
) -> tuple[_Element, float, str, dict[str, str], dict[str, str]] | None:
    """Find the latest saved scheduler input, up to the time `moment`, that calls for fencing a node.

    Return (CIB, time, fencing reason, moves, promotions), or None. `moves` maps the node's resources to their new
    nodes, or to "" if they stop. `promotions` maps the resources that were promoted there to the nodes that take over
    that role. Inputs from an earlier absence of the node are ignored.
    """
    inputs = [each for each in records.inputs() if each.when <= moment + 1]
    for each in reversed(inputs[-_DECISIONS:]):
        try:
            cib = read_input(each.path)
            plan = plan_of(cib, None)
        except HashellError:
            continue
        if reason := plan.nodes_needing_fencing.get(node):
            names = Names.of(cib)
            if each.when < _find_last_return(lines, names, node, moment - _LATER):
                return None
            gone = [change for change in plan.changes if change.origin == node and change.id not in names.devices]
            led = {base_name(change.id) for change in gone if change.details.startswith("Promoted")}
            promoted = {
                base_name(change.id): change.target
                for change in plan.changes
                if change.kind == "Promote" and base_name(change.id) in led
            }
            # Omit clone instances that just stop, because the others keep running.
            gone = [change for change in gone if change.target or ":" not in change.id]
            return cib, each.when, reason, {base_name(change.id): change.target for change in gone}, promoted
    return None


def _find_last_return(lines: list[LogLine], names: Names, node: str, before: float) -> float:
    """Return the last time before `before` at which a node rejoined with no fencing in progress, or 0.

    Older scheduler inputs cannot explain a later fencing. They may still be the newest available, because each node
    saves inputs only while it is the DC.
    """
    returned, is_pending = 0.0, False
    for line in (line for line in lines if line.when < before):
        if line.field(EventId.FENCING_REQUESTED, "node") == node:
            is_pending = True
        elif (end := line.match(*_FENCING_ENDS)) and end["node"] == node:
            is_pending = False
        elif not is_pending and node in names.of_ids(read_joined(line)):
            returned = line.when
    return returned


def _describe_resource_recovery(gone: dict[str, str], away: dict[str, str], is_done: bool) -> Iterator[str]:
    """Describe where a fenced node's resources moved, with their downtime if the logs show it.

    `is_done` is whether fencing succeeded. Only the logs can confirm that the resources started afterwards.
    """
    if away:
        yield f"resources recovered: {format_name_list(list(away.values()))}"
    for target in dict.fromkeys(gone.values()):
        names = [name for name, place in gone.items() if place == target and name not in away]
        if names and target:
            sent = (
                f"the cluster assigned {format_name_list(names)}"
                if is_done
                else f"{format_name_list(names)} needed this fencing in order to move"
            )
            yield f"{sent} to {target}"
        elif names:
            yield f"{format_name_list(names)} ran there, and no other node could take over"
