"""The types with which a workload states what it needs on a host, and how long its primary waits for a replica."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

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
