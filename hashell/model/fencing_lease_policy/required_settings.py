"""The configuration settings that allow or rule out fencing leases.

They determine whether controllers request leases from the membership layer, and so whether an inquorate node's virtual
IPs are blocked. The `why` command uses them to explain what a resource waits for.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

from hashell.model.options.cluster import newer_name
from hashell.model.query import CibQuery
from hashell.model.values.scalars import boolean, is_true

if TYPE_CHECKING:
    from lxml.etree import _Element


#: For each option, the test for the values that rule out leases.
_FORBIDDING: Mapping[str, Callable[[str], bool]] = {
    "fencing-lease": lambda value: value.lower() != "auto",
    "stonith-enabled": lambda value: boolean(value) is False,
    "maintenance-mode": is_true,
    "no-quorum-policy": lambda value: value.lower() in ("ignore", "freeze"),
}


def allows_leases(crm_config: _Element | None) -> bool:
    """Return whether the cluster options allow fencing leases."""
    return not find_forbidding_option(crm_config)


def find_forbidding_option(crm_config: _Element | None) -> str:
    """Return the first cluster option that disables fencing leases, as `name=value`, or "" if none does.

    Leases shorten the wait for fencing, so they are useless if fencing is disabled. They also block a node's virtual
    IPs when it loses quorum, so they conflict with options that keep services running without quorum.
    """
    if crm_config is None:
        return ""
    options = CibQuery(crm_config).options(newer_names=True)
    for name, forbids in _FORBIDDING.items():
        for value in filter(forbids, options.possible(name)):
            return f"{newer_name(name) if newer_name(name) in options else name}={value}"
    return ""


def ignores_quorum(crm_config: _Element | None) -> bool:
    """Return whether no-quorum-policy can be `ignore`, which lets an inquorate partition start resources."""
    policies = CibQuery(crm_config).options().possible("no-quorum-policy") if crm_config is not None else []
    return "ignore" in map(str.lower, policies)


def has_unmanaged_setting(element: _Element) -> bool:
    """Return whether a CIB element contains an unmanaged resource, or a node or resource in maintenance.

    The cluster would not restart such a resource, so an expiring fencing lease must not block its traffic.
    """
    return any(map(is_unmanaged_setting, element.iter("nvpair")))


def is_unmanaged_setting(pair: _Element) -> bool:
    """Return whether an nvpair disables is-managed or enables maintenance."""
    return (pair.get("name"), is_true(pair.get("value"))) in (("is-managed", False), ("maintenance", True))
