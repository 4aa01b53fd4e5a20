"""A stub of `pacemakerd` that supports `--version`, which resource agents use to detect Pacemaker.

Without it, agents take `uname -n` for the node name instead of asking `crm_node`. `--features` must keep failing:
set-up and migration use it to detect the real Pacemaker on other hosts.
"""

from __future__ import annotations

from hashell.agenttools.options import Options
from hashell.settings import NodeSettings


def run(settings: NodeSettings, words: list[str]) -> int:
    options = Options("pacemakerd", "Show the Pacemaker version that hashell's tools are compatible with.")
    options.parse(words)
    options.error("hashell's pacemakerd only shows the version; start the node with `hashell cluster start`")
