"""The maintenance level: maintenance mode for the cluster or a resource, and manual agent actions."""

from __future__ import annotations

from hashell.shell.command_table import Argument, Command, Level

_RSC = Argument("RESOURCE", "resources", optional=True)


def maintenance_level() -> Level:
    return Level("maintenance", "work on resources without the cluster interfering", (
        Command("on", "maintenance:on", "put the cluster or a resource in maintenance mode", (_RSC,), "on [RESOURCE]",
                edits=True, example="on web", crmsh="same"),
        Command("off", "maintenance:off", "take the cluster or a resource out of maintenance mode", (_RSC,),
                "off [RESOURCE]", changes=True, edits=True, example="off web", crmsh="same"),
        Command("action", "maintenance:action", "run a resource's agent action on this host",
                (Argument("RESOURCE", "primitives"),
                 Argument("ACTION", "", ("start", "stop", "monitor", "promote", "demote", "reload", "validate-all")),
                 Argument("ssh", "", ("ssh",), optional=True)),
                "action RESOURCE ACTION [ssh]\n\nExcept for monitor and validate-all, requires maintenance mode, "
                "because the cluster would otherwise\ntreat the result as a failure. -F overrides this.\nssh runs "
                "the action on every node where the resource is active.",
                example="action web monitor", needs="cluster", changes_hosts=True,
                crmsh="other: `ssh` selects the nodes where the resource is active. crmsh selects all nodes, but only "
                      "this one to start, promote or demote"),
    ))  # fmt: skip
