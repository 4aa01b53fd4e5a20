"""Bundles that were deleted while they ran are stopped in the order in which any other is.

The scheduler sees only what is left of them. It would stop addresses, containers and the services in them at the same
time, lose the connections by that, and have the nodes in the containers fenced. So it is given a deleted bundle as one
that is to be stopped, for as long as anything of it runs. The same goes for one that has fewer replicas now: where
these have addresses, all of its containers are started anew in any case.
"""

from __future__ import annotations

import re

from lxml import etree

from hashell.model.document import copy_tree
from hashell.model.nodekinds import inside
from hashell.model.operation.history import was_active
from hashell.stack.crmd.target_role import have_stopped


class Bundles:
    """Those that the DC has seen in the configuration, or still knows from there."""

    def __init__(self) -> None:
        self.stopping = False  #: one was put back last time
        self._known: dict[str, etree._Element] = {}

    def keep(self, cib: etree._Element) -> None:
        """Put the deleted ones that run back into a copy of the CIB, to be stopped."""
        resources = cib.find("configuration/resources")
        if resources is None:
            return
        configured = {element.get("id", ""): copy_tree(element) for element in resources.iterchildren("bundle")}
        removed = {id: known for id, known in self._known.items() if _ends(cib, known, configured.get(id))}
        self._known, self.stopping = configured | removed, bool(removed)
        for element in removed.values():
            _put_back(resources, element)


def parts_of(bundle: str) -> re.Pattern[str]:
    """The names of what a bundle consists of beside the service in it: connections, containers and addresses.

    The group is the number of the replica, but for addresses.
    """
    return re.compile(rf"{re.escape(bundle)}-(?:(?:docker-|podman-|rkt-)?(\d+)|ip-.+)")


def _ends(cib: etree._Element, known: etree._Element, now: etree._Element | None) -> bool:
    """Whether something runs that belongs to a bundle by its former definition and no more by the present one."""
    kept = 0 if now is None else len(list(inside(now)))
    if now is not None and (known.find("network[@ip-range-start]") is None or kept >= len(list(inside(known)))):
        return False
    part = parts_of(known.get("id", ""))
    for entry in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource"):
        found = part.fullmatch(entry.get("id", ""))
        if found and int(found[1] or kept - 1) >= kept and was_active(entry):
            return True
    return False


def _put_back(resources: etree._Element, bundle: etree._Element) -> None:
    """Whatever has one of its names by now has to wait: it may be the service that was in it."""
    names = {element.get("id") for element in bundle.iter("bundle", "primitive")}
    for element in list(resources):
        if names & {each.get("id") for each in element.iter()}:
            resources.remove(element)
    stopped = copy_tree(bundle)
    have_stopped(stopped)
    resources.append(stopped)
