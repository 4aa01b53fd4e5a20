"""The check that a remote node self-fences within the cluster's watchdog timeout (docs/reference/sbd.md 3.1)."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path

from lxml import etree

from hashell.model.values.durations import milliseconds
from hashell.stack.supervisor.pid_file_lock import process_facts
from hashell.stack.watchdog.sbd import PID_FILE, read_variables, resets_in
from hashell.stack.watchdog.sbd_options import parse_options


def is_watchdog_sufficient(request: etree._Element, environment: Mapping[str, str], pid_file: Path = PID_FILE) -> bool:
    """Return False if the cluster relies on watchdog fencing and sbd would not reset this node in time."""
    told = next((found.get("lrmd_watchdog") for found in request.iter("lrmd_op")), None)
    limit = milliseconds(told) or 0
    if not limit:
        return True
    try:
        name = process_facts(int(pid_file.read_text()))[0]
    except (OSError, ValueError):
        return False
    variables = {key: value for key, value in environment.items() if key.startswith("SBD_")} or read_variables()
    options = parse_options(variables, os.uname().machine)
    # The settings count too: sbd may open its watchdog only after the cluster has connected.
    timeout = max(resets_in(), options.timeout_ms if variables else 0)
    return name.startswith("sbd") and not options.problem and 0 < timeout < limit
