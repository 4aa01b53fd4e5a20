"""The cluster level: creating, starting, stopping, upgrading and checking a cluster."""

from __future__ import annotations

from hashell.shell.command_definitions import cluster_options as options
from hashell.shell.command_definitions.cluster_help import (
    ADD_REMOTE_HELP,
    INIT_HELP,
    JOIN_HELP,
    MIGRATE_HELP,
    UPGRADE_HELP,
)
from hashell.shell.command_options import ALL, Option
from hashell.shell.command_table import Argument, Command, Level

_WORDS = Argument("ARGUMENT", "cluster", optional=True, repeat=True)


def _setup_commands() -> tuple[Command, ...]:
    nodes = Argument("NODE", "nodes", optional=True, repeat=True)
    return (
        Command("init", "cluster.setup:init", "create a cluster on this host", (_WORDS,),
                INIT_HELP, example="init -y -n office -i 192.0.2.11", needs="machine",
                crmsh="other: sets up hashelld, not Pacemaker, in one step, and shows its plan first",
                options=options.INIT, strict=True, changes_hosts=True),
        Command("join", "cluster.setup:join", "add this host to an existing cluster", (_WORDS,),
                JOIN_HELP,
                example="join -y -c node1", needs="machine", crmsh="better: leaves nothing behind when it fails",
                options=options.JOIN, strict=True, changes_hosts=True),
        Command("remove", "cluster.setup:remove", "permanently remove nodes from the cluster", (_WORDS,),
                "remove [-y] [-F] NODE…\nremove --qdevice\n\nAsks for confirmation, stops the nodes, and removes "
                "them from corosync.conf and the CIB. On each\nremoved node, it deletes corosync.conf and the key "
                "and moves the CIB to a backup. -F is required to\nremove the local node, the last node or an "
                "unreachable node. An unreachable node must be known to be\nstopped or powered off.",
                ("delete",), warning=
                    "The node is removed from the cluster permanently.", example="remove -y node3", needs="machine",
                crmsh="better: asks first, and works for an unreachable node", options=options.REMOVE, strict=True,
                changes_hosts=True),
        Command("add-remote", "cluster.remotes:add", "add a host as a remote node", (_WORDS,),
                ADD_REMOTE_HELP, ("add_remote",), example="add-remote -y node3", needs="machine", crmsh="new",
                options=options.ADD_REMOTE, strict=True, changes_hosts=True),
        Command("remove-remote", "cluster.remotes:remove", "remove a remote node from the cluster",
                (Argument("NODE", "remotes", optional=True, repeat=True),),
                "remove-remote [-y] [-F] NODE [HOST]\n\nShows the plan and asks for confirmation. Moves the "
                "resources off the node, then removes its\nconnection resource, daemon and key. Give HOST if the "
                "SSH host name differs from the node name. Use\n-F if the host is unreachable.", ("remove_remote",),
                example="remove-remote -y node3", needs="machine", crmsh="new",
                options=options.REMOVE_REMOTE, strict=True, changes_hosts=True),
        Command("migrate", "cluster.migrate:migrate",
                "switch nodes between Pacemaker and hashell, one at a time",
                (nodes,),
                MIGRATE_HELP, formats_output=True, confirmed=True, example="migrate --check --to pacemaker",
                needs="machine", crmsh="new", options=options.MIGRATE, strict=True, changes_hosts=True),
        Command("upgrade", "cluster.upgrade:upgrade", "perform a rolling upgrade of the nodes",
                (Argument("FILE|NODE", "files", optional=True, repeat=True),),
                UPGRADE_HELP, formats_output=True, confirmed=True, example="upgrade -y --run true node1",
                needs="machine", crmsh="new", options=options.UPGRADE, strict=True, changes_hosts=True),
        Command("rename", "cluster.setup:rename", "change the name of the cluster", (Argument("NAME"),),
                "rename NAME\n\nUpdates corosync.conf on all nodes and the cluster-name property.",
                example="rename office", needs="cluster", crmsh="same", changes_hosts=True),
        Command("enable", "cluster.lifecycle:set_autostart enable",
                "start the cluster services at boot", (nodes,),
                "enable [--all|NODE…]\n\nThe default is the local node. Requires systemd. Enables Pacemaker and "
                "Corosync\non a node that is running Pacemaker, and hashelld on any other.",
                example="enable --all", needs="machine", crmsh="same", options=(ALL,), changes_hosts=True),
        Command("disable", "cluster.lifecycle:set_autostart disable",
                "do not start the cluster services at boot", (nodes,),
                "disable [--all|NODE…]", example="disable --all", needs="machine", crmsh="same",
                options=(ALL,), changes_hosts=True),
        Command("geo_init", "cluster.geo:geo_init", "set up the first site of a geo cluster", (),
                "geo_init -s \"NAME=IP NAME=IP…\" [-t \"TICKET…\"] [-a ARBITRATOR]\n\nWrites the configuration of "
                "the booth ticket manager, and defines its resources as the group\ng-booth.", ("geo-init",),
                example="geo_init -s \"paris=192.0.2.10 rome=192.0.2.20\" -t ticket-a -a 192.0.2.14",
                needs="machine", crmsh="same", options=options.GEO_INIT, strict=True, changes_hosts=True),
        Command("geo_join", "cluster.geo:geo_join", "add this cluster to a geo cluster", (),
                'geo_join -c HOST -s "NAME=IP NAME=IP…"\n\nHOST is a node of the first site.', ("geo-join",),
                example="geo_join -c paris1 -s \"paris=192.0.2.10 rome=192.0.2.20\"", needs="machine", crmsh="same",
                options=options.GEO_JOIN, strict=True, changes_hosts=True),
        Command("geo_init_arbitrator", "cluster.geo:geo_init_arbitrator",
                "make this host the arbitrator of a geo cluster",
                (),
                "geo_init_arbitrator -c HOST\n\nHOST is a node of the first site. Starts booth on this host and "
                "enables it at boot. This host must\nalready have been named with `geo_init -a`.",
                ("geo-init-arbitrator",),
                example="geo_init_arbitrator -c paris1", needs="machine", crmsh="same",
                options=options.GEO_ARBITRATOR, strict=True, changes_hosts=True),
    )  # fmt: skip


