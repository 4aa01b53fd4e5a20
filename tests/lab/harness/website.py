"""Lab sites: a cluster made with `hashell cluster init` and `join`, and a client outside it.

The hosts have systemd, nginx and 192.0.2.1N. The client is another host, at 192.0.2.19.
"""

from __future__ import annotations

import contextlib
import os
import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

from hashell.model.events import EventId
from tests.lab.harness import admin, extras, peerlab
from tests.lab.harness.fencing import add_controller_addresses, is_on
from tests.lab.harness.peerlab import HOME, REPO, Host, wait_for
from tests.lab.harness.redfish import PASSWORD as BMC_PASSWORD
from tests.lab.harness.redfish import Controller, Power, make_authority
from tests.lab.harness.stalls import EventLog

EXAMPLES = REPO / "examples"
VISITOR = Host(9)
#: The address of node N's management controller: 192.0.2.20N, as examples/fencing-redfish.crm has them.
CONTROLLER = "192.0.2.20{}"
#: Where a host's own page is, which names it, and what nginx adds to every page.
_PAGE = "/var/www/html/index.html"
_SERVER = "server {{ listen {listen}; root {root}; add_header X-Node $hostname always; }}\n"


def run(host: Host, *words: str, timeout: float = 400) -> str:
    """Run a hashell command, which must succeed, and return its output."""
    result = host.run("hashell", *words, timeout=timeout)
    said = result.stdout + result.stderr
    assert result.returncode == 0 and "Traceback" not in said and "internal error" not in said, f"{words}: {said}"
    return said


class Website:
    """Hosts 1 to `count` in one cluster, and the client host."""

    def __init__(self, hosts: list[Host]) -> None:
        self.hosts = hosts
        self.controllers: list[Controller] = []
        #: Block devices of this machine that the hosts share, and where.
        self._disks: list[tuple[str, str]] = []

    @classmethod
    @contextlib.contextmanager
    def up(cls, count: int, *, fenced: bool = False) -> Iterator[Website]:
        """Yield the empty cluster `site` with all nodes online. With `fenced`, each host has a controller."""
        site = cls(admin.boot(count, *([extras.disk_layer(), extras.fence_layer()] if fenced else [])))
        boot_client()
        try:
            if fenced:
                site.controllers = controllers(count, site.switch_on)
            site._make_cluster()
            yield site
        finally:
            for controller in site.controllers:
                controller.close()

    def _make_cluster(self) -> None:
        first, *others = self.hosts
        for host in self.hosts:
            serve(host, "/etc/nginx/sites-enabled/default", "80 default_server", str(Path(_PAGE).parent))
            host.write(_PAGE, f"this is {host.name}\n")
        run(first, "cluster", "init", "-y", "-n", "site", "-i", admin.addresses(1)[0])
        for host in others:
            run(host, "cluster", "join", "-y", "-c", first.name)
        run(first, "cluster", "enable", "--all")
        self.wait_online()

    def load(self, example: str) -> None:
        """Load a file of examples/ as it is."""
        host = self.alive()
        host.write(f"/root/{example}.crm", (EXAMPLES / f"{example}.crm").read_text())
        run(host, "configure", "load", "update", f"/root/{example}.crm")

    def add_fencing(self) -> None:
        """Apply examples/fencing-redfish.crm with its secrets, on hosts that trust the controllers."""
        for host in self.hosts:
            trust_controllers(host)
            host.run("update-ca-certificates", check=True)
            for name in ("power-node1", "power-node2"):
                host.write(f"/root/secrets/{name}/password", BMC_PASSWORD)
        first = self.alive()
        first.write("/root/fencing.crm", (EXAMPLES / "fencing-redfish.crm").read_text())
        run(first, "apply", "--secrets", "/root/secrets", "/root/fencing.crm")

    # --- hardware

    def switch_on(self, host: Host) -> None:
        """Power a host on again and start its enabled units."""
        admin.switch_on(host)
        for device, path in self._disks:
            _attach(host, device, path)
        admin.start_enabled(host)

    def reboot(self, host: Host) -> None:
        """Reboot a host through its systemd, and check that no action has failed and no node was fenced."""
        witness = next(other for other in self.hosts if other != host)
        run(witness, "-w", "resource", "cleanup")
        events = EventLog(self.hosts)
        admin.shut_down(host)
        run(witness, "cluster", "wait_for_startup", "120")
        status = run(witness, "status")
        assert "Failed Resource Actions" not in status, status
        assert not events.find(EventId.FENCING_REQUESTED, host)
        self.switch_on(host)
        self.wait_online()

    @contextlib.contextmanager
    def shared_disk(self, *paths: str, formatted: bool = True) -> Iterator[str]:
        """Provide a block device at `paths` on all hosts, optionally with ext4, and yield its outer path.

        It is a loop device, which is the same in all namespaces. It is detached once it is no longer mounted.
        """
        image = HOME / "shared.disk"
        image.unlink(missing_ok=True)
        with image.open("wb") as file:
            file.truncate(64 << 20)
        if formatted:
            subprocess.run(["mkfs.ext4", "-q", "-F", str(image)], check=True)
        words = ["losetup", "--find", "--show", str(image)]
        device = subprocess.run(words, check=True, capture_output=True, text=True).stdout.strip()
        self._disks += [(device, path) for path in paths]
        try:
            for host in self.hosts:
                for path in paths:
                    _attach(host, device, path)
            yield device
        finally:
            subprocess.run(["losetup", "--detach", device], check=False)
            image.unlink(missing_ok=True)

    # --- states

    def alive(self) -> Host:
        return next(host for host in self.hosts if is_on(host.number))

    def mon(self, *options: str) -> str:
        return self.alive().run("crm_mon", "-1", *options).stdout

    def wait_online(self, *hosts: Host) -> None:
        names = " ".join(host.name for host in hosts or self.hosts)
        wait_for(f"{names} online", lambda: f"Online: [ {names} ]" in self.mon(), 240)

    def settle(self) -> None:
        """Power on all hosts, clear past failures, and wait until the cluster is idle."""
        for host in self.hosts:
            if not is_on(host.number):
                self.switch_on(host)
        self.wait_online()
        run(self.alive(), "resource", "cleanup")
        run(self.alive(), "cluster", "wait_for_startup", "120")

    def forget(self) -> None:
        """Stop all resources and reset the configuration to that of a new cluster."""
        host = self.alive()
        run(host, "-w", "configure", "property", "stop-all-resources=true")
        wait_for("nothing runs", lambda: not re.search(r"Started|Promoted", self.mon()))
        run(host, "-F", "configure", "erase")
        run(host, "configure", "property", "stonith-enabled=false")

    # --- what the visitor sees

    def page(self, address: str) -> tuple[str, str]:
        """Return the answering node and its page, or two empty strings if there is no reply within 2 s."""
        done = VISITOR.run("curl", "-s", "-i", "-f", "-m", "2", f"http://{address}/")
        if done.returncode:
            return "", ""
        head, _, body = done.stdout.replace("\r", "").partition("\n\n")
        node = re.search(r"^X-Node: (\S+)$", head, re.MULTILINE)
        return (node[1] if node else "?"), body

    def served_by(self, address: str) -> str:
        return self.page(address)[0]

    def wait_served(self, address: str, *nodes: Host, seconds: float = 180) -> Host:
        """Wait until one of `nodes` (default: any) answers, and return it."""
        wanted = [host.name for host in nodes or self.hosts]
        found = wait_for(
            f"{address} served by {' or '.join(wanted)}",
            lambda: (name := self.served_by(address)) in wanted and name,
            seconds,
        )
        return next(host for host in self.hosts if host.name == found)

    def wait_silent(self, address: str) -> None:
        wait_for(f"nobody serves {address}", lambda: not self.served_by(address))

    def holders(self, address: str) -> list[Host]:
        """Return the running hosts that have the address."""
        return [
            host
            for host in self.hosts
            if is_on(host.number) and f" {address}/" in host.run("ip", "-o", "-4", "addr").stdout
        ]

    def only_server(self, address: str) -> Host:
        """Return the answering host, and assert that it alone has the address."""
        answering = self.wait_served(address)
        holders = self.holders(address)
        assert holders == [answering], f"{address} is at {holders}, and {answering.name} answers"
        return answering


