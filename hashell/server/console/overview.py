"""The JSON data for the web console's overview page: overall health, problems, nodes and resources.

Each node and resource lists the actions that the user can take on it. The key `tone` selects the style in which an item
is displayed: ok, busy, info, off, unknown, warn or bad.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from lxml import etree

from hashell.lightclass import replace
from hashell.model.events import Event
from hashell.model.query.agent import is_fence_agent
from hashell.model.values.ids import base_name
from hashell.overview.live.event_detection import add_start_times, problem_identity
from hashell.server.console.actions import Menus
from hashell.status.dashboard.board import Board, NodeView, ResourceView
from hashell.status.dashboard.notices import format_problem_count, list_findings, notices_of
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.snapshot import Snapshot, TicketView

_NODE_TONES = {
    "online": "ok",
    "pending": "busy",
    "offline": "bad",
    "UNCLEAN": "bad",
    "unknown": "unknown",
    "drawn": "off",
}
_REPLICATED = ("clone", "promotable", "bundle")


def build_overview(snapshot: Snapshot, events: Sequence[Event], *, restricted: bool = False) -> dict[str, Any]:
    """Build the JSON data for the web console's overview page from a snapshot of the cluster.

    The events supply the times at which problems began. `restricted` means that ACLs have filtered the snapshot, so it
    may be incomplete.
    """
    board = snapshot.board
    menus = Menus(board)
    problems = add_start_times(problems_of(board), events)
    notices = add_start_times(notices_of(board), events)
    if board.partial or (restricted and not problems):
        verdict, tone = "Health unknown" if board.partial else "No problems that your ACLs show", "unknown"
    elif board.config_only and not problems:
        verdict, tone = "Offline configuration, no cluster", "unknown"
    else:
        verdict = format_problem_count(len(problems), len(notices)).capitalize()
        tone = next(map(_rate_problem, [*problems, *notices]), "ok")
    return {
        "name": board.cluster_name,
        "version": _identify_configuration(snapshot),
        "restricted": restricted,
        "verdict": verdict,
        "tone": tone,
        "problem_count": len(problems),
        "facts": {} if board.partial or board.config_only else _collect_facts(board),
        "problems": [_describe_problem(problem, menus) for problem in list_findings(problems, notices)],
        "nodes": [_describe_node(node, board, menus) for node in board.nodes],
        "resources": _put_problems_first(_describe_resources(board, menus)),
        "tickets": [] if board.partial else [_describe_ticket(ticket, menus) for ticket in snapshot.tickets],
        "actions": menus.describe(),
        "cluster_actions": menus.list_for_cluster(),
    }


def _identify_configuration(snapshot: Snapshot) -> str:
    """Return a value that changes with the configuration, even if ACLs hide the CIB's version."""
    sections = snapshot.cib.findall("configuration") if snapshot.cib is not None else []
    checksum = zlib.crc32(b"".join(etree.tostring(section) for section in sections))
    return ".".join(map(str, (*snapshot.board.version[:2], checksum)))


def _collect_facts(board: Board) -> dict[str, str]:
    running, total = board.count_running()
    facts = {
        "Nodes online": f"{sum(node.healthy for node in board.nodes)} of {len(board.nodes)}",
        "Running": f"{running} of {total}",
    }
    others = {"Unmonitored": board.unwatched(), "Unknown": board.unknown() + board.count_probing()}
    facts |= {label: str(count) for label, count in others.items() if count}
    return facts | {"Quorum": "Yes" if board.have_quorum else "No", "DC": board.dc or "None"}


def _rate_problem(problem: Problem) -> str:
    return "bad" if problem.severe else "info" if problem.notice else "warn"


def _describe_problem(problem: Problem, menus: Menus) -> dict[str, Any]:
    """Return the JSON object that the web console shows for a cluster problem.

    If the advice suggests the command `why NAME`, the key `explain` holds that name.
    """
    commands = [remedy.words for remedy in problem.advice.remedies if not problem.notice]
    return {
        "key": "/".join(problem_identity(problem)),
        "tone": _rate_problem(problem),
        "text": problem.what,
        "advice": problem.advice,
        "explain": next((words[1] for words in commands if len(words) == 2 and words[0] == "why"), ""),
        "kind": problem.kind,
        "subject": problem.subject,
        "since": problem.since,
        "last": problem.last,
        "action": menus.find_action(problem.remedy),
    }


def _describe_node(node: NodeView, board: Board, menus: Menus) -> dict[str, Any]:
    flags = {
        "DC": node.dc,
        node.kind: node.kind != "member",
        "standby": node.standby,
        "maintenance": node.maintenance,
        "unhealthy": bool(node.health_issues),
    }
    return {
        "id": node.name,
        "target": node.name,
        "state": "Configured" if node.state == "drawn" else node.state.capitalize(),
        "tone": "warn" if node.healthy and node.health_issues else _NODE_TONES.get(node.state, "warn"),
        "flags": [flag for flag, is_set in flags.items() if is_set and flag != node.state],
        "running": node.running,
        "available": node.healthy,
        "actions": menus.list_for_node(node),
    }


def _describe_ticket(ticket: TicketView, menus: Menus) -> dict[str, Any]:
    return {
        "id": ticket.id,
        "state": "Granted" if ticket.granted else "Not granted",
        "tone": "ok" if ticket.granted and not ticket.standby else "off",
        "flags": ["standby"] if ticket.standby else [],
        "actions": menus.list_for_ticket(ticket),
    }


def _describe_resources(board: Board, menus: Menus) -> Iterator[dict[str, Any]]:
    """Yield a JSON object for each resource on the web console's overview page, in tree order.

    The key `target` names the resource that the user's actions, such as stop, apply to. For a resource inside a clone
    or bundle, the target is that clone or bundle.
    """
    path: list[ResourceView] = []
    for view in board.resources:
        if view.hidden_by_acl:  # it may be running, with its history hidden
            view = replace(view, unseen=True)
        path[view.depth :] = [view]
        yield {
            "key": view.key,
            "id": view.id,
            "ancestors": [ancestor.key for ancestor in path[:-1]],
            "target": path[0].id if path[0].kind in _REPLICATED else base_name(view.id),
            "type": view.agent if view.kind == "primitive" else view.kind,
            "state": "Failed" if view.failed and view.kind == "primitive" and not view.lost else view.state,
            "tone": _rate_resource(view),
            "flags": [flag.lower() if flag.isupper() else flag for flag in view.flags()],
            "nodes": sorted(view.nodes),
            "occupied": board.primaries(view.id) if view.kind == "promotable" else view.nodes,
            "actions": menus.list_for_resource(view),
        }


def _put_problems_first(resources: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """Sort the top-level resources, each followed by its members: errors, warnings, the rest, then fence devices."""
    trees: list[list[dict[str, Any]]] = []
    for resource in resources:
        if not resource["ancestors"]:
            trees.append([])
        trees[-1].append(resource)

    def rank(tree: list[dict[str, Any]]) -> tuple[bool, ...]:
        tones = {resource["tone"] for resource in tree}
        return "bad" not in tones, "warn" not in tones, is_fence_agent(tree[-1]["type"])

    return [resource for tree in sorted(trees, key=rank) for resource in tree]


def _rate_resource(view: ResourceView) -> str:
    if view.problem:
        return "bad"
    if view.hidden_by_acl or view.unseen:
        return "unknown"
    if view.next_action or view.role.endswith("ing"):  # Starting, Promoting and so on
        return "busy"
    if not view.serves:
        return "off"
    return "warn" if view.unwatched or view.orphan or view.demoted or view.disabled_by or not view.managed else "ok"
