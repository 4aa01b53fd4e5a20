"""Checks of the agent parameters that list cluster nodes by name."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from lxml.etree import _Element as Element

from hashell.grammar.diagnostics import CheckWarning
from hashell.grammar.editable_cib import Cib, object_id
from hashell.model.workloads import profile_of

# Agent type -> parameter with the names of nodes, for the agents without a profile.
_PARAMETERS = {"AudibleAlarm": "nodelist", "rabbitmq-server-ha": "allowed_cluster_nodes"}


def check_node_lists(config: Cib, elements: list[Element]) -> Iterator[CheckWarning]:
    """Warn about names in an agent's list of nodes that are not nodes of the cluster, as in a copied example."""
    for element in (each for each in elements if each.tag == "primitive"):
        agent = config.query.agent(element)
        parameter = profile_of(agent).nodes_parameter or _PARAMETERS.get(agent.type)
        if parameter is None or not config.member_names():
            continue
        nodes = config.node_names()
        known = {node.lower() for node in nodes}
        listed = _list_names(config.query.parameters(element), parameter)
        if unknown := [name for name in listed if name.lower() not in known]:
            verb = "is not a node" if len(unknown) == 1 else "are not nodes"
            yield CheckWarning(
                owner=object_id(element),
                message=f"{' and '.join(unknown)} in parameter {parameter} {verb} of the cluster",
                hint=f"the nodes are {' '.join(nodes)}",
            )


def _list_names(parameters: Mapping[str, str], parameter: str) -> list[str]:
    value = parameters.get(parameter, "")
    if not value.startswith("gcomm://"):
        return [] if "://" in value else value.split()  # lrm:// stands for a secret
    if parameters.get("cluster_host_map"):  # Galera then has its own names for the nodes
        return []
    return value.removeprefix("gcomm://").partition("?")[0].replace(",", " ").split()
