"""ACL checks for daemons that keep no copy of the CIB. Each check queries the local CIB manager."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence

from hashell.model.cib import acl
from hashell.model.cib.acl import Place
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.unix_accounts import unix_groups

# Seconds to wait for a CIB manager that is restarting.
_CONNECT_WAIT = 10.0

log = logging.getLogger(__name__)


class AclChecker:
    """Checks ACLs against the live CIB, over a read-only connection with the client name `name`."""

    def __init__(self, settings: NodeSettings, name: str) -> None:
        self._settings = settings
        self._name = name
        self._client: CibClient | None = None
        self._lock = asyncio.Lock()

    async def permit(self, user: str, places: Sequence[Place]) -> bool:
        """Return whether the user may write to all the CIB paths. Returns False if the CIB cannot be read."""
        try:
            client = await self._ensure_connected()
            if not acl.is_enabled(await client.query("crm_config")):
                return True
            cib = await client.query()
        except (IpcError, CibError, TimeoutError) as error:
            log.warning("denying the request of user %s: cannot read the ACLs: %s", user, error)
            return False
        groups = unix_groups(user)
        return all(acl.may_write(cib, user, groups, place) for place in places)

    async def close(self) -> None:
        if self._client is not None:
            await self._client.close()

    async def _ensure_connected(self) -> CibClient:
        async with self._lock:
            if self._client is None or not self._client.connected:
                await self.close()
                self._client = CibClient(self._settings, self._name, rw=False)
                await self._client.connect(_CONNECT_WAIT)
            return self._client
