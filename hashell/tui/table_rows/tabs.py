"""The rows of the monitor's tabs."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from hashell.client.fencing.history import FencingEvent
from hashell.grammar.constraint_text.dependencies import sentences_in
from hashell.history.operation_statistics import AgentTimes, OperationLog
from hashell.model.events import Event
from hashell.model.values.dates import format_local_time
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.snapshot import Snapshot, TicketView
from hashell.status.membership.ring_status import RingView
from hashell.tui.widgets.grid import Row

_BARS = "▁▂▃▄▅▆▇█"
_FENCING = {"success": "ok", "failed": "bad", "pending": "warn"}
# Fractions of the timeout from which a duration is shown as a warning and as an error.
_NEAR, _NEXT = 0.5, 0.8


def problem_rows(problems: Iterable[Problem], now: float, called: Callable[[str], str]) -> list[Row]:
    """Return the rows of the Problems tab. The `called` callback formats suggested commands."""
    return [
        Row(
            f"{i}/{p.kind}/{p.subject}",
            (("notice" if p.notice else p.kind, "dim"), (p.time(now), ""), (p.render_message(called), p.style_name)),
            p.kind,
            p.subject,
            p.node,
            float(p.since or p.last),
        )
        for i, p in enumerate(problems)
    ]


def event_rows(events: Iterable[Event]) -> list[Row]:
    """Return the rows of the Events tab, newest first."""
    rows = []
    for e in events:
        cells = ((format_local_time(e.when), "dim"), (e.kind, "mark"), (e.text, "bad" if e.bad else ""))
        rows.append(Row(f"{e.when}/{e.kind}/{e.text}", cells, e.kind, e.subject, "", e.when))
    return rows[::-1]


def fencing_rows(board: Board) -> list[Row]:
    """Return the rows of the Fencing tab: pending actions, then the rest, newest first."""
    events = sorted(board.fencing, key=lambda event: (event.state == "pending", event.moment), reverse=True)
    return [
        Row(
            f"{f.when}/{f.target}/{f.action}/{i}",
            (
                (format_local_time(f.when), "dim"),
                (f.target, "head"),
                (f.action, ""),
                (f.state, _FENCING.get(f.state, "")),
                (f.delegate or "-", ""),
                (f"{f.client}@{f.origin}" if f.client else f.origin, ""),
                (f.reason, "") if f.reason else (_placeholder_reason(f), "dim"),
            ),
            "node",
            f.target,
            f.target,
            float(f.when),
        )
        for i, f in enumerate(events)
    ]


def _placeholder_reason(event: FencingEvent) -> str:
    """Return a generic reason for a fencing event, based on how it was requested.

    The specific reason requires reading a saved scheduler input, which only the details page does.
    """
    if event.by_hand:
        return "confirmed by hand"
    return "scheduled by the cluster: Enter shows why" if event.by_cluster else "requested by a client"


def attribute_rows(shot: Snapshot) -> list[Row]:
    rows = []
    for a in shot.attributes:
        remark = f"expected {a.expected}" if a.expected is not None else ""
        rows.append(
            Row(
                f"{a.node}/{a.name}",
                ((a.name, ""), (a.node, "head"), (a.value, "bad" if a.is_degraded else ""), (remark, "dim")),
                "node",
                a.node,
                a.node,
            )
        )
    return sorted(rows, key=lambda row: row.key.partition("/")[2])


def ticket_rows(shot: Snapshot) -> list[Row]:
    configuration = shot.cib.find("configuration") if shot.cib is not None else None
    sentences = sentences_in(configuration) if configuration is not None else {}
    needed: dict[str, list[str]] = {}
    for rule in configuration.iterfind("constraints/rsc_ticket") if configuration is not None else ():
        needed.setdefault(rule.get("ticket", ""), []).append(sentences.get(rule.get("id", ""), ""))
    return [
        Row(
            t.id,
            (
                (t.id, "head"),
                ("granted" if t.granted else "revoked" if t.last_granted >= 0 else "never granted", _ticket_style(t)),
                ("standby" if t.standby else "", "warn"),
                (format_local_time(t.last_granted) if t.last_granted >= 0 else "", "dim"),
                ("; ".join(needed.get(t.id, ["nothing"])), ""),
            ),
            "ticket",
            t.id,
        )
        for t in shot.tickets
    ]


def _ticket_style(ticket: TicketView) -> str:
    return "ok" if ticket.granted and not ticket.standby else "warn"


def ring_rows(ring: RingView | None) -> list[Row]:
    if ring is None:
        return []
    rows = []
    votes = ring.votes
    if votes is not None:
        counted, needed = f"{votes.total} of {votes.expected}", f"quorum at {votes.quorum}"
        rows.append(Row("votes", (("votes", "head"), (counted, ""), (needed, ""), ("", ""))))
    for node, name in ring.names.items():
        count = votes.of.get(node) if votes is not None else None
        cells = (
            (f"{name} ({node})", "head"),
            (ring.state(node), "ok" if node == ring.here or node in ring.members else "bad"),
            ("" if count is None else f"{count} vote{'s' * (count != 1)}", ""),
            (ring.addresses.get(node, ""), "dim"),
        )
        rows.append(Row(f"member/{name}", cells, "node", name, name))
    for link in ring.links:
        name = ring.name(link.node)
        state = ("connected", "ok") if link.connected else ("DOWN", "bad")
        cells = ((f"link {link.number} to {name}", ""), state, (", ".join(link.measures()), ""), (link.ends(), "dim"))
        rows.append(Row(f"link/{name}/{link.number}", cells, "node", name, name))
    rows += [
        Row(f"fact/{name}", ((name, "dim"), (value, ""), ("", ""), ("", ""))) for name, value in ring.facts.items()
    ]
    return rows


def operation_rows(log: OperationLog) -> list[Row]:
    """Return a row of durations per agent and operation, those closest to their timeout first."""
    return [_agent_row(times) for times in log.by_agent()]


def _agent_row(times: AgentTimes) -> Row:
    slow = times.slowest
    median = sorted(times.took)[len(times.took) // 2]
    word = "bad" if times.timeout_fraction >= _NEXT else "warn" if times.timeout_fraction >= _NEAR else "ok"
    return Row(
        f"{times.agent}/{times.task}",
        (
            (times.agent, ""),
            (times.task, "mark"),
            (f"{len(times.took)}, {times.failed} failed" if times.failed else str(len(times.took)), ""),
            (f"{median} ms", ""),
            (f"{slow.took} ms" if slow else "-", word),
            (f"{times.timeout_fraction:4.0%} of {times.timeout / 1000:g} s", word),
            (f"{slow.resource} on {slow.node}" if slow else "", ""),
            (_sparkline(times.took), "dim"),
        ),
        "resource",
        slow.resource if slow else "",
        slow.node if slow else "",
        float(slow.when) if slow else 0.0,
    )


def _sparkline(values: list[int], most: int = 16) -> str:
    """Return a sparkline of an operation's most recent durations."""
    shown = values[-most:]
    top = max(shown) or 1
    return "".join(_BARS[min(value * len(_BARS) // (top + 1), len(_BARS) - 1)] for value in shown)
