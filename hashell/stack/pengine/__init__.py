"""The scheduler (policy engine): a pure function from a CIB to a transition graph.

`run()` and `scheduler_stages.py` list the stages. Each stage is a package, finishes all resources before the next
starts, and imports only from the rows above it in this table:

| module | subject |
| --- | --- |
| `enums`, `data_model`, `working_set` | enumerations, model objects, and the data of one run |
| `decision_log`, `diagnostics` | causes of decisions, and configuration errors and warnings |
| `node_ranking`, `resource_queries` | node comparison, and the roles and locations of resources |
| `replica_lists` | the clones that have a list of current replicas, and the promotions that it bans |
| `operations/` | operation settings, parameters and digests |
| `constructors/` | the constructors of actions, orderings and colocations |
| `unpack/` | parsing of options, nodes, resources, history and constraints; initial node scores |
| `assign/` | resource placement |
| `actions/` | action creation: probes, operations, notifications, fencing, shutdown |
| `order/` | ordering constraints applied to actions, and propagation of action flags |
| `graph/` | the transition graph, as XML and as Graphviz DOT |

Unpacking already creates actions and orderings, because failed resources must be stopped whatever comes later.
`transition_summary` summarizes the transition per resource.

Code outside the scheduler imports only from this package and from `decision_log`. The package offers the functions
below and the names in `_EXPORTS`, which it loads on first use, so that reading the status does not load every stage.
"""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property
from importlib import import_module
from typing import TYPE_CHECKING

from hashell.lightclass import dataclass

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.diagnostics import Diagnostic
    from hashell.model.values.dates import DateTime
    from hashell.stack.pengine.actions.recurring import recurring_ops as recurring_ops
    from hashell.stack.pengine.assign.promotable import promotion_score as promotion_score
    from hashell.stack.pengine.constructors.resource_actions import effective_quorum_policy as effective_quorum_policy
    from hashell.stack.pengine.data_model import Action as Action
    from hashell.stack.pengine.data_model import Colocation as Colocation
    from hashell.stack.pengine.data_model import Node as Node
    from hashell.stack.pengine.data_model import Resource as Resource
    from hashell.stack.pengine.enums import INF as INF
    from hashell.stack.pengine.enums import Act as Act
    from hashell.stack.pengine.enums import MultiplyActive as MultiplyActive
    from hashell.stack.pengine.enums import Needs as Needs
    from hashell.stack.pengine.enums import OnFail as OnFail
    from hashell.stack.pengine.enums import QuorumPolicy as QuorumPolicy
    from hashell.stack.pengine.enums import Role as Role
    from hashell.stack.pengine.enums import TicketLoss as TicketLoss
    from hashell.stack.pengine.enums import Variant as Variant
    from hashell.stack.pengine.enums import parse_role as parse_role
    from hashell.stack.pengine.graph.dot import build_dot as build_dot
    from hashell.stack.pengine.node_ranking import is_node_available as is_node_available
    from hashell.stack.pengine.node_ranking import name_key as name_key
    from hashell.stack.pengine.node_ranking import utilization_value as utilization_value
    from hashell.stack.pengine.operations.digests import operation_digests as operation_digests
    from hashell.stack.pengine.operations.op_config import configured_ops as configured_ops
    from hashell.stack.pengine.operations.op_config import find_op as find_op
    from hashell.stack.pengine.operations.op_config import op_meta as op_meta
    from hashell.stack.pengine.operations.op_config import parse_on_fail as parse_on_fail
    from hashell.stack.pengine.operations.parameters import parameters as parameters
    from hashell.stack.pengine.replica_lists import find_fixed_hosts as find_fixed_hosts
    from hashell.stack.pengine.replica_lists import find_list as find_list
    from hashell.stack.pengine.replica_lists import has_holds as has_holds
    from hashell.stack.pengine.replica_lists import is_outdated as is_outdated
    from hashell.stack.pengine.resource_queries import ACTIVE as ACTIVE
    from hashell.stack.pengine.resource_queries import current_node as current_node
    from hashell.stack.pengine.resource_queries import is_active as is_active
    from hashell.stack.pengine.resource_queries import role_of as role_of
    from hashell.stack.pengine.resource_queries import single_location as single_location
    from hashell.stack.pengine.transition_summary import ResourceChange as ResourceChange
    from hashell.stack.pengine.transition_summary import resource_changes as resource_changes
    from hashell.stack.pengine.unpack import effective_now as effective_now
    from hashell.stack.pengine.unpack import unpack_cluster as unpack_cluster
    from hashell.stack.pengine.unpack.constraints import unpack_constraint_section as unpack_constraint_section
    from hashell.stack.pengine.unpack.constraints.location import unpack_location as unpack_location
    from hashell.stack.pengine.unpack.constraints.ticket import unpack_ticket as unpack_ticket
    from hashell.stack.pengine.unpack.history.entry import Entry as Entry
    from hashell.stack.pengine.unpack.history.entry import compare_entries as compare_entries
    from hashell.stack.pengine.unpack.history.failcounts import failcount as failcount
    from hashell.stack.pengine.unpack.node_health import health_class as health_class
    from hashell.stack.pengine.unpack.node_health import health_score as health_score
    from hashell.stack.pengine.unpack.node_scores import threshold_reached as threshold_reached
    from hashell.stack.pengine.unpack.resources.lookup import find_resource as find_resource
    from hashell.stack.pengine.unpack.resources.settings import is_disabled as is_disabled
    from hashell.stack.pengine.unpack.schema_upgrade import upgrade as upgrade
    from hashell.stack.pengine.working_set import WorkingSet as WorkingSet

