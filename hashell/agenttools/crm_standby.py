"""`crm_standby`: query and change a node's `standby` attribute."""

from __future__ import annotations

import argparse

from hashell.agenttools import crm_attribute
from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("crm_standby", "Query and change the standby mode of a node.")
    options.command("-G", "--query", "--get-value", text="show the standby mode (default)")
    options.command("-v", "--update", "--attr-value", operand="VALUE", text="switch standby mode on or off")
    options.command("-D", "--delete", "--delete-attr", text="remove the setting")
    options.value("-N", "--node", "-U", "--uname", text="the node (default: the local node)")
    options.value(
        "-l", "--lifetime", text="how long the setting lasts: forever or reboot", choices=("forever", "reboot")
    )
    options.value("-i", "--id", "--attr-id", text="XML id of the attribute")
    options.switch("-q", "--quiet", "-Q", text="show only the value")
    options.switch("--force", text="accept all risks of the change")
    options.set_defaults(command="query")
    return options.parse(words)


def _translate(given: argparse.Namespace) -> list[argparse.Namespace]:
    """Return the `crm_attribute` calls for a command. Without --lifetime, queries and deletions cover both."""
    lifetimes = [given.lifetime or "forever"]
    if not given.lifetime and given.command != "update":
        lifetimes.append("reboot")
    parser = crm_attribute.build_parser("crm_standby")
    calls = [parser.parse(["--name=standby", f"--lifetime={lifetime}"]) for lifetime in lifetimes]
    for call in calls:
        vars(call).update(vars(given))
    calls[-1].default = "off"
    return calls


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return CIB_user for a change that goes to the attribute manager."""
    return ("CIB_user",) if any(map(crm_attribute.is_attrd_change, _translate(_parse(words)))) else ()


async def run(settings: NodeSettings, words: list[str]) -> int:
    calls = _translate(_parse(words))
    for call in calls:
        try:
            await crm_attribute.execute(settings, call, words)
        except ToolError as error:
            if error.code != ExitCode.NOSUCH or call is calls[-1]:
                raise
        else:
            if call.command == "query":
                break
    return ExitCode.OK
