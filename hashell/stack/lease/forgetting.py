"""An address that has left the cluster while it ran: no stop takes it from under the filter, so a person does."""

from __future__ import annotations

import asyncio
import time
from contextlib import closing, suppress
from pathlib import Path

from lxml import etree

from hashell.model.coverage.agents import ADDRESSES
from hashell.model.ids import base_name
from hashell.model.operation.digest import operation_digest
from hashell.model.operation.history import was_active
from hashell.model.query import CibQuery
from hashell.model.values import integer_of
from hashell.settings import NodeSettings
from hashell.stack.lease.filter import Filter, key_of, own_folder
from hashell.stack.lease.register import read_note
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.ipc.client import IpcError

_INSTANCES = 1024  #: of a clone whose instances have one address after the other, at most
_PATIENCE = 20.0  #: seconds for the CIB manager


class Kept(Exception):
    """The address stays under the filter; the text says why, and what helps."""


def present_cib(settings: NodeSettings) -> etree._Element:
    """With the histories, which no file has. Raises Kept."""

    async def ask() -> etree._Element:
        client = CibClient(settings, "hashelld")
        try:
            async with asyncio.timeout(_PATIENCE):
                await client.connect()
                return await client.query()
        finally:
            await client.close()

    try:
        return asyncio.run(ask())
    except (IpcError, CibError, TimeoutError):
        raise Kept("no node here tells whether a resource has it; as root, start the node first") from None


def forget(address: str, cib: etree._Element, notes: Path) -> None:
    """From now on it speaks like any other, unless the cluster may have it elsewhere. Raises Kept and OSError."""
    if _is_configured(address, cib):
        raise Kept("a resource has it, and another machine may answer for it; delete that resource first")
    note = notes / address
    known = note.exists()
    if known and _is_remembered(resource := read_note(note)[1], cib, note.stat().st_mtime):
        remedy = f"`hashell resource refresh {resource}` first"
        raise Kept(f"the cluster still remembers {resource}, and stops it when the maintenance ends; {remedy}")
    if (found := Filter.find(own_folder())) is not None:
        with closing(found):
            if found.deadline <= time.clock_gettime_ns(time.CLOCK_BOOTTIME):
                raise Kept("this node is without the others, who may have it by now; bring it back to them first")
            if found.knows(address):
                known = True
                found.drop_address(address)
    if not known:
        raise Kept("the cluster has not started it on this machine; `hashell cluster health` names the silent ones")
    note.unlink(missing_ok=True)


def _is_configured(address: str, cib: etree._Element) -> bool:
    """Whether a parameter names it, however that is written; a resource may refer to any set."""
    query = CibQuery(cib)
    cloned = (given for given in map(query.parameters, query.primitives()) if "unique_clone_address" in given)
    bases = {each.source for given in cloned for name in ADDRESSES.values() for each in given.settings(name)}
    for pair in (pair for pair in cib.iterfind("configuration//nvpair") if pair.get("name") in ADDRESSES.values()):
        counted = pair in bases or pair.find("../nvpair[@name='unique_clone_address']") is not None
        with suppress(ValueError):
            behind = int.from_bytes(key_of(address)) - int.from_bytes(key_of(pair.get("value", "")))
            if 0 <= behind < (_INSTANCES if counted else 1):
                return True
    return False


def _is_remembered(resource: str, cib: etree._Element, noted: float) -> bool:
    """Whether a history may still mean the address: its resource was deleted, or runs with parameters that it no longer
    has. If the change were taken back, nobody would look for the address. `noted`: when it was started, epoch seconds.
    """
    histories = [each for each in cib.iterfind("status//lrm_resource") if each.get("id") == resource]
    configured = (each for each in cib.iterfind("configuration//primitive") if each.get("id") == base_name(resource))
    if (primitive := next(configured, None)) is None:
        return bool(histories)
    parameters = CibQuery(cib).parameters(primitive)
    present = operation_digest(dict(parameters), recurring=False)
    last = (op for each in histories if was_active(each) for op in each if op.get("id") == f"{resource}_last_0")
    if parameters.conditional_names():  # only the scheduler knows which parameters it has
        return any(integer_of(op, "last-rc-change") <= noted for op in last)
    return any(op.get("op-digest") != present for op in last)
