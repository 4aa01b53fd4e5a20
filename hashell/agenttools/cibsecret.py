"""`cibsecret`: keep resource parameters out of the CIB, through `hashell resource secret`."""

from __future__ import annotations

import os

from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options
from hashell.agenttools.shell_calls import run_shell
from hashell.settings import NodeSettings

_USAGE = "cibsecret set RESOURCE PARAMETER VALUE | get|check|stash|unstash|delete RESOURCE PARAMETER | sync"


def run(settings: NodeSettings, words: list[str]) -> int:
    options = Options("cibsecret", "Store resource parameters in files on all nodes instead of in the CIB.")
    options.usage = _USAGE
    # Only the first argument is parsed for options, because a secret may begin with a dash.
    if words and words[0].startswith("-"):
        options.parse(words[:1])
    match words:
        case ["sync"]:
            return run_shell(settings, ["resource", "secret", "sync"])
        case ["set", resource, name, value]:
            return run_shell(settings, ["resource", "secret", resource, "set", name], stdin=os.fsencode(value))
        case ["get" | "check" | "stash" | "unstash" | "delete" as verb, resource, name]:
            return run_shell(settings, ["resource", "secret", resource, verb, name])
    raise ToolError(f"invalid arguments; usage: {_USAGE}")