def _recovery_commands() -> tuple[Command, ...]:
    return (
        Command("replace", "cluster.setup:replace_node", "make this reinstalled host the node of the same name",
                (_WORDS,),
                "replace -c HOST [-y] [-i ADDRESS|INTERFACE]…\n\nRun this on the new host; HOST is a running node. "
                "The node keeps its id, attributes, constraints and\nfence device, and gets the keys, secrets, tokens, "
                "daemon settings and custom agents of HOST. The\nformer host must be stopped or fenced. Use -i, once "
                "per link, if the addresses have changed.\nShows the plan and asks for confirmation. The command is "
                "safe to repeat.",
                example="replace -y -c node1", needs="machine", crmsh="new", options=options.REPLACE, strict=True,
                changes_hosts=True),
        Command("ssh-user", "cluster.setup:ssh_user", "show or set the user for SSH logins to other hosts",
                (Argument("USER", "", optional=True, repeat=True),),
                "ssh-user [USER [USER@HOST…]]\n\nCommands that root runs then log in to other hosts as USER, who "
                "needs sudo without a password.\nUSER@HOST makes an exception for one host. Authorizes the keys of "
                "each node's root for USER,\ntests the logins, and stores the setting on all nodes. New nodes adopt "
                "it. The default is root.\nThe command is safe to repeat.", ("ssh_user",),
                example="ssh-user", needs="machine", crmsh="new", changes_hosts=True),
        Command("rotate-key", "cluster.setup:rotate_key", "replace the key that encrypts cluster traffic", (),
                "rotate-key [-y]\n\nWrites a new authkey on all nodes and activates it without interrupting "
                "anything. Every host must be\nreachable over SSH. If a step fails, all nodes keep the old key. Shows "
                "the plan and asks for\nconfirmation. If the command is killed, repeat it.", ("rotate_key",),
                example="rotate-key -y", needs="machine", confirmed=True, crmsh="new", changes_hosts=True),
        Command("backup", "cluster.backup:backup", "save the configuration, keys and settings in one archive",
                (Argument("FILE", "files"),),
                "backup [-y] FILE\n\nWrites a gzipped tar file that only root can read. It holds the CIB and each "
                "node's corosync.conf,\nkeys, secrets, tokens, daemon settings and custom agents, but no application "
                "data. Asks before\noverwriting FILE. `hashell -F cluster backup` leaves out unreachable nodes.",
                example="backup /root/cluster.tar.gz", needs="machine", confirmed=True, crmsh="new"),
        Command("restore", "cluster.backup:restore", "restore an archive from `cluster backup`",
                (Argument("FILE", "files"),),
                "restore [-y] FILE\n\nOn a running cluster, restores the configuration, secrets, daemon settings and "
                "agents, and keeps the\ncurrent nodes, keys and tokens. If no node is running, restores everything on "
                "all nodes and starts\nthem. Verifies the archive, shows the plan and asks for confirmation. The "
                "command is safe to repeat.",
                warning="The configuration is replaced with that of the backup.",
                example="restore -y /root/cluster.tar.gz", needs="machine", confirmed=True, crmsh="new",
                changes_hosts=True),
    )  # fmt: skip


