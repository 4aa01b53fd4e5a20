"""The administration man pages: hashelld(8), hashell-remoted(8), hashell-tools(8) and fence_lease(8)."""

from __future__ import annotations

from collections.abc import Iterator

from lxml import etree

from hashell.agenttools.fence_lease import METADATA
from hashell.model.exit_codes import ExitCode
from hashell.ra import tool_wrappers
from hashell.stack import hashelld
from hashell.stack.remoted import main as remoted
from tools.pages.man.programs import codes_of, options_of
from tools.pages.man.roff import Page, body, bold, columns, entry, prose

_NODE = """\
hashelld runs a cluster node on this host. It starts the Corosync-compatible membership daemon and the daemons that
store the configuration, schedule and run resources, and fence lost nodes. Each is a separate process and is restarted
if it dies. The cluster can also contain nodes that run Corosync and Pacemaker.

It needs `/etc/corosync/corosync.conf`, which `hashell cluster init` and `hashell cluster join` write when they set up
the node. It then runs as a systemd service:

    systemctl status hashelld
"""
_SIGNALS = """\
    SIGTERM  stop the node gracefully: its resources move to other nodes first, however long that takes
    SIGQUIT  stop the node immediately
"""
NODE_ENVIRONMENT = """\
The systemd unit reads these from `/etc/default/pacemaker`, `/etc/sysconfig/pacemaker` and `/etc/default/hashell`:

    HASHELL_WATCHDOG  the watchdog device that hashelld feeds if sbd is not installed (/dev/watchdog), or `no`
    HASHELL_RELEASE_CLIENTS  with `no`, this node does not reset the connections of a virtual IP that has moved
    PCMK_debug  `yes` or a comma-separated list of daemons, for debug logging
    PCMK_node_action_limit  the number of parallel operations on this node; overrides `node-action-limit`
    PCMK_panic_action  how the node fences itself: reboot, crash or off

The packages read this one from `/etc/default/hashell`:

    HASHELL_ON_UPGRADE  with `keep`, a package upgrade does not restart the daemons (restart)
"""
NODE_FILES = """\
    /etc/corosync/corosync.conf  membership configuration: nodes, links and timeouts
    /etc/corosync/authkey  the shared key for cluster traffic
    /var/lib/pacemaker/cib  the CIB and its previous versions
    /var/lib/pacemaker/pengine  saved scheduler inputs, for `hashell simulate -x`
    /var/log/hashell/hashell.log  the log
    /usr/lib/ocf/resource.d  resource agents
"""
_REMOTE = """\
hashell-remoted makes this host a remote node, which runs cluster resources without joining the membership. Remote
nodes have no quorum vote, and a cluster can have hundreds. It also works with Pacemaker clusters. To set one up, run
`hashell cluster add-remote HOST` on a cluster node.
"""
REMOTE_ENVIRONMENT = """\
The systemd unit reads these from `/etc/default/pacemaker`, `/etc/sysconfig/pacemaker` and `/etc/default/hashell`:

    PCMK_remote_port  the port to listen on (3121)
    PCMK_remote_address  the address to listen on (all)
    PCMK_authkey_location  the path of the key shared with the cluster
    PCMK_logfile  the log file to use instead of the default
    PCMK_debug  enable debug logging
"""
REMOTE_FILES = """\
    /etc/pacemaker/authkey  the key shared with the cluster
    /var/log/hashell/hashell.log  the log
"""
_TOOLS = """\
These are hashell's replacements for the Pacemaker and Corosync tools that agents, hooks and scripts call. They support
the options that such programs use, and have the same exit codes. Run a tool with `--help` to list its options.
`drbd_fence_peer` is hashell's own fence-peer handler for DRBD.

The package hashell-tools installs them in `/usr/sbin`. With a pip installation, run `hashell cluster install-tools`.
"""
_CODES = {
    ExitCode.OK: "The daemon started in the background, or shut down cleanly.",
    ExitCode.INSUFFICIENT_PRIV: "The daemon must run as root.",
    ExitCode.NOT_CONFIGURED: "No cluster is configured on this host.",
    ExitCode.UNAVAILABLE: "A required port or service is in use or unavailable.",
    ExitCode.CONFIG: "Invalid membership configuration. systemd does not restart the daemon.",
    ExitCode.FATAL: "Fatal error; see the log. systemd does not restart the daemon.",
}


def pages() -> Iterator[Page]:
    codes = codes_of(_CODES)
    node = Page("hashelld", 8, "a node of a high-availability cluster", ["hashell(1)", "hashell-cluster(1)"])
    node.part("Synopsis", f"{bold('hashelld')} [\\fIOPTIONS\\fP]\n")
    node.part("Description", body(_NODE))
    node.part("Options", options_of(hashelld.build_parser()))
    node.part("Signals", body(_SIGNALS))
    node.part("Exit status", codes)
    node.part("Environment", body(NODE_ENVIRONMENT))
    node.part("Files", body(NODE_FILES))
    yield node

    remote = Page("hashell-remoted", 8, "a remote node of a cluster", ["hashelld(8)", "hashell-cluster(1)"])
    usage, _, options, last = remoted.HELP.strip().split("\n\n")
    remote.part("Synopsis", f"{bold(usage.removeprefix('usage: '))}\n")
    remote.part("Description", body(_REMOTE))
    rows = columns(line[2:] for line in options.split("\n"))
    remote.part("Options", "".join(entry(bold(term), about) for term, about in rows))
    remote.part("Signals", prose(last))
    remote.part("Exit status", codes)
    remote.part("Environment", body(REMOTE_ENVIRONMENT))
    remote.part("Files", body(REMOTE_FILES))
    yield remote

    tools = Page("hashell-tools", 8, "replacements for Pacemaker's and Corosync's tools", ["hashell(1)", "hashelld(8)"])
    tools.part("Description", body(_TOOLS))
    tools.part("Tools", prose(", ".join(f"`{name}`" for name in tool_wrappers.NAMES)))
    yield tools
    yield _fence_lease()


def _fence_lease() -> Page:
    """Build fence_lease(8) from the agent's metadata."""
    told = etree.fromstring(METADATA.split("\n", 1)[1])
    page = Page("fence_lease", 8, "fence agent based on fencing leases", ["hashelld(8)"])
    page.part("Synopsis", f"{bold('fence_lease')} [\\fIOPTIONS\\fP]\n")
    page.part("Description", body(told.findtext("longdesc")))
    options = (
        (parameter.find("getopt").get("mixed"), parameter.findtext("shortdesc")) for parameter in told.iter("parameter")
    )
    page.part("Options", "".join(entry(bold(term), f"{about}.") for term, about in options))
    return page
