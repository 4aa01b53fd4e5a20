"""`crm_master`: the legacy command for setting promotion scores.

Unlike with `crm_attribute --promotion`, the default lifetime of a score is `forever`.
"""

from __future__ import annotations

import argparse

from hashell.agenttools import crm_attribute
from hashell.settings import NodeSettings


def _parse(words: list[str]) -> argparse.Namespace:
    options = crm_attribute.build_parser("crm_master")
    options.value(
        "-r",
        "--resource",
        text="the resource whose promotion score to use (default: the calling agent's resource)",
        dest="promotion",
    )
    options.set_defaults(promotion="", type="forever")
    return options.parse(words)


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return CIB_user for a change that goes to the attribute manager."""
    return ("CIB_user",) if crm_attribute.is_attrd_change(_parse(words)) else ()


async def run(settings: NodeSettings, words: list[str]) -> int:
    return await crm_attribute.execute(settings, _parse(words), words)
