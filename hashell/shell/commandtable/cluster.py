"""The cluster level: creating, starting, stopping, upgrading and checking a cluster."""

from __future__ import annotations

from hashell.shell.commandoptions import Option
from hashell.shell.commandtable import clusteroptions as options
from hashell.shell.commandtable.setuphelp import ADD_REMOTE_HELP, INIT_HELP, JOIN_HELP, MIGRATE_HELP, UPGRADE_HELP
from hashell.shell.commandtypes import Argument, Command, Level

_WORDS = Argument("ARGUMENT", "cluster", optional=True, repeat=True)


def _membership() -> tuple[Command, ...]:
    nodes = Argument("NODE", "nodes", optional=True, repeat=True)
    return (
        Command("init", "setup:init", "make a new cluster of this machine", (_WORDS,),
                INIT_HELP, example="init -y -n office -i 192.0.2.11", needs="machine",
                crmsh="other: sets up hashelld, not Pacemaker, in one step, and shows its plan first",
                options=options.INIT, strict=True, changes_hosts=True),
        Command("join", "setup:join", "take this machine into the cluster of another", (_WORDS,),
                JOIN_HELP,
                example="join -y -c node1", needs="machine", crmsh="better: leaves nothing behind when it fails",
                options=options.JOIN, strict=True, changes_hosts=True),
        Command("remove", "setup:remove", "take nodes out of the cluster for good", (_WORDS,),
                "remove [-y] [-F] NODE…\nremove --qdevice\n\nAsks first. Stops the nodes, takes them out of "
                "corosync.conf and the CIB, deletes their\ncorosync.conf and key, and sets their CIB aside. -F is "
                "needed for this machine, for the last node,\nand for a node that cannot be reached. "
                "That one has to be known to be stopped or off.",
                ("delete",), grave="It leaves the cluster for good.", example="remove -y node3", needs="machine",
                crmsh="better: asks first, and works for a node that is gone", options=options.REMOVE, strict=True,
                changes_hosts=True),
        Command("add-remote", "remotes:add", "have a machine outside the ring run services", (_WORDS,),
                ADD_REMOTE_HELP, ("add_remote",), example="add-remote -y node3", needs="machine", crmsh="new",
                options=options.ADD_REMOTE, strict=True, changes_hosts=True),
        Command("remove-remote", "remotes:remove", "take a remote node out of the cluster",
                (Argument("NODE", "remotes", optional=True, repeat=True),),
                "remove-remote [-y] [-F] NODE [HOST]\n\nShows what it will do, and asks. Services leave the node "
                "first. Then its resource, its daemon and its key\nare gone. HOST is its machine, if ssh knows it by "
                "another name. -F is for a machine that cannot be reached.", ("remove_remote",),
                example="remove-remote -y node3", needs="machine", crmsh="new",
                options=options.REMOVE_REMOTE, strict=True, changes_hosts=True),
        Command("migrate", "migrating:migrate", "have hashell or Pacemaker run the nodes, without a window",
                (nodes,),
                MIGRATE_HELP, forms=True, confirmed=True, example="migrate --check --to pacemaker", needs="machine",
                crmsh="new", options=options.MIGRATE, strict=True, changes_hosts=True),
        Command("upgrade", "upgrading:upgrade", "install another release on all nodes, without a window",
                (Argument("FILE|NODE", "files", optional=True, repeat=True),),
                UPGRADE_HELP, forms=True, confirmed=True, example="upgrade -y --run true node1", needs="machine",
                crmsh="new", options=options.UPGRADE, strict=True, changes_hosts=True),
        Command("rename", "setup:rename", "change the name of the cluster", (Argument("NAME"),),
                "rename NAME\n\nThe name is in corosync.conf of all nodes, and in the property cluster-name.",
                example="rename office", needs="cluster", crmsh="same", changes_hosts=True),
        Command("enable", "cluster:enable", "start the cluster when machines boot", (nodes,),
                "enable [--all|NODE…]\n\nWithout a name, this machine is meant. Needs systemd.",
                example="enable --all", needs="machine", crmsh="same", options=(options.ALL,), changes_hosts=True),
        Command("disable", "cluster:disable", "do not start the cluster when machines boot", (nodes,),
                "disable [--all|NODE…]", example="disable --all", needs="machine", crmsh="same",
                options=(options.ALL,), changes_hosts=True),
        Command("geo_init", "geo:geo_init", "make this cluster the first site of several", (),
                'geo_init -s "NAME=IP NAME=IP…" [-t "TICKET…"] [-a ARBITRATOR]\n\nWrites the configuration of the '
                "ticket manager booth and defines its resources as group g-booth.", ("geo-init",),
                example="geo_init -s \"paris=192.0.2.10 rome=192.0.2.20\" -t ticket-a -a 192.0.2.14",
                needs="machine", crmsh="same", options=options.GEO_INIT, strict=True, changes_hosts=True),
        Command("geo_join", "geo:geo_join", "make this cluster a further site", (),
                'geo_join -c HOST -s "NAME=IP NAME=IP…"\n\nHOST is a node of the first site.', ("geo-join",),
                example="geo_join -c paris1 -s \"paris=192.0.2.10 rome=192.0.2.20\"", needs="machine", crmsh="same",
                options=options.GEO_JOIN, strict=True, changes_hosts=True),
        Command("geo_init_arbitrator", "geo:geo_init_arbitrator", "make this machine the arbitrator between sites",
                (),
                "geo_init_arbitrator -c HOST\n\nHOST is a node of the first site. Starts booth on this machine, now "
                "and after each boot.\n`geo_init -a` must have named this machine before.", ("geo-init-arbitrator",),
                example="geo_init_arbitrator -c paris1", needs="machine", crmsh="same",
                options=options.GEO_ARBITRATOR, strict=True, changes_hosts=True),
    )  # fmt: skip


