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
from typing import TYPE_CHECKING, Any

from lxml import etree

from hashell.agenttools.errors import ToolError
from hashell.agenttools.xml_io import read_xml
from hashell.client.sources import FileSource, LiveSource, Source, find_source
from hashell.model.cib.document import CallOption, Rc, move_to_new_document
from hashell.model.cib.hidden_parts import AnswerHidden, Hidden, mark_hidden_parts
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import pretty
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.pacemaker.unix_accounts import may_act_as, unix_groups
from hashell.system.atomicfile import write_keeping_inode

if TYPE_CHECKING:
    from hashell.model.cib_requests.processing import CibRequest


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


def is_agent_call() -> bool:
    """Return whether a resource agent or one of DRBD's handlers has called the tool."""
    return bool(os.environ.get("OCF_RESOURCE_INSTANCE") or os.environ.get("DRBD_RESOURCE"))


class CopyClient:
    """Applies requests to a CIB in memory, by the CIB manager's rules."""

    def __init__(self, cib: etree._Element, user: str | None = None) -> None:
        self.cib = cib
        self.hidden: Hidden | None = None  #: how much of the CIB ACLs hide, according to the last query
        self.spared: list[str] = []  #: the records about data that requests would have changed without naming them
        self._user = user

    async def call(
        self, op: str, *, section: str | None = None, data: etree._Element | None = None, options: int = 0
    ) -> etree._Element | None:
        """Run one CIB request and return its output. Raises CibError."""
        from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform, perform_query

        request = CibRequest(op=op, section=section, options=CallOption(options), data=data, user=self._user)
        if request.has_unsafe_xpath(self.cib):
            raise CibError(op, Rc.EINVAL, None)
        is_query = op == "cib_query"
        context = RequestContext(now_text=time.ctime(), groups=unix_groups)
        outcome = (perform_query if is_query else perform)(self.cib, request, context)
        if is_query:
            self.hidden = outcome.hidden
        if outcome.rc not in (Rc.OK, Rc.SCHEMA_UNCHANGED):
            raise CibError(op, outcome.rc, outcome.output)
        if not is_query:
            self.cib = outcome.document if is_agent_call() else self._keep_records(request, outcome.document)
        return outcome.output

    def _keep_records(self, request: CibRequest, result: etree._Element) -> etree._Element:
        from hashell.grammar.record_requests import is_futile, may_overwrite_records, merge_into_result

        if not may_overwrite_records(self.cib, request):
            return result
        merged = merge_into_result(self.cib, request, result)
        self.spared += map(str, (*merged.kept, *merged.ignored))
        if is_futile(self.cib, request, merged):
            raise CibError(request.op, Rc.EPERM, None)
        return merged.root

    def mark_hidden(self, cib: etree._Element) -> None:
        """Note in the CIB that the last query has returned how much ACLs have hidden from it."""
        mark_hidden_parts(cib, self.hidden or Hidden.NOTHING)


class FileClient(CopyClient):
    """Applies requests to a CIB file. The file is read once, so it may be a pipe."""

    def __init__(self, path: Path, user: str | None = None) -> None:
        super().__init__(read_xml(file=str(path), code=ExitCode.CONFIG if path.exists() else ExitCode.NOSUCH), user)
        self._path = path
        if self.cib.tag != "cib":
            raise ToolError(f"{path} is not a CIB: its root is <{self.cib.tag}>", ExitCode.CONFIG)

    async def call(
        self, op: str, *, section: str | None = None, data: etree._Element | None = None, options: int = 0
    ) -> etree._Element | None:
        """Run one CIB request, save any change and return the output. Raises CibError."""
        output = await super().call(op, section=section, data=data, options=options)
        if op != "cib_query":
            write_keeping_inode(self._path, pretty(self.cib))
        return output


class _QueryClient(CibClient):
    """Refuses changes on behalf of another user, which the CIB manager would judge by the caller's own ACLs."""

    async def call(self, op: str, **request: Any) -> etree._Element | None:
        if op != "cib_query":
            raise ToolError(f"cannot make a change as {self.user}; run it as root", ExitCode.INSUFFICIENT_PRIV)
        return await super().call(op, **request)


CibAccess = CibClient | CopyClient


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


async def query_marked(cib: CibAccess) -> etree._Element:
    """Query the whole CIB for an answer, with a note of how much ACLs have hidden from it."""
    found = await query_all(cib)
    cib.mark_hidden(found)
    return found


def require_complete(cib: CibAccess, subject: str, needed: Hidden) -> None:
    """Raise HashellError if the last query may have missed `subject`, because ACLs hide the `needed` level."""
    if (cib.hidden or Hidden.NOTHING) >= needed:
        raise HashellError(AnswerHidden(subject=subject))


async def read_cib(settings: NodeSettings, tool: str) -> etree._Element:
    """Read the whole CIB from the local node, or from the file that CIB_file or CIB_shadow names."""
    async with open_cib(settings, tool) as cib:
        return await query_marked(cib)