def serve(host: Host, conf: str, listen: str, root: str) -> None:
    """Write an nginx server block, or a whole configuration with its own `pid` outside sites-enabled."""
    server = _SERVER.format(listen=listen, root=root)
    if "sites-enabled" not in conf:
        server = f"pid /run/nginx-{Path(conf).stem}.pid;\nevents {{}}\nhttp {{ {server.strip()} }}\n"
    host.write(conf, server)


def boot_client() -> None:
    """Boot the client host."""
    peerlab.peerlab("host", str(VISITOR.number), peerlab._image())
    address = f"{admin.addresses(VISITOR.number)[0]}/24"
    VISITOR.run("ip", "addr", "add", address, "dev", "eth0", check=True)


def controllers(count: int, on: Callable[[Host], None]) -> list[Controller]:
    """Start a management controller at its own address for each of `count` hosts. `on` powers a host on."""
    addresses = [CONTROLLER.format(number) for number in range(1, count + 1)]
    add_controller_addresses(*addresses)
    power = Power(is_on=is_on, off=lambda number: Host(number).kill(), on=lambda number: on(Host(number)))
    made = [Controller(address, (number,), power, HOME / "redfish", 443) for number, address in enumerate(addresses, 1)]
    for controller in made:
        controller.start()
    return made


def trust_controllers(host: Host) -> None:
    """Put the controllers' CA where `update-ca-certificates` finds it, which installing that package also runs."""
    host.write("/usr/local/share/ca-certificates/bmc.crt", make_authority(HOME / "redfish").read_text())


def main_process(host: Host, unit: str) -> str:
    """Return the main process id of a unit, in the host's namespace."""
    return host.run("systemctl", "show", "-p", "MainPID", "--value", unit, check=True).stdout.strip()


def process(host: Host, name: str) -> str:
    """Return the id, in the host's namespace, of the newest process with that name, or '' if there is none."""
    return host.run("pgrep", "-n", "-x", name[:15]).stdout.strip()


def _attach(host: Host, device: str, path: str) -> None:
    """Create the node of an outer block device on a host, as its udev would."""
    number = Path(device).stat().st_rdev
    make = f"mknod {device} b {os.major(number)} {os.minor(number)}"
    show = f"test -e {device} || {make}; mkdir -p {Path(path).parent}; ln -sf {device} {path}"
    host.run("sh", "-c", show, check=True)
