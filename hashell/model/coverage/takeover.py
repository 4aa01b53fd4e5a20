"""What runs elsewhere by now though its lost node was not fenced yet.

It was allowed to start early, and stays allowed to run until that node is fenced or back. So nothing here looks at what
the options, `requires` or the constraints say today: they may have changed since.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.coverage.agents import Trait, trait_of
from hashell.model.coverage.nodes import found, is_member
from hashell.model.operation import TransitionKey
from hashell.model.query import CibQuery

if TYPE_CHECKING:
    from lxml.etree import _Element

_RUNNING = etree.XPath(
    "lrm/lrm_resources/lrm_resource/lrm_rsc_op[@rc-code='0' and @op-status='0']"
    "[@operation='start' or @operation='migrate_from' or @operation='monitor']"
    "[@id=concat(../@id, '_last_0')]/.."
)
_STARTING = etree.XPath("lrm/lrm_resources/lrm_resource/lrm_rsc_op[@operation='start' and @op-status='-1']/..")


def movable(cib: _Element) -> Iterator[str]:
    """The resources that may have been taken over early: they run once, and no agent of theirs is known to keep data.

    What keeps data never starts early. If it runs twice, something is wrong, and the policy engine has to deal with it.
    """
    configuration = cib.find("configuration")
    if configuration is None:
        return
    query = CibQuery(configuration)
    for path in ("resources/primitive", "resources/group/primitive"):
        for primitive in configuration.iterfind(path):
            if not query.is_fence_device(primitive) and trait_of(query.agent(primitive)) is not Trait.DATA:
                yield primitive.get("id", "")


def running(state: _Element) -> list[_Element]:
    """The histories of what runs on a node, as its state says."""
    return found(_RUNNING, state)


def begun(state: _Element) -> list[_Element]:
    """Those, and the histories of what is starting there: a start may take longer than the next loss."""
    return running(state) + starting(state)


def starting(state: _Element) -> list[_Element]:
    """The histories of what is starting on a node."""
    return found(_STARTING, state)


def call_done(history: _Element, task: str) -> None:
    """Have a history say nothing but that this has succeeded."""
    id = history.get("id")
    for entry in list(history):
        if entry.get("id") == f"{id}_last_0":
            entry.attrib.update(
                {"operation": task, "operation_key": f"{id}_{task}_0", "op-status": "0", "rc-code": "0"}
            )
            if key := TransitionKey.parse(entry.get("transition-key")):  # a probe had expected to find nothing
                entry.set("transition-key", str(key._replace(target_rc=0)))
        else:
            history.remove(entry)


def taken_from(cib: _Element, node_id: int) -> list[str]:
    """What runs or starts on other members of all that may have been taken over from this one."""
    others = [state for state in cib.iterfind("status/node_state") if state.get("id") != str(node_id)]
    elsewhere = {each.get("id") for state in others if is_member(state) for each in begun(state)}
    return [id for id in movable(cib) if id in elsewhere] if elsewhere else []
