"""The long help texts of the cluster setup, migration and upgrade commands."""

INIT_HELP = """\
init [-y] [-n NAME] [-i ADDRESS|INTERFACE]… [-N HOST]… [OPTION]…
init ssh|firewalld|corosync|sbd|cluster|admin|qdevice [OPTION]…
init --embedded N

Writes corosync.conf and the ring's key, on this machine and over ssh on each HOST. Then it starts the nodes,
now and at each boot, and sets a few options. If they are missing, it makes the user hacluster, the group
haclient and the systemd unit. A running cluster is never replaced, and files of a former one are set aside.
You can repeat the command: what is done already stays as it is.

    -y                  does not ask
    -n NAME             the name of the cluster (default: hacluster)
    -i ADDRESS          this machine's address or interface for the ring; repeat it for further links
    -N HOST             a further machine that becomes a node
    --install           installs hashell there, from the repository that this machine's apt has it from
    -I                  takes IPv6 addresses
    -t knet|udpu        the transport; knet is encrypted, udpu is open to everybody on its network
    -A IP               an address of the cluster as a whole, which one of its nodes has
    -s DEVICE           fencing through a disk that all nodes share, up to three of them (help sbd)
    -w WATCHDOG         for -s: the watchdog device or its driver (default: /dev/watchdog)
    -q                  says less

For a quorum device on a machine that runs corosync-qnetd:

    --qnetd-hostname HOST
    --qdevice-algo ffsplit|lms
    --qdevice-port PORT
    --qdevice-tie-breaker lowest|highest|ID
    --qdevice-tls on|off|required
    --qdevice-heuristics "/PATH/COMMAND ARGUMENTS;…"
    --qdevice-heuristics-mode on|sync|off

A word without a dash does one step alone. ssh exchanges keys with each -N HOST, firewalld opens the ports,
corosync writes its file and key, and cluster starts the nodes. On a cluster that runs, sbd -s, admin -A and
qdevice --qnetd-hostname add what their options say.
--embedded N starts N nodes on this machine, without root, for trying things out."""

JOIN_HELP = """\
join -c HOST [-y] [-n NAME] [-i ADDRESS|INTERFACE]… [-q] [--voter] [--install]
join ssh|firewalld|ssh_merge|cluster -c HOST

Shows what it will do, and asks. ssh may ask for the password of HOST, at a terminal. After that, root on each
node reaches every other node with a key; `join ssh` does only this. You can repeat the command: what is done
already stays as it is.

    -c HOST      a node of the cluster
    -y           does not ask
    -n NAME      only if the cluster has that name
    -i ADDRESS   this machine's address or interface, for each link (default: the one that reaches HOST)
    --voter      this machine only votes: it runs no resources, and the loss of one of two nodes leaves a majority
    --install    installs hashelld here, and hashell's shell on the other nodes, where they are missing
    -q           says less"""

ADD_REMOTE_HELP = """\
add-remote [-y] [-q] [-n NAME] [-i ADDRESS] [-p PORT] HOST

HOST becomes a remote node: it runs services of the cluster and has no vote. Its daemon has to be installed:
hashell, or Debian's package pacemaker-remote. Shows what it will do, and asks. You can repeat the command:
what is done already stays as it is.

    -y           does not ask
    -n NAME      the name of the node (default: that of the machine)
    -i ADDRESS   the address at which the cluster reaches it (default: that of HOST)
    -p PORT      the port of its daemon (default: 3121)
    -q           says less"""

MIGRATE_HELP = """\
migrate [-y] [--maintenance] --to hashell|pacemaker [NODE…]
migrate --check --to hashell|pacemaker [NODE…] [--output-as=text|json]
migrate --finish

Has hashell run a cluster of Corosync and Pacemaker, or the other way round, while its services go on. First it
looks at all machines, says what speaks against it, shows what it will do, and asks. Then one node after the
other has its turn: its services leave, it stops, the other software starts there, and services may come back. A
node waits until the cluster is well. Without a NODE, all have their turn.

If it is broken off at any moment, even by a power loss, type it again: it goes on. With the other --to it goes
back. A node that does not come back changed is taken back as it was.

    --check         only looks; the exit code is 0 if nothing speaks against it
    --maintenance   services stay where they are, but nobody recovers one that fails meanwhile
    --finish        the cluster keeps to what an older Pacemaker knows, so that it can come back; this ends it
    -y              does not ask"""

UPGRADE_HELP = """\
upgrade [-y] [--check] [--maintenance] WHEEL|FOLDER [NODE…]
upgrade [-y] [--check] [--maintenance] --run COMMAND [--reboot] [NODE…]
upgrade [-y] [--check] [--maintenance] --restart [NODE…]
upgrade [-y] --install [NODE…]
upgrade

Installs another release of hashell, from a wheel or a checkout, while services go on. As with `migrate`, one node
after the other has its turn: its services leave, it stops, the release is installed, it starts, and services may
come back. A node that does not start with the new release gets the former one back.

With --run, a command of yours is run on each machine while its node is stopped, such as an upgrade of the system.
Pacemaker's nodes have their turns in the same way. With --restart, nodes that were started before the installed
release came, from a package for one, are started anew. `upgrade` alone goes on with one that was broken off.

With --install, the others get the packages of this machine's release, and their repository if it is a folder here.

    --check         only looks; the exit code is 0 if nothing speaks against it
    --maintenance   services stay where they are, but nobody recovers one that fails meanwhile
    --reboot        each machine starts anew after the command
    -y              does not ask"""
