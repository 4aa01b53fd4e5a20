"""Pacemaker and Corosync metric families, with the names, labels and values of ha_cluster_exporter 1.4."""

from __future__ import annotations

import math
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from prometheus_client.core import GaugeMetricFamily

from hashell.model.fencing_proofs import read_proofs
from hashell.model.query import CibQuery
from hashell.model.values.scores import score
from hashell.status.allowed_nodes import find_missing_replicas
from hashell.status.dashboard.notices import notices_of
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.metrics import list_fail_counts, list_instances, list_nodes

if TYPE_CHECKING:
    from lxml import etree

    from hashell.model.quorum.votes import Votes
    from hashell.model.replica_state import Replica
    from hashell.overview.crm_mon.facts import Facts
    from hashell.status.dashboard.board import Board
    from hashell.status.membership.ring_status import RingView

PREFIX = "ha_cluster_"


def pacemaker_families(facts: Facts) -> Iterator[GaugeMetricFamily]:
    """Yield the metrics for nodes, resources, attributes, constraints, problems and notices."""
    yield _nodes(facts)
    yield _attributes(facts)
    yield _resources(facts)
    yield _plain("pacemaker_stonith_enabled", "Whether fencing is enabled", float(facts.ws.fencing_enabled))
    yield _plain(
        "pacemaker_maintenance_mode_enabled",
        "Whether the cluster is in maintenance mode",
        float(facts.ws.in_maintenance),
    )
    yield from _fail_counts(facts)
    yield _constraints(facts.cib)
    changed = facts.cib.get("cib-last-written") or ""
    try:
        moment = time.mktime(time.strptime(changed, "%a %b %d %H:%M:%S %Y"))
    except ValueError:
        moment = 0.0
    yield _plain("pacemaker_config_last_change", "When the configuration was last changed, epoch seconds", moment)
    yield _fencing_proofs(facts.cib)
    board = facts.board()
    info = GaugeMetricFamily(PREFIX + "info", "1, with the cluster's name", labels=["cluster"])
    info.add_metric([board.cluster_name], 1.0)
    yield info
    yield from replica_families(board.replicas, _find_unfit_replicas(facts, board))
    problems = problems_of(board)
    yield _count_by_kind("problems", "Number of problems that `hashell status` reports", problems)
    outages = sum(each.down for each in problems)
    yield _plain("outages", "Number of problems in which a resource is not running or not promoted", outages)
    yield _count_by_kind(
        "notices",
        "Number of notices that `hashell status` reports, such as disabled resources and configuration warnings",
        notices_of(board),
    )


def _find_unfit_replicas(facts: Facts, board: Board) -> set[tuple[str, str]]:
    """Return the clone and node of each replica that is missing, or has a problem other than blocked commits."""
    unfit = {(each.subject, each.node) for each in board.replica_problems if not (each.notice or each.severe)}
    for clone, nodes in find_missing_replicas(facts.ws):
        if clone.promotable:
            unfit.update((clone.id, node) for node in nodes)
    return unfit


def replica_families(replicas: Sequence[Replica], unfit: Iterable[tuple[str, str]]) -> list[GaugeMetricFamily]:
    """Return the metrics for the replicas, without those that have no value. `unfit` holds clones and nodes."""
    labels = ["resource", "node"]
    states = GaugeMetricFamily(PREFIX + "replica_state", "1 for the state of each replica", labels=[*labels, "state"])
    lags = GaugeMetricFamily(PREFIX + "replica_lag_seconds", "How far a standby is behind its primary", labels=labels)
    pending = GaugeMetricFamily(PREFIX + "replica_pending_settings", "Settings that wait for a restart", labels=labels)
    for each in replicas:
        if each.pending:
            pending.add_metric([each.resource, each.node], len(each.pending))
        states.add_metric([each.resource, each.node, each.finding.state], 1.0)
        if each.finding.lag is not None:
            lags.add_metric([each.resource, each.node], each.finding.lag)
    text = "1 for each replica that is missing, could not take over, is misconfigured or writes alone"
    flags = GaugeMetricFamily(PREFIX + "replica_unfit", text, labels=["clone", "node"])
    for place in sorted(unfit):
        flags.add_metric(place, 1.0)
    return [family for family in (states, lags, pending, flags) if family.samples]


def _fencing_proofs(cib: etree._Element) -> GaugeMetricFamily:
    text = "When `hashell cluster drill` last proved the node's fencing; 0 if never"
    family = GaugeMetricFamily(PREFIX + "fencing_proved_timestamp_seconds", text, labels=["node"])
    for node, when in read_proofs(CibQuery(cib)).items():
        family.add_metric([node], when)
    return family