def _everywhere() -> tuple[Command, ...]:
    nodes = Argument("NODE", "nodes", optional=True, repeat=True)
    return (
        Command("run", "hostfiles:run", "run a command on all nodes", (Argument("COMMAND"), nodes),
                "run COMMAND [NODE…]\n\nRuns over ssh. On embedded nodes the command finds its node in "
                "HASHELL_TALK_TO.",
                example="run \"uptime\"", needs="cluster", crmsh="same", changes_hosts=True),
        Command("copy", "hostfiles:copy", "copy a file to the same place on other nodes",
                (Argument("FILE", "files"), nodes), "copy FILE [NODE…]", example="copy /etc/motd", needs="machine",
                crmsh="same", changes_hosts=True),
        Command("diff", "hostfiles:diff", "compare a file on all nodes",
                (Argument("FILE", "files"), nodes),
                "diff FILE [--checksum] [NODE…]", example="diff /etc/hosts --checksum", needs="cluster", crmsh="same",
                options=(options.CHECKSUM,)),
        Command("install-tools", "systemtools:install_tools", "install cibadmin and the other tools in /usr/sbin", (),
                "install-tools [--remove]\n\nInstalls hashell's replacements for the Pacemaker and Corosync tools on "
                "this host, for callers such\nas DRBD's fence-peer handler and fence_scsi. Existing programs are never "
                "overwritten. If hashell\nwas installed from packages, install hashell-tools instead.",
                example="install-tools", needs="machine", crmsh="new",
                options=(Option("--remove", "remove the tools instead"),), strict=True, changes_hosts=True),
        Command("health", "health:health", "check whether a failover would work now", (
            Argument("TOPIC", optional=True, repeat=True),),
                "health [--local] [--no-devices]\n\nChecks the configuration and status, simulates the loss of each "
                "node, inspects every host over SSH,\nand queries the fence devices. Changes nothing. Exits with 1 if "
                "a check finds a problem or\ncannot be made; most checks of hosts need root.",
                tells=True, forms=True, example="health", needs="cluster",
                crmsh="better: checks every node's readiness for a failover, and names the remedy",
                options=(Option("--local", "do not inspect the other hosts"),
                         Option("--no-devices", "do not query the fence devices"),
                         Option("--query-device", "query DEVICE about NODE for another node's check", hidden=True),
                         Option("--fix", "accepted for crmsh; no effect", hidden=True))),
        Command("unblock", "quorum:unblock", "start resources without the nodes that wait_for_all awaits", (),
                "unblock [-y] [--confirm-down]\n\nFor a two-node cluster of which only one node returns after an "
                "outage. Asks first, fences the\nmissing node, ends the wait and starts the resources. No setting "
                "is changed. The missing node\nmay hold newer data. See `help Quorum`.",
                grave="The missing node is fenced, and may hold newer data.", example="unblock -y", needs="cluster",
                confirmed=True, crmsh="new", strict=True,
                options=(Option("--confirm-down", "do not fence: you have verified that the node is powered off"),)),
        Command("crash_test", "crashtest:crash_test", "break something and see the cluster get over it", (nodes,),
                "crash_test --kill-corosync|--kill-pacemakerd|--kill-controld|--kill-based|--kill-sbd [-l] [-y] "
                "[NODE]\ncrash_test --split-brain [-y]\ncrash_test --fence-node [-y] NODE\n\nAsks first. Then it "
                "tells what happens until the cluster is as well as before, for at most three\nminutes. -l kills the "
                "daemon again and again for 20 s. --split-brain cuts this machine off from the\nothers for 30 s "
                "(needs root).", ("crash-test",),
                grave="It breaks a part of the cluster that runs.", example="crash_test -y --kill-controld node1",
                needs="cluster", confirmed=True, crmsh="better: tells what happens until all is well again",
                options=options.CRASH_TEST, strict=True, changes_hosts=True),
    )  # fmt: skip


