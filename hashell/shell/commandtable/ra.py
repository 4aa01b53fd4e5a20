"""The ra level: the installed resource agents and their metadata."""

from __future__ import annotations

from hashell.shell.commandtypes import Argument, Command, Level

_OWN = """\
You can add an agent of your own: an executable file PROVIDER/NAME, which is ocf:PROVIDER:NAME here. Put it
below /usr/lib/ocf/resource.d on every node that may run it. The embedded cluster needs no root for it: use the
folder resource.d that `cluster start --embedded` names. `info` says what is wrong with an agent."""


def ra_level() -> Level:
    agent = Argument("AGENT", "agents")
    return Level("ra", "look at resource agents", (
        Command("classes", "ra:classes", "list classes and providers", (), "classes",
                tells=True, example="classes", crmsh="same"),
        Command("list", "ra:list_", "list the agents of a class",
                (Argument("CLASS", "classes"), Argument("PROVIDER", "providers", optional=True)),
                "list CLASS [PROVIDER]", tells=True, example="list ocf pacemaker", crmsh="same"),
        Command("providers", "ra:providers", "list the providers of an agent",
                (Argument("TYPE"), Argument("CLASS", "classes", optional=True)), "providers TYPE [CLASS]",
                tells=True, example="providers Dummy", crmsh="same"),
        Command("info", "ra:info", "show an agent's parameters and actions",
                (agent, Argument("CLASS", optional=True), Argument("PROVIDER", optional=True)),
                "info [CLASS:[PROVIDER:]]TYPE\ninfo TYPE CLASS [PROVIDER]\ninfo cluster\ninfo pacemaker-fenced\n\n"
                "The last two list the properties of the cluster, and the parameters that every fencing device has.",
                ("meta",), tells=True, example="info ocf:pacemaker:Dummy",
                crmsh="same"),
        Command("validate", "ra:validate", "have an agent check parameters",
                (agent, Argument("NAME=VALUE", "agent_values", optional=True, repeat=True)),
                "validate [CLASS:[PROVIDER:]]TYPE [NAME=VALUE…]", example="validate ocf:pacemaker:Dummy op_sleep=0",
                crmsh="same"),
    ), help=_OWN)  # fmt: skip
