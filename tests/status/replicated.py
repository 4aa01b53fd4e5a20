"""A database on three nodes, with the first as the primary, and the reports of its servers."""

from __future__ import annotations

from lxml import etree

from hashell.model.replica_list import DC_VERSION, PREFIX, SET_ID, build_pair
from hashell.model.replica_state import NO_VERDICT, VERDICT_PREFIX, Finding, Replica, State
from tests.stack.pengine.cibs import cib, clone, monitor, options, primitive, ran, state

WELL = Finding(State.CURRENT, lag=0)
PAUSED = Finding(State.PAUSED, "its replay waits for a higher max_connections", 12)
DISCONNECTED = Finding(State.DISCONNECTED, "it has no connection")
CONNECTING = Finding(State.CONNECTING, "it has just started")
BLOCKED = Finding(State.BLOCKED, "its commits wait for a standby")
UNKNOWN = Finding(State.UNKNOWN, "it does not answer")
COPYING = Finding(State.UNKNOWN, "it is being copied from the primary (45%)")
DIVERGED = Finding(State.DISCONNECTED, "it may have commits that the primary lacks, so it needs a rebuild")


def database(
    tasks: str = "promote start start",
    *,
    scores: str = "1001 1000 990",
    listed: str = "n1 n2 n3",
    asking: str = "n1 n2 n3",
    acted_at: int = 0,
    agent: str = "Dummy",
) -> etree._Element:
    states = ""
    for node, (task, score) in enumerate(zip(tasks.split(), scores.split()), 1):
        asks = {f"{VERDICT_PREFIX}sql": NO_VERDICT} if f"n{node}" in asking else {}
        history = ran("sql", task).replace("call-id", f'last-rc-change="{acted_at}" call-id')
        states += state(node, history, attrs={"master-sql": score, **asks})
    lists = f'<cluster_property_set id="{SET_ID}">{etree.tostring(build_pair(f"{PREFIX}sql", listed)).decode()}'
    config = f"{options(dc_version=DC_VERSION)}{lists}</cluster_property_set>"
    monitors = monitor("standby") + monitor("primary", "9s", "Promoted")
    resources = clone("db", primitive("sql", monitors), promotable="true")
    return etree.fromstring(cib(resources, nodes=3, states=states, config=config).replace("Dummy", agent))


def reports(**findings: Finding | None) -> tuple[Replica, ...]:
    """Return the reports, in which a server is well unless it is named. None means that it has published nothing."""
    findings = {"n1": Finding(State.CURRENT), "n2": WELL, "n3": WELL} | findings
    return tuple(Replica("sql", node, node == "n1", finding) for node, finding in findings.items() if finding)
