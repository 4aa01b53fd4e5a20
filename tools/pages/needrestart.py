"""The list of units in hashell's settings for needrestart, which comes from the workloads' profiles."""

from __future__ import annotations

import re

from hashell.model.workloads import SPARED_UNITS

PATH = "hashell/deploy/host_setup/needrestart.conf"


def page(text: str) -> str:
    """Return the settings with the current units in their Perl list."""
    return re.sub(r"qw\(.*\)", f"qw({' '.join(SPARED_UNITS)})", text)
