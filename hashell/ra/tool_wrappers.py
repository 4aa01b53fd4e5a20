"""Wrapper scripts that make hashell's versions of cibadmin and similar tools available in /usr/sbin.

Scripts written for Pacemaker and Corosync, including handlers started by the kernel, expect the tools there.
"""

from __future__ import annotations

import os
import shlex
from pathlib import Path

from hashell.ra.bundled_agents import TOOLS

SBIN = Path("/usr/sbin")
NAMES = (
    "attrd_updater", "cibadmin", "cibsecret", "corosync-cfgtool", "corosync-cmapctl", "corosync-quorumtool",
    "crm_attribute", "crm_diff", "crm_error", "crm_failcount", "crm_master", "crm_mon", "crm_node", "crm_report",
    "crm_resource", "crm_rule", "crm_shadow", "crm_simulate", "crm_standby", "crm_ticket", "crm_verify", "crmadmin",
    "drbd_fence_peer", "iso8601", "pacemakerd", "stonith_admin",
)  # fmt: skip
#: pcs and crmsh run these with the argument `metadata`, in Pacemaker's daemon directory.
DAEMONS = ("pacemaker-based", "pacemaker-controld", "pacemaker-fenced", "pacemaker-schedulerd")
#: Identifies launchers that are already installed, so it must never change.
_HEADER = "#!/bin/sh\n# hashell tool launcher"
_PACKAGED = ", owned by the package hashell-tools"


def build_launcher(name: str, python: str, package: Path = TOOLS.parents[1], *, packaged: bool = False) -> str:
    """Return a shell script that runs one of hashell's cluster tools independently of the caller's PATH.

    package: the directory of the `hashell` Python package.
    """
    command = shlex.join([python, "-I", "-S", str(package / "agenttools/call.py"), name])
    return f'{_HEADER}{_PACKAGED * packaged}\nexec {command} "$@"\n'


def is_real_tool(name: str, directory: Path = SBIN) -> bool:
    """Return whether a tool is installed as Pacemaker's or Corosync's own program, not a hashell wrapper."""
    return (directory / name).exists() and not _starts_with(directory / name, _HEADER)


def install(python: str, directory: Path = SBIN) -> list[str]:
    """Install or update the wrapper scripts for hashell's cluster tools, and return their names.

    Other files are never overwritten. Raises OSError.
    """
    from hashell.system.atomicfile import write_atomically

    names = [name for name in NAMES if not os.path.lexists(directory / name) or _is_unpackaged(directory / name)]
    for name in names:
        write_atomically(directory / name, build_launcher(name, python), mode=0o755)
    return names


def remove(directory: Path = SBIN) -> list[str]:
    """Delete the installed wrapper scripts for hashell's cluster tools; return their names. Raises OSError."""
    names = [name for name in NAMES if _is_unpackaged(directory / name)]
    for name in names:
        (directory / name).unlink()
    return names


def _is_unpackaged(path: Path) -> bool:
    return not path.is_symlink() and _starts_with(path, f"{_HEADER}\n")


def _starts_with(path: Path, text: str) -> bool:
    try:
        with path.open("rb") as file:
            return file.read(len(text)) == text.encode()
    except OSError:
        return False
