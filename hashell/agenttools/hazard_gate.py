"""Refuses a tool's change that could lose data, run a resource twice or fence the wrong server.

Like a commit, it also sets wait_for_all for a new replica that needs it.

Resource agents and DRBD's handlers call the tools during a failover, so their calls are not checked at all. That is why
everything else is imported late.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import io
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING

from lxml import etree

from hashell.agenttools.cib_access import CibAccess, CopyClient, is_agent_call, query_all, select_user
from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options
from hashell.client.sources import LiveSource, Source
from hashell.model.cib.document import Rc, copy_tree, empty_cib
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.stack.wire.cib.client import CibError

if TYPE_CHECKING:
    from hashell.model.hazards import Hazard
    from hashell.operations.harm import Risk


def add_risk_option(options: Options) -> None:
    """Add the option that accepts a risk for the commands that need `--force` anyway."""
    text = "accept the risk NAME, which --force may not accept"
    options.value("--accept-risk", text=text, metavar="NAME", action="append", default=[])


def read_accepted(given: argparse.Namespace) -> frozenset[Hazard]:
    """Return the hazards that `--accept-risk` names. Raises HashellError for any other name."""
    if not (names := getattr(given, "accept_risk", ())):
        return frozenset()
    from hashell.operations.harm import parse_hazards

    return parse_hazards(names)


async def rehearse(
    cib: CibAccess,
    source: Source,
    given: argparse.Namespace,
    work: Callable[[CibAccess], Awaitable[object]],
    *,
    always_forced: bool = False,
) -> CopyClient | None:
    """Run `work` on a copy of the CIB, and pass its result to `admit_change`. Raises HashellError.

    Return the client of the copy, or None if no hazards were checked. See `_refuse_hazards` for `always_forced`.
    """
    if is_agent_call():
        return None
    try:
        before = await query_all(cib)
    except CibError as error:
        if error.rc != Rc.EACCES:
            raise
        # An ACL may allow creating an element although nothing is readable yet.
        await _protect_replicas(empty_cib(), (await _run_on_copy(empty_cib(), work)).cib, source, given)
        return None
    copy = await _run_on_copy(before, work)
    await admit_change(before, copy.cib, source, given, always_forced=always_forced)
    return copy


async def _run_on_copy(cib: etree._Element, work: Callable[[CibAccess], Awaitable[object]]) -> CopyClient:
    copy = CopyClient(copy_tree(cib))
    try:
        with contextlib.redirect_stdout(io.StringIO()):
            await work(copy)
    except (CibError, ToolError):
        pass  # the real request reports the error, after the steps that have succeeded here
    return copy


async def admit_change(
    before: etree._Element,
    after: etree._Element,
    source: Source,
    given: argparse.Namespace,
    *,
    always_forced: bool = False,
) -> None:
    """Prepare the cluster for a user's change of the CIB, which must follow. Raises HashellError to refuse it."""
    await _refuse_hazards(before, after, source, given, always_forced=always_forced)
    await _protect_replicas(before, after, source, given)  # last, because it changes the hosts


async def _protect_replicas(
    before: etree._Element, after: etree._Element, source: Source, given: argparse.Namespace
) -> None:
    """Set wait_for_all if a change adds a replicated resource that needs it. No option of a tool declines that."""
    if not isinstance(source, LiveSource):
        return
    from hashell.deploy.corosync.stale_start import find_exposed_replicas

    if found := find_exposed_replicas(before, after, source):
        from hashell.agenttools.wait_for_all import turn_on

        resources, conf = found
        await asyncio.to_thread(turn_on, source, getattr(given, "user", "") or select_user(), conf, resources)


async def _refuse_hazards(
    before: etree._Element, after: etree._Element, source: Source, given: argparse.Namespace, *, always_forced: bool
) -> None:
    """Raise HashellError if a change of the CIB has a hazard that the options `given` do not accept.

    `--force` accepts every hazard. A command that is `always_forced` does nothing without that option, so scripts pass
    it routinely, and only `--accept-risk` counts.
    """
    if given.force and not always_forced:
        return
    from hashell.operations.harm import refuse_risks

    accepted = read_accepted(given)
    # The checks use blocking connections of their own.
    risks = await asyncio.to_thread(_find_risks, before, after, source)
    try:
        argument = "--accept-risk {}" if always_forced else "--force"
        refuse_risks((risk for risk in risks if risk.hazard not in accepted), argument)
    except HashellError as error:
        raise HashellError(*error.diagnostics, exit_code=ExitCode.UNSAFE) from None


def _find_risks(before: etree._Element, after: etree._Element, source: Source) -> list[Risk]:
    from hashell.authoring.record_keeping import check_overrides
    from hashell.client.connection import Connection
    from hashell.model.cib.merge import are_elements_equal
    from hashell.operations.commit import find_change_risks
    from hashell.operations.harm import NO_QUORUM, Risk

    risks = [*map(Risk.of_data_loss, check_overrides(before, after, transient=True))]
    if not isinstance(source, LiveSource):
        return [*risks, *find_change_risks(before, after, None)]
    with contextlib.closing(Connection(place=lambda: source)) as connection:
        is_stored = not are_elements_equal(before.find("configuration"), after.find("configuration"))
        if is_stored and connection.run(connection.cluster().lacks_quorum()):
            risks.append(NO_QUORUM)
        return [*risks, *find_change_risks(before, after, source, connection)]
