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
          "hashell is a shell for high-availability clusters. Use it to define resources, explain their placement, "
          "and move, stop and recover them. It manages both its own cluster stack and clusters that run Corosync "
          "and Pacemaker, and uses the configuration language of crmsh."),
    Topic("Introduction", "levels and ways to run commands",
          "Commands are grouped in levels: `resource` controls resources, `configure` changes the configuration, "
          "and `node` and `cluster` manage nodes. There are three ways to run commands:\n\n- interactively: "
          "`hashell` opens a prompt, `configure` enters a level, `up` leaves it;\n- as one command: `hashell "
          "resource stop web`;\n- as a script: `hashell -f FILE`, or on standard input.\n\nChanges at the configure "
          "level take effect on `commit`. A single command or a script commits automatically when it ends."),
    Topic("Interface", "command syntax and navigation",
          "A trailing backslash continues a line, and # begins a comment. Quote words that contain spaces with \" "
          "or '. A line may include the level: `resource stop web` at the top level is the same as `resource` "
          "followed by `stop web`. `cd ../resource` and `up` change the level, `ls` lists its commands, and `quit` "
          "exits. A script stops at its first error, and its pending changes are discarded."),
    Topic("Completion", "tab completion",
          "Tab completes levels, commands, ids, nodes, agents, parameters and values. `hashell completion bash` (or "
          "zsh, fish) prints a script that adds the same completion to your login shell."),
    Topic("Shorthand", "abbreviating commands",
          "You can abbreviate a command or level to any unique prefix, or to its first letter and a few others. "
          "`hashell conf sho` and `hashell cfg sho` both mean `hashell configure show`. Use full names in scripts, "
          "because later releases may add commands."),
    Topic("Features", "overview of the main features",
          "`help Shadows`: try changes on a copy. `help Checks`: validation before a commit. `help Templates`: "
          "wizards for common configurations. `help Testing`: test resources. `why RESOURCE` explains a scheduler "
          "decision, and `configure commit --plan` previews the effect of a change."),
    Topic("Shadows", "try changes on a copy",
          "`cib new NAME` copies the configuration to a shadow CIB and switches to it; the prompt shows its name. "
          "Commits then change only the shadow CIB. `cib diff` compares it with the live CIB, `cib commit` applies "
          "it to the cluster, and `cib use live` switches back. From the login shell, select a shadow CIB with -c: "
          "`hashell -c NAME configure`."),
    Topic("Checks", "what is checked before a commit",
          "Before a commit, hashell checks the configuration against the agents' metadata. It finds unknown or "
          "missing parameters, values of the wrong type, timeouts shorter than advised, and references to missing "
          "objects. Errors stop the commit unless you use `commit force` or -F. `options check-frequency` sets when "
          "checks run, and `options check-mode relaxed` turns errors into warnings. `hashell check FILE` checks a "
          "file without a cluster."),
    Topic("Remote", "running resources on remote nodes",
          "A cluster of three to seven members can run resources on further hosts as remote nodes, which have no "
          "vote. `cluster add-remote HOST` adds a remote node, and `cluster remove-remote NODE` removes it. The "
          "usual commands apply: `node standby NODE`, `why NODE`, `resource move RESOURCE NODE`. A remote node that "
          "was down reconnects automatically. This rule restricts a resource to remote nodes:\n\n    location "
          "web-outside web rule -inf: #kind ne remote"),
    Topic("Fencing", "setting up fence devices and watchdogs",
          "The cluster recovers the resources of a lost node only after that node has been fenced. Stateless "
          "resources are the exception: they may start once its fencing lease has expired (`why SERVICE` shows "
          "which case applies). Each node needs a fence device: its management controller, its hypervisor, or a "
          "shared disk.\n\nWith three or more votes, a lost node is fenced only once it has been away for "
          "`dropout-tolerance` (6s), so that a short stall costs no reboot. If it returns in time, it keeps the "
          "resources that have not failed over. The wait ends early if its fence device reports that it is off, or "
          "with `node fence NODE`. `configure property dropout-tolerance=0` disables the wait, and also the one "
          "after a loss of quorum.\n\n"
          "`ra list stonith` lists the installed fence agents, and `ra info stonith:AGENT` shows "
          "their parameters. Run each node's device on a different node:\n\n    primitive power-node1 "
          "stonith:fence_ipmilan params pcmk_host_list=node1 ip=192.0.2.201 username=lab password=secret op monitor "
          "interval=60s\n    location power-node1-elsewhere power-node1 -inf: node1\n\n`configure property "
          "stonith-enabled=true` enables fencing. `node fence NODE` tests a device by cutting the node's power. "
          "`cluster init sbd -s DISK` does the whole setup for fencing through a shared disk.\n\nThree or more "
          "nodes need no fence device if each has a watchdog (/dev/watchdog): `configure property "
          "stonith-enabled=true stonith-watchdog-timeout=10s`. A node that hangs or loses quorum is then reset "
          "within seconds. The others recover its resources after about 15 s, or later with a longer token "
          "timeout.\n\nTo run without fencing, type `configure`, "
          "`property stonith-enabled=false` and `commit --plan`, which shows what would start and stop; then "
          "`commit`. The resources of a lost node may then stay blocked indefinitely, or two nodes may write the "
          "same data. If a fence device has disappeared, `configure rollback list` shows which change removed it."),
    Topic("Quorum", "running when most nodes are down",
          "Resources run only in a partition with more than half of the votes. A minority cannot know whether the "
          "other nodes are down or only unreachable and still running resources. `corosync status quorum` shows the "
          "votes; `cluster start --all` starts the nodes that are merely stopped. After a loss of quorum, resources "
          "that fencing protects keep running for `dropout-tolerance` (6s), in case the network returns."
          "\n\nA two-node cluster also has "
          "wait_for_all: after a start, a node has no quorum until it has seen its peer. If the peer stays down, "
          "`cluster unblock` fences it and starts the resources; `cluster unblock --confirm-down` takes your word "
          "that it is powered off. Neither changes a setting. The peer may hold newer data: "
          "`cluster unblock --check` shows whether this node ran last.\n\nWith `configure property "
          "start-alone=last-survivor`, a node that provably ran last does this by itself after `start-alone-delay` "
          "(2min). With `any-node`, which is only for clusters without replicated data, so does a node whose peer is "
          "powered off.\n\nA voter ends wait_for_all, but votes only with a node that has not missed a period "
          "in which the others ran. An outdated node waits for its peer. If that is lost for good, `cluster unblock` "
          "starts without its changes and its data.\n\nWith a quorum device, a node that was down could start "
          "and promote an outdated database, so hashell sets wait_for_all for one, unless corosync.conf has the "
          "value 0. To set it yourself, run `corosync set quorum.wait_for_all 1`, "
          "`corosync push` and `corosync reload`. After a start or a loss of quorum, the cluster then waits for all "
          "votes or for `cluster unblock`.\n\nIf most nodes of a "
          "larger cluster will be down for days and the rest must run the resources:\n\n- Power off the missing "
          "nodes and make sure that they stay off. If one of them also ran resources, it would corrupt their data.\n"
          "- Run `cluster unblock --confirm-down`. It lowers the expected votes to the present ones.\n- Start the "
          "repaired nodes one at a time, so that they cannot form a majority of their own. The expected votes rise as "
          "they join.\n\nThe votes of an absent quorum device cannot be overridden. Then run `configure property "
          "no-quorum-policy=ignore` with `--accept-risk ignored-quorum,no-quorum`, and restore the policy as soon as "
          "there is quorum."),
    Topic("Encryption", "encrypting cluster traffic",
          "Without encryption, anyone with access to the cluster network can disrupt the cluster. Encryption needs "
          "the knet transport and a key that all nodes share.\n\n- Create the key with `head -c 256 /dev/urandom "
          ">/etc/corosync/authkey`, make it readable only by root (chmod 400), and copy it to the other nodes with "
          "`scp -p`.\n- On one node, run `corosync set totem.transport knet`, `corosync set totem.crypto_hash "
          "sha256`, `corosync set totem.crypto_cipher aes256`, and `corosync push`.\n- If the transport was already "
          "knet, `corosync reload` enables encryption without interruption.\n- Otherwise restart the cluster while "
          "the resources keep running: `maintenance on`, `cluster restart --all` and, once all nodes are online, "
          "`maintenance off`."),
    Topic("Token", "the timeout for detecting a failed node",
          "The nodes pass a token to each other. A node that delays it beyond the token timeout is considered lost. "
          "A short timeout speeds up failover, but one that is too short excludes healthy nodes: their virtual IPs "
          "move, and they are fenced unless they return within `dropout-tolerance` (see `help Fencing`). "
          "`cluster init` "
          "chooses 300 or 1000 ms where fast failover is possible, and otherwise 3650 ms until a third vote joins. "
          "On Azure and Amazon EC2 it chooses 30000 ms, and on Google Cloud 20000 ms. DLM needs at least 3000 ms. "
          "`corosync tune` compares the timeout with the delays measured in the last hour, "
          "and suggests a better value if there is one.\n\nThe cluster can also choose a timeout between 150 and "
          "1000 ms from each day's measurements: run `corosync set totem.hashell_token auto`, then `corosync push` "
          "and `corosync reload`. Set `file` instead of `auto` to return to the value in corosync.conf. Use `auto` "
          "on physical hosts: a weekly pause of a virtual machine, such as for a backup, is forgotten after a day "
          "and causes a false alarm each time. `corosync status` shows the timeout and the false alarms."),
    Topic("Templates", "configuration wizards and resource templates",
          "`script list` lists the configuration wizards. `script run NAME` prompts for a wizard's parameters, then "
          "shows and applies the resulting statements. `configure template new` saves such parameters in a file to "
          "edit and apply later. Similar resources can share their settings through `rsc_template`:\n\n    "
          "rsc_template small ocf:pacemaker:Dummy op monitor interval=20s timeout=20s\n    primitive small-1 @small"),
    Topic("Testing", "testing resources and changes",
          "`configure rsctest RESOURCE` calls the agent to start, monitor and stop a resource that the cluster is "
          "not running. `configure ptest` shows how the cluster would respond to the pending changes, and the "
          "`cibstatus` level simulates node and operation failures."),
    Topic("Security", "access control lists (ACLs)",
          "Members of the haclient group have full access. Other users need roles: `role` defines read, write and "
          "deny permissions, `acl_target` assigns roles to a user, and `acl_group` to a group:\n\n    role "
          "web-operators write meta:web:target-role write location:web read cib\n    acl_target alice web-operators"),
    Topic("ResourceSets", "constraints on more than two resources",
          "`colocation` and `order` take any number of resources. Without brackets they are sequential. ( ) "
          "encloses a set whose members do not depend on each other. In an order, [ ] encloses a set of which one "
          "member is enough. A set may end with sequential= and require-all=. In a location, { } encloses several "
          "resources.\n\n    order web-after-all Mandatory: ( ip cache ) web\n    colocation all-with-ip inf: ( web "
          "cache ) ip\n    location both-on-1 { web cache } 100: node1"),
    Topic("AttributeListReferences", "sharing an attribute list between objects",
          "Write $id-ref=NAME instead of attributes to reuse another object's list. NAME is the id of the list or "
          "of the object:\n\n    primitive web2 ocf:pacemaker:Dummy params $id-ref=web op monitor interval=10s "
          "timeout=20s"),
    Topic("AttributeReferences", "sharing a value between objects",
          "$ID:NAME=VALUE gives a value an id, and @ID refers to it, so that one change applies to "
          "all references:\n\n"
          "    primitive first ocf:pacemaker:Dummy params $shared:fake=secret op monitor interval=10s timeout=20s\n"
          "    primitive second ocf:pacemaker:Dummy params @shared op monitor interval=10s timeout=20s"),
    Topic("RuleExpressions", "conditions in constraints and attributes",
          "`rule SCORE: EXPRESSION` applies a constraint only where the expression is true. Attribute lists and "
          "defaults use `rule EXPRESSION`. An expression compares a node attribute (eq ne lt lte gt gte, optionally "
          "prefixed with string:, number: or version:), tests it with `defined` or `not_defined`, or tests the "
          "`date`. Join expressions with either `and` or `or`; they cannot be mixed.\n\n    location web-connected "
          "web rule -inf: not_defined pingd or pingd number:lte 0\n    location web-by-day web rule 50: #uname eq "
          "node1 and date spec hours=9-17 weekdays=1-5\n    rsc_defaults by-night: rule date spec hours=0-6 "
          "resource-stickiness=0"),
    Topic("Lifetime", "making a move or ban expire",
          "`resource move` and `resource ban` accept a lifetime after which their constraint expires. Give an ISO "
          "8601 duration (PT5M for five minutes, P1DT2H for a day and two hours) or a date such as 2030-01-31T18:00."),
)  # fmt: skip


def find_topic(words: str) -> Topic | None:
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
