"""The nodelist of corosync.conf, read from cmap and tracked across reloads."""

from __future__ import annotations

import ipaddress
import itertools
import logging
from collections.abc import Callable
from dataclasses import dataclass
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.faults import RECURRING, Fault, FaultId
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.fault_reports import report_fault
from hashell.stack.wire.corosync import cmap
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.ipc_clients import CmapClient, CorosyncError
from hashell.stack.wire.ipc.client import IpcError

_ALL = cmap.TRACK_ADD | cmap.TRACK_DELETE | cmap.TRACK_MODIFY | cmap.TRACK_PREFIX

log = logging.getLogger(__name__)

_STALE = Fault(FaultId.STALE_CONFIGURATION, part="nodelist")


class DuplicateNodeName(Diagnostic):
    code: ClassVar[str] = "H531"
    exit_code: ClassVar[ExitCode] = ExitCode.FATAL

    name: str = ""
    first: int = 0
    second: int = 0
    says = "nodes {first} and {second} have the same name {name}"
    helps = "give every node of the nodelist in corosync.conf a name of its own"


@dataclass(frozen=True)
class ConfiguredNodes:
    """The configured nodes: those that run resources, and the voters, which run only the membership daemon."""

    names: dict[int, str]  #: by node id, '' where the list has only an address
    voters: frozenset[int] = frozenset()


class NodeList:
    """Tracks the nodelist in cmap, and calls `on_change(listed)` after each change."""

    def __init__(self, settings: NodeSettings, on_change: Callable[[ConfiguredNodes], None]) -> None:
        self._cmap = CmapClient(settings, on_event=self._schedule_reload)
        self._on_change = on_change
        self._tasks = BackgroundTasks()
        self._stale = False  #: a key was changed after the last reading began
        self._reading = False

    async def connect(self) -> tuple[ConfiguredNodes, str]:
        """Start tracking the nodelist, and return its nodes and the cluster name.

        Raises HashellError, IpcError or CorosyncError.
        """
        await self._cmap.connect()
        await self._cmap.track("nodelist.", _ALL)
        return await read_nodes(self._cmap), str(await self._cmap.get("totem.cluster_name") or "")

    async def close(self) -> None:
        await self._tasks.cancel()
        await self._cmap.close()

    def _schedule_reload(self, _key: cmap.Notify) -> None:
        """Schedule a reload of the nodelist, coalescing the notifications for all keys of one change."""
        self._stale = True
        if not self._reading:
            self._reading = True
            self._tasks.start(self._read())

    async def _read(self) -> None:
        listed = ConfiguredNodes({})
        try:
            while self._stale:
                self._stale = False
                try:
                    listed = await read_nodes(self._cmap)
                except TimeoutError:
                    log.warning(
                        "the membership daemon has not returned the changed nodelist; repeating the request",
                        extra=RECURRING.extra,
                    )
                    self._stale = True
        except (HashellError, IpcError, CorosyncError, CodecError) as error:
            log.warning(
                "cannot read the changed nodelist of corosync.conf, keeping the previous nodelist: %s",
                error,
                extra=_STALE.extra,
            )
            return
        finally:
            self._reading = False
        report_fault(_STALE.end())
        self._on_change(listed)


async def read_nodes(cmap: CmapClient) -> ConfiguredNodes:
    """Read the nodelist from cmap (docs/protocols/ipc.md 1.5). Raises HashellError for a duplicate name."""
    names: dict[int, str] = {}
    voters: set[int] = set()
    for position in itertools.count():
        key = f"nodelist.node.{position}."
        nodeid = await cmap.get(key + "nodeid")
        if not isinstance(nodeid, int):
            break
        if await cmap.get(key + "only_ring") == "yes":
            voters.add(nodeid)
            continue
        name = str(await cmap.get(key + "name") or "")
        if not name:
            address = str(await cmap.get(key + "ring0_addr") or "")
            name = "" if _is_address(address) else address
        for other, taken in names.items():
            if name and taken.lower() == name.lower():
                raise HashellError(DuplicateNodeName(name=name, first=other, second=nodeid))
        names[nodeid] = name
    return ConfiguredNodes(names, frozenset(voters))


def _is_address(text: str) -> bool:
    if ":" in text:
        return True
    try:
        ipaddress.IPv4Address(text)
    except ValueError:
        return False
    return True