def _count_by_kind(name: str, text: str, findings: Sequence[Problem]) -> GaugeMetricFamily:
    family = GaugeMetricFamily(PREFIX + name, text, labels=["kind"])
    counts = Counter(each.kind for each in findings)
    for kind in ("cluster", "node", "resource", "constraint"):
        family.add_metric([kind], float(counts[kind]))
    return family


def _plain(name: str, text: str, value: float) -> GaugeMetricFamily:
    return GaugeMetricFamily(PREFIX + name, text, value=value)


def _nodes(facts: Facts) -> GaugeMetricFamily:
    family = GaugeMetricFamily(PREFIX + "pacemaker_nodes", "The state of each node", labels=["node", "type", "status"])
    for node in list_nodes(facts.ws):
        for status, holds in node.flags.items():
            family.add_metric([node.name, node.kind, status], float(holds))
    return family


def _attributes(facts: Facts) -> GaugeMetricFamily:
    family = GaugeMetricFamily(
        PREFIX + "pacemaker_node_attributes",
        "Node attributes; 1 for each that is set",
        labels=["node", "name", "value"],
    )
    for node in list_nodes(facts.ws):
        for name, value in node.attributes.items():
            family.add_metric([node.name, name, value], 1.0)
    return family


def _resources(facts: Facts) -> GaugeMetricFamily:
    labels = ["node", "resource", "role", "managed", "status", "agent", "group", "clone"]
    family = GaugeMetricFamily(PREFIX + "pacemaker_resources", "The state of each resource instance", labels=labels)
    seen: set[tuple[str, ...]] = set()
    for one in list_instances(facts.ws):
        for node in one.nodes or ("",):
            for status, holds in one.flags.items():
                managed = str(one.managed).lower()
                values = (node, one.resource, one.role, managed, status, one.agent, one.group, one.clone)
                if values not in seen:  # stopped clone instances have identical labels
                    seen.add(values)
                    family.add_metric(values, float(holds))
    return family


def _fail_counts(facts: Facts) -> Iterator[GaugeMetricFamily]:
    counts = GaugeMetricFamily(
        PREFIX + "pacemaker_fail_count", "Failures of a resource on a node", labels=["node", "resource"]
    )
    limits = GaugeMetricFamily(
        PREFIX + "pacemaker_migration_threshold",
        "Fail count that bans a resource from a node",
        labels=["node", "resource"],
    )
    for one in list_fail_counts(facts.ws):
        counts.add_metric([one.node, one.resource], math.inf if one.count >= 1_000_000 else float(one.count))
        limits.add_metric([one.node, one.resource], float(one.threshold))
    yield counts
    yield limits


def _constraints(cib: etree._Element) -> GaugeMetricFamily:
    """Build the Prometheus metric of location constraint scores. Rules and resource sets are not expanded."""
    family = GaugeMetricFamily(
        PREFIX + "pacemaker_location_constraints",
        "Scores of location constraints",
        labels=["constraint", "node", "resource", "role"],
    )
    for element in cib.iterfind("configuration/constraints/rsc_location"):
        number = float(score(element.get("score")))
        if abs(number) >= 1_000_000:
            number = math.copysign(math.inf, number)
        labels = [element.get(name, "") for name in ("id", "node", "rsc")]
        family.add_metric([*labels, element.get("role", "").lower()], number)
    return family


def corosync_families(ring: RingView) -> Iterator[GaugeMetricFamily]:
    """Yield the Prometheus metrics for Corosync's quorum votes, members and network links."""
    if ring.votes is not None:
        yield from _votes(ring, ring.votes)
    rings = GaugeMetricFamily(
        PREFIX + "corosync_rings",
        "Links of each member; 1 while it is healthy",
        labels=["ring_id", "node_id", "number", "address"],
    )
    for link in ring.links:
        labels = [ring.facts.get("srp.ring_id", ""), str(link.node), str(link.number), link.remote]
        rings.add_metric(labels, float(link.connected))
    yield rings
    yield _plain(
        "corosync_ring_errors", "Links that are not connected", float(sum(not link.connected for link in ring.links))
    )


def _votes(ring: RingView, votes: Votes) -> Iterator[GaugeMetricFamily]:
    yield _plain("corosync_quorate", "Whether this partition has quorum", float(votes.total >= votes.quorum > 0))
    family = GaugeMetricFamily(PREFIX + "corosync_quorum_votes", "Quorum vote counts", labels=["type"])
    for kind, value in (
        ("expected_votes", votes.expected),
        ("highest_expected", votes.expected),
        ("total_votes", votes.total),
        ("quorum", votes.quorum),
    ):
        family.add_metric([kind], float(value))
    yield family
    members = GaugeMetricFamily(
        PREFIX + "corosync_member_votes", "Votes of each member", labels=["node_id", "node", "local"]
    )
    for node, count in votes.of.items():
        members.add_metric([str(node), ring.name(node), str(node == ring.here).lower()], float(count))
    yield members
