"""Conservative estimate of the nodes that the scheduler will consider unclean.

It is needed before the scheduler runs (docs/protocols/scheduler-model.md 10.2). A node that is not reported here is
never unclean in the scheduler.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from lxml import etree

from hashell.model.operation.history import has_failed, is_failure
from hashell.model.values.scalars import boolean, integer

if TYPE_CHECKING:
    from lxml.etree import _Element

_FENCES = etree.XPath(
    "boolean(configuration//*[@on-fail='fence' or @loss-policy='fence' or (@name='on-fail' and @value='fence')])"
)
_RECORDS = "status/node_state/lrm/lrm_resources/lrm_resource/lrm_rsc_op"
_FAILED = (
    "[not((not(@op-status) or @op-status='0' or @op-status='-1')"
    " and (not(@rc-code) or @rc-code='0' or @rc-code='193'))]/ancestor::node_state"
)
_ANY_FAILED = etree.XPath(f"{_RECORDS}{_FAILED}")
_STOP_FAILED = etree.XPath(f"{_RECORDS}[@operation='stop']{_FAILED}")


def find_possibly_unclean(cib: _Element, *, strict: bool) -> set[str]:
    """Return the ids of the nodes that the scheduler may consider unclean, and so in need of fencing.

    These include nodes with a failed stop or without a node_state. With `strict`, any failed operation counts. Pass
    `strict=True` if the configuration can fence for other failures too, as with `on-fail=fence`.
    """
    states = {state.get("id", ""): state for state in cib.iterfind("status/node_state")}
    unseen = {node.get("id", "") for node in cib.iterfind("configuration/nodes/node")} - set(states)
    failed = {state.get("id", "") for state in select_elements(_ANY_FAILED if strict else _STOP_FAILED, cib)}
    return unseen | failed | {id for id, state in states.items() if not _is_clean(state)}


def is_due_for_fencing(cib: _Element, node_id: int) -> bool:
    """Return whether a lost node may have to be fenced even if it returns, for example after a failed stop."""
    for state in cib.iterfind(f"status/node_state[@id='{node_id}']"):
        if state.find("transient_attributes//nvpair[@name='terminate']") is not None:
            return True
        for history in filter(has_failed, state.iterfind("lrm/lrm_resources/lrm_resource")):
            if any(entry.get("operation") == "stop" for entry in filter(is_failure, history)) or any_failure_fences(
                cib
            ):
                return True
    return False


def select_elements(path: etree.XPath, element: _Element) -> list[_Element]:
    """Evaluate an XPath that is known to match only elements, and cast the result for the type checker."""
    return cast("list[_Element]", path(element))


def is_member(state: _Element) -> bool:
    """Return whether a node_state shows the node as a cluster member."""
    return _is_flag_set(state, "in_ccm")


def has_controller(state: _Element) -> bool:
    """Return whether a `<node_state>` shows a running controller. The DC records that before the node's membership."""
    return _is_flag_set(state, "crmd")


def is_joining(state: _Element) -> bool:
    """Return whether a `<node_state>` describes a cluster member that has yet to finish joining the DC.

    This includes a new cluster node whose controller is not online yet. Such a node is recognized by its missing
    `expected` attribute.
    """
    awaited = _is_flag_set(state, "crmd") or (state.get("expected") is None and not _is_flag_set(state, "remote_node"))
    return is_member(state) and awaited and state.get("join") != "member"


def has_lost_controller(state: _Element) -> bool:
    """Return whether a `<node_state>` describes a cluster member whose controller exited without a clean shutdown."""
    return is_member(state) and not _is_flag_set(state, "crmd") and state.get("expected") not in (None, "down")


def is_safely_down(state: _Element) -> bool:
    """Return whether a `<node_state>` describes a node that was fenced or shut down, and has not joined since."""
    return state.get("expected") == "down" and not _is_flag_set(state, "crmd")


def _is_clean(state: _Element) -> bool:
    """Return whether a node is a healthy member or was shut down gracefully."""
    if any(pair.get("name") == "terminate" for pair in state.iterfind("transient_attributes//nvpair")):
        return False
    if state.get("in_ccm") is None:
        return False
    member, process, join = is_member(state), _is_flag_set(state, "crmd"), state.get("join")
    if member and process:
        return join in ("member", "pending", "down")
    return not member and not process and join != "banned" and state.get("expected") in (None, "down")


def _is_flag_set(state: _Element, name: str) -> bool:
    """Return whether a node_state flag is set. Newer releases store a timestamp instead, with 0 for false."""
    text = state.get(name, "")
    value = boolean(text)
    return text == "online" or (integer(text) > 0 if value is None else value)


def any_failure_fences(cib: _Element) -> bool:
    """Return whether the configuration can fence a node for a failure other than a failed stop."""
    return bool(_FENCES(cib))
