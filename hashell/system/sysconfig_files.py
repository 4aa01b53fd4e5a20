"""Where the settings of sbd and Pacemaker are: /etc/default on Debian, /etc/sysconfig on Red Hat and SUSE."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path

from hashell.system.limited_reads import read_file

#: hashell's units read both in this order, so a variable in the second overrides the first.
DIRECTORIES = (Path("/etc/default"), Path("/etc/sysconfig"))
_UNIT_DIRECTORY = Path("/usr/lib/systemd/system")
_UNITS = {"sbd": ("sbd.service",), "pacemaker": ("pacemaker.service", "pacemaker_remote.service")}


def _read_local(path: Path) -> bytes | None:
    try:
        return read_file(path)
    except (FileNotFoundError, NotADirectoryError):
        return None
    except OSError:
        return b""  # it exists, so the other directory's file must not stand in for it


def find_settings(name: str, read: Callable[[Path], bytes | None] = _read_local) -> Path:
    """Return the path of the settings file of "sbd" or "pacemaker". The file may not exist yet.

    A host can have both /etc/default and /etc/sysconfig, so the EnvironmentFile line in the package's systemd unit
    determines which is used. The callback `read(path)` returns the contents of a file on the host, or None.
    """
    candidates = [directory / name for directory in reversed(DIRECTORIES)]
    for unit in _UNITS[name]:
        named = re.findall(rb"^EnvironmentFile=-?(\S+)", read(_UNIT_DIRECTORY / unit) or b"", re.MULTILINE)
        if used := [path for path in candidates if bytes(path) in named]:
            candidates = used
            break
    return next((path for path in candidates[:-1] if read(path) is not None), candidates[-1])
