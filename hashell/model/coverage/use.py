"""Whether a cluster has a use for leases: a node without a majority falls silent only where that is wanted.

By this the controllers ask their ring for leases, and `why` says what a service waits for.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

from hashell.model.clusteroptions import newer_name
from hashell.model.query import CibQuery
from hashell.model.values import boolean, is_true

if TYPE_CHECKING:
    from lxml.etree import _Element


#: For each option, the test for the values that rule out leases.
_FORBIDDING: Mapping[str, Callable[[str], bool]] = {
    "fencing-lease": lambda value: value.lower() != "auto",
    "stonith-enabled": lambda value: boolean(value) is False,
    "maintenance-mode": is_true,
    "no-quorum-policy": lambda value: value.lower() in ("ignore", "freeze"),
}


def is_wanted(crm_config: _Element | None) -> bool:
    """Do the options allow it?"""
    return not option_against(crm_config)


def option_against(crm_config: _Element | None) -> str:
    """The first option that does not allow it, as `name=value`; "" when all do.

    Without fencing nobody waits, and some services are to go on whatever the ring does.
    """
    if crm_config is None:
        return ""
    options = CibQuery(crm_config).options()
    for name, forbids in _FORBIDDING.items():
        for value in filter(forbids, options.possible(name)):
            return f"{newer_name(name) if newer_name(name) in options else name}={value}"
    return ""


def ignores_quorum(crm_config: _Element | None) -> bool:
    """Does a part without quorum start services?"""
    policies = CibQuery(crm_config).options().possible("no-quorum-policy") if crm_config is not None else []
    return "ignore" in map(str.lower, policies)


def leaves_alone(element: _Element) -> bool:
    """Is a node or a resource in there left to itself? A service that nobody would start again must not fall silent."""
    return left_alone(element) is not None


def left_alone(element: _Element) -> _Element | None:
    """The first option in there that leaves a node or a resource to itself."""
    left_when = {"is-managed": False, "maintenance": True}
    return next(
        (e for e in element.iter("nvpair") if is_true(e.get("value")) is left_when.get(e.get("name", ""))), None
    )
