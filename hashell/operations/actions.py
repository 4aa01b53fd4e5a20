"""The declarations of the actions on resources and nodes, which every front end runs through `runner`.

An action consists of its change (a CIB edit, a request to a daemon, or both), its predicted result, its risks and its
goal. The risks are derived from the predicted result.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Coroutine, Mapping
from copy import deepcopy
from typing import TYPE_CHECKING, Any, NamedTuple

from hashell.client.diagnostics import Refused, failed
from hashell.client.tickets import put_ticket, ticket_attributes
from hashell.grammar.edit import meta_attributes, nodes, nvpairs, relocation
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import HashellError
from hashell.model.hazards import Hazard
from hashell.model.operation.duplicates import read_duplicates
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import xpath_literal
from hashell.operations.goals import Goal, State

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.cluster import Cluster
    from hashell.client.undo.change import Change
    from hashell.status.membership.ring_status import RingView

Edit = Callable[[Cib], object]


@dataclass(frozen=True)
class Action:
    """A request for an action: a key of `DECLARATIONS`, its resource, node or ticket, and its options."""

    verb: str
    subject: str
    argument: str = ""  #: a node, or what to do with a ticket
    lifetime: str = ""  #: of the constraint of a move or ban
    force: bool = False  #: accept an outage; a move also bans the resource from its current nodes
    keep: bool = False  #: keep the constraint of a move
    override: bool | None = None  #: override the members' own meta attributes; None selects the action's default
    asked: float | None = field(default=None, compare=False)  #: the time of the prompt, in epoch seconds
    change: Change | None = field(default=None, compare=False)  #: what a rollback reverts; its id is the subject

    def __str__(self) -> str:
        return " ".join(filter(None, (self.verb, self.subject or "cluster", self.argument)))

    @property
    def declaration(self) -> Declaration:
        return DECLARATIONS[self.verb]

    @property
    def command(self) -> str:
        """The shell command that performs this action, such as `node standby node1`."""
        words = (self.argument, self.subject) if self.verb == "ticket" else (self.subject, self.argument)
        if self.verb == "restart" and self.argument:  # a second name would be another resource
            words = (self.subject, f"--node={self.argument}")
        return " ".join(filter(None, (self.declaration.command, *words)))

    def edit(self, cib: Cib) -> None:
        """Make this action's change to the configuration, if it has one. Raises HashellError if it is impossible."""
        if self.declaration.edit is not None:
            self.declaration.edit(cib, self)

    def predict(self, cib: _Element, ring: RingView | None = None) -> _Element:
        """Return a copy of the CIB as it would be after this action. Raises HashellError.

        `ring` has the votes that decide whether a fencing costs quorum.
        """
        if self.verb == "fence":
            from hashell.operations.node_loss import without_nodes

            return without_nodes(cib, [self.subject], ring, killed=True)
        predict = self.declaration.predict
        return edit_copy(cib, self.edit) if predict is None else predict(cib, self)


@dataclass(frozen=True)
class Declaration:
    """What an action does and what it should achieve."""

    command: str  #: in the shell
    edit: Callable[[Cib, Action], object] | None = None
    request: Callable[[Cluster, Action], Coroutine[Any, Any, object]] | None = None  #: sent after the edit
    predict: Callable[[_Element, Action], _Element] | None = None  #: needed if the edit is not the whole effect
    goal: State | None = None
    meta: Mapping[str, str] = field(default_factory=dict)  #: the meta attributes that a member may contradict
    on_node: bool = False  #: the subject is a node
    on_ticket: bool = False  #: the subject is a ticket
    may_delete: bool = False  #: the edit can delete resources, which are stopped first
    takes_node: bool = False  #: the argument is a node
    warns_of_outage: bool = False  #: the user does not expect a resource to be left without a node
    is_fencing: bool = False  #: an API caller must repeat the node's name, and a token needs fence access
    #: The hazards that the action exists to override. It has a confirmation of its own instead.
    overrides: tuple[Hazard, ...] = ()
    is_public: bool = True  #: offered by the Python API and the HTTP server


