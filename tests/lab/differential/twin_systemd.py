"""Twins whose hosts have a real systemd, with services that note when they are started and stopped."""

from __future__ import annotations

import re

from tests.lab.differential.twins import Sight, Twin, prepare, ring
from tests.lab.harness import peerlab

_LOG = "/var/log/services"
#: What makes each service what it is, beside the notes.
SERVICES = {
    "good": "ExecStart=/bin/sleep 100000",
    "again": "ExecStart=/bin/sleep 100000\nRestart=always\nRestartSec=4",
    "slow": "ExecStart=/bin/sleep 100000\nExecStartPost=/bin/sleep 5\nExecStop=/bin/sleep 5",
    "broken": "Type=oneshot\nExecStart=/bin/false",
    "brief": "ExecStart=/bin/sleep 1",
    "once": "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true",
    "endless": "Type=notify\nExecStart=/bin/sleep 100000\nTimeoutStartSec=300",
    "deaf": "ExecStart=/bin/sh -c 'trap \"\" TERM; while :; do sleep 1; done'\nTimeoutStopSec=300",
}
_UNIT = f"""[Unit]
Description={{name}}
[Service]
{{what}}
ExecStartPre=/bin/sh -c 'echo {{name}} start >>{_LOG}'
ExecStopPost=/bin/sh -c 'echo {{name}} stop $SERVICE_RESULT >>{_LOG}'
"""


class SystemdTwin(Twin):
    def boot(self, place: int) -> None:
        host, number = self.hosts[place], place + 1
        ours = self.name == "hashelld"
        if ours:
            peerlab.make_ours_with_systemd(host, 2)
        else:
            peerlab.boot(host.number)
        prepare(host, number)
        host.write("/etc/corosync/corosync.conf", ring(host.number - number))
        for name, what in SERVICES.items():
            host.write(f"/etc/systemd/system/{name}.service", _UNIT.format(name=name, what=what))
        host.run("systemctl", "daemon-reload", check=True)
        host.run("systemctl", "start", "hashelld" if ours else "pacemaker", timeout=180, check=True)

    def look(self, told: str = "") -> Sight:
        sight = super().look(told)
        for lines in sight.parts.values():
            # Each says in its own words what systemd has answered.
            lines[:] = [re.sub(r"exit-reason=\S*", "", line) for line in lines]
        for number, host in enumerate(self.hosts, 1):
            sight.parts[f"node{number} services"] = host.read(_LOG).splitlines()
            host.write(_LOG, "")
            shown = host.run("systemctl", "is-active", *SERVICES).stdout.split()
            sight.parts[f"node{number} units"] = [" ".join(pair) for pair in zip(SERVICES, shown, strict=True)]
            left = host.run("sh", "-c", "cd /run/systemd/system; cat *.d/50-pacemaker.conf").stdout
            # hashell also orders the service against its own units.
            sight.parts[f"node{number} orders to systemd"] = re.sub(r" hashell\S*\.service", "", left).splitlines()
        return sight

    def forget(self) -> None:
        # Ours would go on to call a service failed that is told to stop and does not; Pacemaker loses sight of it.
        self.configure("")
        for host in self.hosts:
            host.run("systemctl", "kill", "-s", "KILL", "deaf")
        super().forget()
        for host in self.hosts:
            host.run("systemctl", "kill", "-s", "KILL", *SERVICES)
            host.run("systemctl", "stop", *SERVICES)
            # Pacemaker leaves some of its orders behind.
            host.run(
                "sh", "-c", "rm -rf /run/systemd/system/*.service.d; systemctl daemon-reload; systemctl reset-failed"
            )
            host.write(_LOG, "")
