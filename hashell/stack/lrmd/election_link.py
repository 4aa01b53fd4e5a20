"""Gives the core of an electing agent its record in the CIB, and its peers' standings in the attribute manager."""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import os
import time
from collections.abc import AsyncIterator, Mapping

from lxml import etree

from hashell.model import election
from hashell.model.cib.document import CallOption
from hashell.model.election import ORDER_PREFIX, PREFIX, SET_ID, STANDING_PREFIX, Record, Standing
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.query import CibQuery
from hashell.model.replica_list import DC_VERSION, find_clone
from hashell.model.text.typed_json import to_json
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer, is_true
from hashell.ra.postgresql.interfaces import StepError, View
from hashell.stack.lrmd.failure_watch import EventPolicy
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.attrd.replica_reports import read_standings
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.cib.messages import COMMIT
from hashell.stack.wire.ipc.client import IpcError
from hashell.system.timeouts import running_timeout

log = logging.getLogger(__name__)

#: All eligible instances have the same score, so that constraints and the present role decide.
SCORE = "100"
_COMMIT_SECONDS = 10.0
#: For how many seconds after a change of the record a wait looks at the peers' standings, and how often.
_WATCH_SECONDS, _WATCH_PAUSE = 2.0, 0.015


class ElectionLink:
    """`cib` must call `handle_change` for each change."""

    def __init__(self, resource: str, node: str, cib: CibClient, attrd: AttrdClient) -> None:
        self._resource, self._node, self._cib, self._attrd = resource, node, cib, attrd
        self._changed = asyncio.Event()
        self._policy: tuple[object, bool, int] | None = None
        self._view: View | None = None  # the last that was read
        self._watch_end = 0.0

    async def close(self) -> None:
        await self._cib.close()
        await self._attrd.close()

    def wake(self) -> None:
        self._changed.set()

    def handle_change(self) -> None:
        view, cib = self._view, self._cib.cib
        if view is None or cib is None or self._build_view(cib, view.peers) != view:
            self.wake()

    def now(self) -> float:
        return time.monotonic()

    def make_token(self) -> str:
        return os.urandom(4).hex()

    def inform(self, text: str) -> None:
        log.info("%s: %s", self._resource, text)

    async def wait(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while not self._changed.is_set() and (now := time.monotonic()) < end:
            is_watching = now < self._watch_end and now + _WATCH_PAUSE < end
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(_WATCH_PAUSE if is_watching else end - now):
                    await self._changed.wait()
            if not is_watching or await self._have_peers_changed():
                break
        self._changed.clear()

    async def _have_peers_changed(self) -> bool:
        with contextlib.suppress(IpcError, TimeoutError):  # the next step reports that
            return self._view is not None and await self._read_peers() != self._view.peers
        return True

    async def _read_peers(self) -> dict[str, Standing]:
        standings = await read_standings(self._attrd, self._resource)
        return {node: each for node, each in standings.items() if node != self._node}

    @contextlib.asynccontextmanager
    async def _talking(self, subject: str, seconds: float | None = _COMMIT_SECONDS) -> AsyncIterator[None]:
        try:
            async with running_timeout(seconds):
                yield
        except (CibError, IpcError, TimeoutError) as error:
            raise StepError(f"cannot {subject}: {str(error) or 'no answer'}") from error

    async def read(self) -> View:
        async with self._talking("read the cluster's state"):
            peers = await self._read_peers()
            if not self._cib.connected or self._cib.cib is None:
                await self._cib.close()
                await self._cib.connect()
        if (cib := self._cib.cib) is None:
            raise StepError("the CIB is being loaded")
        former, self._view = self._view, self._build_view(cib, peers)
        if former is None or former.record != self._view.record:
            self._watch_end = time.monotonic() + _WATCH_SECONDS
        return self._view

    def _build_view(self, cib: etree._Element, peers: Mapping[str, Standing]) -> View:
        nodes = frozenset(node.get("uname", "") for node in cib.iterfind("configuration/nodes/node"))
        online = frozenset(state.get("uname", "") for state in cib.iterfind("status/node_state") if is_member(state))
        record = election.read_record(cib, self._resource)
        return View(record, peers, nodes, online, is_true(cib.get("have-quorum")), *self._read_policy(cib, len(nodes)))

    def _read_policy(self, cib: etree._Element, nodes: int) -> tuple[bool, int]:
        """Return `View.is_managed` and `View.copies`. A change of either repeats no action, so no job has them."""
        stamp = tuple(cib.get(name) for name in ("admin_epoch", "epoch", "cib-last-written"))
        if self._policy is None or self._policy[0] != stamp:
            policy = EventPolicy(cib.findall("configuration")[0])
            clone = find_clone(cib, self._resource)
            instances = nodes if clone is None else integer(CibQuery(cib).meta(clone).get("clone-max"), nodes)
            self._policy = stamp, not policy.find_pause(self._resource, self._node), election.count_copies(instances)
        return self._policy[1:]

    async def take_order(self) -> str:
        name = ORDER_PREFIX + self._resource
        async with self._talking("read the orders"):
            if order := await self._query(name):
                await self._attrd.update(name, None, private=True, sync="local")
        return order or ""

    async def publish(self, standing: Standing | None, *, is_eligible: bool) -> None:
        value = standing and json.dumps(to_json(standing), separators=(",", ":"))
        score = SCORE if is_eligible else None
        async with self._talking("publish the instance's state"):
            if await self._query(STANDING_PREFIX + self._resource) != value:
                await self._attrd.update(STANDING_PREFIX + self._resource, value, private=True)
            if await self._query(f"master-{self._resource}") != score:
                await self._attrd.update(f"master-{self._resource}", score)

    async def _query(self, name: str) -> str | None:
        return next(iter((await self._attrd.query(name, self._node) or {}).values()), None)

    async def commit(self, former: Record | None, record: Record, *, is_patient: bool = False) -> None:
        async with self._talking("commit the list of current replicas", None if is_patient else _COMMIT_SECONDS):
            options = await self._cib.query("crm_config")
            version = options.find("*/nvpair[@name='dc-version']")
            if version is None or version.get("value") != DC_VERSION:
                raise StepError("the DC does not run hashell, whose commits an election needs")
            pair = self._find_pair(options, former)
            if record != former:
                await self._write(pair, record, has_set=options.find(f"*[@id='{SET_ID}']") is not None)
            await self._cib.call("ping", section=COMMIT)
            # A merge may have replaced the CIB before it was committed.
            self._find_pair(await self._cib.query("crm_config"), record)

    def _find_pair(self, options: etree._Element, expected: Record | None) -> etree._Element | None:
        pairs = options.iterfind(f"*[@id='{SET_ID}']/nvpair")
        pair = next((each for each in pairs if each.get("name") == PREFIX + self._resource), None)
        if (None if pair is None else Record.parse(pair.get("value", ""))) != expected:
            raise StepError("the list of current replicas has just changed")
        return pair

    async def _write(self, pair: etree._Element | None, record: Record, *, has_set: bool) -> None:
        """Write the record, unless another node has done that since `pair` was read."""
        name, path = PREFIX + self._resource, f"/cib/configuration/crm_config/cluster_property_set[@id='{SET_ID}']"
        new = etree.Element("nvpair", id=f"{SET_ID}-{name}", name=name, value=record.format())
        if pair is not None:
            new.set("id", pair.get("id", ""))
            path += f"/nvpair[@name={xpath_literal(name)}][@value={xpath_literal(pair.get('value', ''))}]"
            await self._cib.modify(path, new, CallOption.XPATH)
        elif has_set:
            await self._cib.create(f"{path}[not(nvpair[@name={xpath_literal(name)}])]", new, CallOption.XPATH)
        else:
            block = etree.Element("cluster_property_set", id=SET_ID)
            block.append(new)
            await self._cib.create("crm_config", block)
