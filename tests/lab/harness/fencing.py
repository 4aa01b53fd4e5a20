"""A lab whose hosts are fenced through a simulated management controller."""

from __future__ import annotations

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

from tests.lab.harness import extras, peerlab
from tests.lab.harness.peerlab import BRIDGE, HOME, NET, PREFIX, Host, wait_for
from tests.lab.harness.redfish import PASSWORD, USER, Controller, Power, Seen

#: Says when and where the resource `web` was started last: by its agent, on a file system that a power loss empties.
STATE = "/run/web.state"
WEB = f"primitive web ocf:pacemaker:Dummy params state={STATE} op monitor interval=10s\n"


def mon(host: Host) -> str:
    return host.run("crm_mon", "-1").stdout


def is_on(number: int) -> bool:
    """Return whether a host's first process is alive. A system that is not a lab host is always on."""
    folder = HOME / "nodes" / str(number)
    if not folder.exists():
        return True
    with contextlib.suppress(OSError, ValueError):
        return Path(f"/proc/{int((folder / 'init.pid').read_text())}/root").is_dir()
    return False


class FencedLab:
    """Hosts 1 to `count` with hashell and Debian's fence agent, and their management controller."""

    def __init__(self, count: int, further: tuple[int, ...]) -> None:
        self.hosts = [Host(n) for n in range(1, count + 1)]
        self._image = extras.fence_agents()
        add_controller_addresses(f"{NET}.254")
        power = Power(is_on=is_on, off=self._off, on=self._boot)
        numbers = (*(host.number for host in self.hosts), *further)
        self.controller = Controller(f"{NET}.254", numbers, power, HOME / "redfish")

    @classmethod
    @contextlib.contextmanager
    def up(cls, count: int, further: tuple[int, ...] = ()) -> Iterator[FencedLab]:
        """Start the lab and yield it once all nodes are online."""
        lab = cls(count, further)
        lab.controller.start()
        try:
            for host in lab.hosts:
                lab._boot(host.number)
            lab.wait_online()
            yield lab
        finally:
            lab.controller.close()

    def _boot(self, number: int) -> None:
        peerlab.boot_ours(Host(number), len(self.hosts), image=self._image)

    def _off(self, number: int) -> None:
        Host(number).kill()

    def parameters(self, password: str = PASSWORD) -> str:
        """Return the parameters that all fence devices of this controller share."""
        return (
            f"ip={self.controller.address} ipport={self.controller.port} username={USER} password={password} "
            "ssl_insecure=1"
        )

    def configure(self, text: str, *options: str) -> None:
        self.hosts[0].write("/root/config.crm", text)
        words = ("hashell", "-F", *options, "configure", "load", "update", "/root/config.crm")
        done = self.hosts[0].run(*words, timeout=120)
        assert done.returncode == 0 and "Traceback" not in done.stderr, done.stderr

    # --- states

    def others(self, *hosts: Host) -> list[Host]:
        return [host for host in self.hosts if host not in hosts]

    def alive(self) -> Host:
        return next(host for host in self.hosts if is_on(host.number))

    def wait_online(self) -> None:
        wanted = f"Online: [ {' '.join(host.name for host in self.hosts)} ]"
        wait_for("all nodes online", lambda: wanted in mon(self.alive()), 240)

    def started_at(self, host: Host) -> float:
        """Return when `web` was started on the host, in seconds since the epoch, or 0 if it was not."""
        try:
            return (host.root / STATE.lstrip("/")).stat().st_mtime
        except OSError:
            return 0.0

    def active(self) -> Host:
        """Wait until `web` runs, and return its host."""
        return wait_for("web started", lambda: next((h for h in self.hosts if self.started_at(h)), None))

    def started_elsewhere(self, victim: Host, seconds: float = 240) -> tuple[Host, float]:
        """Wait until `web` starts on another host, and return that host and the start time."""
        return wait_for(
            f"web started elsewhere than on {victim.name}",
            lambda: next(((h, self.started_at(h)) for h in self.others(victim) if self.started_at(h)), None),
            seconds,
        )

    def run_web_on(self, host: Host) -> None:
        if self.active() == host:
            return
        host.run("hashell", "resource", "move", "web", host.name, "force", check=True)
        wait_for(f"web on {host.name}", lambda: self.started_at(host))
        host.run("hashell", "resource", "clear", "web", check=True)
        wait_for("web nowhere else", lambda: not any(self.started_at(h) for h in self.others(host)))

    def dc(self) -> Host:
        def found() -> Host | None:
            text = self.alive().run("crmadmin", "-D").stdout
            return next((host for host in self.hosts if host.name in text), None)

        return wait_for("a DC", found)

    def settle(self) -> None:
        """Reset the controller, power on all hosts, wait until `web` runs, and clear the history."""
        self.controller.calm()
        for host in self.hosts:
            if not is_on(host.number):
                self._boot(host.number)
        self.wait_online()
        self.active()
        any_host = self.hosts[0]
        any_host.run("crm_resource", "--cleanup", timeout=120)
        any_host.run("stonith_admin", "--cleanup", "--history", "*", check=True)
        wait_for("nothing to do", lambda: "S_IDLE" in any_host.run("crmadmin", "-S", self.dc().name).stdout, 120)
        self.controller.seen.clear()

    # --- what was seen

    def history(self, host: Host, target: str) -> str:
        return host.run("stonith_admin", "--history", target, "--verbose").stdout

    def orders(self, host: Host | None = None) -> list[str]:
        return [f"{seen.system} {seen.order}" for seen in self.controller.orders(host.number if host else None)]

    def wait_switched_on(self, host: Host) -> None:
        """Wait for the `on` of a host's reboot, which follows the result."""
        wait_for(f"{host.name} switched on", lambda: f"{host.number} On" in self.orders(host), 120)

    def last_order(self, host: Host) -> Seen:
        return self.controller.orders(host.number)[-1]


def add_controller_addresses(*addresses: str) -> None:
    """Give the outer host addresses on the lab's bridge, on which the controllers listen.

    Their replies are routed over the bridge, even if the outer host has another interface in the same network.
    """
    _ip("link", "add", BRIDGE, "type", "bridge")
    for address in addresses:
        _ip("addr", "add", f"{address}/24", "dev", BRIDGE)
    # A bridge otherwise borrows a port's address, so unplugging that host would hide the controllers from the others.
    _ip("link", "set", BRIDGE, "address", "02:00:00:00:00:fe", "up")
    table = peerlab.own_table()
    for address in addresses:
        _ip("route", "replace", f"{address.rpartition('.')[0]}.0/24", "dev", BRIDGE, "table", table)
        _ip("rule", "add", "from", address, "lookup", table)


def _ip(*words: str) -> None:
    """Run `ip`, and ignore the error if the change is already in place."""
    done = subprocess.run(["ip", *words], capture_output=True, text=True, check=False)
    if done.returncode and "exists" not in done.stderr and "assigned" not in done.stderr:
        raise peerlab.LabError(f"ip {' '.join(words)}: {done.stderr.strip()}")


def isolate(*numbers: int, isolated: bool) -> None:
    """Set bridge port isolation. Isolated hosts reach the controller on the outer host, but not each other."""
    for number in numbers:
        words = ["bridge", "link", "set", "dev", f"{PREFIX}v{number}", "isolated", "on" if isolated else "off"]
        subprocess.run(words, check=True)
