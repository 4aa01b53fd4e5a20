"""What a workload needs on a host, and how long its primary waits for a replica. Every commit imports this."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from hashell.grammar.editable_cib import Cib
from hashell.model.query import CibQuery
from hashell.model.workloads import profile_of

#: The exit status of a shell test that does not apply to a host, and so neither passes nor fails.
SKIPPED = "77"
TOOLS_ADVICE = "install the package hashell-tools there, or run `cluster install-tools` there"


class Placement(NamedTuple):
    """A node that may run a resource, and what other resources may yet provide there."""

    node: str
    attributes: Mapping[str, str]
    mounts: Sequence[str]  #: the directories that the cluster provides
    units: Sequence[str]  #: the units that the cluster manages
    awaits_devices: bool = False
    awaits_mounts: bool = False  #: in directories that the CIB does not name
    awaits_interfaces: bool = False


class Need(NamedTuple):
    """A shell test that fails if the host lacks `name`. It is skipped unless the test `after` has passed."""

    check: str
    test: str
    name: str
    advice: str
    after: str = ""
    is_certain: bool = True


class WriteTimeout(NamedTuple):
    """A setting that limits how long a primary waits for its replica before it acknowledges writes alone."""

    name: str
    seconds: float
    advice: str  #: with `{least}` for the smallest safe value in seconds
    heartbeat: float = 0.0  #: how long before a failure the timeout may have started to run
    is_lossy: bool = False  #: this kind of replication does not promise to keep every write, whatever the timeout


class Primary(NamedTuple):
    """A replicated resource whose promoted instance waits for a lost replica only for a limited time."""

    id: str
    top: str  #: the id of the outermost resource
    workload: str
    params: Mapping[str, str]
    is_bundled: bool = False

    @property
    def key(self) -> str:
        """The data that the resource manages, which identifies it after a rename."""
        return " ".join(
            [self.workload, *(self.params.get(name, "") for name in ("drbd_resource", "pgdata", "datadir"))]
        )


def find_primaries(
    query: CibQuery, attributes: Mapping[str, str] | None = None, *, with_stopped: bool = False
) -> list[Primary]:
    """Return the resources that have a write timeout, with their parameters on a node that has `attributes`."""
    found = []
    for primitive in query.primitives():
        profile = profile_of(query.agent(primitive))
        if not profile.workload or (not with_stopped and query.is_stopped(primitive)):
            continue
        id, params = primitive.get("id", ""), query.parameters(primitive, attributes)
        top = Cib.top_of(primitive)
        if profile.has_write_timeout(params, query.is_promotable(top)):
            found.append(Primary(id, top.get("id", ""), profile.workload, dict(params), top.tag == "bundle"))
    return found
