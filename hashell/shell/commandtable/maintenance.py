"""The maintenance level: maintenance mode for the cluster or a resource, and manual agent actions."""

from __future__ import annotations

from hashell.shell.commandtypes import Argument, Command, Level

_RSC = Argument("RESOURCE", "resources", optional=True)


def maintenance_level() -> Level:
    return Level("maintenance", "work on resources without the cluster interfering", (
        Command("on", "maintenance:on", "start maintenance of the cluster or a resource", (_RSC,), "on [RESOURCE]",
                edits=True, example="on web", crmsh="same"),
        Command("off", "maintenance:off", "end maintenance", (_RSC,), "off [RESOURCE]", changes=True,
                edits=True, example="off web", crmsh="same"),
        Command("action", "maintenance:action", "run an action of a resource's agent on this machine",
                (Argument("RESOURCE", "primitives"),
                 Argument("ACTION", "", ("start", "stop", "monitor", "promote", "demote", "reload", "validate-all")),
                 Argument("ssh", "", ("ssh",), optional=True)),
                "action RESOURCE ACTION [ssh]\n\nWorks only in maintenance, because the cluster would take it for a "
                "failure otherwise. -F does it all\nthe same.\nssh runs the action on every node where the resource "
                "is active.",
                example="action web monitor", needs="cluster", crmsh="same", changes_hosts=True),
    ))  # fmt: skip