class MoveRequest(NamedTuple):
    """A request to move a resource off its current nodes, either to a given node or to any other."""

    action: Action
    origins: list[str]
    is_promoted: bool  #: only the promoted role moves

    @property
    def is_temporary(self) -> bool:
        """Whether the constraint is to be removed once the resource has arrived."""
        return bool(self.origins) and not (self.is_in_place or self.action.keep or self.action.lifetime)

    @property
    def is_in_place(self) -> bool:
        """Whether the resource to be moved already runs on the destination node."""
        return self.origins == [self.action.argument] or (self.is_promoted and self.action.argument in self.origins)

    @property
    def goals(self) -> list[Goal]:
        """The placement after the move: on the target node or off the original one, with all members running."""
        if not self.origins or self.is_in_place:
            return []
        goals = [] if self.is_promoted else [Goal(self.action.subject, State.COMPLETE)]
        if self.action.argument:
            goals.append(Goal(self.action.subject, State.ON_NODE, self.action.argument))
        elif len(self.origins) == 1 and not self.is_promoted:
            goals.append(Goal(self.action.subject, State.OFF_NODE, self.origins[0]))
        return goals

    def edit(self, cib: Cib) -> None:
        """Add the location constraints that move the resource to the CIB."""
        if self.action.argument:
            relocation.prefer(cib, self.action.subject, self.action.argument, self.action.lifetime)
        if (not self.action.argument or self.action.force) and not self.is_in_place:
            for origin in self.origins:
                if origin != self.action.argument:
                    relocation.ban(cib, self.action.subject, origin, self.action.lifetime, as_primary=self.is_promoted)


def prepare_move(cib: Cib, action: Action) -> MoveRequest:
    """Validate a resource move and return it as a MoveRequest.

    Raises HashellError if the move would have no effect or is ambiguous. It is no error if the resource already runs on
    the target node and the constraint is meant to stay.
    """
    from hashell.status.dashboard.board_builder import build_board

    name, node, force = action.subject, action.argument, action.force
    cib.resource(name)
    primaries, origins, places = [], [], []
    if cib.root.find("status/node_state") is not None:
        board = build_board(cib.root)
        primaries, places = board.primaries(name), list(board.places(name))
        origins = primaries or places
        if origins == [node] and (target := _find_migration_target(cib.root, name, node)):
            origins = [target]  # the migration finishes first, and the resource then returns
    request = MoveRequest(action, origins, bool(primaries))
    _require_current_target(cib, action, primaries, places)
    if not node and not origins:
        raise failed(
            f"{name} is not running, so there is nowhere to move it from",
            f"name a node: `resource move {name} NODE`",
            reason="resource-not-running",
        )
    if request.is_in_place and not (force or action.keep or action.lifetime):
        raise failed(
            f"{name} is already {'promoted' if primaries else 'running'} on {node}",
            f"to keep it there: `resource move {name} {node} --keep`",
            reason="resource-already-there",
        )
    if not request.is_in_place and len(primaries) > 1 and (force or not node):
        raise failed(
            f"{name} is promoted on several nodes ({' '.join(origins)}), and all of them would be demoted",
            f"specify the node to promote on, and omit `force`: `resource move {name} NODE`",
            reason="ambiguous-target",
        )
    return request


def _find_migration_target(cib: _Element, name: str, source: str) -> str:
    """Return the node to which a resource is migrating from `source`, or ""."""
    history = f"status/node_state[@uname={xpath_literal(source)}]//lrm_resource[@id={xpath_literal(name)}]"
    entry = cib.find(f"{history}/lrm_rsc_op[@operation='migrate_to'][@op-status='{ExecStatus.PENDING.value}']")
    return entry.get("migrate_target", "") if entry is not None else ""


def _require_current_target(cib: Cib, action: Action, primaries: list[str], places: list[str]) -> None:
    """Raise HashellError if the list of current replicas bans the promotion that a move asks for.

    A move that only prefers a node while a primary runs is allowed, because that node can still catch up. Any other
    would leave the clone without a primary.
    """
    from hashell.model.replica_list import find_current_nodes

    name, node = action.subject, action.argument
    found = find_current_nodes(cib.root, name)
    if found is None or Cib.top_of(cib.resource(name)).tag == "bundle":  # whose moves name hosts, not replicas
        return
    if not node:
        targets = [each for each in places if each not in primaries] if primaries else []
    elif action.force if primaries else node in places:
        targets = [node]
    else:
        return
    primitive, listed = found
    if not targets or {*listed, *primaries}.intersection(targets):
        return
    if node and node not in places:
        cib.node(node)
    holders = sorted({*listed, *primaries})
    raise failed(
        f"cannot move {name} to {' or '.join(targets)}, where the replica may be outdated: "
        f"{' and '.join(holders) or 'no node'} {'have' if len(holders) > 1 else 'has'} the current data of {primitive}",
        f"a replica becomes current by running beside the primary; see `why {name} {targets[0]}`",
        reason="resource-not-moved",
    )


def _start(cib: Cib, action: Action) -> None:
    meta_attributes.set_target_role(cib, action.subject, "Started", follow=action.override is True)


def _set_meta(cib: Cib, action: Action) -> None:
    for name, value in action.declaration.meta.items():
        meta_attributes.set_meta(cib, action.subject, name, value, follow=action.override is not False)


