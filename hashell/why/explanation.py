"""Data classes for the output of `why`: statements with their nested causes, rendered as text or JSON."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from hashell.lightclass import dataclass, field, replace
from hashell.model.hints import Advice, Remedy
from hashell.model.values.dates import format_local_time
from hashell.stack.pengine import INF
from hashell.stack.pengine.decision_log import Kind

if TYPE_CHECKING:
    from hashell.client.fencing.history import FencingEvent

_BEFORE_FENCING = 60.0  # seconds in which the reason for a fencing usually arose
# The cause kind for a node that is avoided because a negatively colocated resource prefers it.
AVOIDED = "avoided"
#: The question of an answer that reports a failed operation.
INCIDENT = "incident"
FIX = "fix the cause"  #: the manual step if nothing more specific is known
#: The kind of a cause that only carries a harmful remedy, and says what that gives up.
LAST_RESORT = "last-resort"
#: Cause kinds that are the user's own limits.
LIMITS = ("target-role", "stop-all", Kind.CLONE_MAX, Kind.CAPACITY)
# Cause kinds that do not ban a node: the user can still place the resource there, perhaps displacing another.
_SOFT = ("score", "tie", "stickiness", "promoted-max", AVOIDED, *LIMITS)
# Labels for remedies that do not remove their cause, by command prefix.
_PURPOSES = {
    "resource constraints ": "to list the constraints",
    "node attribute ": "if that value is wrong",
    "why ": "for details",
    "history ": "to see what was logged",
    "resource move ": "to move it there",
    "node fence ": "to fence it now",
    "corosync status": "to check connectivity",
}


class Failure(NamedTuple):
    """A failed operation. The text output gives its result, which includes the reason, only at the first mention."""

    resource: str
    action: str
    node: str
    result: str = ""

    @property
    def key(self) -> tuple[str, ...]:
        return self[:3]

    def __str__(self) -> str:
        return f"its {self.action} on {self.node} failed: {self.result}"


@dataclass(frozen=True, kw_only=True)
class Cause:
    """One reason for a resource's state. `id` names the responsible CIB element, and `remedy` is a command or "".

    `first` describes a manual repair that must precede the remedy, because the failure would otherwise recur.
    """

    kind: str  # a stable identifier; see `hashell.stack.pengine.decision_log.Kind` and this package's modules
    text: str
    id: str = ""
    remedy: str = ""
    first: str = ""
    node: str = ""
    value: int | None = None  # the score, if the cause has one
    because: tuple[Cause, ...] = ()
    failed: str = ""  #: the resource whose failed operation this is
    failure: Failure | None = None  #: the failed operation that `text` describes
    seen: str | None = None  #: the value of the node attribute that a rule tested
    doubt: float = 0.0  #: from 0 to 1; of equally harmful remedies, the one with the least doubt comes first

    def depth(self) -> int:
        """Return the number of levels in the tree formed by this cause and its underlying causes."""
        return 1 + max((cause.depth() for cause in self.because), default=0)

    def as_json(self) -> dict[str, Any]:
        data: dict[str, Any] = {"kind": self.kind, "text": self.text, "id": self.id, "remedy": self.remedy}
        if self.first:
            data["first"] = self.first
        if self.node:
            data["node"] = self.node
        if self.value is not None:
            data["value"] = self.value
        if self.because:
            data["because"] = [cause.as_json() for cause in self.because]
        return data


class Goal(NamedTuple):
    """The state that a remedy must bring about, for all of `resources` and, if it is given, on `node`."""

    state: str  #: running, promoted, managed, stoppable or, for a node, available
    resources: tuple[str, ...] = ()
    node: str = ""


class Occasion(NamedTuple):
    """The nodes and the period whose logs may explain a failure of `resource`, or else a node's loss."""

    nodes: tuple[str, ...]
    start: float
    end: float
    resource: str = ""

    @classmethod
    def of_fencing(cls, event: FencingEvent) -> Occasion:
        nodes = dict.fromkeys(filter(None, (event.target, event.delegate or event.origin)))
        return cls(tuple(nodes), event.when - _BEFORE_FENCING, event.when + 1)


class Quote(NamedTuple):
    """A line that a node logged. `source` is a path, `journal`, or `output` for the excerpt in the CIB."""

    time: float
    node: str
    source: str
    text: str


@dataclass(frozen=True, kw_only=True)
class Answer:
    """One finding of the `why` command, such as that a resource is stopped, together with its causes."""

    question: str  #: here, not-there, stopped, unmanaged, moves, waits, role, starts, changes, failures, incident
    text: str
    causes: tuple[Cause, ...] = ()
    node: str = ""  # for a clone, the node on which an instance stays or is missing
    output: tuple[str, ...] = ()  #: lines that a failed agent or unit printed
    goal: Goal | None = None  #: None if the answer describes no problem, and so needs no remedy
    failures: tuple[Failure, ...] = ()  #: the failed operations that `text` describes
    occasion: Occasion | None = None
    evidence: tuple[Quote, ...] = ()  #: the best lines of that occasion, from `output` and the logs
    unread: tuple[str, ...] = ()  #: the logs that could not be searched, each with the reason

    def as_json(self) -> dict[str, Any]:
        data = {"question": self.question, "text": self.text, "causes": [cause.as_json() for cause in self.causes]}
        evidence = [quote._asdict() for quote in self.evidence]
        optional = {"output": list(self.output), "evidence": evidence, "unread": list(self.unread)}
        return {**data, **{name: value for name, value in optional.items() if value}}


