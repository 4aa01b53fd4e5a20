"""Data classes of the status board, which the monitor draws and `hashell status` prints as JSON and XML.

Building a board reads a CIB and never contacts a daemon, so it works the same for a live cluster, a file and a
simulation.
"""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from hashell.client.fencing.history import FencingEvent
from hashell.lightclass import dataclass, field
from hashell.model.hints import Remedy
from hashell.model.result_codes import OcfCode, describe_exit_code
from hashell.model.rolling_markers import RollingMarker
from hashell.status.membership.absent_nodes import Membership
from hashell.status.pending_nodes import MissingController

if TYPE_CHECKING:
    from hashell.client.fencing.gaps import FencingGap
    from hashell.model.faults import ActiveFault
    from hashell.model.operation.duplicates import Duplicate
    from hashell.model.replica_state import Replica
    from hashell.model.wait_reasons import Wait
    from hashell.stack.wire.cib.storage_report import StorageReport
    from hashell.status.dashboard.problem import Problem
    from hashell.status.membership.lease_view import LeaseView
    from hashell.status.membership.node_lists import NodeLists
    from hashell.status.membership.start_alone import StartAloneView


# Roles in which a resource provides no service.
_NOT_UP = ("Stopped", "Starting", "Stopping")
# Transitional roles, shown while an operation is pending.
_UNDER_WAY = ("Starting", "Stopping", "Migrating", "Promoting", "Demoting")
# Label for resources that another partition may be running.
NOT_SEEN = "not seen from here"
# The monitor result for a service that exited unexpectedly.
_DEAD = describe_exit_code(OcfCode.NOT_RUNNING)


@dataclass(frozen=True)
class NodeView:
    """The status of one node, for display.

    `state` is online, standby, maintenance, pending, offline, UNCLEAN, or "drawn" for a node that exists only in the
    configuration.
    """

    name: str
    id: str
    state: str
    dc: bool = False
    kind: str = "member"  # member, remote or guest; bundle nodes are guests
    running: int = 0  #: active resource instances
    launcher: str = ""  # the resource that hosts a guest node
    left: bool = False  #: the connection to a remote node was stopped on purpose
    lost: bool = False  # unreachable and not yet fenced
    vanished: bool = False  # offline without a clean shutdown, while fencing is disabled
    connecting: str = ""  # the cluster node that is connecting to this remote or guest node
    since: int = 0  # start of that attempt in epoch seconds, 0 = unknown
    standby: bool = False  # set even if `state` shows something more urgent
    fail_standby: bool = False  # in standby because of on-fail=standby
    maintenance: bool = False  # set even if `state` shows something more urgent
    maintenance_host: str = ""  # the member from which this remote or guest node inherits its maintenance
    shutdown: bool = False  # it has requested its shutdown
    health_issues: str = ""  # the health attributes that ban resources from the node
    health_remedy: Remedy = Remedy()  # the command that deletes the worst of them
    stops_before_join: tuple[str, ...] = ()  # lease-blocked resources that it must stop before rejoining
    missing_controller: MissingController | None = None

    @property
    def healthy(self) -> bool:
        return self.state == "online"

    @property
    def maintenance_owner(self) -> str:
        """The node that `node ready` must name to end this node's maintenance."""
        return self.maintenance_host or self.name

    @property
    def can_start(self) -> bool:
        """Whether a hashell command can bring this node back online.

        This is false for a remote node that was lost unexpectedly, because its host must become reachable first.
        """
        return self.kind != "remote" or self.left

    def start_command(self) -> Remedy:
        """Return the command that brings this offline node back, or none for a guest node."""
        if self.kind == "guest":
            return Remedy()
        if self.kind == "remote":
            return Remedy(f"resource {'start' if self.left else 'refresh'}", self.name)
        return Remedy("cluster start", self.name)


