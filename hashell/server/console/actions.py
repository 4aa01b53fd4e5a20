"""The console's action menus, built from the declared actions.

Every public action is offered on resources, nodes or tickets, as its declaration says. An entry in `_OFFERS` adds its
wording and the states in which it makes sense.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from hashell.model.hints import Remedy
from hashell.operations.actions import DECLARATIONS
from hashell.status.dashboard.board import Board, NodeView, ResourceView
from hashell.status.dashboard.snapshot import TicketView

_MAINTENANCE = "Suspends all starts, stops and monitors for {} until you end the maintenance. Services keep running."
_READY = "The cluster resumes all starts, stops and monitors for {}."


@dataclass(frozen=True)
class Offer:
    """How the console presents an action. In `title` and `effect`, {} stands for the resource, node or cluster."""

    label: str
    title: str
    effect: str = ""
    applies: Callable[[Any, Board], object] = lambda subject, board: True  #: takes the view of the subject
    direction: str = ""  #: "to" or "from", if the user chooses a node
    waits: bool = False  #: the console reports the outcome, not only the commit


def _is_disabled(view: ResourceView) -> bool:
    return view.target_role.lower() == "stopped"


def _has_own_maintenance(view: ResourceView, board: Board) -> bool:
    """Return whether a resource is in maintenance for another reason than that of its node or the cluster."""
    is_inherited = board.maintenance or any(node.maintenance and node.name in view.nodes for node in board.nodes)
    return view.maintenance and not is_inherited


# In the order of the menus, which show the first few entries at once.
_OFFERS: Mapping[str, Offer] = {
    "start": Offer(
        "Start",
        "Start {}",
        "Allows {} to run. The cluster chooses the node.",
        lambda view, board: _is_disabled(view) or view.disabled_by or not (view.nodes or view.problem),
    ),
    "manage": Offer(
        "Manage",
        "Manage {}",
        "The cluster starts, stops and recovers {} again.",
        lambda view, board: not view.managed and not view.maintenance,
    ),
    "maintenance-off": Offer("End maintenance", "End the maintenance of {}", _READY, _has_own_maintenance),
    "stop": Offer(
        "Stop",
        "Stop {}",
        "{} stays stopped on all nodes until you start it again.",
        lambda view, board: not _is_disabled(view),
    ),
    "restart": Offer(
        "Restart",
        "Restart {}",
        "Stops {} and all that depends on it, then starts them again.",
        lambda view, board: view.nodes and view.managed and not view.maintenance and not _is_disabled(view),
        waits=True,
    ),
    "move": Offer(
        "Move",
        "Move {}",
        "{} is interrupted unless it can migrate live.",
        lambda view, board: view.nodes and view.kind != "clone",
        direction="to",
        waits=True,
    ),
    "cleanup": Offer(
        "Clean up",
        "Clean up {}",
        "Erases the recorded failures of {}, so that the cluster tries again. Fix their cause first.",
    ),
    "clear": Offer(
        "Clear constraints",
        "Clear constraints of {}",
        "Removes the move and ban constraints of {}, so that the cluster chooses its node again.",
        lambda view, board: any(constraint.resource == view.id for constraint in board.move_constraints),
    ),
    "promote": Offer(
        "Promote",
        "Promote {}",
        "Allows {} to be promoted. The cluster chooses the node.",
        lambda view, board: view.kind == "promotable" and not board.primaries(view.id),
    ),
    "demote": Offer(
        "Demote",
        "Demote {}",
        "No instance of {} is promoted until you promote it again.",
        lambda view, board: view.kind == "promotable" and board.primaries(view.id),
    ),
    "ban": Offer("Ban", "Ban {}", "{} stays off that node until you clear its constraints.", direction="from"),
    "maintenance-on": Offer(
        "Maintenance", "Put {} in maintenance", _MAINTENANCE, lambda view, board: not view.maintenance
    ),
    "unmanage": Offer(
        "Unmanage",
        "Unmanage {}",
        "The cluster still monitors {}, but does not start, stop or recover it.",
        lambda view, board: view.managed and not view.maintenance,
    ),
    "refresh": Offer("Refresh", "Refresh {}", "Erases the history of {}, so that the cluster probes its state again."),
    "delete": Offer("Delete", "Delete {}", "Stops {}, then deletes it with its members and constraints.", waits=True),
    "grant": Offer(
        "Grant",
        "Grant the ticket {}",
        "Lets this site run the resources that need {}. Use this only without a ticket manager, such as booth.",
        lambda ticket, board: not ticket.granted,
    ),
    "revoke": Offer(
        "Revoke",
        "Revoke the ticket {}",
        "The resources that need {} follow their loss-policy. Use this only without a ticket manager, such as booth.",
        lambda ticket, board: ticket.granted,
    ),
    # Only the timeline offers this one.
    "rollback": Offer(
        "Roll back", "Roll back the change", "Reverts this change and keeps later ones.", lambda view, board: False
    ),
    "standby": Offer(
        "Standby",
        "Put {} in standby",
        "{} keeps its quorum vote, but runs no resources until you bring it online.",
        lambda node, board: not node.standby,
    ),
    "online": Offer(
        "Bring online", "Bring {} online", "Allows {} to run resources again.", lambda node, board: node.standby
    ),
    "node-maintenance": Offer(
        "Maintenance", "Put {} in maintenance", _MAINTENANCE, lambda node, board: not node.maintenance
    ),
    "node-ready": Offer(
        "End maintenance",
        "End the maintenance of {}",
        _READY,
        lambda node, board: node.maintenance and not node.maintenance_host,
    ),
    "fence": Offer(
        "Fence",
        "Fence {}",
        "Reboots, powers off or isolates {} at once. Its services get no chance to stop.",
        lambda node, board: node.kind != "guest",
    ),
    "confirm": Offer(
        "Confirm down",
        "Confirm that {} is down",
        "The cluster treats {} as fenced, without checking.",
        lambda node, board: node.kind != "guest" and (node.state == "UNCLEAN" or node.vanished),
    ),
}


class Menus:
    """The actions that the console offers in one state of the cluster."""

    def __init__(self, board: Board) -> None:
        self._board = board
        public = [verb for verb in {**_OFFERS, **DECLARATIONS} if DECLARATIONS[verb].is_public]
        self._offers = {
            verb: _OFFERS.get(verb) or Offer(verb.capitalize(), f"{verb.capitalize()} {{}}") for verb in public
        }

    def describe(self) -> dict[str, dict[str, object]]:
        """Return the JSON object of each action, by verb."""
        return {
            verb: {
                "label": offer.label,
                "title": offer.title,
                "effect": offer.effect,
                "direction": offer.direction,
                "waits": offer.waits,
                "fencing": DECLARATIONS[verb].is_fencing,
                "for_acl_users": not (
                    verb == "restart" or DECLARATIONS[verb].on_ticket or DECLARATIONS[verb].may_delete
                ),
            }
            for verb, offer in self._offers.items()
        }

    def list_for_cluster(self) -> list[str]:
        return [] if self._board.partial else ["maintenance-off" if self._board.maintenance else "maintenance-on"]

    def list_for_node(self, node: NodeView) -> list[str]:
        return self._select(node, on_node=True)

    def list_for_resource(self, view: ResourceView) -> list[str]:
        if view.hidden_by_acl or view.orphan:
            return ["cleanup"] if view.orphan else []
        return self._select(view)

    def list_for_ticket(self, ticket: TicketView) -> list[str]:
        return self._select(ticket, on_ticket=True)

    def _select(
        self, subject: NodeView | ResourceView | TicketView, *, on_node: bool = False, on_ticket: bool = False
    ) -> list[str]:
        return [
            verb
            for verb, offer in self._offers.items()
            if (DECLARATIONS[verb].on_node, DECLARATIONS[verb].on_ticket) == (on_node, on_ticket)
            and offer.applies(subject, self._board)
        ]

    def find_action(self, remedy: Remedy) -> dict[str, str] | None:
        """Return the menus' action that has exactly the same effect as a remedy.

        Return None if there is none. Fencing, a deletion and a rollback are never offered as a remedy.
        """
        words = remedy.words
        if any(word.startswith("-") or "=" in word for word in words):
            return None
        match words:
            case ["resource", "maintenance", target, "off"]:
                return {"action": "maintenance-off", "target": target, "node": ""}
            case ["site", "ticket", "grant", target]:
                return {"action": "grant", "target": target, "node": ""}
        name, arguments = " ".join(words[:2]), words[2:]
        for verb, offer in self._offers.items():
            declaration = DECLARATIONS[verb]
            if declaration.command == name and not (
                declaration.is_fencing or declaration.may_delete or offer.direction
            ):
                least = 0 if verb in self.list_for_cluster() else 1
                if least <= len(arguments) <= 1 + declaration.takes_node:
                    target, node = [*arguments, "", ""][:2]
                    return {"action": verb, "target": target, "node": node}
        return None
