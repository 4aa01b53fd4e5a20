"""A Pacemaker or hashell cluster whose nodes can be absent, and whose fencing can fail."""

from __future__ import annotations

import re
from dataclasses import dataclass

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HOME, Host, wait_for

#: Notes what it is asked for; refuses while /etc/fence.broken exists.
FENCE = """#!/bin/sh
while read -r line; do case "$line" in action=*) action=${line#action=};; port=*) port=${line#port=};; esac; done
[ "$1" = -o ] && action=$2
case "$action" in
metadata) cat <<M
<?xml version="1.0"?><resource-agent name="fence_note" shortdesc="x"><longdesc>x</longdesc><parameters>
<parameter name="port"><content type="string"/></parameter><parameter name="action"><content type="string"/></parameter>
<parameter name="hashell_device_kind"><content type="string" default="power"/></parameter>
</parameters><actions><action name="on" automatic="0"/><action name="off"/><action name="reboot"/>
<action name="monitor"/><action name="metadata"/></actions></resource-agent>
M
;;
off|reboot) echo "$action $port" >>/var/log/fence.log; [ ! -e /etc/fence.broken ];;
esac
"""
#: Never starts, and notes when it tried.
LAZY = """#!/bin/sh
case "$1" in
meta-data) cat <<M
<?xml version="1.0"?><resource-agent name="Lazy" version="1"><version>1.1</version><longdesc lang="en">x</longdesc>
<shortdesc lang="en">x</shortdesc><parameters/><actions><action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s"/>
<action name="meta-data" timeout="5s"/></actions></resource-agent>
M
;;
start) cut -d' ' -f1 /proc/uptime >>/var/log/lazy.log; exit 1;;
monitor) exit 7;;
esac
"""
RESOURCES = """<resources><primitive id="F" class="stonith" type="fence_note"><instance_attributes id="F-i">
<nvpair id="F-l" name="pcmk_host_list" value="node1 node2 node3"/></instance_attributes></primitive>
<primitive id="d" class="ocf" provider="pacemaker" type="Dummy"/></resources>"""


@dataclass(frozen=True)
class Cluster:
    """Two started hosts of three."""

    ours: bool
    hosts: list[Host]

    @property
    def _conf(self) -> str:
        return peerlab.peerlab("conf", "3", "udpu", "1000")

    @property
    def reboot_action(self) -> str:
        """The action that the agent records for a reboot, which hashell splits into `off` and `on`."""
        return "off" if self.ours else "reboot"

    def boot(self) -> None:
        for host in self.hosts:
            if self.ours:
                peerlab.make_ours(host, 3)
            else:
                peerlab.peerlab("host", str(host.number), peerlab._image())
            host.write("/usr/sbin/fence_note", FENCE)
            host.write("/usr/lib/ocf/resource.d/lab/Lazy", LAZY)
            host.run("chmod", "755", "/usr/sbin/fence_note", "/usr/lib/ocf/resource.d/lab/Lazy", check=True)
        self.start()

    def start(self) -> None:
        conf = HOME / "corosync-absent.conf"
        conf.write_text(self._conf)
        for host in self.hosts:
            if self.ours:
                peerlab.start_ours(host)
            else:
                peerlab.peerlab("start", str(host.number), str(conf))
        wait_for("two nodes online", lambda: "Online: [ node1 node2 ]" in self.mon(), 240)

    def stop(self) -> None:
        """Stop all nodes cleanly, one after the other."""
        for host in self.hosts:
            for process in ("hashelld",) if self.ours else ("pacemakerd", "corosync"):
                command = "hashell.stack.hashelld" if self.ours else f"^{process}"
                pid = host.run("pgrep", "-o", "-f", command, check=True).stdout.strip()
                host.run("kill", "-TERM", pid, check=True)
                wait_for(f"{process} of {host.name} gone", lambda: not _alive(host, process), 180)  # noqa: B023

    def mon(self) -> str:
        return self.hosts[0].run("crm_mon", "-1").stdout

    def settle(self) -> None:
        """Wait until the DC is idle."""

        def idle() -> bool:
            dc = self.hosts[0].run("crmadmin", "-D").stdout.split()
            return bool(dc) and "S_IDLE" in self.hosts[0].run("crmadmin", "-S", dc[-1]).stdout

        wait_for("nothing to do", lambda: idle() and idle(), 120)

    def fenced(self) -> list[str]:
        return [line for host in self.hosts for line in host.read("/var/log/fence.log").splitlines()]

    def forget_fencing(self) -> None:
        for host in self.hosts:
            host.write("/var/log/fence.log", "")

    def break_fencing(self) -> None:
        for host in self.hosts:
            host.write("/etc/fence.broken", "")

    def probes(self, resource: str) -> set[str]:
        """Return the transition keys of the resource's last result on each node."""
        path = f"//lrm_resource[@id='{resource}']/lrm_rsc_op[@id='{resource}_last_0']"
        text = self.hosts[0].run("cibadmin", "-Q", "--xpath", path).stdout
        return set(re.findall(r' transition-key="([^"]*)"', text))

    def state(self, name: str) -> dict[str, str]:
        """Return the membership attributes of the node's state in the CIB."""
        text = self.hosts[0].run("cibadmin", "-Q", "--xpath", f"//node_state[@uname='{name}']").stdout
        return dict(re.findall(r' (in_ccm|crmd|join|expected)="([^"]*)"', text.partition(">")[0]))


def _alive(host: Host, process: str) -> bool:
    lines = host.run("sh", "-c", "cat /proc/[0-9]*/stat 2>/dev/null").stdout.splitlines()
    return any(f"({process}" in line for line in lines)
