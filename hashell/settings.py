"""Where one node's files, sockets and users are: the same daemons run a production node or an embedded one.

A production node uses the places of Corosync and Pacemaker; an embedded node has all of them below one folder
and its IPC names prefixed, because several nodes share one machine.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from hashell.lightclass import dataclass, field


def embedded_dir(environ: Mapping[str, str]) -> Path:
    """The folder of this user's embedded cluster: HASHELL_EMBEDDED_DIR, or `$XDG_STATE_HOME/hashell/embedded`."""
    if chosen := environ.get("HASHELL_EMBEDDED_DIR"):
        return Path(chosen)
    state = environ.get("XDG_STATE_HOME") or str(Path(environ.get("HOME", "/")) / ".local" / "state")
    return Path(state) / "hashell" / "embedded"


def cache_dir(environ: Mapping[str, str]) -> Path:
    """What this user can lose without harm: `$XDG_CACHE_HOME/hashell`."""
    return Path(environ.get("XDG_CACHE_HOME") or Path(environ.get("HOME") or "/") / ".cache") / "hashell"


def _is_text(value: object) -> bool:
    """A text that a path, a name or an environment can hold."""
    if not isinstance(value, str) or "\0" in value:
        return False
    try:
        value.encode(errors="surrogateescape")
    except UnicodeEncodeError:
        return False
    return True


#: What each type of field takes from JSON.
_FITS: Mapping[str, Callable[[Any], bool]] = {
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
#: What one daemon process is told beside the settings that all share.
_OF_PROCESSES = frozenset({"refused", "listeners", "resumes", "respawned", "leaves"})


@dataclass(frozen=True)
class NodeSettings:
    """Static facts of one node, handed to every daemon. Paths are absolute."""

    name: str = ""  #: node name; '' = from corosync.conf or uname
    corosync_conf: Path = Path("/etc/corosync/corosync.conf")
    authkey: Path = Path("/etc/corosync/authkey")
    ring_dir: Path = Path("/var/lib/corosync")  #: totem ring id files
    state_dir: Path = Path("/var/lib/pacemaker")  #: cib/ and pengine/ below it
    run_dir: Path = Path("/run/hashell")  #: pid files
    agent_dir: Path = Path("/run/resource-agents")  #: HA_RSCTMP: state files of agents
    log_dir: Path = Path("/var/log/hashell")
    ocf_root: Path = Path("/usr/lib/ocf")
    own_agents: str = ""  #: folder of OCF agents that need no root to install, PROVIDER/TYPE below it; "" = none
    ipc_prefix: str = ""  #: put before every IPC service name
    user: str = "hacluster"  #: owner of CIB files and the unprivileged daemons; '' = stay who we are
    group: str = "haclient"
    embedded: bool = False
    env: dict[str, str] = field(default_factory=dict)  #: extra environment of agents
    #: of one daemon process: inputs that it does not take, with the end of that on the monotonic clock (faults.py)
    refused: dict[str, float] = field(default_factory=dict)
    #: of one daemon process: descriptors of the sockets that have the names of its services already
    listeners: dict[str, int] = field(default_factory=dict)
    #: of one daemon process: the daemon was started again, and its node goes on
    resumes: bool = False
    #: of one daemon process: its supervisor has had another one before, perhaps on a ring that was lost
    respawned: bool = False
    #: of one daemon process: it was started for the stop of its node
    leaves: bool = False

    def ipc_name(self, service: str) -> str:
        """The abstract socket name of an IPC service such as `cib_rw`, without the leading NUL."""
        return self.ipc_prefix + service

    @property
    def ocf_folders(self) -> tuple[Path, ...]:
        """Where OCF agents are looked for, PROVIDER/TYPE below each, in this order."""
        own = (Path(self.own_agents),) if self.own_agents else ()
        return (*own, self.ocf_root / "resource.d")

    @property
    def address_dir(self) -> Path:
        """Has a note for each floating address that is started."""
        return self.run_dir / "addresses"

    @property
    def cib_dir(self) -> Path:
        return self.state_dir / "cib"

    @property
    def pengine_dir(self) -> Path:
        return self.state_dir / "pengine"

    def to_json(self) -> str:
        import json  # only embedded nodes have settings in a file

        told = {name: value for name, value in vars(self).items() if name not in _OF_PROCESSES}
        return json.dumps(told, default=str, indent=2)

    @classmethod
    def from_json(cls, text: str) -> NodeSettings:
        """Inverse of to_json. Raises ValueError on text that is not one."""
        import json

        data = json.loads(text)
        if not isinstance(data, dict):
            raise ValueError("settings are not a JSON object")
        values: dict[str, Any] = {}
        for name, kind in cls.__annotations__.items():
            if name not in data:
                continue
            value = data[name]
            if not _FITS[kind](value):
                raise ValueError(f"{name} cannot be {json.dumps(value)[:60]}")
            values[name] = Path(value) if kind == "Path" else value
        return cls(**values)
