"""A stub of `pacemakerd` that supports `--version`, which resource agents use to detect Pacemaker.

Without this stub, agents would use `uname -n` as the node name instead of asking `crm_node`. The stub must not support
`--features`, because hashell's setup and migration commands use that option to detect a real Pacemaker installation.
"""

from __future__ import annotations

from hashell.agenttools.options import Options
from hashell.settings import NodeSettings


def run(settings: NodeSettings, words: list[str]) -> int:
    options = Options("pacemakerd", "Show the Pacemaker version that hashell's tools are compatible with.")
    options.parse(words)
    options.error("hashell's pacemakerd only shows the version; start the node with `hashell cluster start`")
