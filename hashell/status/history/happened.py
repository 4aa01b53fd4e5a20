"""What the nodes' logs come down to: nodes that were lost, left, started or fenced, and what became of services. Pure.

Reads our logs, and Corosync's and Pacemaker's.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from hashell.lightclass import dataclass, field
from hashell.model.agentcodes import ExecStatus, outcome_words
from hashell.model.dates import stamp
from hashell.stack.wire.stonithd.operation import A_HUMAN
from hashell.status.history.logtext import LogLine
from hashell.status.history.losses import losses
from hashell.status.history.names import Names

#: Seconds within which several nodes say the same.
_SAME = 10.0
_NO_QUORUM = "no quorum: services stop"
_DONE = {
    "start": "started",
    "stop": "stopped",
    "promote": "was promoted",
    "demote": "was demoted",
    "migrate_from": "arrived",
}
_JOINED = re.compile(r"A new membership \(\S+\) was formed\..* joined: (\d[\d ]*)")
_LEFT = re.compile(r"A new membership \(\S+\) was formed\..* left: (\d[\d ]*)")
_QUORUM = re.compile(r"\b[Qq]uorum (lost|gained|acquired)\b")
_FENCED = re.compile(
    r"\b(?:reboot|off) of (\S+) by (a human|\S+) for \S+ succeeded|"
    r"'(?:reboot|off)' targeting (\S+) by (a human|\S+) for .*: (?:OK|ok)\b"
)
_OURS = re.compile(r"result of (\S+)_([a-z_]+)_(\d+) on (\S+): rc=(\d+) status=(\d+)")
_PACEMAKERS = re.compile(r"Result of (\w+) operation for (\S+) on (\S+): (.+)")
#: A service, and the node on which something happened to it.
_PLACE = re.compile(r"(\S+) .*? on ([^\s:]+)")
_FINE = ("0", "8")  #: running, and running promoted


@dataclass(frozen=True, slots=True)
class Happening:
    """`when` is epoch seconds; `kind` is node, cluster, fencing or service."""

    when: float
    text: str
    kind: str = field(default="", compare=False)

    def __str__(self) -> str:
        return f"{stamp(self.when)} {self.text}"


def happenings(lines: list[LogLine], names: Names) -> list[Happening]:
    """In order of time, each once, whoever tells of it."""
    lost = [(node, loss.last_sign(node)) for loss in losses(lines, names) for node in loss.nodes]
    found = [Happening(when, f"{node} was lost", "node") for node, when in lost]
    met: dict[str, float] = {}
    for line in lines:
        if _JOINED.search(line.text):
            met[line.node] = line.when
        for kind, text, node in _told(line, names):
            # In the eyes of a node that is cut off it is the others who have gone.
            alone = any(other == line.node and met.get(other, 0.0) < when < line.when for other, when in lost)
            missed = any(other == node and _near(line.when, when) for other, when in lost)
            if text == _NO_QUORUM and alone:
                found.append(Happening(line.when, f"{line.node} is cut off, and has no quorum", "node"))
            elif not (text.endswith(" left") and (alone or missed)):
                found.append(Happening(line.when, text, kind))
    return list(_once(sorted(found, key=lambda one: one.when)))


def _near(one: float, other: float) -> bool:
    return abs(one - other) <= _SAME


def _once(found: list[Happening]) -> Iterator[Happening]:
    """What several nodes tell is told once; a service that was stopped meanwhile has started again."""
    last: dict[str, Happening] = {}
    for one in found:
        place = _PLACE.match(one.text) if one.kind == "service" else None
        subject = " ".join(place.groups()) if place else one.text
        before = last.get(subject)
        if before is None or before.text != one.text or not _near(one.when, before.when):
            yield one
        last[subject] = one


def _told(line: LogLine, names: Names) -> Iterator[tuple[str, str, str]]:
    """What a line says has happened: its kind, the words, and the node that it is about."""
    # A node that starts forms a ring of its own first. What it says of others is when it met them.
    if (match := _JOINED.search(line.text)) and names.of_ids(match[1]) == (line.node,):
        yield "node", f"{line.node} started", line.node
    if match := _LEFT.search(line.text):
        yield from (("node", f"{node} left", node) for node in names.of_ids(match[1]))
    elif match := _QUORUM.search(line.text):
        yield "cluster", _NO_QUORUM if match[1] == "lost" else "there is quorum", ""
    elif match := _FENCED.search(line.text):
        node, by = match[1] or match[3], match[2] or match[4]
        by_hand = f"{node} was confirmed by hand to be down"
        yield "fencing", by_hand if by == A_HUMAN else f"{node} was fenced by {by}", node
    elif text := _operation(line.text, names):
        yield "service", text, ""


def _operation(text: str, names: Names) -> str:
    """What an operation has come to; "" for one that changed nothing."""
    if match := _OURS.search(text):
        name, task, interval, node, code, status = match.groups()
        fine, reason = code in _FINE and status == "0", outcome_words(int(code), int(status))
        if (task == "monitor" and interval == "0") or int(status) == ExecStatus.CANCELLED:
            return ""
    elif match := _PACEMAKERS.search(text):
        task, name, node, reason = match.groups()
        fine = reason.lower().startswith(("ok", "promoted"))
    else:
        return ""
    if fine:
        return f"{name} {_DONE[task]} on {node}" if task in _DONE and name not in names.devices else ""
    if task == "probe" or "ancelled" in reason:
        return ""
    return f"{name} FAILED on {node}: {task} says {reason}"