# The public names by module. Type checkers find them through the imports above.
_EXPORTS = {
    "actions.recurring": ("recurring_ops",),
    "assign.promotable": ("promotion_score",),
    "constructors.resource_actions": ("effective_quorum_policy",),
    "data_model": ("Action", "Colocation", "Node", "Resource"),
    "enums": (
        "Act",
        "INF",
        "MultiplyActive",
        "Needs",
        "OnFail",
        "QuorumPolicy",
        "Role",
        "TicketLoss",
        "Variant",
        "parse_role",
    ),
    "graph.dot": ("build_dot",),
    "node_ranking": ("is_node_available", "name_key", "utilization_value"),
    "operations.digests": ("operation_digests",),
    "operations.op_config": ("configured_ops", "find_op", "op_meta", "parse_on_fail"),
    "operations.parameters": ("parameters",),
    "replica_lists": ("find_fixed_hosts", "find_list", "is_outdated", "has_holds"),
    "resource_queries": ("ACTIVE", "current_node", "is_active", "role_of", "single_location"),
    "transition_summary": ("ResourceChange", "resource_changes"),
    "unpack": ("effective_now", "unpack_cluster"),
    "unpack.constraints": ("unpack_constraint_section",),
    "unpack.constraints.location": ("unpack_location",),
    "unpack.constraints.ticket": ("unpack_ticket",),
    "unpack.history.entry": ("Entry", "compare_entries"),
    "unpack.history.failcounts": ("failcount",),
    "unpack.node_health": ("health_class", "health_score"),
    "unpack.node_scores": ("threshold_reached",),
    "unpack.resources.lookup": ("find_resource",),
    "unpack.resources.settings": ("is_disabled",),
    "unpack.schema_upgrade": ("upgrade",),
    "working_set": ("WorkingSet",),
}

if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        """Import an exported name from the module that defines it."""
        for module, names in _EXPORTS.items():
            if name in names:
                return getattr(import_module(f"{__name__}.{module}"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


@contextmanager
def collector_paused() -> Iterator[None]:
    """Disable cyclic garbage collection inside the block.

    A run creates hundreds of thousands of interlinked objects that all live until it ends, so collections free nothing
    and each takes longer than the last.
    """
    before = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if before:
            gc.enable()


@dataclass
class Schedule:
    """The result of one scheduler run. `decided` is False if the input was rejected (see `messages`)."""

    working_set: WorkingSet
    decided: bool = False
    transition_id: int = 1

    @property
    def messages(self) -> list[Diagnostic]:
        """The scheduler's errors and warnings about the configuration, in the order that it found them."""
        return self.working_set.messages

    @cached_property
    def graph(self) -> _Element | None:
        """The transition graph, built on first access, or None if the run scheduled nothing."""
        if not self.decided:
            return None
        from hashell.stack.pengine.graph.build import graph_element

        return graph_element(self.working_set, self.transition_id)

    @property
    def scores(self) -> list[str]:
        """The placement scores as text lines in crm_simulate's format, in the order they were produced."""
        return self.working_set.scores


def new_working_set(
    cib: _Element,
    *,
    now: DateTime,
    output_scores: bool = False,
    show_utilization: bool = False,
    sanitized: bool = False,
) -> WorkingSet:
    """Create an empty working set, which will hold all data of one scheduler run on `cib`.

    The CIB must already be upgraded to the newest major schema version. The run modifies it, so pass a copy. `now` is
    the time that the scheduler treats as current. For a saved scheduler input, `unpack.effective_now` returns the time
    of the original run.
    """
    from hashell.stack.pengine.working_set import WorkingSet

    ws = WorkingSet(cib, now)
    ws.output_scores = output_scores
    ws.show_utilization = show_utilization
    ws.sanitized = sanitized
    return ws


def run(ws: WorkingSet, *, transition_id: int = 1) -> Schedule:
    """Run all scheduler stages on the working set, unpacking the CIB first if necessary."""
    from hashell.stack.pengine.unpack import apply_criteria, unpack_cluster, unpack_constraints

    if not ws.unpacked:
        unpack_cluster(ws)
    if not ws.accepted:
        return Schedule(ws)
    unpack_constraints(ws)
    apply_criteria(ws)
    if ws.location_only:
        return Schedule(ws)
    from hashell.stack.pengine.scheduler_stages import decide

    decide(ws)
    return Schedule(ws, True, transition_id)


def schedule(
    cib: _Element, *, now: DateTime, output_scores: bool = False, show_utilization: bool = False, transition_id: int = 1
) -> Schedule:
    """Run the scheduler on a CIB that is already in the newest schema series (see `unpack.schema_upgrade`)."""
    ws = new_working_set(cib, now=now, output_scores=output_scores, show_utilization=show_utilization)
    return run(ws, transition_id=transition_id)