def _manage(cib: Cib, action: Action) -> None:
    follow = action.override is not False
    meta_attributes.set_meta(cib, action.subject, "is-managed", "true", follow=follow)
    if meta_attributes.find_overriding_members(cib, action.subject, "maintenance", "false", itself=True):
        meta_attributes.set_meta(cib, action.subject, "maintenance", "false", follow=follow)
        cib.note(f"{action.subject} is no longer in maintenance")


def _set_maintenance(cib: Cib, action: Action) -> None:
    if action.subject:
        _set_meta(cib, action)
    else:
        nvpairs.set_option(cib, "maintenance-mode", action.declaration.meta["maintenance"])


def _predict_cleanup(cib: _Element, action: Action) -> _Element:
    from hashell.client.resource_history import select_duplicates
    from hashell.prediction.cleanup import without_failures

    cleaned = without_failures(cib, action.subject, action.argument)
    for record in select_duplicates(cib, action.subject, action.argument) if action.verb == "cleanup" else ():
        record.remove_from(cleaned)
    return cleaned


def _predict_restart(cib: _Element, action: Action) -> _Element:
    if action.argument:
        return edit_copy(cib, lambda copy: relocation.ban_for_restart(copy, action.subject, action.argument))
    return Action("stop", action.subject).predict(cib)


def _predict_down(cib: _Element, action: Action) -> _Element:
    from hashell.prediction.recorder import as_if_down

    return as_if_down(cib, [action.subject])


async def _fence(cluster: Cluster, action: Action) -> None:
    with cluster.around_fencing(action.verb, action.subject):
        await cluster.fence(action.subject, asked=action.asked)


async def _confirm_down(cluster: Cluster, action: Action) -> None:
    from hashell.status.dashboard.board_builder import read_node_state

    with cluster.around_fencing(action.verb, action.subject):
        await cluster.confirm_fenced(action.subject, lambda: read_node_state(cluster, action.subject))


def _delete(cib: Cib, action: Action) -> None:
    """Delete a resource with its members, and all references to them."""
    from hashell.grammar.edit.objects import delete

    members = [each.get("id", "") for each in cib.resource(action.subject).iter("primitive", "group")]
    delete(cib, [*reversed(members), action.subject])


def _force_promotion(cib: Cib, action: Action) -> None:
    from hashell.operations.forced_promotion import force_promotion

    force_promotion(cib, action.subject, action.argument)


def _roll_back(cib: Cib, action: Action) -> None:
    assert action.change is not None
    rollback_edit(action.change)(cib)


def _ticket_action(verb: str = "") -> Declaration:
    """Declare an action that changes a ticket's state. Without `verb`, the action's argument says how."""

    def list_values(action: Action) -> dict[str, str]:
        return ticket_attributes(verb or action.argument, time.time())

    def predict(cib: _Element, action: Action) -> _Element:
        return edit_copy(cib, lambda copy: put_ticket(copy.root, action.subject, list_values(action)))

    async def request(cluster: Cluster, action: Action) -> None:
        await cluster.set_ticket(action.subject, list_values(action))

    command = f"site ticket {verb}".strip()
    return Declaration(command, request=request, predict=predict, on_ticket=True, is_public=bool(verb))


def _node_mode(command: str, attribute: str, value: str | None, goal: State | None) -> Declaration:
    """Declare an action that sets a permanent node attribute or, with None, deletes it.

    A transient attribute of the same name would override it, and only the attribute manager can delete that one.
    """

    def edit(cib: Cib, action: Action) -> None:
        nodes.set_node_attribute(cib, action.subject, attribute, value)
        nodes.set_transient(cib.root, action.subject, attribute, None)

    async def request(cluster: Cluster, action: Action) -> None:
        if cluster.live:
            from hashell.client.transient_attributes import clear_transient, clear_transient_if_false

            await (clear_transient_if_false if value else clear_transient)(cluster, action.subject, attribute)

    return Declaration(command, edit, request, goal=goal, on_node=True, warns_of_outage=goal is State.STANDBY)


