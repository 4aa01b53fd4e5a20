"""The man pages of what runs without a person: hashelld(8), hashell-remoted(8), fence_lease(8)."""

from __future__ import annotations

from collections.abc import Iterator

from lxml import etree

from hashell.agenttools.fence_lease import METADATA
from hashell.model.commandcodes import ExitCode
from hashell.stack import hashelld
from hashell.stack.remoted import main as remoted
from tools.pages.man.programs import codes_of, options_of
from tools.pages.man.roff import Page, body, bold, columns, entry, prose

_NODE = """\
hashelld makes this machine a node of a cluster. It starts the ring, which speaks Corosync's protocol, and the
daemons that hold the configuration, decide, start and stop services, and fence lost nodes. Each is a process of its
own, and is started again when it dies. Nodes of Corosync and Pacemaker may be in the same cluster.

It needs `/etc/corosync/corosync.conf`, which `hashell cluster init` and `hashell cluster join` write, together with
all else that a node needs. systemd starts it then:

    systemctl status hashelld
"""
_SIGNALS = """\
    SIGTERM  stop the node in order: its services move to other nodes first, however long that takes
    SIGQUIT  stop it at once
"""
NODE_ENVIRONMENT = """\
The unit takes these from `/etc/default/pacemaker`, `/etc/sysconfig/pacemaker` and `/etc/default/hashell`:

    HASHELL_WATCHDOG  the watchdog that hashelld keeps where sbd is not installed (/dev/watchdog), or `no`
    PCMK_panic_action  how a node that must not go on resets itself: reboot, crash or off
"""
NODE_FILES = """\
    /etc/corosync/corosync.conf  the ring: its nodes, links and timeouts
    /etc/corosync/authkey  the key of the ring
    /var/lib/pacemaker/cib  the configuration, with earlier ones
    /var/lib/pacemaker/pengine  what the cluster knew when it decided; `hashell simulate -x` reads it
    /var/log/hashell/hashell.log  the log
    /usr/lib/ocf/resource.d  resource agents
"""
_REMOTE = """\
hashell-remoted makes this machine a remote node: a cluster runs services here, and the machine is not a member of
its ring. So it has no vote, and there may be hundreds. Pacemaker's clusters use it as well. `hashell cluster
add-remote HOST`, typed on a node, sets all this up.
"""
REMOTE_ENVIRONMENT = """\
The unit takes these from `/etc/default/pacemaker`, `/etc/sysconfig/pacemaker` and `/etc/default/hashell`:

    PCMK_remote_port  the port to listen on (3121)
    PCMK_remote_address  the address to listen on (all)
    PCMK_authkey_location  the key that the cluster has, too
    PCMK_logfile  where to log to, in place of the file below
    PCMK_debug  more in the log
"""
REMOTE_FILES = """\
    /etc/pacemaker/authkey  the key that the cluster has, too
    /var/log/hashell/hashell.log  the log
"""
_CODES = {
    ExitCode.OK: "It runs in the background, or has ended in order.",
    ExitCode.INSUFFICIENT_PRIV: "It needs root.",
    ExitCode.NOT_CONFIGURED: "This machine is in no cluster yet.",
    ExitCode.UNAVAILABLE: "A port, or a service that is needed, is taken or not there.",
    ExitCode.CONFIG: "The ring's configuration is wrong. systemd does not start it again.",
    ExitCode.FATAL: "It must not go on, and its log says why. systemd does not start it again.",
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
    yield _fence_lease()


def _fence_lease() -> Page:
    """Made of what the agent says of itself."""
    told = etree.fromstring(METADATA.split("\n", 1)[1])
    page = Page("fence_lease", 8, "fence agent for nodes that a lease silences", ["hashelld(8)"])
    page.part("Synopsis", f"{bold('fence_lease')} [\\fIOPTIONS\\fP]\n")
    page.part("Description", body(told.findtext("longdesc")))
    options = (
        (parameter.find("getopt").get("mixed"), parameter.findtext("shortdesc")) for parameter in told.iter("parameter")
    )
    page.part("Options", "".join(entry(bold(term), f"{about}.") for term, about in options))
    return page
