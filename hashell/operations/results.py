"""The results of the API. Field names are the JSON keys, so `dataclasses.asdict` gives the JSON form."""

from __future__ import annotations

from dataclasses import dataclass

from hashell.operations.actions import DECLARATIONS

#: The ways in which a change can disrupt a running service.
DISRUPTIONS = frozenset({"restart", "move", "stop", "demote", "fence"})
#: The actions of `Cluster.plan_action` and `Cluster.run_action`.
ACTIONS = tuple(verb for verb, declaration in DECLARATIONS.items() if declaration.is_public)


@dataclass(frozen=True)
class Message:
    """An error, warning or note. `code` and `reason` are stable; the wording is not."""

    code: str
    reason: str
    severity: str  #: error, warning or note
    text: str
    remedy: str
    file: str
    line: int  #: 0 if the message has no location
    column: int
    risk: str = ""  #: the name of the risk that the message reports, as `accept_risks` takes it


@dataclass(frozen=True)
class Node:
    """The state of a node."""

    name: str
    state: str  #: online, standby, maintenance, pending, offline or UNCLEAN
    kind: str  #: member, remote or guest
    dc: bool
    standby: bool
    maintenance: bool
    resources: tuple[str, ...]  #: the active primitives


@dataclass(frozen=True)
class Resource:
    """The state of a resource or clone instance."""

    key: str  #: unique, whereas clone instances share an id
    id: str
    parent: str  #: the key of its container, if any
    depth: int
    kind: str  #: primitive, group, clone, promotable or bundle
    agent: str
    role: str
    state: str  #: the role for display, qualified if it is unknown or out of date
    nodes: tuple[str, ...]
    target_role: str
    managed: bool
    failed: bool
    problem: bool
    flags: tuple[str, ...]  #: labels for display


@dataclass(frozen=True)
class Replica:
    """What the server of a running instance reports about its replication."""

    resource: str  #: the id of the primitive
    node: str
    primary: bool
    state: str  #: current, connecting, behind, disconnected, paused, blocked or unknown
    cause: str  #: of any state but current
    lag: int | None  #: seconds since the primary had a write that this standby lacks, if that is known
    defects: tuple[str, ...]  #: the settings that defeat a failover
    pending: tuple[str, ...]  #: the settings whose new value waits for a restart


@dataclass(frozen=True)
class Problem:
    """A problem in the cluster status that the API returns, with its suggested remedy.

    It may also be a notice about a deliberate state, such as maintenance mode.
    """

    severity: str  #: error, warning or note
    kind: str  #: cluster, node, resource or constraint
    subject: str
    node: str
    text: str
    remedy: str  #: a shell command
    since: int  #: epoch seconds, or 0 if unknown


@dataclass(frozen=True)
class Status:
    """The state of the cluster."""

    name: str
    dc: str
    quorum: bool
    maintenance: bool
    partial: bool  #: ACLs hide part of the cluster
    version: str  #: of the CIB
    nodes: tuple[Node, ...]
    resources: tuple[Resource, ...]  #: each container is followed by its members
    problems: tuple[Problem, ...]
    notices: tuple[Problem, ...]
    replicas: tuple[Replica, ...] = ()


@dataclass(frozen=True)
class Check:
    """The result of one health check."""

    id: str
    state: str  #: ok, note, unknown or problem
    node: str
    resource: str
    message: str
    advice: str
    command: str
    examined: str = ""  #: the nodes, resources or sources for which "ok" holds, separated by spaces


@dataclass(frozen=True)
class Health:
    """Whether a failover would work now."""

    state: str  #: ok, unknown or problem
    checks: tuple[Check, ...]


@dataclass(frozen=True)
class Cause:
    """One reason for a resource's or node's state, with its underlying causes and a remedy."""

    kind: str
    text: str
    id: str  #: of the responsible configuration object
    node: str
    remedy: str
    because: tuple[Cause, ...]


@dataclass(frozen=True)
class Quote:
    """A line that was logged at the time of a failure."""

    time: float  #: epoch seconds
    node: str
    source: str  #: a path, `journal`, or `output` for the agent's or unit's output that the CIB records
    text: str


@dataclass(frozen=True)
class Answer:
    """The answer to one question about a resource's or node's state, with its causes."""

    question: str
    text: str
    causes: tuple[Cause, ...]
    output: tuple[str, ...]  #: of a failed agent
    evidence: tuple[Quote, ...] = ()  #: the lines that best explain a failure, in order of time


@dataclass(frozen=True)
class Explanation:
    """The reasons for the state of a resource or node."""

    resource: str
    node: str
    answers: tuple[Answer, ...]
    lines: tuple[str, ...]  #: as `hashell why` prints them
    warnings: tuple[Message, ...] = ()  #: such as a timeout below the agent's advice; `lines` begins with them


@dataclass(frozen=True)
class Event:
    """A change of the cluster's state."""

    id: str
    time: float  #: epoch seconds
    kind: str  #: cluster, node, resource, failure or fencing
    subject: str
    node: str
    state: str  #: the new state of a node
    text: str
    bad: bool


@dataclass(frozen=True)
class Configuration:
    """The configuration in the crm language, with masked secrets."""

    text: str
    revision: str  #: identifies this text in `Cluster.edit`

    def __eq__(self, other: object) -> bool:
        """Compare the texts and their secrets. The same configuration can have several revisions."""
        from hashell.authoring.declarative_config.revisions import Revision  # slow to import

        if not isinstance(other, Configuration):
            return NotImplemented
        return self.text == other.text and Revision.parse(self.revision).matches(other.revision)

    def __hash__(self) -> int:
        return hash(self.text)


@dataclass(frozen=True)
class Change:
    """A change to one configuration object, with the object's text before and after.

    Secrets are redacted, so `before` and `after` are equal if only a password changed.
    """

    id: str
    kind: str  #: a statement keyword, or secret, attribute, failure or state
    action: str  #: create, update or delete
    before: str
    after: str
    secrets: tuple[str, ...] = ()  #: the redacted parameters that get another value


@dataclass(frozen=True)
class Step:
    """An action that the cluster takes because of a change."""

    action: str  #: such as start, stop, move, restart, reload, promote, demote or fence
    resource: str
    node: str
    origin: str  #: the node on which the resource was active
    disruption: str  #: one of DISRUPTIONS, or empty
    blocked: bool  #: it cannot run yet, for example without quorum
    text: str


@dataclass(frozen=True)
class Kept:
    """A run-time setting or constraint that `apply` preserved although the configuration files omit it.

    `name` is empty for a constraint.
    """

    id: str
    name: str
    value: str


@dataclass(frozen=True)
class Plan:
    """The preview of an API request: the configuration changes and cluster actions that it would cause."""

    id: str  #: a hash of the changes and the disruptive steps
    changed: bool
    changes: tuple[Change, ...]
    steps: tuple[Step, ...]
    disruptions: tuple[str, ...]  #: the values that `allow` needs
    kept: tuple[Kept, ...]
    extra: tuple[str, ...]  #: objects and options that the files do not name
    diagnostics: tuple[Message, ...]
    risks: tuple[str, ...] = ()  #: the values that `accept_risks` needs


@dataclass(frozen=True)
class Result:
    """The outcome of an API call that changes the cluster, including its planned changes and actions."""

    changed: bool  #: the cluster was modified
    committed: bool  #: all of `changes` were made
    plan_id: str
    changes: tuple[Change, ...]
    steps: tuple[Step, ...]
    kept: tuple[Kept, ...]
    extra: tuple[str, ...]
    diagnostics: tuple[Message, ...]
