"""The node level: standby, maintenance, fencing and attributes of nodes."""

from __future__ import annotations

from hashell.shell.command_options import ALL, Option
from hashell.shell.command_table import Argument, Command, Level

_NODE = Argument("NODE", "nodes", optional=True)
_NODES = Argument("NODE", "nodes", optional=True, repeat=True)
_ONE = Argument("NODE", "nodes")
_VERB = Argument("set|delete|show", "", ("set", "delete", "show"))
_NAME = Argument("NAME", joins_value=True)
_VALUE = Argument("VALUE", optional=True)
_TRACES = Option("--all", "also delete the fence devices and constraints that concern only this node")
_DELETE = """delete NODE [--all]

--all also deletes the fence devices and constraints that concern only this node."""


def _attribute(name: str, handler: str, what: str, example: str, needs: str = "", crmsh: str = "") -> Command:
    return Command(
        name, handler, f"show or change {what}", (_ONE, _VERB, _NAME, _VALUE),
        f"{name} NODE set NAME VALUE|NAME=VALUE\n{name} NODE delete NAME\n{name} NODE show NAME", changes=True,
        example=example, needs=needs, confirmed=True, edits=not needs, crmsh=crmsh,
    )  # fmt: skip


def node_level() -> Level:
    return Level("node", "put nodes on standby, fence them, set their attributes", (
        Command("show", "node:show", "show nodes and their attributes", (_NODE,), "show [NODE]",
                ("list", "status"), read_only=True, example="show node1",
                crmsh="better: refuses an unknown node, and also shows the utilization"),
        Command("standby", "node:standby",
                "put nodes in standby, which moves all resources off them",
                (_NODES,),
                "standby [-y] [--all|NODE…] [reboot|forever]\n\nThe default is the local node. `online` ends "
                "standby. Asks for confirmation if resources would stop\nbecause no other node can run them.",
                changes=True, edits=True, example="standby node2", confirmed=True,
                crmsh="better: asks before causing an outage", options=(ALL,)),
        Command("online", "node:online", "take nodes out of standby", (_NODES,),
                "online [--all|NODE…]",
                changes=True,
                edits=True, example="online node2", crmsh="same", options=(ALL,)),
        Command("maintenance", "node:maintenance", "put nodes in maintenance mode", (_NODES,),
                "maintenance [NODE…]\n\nThe cluster stops managing the node's resources until `ready`. If the node "
                "is lost meanwhile, it is\nstill fenced, and its resources start elsewhere.",
                changes=True, edits=True, example="maintenance node1",
                crmsh="better: takes several nodes, or --all", options=(ALL,)),
        Command("ready", "node:ready", "take nodes out of maintenance mode", (_NODES,),
                "ready [NODE…]",
                changes=True,
                edits=True, example="ready node1", crmsh="better: takes several nodes, or --all", options=(ALL,)),
        Command("fence", "node:fence", "fence a node", (_ONE,),
                "fence [-y] NODE\n\nAsks for confirmation, then reboots or isolates the node through its fence "
                "device.", ("stonith",),
                changes=True,
                warning="The node goes down as if its power failed.",
                example="fence -y node2", needs="cluster", confirmed=True, crmsh="same"),
        Command("clearstate", "node:clearstate",
                "declare that a lost node is powered off, without fencing it",
                (_NODE,),
                "clearstate [-y] NODE\n\nAsks for confirmation. First make sure that the node is powered off, "
                "because the cluster then starts\nits resources elsewhere.",
                changes=True,
                warning="Only if the node is really off: otherwise its resources will run twice.",
                example="clearstate -y node2", needs="cluster",
                confirmed=True, crmsh="other: refuses a node that is online, where crmsh cleans up its resources"),
        Command("server", "node:server", "show the network addresses of nodes", (_NODES,),
                "server [NODE…]",
                read_only=True, example="server", needs="cluster",
                crmsh="other: prints each node's name with its addresses, and refuses an unknown node"),
        Command("delete", "node:delete", "delete a decommissioned node from the CIB", (_ONE,),
                _DELETE, ("remove",),
                changes=True, example="delete node3", options=(_TRACES,),
                crmsh="other: changes only the CIB; crmsh runs `cluster remove`, which also changes corosync.conf"),
        _attribute("attribute", "node:attribute", "a permanent attribute of a node",
                   example="attribute node1 set rack 7", crmsh="same"),
        _attribute("utilization", "node:utilization", "a utilization attribute of a node",
                   example="utilization node1 set memory 8192", crmsh="same"),
        _attribute("status-attr", "node:status_attr",
                   "a transient node attribute, which lasts until restart",
                   example="status-attr node1 set load 3", needs="cluster", crmsh="same"),
    ))  # fmt: skip
