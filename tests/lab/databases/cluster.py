"""A cluster installed from hashell's packages, with fully qualified host names, Redfish fencing and no Pacemaker."""

from __future__ import annotations

import re
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace

from tests.lab.harness import admin, peerlab
from tests.lab.harness.fencing import add_controller_addresses, is_on
from tests.lab.harness.guide import Step, perform
from tests.lab.harness.peerlab import BRIDGE, HOME, NET, PREFIX, Host, wait_for
from tests.lab.harness.redfish import PASSWORD, SYSTEMS, USER, Controller, Power
from tests.lab.harness.website import run

_DOMAIN = "example.com"
_COROSYNC_TOKEN_MS = 3000  # its default, to which it adds 650 ms for a third node


class Cluster:
    """The hosts and the management controller that switches their power.

    Node names are short, so an agent that takes `uname -n` for its node name fails.
    """

    def __init__(self, count: int, image: str, *, has_voter: bool = False) -> None:
        self.hosts = [Host(number) for number in range(1, count + 1)]
        self._voters = [Host(count + 1)] if has_voter else []
        #: Called before the controller switches a host off, which it can delay.
        self.before_power_off: Callable[[Host], object] = lambda _host: None
        self._image = image
        add_controller_addresses(f"{NET}.254")
        #: The hosts whose boot is held, and whether the controller has switched each on.
        self._held: dict[Host, bool] = {}
        power = Power(
            lambda number: self._held.get(Host(number), False) or is_on(number),
            lambda number: self._power_off(Host(number)),
            lambda number: self._switch_on(Host(number)),
        )
        self.controller = Controller(f"{NET}.254", tuple(host.number for host in self.hosts), power, HOME / "redfish")

    @classmethod
    @contextmanager
    def start(cls, count: int, image: str, token: int | None = None, *, has_voter: bool = False) -> Iterator[Cluster]:
        """Yield a new cluster that has only its fence devices. The hosts remain afterwards, for their logs.

        `token` replaces the token timeout that `cluster init` chooses, in milliseconds.
        """
        peerlab.down()
        cluster = cls(count, image, has_voter=has_voter)
        cluster.controller.start()
        try:
            cluster._set_up(token)
            yield cluster
        finally:
            cluster.controller.close()

    def run_steps(self, steps: Iterable[Step], *leading: Host) -> None:
        """Run commands of a recipe, with the `leading` hosts in the roles of its node1, node2 and so on."""
        order = [*leading, *self.list_others(*leading)]
        roles = {role.name: host for role, host in zip(self.hosts, order)}

        def rename(text: str) -> str:
            return re.sub(r"\bnode\d\b", lambda match: roles[match[0]].name, text)

        for step in steps:
            renamed = replace(step, command=rename(step.command), printed=tuple(map(rename, step.printed)))
            print(f"{time.strftime('%X')} {rename(step.prompt)}# {renamed.command}", flush=True)
            print(perform(renamed, roles), flush=True)

    def list_others(self, *hosts: Host) -> list[Host]:
        return [host for host in self.hosts if host not in hosts]

    def list_holders(self, address: str) -> list[Host]:
        """Return the running hosts that have an IP address."""
        return [host for host in self.hosts if f" {address}/" in host.run("ip", "-o", "-4", "address").stdout]

    @contextmanager
    def partition(self, victim: Host) -> Iterator[None]:
        """Disconnect `victim` from the other nodes and the fence devices.

        Its link stays up. In a two-node cluster it also keeps quorum, so only fencing stops it.
        """
        port = ["ip", "link", "set", f"{PREFIX}v{victim.number}"]
        subprocess.run([*port, "nomaster"], check=True)
        try:
            yield
        finally:
            subprocess.run([*port, "master", BRIDGE], check=True)

    def power_on(self, host: Host) -> None:
        self._boot(host)
        admin.start_enabled(host)

    def hold_boot(self, host: Host) -> None:
        """Keep a host in its firmware when the controller switches it on, until `finish_boot`."""
        self._held[host] = False

    def finish_boot(self, host: Host) -> float:
        """Boot a held host, and return the monotonic time at which its services began to start."""
        self._boot(host)
        del self._held[host]
        booted = time.monotonic()
        admin.start_enabled(host)
        return booted

    def reboot(self, host: Host) -> None:
        """Reboot a host through its systemd, and start its enabled units."""
        admin.shut_down(host)
        self.power_on(host)

    def cut_all_power(self) -> None:
        """Power all hosts off and on. Their cluster services start together, so that none is fenced for being late."""
        for host in self.hosts:
            host.kill()
        for host in self.hosts:
            self._boot(host)
        for host in self.hosts:
            admin.start_enabled(host)

    def check_no_alarm(self) -> None:
        """Check that `cluster health` passes on every node."""
        for host in self.hosts:
            report = host.run("hashell", "cluster", "health", timeout=180)
            assert report.returncode == 0, report.stdout + report.stderr

    def list_fenced(self) -> list[str]:
        """Return the names of the nodes that a fence agent has rebooted, in order."""
        return [Host(seen.system).name for seen in self.controller.orders() if seen.order == "On"]

    def wait_for_fencing(self, victim: Host, since: float) -> float:
        """Wait until a fence agent has rebooted `victim`, and return when it was confirmed to be off.

        Recovery may begin then. Both times are on the monotonic clock.
        """
        offset = time.time() - time.monotonic()

        def is_switched_on() -> bool:
            return any(seen.order == "On" for seen in self.controller.orders(victim.number, since + offset))

        wait_for(f"fencing of {victim.name}", is_switched_on)
        return self.controller.find_off_confirmation(victim.number, since + offset) - offset

    def _set_up(self, token: int | None) -> None:
        first = self.hosts[0]
        for host in self.hosts + self._voters:
            self._boot(host)
        admin.exchange_keys(self.hosts + self._voters)
        self._form(token)
        for host in self._voters:
            run(host, "cluster", "join", "-y", "-c", first.name, "--voter")
        devices = "".join(
            f"primitive power-{host.name} stonith:fence_redfish params pcmk_host_list={host.name} "
            f"ip={self.controller.address} ipport={self.controller.port} systems_uri={SYSTEMS}/{host.number} "
            f"username={USER} password={PASSWORD} ssl_insecure=1\n"
            for host in self.hosts
        )
        # Every host sees the load average of the whole machine.
        first.write("/root/fencing.crm", f"{devices}property stonith-enabled=true load-threshold=1000%\n")
        run(first, "configure", "load", "update", "/root/fencing.crm")

    def _form(self, token: int | None) -> None:
        first, *others = self.hosts
        owners = first.run("dpkg", "-S", "*bin/corosync", "*bin/pacemakerd", "*bin/crm_attribute").stdout
        assert all(line.startswith("hashell") for line in owners.splitlines()), owners
        joining = [word for host in others for word in ("-N", host.name)]
        run(first, "cluster", "init", "-y", "-n", "db", "-i", admin.addresses(first.number)[0], *joining)
        if token:
            run(first, "corosync", "set", "totem.token", str(token))
            run(first, "corosync", "push")
            run(first, "corosync", "reload")

    def _boot(self, host: Host) -> None:
        admin.switch_on(host, self._image)
        known = self.hosts + self._voters
        names = "".join(f"{admin.addresses(h.number)[0]} {h.name}.{_DOMAIN} {h.name}\n" for h in known)
        host.write("/etc/hosts", f"127.0.0.1 localhost\n{names}")
        host.run("hostname", f"{host.name}.{_DOMAIN}", check=True)
        # Lab hosts stop at basic.target, where pam_nologin still rejects the database accounts.
        host.start_unit("systemd-user-sessions")

    def _switch_on(self, host: Host) -> None:
        if host in self._held:
            self._held[host] = True
        else:
            self.power_on(host)

    def _power_off(self, host: Host) -> None:
        self.before_power_off(host)
        if self._held.get(host):
            self._held[host] = False
        else:
            host.kill()


class PacemakerCluster(Cluster):
    """The same hosts with Corosync and Pacemaker, which a node does not start at boot. `image` must have both."""

    def _form(self, token: int | None) -> None:
        conf = peerlab.peerlab("conf", str(len(self.hosts)), "knet", str(token or _COROSYNC_TOKEN_MS))
        for host in self.hosts:
            host.write("/etc/corosync/corosync.conf", conf)
            host.run("systemctl", "start", "--no-block", "pacemaker", check=True)
        online = f"Online: [ {' '.join(host.name for host in self.hosts)} ]"
        wait_for("all nodes online", lambda: online in self.hosts[0].run("crm_mon", "-1").stdout, step=1)
