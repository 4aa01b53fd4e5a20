"""What a combined run expects at rest.

The truth comes from the agents, the fence devices, the address filters and the client's writes. None of the product's
records excuses an outage.
"""

from __future__ import annotations

from collections.abc import Collection

from lxml import etree

from hashell.model.election import Record, read_record
from hashell.model.replica_list import read_lists
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from tests.simulation import intent
from tests.simulation.cluster import Cluster
from tests.simulation.judge import Disruption
from tests.simulation.node import Node
from tests.simulation.sites import ELECTING, GUEST, JOB, REPLICATED, Site, list_related


def list_services(cluster: Cluster, site: Site) -> list[str]:
    """Return the resources that clients use."""
    return [*site.single, *[REPLICATED] * (REPLICATED in site.cloned), *[JOB] * bool(cluster.remote)]


def list_outages(cluster: Cluster, site: Site) -> dict[str, str]:
    """Return a description of each service that a client cannot use, by its resource."""
    return {name: text for name in list_services(cluster, site) if (text := _describe_outage(cluster, name))}


def _describe_outage(cluster: Cluster, name: str) -> str:
    if name == REPLICATED:
        return "" if cluster.writer.is_served else "the database acknowledges no write"
    if name == JOB:
        return "" if cluster.holders(JOB) else f"{JOB} does not run"
    machines = [node.machine for node in cluster.nodes.values() if name in node.machine.active]
    if not any(name not in each.changing and name not in each.failed for each in machines):
        return f"{name} does not run"
    if not any(name not in each.filter.addresses or each.filter.speaks(name) for each in machines):
        return f"the virtual IP {name} is blocked"
    return ""


def explain_outage(cluster: Cluster, site: Site, cib: etree._Element, name: str) -> str:
    """Return why the configuration, an agent or missing data may keep a service down in a quorate cluster, or ''."""
    if reason := intent.explain_stop(cib, name):
        return reason
    related, options, nodes = list_related(name), dict(cluster.settings.options), cluster.nodes.values()
    if any(node.machine.doomed.intersection(related) for node in nodes):
        return "a part of it fails for ever"
    former = {node for node, resource in cluster.judge.instances if resource in related}
    if former.intersection(intent.list_nodes_in(cib, "maintenance")):
        return "its node is in maintenance"
    if cluster.remote and name in cluster.remote.dead and _is_remote_in_maintenance(cluster, cib):
        return "it has died on a remote node whose connection host is in maintenance"
    running = [node.name for node in nodes if node.up]
    if "shutdown-lock" in options and former.difference(running) & cluster.judge.shut_down:
        return "shutdown-lock keeps it for its node"
    on_fail, tuned = options.get("op.on-fail"), cluster.settings.tuned
    if _list_failures(cib, tuned) and tuned in related and on_fail in ("ignore", "block", "stop"):
        return f"on-fail={on_fail} leaves it to the operator"
    if not (available := _list_available(cluster, site, cib, name)):
        return "no running node may run it"
    if REPLICATED not in related:
        return ""
    if not (complete := [node for node in available if cluster.writer.is_current(node.machine.replica)]):
        return "no available replica has every acknowledged write"
    if cluster.settings.replication == ELECTING:
        return "the available replicas cannot know that they have every write" * _lacks_voters(cluster, available)
    is_refused = cluster.settings.replication == "drbd" and not any(n.machine.replica.is_eligible for n in complete)
    return "DRBD does not promote this disk without its peer" if is_refused and len(available) == 1 else ""


def _is_remote_in_maintenance(cluster: Cluster, cib: etree._Element) -> bool:
    """Return whether the member that holds the remote node's connection is in a maintenance that was ordered.

    As in Pacemaker, the connection is then unmanaged, which puts the remote node in maintenance too.
    """
    host = cluster.remote.host
    return host in cluster.judge.ordered_maintenance and host in intent.list_nodes_in(cib, "maintenance")


def _count_copies(cluster: Cluster) -> int:
    return 2 if len(cluster.nodes) >= 5 else 1


def _lacks_voters(cluster: Cluster, available: Collection[Node]) -> bool:
    """Return whether an unavailable primary may have acknowledged a write that only unavailable replicas have."""
    writer = cluster.writer
    absent = {node.name for node in cluster.nodes.values() if node not in available}
    may_have_left = all(node.name in writer.doubted for node in available)
    return bool(absent & writer.candidates) and (len(absent) > _count_copies(cluster) or may_have_left)


def _list_failures(cib: etree._Element, resource: str) -> list[str]:
    return cib.xpath(f"status/node_state[.//lrm_rsc_op[@id='{resource}_last_failure_0']]/@uname")


def _list_available(cluster: Cluster, site: Site, cib: etree._Element, name: str) -> list[Node]:
    """Return the running nodes on which the configuration lets a service start."""
    is_evicting = dict(cluster.settings.options).get("op.on-fail") == "standby"
    evicted = _list_failures(cib, cluster.settings.tuned) if is_evicting else []
    running = [node.name for node in cluster.nodes.values() if node.up and node.name not in evicted]
    allowed = intent.list_allowed_nodes(cib, name, site.list_hosts(name, running))
    return [node for node in cluster.nodes.values() if node.name in allowed]


