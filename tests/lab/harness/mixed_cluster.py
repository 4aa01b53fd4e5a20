"""A three-node cluster that mixes hashell and three Pacemaker releases, with resources that the oracle watches.

Each host can fence the others: the fence agent `fence_lab` (its text is `AGENT`) writes a request into its host's log
directory, and `MixedCluster` executes it.
"""

from __future__ import annotations

import contextlib
import re
import threading
from collections.abc import Iterator
from pathlib import Path

from lxml import etree

from hashell.model.cib.digest import digest_v2
from tests.lab.harness import debian_images, oracle, peerlab
from tests.lab.harness.fencing import is_on
from tests.lab.harness.oracle import LOG_DIRECTORY, Oracle
from tests.lab.harness.peerlab import HOME, Host, wait_for

OURS, NEWEST, NEW, OLD = "hashell", "newest", "3.0.0", "2.1.5"
_IMAGES = {NEWEST: debian_images.newest, NEW: peerlab._image, OLD: debian_images.image}
AGENT = """#!/bin/sh
# Has the machine that the hosts run on switch one of them: a file is the order, and another one the answer.
# Where there is a file `no-way`, the machine cannot be reached.
while read -r line; do
    case $line in action=*) action=${line#action=} ;; nodename=*) node=${line#nodename=} ;; esac
done
case $action in
metadata) cat <<M
<?xml version="1.0"?><resource-agent name="fence_lab" shortdesc="x"><longdesc>x</longdesc><parameters>
<parameter name="action"><content type="string" default="reboot"/></parameter>
<parameter name="port"><content type="string"/></parameter>
<parameter name="hashell_device_kind"><content type="string" default="power"/></parameter>
</parameters>
<actions><action name="on"/><action name="off"/><action name="reboot"/><action name="status"/><action name="monitor"/>
<action name="metadata"/></actions></resource-agent>
M
;;
off|reboot) # The lab boots a fenced host by itself.
    [ -e LOG_DIRECTORY/no-way ] && exit 1
    order=LOG_DIRECTORY/order.$$.$node
    : >"$order"
    while [ -e "$order" ]; do sleep 0.1; done ;;
esac
""".replace("LOG_DIRECTORY", LOG_DIRECTORY)
CONFIG = """<configuration><crm_config><cluster_property_set id="cib-bootstrap-options">
<nvpair id="o1" name="stonith-enabled" value="true"/><nvpair id="o2" name="stonith-timeout" value="60s"/>
<nvpair id="o3" name="dc-preference" value="{leader}"/></cluster_property_set></crm_config>
<resources><primitive id="power" class="stonith" type="fence_lab"><instance_attributes id="power-i">
<nvpair id="power-i-h" name="pcmk_host_list" value="node1 node2 node3"/></instance_attributes></primitive>
{watched}</resources><constraints>{homes}</constraints>
<rsc_defaults><meta_attributes id="d"><nvpair id="d-s" name="resource-stickiness" value="1"/></meta_attributes>
</rsc_defaults></configuration>"""
_WATCHED = """<primitive id="w{n}" class="ocf" provider="lab" type="Watched"><operations>
<op id="w{n}-m" name="monitor" interval="3s" timeout="30s"/><op id="w{n}-s" name="start" interval="0" timeout="60s"/>
<op id="w{n}-t" name="stop" interval="0" timeout="60s"/></operations></primitive>"""
#: What is left of a cluster of Pacemaker 2.1.5.
FORMER = """<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
<configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>
"""
_HOME = '<rsc_location id="home{n}" rsc="w{n}" node="node{n}" score="50"/>'


