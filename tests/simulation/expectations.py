"""What a combined run expects at rest. The truth comes from the agents, the fence devices and the address filters."""

from __future__ import annotations

from collections.abc import Collection

from lxml import etree

from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from tests.simulation.cluster import Cluster
from tests.simulation.judge import Disruption
from tests.simulation.sites import JOB, REPLICATED, Site


def find_outage(cluster: Cluster, site: Site) -> str:
    """Return the first service that a client cannot use, or ''."""
    for name in site.single:
        machines = [node.machine for node in cluster.nodes.values() if name in node.machine.active]
        if not any(name not in each.changing and name not in each.failed for each in machines):
            return f"{name} does not run"
        if not any(name not in each.filter.addresses or each.filter.speaks(name) for each in machines):
            return f"the virtual IP {name} is blocked"
    if REPLICATED in site.cloned and not any(node.machine.replica.primary for node in cluster.nodes.values()):
        return "the database has no primary"
    return f"{JOB} does not run" if cluster.remote and not cluster.holders(JOB) else ""


def find_unannounced(done: Collection[Disruption], announced: Collection[Disruption], *, is_single: bool) -> str:
    """Return a disruption that no plan announced, or ''.

    Operations that overlap can catch a resource anywhere, so for them it is enough that a plan names the resource.
    """
    named = {each.resource for each in announced if each.resource and not is_single}
    unannounced = next((each for each in done if each not in announced and each.resource not in named), None)
    return "no plan announced the {} of {} on {}".format(*unannounced).replace(" of  on", " of") if unannounced else ""


def find_wrong_status(cluster: Cluster, site: Site, cib: etree._Element, now: float, *, should_serve: bool) -> str:
    """Return how the status of a CIB contradicts the truth, or ''. `should_serve` is false after a deliberate stop."""
    board = build_board(cib, now=now)
    for name in site.single + site.cloned:
        holders = [node for node in cluster.nodes.values() if name in node.machine.active]
        truth = {node.name: name == REPLICATED and node.machine.replica.primary for node in holders}
        shown = {
            node: view.role == "Promoted"
            for view in board.resources
            if view.id.partition(":")[0] == name and not view.failed
            for node in view.nodes
        }
        unknown = any(view.id.partition(":")[0] == name and (view.failed or view.unwatched) for view in board.resources)
        if shown != truth and not unknown:
            return f"the status shows {name} on {shown}, but it runs on {truth}"
    problems = [problem for problem in problems_of(board) if not problem.resolved]
    if outage := find_outage(cluster, site):
        return f"the status shows no problem, but {outage}" if should_serve and not problems else ""
    is_sound = all(host.up for host in cluster.hosts.values()) and should_serve
    severe = [problem.what for problem in problems if problem.severe or problem.down]
    return f"the status of a sound cluster says: {severe[0]}" if is_sound and severe else ""
