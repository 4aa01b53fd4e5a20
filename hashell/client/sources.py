"""Selects the cluster that a command works on: a CIB file, this host's daemons, or an embedded node."""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass
from hashell.settings import NodeSettings, embedded_dir
from hashell.system.limited_reads import read_text

# The suffix of configuration files in crm syntax.
CRM_SUFFIX = ".crm"


@dataclass(frozen=True)
class FileSource:
    """A CIB in a file; a shadow CIB is one too."""

    path: Path
    when: float = 0.0  #: for a CIB from a report, the epoch time to treat as the present
    is_scratch: bool = False  #: a temporary copy, whose changes are not recorded for rollback
    origin: Source | None = None  #: the running cluster whose changes a dry run predicts on this copy

    def __str__(self) -> str:
        return f"file {self.path}"


@dataclass(frozen=True)
class LiveSource:
    """The daemons of one running node."""

    settings: NodeSettings

    def __str__(self) -> str:
        return f"node {self.settings.name}" if self.settings.name else "this machine"


Source = FileSource | LiveSource


def find_present(source: Source) -> float:
    """Return the epoch time at which a source's state is evaluated: now, unless it comes from a report."""
    return source.when if isinstance(source, FileSource) and source.when else time.time()


def is_crm_file(path: Path) -> bool:
    """Return whether a path is an existing or new file in crm syntax. A .crm file that contains XML is not."""
    if path.suffix != CRM_SUFFIX:
        return False
    try:
        with path.open("rb") as file:
            return not file.read(64).lstrip().startswith(b"<")
    except OSError:
        return True


def find_source(environ: Mapping[str, str] | None = None, node: str = "") -> Source:
    """Return the live cluster or CIB file that commands use by default.

    The environment variables CIB_file and CIB_shadow take precedence, in that order. Next come the embedded node named
    by `node` or HASHELL_TALK_TO, this host's running daemons, and any running embedded node. If nothing is running,
    this host's daemons are returned anyway, so that the connection attempt reports a stopped cluster. Raises
    HashellError for an unknown node name.
    """
    env = os.environ if environ is None else environ
    if path := env.get("CIB_file"):
        return FileSource(Path(path))
    if shadow := env.get("CIB_shadow"):
        return FileSource(find_shadow(env, shadow))
    node = node or env.get("HASHELL_TALK_TO", "")
    embedded = embedded_nodes(embedded_dir(env))
    if node:
        for settings in embedded:
            if settings.name == node:
                return LiveSource(settings)
        check_node(node, env)
    here = NodeSettings()
    if not is_running(here):
        for settings in embedded:
            if is_running(settings):
                return LiveSource(settings)
    return LiveSource(here)


def check_node(node: str, environ: Mapping[str, str]) -> None:
    """Raise HashellError if a name is neither an embedded node nor a node of this host's cluster."""
    from hashell.client.node_names import resolve_node_names
    from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

    names = [settings.name for settings in embedded_nodes(embedded_dir(environ))]
    with suppress(OSError):
        listed = resolve_node_names(CorosyncText(read_text(NodeSettings().corosync_conf)), NodeSettings())
        names += dict.fromkeys([*listed.values(), *listed])
    if names and node not in names:
        raise failed(f"{node} is not a node of the cluster", f"nodes: {' '.join(names)}", reason="no-such-node")


def shadow_directory(environ: Mapping[str, str]) -> Path:
    """Return the directory of shadow CIBs: as in Pacemaker, the CIB directory for root and ~/.cib for others."""
    if chosen := environ.get("CIB_shadow_dir"):
        return Path(chosen)
    beside = NodeSettings().cib_dir
    return beside if os.geteuid() == 0 and beside.is_dir() else Path(environ.get("HOME") or "/") / ".cib"


def find_shadow(environ: Mapping[str, str], name: str) -> Path:
    """Return the file of a shadow CIB, or the path at which to create it.

    Releases before 1.0 kept shadow CIBs directly in the home directory. Those are used in place.
    """
    path = shadow_directory(environ) / f"shadow.{name}"
    former = _legacy_shadow_directory(environ) / f"shadow.{name}"
    return former if not os.path.exists(path) and _looks_like_cib(former) else path


def list_shadows(environ: Mapping[str, str]) -> list[str]:
    """Return the sorted names of all shadow CIBs. Raises OSError."""
    former = filter(_looks_like_cib, _legacy_shadow_directory(environ).glob("shadow.*"))
    return sorted(
        {path.name.removeprefix("shadow.") for path in (*shadow_directory(environ).glob("shadow.*"), *former)}
    )


def _legacy_shadow_directory(environ: Mapping[str, str]) -> Path:
    return Path(environ.get("CIB_shadow_dir") or environ.get("HOME") or "/")


def _looks_like_cib(path: Path) -> bool:
    """Return whether a file begins with CIB XML, to distinguish a shadow CIB from a backup of /etc/shadow."""
    try:
        if not path.is_file():
            return False
        with path.open("rb") as file:
            return b"<cib" in file.read(1024)
    except OSError:
        return False


def embedded_nodes(base: Path) -> list[NodeSettings]:
    """Return the settings of the embedded nodes below `base`, sorted by name, skipping unreadable ones."""
    found = []
    # Unlike `Path.glob`, `os.walk` skips a directory that a running node removes during the search.
    for folder, subfolders, files in os.walk(base):
        subfolders.sort()
        if "settings.json" in files:
            with suppress(OSError, ValueError):
                found.append(NodeSettings.from_json(Path(folder, "settings.json").read_text()))
    return found


def is_running(settings: NodeSettings) -> bool:
    """Return whether a node's CIB manager accepts connections. A listener run by an untrusted user does not count."""
    import socket

    from hashell.stack.wire.ipc.frame import abstract_address
    from hashell.stack.wire.ipc.service_names import peer_of, trusted_servers

    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as probe:
        probe.settimeout(1.0)
        try:
            probe.connect(abstract_address(settings.ipc_name("cib_ro")))
            return peer_of(probe).uid in trusted_servers(settings, "cib_ro")
        except OSError:
            return False
