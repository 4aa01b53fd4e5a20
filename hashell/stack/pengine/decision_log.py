"""An optional record of the cause of every score change, ban, block and ordering in a scheduler run.

To enable it, set `ws.ledger = Ledger()` before unpacking. When disabled, it costs one attribute check per decision. The
scheduler never reads the ledger, so it cannot affect a decision.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.enums import INF

if TYPE_CHECKING:
    from collections.abc import Mapping

    from hashell.stack.pengine.data_model import Action, Colocation, Location, Node, Ordering, Resource, ScoredNode


class Kind:
    """Causes of a score, ban or block. The values are stable because explanations include them in JSON output."""

    LOCATION = "location"  #: a location constraint or its rule
    HEALTH = "health"  #: node health
    STICKINESS = "stickiness"
    THRESHOLD = "failures"  #: migration-threshold reached
    FAILED_STOP = "failed-stop"
    FAILURE_BAN = "failure-ban"  #: a failure that bans the resource from the node
    FATAL_FAILURE = "fatal-failure"  # a failure that bans the resource from all nodes
    TICKET = "ticket"
    ORPHAN = "orphan"  # active but no longer configured
    LOCK = "shutdown-lock"
    EXCLUSIVE = "exclusive-discovery"
    COLOCATION = "colocation"
    DEPENDENT = "dependent"  # the node preferences of resources colocated with this one
    PARAMETERS = "parameters"  #: the parameters changed since the last operation
    ORDERING = "ordering"  # the interleaved clone that must start first has no instance on the node
    CAPACITY = "utilization"
    CLONE_MAX = "clone-max"
    CLONE_NODE_MAX = "clone-node-max"
    ELECTION = "election"  #: an outdated standby of PAF would keep the only current replica from being promoted
    REPLICA_HOST = "replica-host"  #: a bundle's current replica stays on the host that has its data
    UNMANAGED_HERE = "unmanaged-here"  #: an unmanaged resource stays where it is
    STOPPED = "stopped"  # the target role is Stopped
    MULTIPLE = "multiply-active"
    CONNECTION = "remote-connection"  # placement restrictions of remote connections, fence devices and guest nodes
    PROMOTION_SCORE = "promotion-score"
    PROMOTED_WITH = "promotion-colocation"  #: a colocation of the promoted role, in the promotion score
    ON_FAIL_BLOCK = "on-fail-block"
    ON_FAIL_STOP = "on-fail-stop"
    NO_FENCING = "no-fence-device"
    NODE_MAINTENANCE = "node-maintenance"
    TICKET_FREEZE = "ticket-freeze"
    QUORUM_FREEZE = "quorum-freeze"


class Entry:
    """A recorded cause, such as a constraint's score, that influenced where the scheduler placed a resource.

    `node` is None if it applies to all nodes, and `value` is None if it has no score.
    """

    __slots__ = ("kind", "rsc", "node", "value", "id", "other", "after")

    def __init__(
        self,
        kind: str,
        rsc: Resource,
        node: Node | None,
        value: int | None,
        id: str = "",
        other: Resource | None = None,
        after: int | None = None,
    ) -> None:
        self.kind = kind
        self.rsc = rsc
        self.node = node
        self.value = value
        self.id = id  # CIB id of the constraint, rule or history entry
        self.other = other  # the other resource that caused this entry, if any
        self.after = after  # the resulting score, if `value` was computed as a difference

    def __repr__(self) -> str:
        where = self.node.name if self.node is not None else "*"
        return f"<{self.kind} {self.id} {self.rsc.id}@{where} {self.value}>"


class ClearedFlag:
    """A record that an action's runnable, optional or migratable flag was cleared, and why."""

    __slots__ = ("action", "flag", "cause", "id")

    def __init__(self, action: Action, flag: int, cause: Action | None, id: str = "") -> None:
        self.action = action
        self.flag = flag  #: the bit of Act that was cleared
        self.cause = cause
        self.id = id  # colocation id, if a colocation is the cause


class Ledger:
    """The recorded causes of one scheduler run's decisions, in chronological order."""

    def __init__(self) -> None:
        self.entries: list[Entry] = []
        self.losses: list[ClearedFlag] = []
        self.orders: list[tuple[str, Ordering]] = []  #: CIB id of the rsc_order and one relation it leads to
        self.order_id = ""  #: rsc_order that is being unpacked

    def add(
        self,
        kind: str,
        rsc: Resource,
        node: Node | None = None,
        value: int | None = None,
        id: str = "",
        other: Resource | None = None,
    ) -> None:
        """Record a factor in the resource's placement on `node`, or on all nodes if None."""
        self.entries.append(Entry(kind, rsc, node, value, id, other))

    def location(self, rsc: Resource, location: Location, health: str) -> None:
        """Record the node scores that a location constraint gives a resource.

        `health` is the id of the location constraints that the scheduler generates from node health attributes. If the
        constraint has that id, its scores are attributed to node health rather than to a configured constraint.
        """
        kind = Kind.HEALTH if health and location.id == health else Kind.LOCATION
        for copy in location.nodes:
            self.entries.append(Entry(kind, rsc, copy.node, copy.score, location.id))

    def colocation(self, kind: str, rsc: Resource, before: Mapping[str, int], coloc: Colocation) -> None:
        """Record how a colocation constraint changed a resource's node scores.

        `before` has the previous scores by node id.
        """
        other = coloc.primary if kind == Kind.COLOCATION else coloc.dependent
        for id, entry in rsc.allowed_nodes.items():
            old = before.get(id)
            if old is not None and old != entry.score:
                change = entry.score - old
                self.entries.append(Entry(kind, rsc, entry.node, change, coloc.id, other, entry.score))

    def promotion(self, instance: Resource, node: Node, before: int, coloc: Colocation) -> None:
        """Record how much a colocation constraint changed a clone instance's promotion score.

        `before` is the previous score. If the new score is INFINITY or -INFINITY, that value is recorded instead of the
        difference.
        """
        change = instance.priority - before
        if abs(instance.priority) >= INF:
            change = instance.priority
        self.add(Kind.PROMOTED_WITH, instance, node, change, coloc.id, coloc.primary)

    def ordering(self, order: Ordering) -> None:
        """Record which `rsc_order` constraint produced an ordering, if one is currently being parsed."""
        if self.order_id:
            self.orders.append((self.order_id, order))

    def lost(self, action: Action, flag: int, cause: Action | None, id: str = "") -> None:
        """Record which other action or colocation caused an action to lose a flag such as runnable or optional."""
        self.losses.append(ClearedFlag(action, flag, cause, id))

    def mark(self) -> int:
        """Return the current position in the scheduler's decision log, so that later entries can be rolled back."""
        return len(self.entries)

    def forget(self, mark: int, rsc: Resource) -> None:
        """Roll a resource's decision log entries back to a saved position, to undo a trial node assignment.

        This includes the entries of its descendants.
        """
        parts = list(rsc.walk())
        self.entries[mark:] = [entry for entry in self.entries[mark:] if entry.rsc not in parts]


def scores_of(table: Mapping[str, ScoredNode]) -> dict[str, int]:
    """Return a copy of a resource's scores by node id, to compare with after a colocation is applied."""
    return {id: entry.score for id, entry in table.items()}
