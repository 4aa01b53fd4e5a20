"""Keeps a partition without quorum from starting a resource merely because its probe or its migration failed.

The scheduler treats a resource with a failed probe as active. With `no-quorum-policy=freeze`, it schedules a restart on
the same node. That is unsafe, because the resource may really be running in the other partition. The DC therefore runs
only the stop, and later transitions leave the resource stopped. The same holds for a guest whose migration's target is
lost: it may have arrived there, and this partition cannot fence that node.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from lxml import etree

from hashell.model.operation.history import was_active
from hashell.model.operation.possibly_active import list_unreported
from hashell.model.result_codes import OcfCode
from hashell.model.values.scalars import integer, integer_of, is_true
from hashell.stack.crmd.graph.transition import Action

_FOUND = (OcfCode.OK, OcfCode.PROMOTED, OcfCode.DEGRADED, OcfCode.DEGRADED_PROMOTED)


@dataclass(frozen=True)
class FailedProbes:
    """Separates resources that count as active only because a probe failed from those known to be running."""

    doubted: frozenset[str] = frozenset()
    running: frozenset[str] = frozenset()
    departed: frozenset[str] = frozenset()  #: may be active on an offline node, whose history does not show it

    @classmethod
    def of(cls, cib: etree._Element, *, is_frozen: bool = False) -> FailedProbes:
        """Read from the CIB which resources really run, and which count as active only because a probe failed.

        The histories of offline nodes are ignored. `is_frozen` means `no-quorum-policy=freeze`.
        """
        doubted: set[str] = set()
        running: set[str] = set()
        departed: set[str] = set()
        for state in cib.iterfind("status/node_state"):
            if state.get("crmd") not in ("0", "offline"):
                for resource in filter(was_active, state.iterfind("lrm/lrm_resources/lrm_resource")):
                    (doubted if _probe_failed(resource) else running).add(resource.get("id", ""))
            elif is_frozen:
                departed.update(list_unreported(state))
        return cls(frozenset(doubted), frozenset(running), frozenset(departed))

    def unstarted(self, actions: Iterable[Action]) -> frozenset[str]:
        """Return the ids of the resources that a transition stops and must leave stopped.

        A failed probe does not prove that the resource ran here. A partition without quorum must not restart it,
        because it may be active in another partition.
        """
        return frozenset(
            action.resource_id for action in actions if action.task == "stop" and self._is_unproven(action)
        )

    def _is_unproven(self, stop: Action) -> bool:
        """Return whether the resource of a stop may be running outside this partition."""
        is_doubted = stop.resource_id in self.doubted and (stop.resource_id not in self.running or _shares_id(stop))
        return is_doubted or stop.resource_id in self.departed


def _shares_id(action: Action) -> bool:
    """Return whether the resource is an instance of an anonymous clone, whose instances share one id."""
    several = integer(action.attributes.get("CRM_meta_clone_max"), 1) > 1
    return several and not is_true(action.attributes.get("CRM_meta_globally_unique"))


def _probe_failed(resource: etree._Element) -> bool:
    """Return whether a resource's last conclusive operation result is a failed probe.

    Demote results are ignored, because recovery starts with a demote.
    """
    ops = (op for op in resource.iterchildren("lrm_rsc_op") if op.get("operation") != "demote")
    telling = [op for op in ops if not integer_of(op, "interval") or integer_of(op, "rc-code") in _FOUND]
    last = max(telling, key=lambda op: integer_of(op, "call-id", -1), default=None)
    return last is not None and last.get("operation") == "monitor" and integer_of(last, "rc-code") not in _FOUND