@dataclass(frozen=True)
class ResourceView:
    """The status of a resource or instance. `depth` is its nesting level in groups, clones and bundles (0 = top)."""

    key: str  #: unique on the board
    id: str
    kind: str  #: primitive, group, clone, promotable, bundle
    depth: int
    agent: str = ""  #: class:provider:type of a primitive
    role: str = ""  #: Started, Stopped, Promoted, Unpromoted, Starting …
    nodes: tuple[str, ...] = ()
    left: tuple[str, ...] = ()  # lost, unfenced nodes that it has already failed over from
    target_role: str = ""
    managed: bool = True
    maintenance: bool = False
    part_in_maintenance: bool = False  # an active part of it is in maintenance
    failed: bool = False
    blocked: bool = False
    orphan: bool = False
    hidden_by_acl: bool = False  # ACLs hide its configuration, so its state is unknown
    pending: str = ""
    lost: bool = False  # active only on lost nodes, so its state is unknown
    inactive: bool = False  # it, or a part of it, should run but is inactive
    failed_instances: int = 0  # in a running clone, the number of primitives that failures keep stopped
    lacks_promoted: bool = False  # running, but without the promoted instance it should have
    next_action: str = ""  # the imminent action: "start" (including promotion) or "probe"
    disabled_by: str = ""  # the deliberately stopped resource that keeps it down: itself or a dependency
    demoted: bool = False  # deliberately left without a promoted instance
    disabled_at: int = 0  # time of the deliberate stop or demotion in epoch seconds, 0 = unknown
    ticket: str = ""  # a required ticket that this site lacks
    unseen: bool = False  # it may be running in another partition
    unmonitored: int = 0  # if it runs without a monitor for its role, an unused interval in seconds
    replication: str = ""  # the state and lag of its replica, unless that is a primary that is well
    is_unfit: bool = False  # its replica has a problem

    @property
    def problem(self) -> bool:
        missing = (self.inactive or self.lacks_promoted) and not (self.next_action or self.unseen)
        return self.failed or self.blocked or self.lost or self.failed_instances > 0 or missing or self.is_unfit

    @property
    def unwatched(self) -> bool:
        """Whether the resource is active but unmonitored, because of maintenance or a missing monitor operation."""
        return bool(self.nodes) and (self.maintenance or self.part_in_maintenance or self.unmonitored > 0)

    @property
    def state(self) -> str:
        """The resource's role as displayed, with a note if it is unknown or out of date."""
        if self.next_action == "probe" or self.unseen:
            return "Unknown"
        before = (self.maintenance or self.part_in_maintenance) and bool(self.nodes) and self.role not in _NOT_UP
        return "Lost" if self.lost else f"was {self.role}" if before else self.role

    @property
    def is_changing(self) -> bool:
        """Whether the resource is starting, stopping, migrating or changing its role. `pending` is then empty."""
        return self.role in _UNDER_WAY

    @property
    def serves(self) -> bool:
        """Whether the resource is fully started and neither lost nor failed."""
        return bool(self.nodes) and not self.lost and not self.failed and self.role not in _NOT_UP

    def flags(self) -> list[str]:
        """Return the resource's status labels, such as FAILED, blocked or unmanaged, most urgent first."""
        disabled = self.target_role.lower() == "stopped"
        marks = {
            "FAILED": self.failed,
            "SHOULD RUN": self.inactive and not (self.next_action or self.unseen),
            "NOT PROMOTED": self.lacks_promoted and not self.next_action,
            "about to start": self.next_action == "start",
            "being probed": self.next_action == "probe",
            NOT_SEEN: self.unseen,
            f"waits for {self.disabled_by}": bool(self.disabled_by)
            and self.disabled_by != self.id
            and not self.nodes
            and not disabled,
            f"no ticket {self.ticket}": bool(self.ticket) and not self.nodes,
            "blocked": self.blocked,
            "orphaned": self.orphan,
            "hidden by ACLs": self.hidden_by_acl,
            "maintenance": self.maintenance,
            "unmanaged": not self.managed and not self.maintenance,
            "not monitored": bool(self.unmonitored) and not self.maintenance,
            "disabled": disabled,
        }
        return [name for name, on in marks.items() if on] + list(filter(None, (self.replication, self.pending)))


