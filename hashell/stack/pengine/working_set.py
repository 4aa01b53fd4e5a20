"""The working set: all data of one scheduler run, from cluster options to the transition graph."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from hashell.model.release import HASHELL_MARKER
from hashell.model.replica_list import ListPlan, read_lists, read_primaries
from hashell.stack.pengine.data_model import Action, Colocation, Handover, Location, Node, Ordering, Resource, Ticket
from hashell.stack.pengine.enums import QuorumPolicy

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.diagnostics import Diagnostic
    from hashell.model.values.dates import DateTime
    from hashell.stack.pengine.decision_log import Ledger


#: An action of the transition graph and the actions that it waits for.
Step = tuple[Action, list[Action]]


class WorkingSet:
    """All data of one scheduler run."""

    def __init__(self, cib: _Element, now: DateTime) -> None:
        self.cib = cib  # the run adds remote connections, and uname and rsc_id to failed history entries
        self.now = now
        self.recheck_by = 0  #: epoch seconds, 0 = none
        self.unpacked = False  #: configuration and status are in the model
        self.accepted = True  # False if the CIB needs a newer scheduler and was not unpacked
        self._init_flags()
        self._init_options()
        self.nodes: list[Node] = []  #: sorted by name (docs/protocols/scheduler-model.md 7.1)
        self.resources: list[Resource] = []  #: top level
        self.templates: dict[str, list[str] | None] = {}  #: the ids of their users, or None if there are none
        self.tags: dict[str, list[str]] = {}  #: the ids of their members
        self.tickets: dict[str, Ticket] = {}
        self.location_constraints: list[Location] = []  #: in creation order
        self.colocation_constraints: list[Colocation] = []  #: in creation order
        self.ordering_constraints: list[Ordering] = []  #: in creation order
        self.actions: list[Action] = []  #: in creation order
        self.next_action_id = 1
        self.steps: list[Step] = []  # the transition graph, in output order
        self.replica_lists = read_lists(cib)
        self.recorded_primaries = read_primaries(cib)
        self.replica_plans: list[ListPlan] = []
        self.graph_recheck_by = 0  # value of recheck_by when graph building started
        self.assignment_version = 0  #: grows with every assignment and every change of the order of instances
        self.singletons: dict[str, Action] = {}
        self.failed: list[_Element] = []
        self.deferred_checks: list[Callable[[], None]] = []  # history checks that wait until containers are assigned
        self.stop_needed: list[Resource] = []  #: in creation order
        self.handovers: list[Handover] = []
        self.dc_node: Node | None = None
        self.rsc_defaults: _Element | None = None
        self.op_defaults: _Element | None = None
        self.ninstances = 0
        self.disabled_resources = 0
        self.blocked_resources = 0
        self.messages: list[Diagnostic] = []  #: configuration errors and warnings, in order
        self.notes: list[str] = []  # notes about sanitized input, shown in simulation output
        self.scores: list[str] = []  #: lines of the score listing, filled when output_scores
        self.node_by_name: dict[str, Node] = {}  #: lower-cased name
        self.node_by_id: dict[str, Node] = {}  #: exact id
        self.caches: dict[str, Any] = {}  # per-stage lookup caches, by stage name
        self.ledger: Ledger | None = None  #: causes of decisions, kept only when asked for

    def _init_flags(self) -> None:
        self.quorate = False
        self.renamed = False  # the cluster's feature set uses the new fencing option names
        self.symmetric_cluster = True
        self.in_maintenance = False
        self.fencing_enabled = False
        self.have_fencing = False
        self.enable_unfencing = False
        self.concurrent_fencing = True
        self.fence_remote_without_quorum = False
        self.stop_removed_resources = True
        self.cancel_removed_actions = True
        self.stop_all = False
        self.start_failure_fatal = False
        self.startup_fencing = False
        self.shutdown_lock = False
        self.probe_resources = False
        self.have_remote_nodes = False
        self.location_only = False
        self.sanitized = False
        self.output_scores = False
        self.show_utilization = False

    def _init_options(self) -> None:
        self.no_quorum_policy = QuorumPolicy.STOP
        self.options: dict[str, str] = {}
        self.fence_action = "reboot"
        self.fence_timeout_ms = 60000
        self.priority_fencing_ms = 0
        self.node_pending_ms = 0
        self.shutdown_lock_ms = 0
        self.placement_strategy = "default"
        self.health_strategy = "none"
        self.health_scores: dict[str, int] = {"red": 0, "yellow": 0, "green": 0}

    def find_node(self, name: str | None) -> Node | None:
        """Return the node with this name, ignoring case, or None."""
        return self.node_by_name.get(name.lower()) if name else None

    def find_node_any(self, id: str | None, name: str | None) -> Node | None:
        """Find a node by id (ignoring case), falling back to its name."""
        if id:
            node = self.node_by_id.get(id.lower())
            if node is not None:
                return node
        return self.find_node(name)

    def has_hashell_dc(self) -> bool:
        """Return whether the input's DC runs hashell. Other inputs must give Pacemaker's result."""
        return HASHELL_MARKER in self.options.get("dc-version", "")

    def now_s(self) -> int:
        """Return the effective time in epoch seconds."""
        return self.now.epoch()

    def note_change(self, epoch: int | None) -> None:
        """Request that the scheduler run again at a future Unix time, unless an earlier rerun is already due."""
        if epoch is not None and epoch > self.now_s() and (self.recheck_by == 0 or epoch < self.recheck_by):
            self.recheck_by = epoch
