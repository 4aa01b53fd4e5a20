"""The node level: standby, maintenance, fencing and attributes of nodes."""

from __future__ import annotations

from hashell.shell.commandoptions import Option
from hashell.shell.commandtypes import Argument, Command, Level

_NODE = Argument("NODE", "nodes", optional=True)
_NODES = Argument("NODE", "nodes", optional=True, repeat=True)
_ONE = Argument("NODE", "nodes")
_VERB = Argument("set|delete|show", "", ("set", "delete", "show"))
_NAME = Argument("NAME")
_VALUE = Argument("VALUE", optional=True)
_TRACES = Option("--all", "also delete its fence devices and constraints")
_ALL = Option("--all", "all nodes")
_DELETE = """delete NODE [--all]
with --all also the fence devices and constraints that are about this node alone"""


def _attribute(name: str, what: str, example: str, needs: str = "", crmsh: str = "") -> Command:
    return Command(
        name, f"node:{name.replace('-', '_')}", f"show or change {what}", (_ONE, _VERB, _NAME, _VALUE),
        f"{name} NODE set NAME VALUE\n{name} NODE delete NAME\n{name} NODE show NAME", changes=True, example=example,
        needs=needs, confirmed=True, edits=not needs, crmsh=crmsh,
    )  # fmt: skip


def node_level() -> Level:
    return Level("node", "put nodes on standby, fence them, set their attributes", (
        Command("show", "node:show", "show nodes and their attributes", (_NODE,), "show [NODE]", ("list", "status"),
                tells=True, example="show node1", crmsh="same"),
        Command("standby", "node:standby", "move all resources off nodes", (_NODES,),
                "standby [-y] [--all|NODE…] [reboot|forever]\n\nWithout NODE, this node is meant. `online` ends it. "
                "Asks first if services would stop that no\nother node can run.",
                changes=True, edits=True, example="standby node2", confirmed=True,
                crmsh="better: asks before services stop for good", options=(_ALL,)),
        Command("online", "node:online", "end standby", (_NODES,), "online [--all|NODE…]", changes=True,
                edits=True, example="online node2", crmsh="same", options=(_ALL,)),
        Command("maintenance", "node:maintenance", "leave the node's resources alone", (_NODES,),
                "maintenance [NODE…]\n\n`ready` ends it. A node that is lost meanwhile is fenced all the same, and its "
                "resources start elsewhere.", edits=True, example="maintenance node1", crmsh="same", options=(_ALL,)),
        Command("ready", "node:ready", "end maintenance", (_NODES,), "ready [NODE…]", changes=True,
                edits=True, example="ready node1", crmsh="same", options=(_ALL,)),
        Command("fence", "node:fence", "have a node fenced now", (_ONE,),
                "fence [-y] NODE\n\nThe node is cut off or restarted by its fencing device. Asks first.", ("stonith",),
                changes=True,
                grave="It goes down as if its power failed.",
                example="fence -y node2", needs="cluster", confirmed=True, crmsh="same"),
        Command("clearstate", "node:clearstate", "confirm that a node is down", (_NODE,),
                "clearstate [-y] NODE\n\nAsks first. Do this only after you made sure that the node is off, because "
                "the cluster then starts\nits resources elsewhere.",
                changes=True,
                grave="Only if it is really off: what runs there is started a second time elsewhere.",
                example="clearstate -y node2", needs="cluster",
                confirmed=True, crmsh="same"),
        Command("server", "node:server", "show the addresses of nodes on the ring", (_NODES,), "server [NODE…]",
                tells=True, example="server", needs="cluster", crmsh="same"),
        Command("delete", "node:delete", "remove a node that is gone for good", (_ONE,), _DELETE, ("remove",),
                changes=True, example="delete node3", crmsh="same", options=(_TRACES,)),
        _attribute("attribute", "a permanent attribute of a node", example="attribute node1 set rack 7", crmsh="same"),
        _attribute("utilization", "a utilization attribute of a node", example="utilization node1 set memory 8192",
                crmsh="same"),
        _attribute("status-attr", "an attribute of a node that lasts until it restarts",
                   example="status-attr node1 set load 3", needs="cluster", crmsh="same"),
    ))  # fmt: skip
