"""Rendering of a failover as a timeline in text, JSON or XML."""

from __future__ import annotations

import json
from collections.abc import Collection, Sequence
from typing import Any

from hashell.analysis.failover import Failover
from hashell.analysis.incidents import Outage
from hashell.analysis.timeline import convert_time
from hashell.grammar.constraint_text.pieces import join_with_and
from hashell.history.failover_steps import NAME_SEPARATOR, RING, Stage, Step, describe_holds, list_holds
from hashell.model.values.dates import format_local_time
from hashell.status.dashboard.recent_fencing import describe_failure

_WIDTH = 24  # width in columns of the time axis, which ends when the last resource is up
# The steps that only a DC takes.
_DC_STAGES = (Stage.DC, Stage.DECIDED, Stage.HELD)

# {about} is the step's subject, and {be} is "is" or "are" to match.
_TEXTS = {
    Stage.LAST: "{about} last seen",
    Stage.FOUND_OFF: "finds that {about} is off",
    Stage.MISSED: "{about} {be} missing",
    Stage.FORMED: "new membership without {about}",
    Stage.SILENT: "{about} {be} blocked (lease expired)",
    Stage.TOLD: "nodes are notified",
    Stage.NO_QUORUM: "no quorum: nothing is started",
    Stage.DC: "is elected DC",
    Stage.ORDERED: "starts {about} (precomputed plan)",
    Stage.DECIDED: "starts a transition as DC",
    Stage.STARTED: "{about} {be} up",
    Stage.PROMOTED: "{about} {be} promoted",
    Stage.STOPPED: "{about} {be} stopped",
    Stage.FAILED: "{about} failed to start",
    Stage.HELD: "holds the fencing of {about}",
    Stage.HOLD_ENDED: "ends the hold for {about} ({reason})",
    Stage.CONDEMNED: "requests fencing of {about}",
    Stage.DELAY_ENDED: "ends the fencing delay: {about} is off",
    Stage.FENCED: "{about} {be} fenced",
    Stage.NOT_FENCED: "{about} could not be fenced",
    Stage.SPARED: "{about} rejoined, fencing cancelled",
    Stage.CONFIRMED: "{about} is manually confirmed down",
    Stage.BACK: "{about} {be} back",
    Stage.RESUMED: "{about} {be} unblocked",
}


def render_timeline(loss: Failover, form: str, resources: Collection[str] = ()) -> str:
    """Render a failover timeline. `form` is text, json or xml; `resources` limits the reported downtime to those
    primitives.
    """
    if form == "text":
        return "\n".join(_lines(loss, resources))
    up = loss.taken_over(resources)
    data: dict[str, Any] = {
        "lost": list(loss.nodes),
        "time": f"{format_local_time(loss.when)}.{int(loss.when % 1 * 1000):03}",
        "start": convert_time(loss.clock, loss.when).isoformat(timespec="milliseconds"),
        "seconds": round(max(each.seconds for each in up), 3) if up else None,
        "confirmed": loss.list_confirmation_methods(),
        "unheard": list(loss.unheard),
        "steps": [
            {"seconds": round(step.after, 3), "who": step.who, "event": step.event.value, "about": step.about}
            | ({"reason": step.reason} if step.reason else {})
            | ({"requester": step.requester} if step.requester else {})
            for step in loss.steps
        ],
    }
    if holds := list_holds(loss.steps):
        data["holds"] = [
            {"node": hold.node, "began": round(hold.began, 3)}
            | ({} if hold.ended is None else {"ended": round(hold.ended, 3), "reason": hold.reason})
            for hold in holds
        ]
    if loss.cause:
        data["cause"] = describe_failure(loss.cause)
    if form == "json":
        return json.dumps(data, indent=2, ensure_ascii=False)
    from hashell.status.xml_output import json_to_xml

    names = {"lost": "node", "confirmed": "by", "unheard": "node", "steps": "step", "holds": "hold"}
    return json_to_xml("failover", data, names)


def _format_start(loss: Failover) -> str:
    """Format the start in the cluster's zone, and name that zone if the other `history` commands use another."""
    start = convert_time(loss.clock, loss.when)
    zone = "" if start.utcoffset() == start.astimezone().utcoffset() else f" {start.tzname()}"
    return f"{start:%Y-%m-%d %H:%M:%S}.{int(loss.when % 1 * 1000):03}{zone}"


def _headline(loss: Failover, up: Sequence[Outage]) -> str:
    """Return a one-line failover summary: the downtime, the lost nodes, and how their loss was confirmed."""
    lost = f"{join_with_and(loss.nodes)} {'were' if len(loss.nodes) > 1 else 'was'} lost"
    names = [each.resource for each in up]
    if not names and loss.is_tolerated:
        nodes = join_with_and(sorted(loss.nodes))
        return f"{nodes} lost contact on {_format_start(loss)} and rejoined; nothing was stopped or fenced"
    sure = _describe_outcome(loss)
    if not names:
        unknown = f", as far as is known without the logs of {', '.join(loss.unheard)}" if loss.unheard else ""
        return f"{lost} on {_format_start(loss)}{sure}; nothing was started elsewhere{unknown}"
    what = f"{names[0]} was down for" if len(names) == 1 else f"{len(names)} resources were down for up to"
    less = f"; less if it ran on {' or '.join(loss.unheard)} meanwhile, whose log is missing" if loss.unheard else ""
    return f"{what} {max(each.seconds for each in up):.2f} s on {_format_start(loss)}: {lost}{sure}{less}"


