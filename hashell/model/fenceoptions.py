"""The pcmk_* parameters that the fencer reads for every fence device (docs/reference/daemons.md 5)."""

from __future__ import annotations

from hashell.model.clusteroptions import Option

_ACTIONS = ("reboot", "off", "on", "list", "monitor", "status")


def _of_action(action: str) -> tuple[Option, ...]:
    return (
        Option(f"pcmk_{action}_action", "string", action, f"what the agent is asked for instead of '{action}'"),
        Option(f"pcmk_{action}_timeout", "timeout", "60s", f"how long '{action}' may take"),
        Option(f"pcmk_{action}_retries", "integer", "2", f"how often '{action}' is tried in all, while time is left"),
    )


FENCE_OPTIONS: tuple[Option, ...] = (
    Option("pcmk_host_list", "string", None, "the nodes that the device can fence"),
    Option("pcmk_host_map", "string", None, "what the device calls them: node1:plug1;node2:plug2"),
    Option(
        "pcmk_host_check",
        "choice",
        None,
        "how it is found out which nodes the device can fence: from the list or "
        "map, by asking the device, or not at all",
        ("dynamic-list", "static-list", "status", "none"),
    ),
    Option("pcmk_host_argument", "string", None, "the agent's parameter for the node to be fenced; none: it gets none"),
    Option(
        "pcmk_delay_base",
        "string",
        "0s",
        "a pause before fencing, so that two nodes do not fence each other: a "
        "time, or one for each node: node1:0s;node2:10s",
    ),
    Option("pcmk_delay_max", "timeout", "0s", "up to what time the pause may grow by chance"),
    Option("pcmk_action_limit", "integer", "1", "how many actions the device can do at once; -1: any number"),
    *(option for action in _ACTIONS for option in _of_action(action)),
)
