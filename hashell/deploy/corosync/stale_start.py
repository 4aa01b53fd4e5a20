"""The layouts in which a node that was down can gain quorum and run a replica that lacks the latest writes.

The list of current replicas does not prevent that, because such a node has only its own, older list.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.client.diagnostics import Warned
from hashell.model.query import CibQuery
from hashell.model.start_alone import list_replicated
from hashell.model.values.scalars import integer

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

WAIT_FOR_ALL = "quorum.wait_for_all"
REMEDY = f"run `corosync set {WAIT_FOR_ALL} 1`, `corosync push` and `corosync reload`"
#: Agents that do not promote a replica after its restart until they have compared it with its peers.
_COMPARING_AGENTS = ("drbd", "galera")


def list_trusting_replicas(cib: _Element) -> list[str]:
    """Return the replicated primitives whose agents would promote an outdated replica that starts alone."""
    query = CibQuery(cib)
    replicated = list_replicated(query)
    return [each.get("id", "") for each in replicated if query.agent(each).type.lower() not in _COMPARING_AGENTS]


def allows_stale_quorum(conf: CorosyncText) -> bool:
    """Return whether starting nodes can gain quorum although none of them has the CIB of the last quorate partition.

    A quorum device cannot report that a node is outdated. Nor can voters, unless there is only one.
    """
    if integer(conf.value(WAIT_FOR_ALL, conf.value("quorum.two_node")), 0):
        return False
    forgetful = conf.voters() if len(conf.voters()) > 1 else []
    keepers = [number for number, name in enumerate(conf.names()) if name not in forgetful]
    return conf.count_votes().allows_disjoint_quorums(keepers)


def describe_stale_start(resources: list[str]) -> str:
    return f"a node that was down can gain quorum without the others, and run {', '.join(resources)} with outdated data"


def check_exposure(conf: CorosyncText, resources: list[str]) -> Warned | None:
    """Return a warning if the resources need wait_for_all. A file that turns it off has made that choice already."""
    if not resources or conf.get(WAIT_FOR_ALL) or not allows_stale_quorum(conf):
        return None
    return Warned(message=describe_stale_start(resources), hint=f"to prevent that, {REMEDY}; see `help Quorum`")
