"""The unsafe timeouts that a change of the CIB, of corosync.conf or of the sbd disks introduces.

The timeouts outside the CIB are those of the local node. `cluster health` reads the write timeouts of all nodes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing
from typing import TYPE_CHECKING

from hashell.client.connection import Connection
from hashell.client.fencing.duration import read_fencing_duration
from hashell.client.sources import LiveSource, Source
from hashell.model.diagnostics import Diagnostic
from hashell.model.hazards import Hazard
from hashell.model.query import CibQuery
from hashell.model.query.dlm import uses_dlm
from hashell.model.timing.checks import NodeTiming, TimingSettings, UnsafeTiming, find_hazards, read_settings
from hashell.model.timing.token_checks import check_watchdog
from hashell.operations.harm import Harm, Risk
from hashell.workloads.needs import find_primaries

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.settings import NodeSettings

#: Returns a node's timeouts as they are before or after a change, given those that are in effect.
Projection = Callable[[NodeTiming], NodeTiming]


def find_timing_risks(
    before: _Element, after: _Element, source: Source | None, *, with_hosts: bool = True
) -> Iterator[Risk]:
    """Yield the risks of the timeouts that a commit sets. Nothing is read if it sets none, as a disk can be slow.

    The write timeouts in the services' own files count only `with_hosts`.
    """
    if not isinstance(source, LiveSource):
        return
    old, new = CibQuery(before), CibQuery(after)
    if _summarize(new) not in (None, _summarize(old)):
        yield from compare_timing(source, old, new, with_hosts=with_hosts)
    if uses_dlm(new) and not uses_dlm(old):
        from hashell.client.timing_report import check_dlm_token

        with closing(Connection(place=lambda: source)) as connection:
            yield from map(_warn, connection.run(check_dlm_token(source.settings)))


def _summarize(query: CibQuery) -> object:
    """Return all settings of a CIB on which the safety of the timeouts depends, or None if it has none."""
    settings, primaries = read_settings(query, with_stopped=True), find_primaries(query, with_stopped=True)
    if primaries:
        return settings, primaries, read_fencing_duration(query)
    return None if settings == TimingSettings() else settings


def compare_timing(
    source: LiveSource,
    old: CibQuery,
    new: CibQuery,
    former: Projection | None = None,
    later: Projection | None = None,
    *,
    with_hosts: bool = True,
) -> list[Risk]:
    """Return a hazard for each unsafe timeout that is new, and a warning for each other or unchecked one.

    `former` and `later` supply the node's timeouts before and after the change, if those are not the present ones.
    """
    if _summarize(new) is None:
        return []
    with closing(Connection(place=lambda: source)) as connection:
        found = list(_assess(connection, source.settings, new, later, with_hosts))
        subjects = set(map(_read_subject, found)) - {""}
        if subjects:
            subjects -= set(map(_read_subject, _assess(connection, source.settings, old, former, with_hosts)))
    if read_fencing_duration(old) is None:  # Fencing can only help a primary that has had none.
        subjects -= {each.key for each in find_primaries(old, with_stopped=True)}
    return [
        Risk.of_data_loss(each)._replace(hazard=Hazard.UNSAFE_TIMING)
        if _read_subject(each) in subjects
        else _warn(each)
        for each in found
    ]


def _assess(
    connection: Connection, node: NodeSettings, query: CibQuery, project: Projection | None, with_hosts: bool
) -> Iterator[Diagnostic]:
    from hashell.client.timing_report import read_timing
    from hashell.workloads.checks import check_local_primaries

    settings = read_settings(query, with_stopped=True)
    timing, unreadable = connection.run(read_timing(node, settings))
    timing = project(timing) if project else timing
    yield from find_hazards(settings, timing)
    yield from () if node.embedded else check_watchdog(settings, timing)
    yield from check_local_primaries(node, query, timing) if with_hosts else ()
    if unreadable:
        problem = f"the timeouts were not fully checked: cannot read {', '.join(unreadable)}"
        yield UnsafeTiming(problem=problem, advice="run `cluster health` as root")


def _read_subject(finding: Diagnostic) -> str:
    return finding.subject if isinstance(finding, UnsafeTiming) else ""


def _warn(warning: Diagnostic) -> Risk:
    return Risk(Harm.STOP, warning.text(), warning.remedy(), warning=warning)
