"""What of a transition counts on a resource that is going down: the scheduler is asked once more, and tells. Pure.

For the transition itself that resource runs until its result comes. If its stop were planned, all starts of its clone
would wait for it, on every node. The second question has it down for good, and everything else bound for the place that
the first answer gave it. What is missing in the second answer needs that resource, by whatever constraint.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from lxml import etree

from hashell.model.coverage.chains import Chains
from hashell.model.coverage.goingdown import locate
from hashell.model.coverage.takeover import call_done
from hashell.model.document import copy_tree
from hashell.model.ids import base_name
from hashell.model.operation.history import was_active, was_promoted
from hashell.model.operation.unfinished import Unfinished, unfinished
from hashell.model.xmltext import literal
from hashell.stack.crmd.transition.graph import Action, Transition

Place = tuple[str, str]  #: a node, and a resource by the name of its history
_BEGINS = ("start", "migrate_from")
#: Remote nodes, guests and containers carry what runs in them; and constraints may name single instances of clones.
_HIDDEN_TIES = etree.XPath(
    "boolean(resources//*[@type='remote' or self::nvpair[@name='remote-node' or @name='container']]"
    " | constraints/*[self::rsc_order or self::rsc_colocation]/descendant-or-self::*/@*[contains(., ':')])"
)


def doubtful(question: etree._Element, graph: Transition, going: Collection[Place]) -> list[Action]:
    """The changes of other resources that may count on those that are going down.

    What nothing ties to them is not asked about: with one resource less, the balance of the nodes alone may give it
    another place. What a constraint means is left to the scheduler. Where ties cannot be told, all is asked about.
    """
    changes = [a for a in graph.actions.values() if a.is_change and (a.node, a.resource_id) not in going]
    configuration = question.find("configuration")
    if configuration is None or not changes or _HIDDEN_TIES(configuration):
        return changes
    chains = Chains(configuration, loosely=True)
    grounds = [chains.named(base_name(resource)) for _, resource in going]
    tied = chains.tied_to(id for ids in grounds for id in ids)

    def is_free(action: Action) -> bool:
        ids = chains.named(base_name(action.resource_id))
        return bool(ids) and not action.router and tied.isdisjoint(ids)

    return [action for action in changes if not (all(grounds) and is_free(action))]


def without(question: etree._Element, graph: Transition, going: Collection[Place]) -> etree._Element:
    """A copy of the question that `graph` is the answer to, in which these are down, or have not the role.

    A promotion or a migration that is under way counts as one that never ends.
    """
    cib = copy_tree(question)
    over = [one for one in unfinished(cib) if (one.node, one.resource) in going]
    for one in over:
        call_done(one.history, "demote" if one.is_of_role else "stop")
    nodes = [state.get("uname", "") for state in cib.iterfind("status/node_state")]
    for one in over:
        others = set(_other_places(cib, graph, one)) - {one.node}
        for node in (node for node in nodes if node not in others):
            _locate(cib, (node, one.resource), "-INFINITY", promoted=one.is_of_role)
    for action in graph.actions.values():
        if action.is_change and action.task in (*_BEGINS, "promote"):
            _locate(cib, (action.node, action.resource_id), "INFINITY", promoted=action.task == "promote")
    return cib


def missing_in(second: Transition, changes: Iterable[Action]) -> list[Action]:
    """Those of the first answer that the answer to `without` has not."""
    sound = {_deed(action) for action in second.actions.values() if action.is_change}
    return [action for action in changes if _deed(action) not in sound]


def _deed(action: Action) -> tuple[str, str, str]:
    """Not its key: the instances of an anonymous clone are numbered anew in each answer."""
    return action.node, action.resource_id, action.task


def _other_places(cib: etree._Element, graph: Transition, one: Unfinished) -> Iterator[str]:
    """The nodes on which another instance has the role that this one loses, or is to get it."""
    has_role, gives_role = (was_promoted, ("promote",)) if one.is_of_role else (was_active, _BEGINS)
    for history in cib.iterfind(f"status/node_state/lrm/lrm_resources/lrm_resource[@id={literal(one.resource)}]"):
        if has_role(history):
            yield next(history.iterancestors("node_state")).get("uname", "")
    for action in graph.actions.values():
        if action.resource_id == one.resource and action.task in gives_role:
            yield action.node


def _locate(cib: etree._Element, place: Place, score: str, *, promoted: bool) -> None:
    for constraints in cib.iterfind("configuration/constraints"):
        locate(constraints, f"cross-check.{len(constraints)}", place[1], place[0], score, promoted=promoted)
