"""The cluster at a glance as plain data: what the monitor draws and `hashell status` prints as JSON and XML.

A board is a snapshot: building one reads a CIB, never a daemon, so it works alike for a live cluster, a file
and a simulation.
"""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.client.fencing import FencingEvent
from hashell.lightclass import dataclass, field
from hashell.model.agentcodes import OcfCode, exit_words
from hashell.model.turns import Turn
from hashell.status.ring.absence import Membership

if TYPE_CHECKING:
    from hashell.client.fencereach import Lack
    from hashell.model.waits import Wait
    from hashell.stack.wire.cib.storagereport import StorageReport
    from hashell.status.board.problem import Problem
    from hashell.status.ring.lease import LeaseView
    from hashell.status.ring.nodelists import NodeLists


#: Roles in which nobody is served yet, or any more.
_NOT_UP = ("Stopped", "Starting", "Stopping")
#: Roles that last as long as an operation.
_UNDER_WAY = ("Starting", "Stopping", "Migrating", "Promoting", "Demoting")
#: Of what the other part of a cluster may run.
NOT_SEEN = "not seen from here"
#: What the monitor of a service says that has ended by itself.
_DEAD = exit_words(OcfCode.NOT_RUNNING)


@dataclass(frozen=True)
class NodeView:
    """One node. `state` is one of online, standby, maintenance, pending, offline, UNCLEAN, drawn."""

    name: str
    id: str
    state: str
    dc: bool = False
    kind: str = "member"  #: member, remote or guest; what is inside a bundle is a guest
    running: int = 0  #: active resource instances
    within: str = ""  #: the resource that a guest ends with
    left: bool = False  #: the connection to a remote node was stopped on purpose
    lost: bool = False  #: nobody hears of it, and it was not fenced yet
    vanished: bool = False  #: it is offline and has not said that it stops, which without fencing nobody looks into
    connecting: str = ""  #: the member that is trying to reach a remote node or guest
    since: int = 0  #: when it began with that, epoch seconds, 0 = unknown
    standby: bool = False  #: also where its state is something more urgent
    fail_standby: bool = False  #: a failure has put it there (on-fail=standby)
    maintenance: bool = False  #: also where its state is something more urgent
    ill: str = ""  #: the attributes by which its health keeps services off it
    cure: str = ""  #: the command that takes them back
    puts_down: tuple[str, ...] = ()  #: what it still stops of the services that fell silent while it was cut off

    @property
    def healthy(self) -> bool:
        return self.state == "online"

    @property
    def can_start(self) -> bool:
        """Whether `way_back` is enough; a lost remote node needs its machine first."""
        return self.kind != "remote" or self.left

    def way_back(self) -> str:
        """The command that brings a node back that is offline; '' where another node decides it."""
        if self.kind == "guest":
            return ""
        if self.kind == "remote":
            return f"resource {'start' if self.left else 'refresh'} {self.name}"
        return f"cluster start {self.name}"


