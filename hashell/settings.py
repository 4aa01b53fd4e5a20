"""The paths, socket names and user accounts of a production or embedded node.

A production node uses the paths of Corosync and Pacemaker. An embedded node keeps all files under one directory and
prefixes its IPC names, because several nodes share the host.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from hashell.lightclass import dataclass, field

#: The HTTP server's access tokens.
TOKEN_FILE = Path("/etc/hashell/tokens.json")


def embedded_dir(environ: Mapping[str, str]) -> Path:
    """Return the embedded cluster's directory: HASHELL_EMBEDDED_DIR, or `$XDG_STATE_HOME/hashell/embedded`."""
    if chosen := environ.get("HASHELL_EMBEDDED_DIR"):
        return Path(chosen)
    state = environ.get("XDG_STATE_HOME") or str(Path(environ.get("HOME", "/")) / ".local" / "state")
    return Path(state) / "hashell" / "embedded"


def cache_dir(environ: Mapping[str, str]) -> Path:
    """Return the user's cache directory, `$XDG_CACHE_HOME/hashell`."""
    return Path(environ.get("XDG_CACHE_HOME") or Path(environ.get("HOME") or "/") / ".cache") / "hashell"


def _is_text(value: object) -> bool:
    """Return whether the value is a string that is valid in a path or an environment variable."""
    if not isinstance(value, str) or "\0" in value:
        return False
    try:
        value.encode(errors="surrogateescape")
    except UnicodeEncodeError:
        return False
    return True


# Validator for the JSON value of each field type.
_VALIDATORS: Mapping[str, Callable[[Any], bool]] = {
    "str": _is_text,
    "Path": lambda value: _is_text(value) and value.startswith("/"),
    "bool": lambda value: isinstance(value, bool),
    "dict[str, str]": lambda value: isinstance(value, dict) and all(map(_is_text, [*value, *value.values()])),
    "dict[str, int]": lambda value: (
        isinstance(value, dict) and all(_is_text(name) and type(number) is int for name, number in value.items())
    ),
    "dict[str, float]": lambda value: (
        isinstance(value, dict)
        and all(_is_text(name) and type(number) in (int, float) for name, number in value.items())
    ),
}
# Fields that differ per daemon process and are not saved.
_PER_PROCESS = frozenset({"refused", "listeners", "resumes", "respawned", "leaves", "boot", "supervisor_id"})


@dataclass(frozen=True)
class NodeSettings:
    """The static settings of a node, passed to every daemon. Paths are absolute."""

    name: str = ""  #: node name; '' = from corosync.conf or uname
    corosync_conf: Path = Path("/etc/corosync/corosync.conf")
    authkey: Path = Path("/etc/corosync/authkey")
    ring_dir: Path = Path("/var/lib/corosync")  #: totem ring id files
    state_dir: Path = Path("/var/lib/pacemaker")  #: cib/ and pengine/ below it
    run_dir: Path = Path("/run/hashell")  #: pid files
    agent_dir: Path = Path("/run/resource-agents")  #: HA_RSCTMP: state files of agents
    log_dir: Path = Path("/var/log/hashell")
    ocf_root: Path = Path("/usr/lib/ocf")
    own_agents: str = ""  # user-installed OCF agents, as PROVIDER/TYPE under this directory; "" = none
    ipc_prefix: str = ""  #: put before every IPC service name
    user: str = "hacluster"  # owner of CIB files and the unprivileged daemons; '' = the current user
    group: str = "haclient"
    embedded: bool = False
    env: dict[str, str] = field(default_factory=dict)  #: extra environment of agents
    # Per process: inputs to reject, each with its expiry on the monotonic clock (see `hashell.stack.internal_errors`).
    refused: dict[str, float] = field(default_factory=dict)
    # Per process: descriptors of sockets that are already bound to the daemon's service names.
    listeners: dict[str, int] = field(default_factory=dict)
    # Per process: the daemon was restarted while its node kept running.
    resumes: bool = False
    # Per process: the supervisor has run this daemon before, possibly in a membership that was since lost.
    respawned: bool = False
    # Per process: the daemon was started in order to shut its node down.
    leaves: bool = False
    # Per process: the id of the node's boot, as the supervisor has chosen it.
    boot: str = ""
    # Per process: an id that differs for each start of the supervisor, even within one boot.
    supervisor_id: str = ""

    def ipc_name(self, service: str) -> str:
        """Return the abstract socket name of an IPC service such as `cib_rw`, without the leading NUL."""
        return self.ipc_prefix + service

    @property
    def ocf_folders(self) -> tuple[Path, ...]:
        """The directories searched for OCF agents (PROVIDER/TYPE), in order."""
        own = (Path(self.own_agents),) if self.own_agents else ()
        return (*own, self.ocf_root / "resource.d")

    @property
    def address_dir(self) -> Path:
        """The directory with a state file for each started virtual IP."""
        return self.run_dir / "addresses"

    @property
    def attribute_snapshot(self) -> Path:
        """The attribute manager's copy of this node's attributes, in a directory that the cluster user may write."""
        return self.run_dir / "ipc" / "attributes.xml"

    @property
    def cib_snapshot(self) -> Path:
        """The CIB manager's copy of a configuration that its disk has not stored yet."""
        return self.run_dir / "ipc" / "unwritten-cib.xml"

    @property
    def ticket_records(self) -> Path:
        """The CIB manager's copy of the tickets, for its successor on a running node."""
        return self.run_dir / "ipc" / "tickets.xml"

    @property
    def rotation_marker(self) -> Path:
        """The file that exists while the authkey on disk may differ from the one that the running nodes use."""
        return self.authkey.with_name("authkey.rotating")

    @property
    def cib_dir(self) -> Path:
        return self.state_dir / "cib"

    @property
    def pengine_dir(self) -> Path:
        return self.state_dir / "pengine"

    def to_json(self) -> str:
        import json  # only embedded nodes have settings in a file

        told = {name: value for name, value in vars(self).items() if name not in _PER_PROCESS}
        return json.dumps(told, default=str, indent=2)

    @classmethod
    def from_json(cls, text: str) -> NodeSettings:
        """Parse settings written by `to_json`. Raises ValueError if they are invalid."""
        import json

        data = json.loads(text)
        if not isinstance(data, dict):
            raise ValueError("the node settings are not a JSON object")
        values: dict[str, Any] = {}
        for name, kind in cls.__annotations__.items():
            if name not in data:
                continue
            value = data[name]
            if not _VALIDATORS[kind](value):
                raise ValueError(f"the setting {name} has the invalid value {json.dumps(value)[:60]}")
            values[name] = Path(value) if kind == "Path" else value
        return cls(**values)