def _describe_outcome(loss: Failover) -> str:
    """Describe what became of the lost nodes, as a continuation of "node1 was lost"."""
    unfenced = [after for node in loss.nodes if (after := loss.find_unfenced_return(node)) is not None]
    if len(unfenced) == len(loss.nodes):
        return f" and returned unfenced after {max(unfenced):.2f} s"
    proofs = " and ".join(loss.list_confirmation_methods())
    text = f" (confirmed by {proofs})" if proofs else ""
    for node in loss.nodes:
        state, back = loss.find_fencing_state(node), loss.find_return(node)
        if state is Stage.HELD:
            text += f"; the DC is holding the fencing of {node}"
            continue
        facts = ["could not be fenced"] if state is Stage.NOT_FENCED else []
        if back is not None and state in (None, Stage.NOT_FENCED):
            facts.append(f"returned after {back:.2f} s")
        if facts:
            text += f"; {node} {' and '.join(facts)}"
    return text


def _describe_quorum_loss(loss: Failover) -> str:
    """Describe a loss of quorum after which no resource was started, or return "" if there was none."""
    gone = loss.find_quorum_loss()
    if gone is None:
        return ""
    text = f"quorum was lost after {gone.after:.2f} s"
    if loss.quorum_returned is None:
        return f"{text}, and nothing has started since: see `status`"
    effect = "; any virtual IPs under a fencing lease were blocked meanwhile" if loss.is_tolerated else ": see `status`"
    return f"{text} and returned after {loss.quorum_returned:.2f} s{effect}"


def _describe_late_stops(loss: Failover, up: Sequence[Outage]) -> str:
    """Explain that the downtime includes time before the resources were stopped, or return "" if it does not."""
    recovered = {each.resource for each in up}
    stops = [step for step in loss.find_stops_after_dropout() if step.about in recovered]
    if not stops:
        return ""
    names = join_with_and([step.about for step in stops])
    return (
        f"downtime counts from the loss of contact; {names} stopped only after {stops[0].after:.2f} s"
        f"{' or later' if len(stops) > 1 else ''}, but clients may have been cut off before that"
    )


def _lines(loss: Failover, resources: Collection[str]) -> list[str]:
    up = loss.taken_over(resources)
    end = max((each.end - loss.when for each in up if each.end), default=0.0)
    lines = [_headline(loss, up), ""]
    if outdated := sorted({step.about for step in loss.steps if step.is_outdated}):
        lines.insert(1, f"fencing requested before {join_with_and(outdated)} rejoined does not confirm the later loss")
    if late := _describe_late_stops(loss, up):
        lines.insert(1, late)
    if quorum := _describe_quorum_loss(loss):
        lines.insert(1, quorum)
    lines[1:1] = [text for node in loss.nodes for text in describe_holds(loss.steps, node)]
    lines[1:1] = [f"{step.requester} requested the fencing of {step.about}" for step in loss.steps if step.requester]
    if loss.cause:
        lines.insert(1, f"{loss.cause['node']} was fenced because {describe_failure(loss.cause)}")
    width = max(len(step.who) for step in loss.steps)
    texts = [_text(step, loss.steps[:index]) for index, step in enumerate(loss.steps)]
    room = max(len(text) for text in texts)
    for index, (step, text) in enumerate(zip(loss.steps, texts)):
        bar = _bar(_find_step_start(loss.steps[:index], step), step.after, end) if 0 < step.after <= end else ""
        lines.append(f"{step.after:7.3f} s  {step.who:<{width}}  {text:<{room}}  {bar}".rstrip())
    return lines


def _text(step: Step, before: Sequence[Step]) -> str:
    if step.event is Stage.DC and step.who == next((s.who for s in reversed(before) if s.event in _DC_STAGES), ""):
        return "remains the DC"  # every join starts an election
    names = step.about.split(NAME_SEPARATOR)
    template = "outdated fencing of {about} ends" if step.is_outdated else _TEXTS[step.event]
    return template.format(about=join_with_and(names), be="are" if len(names) > 1 else "is", reason=step.reason)


def _find_step_start(before: tuple[Step, ...], step: Step) -> float:
    """Return when a failover step began, in seconds from the start of the outage.

    This is the time of the previous step on the same node or in the whole cluster, or 0 if there is none.
    """
    return next((each.after for each in reversed(before) if each.who in (step.who, RING)), 0.0)


def _bar(begin: float, end: float, whole: float) -> str:
    first, last = (round(moment / whole * _WIDTH) for moment in (begin, end))
    return " " * min(first, _WIDTH - 1) + "=" * max(last - first, 1)
