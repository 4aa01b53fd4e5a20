"""Whether a cluster has a use for leases: a node without a majority falls silent only where that is wanted.

By this the controllers ask their ring for leases, and `why` says what a service waits for.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values import boolean, is_true

if TYPE_CHECKING:
    from lxml.etree import _Element


_FENCING = ("stonith-enabled", "fencing-enabled")


def is_wanted(crm_config: _Element | None) -> bool:
    """Do the options allow it?"""
    return not option_against(crm_config)


def option_against(crm_config: _Element | None) -> str:
    """The first option that does not allow it, as `name=value`; "" when all do.

    Without fencing nobody waits, and some services are to go on whatever the ring does.
    """
    said = _said(crm_config)
    against = {
        "fencing-lease": said.get("fencing-lease", "auto").lower() != "auto",
        **{name: boolean(said.get(name)) is False for name in _FENCING},
        "maintenance-mode": is_true(said.get("maintenance-mode")),
        "no-quorum-policy": said.get("no-quorum-policy", "").lower() in ("ignore", "freeze"),
    }
    return next((f"{name}={said[name]}" for name, holds in against.items() if holds), "")


def ignores_quorum(crm_config: _Element | None) -> bool:
    """Does a part without quorum start services?"""
    return _said(crm_config).get("no-quorum-policy", "").lower() == "ignore"


def has_fencing(crm_config: _Element | None) -> bool:
    """Does anything wait until a lost node is fenced?"""
    said = _said(crm_config)
    return all(boolean(said.get(name)) is not False for name in _FENCING)


def _said(crm_config: _Element | None) -> dict[str, str]:
    """The options; the first set that has one decides it."""
    said: dict[str, str] = {}
    for pair in crm_config.iter("nvpair") if crm_config is not None else ():
        said.setdefault(pair.get("name", ""), pair.get("value", ""))
    return said


def leaves_alone(element: _Element) -> bool:
    """Is a node or a resource in there left to itself? A service that nobody would start again must not fall silent."""
    return left_alone(element) is not None


def left_alone(element: _Element) -> _Element | None:
    """The first option in there that leaves a node or a resource to itself."""
    left_when = {"is-managed": False, "maintenance": True}
    return next(
        (e for e in element.iter("nvpair") if is_true(e.get("value")) is left_when.get(e.get("name", ""))), None
    )
