"""Makes `crm_attribute` wait when `pgsql` records a replica's status, because the primary may then write alone.

The agent skips the call if the local CIB already shows the value, as after a monitor that has timed out. The value is
therefore written only while the cluster can commit it, and the call returns only after that commit.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from hashell.model.cib.document import Rc
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.cib.messages import COMMIT

_RETRY_SECONDS = 0.5


def is_replica_status(name: str, value: str, resource: str) -> bool:
    """Return whether the agent of `resource` is recording that a standby lacks the primary's writes."""
    return bool(resource) and name == f"{resource}-data-status" and value not in ("LATEST", "STREAMING|SYNC")


async def write_committed(cib: CibClient, write: Callable[[], Awaitable[object]], *, is_written: bool) -> None:
    """Call `write`, and return once its change is in every CIB from which another node can be promoted.

    The agent kills a call after about 4 s and repeats it. Each wait can take 2 s beside a hung disk, so the first is
    skipped if the value `is_written` already. Raises CibError, IpcError or TimeoutError.
    """
    while True:
        if is_written or await _is_committed(cib):
            await write()
            if await _is_committed(cib):
                return
        is_written = False
        await asyncio.sleep(_RETRY_SECONDS)


async def _is_committed(cib: CibClient) -> bool:
    """Wait for the commit of the present CIB. Pacemaker and release 1.5 answer at once."""
    try:
        await cib.call("ping", section=COMMIT)
    except CibError as error:
        return error.rc == Rc.EACCES  # an agent that has dropped its privileges cannot wait
    return True
