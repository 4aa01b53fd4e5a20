"""Describes the cluster's services to `probe_script`, which finds their files, accounts and processes."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from typing import Any, NamedTuple

from hashell.grammar.editable_cib import Cib
from hashell.health.context import Context
from hashell.health.requirements import SERVERS
from hashell.model.values.ids import base_name
from hashell.ra.systemd import unit_name


class Service(NamedTuple):
    """A primitive, with its description for each node that may run it."""

    id: str
    nodes: dict[str, dict[str, Any]]
    active: set[str]
    failed: set[str]
    is_cloned: bool


def list_services(context: Context, nodes: Collection[str]) -> Iterator[Service]:
    """Yield the primitives that run directly on a host, described for those of `nodes` that may run them."""
    query = context.query
    mounts = [query.parameters(p).get("directory") for p in query.primitives() if query.agent(p).type == "Filesystem"]
    for element in query.primitives():
        id, agent = element.get("id", ""), query.agent(element)
        top = Cib.top_of(element)
        if agent.is_fencing or agent.is_remote or top.tag == "bundle":
            continue
        active = {node for view in context.board.resources if base_name(view.id) == id for node in view.nodes}
        failed = {each.node for each in context.board.failures if base_name(each.resource) == id}
        allowed = active.union(failed, context.eligible.get(top.get("id", ""), ())).intersection(nodes)
        stem, is_ocf = re.split(r"[@.]", agent.type)[0], agent.klass == "ocf"
        common = {
            "unit": "" if is_ocf else unit_name(agent.type),
            "variable": f"OCF_RESOURCE_INSTANCE={id}",
            "agents": [str(each / agent.provider / agent.type) for each in context.settings.ocf_folders if is_ocf],
            "programs": SERVERS.get(stem, ("", () if is_ocf else (stem,)))[1],
            "mounts": list(filter(None, mounts)),
        }
        known = (node for node in context.working_set.nodes if node.name in allowed)
        described = {node.name: {**common, "values": dict(query.parameters(element, node.attrs))} for node in known}
        yield Service(id, described, active, failed, top.tag in ("clone", "master"))
