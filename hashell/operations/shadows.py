"""Relates a shadow CIB to the live CIB: the status for its plans, and the live changes that its commit reverts."""

from __future__ import annotations

from pathlib import Path

from lxml.etree import _Element as Element

from hashell.client.diagnostics import Warned
from hashell.client.factory import fetch_cib
from hashell.client.sources import find_source
from hashell.model.cib.merge import merge
from hashell.model.diagnostics import HashellError
from hashell.operations.context import Context


def base_path(shadow: Path) -> Path:
    """Return the file that records the live configuration from which a shadow CIB was copied.

    It is separate and hidden, so that Pacemaker's tools and older releases can still use the shadow CIB.
    """
    return shadow.with_name(f".{shadow.name}.base")


def with_later_changes(shadow: Element, base: Element, live: Element) -> Element:
    """Return a shadow CIB merged with the changes from `base` to `live`, which win every conflict."""
    conflicts = merge(base, shadow, live).clashes
    return merge(base, shadow, live, {conflict.owner: False for conflict in conflicts}).root


def with_live_status(context: Context, cib: Element) -> Element:
    """Return a copy of a shadow CIB that has no status with the live status, and any other CIB unchanged.

    The scheduler would otherwise consider every node lost.
    """
    environ = context.connection.environ()
    is_shadow = environ.get("CIB_shadow") and not environ.get("CIB_file")
    if not is_shadow or cib.find("status/node_state") is not None or not context.is_file:
        return cib
    from hashell.status.simulation.recorder import as_if_up
    from hashell.status.simulation.trial_status import TrialStatus

    try:
        live = context.run(fetch_cib(find_source(context.base_environ())))
    except HashellError:
        live = cib
    if live.find("status/node_state") is not None:
        return TrialStatus(live, live, "live").apply_to(cib)
    message = "the shadow CIB has no status, and no live status is available"
    context.tell(Warned(message=f"{message}: assuming that all nodes are online and nothing is running"))
    return as_if_up(cib)[0]
