"""The pcmk_* parameters that the fencer reads for every fence device (docs/protocols/daemons.md 5)."""

from __future__ import annotations

import re

from hashell.model.fence_device_kinds import KIND_PARAMETER, DeviceKind
from hashell.model.options.cluster import Option

_ACTIONS = ("reboot", "off", "on", "list", "monitor", "status")


def _of_action(action: str) -> tuple[Option, ...]:
    return (
        Option(f"pcmk_{action}_action", "string", action, f"fence agent action to run instead of '{action}'"),
        Option(f"pcmk_{action}_timeout", "timeout", "60s", f"timeout for the fence device's '{action}' action"),
        Option(
            f"pcmk_{action}_retries",
            "integer",
            "2",
            f"maximum attempts of the fence device's '{action}' action within its timeout",
        ),
    )


FENCE_OPTIONS: tuple[Option, ...] = (
    Option("pcmk_host_list", "string", None, "the nodes that the device can fence"),
    Option("pcmk_host_map", "string", None, "mapping of nodes to device ports: node1:plug1;node2:plug2"),
    Option(
        "pcmk_host_check",
        "choice",
        None,
        "how to find the nodes that the device can fence: from the list or map, by querying it, or not at all",
        ("dynamic-list", "static-list", "status", "none"),
    ),
    Option("pcmk_host_argument", "string", None, "agent parameter that receives the target node; none omits it"),
    Option(
        "pcmk_delay_base",
        "string",
        "0s",
        "delay before fencing, so that two nodes do not fence each other: one duration, or one per node: "
        "node1:0s;node2:10s",
    ),
    Option("pcmk_delay_max", "timeout", "0s", "upper limit for a random delay before fencing"),
    Option("pcmk_action_limit", "integer", "1", "maximum parallel actions on the fence device; -1 is unlimited"),
    Option(
        KIND_PARAMETER,
        "choice",
        None,
        "what the agent does to a node, which decides whether a fenced node is switched on again",
        tuple(kind.value for kind in DeviceKind),
    ),
    *(option for action in _ACTIONS for option in _of_action(action)),
)
_NAMES = frozenset({"provides", "stonith-timeout", *(option.name for option in FENCE_OPTIONS)})
_PER_ACTION = re.compile(r"pcmk_[^_]*_(action|timeout|retries)\Z")


def is_fencer_option(name: str) -> bool:
    """Return whether the fencer handles a device parameter itself instead of passing it to the fence agent."""
    return name in _NAMES or _PER_ACTION.match(name) is not None
