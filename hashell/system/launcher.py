"""Safe invocation of hashell's Python programs, without loading code from the current directory.

`python -m` searches the current directory first, and root may run commands in /tmp, where any user could put an
`argparse.py`.
"""

from __future__ import annotations

import os
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping, MutableMapping

# The directory that contains the hashell package.
HOME = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
#: The variables that make Pacemaker's tools work on a copy of the CIB, or with another user's ACLs.
CIB_VARIABLES = ("CIB_file", "CIB_shadow", "CIB_user")


def sanitize_daemon_environment(environment: MutableMapping[str, str]) -> None:
    """Remove the settings of the user's shell that would misdirect a daemon's agents and the tools that they call."""
    sanitize_path(environment)
    for name in CIB_VARIABLES:
        environment.pop(name, None)


def sanitize_path(environment: MutableMapping[str, str]) -> None:
    """Remove relative entries from PATH, so that programs are not found in the current directory."""
    if "PATH" in environment:
        folders = environment["PATH"].split(os.pathsep)
        environment["PATH"] = os.pathsep.join(folder for folder in folders if os.path.isabs(folder))


def python_command(module: str) -> list[str]:
    """Return the command line that runs `module` with this interpreter."""
    return [sys.executable, "-P", "-m", module]


def with_hashell_pythonpath(environment: Mapping[str, str]) -> dict[str, str]:
    """Return `environment` with a PYTHONPATH that finds this hashell package from any directory."""
    further = [path for path in environment.get("PYTHONPATH", "").split(os.pathsep) if os.path.isabs(path)]
    return {**environment, "PYTHONPATH": os.pathsep.join(dict.fromkeys((HOME, *further)))}


def install_command(package: str) -> str:
    """Return the shell command that installs `package` into this Python environment."""
    import shlex
    from importlib.util import find_spec

    here = os.path.relpath(sys.executable)
    # Services run in /, and their logs are read from other directories.
    python = sys.executable if here.startswith(os.pardir) or os.getcwd() == os.sep else here
    pip = f"{shlex.quote(python)} -m pip install"
    return f"{pip if find_spec('pip') else f'uv pip install --python {shlex.quote(python)}'} {package}"
