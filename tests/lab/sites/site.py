"""Bare hosts with management controllers, and an administrator who runs a site script from a workstation."""

from __future__ import annotations

import os
import re
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from typing import Self

from tests.lab.databases.cluster import Cluster
from tests.lab.harness import admin, bare, extras, peerlab
from tests.lab.harness.fencing import add_controller_addresses, is_on
from tests.lab.harness.peerlab import HOME, NET, PEERLAB, REPO, Host
from tests.lab.harness.redfish import Controller
from tests.support.terminal import Terminal

WORKSTATION = Host(9)
#: A word that no message contains by chance.
BMC_PASSWORD = "Xq7-bmc-4kT9"
PASSWORD_FILE = "/root/bmc-password"
SCRIPT = "site.crm"
RUN = f"sudo hashell -f {SCRIPT}"
_RUN_TIMEOUT = 900


@dataclass(frozen=True)
class Layout:
    """A site script and the hosts that it names."""

    example: str
    nodes: int
    has_voter: bool
    address: str


WEB = Layout("site-web.crm", nodes=2, has_voter=True, address="192.0.2.100")
POSTGRESQL = Layout("site-postgresql.crm", nodes=3, has_voter=False, address="192.0.2.104")


@dataclass(frozen=True)
class Result:
    code: int
    output: str


class Site(Cluster):
    """The hosts of a layout. Only node1 has hashell, the script and the controllers' password.

    The controllers are in the lab's own network, so that two labs can run at once. Their addresses are the only edit
    of the example.
    """

    def __init__(self, layout: Layout) -> None:
        super().__init__(layout.nodes, "", has_voter=layout.has_voter)
        self.layout = layout
        self.names = {host: host.name for host in self.hosts} | dict.fromkeys(self._voters, "witness")
        self.controller_addresses = [f"{NET}.{200 + host.number}" for host in self.hosts]
        self.script = (REPO / "examples" / layout.example).read_text().replace("=192.0.2.20", f"={NET}.20")
        #: The output of all commands so far.
        self.transcript = ""
        self._switching = threading.Lock()

    @classmethod
    @contextmanager
    def create(cls, layout: Layout) -> Iterator[Self]:
        """Yield a site on which nothing has run yet. The hosts remain afterwards, for their logs."""
        peerlab.down()
        site = cls(layout)
        site.controller.start()
        with ExitStack() as stack:
            stack.callback(site.controller.close)
            site._start_controllers(stack)
            site._create_hosts()
            yield site

    def run(self, command: str = RUN) -> Result:
        """Run a command on node1 at the administrator's terminal."""
        began = time.monotonic()
        with self.open_terminal(command) as terminal:
            code = terminal.end(_RUN_TIMEOUT)
        print(f"exit code {code} after {time.monotonic() - began:.0f} s", flush=True)
        output = terminal.screen().replace("\r", "")
        assert "Traceback" not in output and "internal error" not in output
        return Result(code, output)

    def succeed(self, command: str = RUN) -> str:
        """Run a command that must succeed, and return its output."""
        result = self.run(command)
        assert result.code == 0, result.output
        return result.output

    @contextmanager
    def open_terminal(self, command: str = RUN) -> Iterator[Terminal]:
        """Log in to node1 with a terminal of 80 columns, and start a command."""
        login = ("ssh", "-qtt", "-o", "ServerAliveInterval=5", f"{bare.ACCOUNT}@node1", f"stty cols 80; {command}")
        with closing(Terminal([str(PEERLAB), "run", str(WORKSTATION.number), *login], os.environ, HOME)) as terminal:
            try:
                yield terminal
            finally:
                output = terminal.screen().replace("\r\n", "\n")
                self.transcript += output
                print(f"{time.strftime('%X')} {bare.ACCOUNT}@node1$ {command}\n{output}", flush=True)

    def write_script(self, text: str) -> None:
        self.hosts[0].write(f"/home/{bare.ACCOUNT}/{SCRIPT}", text)

    def write_password(self, password: str) -> None:
        self.hosts[0].write(PASSWORD_FILE, f"{password}\n")
        self.hosts[0].place(PASSWORD_FILE).chmod(0o600)

    @contextmanager
    def expect_no_change(self, *ignored: str) -> Iterator[None]:
        """Check that the block restarts no host, and changes no file but those below `ignored`."""
        roots = [host.root for host in self.names]
        before = {host: bare.list_files(host, *ignored) for host in self.names}
        yield
        assert [host.root for host in self.names] == roots
        changed = {
            f"{name}:/{path}"
            for host, name in self.names.items()
            for path, _ in before[host].items() ^ bare.list_files(host, *ignored).items()
        }
        assert not changed, sorted(changed)

    def check_proven(self) -> None:
        """Check that `cluster health` passes, that a drill has fenced every node, and that the address is in use."""
        self.succeed("sudo hashell cluster health")
        assert set(self.list_fenced()) == {host.name for host in self.hosts}
        assert len(self.list_holders(self.layout.address)) == 1

    def read_epoch(self) -> str:
        """Return the version of the CIB's configuration."""
        cib = self.hosts[0].run("cibadmin", "--query", check=True).stdout
        return re.findall(r' epoch="(\d+)"', cib)[0]

    def power_on(self, host: Host) -> None:
        """Power a host on, unless it is on."""
        with self._switching:
            if not is_on(host.number):
                self._boot(host)

    def _boot(self, host: Host) -> None:
        bare.switch_on(host, self.names)

    def _start_controllers(self, stack: ExitStack) -> None:
        """Start a Redfish controller for each node. They record their requests in the cluster's controller."""
        add_controller_addresses(*self.controller_addresses)
        shared = self.controller
        for host, address in zip(self.hosts, self.controller_addresses):
            controller = Controller(address, (host.number,), shared.power, shared.folder, 443, BMC_PASSWORD, shared.seen)
            controller.start()
            stack.callback(controller.close)

    def _create_hosts(self) -> None:
        first = self.hosts[0]
        bare.create(first, self.names)
        with ThreadPoolExecutor() as pool:
            installation = pool.submit(bare.install_hashell, first)
            for host in list(self.names)[1:]:
                bare.create(host, self.names)
            peerlab.peerlab("host", str(WORKSTATION.number), extras.workstation_image())
            installation.result()
        WORKSTATION.run("ip", "addr", "add", f"{admin.addresses(WORKSTATION.number)[0]}/24", "dev", "eth0", check=True)
        bare.authorize(WORKSTATION, "root", {first: first.name})
        bare.authorize(first, bare.ACCOUNT, {host: name for host, name in self.names.items() if host != first})
        self.write_script(self.script)
        self.write_password(BMC_PASSWORD)
