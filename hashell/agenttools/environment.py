"""The guard that keeps a tool from making a change that ignores CIB_file, CIB_shadow or CIB_user.

A tool's module defines `list_ignored_variables(words)`, which returns the variables that a change made by this call
would ignore. A tool without that function is assumed to ignore them all, unless it is listed here.
"""

from __future__ import annotations

import asyncio
import os
from types import ModuleType

from hashell.agenttools.errors import ToolError
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.launcher import CIB_VARIABLES

_READ_ONLY = ("crm_diff", "crm_error", "crm_mon", "crm_rule", "crm_verify", "crmadmin", "iso8601", "pacemakerd")
# These apply all variables to every change.
_CIB_CLIENTS = ("cibadmin", "crm_shadow", "crm_ticket")


def check_environment(settings: NodeSettings, tool: ModuleType | None, words: list[str]) -> None:
    """Raise ToolError if a call would make a change that ignores the selected CIB or the selected user's ACLs."""
    ignored = [name for name in CIB_VARIABLES if os.environ.get(name)]
    if not ignored or (tool is not None and words in (["--help"], ["--help-all"], ["--version"])):
        return
    if tool is not None and tool.__name__.rpartition(".")[2] in (*_READ_ONLY, *_CIB_CLIENTS):
        return
    if list_ignored := getattr(tool, "list_ignored_variables", None):
        ignored = [name for name in list_ignored(words) if name in ignored]
    for name in ignored:
        if name != "CIB_user":
            raise ToolError(
                f"nothing was changed: {name} selects a copy of the CIB, but this command acts only on a live "
                f"cluster; unset {name} to run it there"
            )
    if "CIB_user" in ignored and asyncio.run(_is_user_restricted(settings)):
        raise ToolError(
            "nothing was changed: this command cannot apply the ACLs of CIB_user; "
            "unset CIB_user to run it with your own permissions",
            ExitCode.INSUFFICIENT_PRIV,
        )


async def _is_user_restricted(settings: NodeSettings) -> bool:
    """Return whether ACLs apply to the user that CIB_user names."""
    from hashell.agenttools.cib_access import select_source, select_user
    from hashell.client.cib_commands import is_acl_filtered
    from hashell.client.factory import fetch_cib
    from hashell.model.cib import acl

    cib = await fetch_cib(select_source(settings))
    return is_acl_filtered(cib) or acl.applies_to(cib, select_user())
