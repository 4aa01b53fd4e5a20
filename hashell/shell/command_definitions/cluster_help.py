"""The long help texts of the cluster setup, migration and upgrade commands."""

INIT_HELP = """\
init [-y] [-n NAME] [-i ADDRESS|INTERFACE]… [-N HOST]… [--voter HOST]… [OPTION]…
init ssh|firewalld|corosync|sbd|cluster|admin|qdevice [OPTION]…
init --embedded N

Writes corosync.conf and the authentication key on this host and, over SSH, on each HOST. Then starts the nodes,
enables them at boot, and sets initial cluster options. Creates the hacluster user, the haclient group and the
systemd unit if they are missing. Never replaces a running cluster, and backs up the files of a previous one.
Before any change, it checks all hosts and reports every missing prerequisite. The command is safe to repeat:
it continues an interrupted run, adds a HOST that is new, and replaces a node whose host was reinstalled. It never
removes a node.

    -y                  do not ask for confirmation
    -n NAME             the name of the cluster (default: hacluster)
    -i ADDRESS          this host's address or interface for cluster traffic; once per link
    -N HOST             a node; this host is always one; USER@HOST logs in as a user with sudo (see help ssh-user)
    --voter HOST        a host that runs no resources, but keeps quorum when one of two nodes fails
    --install           install hashell on Debian hosts, from this host's apt repository or installed packages
    -I                  use IPv6 addresses
    -t knet|udpu        the transport; knet is encrypted, udpu is open to anyone on its network
    -A IP               a virtual IP for administering the cluster
    -s DEVICE           a shared disk for SBD fencing; up to three (see help sbd)
    -w WATCHDOG         for -s: the watchdog device or its driver (default: /dev/watchdog)
    -q                  print less

For a quorum device, with corosync-qnetd running on HOST:

    --qnetd-hostname HOST
    --qdevice-algo ffsplit|lms
    --qdevice-port PORT
    --qdevice-tie-breaker lowest|highest|ID
    --qdevice-tls on|off|required
    --qdevice-heuristics "/PATH/COMMAND ARGUMENTS;…"
    --qdevice-heuristics-mode on|sync|off

Name a stage to run only that stage: ssh exchanges keys with each -N HOST, firewalld opens the ports,
corosync writes corosync.conf and the key, and cluster starts the nodes. On a running cluster, sbd -s,
admin -A and qdevice --qnetd-hostname add SBD, a virtual IP and a quorum device, respectively.

--embedded N starts a test cluster of N nodes on this host, without root."""

JOIN_HELP = """\
join -c HOST [-y] [-n NAME] [-i ADDRESS|INTERFACE]… [-q] [--voter] [--install]
join ssh|firewalld|ssh_merge|cluster -c HOST

Shows the plan and asks for confirmation. At a terminal, SSH may prompt for the password of HOST. Afterwards,
key-based SSH logins work between all nodes; `join ssh` sets up only that. The command is safe to repeat:
completed steps are skipped.

    -c HOST      a node of the cluster; USER@HOST logs in as a user with sudo (see help ssh-user)
    -y           do not ask for confirmation
    -n NAME      join only if the cluster has this name
    -i ADDRESS   this host's address or interface; once per link (default: the one that reaches HOST)
    --voter      join as a voter, which runs no resources but keeps quorum when one of two nodes fails
    --install    install hashelld here and the hashell shell on the other nodes, if missing
    -q           print less"""

ADD_REMOTE_HELP = """\
add-remote [-y] [-q] [-n NAME] [-i ADDRESS] [-p PORT] HOST

Adds HOST as a remote node, which runs resources but has no vote. HOST needs hashell or Debian's
pacemaker-remote package. Shows the plan and asks for confirmation. The command is safe to repeat: completed
steps are skipped.

    -y           do not ask for confirmation
    -n NAME      the name of the node (default: its host name)
    -i ADDRESS   the address that the cluster connects to (default: that of HOST)
    -p PORT      the port of the remote daemon (default: 3121)
    -q           print less"""

MIGRATE_HELP = """\
migrate [-y] [--maintenance] --to hashell|pacemaker [NODE…]
migrate --check --to hashell|pacemaker [NODE…] [--output-as=text|json]
migrate --finish|--abort

Migrates a running cluster from Corosync and Pacemaker to hashell, or back. First checks all hosts, reports any
obstacles, shows the plan and asks for confirmation. Then, one node at a time, it moves the resources away, stops
the old stack, starts the new one, and lets the resources return. It waits for a healthy cluster before each
node. The default is all nodes.

After an interruption, even a power loss, repeat the command to resume, or give the other --to value to go back.
A node that fails to rejoin with the new stack is rolled back.

    --check         only run the checks; the exit code is 0 if they pass
    --maintenance   leave resources running in place; failures are not recovered meanwhile
    --finish        release the feature set, which was held back to allow a return to an older Pacemaker
    --abort         give up an unfinished run; nodes that are done stay as they are
    -y              do not ask for confirmation"""

UPGRADE_HELP = """\
upgrade [-y] [--check] [--maintenance] WHEEL|FOLDER [NODE…]
upgrade [-y] [--check] [--maintenance] --run COMMAND [--reboot] [NODE…]
upgrade [-y] [--check] [--maintenance] --restart [NODE…]
upgrade [-y] --install [NODE…]
upgrade [--abort]

Installs another release of hashell on a running cluster, from a wheel or a source checkout. One node at a time,
it moves the resources away, stops the node, installs the release, starts the node, and lets the resources
return. A node that fails to start is rolled back to the previous release.

With --run, it runs your command, such as a system upgrade, on each host while its node is stopped. This also
works on Pacemaker nodes. With --restart, it restarts the nodes that are not yet running their installed release,
for example after a package update. With --install, it installs the packages of this host's release on the other
hosts, and copies the repository if that is a local directory. `upgrade` alone resumes an interrupted upgrade.
After a failure, you can also give a corrected command or release. What a failed command has changed is not undone.

    --check         only run the checks; the exit code is 0 if they pass
    --maintenance   leave resources running in place; failures are not recovered meanwhile
    --reboot        reboot each host after the command
    --abort         give up an unfinished run; nodes that are done stay as they are
    -y              do not ask for confirmation"""