def find_unprovable_replica(cluster: Cluster, site: Site, cib: etree._Element) -> Node | None:
    """Return a node that has every write, if only an operator can tell that an unavailable replica has no more."""
    writer, available = cluster.writer, _list_available(cluster, site, cib, REPLICATED)
    complete = [node for node in cluster.nodes.values() if writer.is_current(node.machine.replica)]
    absent = {node.name for node in cluster.nodes.values() if node not in available}
    has_rival = absent & (writer.forced | {node.name for node in complete})
    candidates = [node for node in complete if node in available]
    is_doubted = all(node.name in writer.doubted or writer.forced & absent for node in candidates)
    return candidates[0] if candidates and has_rival and is_doubted else None


def find_wrong_replica_list(cluster: Cluster, cib: etree._Element) -> str:
    """Return how the records of the current replicas differ from the running replicas of a sound cluster, or ''."""
    running = cluster.holders(REPLICATED)
    nodes = [node for node in cluster.nodes.values() if node.name in running]
    if cluster.settings.replication == "pgsql" and not all(node.machine.replica.is_eligible for node in nodes):
        return "pgsql's standby is not synchronous"
    if cluster.settings.replication == ELECTING:
        return find_missing_redundancy(cluster, read_record(cib, REPLICATED))
    is_tracked = running and "meta.track-replicas" not in dict(cluster.settings.options)
    expected = {REPLICATED: " ".join(running)} if is_tracked else {}
    return "" if read_lists(cib) == expected else f"the lists of current replicas are {read_lists(cib)}"


def find_missing_redundancy(cluster: Cluster, record: Record | None) -> str:
    """Return what keeps the servers and the record of an electing agent from full redundancy, or ''."""
    replicas = [node.machine.replica for node in cluster.nodes.values()]
    primaries = [replica for replica in replicas if replica.is_writable]
    if len(primaries) != 1 or not cluster.writer.is_served:
        return "the database acknowledges no write"
    primary = primaries[0]
    for replica in primary.list_peers():
        if replica.upstream is not primary:
            return f"{replica.node.name} does not follow the primary: {replica.note}"
    rule = frozenset(peer.node.name for peer in primary.list_peers()), _count_copies(cluster)
    if primary.rule != rule:
        return f"commits wait for {primary.rule[1]} of {sorted(primary.rule[0])}"
    if (
        record is None
        or (record.primary, record.standbys, record.copies) != (primary.node.name, *rule)
        or record.ballot
    ):
        return f"the record is {record and record.format()}"
    return ""


def find_unannounced(done: Collection[Disruption], announced: Collection[Disruption], *, is_single: bool) -> str:
    """Return a disruption that no plan announced, or ''.

    Operations that overlap can catch a resource anywhere, so for them it is enough that a plan names the resource.
    A guest's migration never announces its stop.
    """
    named = {each.resource for each in announced if each.resource and not is_single}
    may_stop_guest = any(each[:2] == ("stop", GUEST) for each in announced)

    def is_announced(each: Disruption) -> bool:
        return each in announced or (each.resource in named and (may_stop_guest or each[:2] != ("stop", GUEST)))

    unannounced = next((each for each in done if not is_announced(each)), None)
    return "no plan announced the {} of {} on {}".format(*unannounced).replace(" of  on", " of") if unannounced else ""


def find_wrong_status(cluster: Cluster, site: Site, cib: etree._Element, now: float, *, should_serve: bool) -> str:
    """Return how the status of a CIB contradicts the truth, or ''. `should_serve` is false after a deliberate stop."""
    board = build_board(cib, now=now)
    down = {node.name for node in cluster.nodes.values() if not node.up}
    for name in site.single + site.cloned:
        views = [view for view in board.resources if view.id.partition(":")[0] == name]
        # "Lost" claims neither state, and is right only on a node that cannot report.
        lost = down.intersection(node for view in views if view.lost for node in view.nodes)
        holders = [node for node in cluster.nodes.values() if name in node.machine.active and node.name not in lost]
        truth = {node.name: name == REPLICATED and node.machine.replica.primary for node in holders}
        shown = {node: view.role == "Promoted" for view in views for node in view.nodes if node not in lost}
        unknown = any(view.failed or view.unwatched for view in views)
        if shown != truth and not unknown:
            return f"the status shows {name} on {shown}, but it runs on {truth}"
    problems = [problem for problem in problems_of(board) if not problem.resolved]
    if outage := next(iter(list_outages(cluster, site).values()), ""):
        return f"the status shows no problem, but {outage}" if should_serve and not problems else ""
    is_sound = all(host.up for host in cluster.hosts.values()) and should_serve
    severe = [problem.what for problem in problems if problem.severe or problem.down]
    return f"the status of a sound cluster says: {severe[0]}" if is_sound and severe else ""