class MixedCluster:
    """Hosts 1 to 3 of the given kinds. Resource wN prefers host N."""

    def __init__(self, kinds: tuple[str, str, str]) -> None:
        self.kinds = dict(enumerate(kinds, 1))
        self.hosts = [Host(number) for number in self.kinds]
        self.oracle = Oracle(self.hosts)
        self._conf = HOME / "corosync-mixture.conf"
        self._conf.write_text(peerlab.peerlab("conf", "3", "udpu", "1000"))
        self._switch = threading.Thread(target=self._execute_fence_requests, daemon=True)
        self._closed = threading.Event()
        self.fenced: list[str] = []

    @classmethod
    @contextlib.contextmanager
    def up(cls, kinds: tuple[str, str, str]) -> Iterator[MixedCluster]:
        """Yield the mixture with all hosts powered off."""
        mixture = cls(kinds)
        mixture._switch.start()
        try:
            yield mixture
        finally:
            mixture._closed.set()
            mixture._switch.join()
            peerlab.down()

    def of(self, kind: str) -> list[Host]:
        return [host for host in self.hosts if self.kinds[host.number] == kind]

    # --- power

    def boot(self, host: Host, cib: str = "") -> None:
        """Power a host on and start its cluster, optionally with a given stored CIB."""
        layers, kind = f"{_agent_layer()}:{oracle.layer()}", self.kinds[host.number]
        if kind == OURS:
            peerlab.make_ours(host, 3, image=f"{layers}:{peerlab._image()}")
        else:
            peerlab.peerlab("host", str(host.number), f"{layers}:{_IMAGES[kind]()}")
        if cib:
            host.write("/var/lib/pacemaker/cib/cib.xml", cib)
            host.run("chown", "hacluster:haclient", "/var/lib/pacemaker/cib/cib.xml", check=True)
        self.start(host)

    def start(self, host: Host) -> None:
        if self.kinds[host.number] == OURS:
            peerlab.start_ours(host)
        else:
            peerlab.peerlab("start", str(host.number), str(self._conf))

    def stop(self, host: Host) -> None:
        """Stop a host's cluster gracefully, so that its resources move first."""
        if self.kinds[host.number] == OURS:
            host.run("hashell", "-y", "cluster", "stop", check=True, timeout=240)
        else:
            for program in ("pacemakerd", "corosync"):
                host.run("kill", *host.run("pidof", program, check=True).stdout.split(), check=True)
                wait_for(f"the end of {program}", lambda: host.run("pidof", program).returncode, 90)  # noqa: B023

    def replace(self, host: Host, kind: str) -> None:
        """Replace a host's stack with another kind, keeping its disk, name and id."""
        self.stop(host)
        self.power_loss(host)
        self.kinds[host.number] = kind
        self.boot(host)

    def power_loss(self, host: Host) -> None:
        process = host.root.parent
        host.kill()
        wait_for(f"{host.name} without power", lambda: not _is_alive(process), 30, 0.02)
        self.oracle.lost_power(host)

    def _execute_fence_requests(self) -> None:
        """Execute the requests of the hosts' fence agents, one at a time."""
        while not self._closed.wait(0.1):
            for sender in self.hosts:
                for order in (HOME / "nodes" / str(sender.number) / "upper" / LOG_DIRECTORY.lstrip("/")).glob(
                    "order.*"
                ):
                    if is_on(sender.number):
                        target = Host(int(order.name[-1]))
                        self._switch_off(target)
                        (sender.root / LOG_DIRECTORY.lstrip("/") / order.name).unlink(missing_ok=True)
                        self._wait_for_result(sender, target)
                        self.boot(target)

    @staticmethod
    def _wait_for_result(executor: Host, target: Host) -> None:
        """Wait until a fencing has been reported, because Pacemaker shuts down for good if it hears of its own."""
        query = ("stonith_admin", "--history", target.name, "--output-as=xml")
        with contextlib.suppress(peerlab.LabError):  # A second request stays pending until this thread executes it.
            wait_for("the fencing result", lambda: 'status="pending"' not in ask(executor, *query), 10)

    def _switch_off(self, host: Host) -> None:
        self.fenced.append(host.name)
        if (HOME / "nodes" / str(host.number)).exists():
            if is_on(host.number):
                self.power_loss(host)
            peerlab.peerlab("heal", str(host.number))

    # --- states

    def alive(self) -> Host:
        return next(host for host in self.hosts if is_on(host.number))

    def dc(self, asked: Host | None = None) -> Host | None:
        """Return the DC according to the queried host."""
        said = ask(asked or self.alive(), "crmadmin", "-D")
        return next((host for host in self.hosts if re.search(rf"\b{host.name}\b", said)), None)

    def led_by(self) -> str:
        """Return the kind of the DC."""
        return self.kinds[wait_for("a DC", self.dc).number]

    def refused(self, host: Host) -> bool:
        """Return whether a host's Pacemaker has exited after it was started."""
        log = host.read("/var/log/pacemaker/pacemaker.log")
        return "Starting Pacemaker" in log and host.run("pidof", "pacemakerd").returncode != 0

    def online(self) -> bool:
        return "Online: [ node1 node2 node3 ]" in ask(self.alive(), "crm_mon", "-1")

    def idle(self) -> bool:
        dc = self.dc()
        return dc is not None and "S_IDLE" in ask(dc, "crmadmin", "-S", dc.name)

    def knows_fencings(self, host: Host) -> bool:
        """Return whether a host's fencing history names every fenced node."""
        history = ask(host, "stonith_admin", "--history", "*", "--verbose")
        return all(name in history for name in self.fenced)

    def digests(self) -> dict[str, str]:
        """Return the digest of each node's CIB."""
        return {host.name: digest(ask(host, "cibadmin", "--query", "--local")) for host in self.hosts}

    def settle(self, since: float, *, watched: bool = True) -> None:
        """Wait until all nodes are online, and assert equal CIBs and no resource active twice since `since`."""
        wait_for("all nodes online", self.online, 150, 0.5)
        if watched:
            once = lambda: all(len(self.oracle.where(f"w{host.number}")) == 1 for host in self.hosts)  # noqa: E731
            wait_for("every resource active once", once, 100, 0.5)
        wait_for("nothing to do", self.idle, 100, 0.5)
        wait_for("equal digests", lambda: len(set(self.digests().values())) == 1, 30, 1)
        twice = self.oracle.active_twice(since)
        assert not twice, twice
        for host in self.of(OURS):
            for log in ("/var/log/hashell/hashell.log", "/var/log/hashelld.out"):
                assert "Traceback" not in host.read(log), f"{host.name}: {log}"