def failure_text(operation: str, resource: str, node: str, result: str, reason: str, often: str = "") -> str:
    """Describe a failure, such as `start of db failed 3 times on node2 (Error occurred): no disk` or `db died on
    node2`.
    """
    said = f": {reason}" if reason else ""
    if operation == "monitor" and result == _DEAD:
        return f"{resource} died{often} on {node}{said}"
    return f"{operation} of {resource} failed{often} on {node} ({result}){said}"


@dataclass(frozen=True)
class FailureView:
    """A failed operation recorded in the CIB."""

    resource: str
    node: str
    operation: str
    result: str  #: in words
    reason: str
    when: int  #: the last time, epoch seconds, 0 = unknown
    count: int = 1  # the fail count on that node
    agent_unavailable: bool = False  # a probe reporting only that the agent cannot run on that node
    parameter: str = ""  # the resource parameters that the reason mentions
    settings: str = ""  # all of its parameters on that node, without secrets
    hint: str = ""  # what this kind of failure usually means
    log: str = ""  # the service's log file on that node, or the command that shows it
    recent_count: int = 0  # number of failures between `recent_since` and `when`, 0 = unknown
    recent_since: int = 0  #: epoch seconds
    superseded: bool = False  # superseded by a later start or stop, and the resource is not banned from the node
    output: str = ""  #: an excerpt of the output of the agent or unit

    @property
    def key(self) -> str:
        """The name under which repetitions of this failure are counted."""
        return f"{self.resource} {self.node} {self.operation}"


@dataclass(frozen=True)
class MoveConstraintView:
    """An unexpired constraint created by `resource move` or `resource ban`."""

    id: str
    resource: str
    node: str
    banned: bool  # a ban rather than a preference
    until: str = ""  # expiry time, "" = never
    promoted: bool = False  # applies only to the promoted role
    is_record: bool = False  # an agent may have created it to keep diverged data out

    def text(self) -> str:
        """Describe the constraint's effect and expiry."""
        does = "is banned from" if self.banned else "prefers"
        if self.promoted:
            does = "cannot be promoted on" if self.banned else "prefers to be promoted on"
        what = f"{self.resource} {does} {self.node}"
        return f"{what} until {self.until} ({self.id})" if self.until else f"{what} ({self.id})"


@dataclass(frozen=True)
class ConfinedView:
    """A status entry for a resource that location constraints leave at most one node, or keep off a faulty one."""

    resource: str
    places: tuple[str, ...]  # the remaining allowed nodes
    rules: tuple[str, ...]
    nodes: tuple[str, ...]  # the nodes that it is banned from
    values: str = ""  # the node attributes that the rules saw there
    is_disconnected: bool = False  # a connectivity check has failed on one of those nodes

    def text(self) -> str:
        """Describe which location constraints ban the resource from which nodes."""
        text = f"{' '.join(self.rules)} keep{'s' * (len(self.rules) == 1)} it off {' '.join(self.nodes)}"
        return f"{text}: {self.values}" if self.values else text