def cluster_level() -> Level:
    return Level("cluster", "make, start and stop the cluster", (
        *_membership(), *_everywhere(),
        Command("start", "cluster:start", "start the cluster on this machine", (_WORDS,),
                "start [--all|NODE…]\nstart --embedded [N] [--remotes N]\n\nWithout a name, this machine is meant; "
                "others are started over ssh. --embedded starts N nodes on\nthis machine, without root, for trying "
                "things out; --remotes adds N remote nodes. After that, NODE starts\none of these nodes again, and "
                "`start` alone starts all that do not run, unless this machine is itself\na node.",
                example="start --embedded 3", needs="embedded",
                crmsh="better: `--embedded` starts a cluster on this machine",
                options=(options.ALL, options.EMBEDDED, options.REMOTES), strict=True, changes_hosts=True),
        Command("stop", "cluster:stop", "stop the cluster on this machine", (_WORDS,),
                "stop [-y] [--all|NODE…]\n\nStops the embedded cluster if it runs, or NODE of it. Otherwise it stops "
                "this machine, and others\nover ssh. Resources are moved or stopped first. Asks if services would "
                "stop that the other nodes\ncannot run, as when these lose quorum.", example="stop node2",
                needs="cluster", confirmed=True, crmsh="better: asks before services stop for good",
                options=(options.ALL, options.EMBEDDED), strict=True, changes_hosts=True),
        Command("restart", "cluster:restart", "stop and start", (_WORDS,),
                "restart [-y] [--all|NODE…]\n\nAsks first where `stop` does.", example="restart node2",
                needs="embedded", confirmed=True, crmsh="better: asks before services stop for good",
                options=(options.ALL, options.EMBEDDED), strict=True, changes_hosts=True),
        Command("kill", "cluster:kill", "cut the power of an embedded node", (Argument("NODE", "nodes"),),
                "kill NODE\n\nAll processes of the node are gone at once, and the other nodes fence it.",
                changes=True, grave="It goes down as if its power failed.", example="kill node2",
                needs="cluster", crmsh="new"),
        Command("destroy", "cluster:destroy", "delete the embedded cluster", (),
                "destroy [-y]\n\nAsks first. Stops the cluster and deletes its files, with its configuration.",
                grave="The configuration is lost with it.", example="destroy -y", needs="embedded", confirmed=True,
                crmsh="new", changes_hosts=True),
        Command("status", "cluster:status", "show which parts of the cluster run", (_WORDS,), "status",
                tells=True, example="status", needs="embedded", crmsh="same"),
        Command("wait_for_startup", "cluster:wait", "wait until the cluster has settled",
                (Argument("SECONDS", optional=True),), "wait_for_startup [SECONDS]", ("wait-for-startup", "wait"),
                example="wait_for_startup 60", needs="embedded", crmsh="same"),
    ))  # fmt: skip