@dataclass(frozen=True, kw_only=True)
class Explanation:
    """The result of a `why` query: statements about a resource or node, each with its causes."""

    resource: str
    node: str = ""
    answers: tuple[Answer, ...] = field(default=())
    unseen: tuple[str, ...] = ()  # without quorum, the unreachable nodes that may be running resources

    def as_json(self) -> dict[str, Any]:
        told = {"resource": self.resource, "node": self.node, "answers": [a.as_json() for a in self.answers]}
        return {**told, "unseen": list(self.unseen)} if self.unseen else told

    def in_short(self, question: str = "") -> str:
        """Return one line with the answer to `question`, or else the first one, and the chain of its main causes."""
        if not self.answers:
            return f"no information about {self.resource or self.node}"
        answer = next((each for each in self.answers if each.question == question), self.answers[0])
        return ": ".join(filter(None, (answer.text, describe_chain(answer.causes))))

    def lines(self, called: Callable[[str], str] = str) -> list[str]:
        """Render the explanation as text: each statement followed by its causes, the decisive one first.

        The `called` callback formats suggested commands.
        """
        found = (
            [f"{' '.join(self.unseen)} may be running resources: this is only the view of the local partition."]
            if self.unseen
            else []
        )
        stated: set[object] = {failure.key for answer in self.answers for failure in answer.failures}
        for answer in self.answers:
            causes = [c for c in answer.causes if not (c.kind == "failed" and c.failure and c.failure.key in stated)]
            # An incident ends in quoted output, to which punctuation would seem to belong.
            found.append(answer.text + ("" if answer.question == INCIDENT else ":" if causes else "."))
            quotes = [f"{format_local_time(q.time)[-8:]} {q.node} {q.source}: {q.text}" for q in answer.evidence]
            found += [f"    | {line}" for line in quotes or answer.output]
            if answer.unread:
                _append_once(found, f"    not searched: {'; '.join(answer.unread)}")
            for cause in _merge_consequences(causes, stated):
                _write(cause, "  ", found, called, stated)
        return found


def _merge_consequences(causes: Sequence[Cause], stated: set[object]) -> Iterator[Cause]:
    """Yield the causes, with one for all nodes on which a failure that has been stated has the same consequence."""
    groups: dict[object, list[Cause]] = {}
    for index, each in enumerate(causes):
        is_known = each.failure and each.failure.key in stated and " there" in each.text.partition(str(each.failure))[2]
        groups.setdefault((each.failed, each.text.replace(each.node, "")) if is_known else index, []).append(each)
    for cause, *others in groups.values():
        nodes = " ".join(sorted(each.node for each in (cause, *others)))
        text = cause.text.removeprefix(str(cause.failure))[2:].removeprefix("so ").replace(" there", f" on {nodes}", 1)
        first = cause.first.replace(f" on {cause.node}", f" on {nodes}")
        remedy = Remedy("resource cleanup", cause.failed)
        yield replace(cause, text=text, id="", first=first, remedy=cause.remedy and remedy) if others else cause


def _append_once(found: list[str], line: str) -> None:
    if line.strip() not in map(str.strip, found):
        found.append(line)


def _write(cause: Cause, indent: str, found: list[str], called: Callable[[str], str], stated: set[object]) -> None:
    id = f"  [{cause.id}]" if cause.id else ""
    text, remedy = cause.text, called(cause.remedy) if cause.remedy else ""
    if (failure := cause.failure) and failure.key in stated:
        text = text.replace(f": {failure.result}", "", 1)
        if any(line.endswith(f": {remedy.removesuffix(f' {failure.node}')}") for line in found):
            remedy = ""  # the cleanup on all nodes has been suggested
    elif failure:
        stated.add(failure.key)
    found.append(f"{indent}- {text}{id}{':' if cause.because else ''}")
    if cause.first and not (cause.first.startswith(FIX) and any(f"- {FIX}" in line for line in found)):
        _append_once(found, f"{indent}    first: {Advice(cause.first).render(called)}")
    if remedy and not any(line.endswith(f": {remedy}") for line in found):
        purpose = next(
            (words for start, words in _PURPOSES.items() if cause.remedy.startswith(start)), "to change this"
        )
        found.append(f"{indent}    {'next' if cause.kind == 'next' else purpose}: {remedy}")
    for deeper in cause.because:
        _write(deeper, indent + "    ", found, called, stated)


def describe_chain(causes: Sequence[Cause]) -> str:
    """Join the text of the first cause and those of its main underlying causes."""
    return ": ".join(filter(None, (causes[0].text, describe_chain(causes[0].because)))) if causes else ""


def shorten(cause: Cause, most: int) -> Cause:
    """Limit a chain of causes to `most` levels by skipping links after the first, so that its root remains."""
    while cause.depth() > most:
        cause = replace(cause, because=max(cause.because, key=Cause.depth).because)
    return cause


def walk(causes: Iterable[Cause]) -> Iterator[Cause]:
    """Yield each of the given causes and, recursively, the causes underlying it."""
    for cause in causes:
        yield cause
        yield from walk(cause.because)


def is_soft_cause(cause: Cause) -> bool:
    """Return whether `resource move` could override this reason for a resource's placement.

    It can override a preference, such as a finite location score. It can override a colocation if the reasons for the
    other resource's placement can all be overridden too.
    """
    if cause.kind in (Kind.COLOCATION, Kind.DEPENDENT):
        return all(is_soft_cause(deeper) for deeper in cause.because)
    return cause.kind in _SOFT or (cause.value is not None and cause.value > -INF)


def shortest_first(causes: list[Cause]) -> list[Cause]:
    """Deduplicate the causes in an explanation, and stably sort them with the most direct ones first."""
    unique: dict[tuple[str, str, str, str], Cause] = {}
    for cause in causes:
        unique.setdefault((cause.kind, cause.id, cause.node, cause.text), cause)
    return sorted(unique.values(), key=Cause.depth)
