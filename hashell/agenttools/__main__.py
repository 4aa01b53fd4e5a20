"""`python -m hashell.agenttools TOOL [OPTION…]`: run one tool, with Pacemaker's exit codes."""

from __future__ import annotations

import asyncio
import importlib
import os
import signal
import sys
from collections.abc import Sequence

from hashell.agenttools.environment import check_environment
from hashell.agenttools.errors import EXPECTED_ERRORS, ToolError, explain_error
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.ra.bundled_agents import TOOLS
from hashell.settings import NodeSettings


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
