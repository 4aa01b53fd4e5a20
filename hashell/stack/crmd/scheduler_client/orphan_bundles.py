"""Stopping bundles in the proper order when they were deleted while running.

The scheduler sees only unrelated orphans. It would stop addresses, containers and the resources inside them at once,
lose the connections and fence the bundle nodes. So its input keeps a deleted bundle, with `target-role=Stopped`, while
any part of it is active. The same applies when a bundle with IP addresses loses replicas, which restarts all its
containers anyway.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.cib.node_kinds import compile_bundle_pattern, list_bundle_nodes
from hashell.model.operation.history import was_active
from hashell.stack.crmd.forced_stop import force_stopped_role


class Bundles:
    """Remembers bundle definitions, so that a bundle deleted while running can still be stopped gracefully."""

    def __init__(self) -> None:
        self.stopping = False  # the last scheduler input had a restored bundle
        self._known: dict[str, etree._Element] = {}

    def keep(self, cib: etree._Element) -> None:
        """Add deleted bundles that are still running back to the scheduler input, with `target-role=Stopped`.

        The scheduler would otherwise stop their parts all at once as unrelated orphans, and then fence the bundle
        nodes.
        """
        resources = cib.find("configuration/resources")
        if resources is None:
            return
        configured = {element.get("id", ""): copy_tree(element) for element in resources.iterchildren("bundle")}
        removed = {
            id: known for id, known in self._known.items() if _has_active_orphans(cib, known, configured.get(id))
        }
        self._known, self.stopping = configured | removed, bool(removed)
        for element in removed.values():
            _restore_stopped(resources, element)


def _has_active_orphans(cib: etree._Element, known: etree._Element, now: etree._Element | None) -> bool:
    """Return whether a bundle that was deleted or scaled down still has removed replicas running."""
    kept = 0 if now is None else len(list(list_bundle_nodes(now)))
    if now is not None and (
        known.find("network[@ip-range-start]") is None or kept >= len(list(list_bundle_nodes(known)))
    ):
        return False
    part = compile_bundle_pattern(known.get("id", ""))
    for entry in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource"):
        found = part.fullmatch(entry.get("id", ""))
        if found and int(found[1] or kept - 1) >= kept and was_active(entry):
            return True
    return False


def _restore_stopped(resources: etree._Element, bundle: etree._Element) -> None:
    """Add a deleted bundle to the scheduler input as disabled, so that its parts stop in the right order.

    Resources that now use any of the bundle's ids, such as its former primitive, are removed from the input.
    """
    names = {element.get("id") for element in bundle.iter("bundle", "primitive")}
    for element in list(resources):
        if names & {each.get("id") for each in element.iter()}:
            resources.remove(element)
    stopped = copy_tree(bundle)
    force_stopped_role(stopped)
    resources.append(stopped)