def _operation_commands() -> tuple[Command, ...]:
    nodes = Argument("NODE", "nodes", optional=True, repeat=True)
    return (
        Command("run", "cluster.all_nodes:run", "run a shell command on all nodes",
                (Argument("COMMAND"), nodes),
                "run COMMAND [NODE…]\n\nUses SSH. In an embedded cluster, the command runs locally with the node's "
                "name in HASHELL_TALK_TO.",
                example="run \"uptime\"", needs="cluster", crmsh="same", changes_hosts=True),
        Command("copy", "cluster.all_nodes:copy", "copy a file to the same path on other nodes",
                (Argument("FILE", "files"), nodes),
                "copy FILE [NODE…]\n\nKeeps the file's owner, group and mode.\n"
                "Missing directories are created like those on this host.\n"
                "Without -F, refuses a file that is specific to its node, such as one with its own address.",
                example="copy /etc/motd", needs="machine",
                crmsh="same", changes_hosts=True),
        Command("diff", "cluster.all_nodes:diff", "compare a file on all nodes",
                (Argument("FILE", "files"), nodes),
                "diff FILE [--checksum] [NODE…]", example="diff /etc/hosts --checksum", needs="cluster", crmsh="same",
                options=(options.CHECKSUM,)),
        Command("install-tools", "cluster.install_tools:install_tools",
                "install hashell's cibadmin, crm_mon and similar tools in /usr/sbin", (),
                "install-tools [--remove]\n\nInstalls hashell's replacements for the Pacemaker and Corosync tools on "
                "this host, for callers such\nas DRBD's fence-peer handler and fence_scsi. Existing programs are never "
                "overwritten. If hashell\nwas installed from packages, install hashell-tools instead.",
                example="install-tools", needs="machine", crmsh="new",
                options=(Option("--remove", "uninstall hashell's replacements for the Pacemaker and Corosync tools"),),
                strict=True, changes_hosts=True),
        Command("health", "cluster.health:health", "check whether a failover would work now", (
            Argument("TOPIC", optional=True, repeat=True),),
                "health [--local] [--no-devices] [--no-agents]\n\n"
                "Checks the configuration and status, simulates the loss of each "
                "node, inspects every host over SSH,\nand queries the fence devices. Changes nothing. Exits with 1 if "
                "a check finds a problem or\ncannot be made; most checks of hosts need root.",
                read_only=True, formats_output=True, example="health", needs="cluster",
                crmsh="better: checks every node's readiness for a failover, and names the remedy",
                options=(Option("--local", "skip the health checks that connect to the other hosts"),
                         Option("--no-devices", "do not query the fence devices"),
                         Option("--no-agents", "do not run the resource agents' monitor and validate-all actions"),
                         Option("--query-device", "check that fence device DEVICE can fence NODE (used internally)",
                                hidden=True),
                         Option("--fix", "accepted for compatibility with crmsh; has no effect", hidden=True))),
        Command("drill", "cluster.drill:drill", "fence each node in turn and check the recovery", (nodes,),
                "drill [-y] [--standby] [--unproved] [NODE…]\n\nRefuses unless `health` passes, prints the predicted "
                "moves and asks. Then fences one node at a\ntime, checks that it and no other node rebooted, and "
                "compares the moves and the outage with the\nprediction. Stops at the first surprise. "
                "The default is all nodes; "
                "to fence the local one, run\nthe drill on another node. `health` shows when each node's fencing "
                "was last proved.\n\nA node that may hold data is evacuated first, until its fencing has been proved "
                "once.\n--standby only evacuates each node, which tests the moves but not the fencing.\n\nEnds with "
                "what is proved, what is only predicted, and which faults need an operator.",
                warning="This reboots nodes and interrupts their services.", example="drill -y --standby node2",
                needs="cluster", confirmed=True, crmsh="new", strict=True, changes_hosts=True,
                options=(Option("--standby", "only move each node's resources away and end its standby again"),
                         Option("--unproved", "fence only nodes without an earlier proof; on a new cluster, evacuate "
                                "this one first"))),
        Command("unblock", "cluster.quorum:unblock",
                "fence the nodes that quorum is waiting for, so that resources start", (),
                "unblock [-y] [--confirm-down]\nunblock --check\n\n"
                "For a two-node cluster of which only one node returns after an "
                "outage. Asks first, fences the\nmissing node, ends the wait and starts the resources. No setting "
                "is changed. The missing node\nmay hold newer data. --confirm-down skips the fencing, for a node "
                "that you know to be powered off.\nIt also gives a minority of a larger cluster quorum, until the "
                "other nodes rejoin.\n\n--check changes nothing. It prints whether this node ran last, "
                "and exits with 0 if the node has\nquorum or will start alone (the option start-alone). "
                "See `help Quorum`.",
                warning="The missing node is fenced, and may hold newer data.", example="unblock -y", needs="cluster",
                confirmed=True, crmsh="new", strict=True,
                options=(Option("--confirm-down", "do not fence: you have verified that the node is powered off"),
                         Option("--check", "only print whether this node ran last and would start alone"))),
        Command("crash_test", "cluster.crash_testing:crash_test", "inject a fault and watch the cluster recover",
                (nodes,),
                "crash_test --kill-corosync|--kill-pacemakerd|--kill-controld|--kill-based|--kill-sbd [-l] [-y] "
                "[NODE]\ncrash_test --split-brain [-y]\ncrash_test --fence-node [-y] NODE\n\nAsks for confirmation, "
                "injects the fault, and reports each state change until the cluster has\nrecovered, for at most "
                "three minutes. -l kills the daemon repeatedly for 20 s. --split-brain\nisolates this node for 30 s "
                "and needs root. Nodes that were not online before the test need not\ncome online.", ("crash-test",),
                warning=
                    "This injects a real fault into the running cluster.",
                    example="crash_test -y --kill-controld node1",
                needs="cluster", confirmed=True, crmsh="better: reports progress until the cluster has recovered",
                options=options.CRASH_TEST, strict=True, changes_hosts=True),
    )  # fmt: skip


