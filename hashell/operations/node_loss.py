"""Predicts the CIB after nodes have been stopped or fenced."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.grammar.edit.nodes import clear_node_attribute, enable_node_attribute, set_transient
from hashell.grammar.edit.nvpairs import set_parameter
from hashell.grammar.editable_cib import Cib
from hashell.model.fencing_lease_policy.early_failover import running_histories
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.query import CibQuery
from hashell.model.values.ids import base_name
from hashell.status.membership.ring_status import RingView
from hashell.status.simulation.fault_tolerance import FaultSimulator
from hashell.status.simulation.recorder import as_if_down
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from lxml.etree import _Element


def without_nodes(cib: _Element, names: Sequence[str], ring: RingView | None, *, killed: bool) -> _Element:
    """Return a copy of the CIB that simulates stopping or fencing the named nodes.

    Nodes that are online are put in standby, so that the scheduler moves their resources, unless `shutdown-lock` keeps
    those in place. The quorum flag is cleared if the remaining nodes would lack quorum.

    Set `killed` if the nodes go down abruptly. Resources such as virtual machines then cannot live-migrate away first.
    """
    members = find_members(cib)
    working = tuple(name for name in names if name in members)
    voters = [name for name in names if ring is not None and name in ring.voters]
    away = [name for name in names if name not in members and name not in voters]
    wanted = Cib(as_if_down(cib, away) if away else deepcopy(cib))
    for name in working:
        enable_node_attribute(wanted, name, "standby")
        if killed:  # maintenance mode no longer holds resources on a dead node
            clear_node_attribute(wanted, name, "maintenance")
    if killed:
        _disable_migration(wanted, working)
    elif CibQuery(cib).is_enabled("shutdown-lock"):
        request_shutdown(wanted.root, working)
    if (working or voters) and not FaultSimulator(cib, 0, host_now(), ring).has_quorum_without(names):
        wanted.root.set("have-quorum", "0")
    return wanted.root


def request_shutdown(cib: _Element, names: Collection[str]) -> None:
    """Edit a CIB as if the named nodes had asked to shut down."""
    for name in names:
        set_transient(cib, name, "shutdown", str(host_now().epoch()))


def find_members(cib: _Element) -> set[str]:
    """Return the names of the nodes that are cluster members."""
    return {state.get("uname", "") for state in cib.iterfind("status/node_state") if is_member(state)}


def _disable_migration(cib: Cib, names: Collection[str]) -> None:
    """Disable live migration for all resources running on these nodes."""
    states = [state for state in cib.root.iterfind("status/node_state") if state.get("uname") in names]
    if cib.configuration.find(".//nvpair[@name='allow-migrate']") is not None:
        for name in {base_name(each.get("id", "")): None for state in states for each in running_histories(state)}:
            if cib.find(name) is not None:
                set_parameter(cib, name, "allow-migrate", "false", tag="meta_attributes")
