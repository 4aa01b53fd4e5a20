"""The last known cluster state, read from a node's files when its daemons do not respond.

The CIB on disk has no status section, so it would show every node as offline. The newest saved scheduler input is used
instead. The DC saves one input per transition, which shows the state before that transition's actions. Any other node
has only the inputs that it saved while it was the DC.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.client.on_disk_cib_reader import SavedCib
from hashell.client.sources import LiveSource
from hashell.history.history_files import read_input, records_in_place
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.values.dates import format_local_time
from hashell.model.values.scalars import integer

if TYPE_CHECKING:
    from hashell.client.sources import Source


def last_known(source: Source, error: HashellError) -> SavedCib | None:
    """Return the last saved cluster state, as a fallback after a query to a live cluster has timed out.

    `error` is the error that the query raised. Return None if it is not a timeout, for example if the cluster is
    stopped or access was denied. Also return None if this node has no readable scheduler input.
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
