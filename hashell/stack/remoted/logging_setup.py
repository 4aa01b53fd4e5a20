"""Log destinations and verbosity of a remote node, from Pacemaker's PCMK_* settings."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from pathlib import Path

from hashell.model.values.scalars import is_true
from hashell.stack.log_file import LogFile

# Names that select this daemon in PCMK_debug.
_NAMES = {"hashell-remoted", "pacemaker-remoted", "pacemaker_remote"}


def configure_logging(environment: Mapping[str, str], root: logging.Logger) -> None:
    """Reconfigure the `root` logger according to PCMK_logfile, PCMK_stderr and PCMK_debug."""
    (usual,) = root.handlers
    file, debug = environment.get("PCMK_logfile", ""), environment.get("PCMK_debug", "")
    handlers: list[logging.Handler] = [usual]
    if file:
        handlers = [LogFile(Path(file))] if file != "none" else []
    if is_true(environment.get("PCMK_stderr")):
        handlers.append(logging.StreamHandler())
    for handler in handlers:
        handler.setFormatter(usual.formatter)
        handler.filters[:] = usual.filters
    root.handlers[:] = handlers or [logging.NullHandler()]
    if is_true(debug) or _NAMES & {name.strip() for name in debug.split(",")}:
        root.setLevel(logging.DEBUG)