@dataclass(frozen=True)
class ResourceView:
    """One resource or one instance of it; `depth` is its place in groups, clones and bundles (0 = top level)."""

    key: str  #: unique on the board
    id: str
    kind: str  #: primitive, group, clone, promotable, bundle
    depth: int
    agent: str = ""  #: class:provider:type of a primitive
    role: str = ""  #: Started, Stopped, Promoted, Unpromoted, Starting …
    nodes: tuple[str, ...] = ()
    left: tuple[str, ...] = ()  #: lost nodes that had it and are not fenced yet, while it runs elsewhere
    target_role: str = ""
    managed: bool = True
    maintenance: bool = False
    left_alone: bool = False  #: that runs and is in maintenance, or a part of it is
    failed: bool = False
    blocked: bool = False
    orphan: bool = False
    veiled: bool = False  #: access rules hide its configuration, so that nobody can say how it is
    pending: str = ""
    lost: bool = False  #: only lost nodes had it: nobody knows whether it still runs
    idle: bool = False  #: it, or a part of it, is to run and does not
    given_up: int = 0  #: primitives that have failed where they would run, in a clone of which others run
    unled: bool = False  #: its instances run, one is to be promoted, and none is
    coming: str = ""  #: what is about to end that: "start" (or a promotion), or "probe", as it may run already
    rests: str = ""  #: what was stopped on purpose, so that it is not to run: itself, or something that it needs
    demoted: bool = False  #: it has no primary, on purpose
    ended: int = 0  #: when it was stopped last, of what rests, or demoted; epoch seconds, 0 = unknown
    ticket: str = ""  #: that it needs, and this site has not
    unseen: bool = False  #: it may run on members of which nobody knows here
    unmonitored: int = 0  #: it runs and has no monitor for its role: a free interval for one, in seconds

    @property
    def problem(self) -> bool:
        missing = (self.idle or self.unled) and not (self.coming or self.unseen)
        return self.failed or self.blocked or self.lost or self.given_up > 0 or missing

    @property
    def unwatched(self) -> bool:
        """Whether nobody has looked since it was started, or since its maintenance began."""
        return bool(self.nodes) and (self.maintenance or self.left_alone or self.unmonitored > 0)

    @property
    def state(self) -> str:
        """The role as far as it is known."""
        if self.coming == "probe" or self.unseen:
            return "Unknown"
        before = (self.maintenance or self.left_alone) and bool(self.nodes) and self.role not in _NOT_UP
        return "Lost" if self.lost else f"was {self.role}" if before else self.role

    @property
    def serves(self) -> bool:
        """Whether it runs for certain: neither lost nor failed, and started to the end."""
        return bool(self.nodes) and not self.lost and not self.failed and self.role not in _NOT_UP

    def flags(self) -> list[str]:
        """Marks shown behind the state, most urgent first."""
        disabled = self.target_role.lower() == "stopped"
        marks = {
            "FAILED": self.failed,
            "SHOULD RUN": self.idle and not (self.coming or self.unseen),
            "NOT PROMOTED": self.unled and not self.coming,
            "about to start": self.coming == "start",
            "being probed": self.coming == "probe",
            NOT_SEEN: self.unseen,
            f"waits for {self.rests}": bool(self.rests) and self.rests != self.id and not self.nodes and not disabled,
            f"no ticket {self.ticket}": bool(self.ticket) and not self.nodes,
            "blocked": self.blocked,
            "configured no more": self.orphan,
            "not yours to see": self.veiled,
            "maintenance": self.maintenance,
            "unmanaged": not self.managed and not self.maintenance,
            "not monitored": bool(self.unmonitored) and not self.maintenance,
            "disabled": disabled,
        }
        return [name for name, on in marks.items() if on] + ([self.pending] if self.pending else [])


def failure_text(operation: str, resource: str, node: str, result: str, reason: str, often: str = "") -> str:
    """`monitor of db failed 3 times on node2 (Error occurred): the database is gone`, or `db died on node2`."""
    said = f": {reason}" if reason else ""
    if operation == "monitor" and result == _DEAD:
        return f"{resource} died{often} on {node}{said}"
    return f"{operation} of {resource} failed{often} on {node} ({result}){said}"


@dataclass(frozen=True)
class FailureView:
    """One failed operation that the cluster still remembers."""

    resource: str
    node: str
    operation: str
    result: str  #: in words
    reason: str
    when: int  #: the last time, epoch seconds, 0 = unknown
    count: int = 1  #: how often it failed there, as far as the cluster counts
    refused: bool = False  #: a probe that only says that the agent cannot run there
    parameter: str = ""  #: of the resource, that the reason names
    log: str = ""  #: the file in which the service tells more, or the command that shows it, on that node
    lately: int = 0  #: how often of these it failed from `began` until `when`, 0 = unknown
    began: int = 0  #: epoch seconds
    over: bool = False  #: the resource was started or stopped since, and may run there: it is no reason any more
    output: str = ""  #: an excerpt of the output of the agent or unit


@dataclass(frozen=True)
class HeldView:
    """A constraint that `move` or `ban` made and that is still in force."""

    id: str
    resource: str
    node: str
    banned: bool  #: kept off the node, else drawn to it
    until: str = ""  #: when its lifetime ends, "" = never by itself
    promoted: bool = False  #: it is about where the resource is promoted, and not about where it runs

    def text(self) -> str:
        """What it does, and until when."""
        does = "is banned from" if self.banned else "prefers"
        if self.promoted:
            does = "cannot be promoted on" if self.banned else "prefers to be promoted on"
        what = f"{self.resource} {does} {self.node}"
        return f"{what} until {self.until} ({self.id})" if self.until else f"{what} ({self.id})"


