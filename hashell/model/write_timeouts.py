"""The rule that an isolated primary is fenced before it writes without its replica (docs/internals/timing.md)."""

from __future__ import annotations

from collections.abc import Mapping
from math import ceil

from hashell.lightclass import dataclass
from hashell.model.query import CibQuery
from hashell.model.timing_checks import UnsafeTiming

DRBD_AGENT, DRBD_CONFIG = "ocf:linbit:drbd", "/etc/drbd.conf"
PGSQL_AGENT = "ocf:heartbeat:pgsql"
MARIADB_AGENT = "ocf:heartbeat:mariadb"


@dataclass(frozen=True)
class Primary:
    """A replicated resource whose promoted instance waits for a lost replica only for a limited time."""

    id: str
    top: str  #: the id of the outermost resource
    agent: str
    params: Mapping[str, str]
    is_bundled: bool = False

    @property
    def key(self) -> str:
        """The data that the resource manages, which identifies it after a rename."""
        return " ".join([self.agent, *(self.params.get(name, "") for name in ("drbd_resource", "pgdata", "datadir"))])


@dataclass(frozen=True)
class WriteTimeout:
    """A setting that limits how long a primary waits for its replica before it acknowledges writes alone."""

    name: str
    seconds: float
    advice: str  #: with `{least}` for the smallest safe value in seconds
    heartbeat: float = 0.0  #: how long before a failure the timeout may have started to run
    is_lossy: bool = False  #: this kind of replication does not promise to keep every write, whatever the timeout


def find_primaries(
    query: CibQuery, attributes: Mapping[str, str] | None = None, *, with_stopped: bool = False
) -> list[Primary]:
    """Return the resources that have a write timeout, with their parameters on a node that has `attributes`."""
    found = []
    for primitive in query.primitives():
        agent = query.agent(primitive).spec
        if agent not in (DRBD_AGENT, PGSQL_AGENT, MARIADB_AGENT) or (not with_stopped and query.is_stopped(primitive)):
            continue
        params = query.parameters(primitive, attributes)
        top = [primitive, *primitive.iterancestors("group", "clone", "master", "bundle")][-1]
        if agent == PGSQL_AGENT and "sync" not in params.possible("rep_mode"):
            continue
        if agent == MARIADB_AGENT and not query.is_promotable(top):
            continue
        found.append(Primary(primitive.get("id", ""), top.get("id", ""), agent, dict(params), top.tag == "bundle"))
    return found


def check_write_timeout(subject: str, timeout: WriteTimeout, fencing_time: float) -> UnsafeTiming | None:
    """Return a warning if the primary named by `subject` can write alone within `fencing_time` seconds of a failure."""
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
