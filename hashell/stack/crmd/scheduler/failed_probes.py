"""Keeps a partition without quorum from restarting a resource merely because its probe failed.

The scheduler treats such a resource as active and, with `no-quorum-policy=freeze`, restarts it in place. It may never
have run there, and be active in the other partition. Once it is stopped, later transitions leave it stopped.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from lxml import etree

from hashell.model.agent_result_codes import OcfCode
from hashell.model.operation.history import was_active
from hashell.model.values.scalars import integer, integer_of, is_true
from hashell.stack.crmd.transition.graph import Action

_FOUND = (OcfCode.OK, OcfCode.PROMOTED, OcfCode.DEGRADED, OcfCode.DEGRADED_PROMOTED)


@dataclass(frozen=True)
class FailedProbes:
    """Separates resources that count as active only because a probe failed from those known to be running."""

    doubted: frozenset[str] = frozenset()
    running: frozenset[str] = frozenset()

    @classmethod
    def of(cls, cib: etree._Element) -> FailedProbes:
        """Divide the active resources of online nodes into those with a failed probe and those known to run."""
        doubted: set[str] = set()
        running: set[str] = set()
        for state in cib.iterfind("status/node_state"):
            if state.get("crmd") not in ("0", "offline"):
                for resource in filter(was_active, state.iterfind("lrm/lrm_resources/lrm_resource")):
                    (doubted if _probe_failed(resource) else running).add(resource.get("id", ""))
        return cls(frozenset(doubted), frozenset(running))

    def unstarted(self, actions: Iterable[Action]) -> frozenset[str]:
        """Return the resources that a transition stops after a failed probe and must not start again."""
        stops = (action for action in actions if action.task == "stop" and action.resource_id in self.doubted)
        return frozenset(stop.resource_id for stop in stops if stop.resource_id not in self.running or _shares_id(stop))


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