@dataclass(frozen=True)
class Board:
    """The complete status of a cluster at one point in time."""

    cluster_name: str = ""
    dc: str = ""
    have_quorum: bool = False
    partial: bool = False  # ACLs hide part of the CIB, so cluster health is unknown
    config_only: bool = False  # a configuration file without node state
    maintenance: bool = False
    stonith_enabled: bool = True
    without_watchdog: tuple[str, ...] = ()  # nodes that lack the watchdog that the cluster relies on
    unfenced: tuple[tuple[str, FencingGap], ...] = ()  # nodes that cannot be fenced, and why
    unresponsive_daemons: tuple[tuple[str, str, int], ...] = ()  # (node, unresponsive daemon, since when)
    stalled_since: int | None = None  # when the ring stopped delivering messages; 0 if unknown, None if it works
    no_device: bool = False  # fencing is enabled, but there is neither a device nor a watchdog
    version: tuple[int, int, int] = (0, 0, 0)
    last_change: str = ""
    changed_by: str = ""  #: the user who made it
    nodes: tuple[NodeView, ...] = ()
    resources: tuple[ResourceView, ...] = ()
    failures: tuple[FailureView, ...] = ()
    duplicates: tuple[Duplicate, ...] = ()  # resources that were active twice and have not been cleaned up
    fencing: tuple[FencingEvent, ...] = ()
    fenced: tuple[FencingEvent, ...] = ()  # the events that are recent or whose target is still offline
    move_constraints: tuple[MoveConstraintView, ...] = ()
    stop_all: bool = False  # stop-all-resources
    no_quorum: str = ""  # no-quorum-policy
    confined: tuple[ConfinedView, ...] = ()
    granted_tickets: tuple[str, ...] = ()
    standby_tickets: tuple[str, ...] = ()  # granted tickets that are in standby
    # The fence devices of each UNCLEAN node, and of all online nodes if a device has failed.
    fencers: tuple[tuple[str, tuple[str, ...]], ...] = ()
    voters: tuple[tuple[str, bool], ...] = ()  # each voter and whether it is a current member
    unable_to_join: tuple[str, ...] = ()  # nodes that keep failing to join the membership
    membership: Membership = field(default_factory=Membership)
    risks: tuple[Problem, ...] = ()  #: failed probes and, in the monitor, failed health checks
    unpromotable: tuple[Problem, ...] = ()  #: the standbys that their scores bar, as input for `replica_problems`
    replicas: tuple[Replica, ...] = ()
    replica_problems: tuple[Problem, ...] = ()  #: those marked as notices may be over soon, and are not in the status
    diagnoses: tuple[Problem, ...] = ()  #: causes and tried remedies, from `hashell.overview.diagnosis`
    start_alone: StartAloneView | None = None  # of the queried node, while its only peer is absent
    storage: tuple[StorageReport, ...] = ()
    faults: tuple[ActiveFault, ...] = ()
    node_lists: NodeLists | None = None  # the queried node's configured and running node lists
    rolling_steps: tuple[RollingMarker, ...] = ()  # the current steps of a rolling migration or upgrade
    lease: LeaseView | None = None  # of the queried node, if it is blocked or lacks a configured lease
    pinned_feature_set: str = ""  # the older feature set that hashell nodes are held at
    warnings: tuple[tuple[str, str, str], ...] = ()  # configuration warnings: object id, message and remedy
    waits: tuple[Wait, ...] = ()  #: as the DC publishes them
    foreign_dc: bool = False  # the DC runs Pacemaker, while the queried node runs hashell

    @property
    def leader(self) -> str:
        """The DC's name for display: "NONE" if there is no DC, "?" if ACLs hide it, "-" if the CIB has no status."""
        return "?" if self.partial else "-" if self.config_only else self.dc or "NONE"

    @property
    def is_whole(self) -> bool:
        """Whether the cluster has quorum and no unclean node, so that nothing postpones starts indefinitely."""
        return self.have_quorum and not any(node.state == "UNCLEAN" for node in self.nodes)

    @property
    def changed_at(self) -> float:
        """The time of the last configuration change in epoch seconds, or 0 if unknown."""
        try:
            return time.mktime(time.strptime(self.last_change, "%a %b %d %H:%M:%S %Y"))
        except (ValueError, OverflowError):
            return 0.0

    def describe_replicas(self) -> list[dict[str, Any]]:
        """Return the replicas with the keys of the JSON output."""
        return [
            dict(r.finding._asdict(), resource=r.resource, node=r.node, primary=r.is_primary, pending=r.pending)
            for r in self.replicas
        ]

    def count_running(self) -> tuple[int, int]:
        """Return the (running, total) resource counts for the status summary.

        A resource that the cluster has stopped monitoring does not count as running. A fully stopped clone adds one to
        the total.
        """
        ends = self._leaves()
        given_up = sum(r.failed_instances for r in self.resources)
        return sum(r.serves and not r.unwatched for r in ends), len(ends) + given_up

    def unwatched(self) -> int:
        """Count the running resources that are unmonitored because of maintenance or a missing monitor operation."""
        return sum(r.serves and r.unwatched for r in self._leaves())

    def count_probing(self) -> int:
        """Return the number of resources whose state is unknown until their probes finish."""
        return sum(r.next_action == "probe" for r in self._leaves())

    @property
    def unseen(self) -> tuple[str, ...]:
        """The names of unreachable nodes whose state is unknown because this partition lacks quorum or a DC.

        They may form a working partition of their own and be running resources.
        """
        known = (self.have_quorum and self.dc) or self.partial or self.config_only
        members = [] if known else [n for n in self.nodes if n.kind == "member"]
        # An isolated Pacemaker node that was not DC records all peers except the DC as cleanly shut down.
        states = ("UNCLEAN", "offline") if any(n.vanished for n in members) else ("UNCLEAN",)
        return tuple(n.name for n in members if n.state in states)

    def unknown(self) -> int:
        """Return the number of resources that may be running in another partition."""
        return sum(r.unseen for r in self._leaves())

    def _leaves(self) -> list[ResourceView]:
        known = list(self.resources)
        return [r for r, after in zip(known, [*known[1:], None]) if after is None or after.depth <= r.depth]

    def find_outermost(self, is_wanted: Callable[[ResourceView], bool]) -> list[ResourceView]:
        """Return the resources that match a predicate, omitting those nested in another matching resource."""
        found: list[ResourceView] = []
        within: int | None = None
        for view in self.resources:
            if within is None or view.depth <= within:
                within = view.depth if is_wanted(view) else None
                if within is not None:
                    found.append(view)
        return found

    def lost(self) -> set[str]:
        """Return the names of nodes that are unreachable and not yet fenced."""
        return {node.name for node in self.nodes if node.lost}

    def on(self, node: str) -> list[str]:
        """Return the primitives active on a node, including failed, blocked and stopping ones."""
        return list(dict.fromkeys(r.id for r in self.resources if r.kind == "primitive" and node in r.nodes))

    def find_standby_cause(self, name: str) -> str:
        """Return a failed resource on a node that is in standby because of `on-fail=standby`, or ""."""
        failed = any(node.name == name and node.fail_standby for node in self.nodes)
        return next((each.resource for each in self.failures if failed and each.node == name), "")

    def parts(self, whole: ResourceView) -> set[str]:
        """Return the ids of a resource and its descendants, without instance numbers."""
        after = self.resources[self.resources.index(whole) + 1 :]
        inside = itertools.takewhile(lambda view: view.depth > whole.depth, after)
        return {view.id.partition(":")[0] for view in (whole, *inside)}

    def is_moving(self, held: MoveConstraintView) -> bool:
        """Return whether a resource is still moving in response to the given `resource move` constraint."""
        if held.banned:
            return False
        return self.is_busy(held.resource) or any(view.next_action == "start" for view in self._inside(held.resource))

    def is_busy(self, name: str) -> bool:
        """Return whether the resource or one of its descendants is changing state."""
        return any(view.is_changing for view in self._inside(name))

    def _inside(self, name: str) -> list[ResourceView]:
        names = {part for whole in self.resources if whole.id == name for part in self.parts(whole)}
        return [view for view in self.resources if view.id.partition(":")[0] in names]

    def primaries(self, name: str) -> list[str]:
        """Return the nodes on which the resource is promoted."""
        return [node for node, promoted in self.places(name).items() if promoted]

    def places(self, name: str) -> dict[str, bool]:
        """Map each node on which the resource is active to whether it is promoted there."""
        found: dict[str, bool] = {}
        depth = -1
        for view in self.resources:
            if depth >= 0 and view.depth <= depth:
                depth = -1
            if view.id == name and depth < 0:
                depth = view.depth
            if depth >= 0 or view.id == name:
                promoted = view.kind == "primitive" and view.role == "Promoted"
                found.update({node: promoted or found.get(node, False) for node in view.nodes})
        return found
