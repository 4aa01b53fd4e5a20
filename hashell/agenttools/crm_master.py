"""`crm_master`: the legacy command for setting promotion scores.

Unlike with `crm_attribute --promotion`, the default lifetime of a score is `forever`.
"""

from __future__ import annotations

from hashell.agenttools import crm_attribute
from hashell.settings import NodeSettings


async def run(settings: NodeSettings, words: list[str]) -> int:
    options = crm_attribute.build_parser("crm_master")
    options.value(
        "-r",
        "--resource",
        text="the resource whose promotion score to use (default: the calling agent's resource)",
        dest="promotion",
    )
    options.set_defaults(promotion="", type="forever")
    return await crm_attribute.execute(settings, options.parse(words), words)
