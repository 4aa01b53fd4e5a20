"""The version of a CIB's schema, and the names of the configuration sections."""

from __future__ import annotations

import re

HIGHEST_SCHEMA = "pacemaker-4.0"
#: Sections below `/cib/configuration`.
CONFIGURATION_SECTIONS = (
    "crm_config",
    "nodes",
    "resources",
    "constraints",
    "op_defaults",
    "rsc_defaults",
    "acls",
    "fencing-topology",
    "tags",
    "alerts",
)


def parse_schema_version(name: str | None) -> tuple[int, int] | None:
    """Return the (major, minor) version in a value of `validate-with`, or None if it is `none` or unknown."""
    match = re.fullmatch(r"pacemaker-(\d+)\.(\d+)", name or "")
    return (int(match[1]), int(match[2])) if match else None
