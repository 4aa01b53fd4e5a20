"""Startup of hashell-remoted: loads its settings, creates its directories and runs the daemon."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.process_setup import run_daemon
from hashell.stack.remoted import daemon
from hashell.stack.supervisor.directories import make_remote_directories
from hashell.stack.supervisor.lazy_imports import find_broken_modules
from hashell.stack.supervisor.settings_file import read_settings
from hashell.stack.wire.ipc.connection_files import remove_stale_dirs
from hashell.system.launcher import sanitize_daemon_environment


def serve(file: str) -> int:
    """Run the remote node daemon with a settings file or the system defaults, and return its exit code."""
    sanitize_daemon_environment(os.environ)
    try:
        settings = read_settings(Path(file)) if file else NodeSettings()
        make_remote_directories(settings)
    except HashellError as error:
        print(f"hashell-remoted: {error}", file=sys.stderr)
        return int(error.exit_code)
    for problem in find_broken_modules():
        print(f"hashell-remoted: {problem}", file=sys.stderr)
    os.umask(os.umask(0) | 0o022)
    os.chdir("/")
    remove_stale_dirs(settings)
    return run_daemon(settings, "remoted", daemon.main)
