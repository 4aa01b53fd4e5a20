"""Names of the newest CIB schema and of the configuration sections."""

from __future__ import annotations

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
