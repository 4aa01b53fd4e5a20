"""The options of the commands at the cluster level."""

from __future__ import annotations

from hashell.shell.command_options import YES, Option

ALL = Option("--all", "all nodes")
CHECKSUM = Option("--checksum", "print checksums instead of differences")
EMBEDDED = Option("--embedded", "an embedded cluster of N nodes on this host", "N", implied="3")
REMOTES = Option("--remotes", "add N remote nodes to the embedded cluster", "N")
_QUIET = Option("-q --quiet", "do not print the plan")
_FORCE = Option("-F --force", "proceed even if the node is unreachable")
_CONTACT = Option("-c --cluster-node", "a node of the existing cluster", "HOST")
_ROLLING = (
    Option("--check", "run the checks and change nothing"),
    Option("--maintenance", "leave resources running in maintenance mode instead of moving them"),
)


def _hide(*options: Option) -> tuple[Option, ...]:
    return tuple(option._replace(hidden=True) for option in options)


_NEW_CLUSTER = (
    Option("-t --transport", "the Corosync transport", "NAME", words=("knet", "udpu")),
    Option("-A --admin-ip", "a virtual IP for the cluster", "IP"),
    Option("-N --node", "an additional node; may be repeated", "HOST"),
)
_SETUP = (
    YES,
    _QUIET,
    Option("-n --name", "the cluster name", "NAME"),
    Option("-i --interface", "the local address or interface; once per link", "ADDRESS"),
    Option("-I --ipv6", "use IPv6"),
    Option("--install", "install hashell's packages where they are missing"),
    Option("--use-ssh-agent", "also authorize the keys in ssh-agent (default)"),
    Option("--no-use-ssh-agent", "do not authorize the keys in ssh-agent"),
    *_hide(
        Option("-x --skip-csync2 --skip-csync2-sync --no-overwrite-sshkey -u --unicast", "always true of hashell"),
        Option("-S --enable-sbd", "not supported"),
        Option("-o --ocfs2-device", "not supported", "DEVICE", implied=""),
        Option("-g --gfs2-device", "not supported", "DEVICE", implied=""),
        Option("-M --multi-heartbeats", "not supported"),
    ),
)
INIT = (
    *_SETUP,
    *_NEW_CLUSTER,
    *_hide(_CONTACT),
    EMBEDDED,
    REMOTES,
    Option("-s --sbd-device", "a shared disk for SBD; may be repeated", "DEVICE", completer="files"),
    Option("-w --watchdog", "the watchdog device or driver", "WATCHDOG", completer="files"),
    Option("--qnetd-hostname", "the quorum server", "HOST"),
    Option("--qdevice-port", "the port of the quorum server", "PORT"),
    Option("--qdevice-algo", "the quorum device algorithm", "NAME", words=("ffsplit", "lms")),
    Option("--qdevice-tie-breaker", "the node that wins a tie", "NODE", words=("lowest", "highest")),
    Option("--qdevice-tls", "TLS to the quorum server", "MODE", words=("on", "off", "required")),
    Option("--qdevice-heuristics", "commands that test a node's health", "COMMAND"),
    Option("--qdevice-heuristics-mode", "when the heuristics run", "MODE", words=("on", "sync", "off")),
)
JOIN = (*_SETUP, *_hide(*_NEW_CLUSTER), _CONTACT, Option("--voter", "only vote, and run no resources"))
REMOVE = (
    YES,
    *_hide(_QUIET),
    _FORCE,
    _CONTACT._replace(about="the node to remove", value="NODE", implied=""),
    Option("--qdevice", "remove the quorum device"),
)
ADD_REMOTE = (
    YES,
    _QUIET,
    *_hide(_FORCE),
    Option("-n --name", "the node name", "NAME"),
    Option("-i --interface", "the address of the remote node", "ADDRESS"),
    Option("-p --port", "the port of the remote node's daemon", "PORT"),
)
REMOVE_REMOTE = (YES, _QUIET, _FORCE)
MIGRATE = (
    *_ROLLING,
    Option("--to", "the cluster stack to switch to", "STACK", words=("hashell", "pacemaker")),
    Option("--finish", "raise the feature set, which rules out the older Pacemaker"),
)
UPGRADE = (
    *_ROLLING,
    Option("--run", "run this command on each node in turn", "COMMAND"),
    Option("--reboot", "reboot each node after --run"),
    Option("--restart", "restart the nodes with the installed release"),
    Option("--install", "install this host's release from the package repository"),
)
_SITES = Option("-s --clusters", "the sites, as NAME=IP separated by blanks", "SITES")
_NEW_GEO = (
    Option("-t --tickets", "the names of the tickets that booth manages", "TICKETS"),
    Option("-a --arbitrator", "the host that breaks ties between sites", "HOST"),
)
GEO_INIT = (_SITES, *_NEW_GEO, *_hide(_CONTACT, YES, _QUIET))
GEO_JOIN = (_SITES, _CONTACT, *_hide(*_NEW_GEO, YES, _QUIET))
GEO_ARBITRATOR = (_CONTACT, *_hide(_SITES, *_NEW_GEO, YES, _QUIET))
CRASH_TEST = (
    Option("--kill-corosync", "kill the membership daemon"),
    Option("--kill-pacemakerd", "kill the supervisor"),
    Option("--kill-controld", "kill the controller"),
    Option("--kill-based", "kill the CIB manager"),
    Option("--kill-sbd", "kill sbd"),
    Option("--split-brain --split-brain-iptables", "block the cluster traffic of this node"),
    Option("--fence-node", "fence the named node"),
    Option("-l --kill-loop", "kill the daemon repeatedly"),
    Option("-f", "same as -y", hidden=True),
)
