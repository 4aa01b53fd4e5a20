"""CIB access for hashell's replacements of Pacemaker tools such as `cibadmin`.

Requests go to the CIB manager, unless the environment variable CIB_file or CIB_shadow selects a file. The ACLs of
CIB_user apply to both.
"""

from __future__ import annotations

import contextlib
import os
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from lxml import etree

from hashell.agenttools.errors import ToolError
from hashell.agenttools.xml_io import read_xml
from hashell.atomicfile import write_keeping_inode
from hashell.client.sources import FileSource, LiveSource, Source, find_source
from hashell.model.cib.document import CallOption, Rc, move_to_new_document
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import pretty
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.pacemaker.unix_accounts import may_act_as, unix_groups


def is_file_selected() -> bool:
    """Return whether CIB_file or CIB_shadow selects a file instead of the live CIB."""
    return bool(os.environ.get("CIB_file") or os.environ.get("CIB_shadow"))  # noqa: SIM112


def select_user() -> str:
    """Return the user whose ACLs apply according to CIB_user, or "" for the caller."""
    return os.environ.get("CIB_user", "")  # noqa: SIM112


def select_source(settings: NodeSettings) -> Source:
    """Return the CIB to use: the file that CIB_shadow or CIB_file names, in that order, or else the live CIB.

    Unlike the shell, the tools never fall back to another embedded node.
    """
    if os.environ.get("CIB_shadow"):  # noqa: SIM112
        return find_source({**os.environ, "CIB_file": ""})
    return select_base_source(settings)


def select_base_source(settings: NodeSettings) -> Source:
    """Return the CIB that shadow CIBs are copied from and committed to: CIB_file, or else the live CIB."""
    return find_source() if os.environ.get("CIB_file") else LiveSource(settings)  # noqa: SIM112


class FileClient:
    """Applies requests to a CIB file by the CIB manager's rules. The file is read once, so it may be a pipe."""

    def __init__(self, path: Path, user: str | None = None) -> None:
        self._user = user
        self._path = path
        self._cib = read_xml(file=str(path), code=ExitCode.CONFIG if path.exists() else ExitCode.NOSUCH)
        if self._cib.tag != "cib":
            raise ToolError(f"{path} is not a CIB: its root is <{self._cib.tag}>", ExitCode.CONFIG)

    async def call(
        self, op: str, *, section: str | None = None, data: etree._Element | None = None, options: int = 0
    ) -> etree._Element | None:
        """Run one CIB request against the CIB file, save any change and return the output. Raises CibError."""
        from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform, perform_query

        request = CibRequest(op=op, section=section, options=CallOption(options), data=data, user=self._user)
        if request.has_unsafe_xpath(self._cib):
            raise CibError(op, Rc.EINVAL, None)
        is_query = op == "cib_query"
        context = RequestContext(now_text=time.ctime(), groups=unix_groups)
        outcome = (perform_query if is_query else perform)(self._cib, request, context)
        if outcome.rc not in (Rc.OK, Rc.SCHEMA_UNCHANGED):
            raise CibError(op, outcome.rc, outcome.output)
        if not is_query:
            self._cib = outcome.document
            write_keeping_inode(self._path, pretty(self._cib))
        return outcome.output


class _QueryClient(CibClient):
    """Refuses changes on behalf of another user, which the CIB manager would judge by the caller's own ACLs."""

    async def call(self, op: str, **request: Any) -> etree._Element | None:
        if op != "cib_query":
            raise ToolError(f"cannot make a change as {self.user}; run it as root", ExitCode.INSUFFICIENT_PRIV)
        return await super().call(op, **request)


CibAccess = CibClient | FileClient


@contextlib.asynccontextmanager
async def open_cib(
    settings: NodeSettings, tool: str, user: str | None = None, *, source: Source | None = None
) -> AsyncIterator[CibAccess]:
    """Open the live CIB, or the file that CIB_file or CIB_shadow names, for an `async with` block.

    The live CIB records the calling tool's name as the client of each change. `user` overrides CIB_user, and `source`
    the other two variables.
    """
    user = user or select_user() or None
    source = source or select_source(settings)
    if isinstance(source, FileSource):
        yield FileClient(source.path, user)
        return
    client_class = CibClient if user is None or may_act_as(settings, user) else _QueryClient
    client = client_class(settings, tool, user=user)
    await client.connect()
    try:
        yield client
    finally:
        await client.close()


async def find_all(cib: CibAccess, xpath: str) -> list[etree._Element]:
    """Return copies of the elements that match an XPath."""
    try:
        found = await cib.call("cib_query", section=xpath, options=CallOption.XPATH)
    except CibError as error:
        if error.rc != Rc.ENXIO:
            raise
        return []
    return [] if found is None else list(found) if found.tag == "xpath-query" else [found]


async def query_all(cib: CibAccess) -> etree._Element:
    """Query the whole CIB and return it as a standalone XML document."""
    found = await cib.call("cib_query")
    if found is None:
        raise CibError("cib_query", Rc.ENXIO)
    return move_to_new_document(found)


async def read_cib(settings: NodeSettings, tool: str) -> etree._Element:
    """Read the whole CIB from the local node, or from the file that CIB_file or CIB_shadow names."""
    async with open_cib(settings, tool) as cib:
        return await query_all(cib)
