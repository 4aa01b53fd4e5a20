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
from tests.lab.harness.redfish import Controller, make_authority
from tests.support.terminal import Terminal

WORKSTATION = Host(9)
#: Words that no message contains by chance.
BMC_PASSWORD, WRONG_PASSWORD = "Xq7-bmc-4kT9", "Zr2-bad-8mW5"
PASSWORD_FILE = "/root/bmc-password"
SCRIPT = "site.crm"
RUN = f"sudo hashell -f {SCRIPT}"
DRY_RUN = f"sudo hashell --dry-run -f {SCRIPT}"
#: ssh records the host keys that it sees, even if hashell only inspects the hosts.
SSH_FILES = ("root/.ssh/known_hosts",)
#: What a running cluster writes by itself.
CLUSTER_STATE = ("var/lib/pacemaker/", "var/lib/corosync/", "var/lib/postgresql/17/main/")
_RUN_TIMEOUT, _INTERRUPTION_TIMEOUT = 900, 180


@dataclass(frozen=True)
class Layout:
    """A site script and the hosts that it names."""

    example: str
    nodes: int
    has_voter: bool
    address: str
    system: str = "debian13"


WEB = Layout("site-web.crm", nodes=2, has_voter=True, address="192.0.2.100")
POSTGRESQL = Layout("site-postgresql.crm", nodes=3, has_voter=False, address="192.0.2.104")
PAF = Layout("site-postgresql-paf.crm", nodes=3, has_voter=False, address=POSTGRESQL.address)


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
        self.script = (REPO / "examples" / layout.example).read_text().replace("=192.0.2.20", f"={NET}.20")
        #: The output of all commands so far.
        self.transcript = ""
        self._switching = threading.Lock()
        self._stack = ExitStack()
        #: The controllers, by address.
        self.controllers: dict[str, Controller] = {}
        self.password = BMC_PASSWORD
        #: Where the administrator logs in.
        self.console = self.hosts[0]

    @classmethod
    @contextmanager
    def create(cls, layout: Layout) -> Iterator[Self]:
        """Yield a site on which nothing has run yet. The hosts remain afterwards, for their logs."""
        peerlab.down()
        site = cls(layout)
        site.controller.start()
        with site._stack as stack:
            stack.callback(site.controller.close)
            site._start_controllers(stack)
            site._create_hosts()
            yield site

    def run(self, command: str = RUN, *answers: tuple[str, str]) -> Result:
        """Run a command at the administrator's terminal. `answers` are pairs of a prompt and its answer."""
        began = time.monotonic()
        with self._open_terminal(command) as terminal:
            for prompt, answer in answers:
                terminal.expect(prompt, _RUN_TIMEOUT)
                terminal.line(answer)
            code = terminal.end(_RUN_TIMEOUT)
        print(f"exit code {code} after {time.monotonic() - began:.0f} s", flush=True)
        return Result(code, terminal.screen().replace("\r", ""))

    def refuse(self, *expected: str, ignored: tuple[str, ...] = ()) -> None:
        """Check that the script changes nothing, and prints one error for each of the `expected` patterns."""
        with self.expect_no_change(*SSH_FILES, *ignored):
            result = self.run()
        messages = re.split(r"^(?:\S+: )?(?=error: |warning: |note: )", result.output, flags=re.MULTILINE)
        errors = [" ".join(message.split()) for message in messages if message.startswith("error: ")]
        assert result.code != 0 and len(errors) == len(expected), result.output
        assert all(any(re.search(pattern, error) for error in errors) for pattern in expected), errors

    def succeed(self, command: str = RUN, *answers: tuple[str, str]) -> str:
        """Run a command that must succeed, and return its output."""
        result = self.run(command, *answers)
        assert result.code == 0, result.output
        return result.output

    def interrupt(self, point: str, victim: Host | None = None) -> None:
        """Run the script until it prints `point`. Then press Ctrl-C, or cut the victim's power until the run ends."""
        with self._open_terminal(RUN) as terminal:
            terminal.expect(point, _RUN_TIMEOUT)
            if victim:
                victim.kill()
            else:
                terminal.send("\x03")
            assert terminal.end(_INTERRUPTION_TIMEOUT) != 0
        if victim:
            self.power_on(victim)

    @contextmanager
    def _open_terminal(self, command: str) -> Iterator[Terminal]:
        """Log in with a terminal of 80 columns, and start a command."""
        account = f"{bare.ACCOUNT}@{self.console.name}"
        login = ("ssh", "-qtt", "-o", "ServerAliveInterval=5", account, f"stty cols 80; {command}")
        with closing(Terminal([str(PEERLAB), "run", str(WORKSTATION.number), *login], os.environ, HOME)) as terminal:
            try:
                yield terminal
            finally:
                output = terminal.screen().replace("\r\n", "\n")
                self.transcript += output
                print(f"{time.strftime('%X')} {account}$ {command}\n{output}", flush=True)
        assert "Traceback" not in output and "internal error" not in output

    def write_script(self, text: str) -> None:
        self.script = text
        self.console.write(f"/home/{bare.ACCOUNT}/{SCRIPT}", text)

    def write_password(self, password: str) -> None:
        self.console.write(PASSWORD_FILE, f"{password}\n")
        self.console.place(PASSWORD_FILE).chmod(0o600)

    def add_host(self) -> Host:
        """Install a further host with a controller, and make its name known. The script does not name it yet."""
        host = Host(len(self.names) + 1)
        self.names[host] = host.name
        for other in list(self.names)[:-1]:
            other.write("/etc/hosts", f"{other.read('/etc/hosts')}{admin.addresses(host.number)[0]} {host.name}\n")
        bare.create(host, self.names, self.layout.system)
        bare.authorize(self.console, bare.ACCOUNT, {host: host.name})
        self.start_controller(host)
        self.hosts.append(host)
        return host

    def name_in_script(self, host: Host) -> None:
        """Add a host to the script, as its administrator would."""
        script = self.script.replace(" --install", f" -N {host.name} --install")
        self.write_script(script.replace('controllers="', f'controllers="{host.name}={NET}.{200 + host.number} '))

    def reinstall(self, host: Host) -> None:
        """Let a host die, wait until the cluster knows that, and install it anew. It has other SSH keys then."""
        self.hold_boot(host)
        began = time.monotonic()
        host.kill()
        if host in self.hosts:
            self.wait_for_fencing(host, began)
        peerlab.peerlab("down", str(host.number))
        bare.create(host, self.names, self.layout.system)
        del self._held[host]
        for other in (WORKSTATION, *self.names):  # the MAC address is new, and a real installation outlasts the caches
            other.run("ip", "neigh", "flush", "to", admin.addresses(host.number)[0], check=True)
        if host == self.console:
            bare.install_hashell(host, self.layout.system)
            self._equip_console()
        else:
            bare.authorize(self.console, bare.ACCOUNT, {host: self.names[host]}, trusts=False)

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
        """Check that `cluster health` passes, that the drill has fenced the other nodes, and that the address is up."""
        self.succeed("sudo hashell cluster health")
        assert set(self.list_fenced()) == {host.name for host in self.hosts[1:]}
        assert len(self.list_holders(self.layout.address)) == 1

    def drill_first_node(self) -> None:
        """Follow the script's advice to drill node1 from node2, which proves a failover of the service."""
        first, second = self.hosts[:2]
        command = ("runuser", "-l", bare.ACCOUNT, "-c", f"sudo hashell cluster drill -y {first.name}")
        print(second.run(*command, timeout=_RUN_TIMEOUT, check=True).stdout, flush=True)
        assert first.name in self.list_fenced()
        assert self.list_holders(self.layout.address) not in ([], [first])
        self.succeed("sudo hashell cluster health")

    def check_repetition(self) -> None:
        """Check that another run of the script changes nothing, and neither does its dry run."""
        epoch = self._read_epoch()
        with self.expect_no_change(*CLUSTER_STATE):
            self.succeed()
            self.succeed(DRY_RUN)
        assert self._read_epoch() == epoch

    def check_secrecy(self, password: str) -> None:
        """Check that a password is in no output so far, and in no host's journal, logs or CIB."""
        assert password not in self.transcript
        assert password not in self.hosts[0].run("cibadmin", "--query", check=True).stdout
        places = ("/var/log", "/run/log", "/var/lib/pacemaker", "/var/lib/postgresql/17/main/log", "/etc")
        for host in self.names:
            journal = host.run("journalctl", "--all", "--output=export", check=True).stdout
            assert "sudo" in journal and password not in journal
            assert not host.run("grep", "-rlsF", "--exclude-dir=secrets", "-e", password, *places).stdout

    @contextmanager
    def occupy_address(self) -> Iterator[None]:
        """Give the service's address to the workstation."""
        address = (f"{self.layout.address}/24", "dev", "eth0")
        WORKSTATION.run("ip", "addr", "add", *address, check=True)
        try:
            yield
        finally:
            WORKSTATION.run("ip", "addr", "del", *address, check=True)

    @contextmanager
    def mistype_password(self) -> Iterator[None]:
        self.write_password(WRONG_PASSWORD)
        try:
            yield
        finally:
            self.write_password(BMC_PASSWORD)

    def _read_epoch(self) -> str:
        """Return the version of the CIB's configuration."""
        cib = self.hosts[0].run("cibadmin", "--query", check=True).stdout
        return cib.split(' epoch="')[1].partition('"')[0]

    def power_on(self, host: Host) -> None:
        """Power a host on, unless it is on."""
        with self._switching:
            if not is_on(host.number):
                self._boot(host)

    def _boot(self, host: Host) -> None:
        bare.switch_on(host, self.names, self.layout.system)

    def _start_controllers(self, stack: ExitStack) -> None:
        for host in self.hosts:
            self.start_controller(host)

    def start_controller(self, host: Host, offset: int = 200) -> str:
        """Start a node's Redfish controller, and return its address. It records its requests in the cluster's."""
        address, shared = f"{NET}.{offset + host.number}", self.controller
        add_controller_addresses(address)
        controller = Controller(address, (host.number,), shared.power, shared.folder, 443, self.password, shared.seen)
        controller.start()
        self._stack.callback(controller.close)
        self.controllers[address] = controller
        return address

    def _create_hosts(self) -> None:
        first = self.hosts[0]
        bare.create(first, self.names, self.layout.system)
        with ThreadPoolExecutor() as pool:
            installation = pool.submit(bare.install_hashell, first, self.layout.system)
            for host in list(self.names)[1:]:
                bare.create(host, self.names, self.layout.system)
            peerlab.peerlab("host", str(WORKSTATION.number), extras.workstation_image())
            installation.result()
        WORKSTATION.run("ip", "addr", "add", f"{admin.addresses(WORKSTATION.number)[0]}/24", "dev", "eth0", check=True)
        self._equip_console()

    def _equip_console(self) -> None:
        """Give the administrator a login, keys for the other hosts, the script and its files."""
        first = self.console
        bare.authorize(WORKSTATION, "root", {first: first.name})
        bare.authorize(first, bare.ACCOUNT, {host: name for host, name in self.names.items() if host != first})
        self.write_script(self.script)
        first.write("/root/bmc-ca.pem", make_authority(self.controller.folder).read_text())
        self.write_password(self.password)
