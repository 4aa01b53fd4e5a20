"""The start-up check of the modules that the daemons import only on first use.

A broken one is reported but does not prevent the start, because the node may never need it.
"""

from __future__ import annotations

import importlib
import sys
from collections.abc import Iterable
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, Severity
from hashell.stack.supervisor.check_process import run_forked

#: What hashelld or hashell-remoted may import after its start. A test compares this with the source.
LAZY_MODULES = (
    "difflib",
    "hashell.model.error_reason_codes",
    "hashell.ra.dbus_library",
    "hashell.stack.wire.peers.cpg_connection",
    "html",
    "importlib.util",
    "re2",
    "unicodedata",
)


class BrokenModule(Diagnostic):
    code: ClassVar[str] = "H537"
    severity: ClassVar[Severity] = Severity.WARNING

    module: str = ""
    reason: str = ""
    says = "the Python module {module} cannot be imported, so whatever needs it will fail on this node: {reason}"
    helps = "reinstall hashell with its dependencies, then restart the node"


def find_broken_modules(names: Iterable[str] = LAZY_MODULES) -> list[BrokenModule]:
    """Return a warning for each module that cannot be imported.

    Each import runs in a child process, so that it costs the daemons no memory, and a crash does not end the caller.
    """
    return [problem for name in names if name not in sys.modules for problem in _import_in_child(name)]


def _import_in_child(name: str) -> list[BrokenModule]:
    def check() -> list[Diagnostic]:
        importlib.import_module(name)
        return []

    try:
        run_forked(check)
    except RuntimeError as error:
        return [BrokenModule(module=name, reason=str(error))]
    return []
