"""The scheduler stage that parses the CIB's configuration, status and constraints into the working set.

See docs/protocols/scheduler-model.md.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.cib.feature_set import NEWEST, RENAMED, is_feature_set_at_least
from hashell.model.values.dates import DateTime, from_epoch
from hashell.model.values.rules import compare_versions
from hashell.model.values.scalars import is_true, scan_integer
from hashell.stack.pengine.diagnostics import config_error, config_warning
from hashell.stack.pengine.enums import QuorumPolicy, Variant
from hashell.stack.pengine.unpack.cib_sections import find_unique_element, iter_children_with_id
from hashell.stack.pengine.unpack.cluster_options import unpack_options
from hashell.stack.pengine.unpack.constraints import unpack_constraint_section
from hashell.stack.pengine.unpack.node_health import apply_health
from hashell.stack.pengine.unpack.node_scores import apply_criteria as apply_criteria
from hashell.stack.pengine.unpack.nodes import unpack_nodes
from hashell.stack.pengine.unpack.resources.remote_connections import create_implicit_nodes
from hashell.stack.pengine.unpack.resources.settings import is_disabled, unpack_resources, unpack_tags
from hashell.stack.pengine.unpack.status import unpack_status

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.working_set import WorkingSet


_MAX_INDEX = 9


def effective_now(cib: _Element, now: DateTime) -> DateTime:
    """Return the time at which to evaluate a CIB: its `execution-date` (epoch seconds) if set, otherwise `now`."""
    value, _ = scan_integer(cib.get("execution-date"))
    return now if value is None else from_epoch(value, now.host_offset)


def unpack_cluster(ws: WorkingSet) -> None:
    """Parse the CIB's options, nodes, resources and status into the scheduler's working set.

    See docs/protocols/scheduler-model.md 0, step 2.
    """
    ws.unpacked = True
    version = ws.cib.get("crm_feature_set")
    if version is not None and compare_versions(version, NEWEST) > 0:
        config_error(ws, "feature-set", ws.cib, name=NEWEST, value=version)
        ws.accepted = False
        return
    ws.renamed = version is not None and is_feature_set_at_least(version, RENAMED)
    ws.quorate = is_true(ws.cib.get("have-quorum"))
    ws.op_defaults = find_unique_element(ws.cib, "op_defaults")
    ws.rsc_defaults = find_unique_element(ws.cib, "rsc_defaults")
    unpack_options(ws, find_unique_element(ws.cib, "crm_config"))
    if not ws.quorate and ws.no_quorum_policy != QuorumPolicy.IGNORE:
        config_warning(ws, "no-quorum", value=ws.no_quorum_policy)
    unpack_nodes(ws, find_unique_element(ws.cib, "nodes"))
    resources = find_unique_element(ws.cib, "resources")
    if resources is not None:
        create_implicit_nodes(ws, resources)
    unpack_resources(ws, resources)
    check_fencing_levels(ws)
    unpack_tags(ws)
    if ws.location_only:
        return
    status = find_unique_element(ws.cib, "status")
    if status is not None:
        unpack_status(ws, status)
    count_resources(ws)


def unpack_constraints(ws: WorkingSet) -> None:
    """Create the node health constraints, then parse the configured constraints in document order."""
    apply_health(ws)
    unpack_constraint_section(ws)


def check_fencing_levels(ws: WorkingSet) -> None:
    """Report fencing levels whose index is missing or out of range (docs/protocols/scheduler-model.md 14.6)."""
    for id, level in iter_children_with_id(ws, find_unique_element(ws.cib, "fencing-topology"), "fencing-level"):
        index, _ = scan_integer(level.get("index"))
        if index is None or not 1 <= index <= _MAX_INDEX:
            config_error(
                ws, "fencing-level", level, id=id, value=f"the level's index must be a number from 1 to {_MAX_INDEX}"
            )


def count_resources(ws: WorkingSet) -> None:
    """Count the total, disabled and blocked instances, for the status (docs/protocols/scheduler-model.md 0)."""
    for rsc in (each for top in ws.resources for each in top.walk() if each.variant == Variant.PRIMITIVE):
        if rsc.removed and not rsc.active_nodes:
            continue
        ws.ninstances += 1
        if is_disabled(rsc):
            ws.disabled_resources += 1
        if rsc.blocked:
            ws.blocked_resources += 1
