"""Which nodes the policy engine may take for unclean: lost, or so broken that they have to be fenced.

The engine knows it exactly (docs/reference/scheduler-model.md 10.2), and later. This is the careful answer before it is
asked: a node that is not named here is never unclean there.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from lxml import etree

from hashell.model.values import boolean, integer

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


def doubtful_nodes(cib: _Element, *, strict: bool) -> set[str]:
    """The ids of the nodes that may be unclean, those without a state among them.

    strict: a node may be fenced for any failure, as `any_failure_fences` says of a configuration.
    """
    states = {state.get("id", ""): state for state in cib.iterfind("status/node_state")}
    unseen = {node.get("id", "") for node in cib.iterfind("configuration/nodes/node")} - set(states)
    failed = {state.get("id", "") for state in found(_ANY_FAILED if strict else _STOP_FAILED, cib)}
    return unseen | failed | {id for id, state in states.items() if not _in_order(state)}


def found(path: etree.XPath, element: _Element) -> list[_Element]:
    """What a path that leads to elements finds."""
    return cast("list[_Element]", path(element))


def is_member(state: _Element) -> bool:
    """Whether the node is in the ring, as its state says."""
    return _set(state, "in_ccm")


def is_joining(state: _Element) -> bool:
    """Whether it is in the ring and has not joined: its controller is there, or nobody knows how that has ended."""
    awaited = _set(state, "crmd") or (state.get("expected") is None and not _set(state, "remote_node"))
    return is_member(state) and awaited and state.get("join") != "member"


def _in_order(state: _Element) -> bool:
    """Whether it is a member that works, or went down in good order."""
    if any(pair.get("name") == "terminate" for pair in state.iterfind("transient_attributes//nvpair")):
        return False
    if state.get("in_ccm") is None:
        return False
    member, process, join = is_member(state), _set(state, "crmd"), state.get("join")
    if member and process:
        return join in ("member", "pending", "down")
    return not member and not process and join != "banned" and state.get("expected") in (None, "down")


def _set(state: _Element, name: str) -> bool:
    """Whether a flag is on; newer releases write a time instead, 0 for off."""
    text = state.get(name, "")
    value = boolean(text)
    return text == "online" or (integer(text) > 0 if value is None else value)


def any_failure_fences(cib: _Element) -> bool:
    """Whether the configuration may have a node fenced for a failure that is no failed stop."""
    return bool(_FENCES(cib))
