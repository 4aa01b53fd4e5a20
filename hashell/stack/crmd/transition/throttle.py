"""Throttling of parallel operations by node load and job limits (docs/protocols/daemons.md 3.9)."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import IntEnum

from hashell.model.values.scalars import integer
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.graph.transition import Action

# Multiplier of the job limit for operations on remote connections.
_CONNECTIONS = 4


class Mode(IntEnum):
    """A node's load level, transmitted as `crm-limit-mode`."""

    NONE = 0
    LOW = 1
    MEDIUM = 16
    HIGH = 256
    EXTREME = 4096


def load_mode(load1: float, cores: int, threshold: float) -> Mode:
    """Return the load level for a 1-minute load average and `load-threshold` (0..1)."""
    units = 0.6 if cores == 1 else float(cores)
    for factor, mode in ((2.0, Mode.HIGH), (1.6, Mode.MEDIUM), (1.2, Mode.LOW)):
        if load1 > threshold * units * factor:
            return mode
    return Mode.NONE


@dataclass(slots=True)
class NodeLoad:
    """A node's last reported load level and its maximum number of parallel jobs."""

    mode: Mode = Mode.LOW
    limit: int = 0

    def jobs(self, otherwise: int = 1) -> int:
        """Return how many operations the node may run in parallel at its current load.

        `otherwise` is the maximum to assume if the node reported none.
        """
        limit = self.limit or otherwise
        if self.mode is Mode.NONE:
            return max(1, limit)
        if self.mode is Mode.LOW:
            return max(1, limit // 2)
        return max(1, limit // 4) if self.mode is Mode.MEDIUM else 1

    def describe_limit(self) -> str:
        """Return a log message with this node's limit on parallel operations, and whether high load lowered it.

        The message lets an administrator see that a delayed start is being throttled and has not been lost.
        """
        if self.jobs() == self.limit:
            return f"this node runs up to {self.limit} operations in parallel"
        return (
            f"high load: parallel operations limited to {self.jobs()} of {self.limit}; reduce the load or raise the "
            "load-threshold property"
        )


class LoadReporter:
    """Broadcasts this node's load level and job limit.

    `own_limit` overrides the cluster's `node-action-limit` on this node. A limit of 0 selects `default_limit`.
    """

    def __init__(self, context: Context, default_limit: int, own_limit: int | None = None) -> None:
        self.ctx = context
        self._default_limit = default_limit
        self._own_limit = own_limit
        self._load: NodeLoad | None = None
        self._told = False

    @property
    def limit(self) -> int:
        """The number of operations that this node may run in parallel without load."""
        configured = self.ctx.options.node_action_limit if self._own_limit is None else self._own_limit
        return configured if configured > 0 else self._default_limit

    def joined(self) -> None:
        """Make this node report its load again, because a new DC may not know it.

        A configured limit cannot wait for the next measurement, since most operations directly follow a join.
        """
        self._told = False
        if self.limit != self._default_limit:
            self.report_load(NodeLoad((self._load or NodeLoad()).mode, self.limit))

    def report_load(self, load: NodeLoad) -> None:
        """Broadcast this node's load level and job limit, unless its peers already have these values."""
        if load != self._load:
            self.ctx.log("info" if load.jobs() == load.limit else "notice", load.describe_limit())
        elif self._told:
            return
        self._load, self._told = load, True
        extra = {"crm-limit-mode": str(load.mode.value), "crm-limit-max": str(load.limit)}
        self.ctx.send(self.ctx.request("throttle", "crmd", "crmd", origin="throttle_send_command", extra=extra))


@dataclass(slots=True)
class Throttle:
    """The DC's limits on parallel operations per node, based on the load that each node reports.

    `local_limit` is the default for nodes that reported no limit.
    """

    local_limit: int = 4
    nodes: dict[str, NodeLoad] = field(default_factory=dict)

    def said(self, node: str, mode: str | None, limit: str | None) -> None:
        """Record the load level and job limit that a node reported. An unknown level counts as low load."""
        number = integer(mode, 1)
        found = next((m for m in Mode if m == number), Mode.LOW)
        self.nodes[node.lower()] = NodeLoad(found, max(0, integer(limit)))

    def forget(self, node: str) -> None:
        self.nodes.pop(node.lower(), None)

    def job_limit(self, node: str) -> int:
        """Return how many operations may run on a node at once."""
        return self.nodes.get(node.lower(), NodeLoad()).jobs(self.local_limit)

    def batch_limit(self, wanted: int, active: int) -> int:
        """Return the cluster-wide limit on parallel actions (0 for none), lowered while any node is overloaded."""
        limit = wanted
        for load in self.nodes.values():
            if load.mode in (Mode.HIGH, Mode.EXTREME):
                share = max(1, active // (2 if load.mode is Mode.HIGH else 4))
                limit = share if limit <= 0 else min(limit, share)
        return limit

    def allows(self, action: Action, charges: Mapping[str, Mapping[int, Action]], migration_limit: int) -> bool:
        """Return whether an action can start without exceeding its nodes' limits on parallel jobs and migrations.

        `charges` maps each node to the actions that currently count against its limit. Operations on fence devices are
        counted separately, because a slow device would otherwise delay every resource. Operations on remote connections
        are also counted separately, because they run no agent and there may be hundreds of them.
        """
        if action.kind != "rsc_op":
            return True
        kind = action.counted_as
        for node in action.charged_nodes:
            jobs = [job for job in charges.get(node, {}).values() if job.counted_as == kind]
            if len(jobs) >= self.job_limit(node) * (_CONNECTIONS if kind == "connection" else 1):
                return False
            if action.is_migration and migration_limit > 0:
                moves = sum(job.is_migration for job in jobs)
                if moves >= migration_limit:
                    return False
        return True
