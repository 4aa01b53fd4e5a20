"""A sample configuration, and the simulation that stands in for a cluster."""

from __future__ import annotations

from pathlib import Path

from hashell import api
from hashell.model.text.xml_format import parse, pretty
from hashell.prediction.recorder import as_if_up
from hashell.prediction.resulting_cib import cib_after_transition

WEB = """\
property stonith-enabled=false
rsc_defaults resource-stickiness=100
primitive disk ocf:pacemaker:Dummy op monitor interval=10s
primitive www ocf:pacemaker:Dummy params passwd=hunter2 fake=1 op monitor interval=10s
group web disk www
location home web 10: node1
"""
WITHOUT_DISK = WEB.replace("primitive disk", "# primitive disk").replace("web disk", "web")


def settle(path: Path) -> None:
    """Bring the nodes of a CIB file up, and carry out the next transition."""
    path.write_text(pretty(cib_after_transition(as_if_up(parse(path.read_bytes()))[0])))


def locate(cluster: api.Cluster, name: str) -> tuple[str, ...]:
    return next(each.nodes for each in cluster.status().resources if each.id == name)


def list_changes(plan: api.Plan | api.Result) -> set[str]:
    return {f"{change.action} {change.id}" for change in plan.changes}
