"""Detection of resources that have failed over from a lost node before that node was fenced.

Such a resource may keep running on its new node, even if the configuration no longer allows early failover. The
detection therefore ignores cluster options, `requires` and constraints, which may have changed since the failover.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.fencing_lease_policy.agent_traits import Trait, trait_of
from hashell.model.fencing_lease_policy.overrides import Overrides
from hashell.model.fencing_lease_policy.unclean_nodes import is_member, select_elements
from hashell.model.operation import TransitionKey
from hashell.model.query import CibQuery

if TYPE_CHECKING:
    from lxml.etree import _Element

_UNCLONED = ("resources/primitive", "resources/group/primitive")
_RUNNING = etree.XPath(
    "lrm/lrm_resources/lrm_resource/lrm_rsc_op[@rc-code='0' and @op-status='0']"
    "[@operation='start' or @operation='migrate_from' or @operation='monitor']"
    "[@id=concat(../@id, '_last_0')]/.."
)
_STARTING = etree.XPath("lrm/lrm_resources/lrm_resource/lrm_rsc_op[@operation='start' and @op-status='-1']/..")
_STOPPING = etree.XPath("lrm/lrm_resources/lrm_resource/lrm_rsc_op[@operation='stop' and @op-status='-1']/..")


def find_early_failover_candidates(cib: _Element) -> Iterator[str]:
    """Yield the ids of the primitives that may have been started elsewhere before their lost node was fenced.

    Clones, fence devices and resources known to be stateful are excluded. Finding a stateful resource active on two
    nodes is a real error.
    """
    configuration = cib.find("configuration")
    if configuration is None:
        return
    query = CibQuery(configuration)
    for path in _UNCLONED:
        for primitive in configuration.iterfind(path):
            if not query.is_fence_device(primitive) and trait_of(query.agent(primitive)) is not Trait.DATA:
                yield primitive.get("id", "")


def find_fencing_exempt(cib: _Element) -> Iterator[str]:
    """Yield the ids of the uncloned primitives whose explicit `requires` lets them start before a fencing."""
    for configuration in cib.iterfind("configuration"):
        query, overrides = CibQuery(configuration), Overrides(configuration)
        for path in _UNCLONED:
            for primitive in configuration.iterfind(path):
                requires = overrides.requires(primitive)
                if requires and requires <= {"quorum", "nothing"} and not query.is_fence_device(primitive):
                    yield primitive.get("id", "")


def running_histories(state: _Element) -> list[_Element]:
    """Return the operation histories (`lrm_resource` elements) of the resources running on a node."""
    return select_elements(_RUNNING, state)


def active_histories(state: _Element) -> list[_Element]:
    """Return the operation histories of the resources that are running or starting on a node.

    Starting resources count because a second node may be lost while a failover is still in progress.
    """
    return running_histories(state) + starting_histories(state)


def starting_histories(state: _Element) -> list[_Element]:
    """Return the `<lrm_resource>` elements in a `<node_state>` whose resources have a pending start."""
    return select_elements(_STARTING, state)


def stopping_histories(state: _Element) -> list[_Element]:
    """Return the `<lrm_resource>` elements in a `<node_state>` whose resources have a pending stop."""
    return select_elements(_STOPPING, state)


def rewrite_as_succeeded(history: _Element, task: str) -> None:
    """Rewrite a resource's history so that the scheduler sees only a successful `task`, such as "stop".

    The entry for the last operation is overwritten, and all other entries are removed.
    """
    id = history.get("id")
    for entry in list(history):
        if entry.get("id") == f"{id}_last_0":
            entry.attrib.update(
                {"operation": task, "operation_key": f"{id}_{task}_0", "op-status": "0", "rc-code": "0"}
            )
            if key := TransitionKey.parse(entry.get("transition-key")):  # a probe's key expects "not running"
                entry.set("transition-key", str(key._replace(target_rc=0)))
        else:
            history.remove(entry)


def find_failed_over(cib: _Element, node_id: int) -> list[str]:
    """Return the resources that may have failed over from a lost node before that node was fenced.

    The result is an overestimate, because it ignores where each resource ran before. It has every uncloned primitive
    that is active on another member, except fence devices and resources known to be stateful.
    """
    others = [state for state in cib.iterfind("status/node_state") if state.get("id") != str(node_id)]
    elsewhere = {each.get("id") for state in others if is_member(state) for each in active_histories(state)}
    return [id for id in find_early_failover_candidates(cib) if id in elsewhere] if elsewhere else []