@dataclass(frozen=True)
class ConfinedView:
    """A service that rules keep off nodes that are up."""

    resource: str
    places: tuple[str, ...]  #: the one such node that is left, or none
    rules: tuple[str, ...]
    nodes: tuple[str, ...]  #: that it is kept off

    def text(self) -> str:
        """`web-not-2 web-not-3 keep it off node2 node3`."""
        return f"{' '.join(self.rules)} keep{'s' * (len(self.rules) == 1)} it off {' '.join(self.nodes)}"

    def remedy(self) -> str:
        """The command that opens one of the nodes to it."""
        rule = self.rules[0]
        return f"resource clear {self.resource}" if rule.startswith("cli-") else f"configure delete {rule}"


@dataclass(frozen=True)
class Board:
    """Everything one look shows."""

    cluster_name: str = ""
    dc: str = ""
    have_quorum: bool = False
    partial: bool = False  #: access rules show this user a part: nobody can say how the cluster is
    drawn: bool = False  #: a configuration without any state, which no cluster runs
    maintenance: bool = False
    stonith_enabled: bool = True
    unguarded: tuple[str, ...] = ()  #: nodes that no watchdog resets although the cluster counts on that
    unfenced: tuple[tuple[str, Lack], ...] = ()  #: nodes that nobody can fence, and why
    silent: tuple[tuple[str, str, int], ...] = ()  #: nodes, their daemons that do not answer, and since when
    no_device: bool = False  #: it is enabled, and neither a device nor a watchdog fences anybody
    version: tuple[int, int, int] = (0, 0, 0)
    last_change: str = ""
    changed_by: str = ""  #: the user who made it
    nodes: tuple[NodeView, ...] = ()
    resources: tuple[ResourceView, ...] = ()
    failures: tuple[FailureView, ...] = ()
    fencing: tuple[FencingEvent, ...] = ()
    fenced: tuple[FencingEvent, ...] = ()  #: of these, what nodes are away since, and what was a few minutes ago
    held: tuple[HeldView, ...] = ()
    unusable: tuple[tuple[str, str], ...] = ()  #: resources that no node can run, and what their agents say of it
    stop_all: bool = False  #: an option keeps all resources stopped
    no_quorum: str = ""  #: what the cluster does without quorum: stop, freeze, ignore …
    confined: tuple[ConfinedView, ...] = ()
    resting_tickets: tuple[str, ...] = ()  #: that this site has, and does not use
    #: Nodes and the devices that can fence them: the UNCLEAN ones, and where a device has failed the others too.
    fencers: tuple[tuple[str, tuple[str, ...]], ...] = ()
    voters: tuple[tuple[str, bool], ...] = ()  #: nodes that only vote, and whether each is in the ring
    shut_out: tuple[str, ...] = ()  #: nodes that try to join the ring in vain
    membership: Membership = field(default_factory=Membership)
    risks: tuple[Problem, ...] = ()  #: missing replicas and, in the monitor, failed health checks
    storage: tuple[StorageReport, ...] = ()
    lists: NodeLists | None = None  #: the nodes of corosync.conf and of the ring, as the node has them that is asked
    turns: tuple[Turn, ...] = ()  #: what a migration or an upgrade is at
    lease: LeaseView | None = None  #: of the node that is asked, if it is mute or has none though leases are wanted
    kept: str = ""  #: the older feature set that nodes of ours keep to
    warnings: tuple[tuple[str, str, str], ...] = ()  #: objects whose configuration may fail them, why, and what helps
    waits: tuple[Wait, ...] = ()  #: as the DC publishes them
    foreign_dc: bool = False  #: a node of Pacemaker's leads nodes of ours

    @property
    def leader(self) -> str:
        """The DC in a word; a user who sees only a part cannot know it."""
        return "?" if self.partial else "-" if self.drawn else self.dc or "NONE"

    @property
    def changed_at(self) -> float:
        """When the configuration was written last, in epoch seconds; 0 where nobody says."""
        try:
            return time.mktime(time.strptime(self.last_change, "%a %b %d %H:%M:%S %Y"))
        except (ValueError, OverflowError):
            return 0.0

    def served(self) -> tuple[int, int]:
        """How many resources run for certain, and how many there are; a clone of which nothing is there is one."""
        ends = self._ends()
        given_up = sum(r.given_up for r in self.resources)
        return sum(r.serves and not r.unwatched for r in ends), len(ends) + given_up

    def unwatched(self) -> int:
        """How many more are only known to have run when somebody looked last."""
        return sum(r.serves and r.unwatched for r in self._ends())

    def probed(self) -> int:
        """How many nobody knows of whether they run, until the nodes have answered."""
        return sum(r.coming == "probe" for r in self._ends())

    @property
    def unseen(self) -> tuple[str, ...]:
        """The members that a part without quorum, or without a DC, does not reach: they may have both, and serve."""
        known = (self.have_quorum and self.dc) or self.partial or self.drawn
        members = [] if known else [n for n in self.nodes if n.kind == "member"]
        # A node of Pacemaker that is cut off and was not the DC has all others but that one down as stopped in order.
        states = ("UNCLEAN", "offline") if any(n.vanished for n in members) else ("UNCLEAN",)
        return tuple(n.name for n in members if n.state in states)

    def unknown(self) -> int:
        """How many may run on those."""
        return sum(r.unseen for r in self._ends())

    def _ends(self) -> list[ResourceView]:
        known = list(self.resources)
        return [r for r, after in zip(known, [*known[1:], None]) if after is None or after.depth <= r.depth]

    def highest(self, is_wanted: Callable[[ResourceView], bool]) -> list[ResourceView]:
        """The resources that are wanted, without those inside of another one of them."""
        found: list[ResourceView] = []
        within: int | None = None
        for view in self.resources:
            if within is None or view.depth <= within:
                within = view.depth if is_wanted(view) else None
                if within is not None:
                    found.append(view)
        return found

    def lost(self) -> set[str]:
        """The nodes that can stop nothing, and on which nothing is known to be stopped."""
        return {node.name for node in self.nodes if node.lost}

    def on(self, node: str) -> list[str]:
        """The primitives that are on a node, also those that are failed, blocked or still stopping there."""
        return list(dict.fromkeys(r.id for r in self.resources if r.kind == "primitive" and node in r.nodes))

    def put_in_standby(self, name: str) -> str:
        """The resource whose failure keeps a node in standby until it is cleaned up; '' for none."""
        failed = any(node.name == name and node.fail_standby for node in self.nodes)
        return next((each.resource for each in self.failures if failed and each.node == name), "")

    def parts(self, whole: ResourceView) -> set[str]:
        """The names of a resource and of all that is in it, without the numbers of instances."""
        after = self.resources[self.resources.index(whole) + 1 :]
        inside = itertools.takewhile(lambda view: view.depth > whole.depth, after)
        return {view.id.partition(":")[0] for view in (whole, *inside)}

    def is_moving(self, held: HeldView) -> bool:
        """Whether the cluster is at it to bring a resource to where a constraint draws it."""
        if held.banned:
            return False
        return self.is_busy(held.resource) or any(view.coming == "start" for view in self._inside(held.resource))

    def is_busy(self, name: str) -> bool:
        """Whether an operation is under way that changes the state of a resource, or of something in it."""
        return any(view.role in _UNDER_WAY for view in self._inside(name))

    def _inside(self, name: str) -> list[ResourceView]:
        names = {part for whole in self.resources if whole.id == name for part in self.parts(whole)}
        return [view for view in self.resources if view.id.partition(":")[0] in names]

    def primaries(self, name: str) -> list[str]:
        """The nodes on which a resource is promoted. Where it has some, these are what a move is about."""
        return [node for node, promoted in self.places(name).items() if promoted]

    def places(self, name: str) -> dict[str, bool]:
        """The nodes on which a resource or an instance of it is active, and whether it is promoted there."""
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
