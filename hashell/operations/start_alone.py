"""One attempt of a waiting node to start without its peer.

The membership daemon runs this module as a program, with the node's settings in JSON as the argument.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sys

from hashell.client.cluster import Cluster
from hashell.client.diagnostics import failed
from hashell.client.factory import connect
from hashell.client.sources import LiveSource
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.quorum.start_alone import Verdict
from hashell.model.quorum.survivor_record import START_ALONE_CLIENT
from hashell.operations.unblock import plan_unblock, read_start_alone, unblock
from hashell.settings import NodeSettings
from hashell.stack.process_setup import setup_logging

_NAME = "start-alone"

log = logging.getLogger(_NAME)


async def start_alone(cluster: Cluster) -> None:
    """Fence the absent peer and end `wait_for_all`, if `start-alone` permits it. Raises HashellError otherwise."""
    if (plan := await plan_unblock(cluster)) is not None:
        await unblock(cluster, plan, log.info, lambda: _require_permission(cluster), START_ALONE_CLIENT)


async def _require_permission(cluster: Cluster) -> None:
    view = await read_start_alone(cluster)
    if view is None or not view.is_waiting:
        raise failed("the membership has changed", "see `status`", reason="no-quorum")
    if not view.may_start:
        raise failed(view.describe(), "see `status`", reason="no-quorum")
    if view.verdict is Verdict.ANY_NODE and (is_on := await cluster.is_powered_on(view.peer)) is not False:
        message = (
            f"a fence device reports that {view.peer} is powered on"
            if is_on
            else f"the power state of {view.peer} is unknown"
        )
        raise failed(message, "see `status`", reason="node-active")


async def _attempt(settings: NodeSettings) -> None:
    async with connect(LiveSource(settings)) as cluster:
        await start_alone(cluster)


def main(arguments: list[str]) -> int:
    """Make one attempt, log its outcome in the node's log, and return an exit code."""
    settings = NodeSettings.from_json(arguments[0])
    os.nice(max(0, -os.nice(0)))  # it inherits the membership daemon's priority
    setup_logging(settings, _NAME)
    try:
        asyncio.run(_attempt(settings))
    except HashellError as error:
        log.warning("not starting alone: %s", error.diagnostics[0].text())
        return error.exit_code
    except Exception:
        log.exception("not starting alone: internal error")
        return ExitCode.SOFTWARE
    finally:
        logging.shutdown()
    return ExitCode.OK


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
