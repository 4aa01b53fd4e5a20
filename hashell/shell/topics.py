"""The texts of `help TOPIC`, on subjects that span several commands. Topic names follow crmsh."""

from __future__ import annotations

import textwrap

from hashell.lightclass import dataclass


@dataclass(frozen=True)
class Topic:
    """A help topic. `name` is typed after `help`. Indented lines of `text` are examples, which a test checks."""

    name: str
    summary: str
    text: str

    def page(self) -> str:
        """Return the topic's help page, wrapped like the help of commands."""
        parts = [
            part if part.startswith(("    ", "- ")) else textwrap.fill(part, 100, break_on_hyphens=False)
            for part in self.text.split("\n\n")
        ]
        return "\n\n".join([f"{self.name}: {self.summary}", *parts])


TOPICS = (
    Topic("Description", "what hashell is",
          "hashell is a shell for high-availability clusters: one program to define resources, to see why they run "
          "where they run, and to move, stop and repair them. It works on its own cluster stack and on any that runs "
          "Corosync and Pacemaker, and speaks the configuration language of crmsh."),
    Topic("Introduction", "levels, one command, scripts",
          "Commands are grouped in levels: `resource` acts on services, `configure` changes the configuration, `node` "
          "and `cluster` look after machines. There are three ways to give them:\n\n"
          "- at the prompt, which `hashell` alone opens; `configure` enters a level, `up` leaves it;\n"
          "- as one command: `hashell resource stop web`;\n"
          "- as a script: `hashell -f FILE`, or on standard input.\n\n"
          "Changes made at the level configure wait for `commit`; a single command and the end of a script commit by "
          "themselves."),
    Topic("Interface", "what a line may look like",
          "A line that ends with a backslash goes on in the next. # begins a comment. Words with blanks are quoted "
          "with \" or '. One line may hold levels and command: `resource stop web` at the root does the same as "
          "`resource` and then `stop web`. `cd ../resource` and `up` change the level, `ls` lists what can be typed, "
          "`quit` leaves. If a line of a script fails, the script goes on, and its exit code says that something "
          "failed."),
    Topic("Completion", "the Tab key",
          "Tab completes levels, commands, ids, nodes, agents, their parameters and values. The same candidates are "
          "there in your login shell after `hashell completion bash` (or zsh, fish)."),
    Topic("Shorthand", "beginnings of names",
          "You may shorten the name of a command or level as long as only one fits: by its beginning, or by its first "
          "letter and some others. `hashell conf sho` and `hashell cfg shw` are `hashell configure show`. "
          "In scripts write names in full, as later releases may add commands."),
    Topic("Features", "where to begin",
          "`help Shadows`: try changes on a copy. `help Checks`: what is refused before it does harm. `help "
          "Templates`: common set-ups that need only a few values. `help Testing`: try resources out. `why RESOURCE` "
          "explains a decision of the cluster, `configure commit --plan` shows what a change would do."),
    Topic("Shadows", "try changes on a copy",
          "`cib new NAME` copies the configuration and goes on working on the copy; the prompt shows its name. What "
          "is committed then changes the copy alone. `cib diff` compares it with the cluster, `cib commit` makes it "
          "real, `cib use live` goes back to the cluster. After a single command the copy is named with -c: "
          "`hashell -c NAME configure`."),
    Topic("Checks", "what is checked before a commit",
          "Before a commit hashell compares it with what the agents say of themselves. It finds unknown or missing "
          "parameters, values of the wrong kind, timeouts shorter than advised, and references to missing objects. "
          "Errors stop the commit, unless it is forced with `commit force` or -F. `options check-frequency` says "
          "when checks are made, `options check-mode relaxed` makes warnings of errors. `hashell check FILE` does it "
          "without a cluster."),
    Topic("Remote", "machines outside the ring that run services",
          "Three to seven members decide; further machines run services as remote nodes, and have no vote. "
          "`cluster add-remote HOST` makes a machine one, `cluster remove-remote NODE` takes it out. The commands for "
          "members work on it: `node standby NODE`, `why NODE`, `resource move RESOURCE NODE`. One that was off comes "
          "back by itself when it runs again. A rule keeps a service on them alone:\n\n"
          "    location web-outside web rule -inf: #kind ne remote"),
    Topic("Fencing", "a device that switches lost nodes off",
          "The cluster starts the services of a lost node elsewhere only when that node is off for certain; only "
          "those that keep no data may start as soon as it is silent (`why SERVICE` tells which). To switch nodes off "
          "it needs a device for each: its management controller, the host of a virtual machine, or a disk "
          "that the nodes share.\n\n"
          "`ra list stonith` shows the agents that are installed, and `ra info stonith:AGENT` their parameters. A "
          "device of each node runs on another one:\n\n"
          "    primitive power-node1 stonith:fence_ipmilan params pcmk_host_list=node1 ip=192.0.2.201 username=lab "
          "password=secret op monitor interval=60s\n"
          "    location power-node1-elsewhere power-node1 -inf: node1\n\n"
          "`configure property stonith-enabled=true` puts them into force. `node fence NODE` tries one: it cuts the "
          "power of that machine. `cluster init sbd -s DISK` sets fencing over a shared disk up, all of it.\n\n"
          "Three nodes or more can do without a device if each machine has a watchdog (/dev/watchdog): `configure "
          "property stonith-enabled=true stonith-watchdog-timeout=10s`. A node that hangs or has no majority for 5 s "
          "is then reset, and after 14 s the others start its services.\n\n"
          "To go on without, type `configure`, `property stonith-enabled=false` and `commit --plan`, which shows what "
          "would start and stop; `commit` does it. A node that is lost then holds its services for ever, or their data "
          "is written by two nodes. If there was a device, `configure rollback list` shows what took it away."),
    Topic("Quorum", "going on when most machines are gone",
          "Services run only where more than half of the votes are. Nodes that are fewer cannot know whether the "
          "others are off or only cut off, and serve. `corosync status quorum` shows the votes; `cluster start --all` "
          "brings back those that are only stopped.\n\n"
          "A two-node cluster also has wait_for_all: after a start, a node has no quorum until it has seen its peer. "
          "If the peer stays down, `cluster unblock` fences it and starts the resources; `cluster unblock "
          "--confirm-down` takes your word that it is powered off. Neither changes a setting. The peer may hold newer "
          "data.\n\n"
          "If most nodes of a larger cluster are gone for days, and what is left has to serve:\n\n"
          "- Switch the others off, and see to it that they stay off. If one of them ran services, too, it would "
          "destroy their data.\n"
          "- When `status` names a DC: `node clearstate NODE` for each of them that it calls UNCLEAN.\n"
          "- `configure property no-quorum-policy=ignore` lets the services start.\n"
          "- When a majority is back: `configure property no-quorum-policy=stop` (freeze with GFS2), at once. Until "
          "then, a node that is cut off goes on serving and fences the others, and `cluster health` fails."),
    Topic("Encryption", "closing a ring that is open",
          "Whoever reaches the network of an open ring can disturb the cluster. An encrypted one has transport knet, "
          "and a key that all nodes share.\n\n"
          "- The key: `head -c 256 /dev/urandom >/etc/corosync/authkey`, readable by root only (chmod 400), and copied "
          "to the other nodes by `scp -p`.\n"
          "- The options, on one node: `corosync set totem.transport knet`, `corosync set totem.crypto_hash sha256`, "
          "`corosync set totem.crypto_cipher aes256`, and `corosync push`.\n"
          "- If the transport was knet before, `corosync reload` closes the ring without a gap.\n"
          "- If it was another one, the ring has to be made anew, while services go on: `maintenance on`, "
          "`cluster restart --all`, and when all nodes are online `maintenance off`."),
    Topic("Token", "after what time a silent node counts as lost",
          "The nodes pass a token round. A node that lets it wait for longer than the token timeout counts as lost: "
          "with a short timeout services are back sooner, and with one that is too short healthy nodes are fenced. "
          "`cluster init` chooses 300 or 1000 ms. `corosync tune` compares the timeout with what was measured within "
          "the last hour, and proposes another where that is better.\n\n"
          "The ring can choose it itself, from what its nodes measure each day, between 150 and 1000 ms: `corosync set "
          "totem.hashell_token auto`, then `corosync push` and `corosync reload`; with `file` in place of `auto` the "
          "number in corosync.conf counts again. Use it for physical machines: what stops a virtual one once a week, "
          "such as a backup, is forgotten after a day, and costs a false alarm each time. `corosync status` shows the "
          "timeout and the false alarms."),
    Topic("Templates", "set-ups made of a few values",
          "`script list` shows ready set-ups, `script run NAME` asks for what they need, shows the statements and "
          "makes them. `configure template new` keeps such values in a file, to be edited and applied later. "
          "Resources that have much in common share it by `rsc_template`:\n\n"
          "    rsc_template small ocf:pacemaker:Dummy op monitor interval=20s timeout=20s\n"
          "    primitive small-1 @small"),
    Topic("Testing", "try resources out",
          "`configure rsctest RESOURCE` has the agent start, check and stop a resource that the cluster does not run. "
          "`configure ptest` shows what the cluster would do with the changes, the level `cibstatus` what it would do "
          "if a node or an operation failed."),
    Topic("Security", "who may change what",
          "Members of the group haclient may do everything. Others get roles: `role` lists what may be read, written "
          "or is denied, `acl_target` gives roles to a user and `acl_group` to a group:\n\n"
          "    role web-operators write meta:web:target-role write location:web read cib\n"
          "    acl_target alice web-operators"),
    Topic("ResourceSets", "constraints of more than two resources",
          "`colocation` and `order` take any number of resources. Without brackets one follows the other; ( ) makes a "
          "set whose members do not depend on each other, [ ] in an order one of which is enough. sequential= and "
          "require-all= may stand at the end of a set. In a location { } names several resources.\n\n"
          "    order web-after-all Mandatory: ( ip cache ) web\n"
          "    colocation all-with-ip inf: ( web cache ) ip\n"
          "    location both-on-1 { web cache } 100: node1"),
    Topic("AttributeListReferences", "one list of attributes for several objects",
          "$id-ref=NAME in place of attributes takes the list of another object, named by the list's id or by the "
          "object's:\n\n"
          "    primitive web2 ocf:pacemaker:Dummy params $id-ref=web op monitor interval=10s timeout=20s"),
    Topic("AttributeReferences", "one value for several objects",
          "$ID:NAME=VALUE gives a value an id, and @ID elsewhere takes it, so that a change of the first changes "
          "all:\n\n"
          "    primitive first ocf:pacemaker:Dummy params $shared:fake=secret op monitor interval=10s timeout=20s\n"
          "    primitive second ocf:pacemaker:Dummy params @shared op monitor interval=10s timeout=20s"),
    Topic("RuleExpressions", "conditions in constraints and attributes",
          "`rule SCORE: EXPRESSION` makes a constraint hold where the expression does; in lists of attributes and "
          "defaults `rule EXPRESSION` does. Expressions compare node attributes (eq ne lt lte gt gte, with string:, "
          "number: or version: before the operator), ask `defined` or `not_defined`, or look at the `date`; they are "
          "joined by `and` or `or`, not by both.\n\n"
          "    location web-connected web rule -inf: not_defined pingd or pingd number:lte 0\n"
          "    location web-by-day web rule 50: #uname eq node1 and date spec hours=9-17 weekdays=1-5\n"
          "    rsc_defaults by-night: rule date spec hours=0-6 resource-stickiness=0"),
    Topic("Lifetime", "how long a move or ban holds",
          "`resource move` and `resource ban` take a time after which they end: a duration as ISO 8601 has it, PT5M "
          "for five minutes, P1DT2H for a day and two hours, or a date such as 2030-01-31T18:00."),
)  # fmt: skip


def topic(words: str) -> Topic | None:
    """Return the topic with this name or unique prefix of at least four letters, ignoring case, or None."""
    wanted = words.lower()
    found = [t for t in TOPICS if t.name.lower() == wanted]
    found = found or [t for t in TOPICS if len(wanted) > 3 and t.name.lower().startswith(wanted)]
    return found[0] if len(found) == 1 else None


def topic_list() -> str:
    lines = [f"  {t.name:<25}{t.summary}" for t in TOPICS]
    return "\n".join(
        [
            "Topics, for `help TOPIC`:",
            "",
            "  Overview                 every command, level by level",
            "  CommandLine              the options of hashell",
            *lines,
        ]
    )
