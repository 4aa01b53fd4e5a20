"""`python -m hashell.agenttools TOOL [OPTION…]`: run one tool, with Pacemaker's exit codes."""

from __future__ import annotations

import asyncio
import importlib
import os
import signal
import sys
from collections.abc import Sequence
from types import ModuleType

from hashell.agenttools.errors import EXPECTED_ERRORS, ToolError, explain_error
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.ra.bundled_agents import TOOLS
from hashell.settings import NodeSettings
from hashell.system.launcher import CIB_VARIABLES

_READ_ONLY = ("crm_diff", "crm_error", "crm_mon", "crm_rule", "crm_verify", "crmadmin", "iso8601", "pacemakerd")
# These apply all variables to every change.
_CIB_CLIENTS = ("cibadmin", "crm_shadow", "crm_ticket")


def check_environment(settings: NodeSettings, tool: ModuleType | None, words: list[str]) -> None:
    """Raise ToolError if a call would make a change that ignores the selected CIB or the selected user's ACLs.

    A tool's module defines `list_ignored_variables(words)`, which returns the variables that a change made by this call
    would ignore. A tool without that function is assumed to ignore them all, unless it is listed here.
    """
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


def _run(settings: NodeSettings, tool: str, words: list[str]) -> int:
    if tool == "ping_hosts":
        from hashell.agenttools import icmp_ping

        return icmp_ping.run(words)
    if tool == "set_attributes":
        from hashell.agenttools import attrd_updater

        check_environment(settings, None, words)
        return asyncio.run(attrd_updater.set_from_stdin(settings, words))
    if tool.startswith("pacemaker-"):
        from hashell.agenttools.option_metadata import print_daemon_metadata

        return print_daemon_metadata(tool, words)
    if tool not in os.listdir(TOOLS):
        raise ToolError(f"hashell provides no such tool; the available tools are in {TOOLS}")
    module = importlib.import_module(f"hashell.agenttools.{tool.replace('-', '_')}")
    check_environment(settings, module, words)
    result = module.run(settings, words)
    return int(asyncio.run(result) if asyncio.iscoroutine(result) else result)


def main(arguments: Sequence[str]) -> int:
    """Run the tool named by the first argument, print any error to stderr, and return the exit code."""
    tool, *words = arguments or ("",)
    try:
        settings = NodeSettings.from_json(os.environ.get("HASHELL_SETTINGS") or "{}")
    except ValueError as error:
        print(f"{tool}: HASHELL_SETTINGS: {error}", file=sys.stderr)
        return ExitCode.CONFIG
    # DRBD would take some of Pacemaker's error codes as permission to write without its peer.
    is_handler = tool == "drbd_fence_peer"
    try:
        return _run(settings, tool, words)
    except HashellError as error:
        print(*(f"{tool}: {diagnostic}" for diagnostic in error.diagnostics), sep="\n", file=sys.stderr)
        return ExitCode.ERROR if is_handler else int(error.exit_code)
    except BrokenPipeError:  # the reader, such as `grep -q`, has seen enough
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 128 + signal.SIGPIPE
    except EXPECTED_ERRORS as error:
        message, code = explain_error(error)
        print(f"{tool}: {message}", file=sys.stderr)
        return ExitCode.ERROR if is_handler or tool.startswith("corosync-") else code
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