DECLARATIONS: Mapping[str, Declaration] = {
    "start": Declaration("resource start", _start, goal=State.STARTED, meta={"target-role": "Started"}),
    "stop": Declaration("resource stop", _set_meta, goal=State.STOPPED, meta={"target-role": "Stopped"}),
    # The goal of a move depends on where the resource runs; see `MoveRequest`.
    "move": Declaration(
        "resource move", lambda cib, action: prepare_move(cib, action).edit(cib), takes_node=True, warns_of_outage=True
    ),
    "clear": Declaration(
        "resource clear", lambda cib, action: relocation.clear(cib, action.subject, action.argument), takes_node=True
    ),
    "cleanup": Declaration(
        "resource cleanup",
        request=lambda cluster, action: cluster.cleanup(action.subject, action.argument),
        predict=_predict_cleanup,
        goal=State.CLEAN,
        takes_node=True,
    ),
    "standby": _node_mode("node standby", "standby", "on", State.STANDBY),
    "online": _node_mode("node online", "standby", None, State.ONLINE),
    # The edit is for a CIB file; see `Restart` for a running cluster. The risks are those of the stop.
    "restart": Declaration("resource restart", _start, predict=_predict_restart, goal=State.STARTED, takes_node=True),
    "ban": Declaration(
        "resource ban",
        lambda cib, action: relocation.ban(cib, action.subject, action.argument, action.lifetime),
        goal=State.OFF_NODE,
        takes_node=True,
        warns_of_outage=True,
    ),
    "promote": Declaration(
        "resource promote",
        lambda cib, action: meta_attributes.set_promotion(cib, action.subject, "Promoted"),
        goal=State.PROMOTED,
    ),
    "force-promote": Declaration(
        "resource force-promote",
        _force_promotion,
        goal=State.PROMOTED,
        takes_node=True,
        overrides=(Hazard.OUTDATED_REPLICA,),
        is_public=False,
    ),
    "demote": Declaration(
        "resource demote",
        lambda cib, action: meta_attributes.set_promotion(cib, action.subject, "Unpromoted"),
        goal=State.UNPROMOTED,
    ),
    "refresh": Declaration(
        "resource refresh",
        request=lambda cluster, action: cluster.refresh(action.subject, action.argument),
        predict=_predict_cleanup,
        goal=State.CLEAN,
        takes_node=True,
    ),
    "manage": Declaration("resource manage", _manage, meta={"is-managed": "true", "maintenance": "false"}),
    "unmanage": Declaration("resource unmanage", _set_meta, meta={"is-managed": "false"}),
    # Without a subject, these two apply to the whole cluster.
    "maintenance-on": Declaration("maintenance on", _set_maintenance, meta={"maintenance": "true"}),
    "maintenance-off": Declaration(
        "maintenance off", _set_maintenance, goal=State.READY, meta={"maintenance": "false"}
    ),
    "node-maintenance": _node_mode("node maintenance", "maintenance", "true", None),
    "node-ready": _node_mode("node ready", "maintenance", None, State.NODE_READY),
    "standby-until-reboot": Declaration(
        "node standby",
        request=lambda cluster, action: cluster.set_attribute(action.subject, "standby", "on"),
        predict=lambda cib, action: Action("standby", action.subject).predict(cib),
        goal=State.STANDBY,
        on_node=True,
        warns_of_outage=True,
        is_public=False,
    ),
    "fence": Declaration("node fence", request=_fence, on_node=True, is_fencing=True, overrides=tuple(Hazard)),
    "confirm": Declaration(
        "node clearstate",
        request=_confirm_down,
        predict=_predict_down,
        on_node=True,
        is_fencing=True,
        overrides=tuple(Hazard),
    ),
    "ticket": _ticket_action(),
    "grant": _ticket_action("grant"),
    "revoke": _ticket_action("revoke"),
    "delete": Declaration("resource delete", _delete, may_delete=True),
    "rollback": Declaration("configure rollback", _roll_back, may_delete=True),
}


def edit_copy(cib: _Element, edit: Edit) -> _Element:
    """Return an edited copy of a CIB."""
    copy = Cib(deepcopy(cib))
    edit(copy)
    return copy.root


def rollback_edit(change: Change) -> Edit:
    """Return a CIB edit that rolls back `change` and preserves later changes and the data records."""
    from hashell.authoring.record_keeping import keep_records
    from hashell.client.undo.change import revert_changes

    def edit(cib: Cib) -> None:
        if not change.is_of(cib.root):
            raise HashellError(
                Refused(what=f"rolling back {change.command}", reason="the configuration has been reset since then")
            )
        result = keep_records(cib.root, revert_changes([change], cib.root))
        cib.root = result.root
        cib.notes += result.list_notes()

    return edit


def require_known(cib: Cib, names: list[str]) -> None:
    """Raise HashellError if a resource or node name is in neither the CIB's configuration nor its status."""
    ran = {e.get("id", "").partition(":")[0] for e in cib.root.iterfind("status/node_state/lrm/lrm_resources/*")}
    ran |= {record.resource.partition(":")[0] for record in read_duplicates(cib.root)}
    if names[:1] and names[0] and names[0].partition(":")[0] not in ran:
        cib.resource(names[0])
    # Pacemaker Remote nodes have a state, and often no entry among the nodes.
    if names[1:] and names[1] not in [e.get("uname") for e in cib.root.iterfind("status/node_state")]:
        cib.node(names[1])
