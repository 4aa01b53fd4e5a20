"""Whether an event may bring a resource's monitor forward, according to the configuration and the host's state.

Both are read when an event occurs. An operation's parameters would not do: they lack the resource's meta attributes,
and the monitor of an unmanaged resource keeps running without being requested again.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path
from typing import TYPE_CHECKING

from hashell.model.query import CibQuery
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import boolean, is_true
from hashell.ra.registry import AGENT_WORKING_DIRECTORY
from hashell.ra.subprocess_runner import RunningProcess
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibClient

if TYPE_CHECKING:
    from lxml.etree import _Element

_SYSTEMD_MARKER = Path("/run/systemd/system")
_SYSTEMCTL_SECONDS = 1.0


class EventPolicy:
    """The rules in one `configuration` section. A setting that depends on a rule counts as being against."""

    def __init__(self, configuration: _Element) -> None:
        self._query = CibQuery(configuration)
        self._primitives = {element.get("id"): element for element in self._query.primitives()}
        self._bundles = configuration.findall("resources/bundle")
        self._nodes = {node.get("uname", "").lower(): node for node in configuration.iterfind("nodes/node")}

    def find_objection(self, resource: str, node: str) -> str:
        """Return why events must not bring the monitor of a resource on a node forward, or "" if they may."""
        element = self._find_resource(base_name(resource))
        if element is None:
            return "the resource is not in the configuration"
        meta = self._query.meta(element)
        maintenance = [*self._query.options().possible("maintenance-mode"), *meta.possible("maintenance")]
        if (entry := self._nodes.get(node.lower())) is not None:
            maintenance += self._query.attributes(entry, "instance_attributes").possible("maintenance")
        if any(map(is_true, maintenance)):
            return "the resource is in maintenance"
        if any(value.lower() != "default" and not is_true(value) for value in meta.possible("is-managed")):
            return "the resource is unmanaged"
        if False in map(boolean, meta.possible("monitor-on-event")):
            return "monitor-on-event is false"
        return ""

    def _find_resource(self, name: str) -> _Element | None:
        """Return a primitive, or the bundle that has a container or an address of this name."""
        bundles = (bundle for bundle in self._bundles if name.startswith(f"{bundle.get('id')}-"))
        return self._primitives.get(name, next(bundles, None))


async def fetch_policy(settings: NodeSettings) -> EventPolicy:
    """Read the policy from the CIB manager, or its proxy on a remote node. Raises OSError and CibError."""
    client = CibClient(settings, "lrmd", rw=False)
    try:
        await client.connect()
        return EventPolicy(await client.query("configuration"))
    finally:
        await client.close()


async def is_host_stopping() -> bool:
    """Return whether systemd is shutting the host down, which can kill a daemon before the cluster stops it."""
    with contextlib.suppress(OSError):
        if _SYSTEMD_MARKER.exists():
            argv = ["systemctl", "is-system-running"]
            process = await RunningProcess.begin(argv, env=os.environ, cwd=AGENT_WORKING_DIRECTORY)
            return (await process.wait(_SYSTEMCTL_SECONDS)).stdout.strip() == "stopping"
    return False
