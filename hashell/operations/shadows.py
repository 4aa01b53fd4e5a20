"""Relates a shadow CIB to the live CIB: the status for its plans, and the live changes that its commit reverts."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from lxml.etree import _Element as Element

from hashell.client.diagnostics import Warned
from hashell.client.factory import fetch_cib
from hashell.client.sources import FileSource, find_shadow, find_source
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
    if not _find_shadow_name(context) or cib.find("status/node_state") is not None:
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


def warn_of_missing_status(context: Context) -> None:
    """Warn if a shadow CIB without status is in use, for commands that show it as Pacemaker's tools do."""
    with suppress(HashellError):  # the command itself reports an unreadable CIB
        if (name := _find_shadow_name(context)) and context.cib().root.find("status/node_state") is None:
            message = f"the shadow CIB {name} has no status, so its nodes appear to be down"
            context.tell(Warned(message=message, hint=f"`cib use {name} withstatus` copies the live status"))


def _find_shadow_name(context: Context) -> str:
    """Return the name of the shadow CIB in use, or ""."""
    environ = context.connection.environ()
    name = environ.get("CIB_shadow", "")
    return name if name and context.connection.place() == FileSource(find_shadow(environ, name)) else ""
