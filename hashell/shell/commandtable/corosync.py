"""The corosync level: the membership layer, whether hashell's or Corosync's."""

from __future__ import annotations

from hashell.shell.commandtable.clusteroptions import CHECKSUM
from hashell.shell.commandtypes import Argument, Below, Command, Level

_NODES = Argument("NODE", "nodes", optional=True, repeat=True)
_ADDRESSES = Argument("NODE=ADDRESS", "link_nodes", optional=True, repeat=True)


def link_level() -> Level:
    return Level("link", "the links of the ring (transport knet)", (
        Command("show", "ringconf:link_show", "show the links with their addresses", (), "show",
                example="show", needs="cluster", crmsh="same"),
        Command("add", "ringconf:link_add", "add a link", (_ADDRESSES,),
                "add NODE=ADDRESS… [options NAME=VALUE…]\n\nName an address for every node. All nodes get the new "
                "file, and a ring that runs takes the link into\nuse.\nOptions: mcastport, knet_link_priority, "
                "knet_ping_interval, knet_ping_timeout, knet_ping_precision,\nknet_pong_count, knet_transport.",
                example="add node1=198.51.100.11 node2=198.51.100.12", needs="machine",
                crmsh="same", changes_hosts=True),
        Command("update", "ringconf:link_update", "change addresses or options of a link",
                (Argument("LINK"), _ADDRESSES), "update LINK [NODE=ADDRESS…] [options NAME=[VALUE]…]\n\nAn option "
                "without a value is removed.", example="update 0 options mcastport=5405", needs="machine",
                crmsh="same", changes_hosts=True),
        Command("remove", "ringconf:link_remove", "remove a link", (Argument("LINK"),), "remove LINK",
                example="remove 1", needs="machine", crmsh="same", changes_hosts=True),
    ))  # fmt: skip


def corosync_level() -> Level:
    return Level("corosync", "look at the ring: membership, quorum, configuration", (
        Command("status", "corosync:status", "show the state of the ring",
                (Argument("PART", "", ("ring", "quorum", "cpg", "qdevice", "qnetd"), optional=True),),
                "status [ring|quorum|cpg|qdevice|qnetd] [--output-as=text|json|xml]\n\nring: the links to the other "
                "nodes with their loss, round trip and MTU, the times when this node was\nstalled, and a sentence of "
                "advice.\nquorum: the votes.\ncpg: which processes are in which groups.\nqdevice, qnetd: the quorum "
                "device, which is a program of its own.",
                forms=True, tells=True, example="status quorum", needs="cluster", crmsh="same"),
        Command("tune", "corosync:tune", "propose a token timeout from what the ring has measured", (),
                "tune [--output-as=text|json|xml]\n\nChanges nothing: it prints the lines for corosync.conf.",
                forms=True, tells=True, example="tune", needs="cluster", crmsh="new"),
        Command("show", "corosync:show", "show corosync.conf", (), "show", tells=True, example="show", needs="cluster",
                crmsh="same"),
        Command("get", "corosync:get", "show values of corosync.conf or of the ring's run-time map",
                (Argument("PATH|KEY"),),
                "get PATH|KEY\n\nPATH is one of corosync.conf, such as totem.token. KEY is the beginning of keys in "
                "the run-time map,\nsuch as runtime.votequorum or nodelist.node.0.",
                example="get totem.token", needs="cluster", crmsh="same"),
        Command("set", "ringconf:set_", "change a value of corosync.conf",
                (Argument("PATH"), Argument("VALUE"), Argument("INDEX", optional=True, repeat=True)),
                "set PATH VALUE [INDEX] [PATH VALUE [INDEX]]…\n\nINDEX chooses one of several equal sections, such "
                "as nodelist.node. Values that the ring would\nrefuse are refused here, and so is an address that "
                "the machine does not have. Some values are only\nright together: set these in one command.",
                example="set totem.token 1500", needs="cluster",
                crmsh="better: validates with hashell's own parser", changes_hosts=True),
        Command("edit", "ringconf:edit", "edit corosync.conf in your editor", (),
                "edit\n\nIn a script, EDITOR names a program that edits by itself, such as 'sed -i s/A/B/'.",
                example="edit", needs="terminal", crmsh="better: validates with hashell's own parser",
                changes_hosts=True),
        Command("push", "ringconf:push", "copy corosync.conf to other nodes", (_NODES,),
                "push [NODE…]\n\nRefused where a node's own file lacks this machine, or has a node that this file "
                "lacks: this one is\nthen most likely of the past. `hashell -F corosync push` copies it all the same.",
                example="push", needs="cluster", crmsh="better: refuses a file of the past", changes_hosts=True),
        Command("pull", "ringconf:pull", "take corosync.conf of another node", (Argument("NODE", "nodes"),),
                "pull NODE", example="pull node2", needs="cluster", crmsh="same", changes_hosts=True),
        Command("diff", "ringconf:diff", "compare corosync.conf on all nodes", (_NODES,),
                "diff [--checksum] [NODE…]", example="diff", needs="cluster", crmsh="same", options=(CHECKSUM,)),
        Command("log", "ringconf:log", "show the log of the ring", (), "log",
                tells=True, example="log", needs="cluster",
                crmsh="same"),
        Command("reload", "corosync:reload", "have the ring read corosync.conf again", (), "reload",
                example="reload", needs="cluster", crmsh="same", changes_hosts=True),
    ), (Below("link", "corosync:link_level"),))  # fmt: skip
