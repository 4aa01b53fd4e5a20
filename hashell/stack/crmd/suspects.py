"""Resources of which a part without quorum knows only that a probe has failed.

The scheduler takes such a one for running, and under `no-quorum-policy=freeze` has it restarted where it is. But it may
never have run there, and serve in the other part. Once it is stopped, the next decision leaves it so.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.agentcodes import OcfCode
from hashell.model.coverage.metas import Metas
from hashell.model.operation.history import was_active
from hashell.model.values import integer_of

_FOUND = (OcfCode.OK, OcfCode.PROMOTED, OcfCode.DEGRADED, OcfCode.DEGRADED_PROMOTED)


def suspects(cib: etree._Element) -> frozenset[str]:
    """Their ids. It counts only what nodes say whose controllers are here."""
    doubted: set[str] = set()
    running: set[str] = set()
    for state in cib.iterfind("status/node_state"):
        if state.get("crmd") not in ("0", "offline"):
            for resource in filter(was_active, state.iterfind("lrm/lrm_resources/lrm_resource")):
                (doubted if _probe_failed(resource) else running).add(resource.get("id", ""))
    # That one instance runs says nothing of another.
    tops = (top for top in cib.iterfind("configuration/resources/*") if top.tag not in ("primitive", "group"))
    tops = (top for top in tops if any(each.get("id") in doubted for each in top.iter("primitive")))
    several = (top for top in tops if not _is_single(top))
    return frozenset(doubted - running.difference(each.get("id") for top in several for each in top.iter("primitive")))


def _is_single(top: etree._Element) -> bool:
    """Whether it is a clone with one instance only, by its own word or by default."""
    configuration = next(top.iterancestors("configuration"))
    metas = Metas(configuration)
    said = ({*metas.values(each, "clone-max")} for each in (top, *configuration.iterfind("rsc_defaults")))
    return top.tag != "bundle" and next(filter(None, said), None) == {"1"}


def _probe_failed(resource: etree._Element) -> bool:
    """And nothing has followed that says more: the recovery of what seems promoted begins with a demote."""
    ops = (op for op in resource.iterchildren("lrm_rsc_op") if op.get("operation") != "demote")
    telling = [op for op in ops if not integer_of(op, "interval") or integer_of(op, "rc-code") in _FOUND]
    last = max(telling, key=lambda op: integer_of(op, "call-id", -1), default=None)
    return last is not None and last.get("operation") == "monitor" and integer_of(last, "rc-code") not in _FOUND