def cluster_level() -> Level:
    return Level("cluster", "create, start and stop the cluster", (
        *_setup_commands(), *_recovery_commands(), *_operation_commands(),
        Command("start", "cluster.lifecycle:start", "start the cluster services", (_WORDS,),
                "start [--all|NODE…]\nstart --embedded [N] [--remotes N]\n\nThe default is the local node; other "
                "nodes are started over SSH.\n--embedded starts a test cluster of N nodes on this host, without "
                "root, and --remotes adds N remote\nnodes to it. N defaults to its present size, or to 3 for a new "
                "one. Once it exists, `start NODE`\nstarts one of its nodes, and `start` alone starts all its "
                "stopped nodes, unless this host is itself\na cluster node.",
                example="start --embedded 3", needs="embedded",
                crmsh="better: `--embedded` starts a test cluster on this host",
                options=(ALL, options.EMBEDDED, options.REMOTES), strict=True, changes_hosts=True),
        Command("stop", "cluster.lifecycle:stop", "stop the cluster services", (_WORDS,),
                "stop [-y] [--all|NODE…]\n\nThe default is the embedded cluster if one is running, otherwise the "
                "local node. Other hosts are\nstopped over SSH. Resources are moved or stopped first. Asks for "
                "confirmation if the remaining nodes\ncannot run them, for example because they would lose quorum."
                "\n\nIf one of several nodes is running but cannot be stopped from here, none is stopped. -F stops the"
                "\nothers anyway.",
                example="stop node2",
                needs="cluster", confirmed=True, crmsh="better: asks before causing an outage",
                options=(ALL, options.RUNNING_EMBEDDED), strict=True, changes_hosts=True),
        Command("restart", "cluster.lifecycle:restart", "restart the cluster services", (_WORDS,),
                "restart [-y] [--all|NODE…]\n\nChecks the nodes and asks for confirmation as `stop` does.",
                example="restart node2",
                needs="embedded", confirmed=True, crmsh="better: asks before causing an outage",
                options=(ALL, options.RUNNING_EMBEDDED), strict=True, changes_hosts=True),
        Command("kill", "cluster.lifecycle:kill", "simulate a power failure of a node of the embedded test cluster",
                (Argument("NODE", "nodes"),),
                "kill NODE\n\nKills all of the node's processes at once. The other nodes then fence it.",
                changes=True, warning="The node goes down as if its power failed.", example="kill node2",
                needs="cluster", crmsh="new"),
        Command("destroy", "cluster.lifecycle:destroy", "stop the embedded test cluster and delete its files", (),
                "destroy [-y]\n\nAsks for confirmation, stops the embedded cluster, and deletes its files, "
                "including the\nconfiguration.",
                warning=
                    "The cluster's configuration is deleted too.",
                    example="destroy -y", needs="embedded", confirmed=True,
                crmsh="new", changes_hosts=True),
        Command("status", "cluster.lifecycle:status", "show whether the cluster services are running", (_WORDS,),
                "status",
                read_only=True, example="status", needs="embedded", crmsh="same"),
        Command("wait_for_startup", "cluster.lifecycle:wait", "wait until the cluster has started and is idle",
                (Argument("SECONDS", optional=True),),
                "wait_for_startup [SECONDS]\n\nWaits until the DC is idle and no node is pending, but not for offline "
                "nodes or quorum.\nExits with 124 after SECONDS (default: 60).", ("wait-for-startup", "wait"),
                example="wait_for_startup 60", needs="embedded", crmsh="same"),
    ))  # fmt: skip
