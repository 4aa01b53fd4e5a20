"""The ra level: the installed resource agents and their metadata."""

from __future__ import annotations

from hashell.shell.command_table import Argument, Command, Level

_OWN = """\
To add a custom agent ocf:PROVIDER:NAME, install it as the executable /usr/lib/ocf/resource.d/PROVIDER/NAME
on every node that may run it. For an embedded cluster, use the resource.d directory that
`cluster start --embedded` prints, which needs no root. `info` reports problems with an agent."""


def ra_level() -> Level:
    agent = Argument("AGENT", "agents")
    return Level("ra", "list and describe resource agents", (
        Command("classes", "ra:classes", "list the resource agent classes and OCF providers", (), "classes",
                read_only=True, example="classes", crmsh="same"),
        Command("list", "ra:list_", "list the resource agents of a class",
                (Argument("CLASS", "classes"), Argument("PROVIDER", "providers", optional=True)),
                "list CLASS [PROVIDER]", read_only=True, example="list ocf pacemaker", crmsh="same"),
        Command("providers", "ra:providers", "list the OCF providers of a resource agent",
                (Argument("TYPE"), Argument("CLASS", "classes", optional=True)), "providers TYPE [CLASS]",
                read_only=True, example="providers Dummy", crmsh="same"),
        Command("info", "ra:info", "show an agent's parameters and actions",
                (agent, Argument("CLASS", optional=True), Argument("PROVIDER", optional=True)),
                "info [CLASS:[PROVIDER:]]TYPE\ninfo TYPE CLASS [PROVIDER]\ninfo cluster\ninfo pacemaker-fenced\n\n"
                "`info cluster` describes the cluster properties, and `info pacemaker-fenced` the parameters "
                "common\nto all fence devices.",
                ("meta",), read_only=True, example="info ocf:pacemaker:Dummy", ignores_after=3,
                crmsh="same"),
        Command("validate", "ra:validate", "check parameter values with an agent's validate-all action",
                (agent, Argument("NAME=VALUE", "agent_values", optional=True, repeat=True)),
                "validate [CLASS:[PROVIDER:]]TYPE [NAME=VALUE…]", example="validate ocf:pacemaker:Dummy op_sleep=0",
                crmsh="better: refuses a parameter that the agent does not have"),
    ), help=_OWN)  # fmt: skip
