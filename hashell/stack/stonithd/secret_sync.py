"""Automatic `resource secret sync` for nodes that were offline when a secret resource parameter was set.

This is part of the fencer because that daemon both follows the CIB and runs as root. Safety does not depend on it: the
resource stays banned from the node until a sync succeeds.
"""

from __future__ import annotations

import asyncio
import logging
import os
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from lxml import etree

from hashell.model.cib.secret_references import Secret, is_online, list_bans, required_secrets
from hashell.model.secrets import PLACEHOLDER
from hashell.model.values.scalars import is_true
from hashell.ra.secrets import SecretMissing, resolve, secrets_folder
from hashell.ra.subprocess_runner import RunningProcess
from hashell.settings import NodeSettings
from hashell.system.launcher import python_command, with_hashell_pythonpath

log = logging.getLogger(__name__)

_POLL_SECONDS = 2.0
_MAX_RETRY_SECONDS = 300.0
_SYNC_SECONDS = 300.0


async def keep_secrets_synced(settings: NodeSettings, node: str, read_cib: Callable[[], etree._Element | None]) -> None:
    """Poll the CIB, and run `resource secret sync` while an online node lacks secret resource parameters.

    A sync is needed if a resource is banned from a node because of a missing secret. It is also needed if the local
    node has been missing a required secret since it joined the cluster. Attempts are repeated with increasing delays.
    """
    delay, due, is_incomplete = _POLL_SECONDS, 0.0, True
    tried: set[str] = set()
    while True:
        await asyncio.sleep(_POLL_SECONDS)
        cib = read_cib()
        if cib is None or not is_true(cib.get("have-quorum")) or not is_online(cib, node):
            continue
        needed = required_secrets(cib) if is_incomplete else {}
        is_incomplete = bool(needed) and await asyncio.to_thread(_lacks_any, needed, settings)
        waiting = _find_returned_nodes(cib, node) | ({node} if is_incomplete else set())
        if waiting != tried:
            delay, due, tried = _POLL_SECONDS, 0.0, waiting
        if waiting and time.monotonic() >= due:
            await _run_sync(settings)
            delay = min(2 * delay, _MAX_RETRY_SECONDS)
            due = time.monotonic() + delay


def _find_returned_nodes(cib: etree._Element, node: str) -> set[str]:
    """Return the nodes that missed an update of resource secrets and are now online to receive it.

    Such nodes are recognized by the constraints that ban the affected resources from them. The local node (`node`)
    considers only itself unless it is the DC. The DC considers all nodes, because remote and Pacemaker nodes do not
    fetch secrets themselves.
    """
    banned = [ban.get("node", "") for ban in list_bans(cib)]
    is_dc = bool(cib.xpath("configuration/nodes/node[@uname=$node and @id=../../../@dc-uuid]", node=node))
    return {name for name in banned if (is_dc or name == node) and is_online(cib, name)}


def _lacks_any(secrets: Iterable[Secret], settings: NodeSettings) -> bool:
    try:
        for secret in secrets:
            resolve({secret.parameter: PLACEHOLDER}, secret.resource, secrets_folder(settings.state_dir))
    except SecretMissing:
        return True
    return False


async def _run_sync(settings: NodeSettings) -> None:
    env = {name: value for name, value in with_hashell_pythonpath(os.environ).items() if not name.startswith("CIB_")}
    if settings.embedded:
        env |= {"HASHELL_EMBEDDED_DIR": str(settings.state_dir.parent.parent), "HASHELL_TALK_TO": settings.name}
    options = ["-o", "core.force=no", "-o", "core.wait=no"]  # root's preferences do not apply to the daemon
    command = [*python_command("hashell.cli"), *options, "resource", "secret", "sync"]
    try:
        result = await (await RunningProcess.begin(command, env=env, cwd=Path("/"))).wait(_SYNC_SECONDS)
    except OSError as error:
        log.error("cannot synchronize secret resource parameters between nodes: %s", error)
        return
    if result.returncode == 0:
        log.info("synchronized secret resource parameters between nodes: %s", "; ".join(result.stdout.splitlines()))
    else:
        log.error(
            "cannot synchronize some secret resource parameters between nodes: %s",
            "; ".join(result.stderr.splitlines()) or "timed out",
        )
