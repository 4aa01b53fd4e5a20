"""What a running replica reports about itself, and the node attributes that carry it. No I/O.

See docs/internals/replicas.md.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Mapping
from enum import StrEnum
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from lxml.etree import _Element

#: A private attribute per primitive, with the node's `Report` as JSON.
REPORT_PREFIX = "#replica-"
#: A private attribute whose change makes every node ask its servers at once.
REQUEST_ATTRIBUTE = "#ask-replicas"
#: An attribute per primitive in the CIB, with a primary's verdict on its standbys. Every node that asks has one.
VERDICT_PREFIX = "#standbys-"
NO_VERDICT = "none"
#: Begins the verdict and exit reason after a demotion, which condemns all asking nodes but those that follow.
FINAL_PREFIX = "The last writes are on "

#: A standby can have the waiting commit and lose only its answer, so that the positions stay equal.
UNACKNOWLEDGED = "it does not acknowledge the primary's commits"


class State(StrEnum):
    CURRENT = "current"  #: a standby that follows its primary, or a primary that accepts commits
    CONNECTING = "connecting"  #: not current, but only since a moment ago
    BEHIND = "behind"
    DISCONNECTED = "disconnected"
    PAUSED = "paused"  #: a standby that does not apply what it receives
    BLOCKED = "blocked"  #: a primary whose commits wait or fail
    UNKNOWN = "unknown"


class Answer(NamedTuple):
    """A server's own view. No text in it may contain a password."""

    state: State
    cause: str = ""  #: a clause that explains any state but CURRENT, such as "its replay is paused"
    is_primary: bool = False
    position: int | None = None  #: the end of the log that this server would keep as a primary
    applied: int | None = None  #: how far a standby has applied that log, unless it delays that on purpose
    history: str = ""  #: positions are comparable only if this is equal, or empty on the primary
    is_synchronous: bool = False  #: this primary acknowledges no commit alone
    lost: str = ""  #: a clause, if a primary knows that no standby follows it
    defects: tuple[str, ...] = ()  #: a clause for each effective setting that defeats a failover or its promise
    minimums: Mapping[str, int] = MappingProxyType({})  #: settings that must not be lower on a standby
    shared: Mapping[str, str] = MappingProxyType({})  #: settings that must be equal on a standby
    pending: tuple[str, ...] = ()  #: the settings whose new value waits for a restart, if the cluster manages them
    limit_changes: Mapping[str, int] = MappingProxyType({})  #: for those that bind a standby, by how much they rise


class Command(NamedTuple):
    """A program that a query needs to run. Passwords belong in `env` or `stdin`, which other users cannot read."""

    argv: tuple[str, ...]
    user: str | None = None  #: None means the executor's own, root
    env: Mapping[str, str] = MappingProxyType({})
    stdin: str | None = None


#: Asks the local server, given the resource's parameters and the node's name. It yields commands, and receives their
#: output. If a command fails or the query raises ValueError or LookupError, the state is unknown.
Query = Callable[[Mapping[str, str], str], Generator[Command, str, Answer]]


class Finding(NamedTuple):
    """A primary's conclusion about itself or a standby."""

    state: State
    cause: str = ""
    lag: int | None = None  #: whole seconds since the primary had a write that the standby still lacks
    defects: tuple[str, ...] = ()


class Report(NamedTuple):
    """What a node publishes about one running instance."""

    answer: Answer
    run: str = ""  #: changes with each start, promotion and demotion
    requests: tuple[str, ...] = ()  #: the values of REQUEST_ATTRIBUTE before the server was asked
    findings: Mapping[str, Finding] = MappingProxyType({})  #: by node, and only in a primary's report


class Replica(NamedTuple):
    """One running instance, as the front ends show it."""

    resource: str  #: the id of the primitive
    node: str
    is_primary: bool
    finding: Finding
    pending: tuple[str, ...] = ()  #: as in `Answer`


def list_replicas(resource: str, reports: Mapping[str, Report]) -> list[Replica]:
    """Return the instances of a primitive that have a report, with a primary's findings where there are any."""
    findings = {node: found for report in reports.values() for node, found in report.findings.items()}
    replicas = []
    for node, report in sorted(reports.items()):
        answer = report.answer
        own = Finding(answer.state, answer.cause, defects=answer.defects)
        if own.state is not State.UNKNOWN and (findings or answer.is_primary):  # the primary's next answer decides
            own = Finding(State.CONNECTING, "it has just started")
        replicas.append(Replica(resource, node, answer.is_primary, findings.get(node, own), answer.pending))
    return replicas


def list_asking_nodes(cib: _Element, resource: str) -> list[str]:
    """Return the nodes whose executor asks the server of a primitive."""
    path = f"transient_attributes/*/nvpair[@name='{VERDICT_PREFIX}{resource}']"
    return [state.get("uname", "") for state in cib.iterfind("status/node_state") if state.find(path) is not None]


def format_verdict(verdict: Mapping[str, bool]) -> str:
    """Return the attribute value that says which standbys are known to be current, and which are known not to be."""
    return " ".join(f"{'+' if verdict[node] else '-'}{node}" for node in sorted(verdict)) or NO_VERDICT


def parse_verdict(value: str, asking: Iterable[str] = ()) -> dict[str, bool]:
    if value.startswith(FINAL_PREFIX):
        return {node: False for node in asking if node not in value.removeprefix(FINAL_PREFIX).split()}
    return {word[1:]: word[0] == "+" for word in value.split() if word[0] in "+-"}


def describe_gap(primary: Answer, standby: Answer) -> str:
    """Return why a standby cannot take over with everything that a primary had, or "" if it can."""
    if standby.state is not State.CURRENT and primary.is_primary:  # a demotion may end the link
        return standby.cause
    if primary.lost:
        return primary.lost
    return "" if has_reached(primary, standby) else "it lacks the latest writes"


def has_reached(primary: Answer, standby: Answer) -> bool:
    """Return whether a standby has all that a primary had when it answered. Without positions, nothing is missing."""
    if primary.position is None:
        return True
    is_comparable = primary.history in ("", standby.history)
    return is_comparable and standby.position is not None and standby.position >= primary.position
