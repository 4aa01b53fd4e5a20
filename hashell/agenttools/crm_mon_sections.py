"""The sections that `crm_mon --include` and `--exclude` select."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from hashell.agenttools.errors import ToolError
from hashell.lightclass import replace
from hashell.status.listing.display_options import Display

_ON_BY_DEFAULT = ("summary", "nodes", "resources", "failures")
_OPTIONAL = ("attributes", "bans", "failcounts", "operations", "tickets")
SECTIONS = (*_ON_BY_DEFAULT, *_OPTIONAL, "fencing")


def select_sections(display: Display, choices: Iterable[tuple[bool, str]], *, one_node: bool) -> Display:
    """Return the display settings that result from crm_mon's --include and --exclude options, in order.

    Raises ToolError for an unsupported section or combination.
    """
    shown = dict.fromkeys(_ON_BY_DEFAULT, True) | {name: getattr(display, name) for name in _OPTIONAL}
    for include, names in choices:
        for name in names.split(","):
            if name in ("all", "none"):
                shown = dict.fromkeys(SECTIONS, include == (name == "all"))
            elif name in SECTIONS:
                shown[name] = include
            else:
                raise ToolError(f"unsupported section '{name}': expected all, none, {', '.join(SECTIONS)}")
    level = max(display.fencing_level, 2) * shown["fencing"] if "fencing" in shown else display.fencing_level
    if one_node and (level or {name for name in shown if shown[name]} - {"nodes", "attributes"}):
        raise ToolError(
            "--node is supported only with `--include none,nodes` or `--include none,nodes,attributes`: "
            "the other sections cannot be filtered by node"
        )
    omitted = tuple(name for name in _ON_BY_DEFAULT if not shown[name])
    optional: dict[str, Any] = {name: shown[name] for name in _OPTIONAL}
    return replace(display, omitted=omitted, fencing_level=level, **optional)
