"""Does this node fence itself in time? The cluster tells where it relies on watchdogs (docs/reference/sbd.md 3.1)."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path

from lxml import etree

from hashell.model.durations import milliseconds
from hashell.stack.supervisor.nodelock import process_facts
from hashell.stack.watchdog.sbd import PID_FILE, read_variables, resets_in
from hashell.stack.watchdog.sbdoptions import parse_options


def guards(request: etree._Element, environment: Mapping[str, str], pid_file: Path = PID_FILE) -> bool:
    """False when the cluster will take this node for dead after a time, and no watchdog makes that true by then."""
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
