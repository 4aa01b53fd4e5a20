"""The checks of any workload on a host: what it needs there, and whether its write timeouts outlast a fencing."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from math import ceil

from hashell.client.fencing.duration import read_fencing_duration
from hashell.client.host import Host
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.timing.checks import NodeTiming, UnsafeTiming
from hashell.model.workloads.postgresql import OWN, PAF, PGSQL
from hashell.settings import NodeSettings
from hashell.workloads import drbd, libvirt, mariadb, postgresql, postgresql_settings
from hashell.workloads.needs import Primary, WriteTimeout, find_primaries

_HOST_TIMEOUT = 10.0
_READERS = {"drbd": drbd.read_timeouts, "mariadb": mariadb.read_timeouts, "postgresql": postgresql.read_timeouts}
NEEDS = {"drbd": drbd.list_needs, "libvirt": libvirt.list_needs}  #: by workload, like the readers
#: What a running instance needs, by profile.
FAILOVER_NEEDS = {each: partial(postgresql.list_failover_needs, is_paf=each is PAF) for each in (PAF, PGSQL)}
#: By profile, the test of new settings by the server's own program.
SETTING_TESTS = {OWN: postgresql_settings.find_rejected}


def check_write_timeout(subject: str, timeout: WriteTimeout, fencing_time: float) -> UnsafeTiming | None:
    """Return a warning if the primary `subject` can write alone before it is fenced (docs/internals/timing.md)."""
    least = ceil(fencing_time + timeout.heartbeat)
    if timeout.seconds >= least:
        return None
    wait = timeout.seconds - timeout.heartbeat
    when = f"after {wait:g} s" if wait > 0 else "without waiting for fencing"
    return UnsafeTiming(
        problem=f"{subject} can lose acknowledged writes, because an isolated primary writes alone {when} "
        f"({timeout.name}), and fencing it can take {ceil(fencing_time)} s",
        advice=timeout.advice.format(least=least),
    )


def read_write_timeouts(host: Host, primary: Primary) -> list[WriteTimeout] | None:
    """Return a resource's write timeouts on a host, or None if a container or a custom handler hides them.

    Raises HashellError if a setting cannot be read.
    """
    read = _READERS.get(primary.workload)
    return None if primary.is_bundled or read is None else read(host, primary.params)


def describe_unchecked(subject: str, fencing_time: float, cause: str = "") -> UnsafeTiming:
    """Return the warning for write timeouts that could not be read, or without a `cause`, that are hidden."""
    cause = cause or "it is set in a container, or by an unknown fence-peer handler"
    return UnsafeTiming(
        problem=f"the write timeout of {subject} was not checked: {cause}",
        advice=f"make sure that an isolated primary waits at least {ceil(fencing_time)} s before it writes alone",
    )


def check_local_primaries(node: NodeSettings, query: CibQuery, timing: NodeTiming) -> Iterator[UnsafeTiming]:
    """Yield a warning for each write timeout on this node that is too short or could not be checked."""
    primaries = find_primaries(query, with_stopped=True)
    duration = read_fencing_duration(query) if primaries else None
    if not duration:
        return
    if not timing.ring.token:
        problem = "the write timeouts were not checked, because the token timeout is unknown"
        yield UnsafeTiming(problem=problem, advice="`cluster health` checks them")
        return
    fencing_time = duration.compute_total(timing)
    host = Host(node.name or "this node", node, local=True, seconds=_HOST_TIMEOUT)
    for primary in primaries:
        try:
            timeouts = read_write_timeouts(host, primary)
        except HashellError as error:
            yield describe_unchecked(primary.id, fencing_time, error.diagnostics[0].text())
            continue
        if timeouts is None:
            yield describe_unchecked(primary.id, fencing_time)
        for timeout in timeouts or ():
            if warning := check_write_timeout(primary.id, timeout, fencing_time):
                yield warning if timeout.is_lossy else warning.copy_with(subject=primary.key)
