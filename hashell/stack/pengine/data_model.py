"""The scheduler's data model: nodes, resources, constraints, actions and relations.

The classes share one module because they all refer to each other; `working_set` holds the instances of one run. See
docs/protocols/scheduler-model.md 1.

List order affects results. A list that the specification prepends to is stored in creation order and iterated with
`reversed()`, except Location.nodes, which is stored in iteration order. Tables are dicts in insertion order. They are
never iterated where that order could affect the output, unless the specification sorts first.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from hashell.stack.pengine.enums import Act, MultiplyActive, Needs, NodeVariant, ProbeMode, Role, Variant

if TYPE_CHECKING:
    from lxml.etree import _Element


class Node:
    """A node and its state. There is one object per node, compared with `is`; per-resource scores are in ScoredNode."""

    def __init__(self, id: str, name: str, variant: str = NodeVariant.CLUSTER, score: int = 0) -> None:
        self.id = id
        self.name = name
        self.variant = variant
        self.score = score  # initial score of this node's ScoredNode entries
        self.probe_mode = ProbeMode.ALWAYS  # initial probe mode of this node's ScoredNode entries
        self.online = False
        self.unclean = False
        self.shutdown = False
        self.pending = False
        self.maintenance = False
        self.seen = False
        self.unpacked = False
        self.standby = False
        self.fail_standby = False
        self.expected_up = False
        self.remote_reset = False
        self.remote_fenced = False
        self.remote_maint = False
        self.probes_allowed = True
        self.attrs: dict[str, str] = {}
        self.utilization: dict[str, str] = {}
        self.remote: Resource | None = None  #: connection resource of a remote or guest node
        self.priority = 0
        self.running_rsc: list[Resource] = []
        # Primitives that may be active here, by the reason why no history shows it. Each is a list of its instances.
        self.erased_rsc: list[list[Resource]] = []
        self.unreported_rsc: list[list[Resource]] = []
        self.digest_cache: dict[str, Any] = {}
        self.num_resources = 0  #: resources assigned here in this run

    def copy(self) -> ScoredNode:
        """Return a new `ScoredNode` for this node, in which one resource can keep its own score for the node.

        It starts with the node's own score and `resource-discovery` mode.
        """
        return ScoredNode(self, self.score, self.probe_mode)

    def is_guest(self) -> bool:
        """Return whether this is a guest or bundle node, which runs inside a VM or container resource."""
        return self.remote is not None and self.variant == NodeVariant.REMOTE and self.remote.launcher is not None

    def guest_launcher(self) -> Resource | None:
        """Return the VM or container resource of a guest or bundle node, or None for any other node."""
        return self.remote.launcher if self.remote is not None and self.variant == NodeVariant.REMOTE else None

    def is_remote(self) -> bool:
        """Return whether this is a Pacemaker Remote node other than a guest or bundle node."""
        return self.variant == NodeVariant.REMOTE and (self.remote is None or self.remote.launcher is None)

    def is_pacemaker_remote(self) -> bool:
        """Return whether this is a remote, guest or bundle node."""
        return self.variant == NodeVariant.REMOTE

    def __repr__(self) -> str:
        return f"<Node {self.name}>"


class ScoredNode:
    """A node paired with its placement score for one resource or location constraint."""

    __slots__ = ("node", "score", "count", "probe_mode")

    def __init__(self, node: Node, score: int = 0, probe_mode: int = ProbeMode.ALWAYS, count: int = 0) -> None:
        self.node = node
        self.score = score
        self.count = count
        self.probe_mode = probe_mode

    @property
    def id(self) -> str:
        return self.node.id

    @property
    def name(self) -> str:
        return self.node.name

    def copy(self) -> ScoredNode:
        return ScoredNode(self.node, self.score, self.probe_mode, self.count)

    def __repr__(self) -> str:
        return f"<ScoredNode {self.node.name}={self.score}>"


class Resource:
    """A primitive, group, clone or bundle, or one instance of a clone (id "ID:N")."""

    __slots__ = (
        "id", "xml", "ops_xml", "variant", "parent", "children", "group", "clone", "bundle", "removed",
        "managed", "blocked", "removed_launched", "notify", "unique", "fence_device", "promotable", "unassigned",
        "stop_if_failed", "remote_nesting_allowed", "critical", "failed", "is_remote_connection", "start_pending",
        "exclusive_probes", "migratable", "ignore_failure", "replica_container", "maintenance", "needs_quorum",
        "needs_fencing", "needs_unfencing", "assigning", "updating_nodes", "restarting", "reload", "stop_unexpected",
        "meta", "parameter_cache", "utilization", "priority", "promotion_priority", "stickiness",
        "ban_after_failures", "failure_expiration_ms", "remote_reconnect_ms", "multiply_active_policy", "orig_role",
        "next_role", "history_id", "pending_action", "pending_node", "active_nodes", "probed_nodes", "allowed_nodes",
        "assigned_node", "lock_node", "lock_time", "partial_migration_source", "partial_migration_target",
        "dangling_migration_sources", "launcher", "launched", "location_constraints", "ticket_constraints",
        "this_with_colocations", "with_this_colocations", "actions", "actions_by_key", "actions_by_task",
        "child_of_bundle", "op_cache", "scratch",
    )  # fmt: skip

    def __init__(self, id: str, xml: _Element, variant: int, parent: Resource | None) -> None:
        self.id = id
        self.xml = xml
        self.ops_xml: _Element | None = None
        self.variant = variant
        self.parent = parent
        self.children: list[Resource] = []
        self.group: GroupData = None  # type: ignore[assignment]  # exactly one of the three, by variant
        self.clone: CloneData = None  # type: ignore[assignment]
        self.bundle: BundleData = None  # type: ignore[assignment]
        self._init_flags()
        self._init_values()

    def _init_flags(self) -> None:
        self.removed = False  #: orphan
        self.managed = True
        self.blocked = False
        self.removed_launched = False
        self.notify = False
        self.unique = False
        self.fence_device = False
        self.promotable = False
        self.unassigned = True
        self.stop_if_failed = False
        self.remote_nesting_allowed = False
        self.critical = True
        self.failed = False
        self.is_remote_connection = False
        self.start_pending = False
        self.exclusive_probes = False
        self.migratable = False
        self.ignore_failure = False
        self.replica_container = False
        self.maintenance = False
        self.needs_quorum = False
        self.needs_fencing = False
        self.needs_unfencing = False
        self.assigning = False
        self.updating_nodes = False
        self.restarting = False
        self.reload = False
        self.stop_unexpected = False

    def _init_values(self) -> None:
        self.meta: dict[str, str] = {}
        self.parameter_cache: dict[str, dict[str, str]] = {}
        self.utilization: dict[str, str] = {}
        self.priority = 0
        self.promotion_priority = 0
        self.stickiness = 0
        self.ban_after_failures = 0
        self.failure_expiration_ms = 0
        self.remote_reconnect_ms = 0
        self.multiply_active_policy = MultiplyActive.RESTART
        self.orig_role = Role.STOPPED
        self.next_role = Role.UNKNOWN
        self.history_id: str | None = None
        self.pending_action: str | None = None
        self.pending_node: Node | None = None
        self.active_nodes: list[Node] = []
        self.probed_nodes: dict[str, ScoredNode] = {}  #: by node id
        self.allowed_nodes: dict[str, ScoredNode] = {}  #: by node id
        self.assigned_node: ScoredNode | None = None
        self.lock_node: Node | None = None
        self.lock_time = 0
        self.partial_migration_source: Node | None = None
        self.partial_migration_target: Node | None = None
        self.dangling_migration_sources: list[Node] = []  #: in creation order
        self.launcher: Resource | None = None
        self.launched: list[Resource] = []
        self.location_constraints: list[Location] = []  #: in creation order
        self.ticket_constraints: list[TicketConstraint] = []
        self.this_with_colocations: list[Colocation] = []  #: self is the dependent; sorted by primary
        self.with_this_colocations: list[Colocation] = []  #: self is the primary; sorted by dependent
        self.actions: list[Action] = []  #: in creation order
        self.actions_by_key: dict[str, list[Action]] = {}  #: lower-cased key -> in creation order
        self.actions_by_task: dict[str, list[Action]] = {}  #: in creation order
        self.child_of_bundle: bool | None = None  #: cache of is_bundled()
        self.op_cache: dict[Any, Any] = {}
        self.scratch: dict[str, Any] = {}  #: later stages' per-resource data

    @property
    def next_node(self) -> Node | None:
        """The node the resource is assigned to, or None."""
        return self.assigned_node.node if self.assigned_node is not None else None

    def fail(self) -> None:
        """Mark the resource as failed and needing a stop to recover."""
        self.failed = self.stop_if_failed = True

    def top(self, include_bundle: bool = False) -> Resource:
        """Return the resource's outermost ancestor (Pacemaker's "uber parent"), or itself if it has no parent.

        A bundle counts as an ancestor only if `include_bundle` is true.
        """
        rsc = self
        while rsc.parent is not None and (include_bundle or rsc.parent.variant != Variant.BUNDLE):
            rsc = rsc.parent
        return rsc

    def is_anonymous_clone(self) -> bool:
        return self.variant == Variant.CLONE and not self.unique

    def is_bundled(self) -> bool:
        """Return whether the resource is inside a bundle."""
        if self.child_of_bundle is None:
            top = self.top(include_bundle=True)
            self.child_of_bundle = top is not self and top.variant == Variant.BUNDLE
        return self.child_of_bundle

    def bundle_replica(self) -> Replica | None:
        """Return the bundle replica whose container, IP, child or connection is this resource, or None."""
        rsc: Resource | None = self
        while rsc is not None and rsc.variant != Variant.BUNDLE:
            rsc = rsc.parent
        if rsc is None:
            return None
        for replica in rsc.bundle.replicas:
            if self is replica.container or self is replica.ip or self is replica.child or self is replica.remote:
                return replica
        return None

    def leaves(self) -> Iterator[Resource]:
        """Yield the descendants that have no children, in order, or the resource itself if it has none."""
        if not self.children:
            yield self
        else:
            for child in self.children:
                yield from child.leaves()

    def walk(self) -> Iterator[Resource]:
        """Yield this resource and its descendants, depth first."""
        yield self
        for child in self.children:
            yield from child.walk()

    def is_ancestor_of(self, other: Resource) -> bool:
        rsc = other.parent
        while rsc is not None:
            if rsc is self:
                return True
            rsc = rsc.parent
        return False

    def xml_id(self) -> str:
        return self.xml.get("id") or self.id

    def display_id(self) -> str:
        """Return the id to display, which omits the instance number for anonymous clones."""
        return self.id if self.unique else self.xml_id()

    def agent_class(self) -> str:
        return self.xml.get("class") or ""

    def __repr__(self) -> str:
        return f"<Resource {self.id}>"


class GroupData:
    def __init__(self) -> None:
        self.ordered = True
        self.colocated = True


class CloneData:
    def __init__(self) -> None:
        self.clone_max = 0
        self.clone_node_max = 1
        self.promoted_max = 0
        self.promoted_node_max = 0
        self.total_clones = 0
        self.ordered = False
        self.child_xml: _Element | None = None
        self.added_promoted_constraints = False  #: "promotion constrained" (docs/protocols/scheduler-actions.md 8.3)
        self.added_promotion_scores = False


class Replica:
    """One bundle replica: a container with its optional IP address, remote connection and inner resource."""

    def __init__(self, offset: int, child: Resource | None = None) -> None:
        self.offset = offset
        self.ipaddr: str | None = None
        self.container: Resource = None  # type: ignore[assignment]  # set as soon as the replica is unpacked
        self.ip: Resource | None = None
        self.child = child
        self.remote: Resource | None = None
        self.node: ScoredNode | None = None  #: the bundle node


class BundleData:
    def __init__(self, image: str | None) -> None:
        self.image = image
        self.nreplicas = 1
        self.nreplicas_per_host = 1
        self.replicas: list[Replica] = []
        self.child: Resource | None = None  #: the implicit clone
        self.nesting = 0  # depth of the recursive calls currently assigning this bundle


class Location:
    __slots__ = ("id", "rsc", "role_filter", "probe_mode", "nodes")

    def __init__(self, id: str, rsc: Resource, role_filter: int, probe_mode: int, nodes: list[ScoredNode]) -> None:
        self.id = id
        self.rsc = rsc
        self.role_filter = role_filter
        self.probe_mode = probe_mode
        self.nodes = nodes


class Colocation:
    __slots__ = (
        "id", "dependent", "primary", "dependent_role", "primary_role", "score", "node_attribute", "explicit",
        "influence",
    )  # fmt: skip

    def __init__(self, id: str, dependent: Resource, primary: Resource, score: int) -> None:
        self.id = id
        self.dependent = dependent
        self.primary = primary
        self.dependent_role = Role.UNKNOWN
        self.primary_role = Role.UNKNOWN
        self.score = score
        self.node_attribute = "#uname"
        self.explicit = False
        self.influence = False


class Ordering:
    """A rule that one action must precede another, before it is resolved to scheduled actions.

    `task1` and `task2` are operation keys or None.
    """

    __slots__ = ("flags", "rsc1", "task1", "action1", "rsc2", "task2", "action2")

    def __init__(self, flags: int) -> None:
        self.flags = flags
        self.rsc1: Resource | None = None
        self.task1: str | None = None
        self.action1: Action | None = None
        self.rsc2: Resource | None = None
        self.task2: str | None = None
        self.action2: Action | None = None


class Ticket:
    def __init__(self, id: str) -> None:
        self.id = id
        self.granted = False
        self.standby = False
        self.last_granted = -1  #: epoch seconds
        self.state: dict[str, str] = {}


class TicketConstraint:
    def __init__(self, id: str, rsc: Resource, ticket: Ticket, role: int, loss_policy: str) -> None:
        self.id = id
        self.rsc = rsc
        self.ticket = ticket
        self.role = role
        self.loss_policy = loss_policy


class Handover:
    """A live migration that has ended on its source, but whose remaining steps have not run."""

    def __init__(
        self,
        rsc: Resource,
        source: str,
        target: Node,
        departure: _Element | None = None,
        *,
        leftover: Node | None = None,
        needs_migrate_from: bool = False,
    ) -> None:
        self.rsc = rsc
        self.source = source  #: the node's name
        self.target = target
        self.departure = departure  #: the successful `migrate_to`, if the source's history has it
        self.leftover = leftover  #: the node that needs a stop, although the resource does not run there
        self.needs_migrate_from = needs_migrate_from
        self.is_placed = False  #: the target's history has been considered


class Relation:
    """An edge in the action graph: a preceding or following action, and the flags of the ordering.

    Edges are stored in `Action.before` and `Action.after`.
    """

    __slots__ = ("action", "flags", "graphed")

    def __init__(self, action: Action, flags: int) -> None:
        self.action = action
        self.flags = flags
        self.graphed = False


class Action:
    """An operation that the scheduler considers for a transition, such as starting a resource."""

    __slots__ = (
        "id", "key", "task", "node", "rsc", "flags", "meta", "extra", "needs", "reason", "priority", "before",
        "after", "after_flags", "runnable_before", "required_runnable_before", "cancel_task", "op_xml", "interval_ms",
    )  # fmt: skip

    def __init__(self, id: int, key: str, task: str, rsc: Resource | None, node: Node | None) -> None:
        self.id = id
        self.key = key  # operation key (Pacemaker's "uuid")
        self.task = task
        self.node = node
        self.rsc = rsc
        self.flags = Act.RUNNABLE
        self.meta: dict[str, str] = {}
        self.extra: dict[str, str] = {}  #: evaluated operation instance attributes
        self.needs = Needs.NOTHING
        self.reason: str | None = None
        self.priority = 0
        self.before: list[Relation] = []  # actions that this one waits for, in creation order
        self.after: list[Relation] = []  # actions that wait for this one, in creation order
        self.after_flags: dict[int, int] = {}  #: id of a later action -> flags of all relations to it
        self.required_runnable_before = 0  # how many preceding actions must be runnable (min_runnable)
        self.runnable_before = 0
        self.cancel_task: str | None = None  #: task of the cancelled recurring operation
        self.op_xml: _Element | None = None
        self.interval_ms = 0

    @property
    def optional(self) -> bool:
        return bool(self.flags & Act.OPTIONAL)

    @property
    def runnable(self) -> bool:
        return bool(self.flags & Act.RUNNABLE)

    @property
    def pseudo(self) -> bool:
        return bool(self.flags & Act.PSEUDO)

    def __repr__(self) -> str:
        return f"<Action {self.id} {self.key} on {self.node.name if self.node else None}>"
