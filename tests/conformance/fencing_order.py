"""Which actions of a transition graph wait for fencing."""

from __future__ import annotations

from lxml import etree


def after_fencing(graph: etree._Element) -> dict[str, bool]:
    """Return whether each start waits for fencing, by its key and node."""
    waits: dict[str, bool] = {}
    inputs: dict[str, list[str]] = {}
    for synapse in graph.iterfind("synapse"):
        before = [each.get("id", "") for each in synapse.iterfind("inputs/trigger/*")]
        inputs.update({action.get("id", ""): before for action in synapse.iterfind("action_set/*")})

    def waiting(id: str, fencings: set[str]) -> bool:
        seen, todo = {id}, [id]
        while todo:
            new = set(inputs.get(todo.pop(), ())) - seen
            if new & fencings:
                return True
            seen |= new
            todo.extend(new)
        return False

    fencings = {each.get("id", "") for each in graph.iter("crm_event") if each.get("operation") == "stonith"}
    for action in graph.iter("rsc_op"):
        if action.get("operation") == "start":
            waits[f"{action.get('operation_key')} {action.get('on_node')}"] = waiting(action.get("id", ""), fencings)
    return waits