def ask(host: Host, *words: str) -> str:
    """Return a tool's output, with a timeout, because those of 2.1.5 wait forever for a lost reply."""
    return host.run("timeout", "8", *words).stdout


def digest(text: str) -> str:
    """Return the digest of a CIB in a tool's output, or "" if there is none."""
    try:
        cib = etree.fromstring(text.encode(), etree.XMLParser(remove_blank_text=True))
    except etree.XMLSyntaxError:
        return ""
    return digest_v2(cib)


def configuration(leader: str) -> str:
    """Return a configuration with three watched resources, each preferring one host, and the fence device."""
    watched = "".join(_WATCHED.format(n=n) for n in (1, 2, 3))
    return CONFIG.format(leader=leader, watched=watched, homes="".join(_HOME.format(n=n) for n in (1, 2, 3)))


def _agent_layer() -> Path:
    """Return an overlay directory with the fence agent."""
    folder = HOME / "switch"
    agent = folder / "usr/sbin/fence_lab"
    agent.parent.mkdir(parents=True, exist_ok=True)
    if not agent.exists() or agent.read_text() != AGENT:
        agent.write_text(AGENT)
        agent.chmod(0o755)
    return folder


def _is_alive(process: Path) -> bool:
    """Return whether a host's first process is alive. If it is a zombie, its namespace has no process left."""
    try:
        return (process / "stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False
