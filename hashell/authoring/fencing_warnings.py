"""Pre-commit warnings for changes that weaken fencing, which the cluster itself would not report."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.client.fencing.gaps import fencing_gap_warnings_for_edit
from hashell.grammar.diagnostics import CheckWarning
from hashell.grammar.editable_cib import Cib, object_id
from hashell.model.diagnostics import Diagnostic
from hashell.model.query.fencing import find_fence_devices, is_fencing_enabled

_HARM = "a lost node can hold its services indefinitely"


def check_fencing_loss(before: Cib, after: Cib) -> Iterator[Diagnostic]:
    """Yield warnings if a change disables fencing, removes the last device, or leaves a node without one."""
    gone = sorted(_devices(before) - _devices(after))
    if is_fencing_enabled(after.query):
        if gone and not _devices(after) and _devices(after, stopped=True):  # having none at all is an error
            message = f"{', '.join(gone)} is the last fencing device that is not stopped: without one {_HARM}"
            yield CheckWarning(owner=gone[0], message=message, hint="start another fencing device first")
        else:
            yield from fencing_gap_warnings_for_edit(before, after)
        return
    pair = after.query.options().source("stonith-enabled")
    options = pair.getparent() if pair is not None else None
    owner = object_id(options) if options is not None else ""
    if is_fencing_enabled(before.query):
        hint = "set stonith-enabled=true to enable it again"
        yield CheckWarning(owner=owner, message=f"fencing is disabled: {_HARM}", hint=hint)
    if gone and not _devices(after):
        message = f"{', '.join(gone)} is the last fencing device: without one {_HARM}"
        yield CheckWarning(message=message, hint="add another fencing device first")


def check_unused_devices(before: Cib, after: Cib) -> Iterator[CheckWarning]:
    """Yield a warning if a change adds a fence device that has no effect because fencing stays disabled."""
    new = sorted(_devices(after) - _devices(before, stopped=True))
    if new and not is_fencing_enabled(before.query) and not is_fencing_enabled(after.query):
        message = f"has no effect while fencing is disabled (stonith-enabled): {_HARM}"
        yield CheckWarning(owner=new[0], message=message, hint="`help Fencing` shows how to enable fencing")


def _devices(cib: Cib, *, stopped: bool = False) -> set[str]:
    """Return the ids of the configured fence devices, by default excluding stopped ones."""
    return {each.id for each in find_fence_devices(cib.query) if stopped or not each.stopped}
