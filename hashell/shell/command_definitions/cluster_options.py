"""The options of the commands at the cluster level."""

from __future__ import annotations

from hashell.shell.command_options import YES, Option

CHECKSUM = Option("--checksum", "print the file's checksum on each node instead of the differences")
EMBEDDED = Option("--embedded", "start a test cluster of N nodes on this host, without root", "N", implied="")
RUNNING_EMBEDDED = EMBEDDED._replace(about="act on the embedded test cluster")
REMOTES = Option("--remotes", "add N remote nodes to the embedded test cluster", "N")
_QUIET = Option("-q --quiet", "do not list the planned steps before running them")
_FORCE = Option("-F --force", "force the removal of the node, even if it is unreachable")
_CONTACT = Option("-c --cluster-node", "the node of the existing cluster to copy the configuration from", "HOST")
_ROLLING = (
    Option("--check", "only check whether the nodes are ready, and change nothing"),
    Option("--maintenance", "leave resources running in maintenance mode instead of moving them"),
    Option("--abort", "give up an unfinished upgrade or migration, and return all nodes to service"),
)


def _hide(*options: Option) -> tuple[Option, ...]:
    return tuple(option._replace(hidden=True) for option in options)


_NEW_CLUSTER = (
    Option("-t --transport", "the transport protocol that Corosync uses: knet or udpu", "NAME", words=("knet", "udpu")),
    Option("-A --admin-ip", "create a virtual IP resource for administering the cluster", "IP"),
    Option("-N --node", "also set up HOST as a node of the new cluster; may be repeated", "HOST"),
)
_SETUP = (
    YES,
    _QUIET,
    Option("-n --name", "the name of the cluster to create or join", "NAME"),
    Option("-i --interface", "this host's address or interface for cluster traffic; repeat for each link", "ADDRESS"),
    Option("-I --ipv6", "use IPv6 addresses for cluster traffic"),
    Option("--install", "install hashell's packages where they are missing"),
    Option("--use-ssh-agent", "also authorize the keys in ssh-agent for SSH logins (default)"),
    Option("--no-use-ssh-agent", "do not authorize the keys in ssh-agent for SSH logins"),
    *_hide(
        Option(
            "-x --skip-csync2 --skip-csync2-sync --no-overwrite-sshkey -u --unicast",
            "accepted for compatibility with crmsh; has no effect",
        ),
        Option(
            "-S --enable-sbd", "crmsh's option for diskless SBD; rejected, because hashell has its own watchdog fencing"
        ),
        Option(
            "-o --ocfs2-device", "crmsh's option to set up OCFS2; hashell does not support it", "DEVICE", implied=""
        ),
        Option("-g --gfs2-device", "crmsh's option to set up GFS2; hashell does not support it", "DEVICE", implied=""),
        Option("-M --multi-heartbeats", "crmsh's option for a second link; not supported, give -i twice instead"),
    ),
)
INIT = (
    *_SETUP,
    *_NEW_CLUSTER,
    *_hide(_CONTACT),
    Option("--voter", "a host that counts towards quorum but runs no resources; may be repeated", "HOST"),
    EMBEDDED,
    REMOTES,
    Option("-s --sbd-device", "use this shared disk for SBD fencing; may be repeated", "DEVICE", completer="files"),
    Option("-w --watchdog", "the watchdog device or kernel driver that SBD uses", "WATCHDOG", completer="files"),
    Option("--qnetd-hostname", "add a quorum device that uses the corosync-qnetd server on HOST", "HOST"),
    Option("--qdevice-port", "the TCP port of the corosync-qnetd server", "PORT"),
    Option(
        "--qdevice-algo",
        "the algorithm by which the quorum device chooses a partition",
        "NAME",
        words=("ffsplit", "lms"),
    ),
    Option(
        "--qdevice-tie-breaker",
        "the node whose partition gets the quorum device's vote in a tie",
        "NODE",
        words=("lowest", "highest"),
    ),
    Option(
        "--qdevice-tls",
        "whether the connection to the corosync-qnetd server uses TLS",
        "MODE",
        words=("on", "off", "required"),
    ),
    Option("--qdevice-heuristics", "commands that the quorum device runs to test a node's health", "COMMAND"),
    Option(
        "--qdevice-heuristics-mode",
        "when quorum device heuristics run: also periodically (on), only at startup and membership changes (sync), "
        "or never (off)",
        "MODE",
        words=("on", "sync", "off"),
    ),
)
JOIN = (
    *_SETUP,
    *_hide(*_NEW_CLUSTER),
    _CONTACT,
    Option("--voter", "join as a node that counts towards quorum but runs no resources"),
)
REPLACE = (YES, _CONTACT, *(option for option in _SETUP if "--interface" in option.names))
REMOVE = (
    YES,
    *_hide(_QUIET),
    _FORCE,
    _CONTACT._replace(about="the node to remove from the cluster", value="NODE", implied=""),
    Option("--qdevice", "remove the quorum device"),
)
ADD_REMOTE = (
    YES,
    _QUIET,
    *_hide(_FORCE),
    Option("-n --name", "the name of the new remote node (default: its host name)", "NAME"),
    Option("-i --interface", "the address at which the cluster connects to the remote node", "ADDRESS"),
    Option("-p --port", "the port of the remote node's daemon", "PORT"),
)
REMOVE_REMOTE = (YES, _QUIET, _FORCE)
MIGRATE = (
    *_ROLLING,
    Option(
        "--to",
        "the cluster stack to migrate the nodes to: hashell or pacemaker",
        "STACK",
        words=("hashell", "pacemaker"),
    ),
    Option(
        "--finish", "raise the CRM feature set after a migration; nodes can then no longer return to an older Pacemaker"
    ),
)
UPGRADE = (
    *_ROLLING,
    Option("--run", "run this upgrade command on each node in turn, while its cluster services are stopped", "COMMAND"),
    Option("--reboot", "reboot each node after the --run command has finished"),
    Option("--restart", "restart the nodes that do not yet run their installed hashell release"),
    Option("--install", "install this host's hashell release on the other nodes, from the package repository"),
)
_SITES = Option("-s --clusters", "the sites of the geo cluster, as NAME=IP pairs separated by spaces", "SITES")
_NEW_GEO = (
    Option("-t --tickets", "the names of the tickets that booth manages", "TICKETS"),
    Option("-a --arbitrator", "the booth arbitrator, a host that breaks ties between sites", "HOST"),
)
GEO_INIT = (_SITES, *_NEW_GEO, *_hide(_CONTACT, YES, _QUIET))
_AGENT = Option("--use-ssh-agent", "has no effect: ssh uses the keys in ssh-agent anyway")
GEO_JOIN = (_SITES, _CONTACT, *_hide(*_NEW_GEO, YES, _QUIET, _AGENT))
GEO_ARBITRATOR = (_CONTACT, *_hide(_SITES, *_NEW_GEO, YES, _QUIET, _AGENT))
CRASH_TEST = (
    Option("--kill-corosync", "kill corosync, or hashell's membership daemon"),
    Option("--kill-pacemakerd", "kill pacemakerd, or its hashell equivalent, hashelld"),
    Option("--kill-controld", "kill the controller daemon (pacemaker-controld or hashelld-crmd)"),
    Option("--kill-based", "kill the CIB manager (pacemaker-based or hashelld-cib)"),
    Option("--kill-sbd", "kill the sbd daemon"),
    Option("--split-brain --split-brain-iptables", "cause a split-brain by blocking this node's cluster traffic"),
    Option("--fence-node", "fence the named node"),
    Option("-l --kill-loop", "with a --kill option: keep killing the daemon for 20 seconds"),
    Option("-f", "inject the fault without asking for confirmation", hidden=True),
)
