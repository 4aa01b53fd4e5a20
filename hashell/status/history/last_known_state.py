"""The last known cluster state, read from a node's files when its daemons do not respond.

The configuration alone would show every node as offline, but a saved scheduler input includes the status. The DC saves
one per transition, so it shows the state before the last transition's actions. Other nodes only have inputs from when
they were DC.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.client.cluster_source import LiveSource
from hashell.client.saved_cib import SavedCib
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.values.dates import format_local_time
from hashell.model.values.scalars import integer
from hashell.status.history.history_files import read_input, records_in_place

if TYPE_CHECKING:
    from hashell.client.cluster_source import Source


def last_known(source: Source, error: HashellError) -> SavedCib | None:
    """Return the newest saved state of a live cluster that timed out, or None if there is none.

    Also return None for other errors, such as a stopped cluster or denied access.
    """
    if not isinstance(source, LiveSource) or error.exit_code != ExitCode.TIMEOUT:
        return None
    for saved in reversed(records_in_place([source.settings]).inputs()):
        try:
            cib = read_input(saved.path)
        except HashellError:  # it is being written, or was removed
            continue
        when = integer(cib.get("execution-date")) or int(saved.when)
        what = f"showing the state before this node's last transition, at {format_local_time(when)}: {saved.path}"
        return SavedCib(cib, when, f"{error.diagnostics[0].text()}; {what}")
    return None
