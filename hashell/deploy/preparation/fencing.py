"""Preparation of the nodes for fencing through management controllers."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Collection, Iterator, Sequence
from functools import partial
from itertools import islice

from hashell.client.diagnostics import Warned, failed
from hashell.client.fencing.targets import normalize_address
from hashell.client.host import Host, last_line
from hashell.client.secrets.files import Copy, read_copies, write_copies
from hashell.client.secrets.value_reader import STDIN, read_value, validate_value
from hashell.deploy.preparation import ipmi
from hashell.deploy.preparation.base import Preparation, Setting
from hashell.deploy.preparation.site import Facts, Node, problem
from hashell.deploy.preparation.tasks import SEARCH_PATH, Call, Stage
from hashell.model.cib.secret_references import Secret
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE, UNPROVED, read_proofs
from hashell.model.query.fencing import find_fence_devices
from hashell.model.secrets import PLACEHOLDER

PROBE_SECONDS = 10
_CREDENTIALS = "check username= and the content of password_file="
_CERTIFICATE = (
    "give it a certificate for its address, and name the issuer's certificate with ca_file=; "
    "or accept any certificate with ssl_insecure=1 in place of ca_file="
)
#: IPMI's Get Channel Authentication Capabilities, which needs no login.
_IPMI_REQUEST = bytes.fromhex("0600ff07000000000000000000092018c88100388e04b5")


def _read_password(name: str) -> str:
    """Return the password in a file. Raises HashellError."""
    # Standard input is not an option, because a script's checks and its run both read the file.
    password = read_value(f"./{name}" if name == STDIN else name, "the password")
    validate_value(password)
    if "\n" in password or "\r" in password:
        raise failed(f"{name} has more than one line", reason="invalid-secret")
    return password


def _advise(failure: str) -> str:
    return _CERTIFICATE if "certificate" in failure.lower() else _CREDENTIALS


class PowerFencing(Preparation):
    """Installs a fence agent, stores its password as a secret, and tests each controller from the other nodes.

    A repeated run does all that again if any node or device differs from what the wizard would make of it.
    """

    page = "docs/recipes/fencing.md"
    provides_fencing = True
    exempt = ("ip", "ipport", "username", "password", "ssl_insecure")
    agent = ""
    default_port = 0

    def inspect(self) -> None:
        pairs = (item.partition("=") for item in self.values["controllers"].replace(",", " ").split())
        found = {each.id: each for each in find_fence_devices(self.query)} if self.query else {}
        #: The parameters of the existing devices, by node.
        self.devices = {
            name: device.params
            for name in self.site.hosts
            if (device := found.get(self._name_device(name))) and device.agent == self.agent
        }
        # A node that the script no longer names keeps its controller until it is removed.
        self.controllers = {name: own["ip"] for name, own in self.devices.items() if "ip" in own}
        self.controllers |= {node: address for node, _, address in pairs}
        self.port = int(self.values["port"] or self.default_port)
        self.password, self._password_problem = "", ""
        self.password_flaw = ""  #: why the agent cannot send the password, which the wizard's parameter knows
        try:
            self.password = self._find_stored_password() or _read_password(self.values["password_file"])
        except HashellError as error:
            self._password_problem = error.diagnostics[0].text()

    def _name_device(self, node: str) -> str:
        return f"{self.values['id']}-{node}"

    def _list_secrets(self, nodes: Collection[str]) -> list[Secret]:
        return [Secret(self._name_device(node), "password") for node in nodes]

    def _is_lost(self, parameter: str) -> bool:
        """Return whether the devices exist, but this host lacks the file of a parameter, as after a reinstallation."""
        return bool(self.devices) and not os.path.lexists(os.path.expanduser(self.values[parameter]))

    def _find_stored_password(self) -> str:
        """Return the password that all existing devices share, if its file is lost."""
        members = [node for node in self.site.nodes if node.name not in self.site.newcomers]
        for node in members if self._is_lost("password_file") else ():
            values = {copy.value for copy in read_copies(node.host, self._list_secrets(self.devices)).values()}
            if len(values) == 1 and (password := values.pop()):
                message = f"{self.values['password_file']} does not exist, so the controllers keep their password"
                self.warnings.append(Warned(message=message))
                return password
        return ""

    def repeat(self, active: Sequence[str], barred: Collection[str], unfinished: Collection[str]) -> None:
        self.is_repeated = True
        has_changes = self.site.newcomers or unfinished or self.list_settings() or any(self._check_parameters())
        if not (has_changes or any(self.site.map_nodes(self.lacks_service).values())):
            self.targets = self.site.select([])

    def lacks_service(self, node: Node) -> bool:
        is_ready = node.name in self.devices and self._has_agent(node)
        return not (is_ready and self._has_secrets(node.host) and {*self.controllers} <= {*self.devices})

    def _has_agent(self, node: Node) -> bool:
        """Return whether a node can run the agent as the device will."""
        return bool(Facts.read(node.host, f"echo agent $(command -v {self.agent})").get("agent"))

    def _has_secrets(self, host: Host) -> bool:
        stored = read_copies(host, self._list_secrets(self.controllers))
        return all(copy.value == self.password for copy in stored.values())

    def _list_parameters(self, target: str) -> dict[str, str]:
        """Return the parameters that a repeated run changes, and the agent's options; "" is for one that is not set."""
        own = {"ip": self.controllers.get(target, ""), "ipport": self.values["port"], "password": PLACEHOLDER}
        return dict.fromkeys(self.exempt, "") | own | {"username": self.values["username"]} | self.list_options()

    def list_settings(self) -> list[Setting]:
        return [
            Setting(self._name_device(target), name, value)
            for target, present in self.devices.items()
            for name, value in self._list_parameters(target).items()
            if name in self.exempt and present.get(name, "") != value
        ]

    def list_recabled(self) -> list[str]:
        """Return the nodes whose devices get another controller."""
        moved = {each.resource for each in self.list_settings() if each.name in ("ip", "ipport")}
        return [name for name in self.devices if self._name_device(name) in moved]

    def list_devices(self) -> dict[str, str]:
        """Map each node to the id of its device."""
        return {name: self._name_device(name) for name in self.controllers}

    def list_packages(self, node: Node) -> list[str]:
        return ["fence-agents" if node.is_debian_12 else self.agent.replace("fence_", "fence-agents-")]

    def derive_values(self) -> dict[str, str]:
        # With a third vote, the majority decides a partition, and a delay would only slow the recovery.
        is_decided = self.site.has_third_vote or any("pcmk_delay_base" in own for own in self.devices.values())
        return {"password": PLACEHOLDER, "delay": "" if is_decided else "10s"}

    def check(self) -> Iterator[Diagnostic]:
        if found := list(self._check_parameters()):
            yield from found
            return
        for problems in self.site.map_nodes(lambda node: list(self._check_reachable(node))).values():
            found += problems
        yield from found or list(self._check_logins()) or self._check_proved()

    def _check_parameters(self) -> Iterator[Diagnostic]:
        names = list(self.site.hosts)
        if mistake := self._find_wrong_controller():
            example = " ".join(f"{name}=ADDRESS" for name in names)
            hint = f'give each node its own: controllers="{example}"'
            yield problem(f"controllers= {mistake}", hint, reason="invalid-value")
        if self.values["password"]:
            message = "with prepare=yes, the password is not part of the command"
            yield problem(message, "leave out password=, and use password_file=", reason="conflicting-arguments")
        if not self.password:
            hint = "write only the password into a file that only root can read"
            yield problem(f"password_file: {self._password_problem}", hint, reason="cannot-read")
        elif self.password_flaw:
            hint = "change it on the controllers, or use another account"
            yield problem(f"password_file: the password {self.password_flaw}", hint, reason="invalid-value")

    def _find_wrong_controller(self) -> str:
        """Return why the controllers do not match the nodes one to one, or ""."""
        if self.site.is_complete and (unknown := sorted(self.controllers.keys() - self.site.hosts.keys())):
            return f"names {unknown[0]}, which is not a node"
        if missing := [name for name in self.site.hosts if name not in self.controllers]:
            return f"has no address for {', '.join(missing)}"
        addresses = list(map(normalize_address, self.controllers.values()))
        if shared := [address for address in addresses if addresses.count(address) > 1]:
            return f"has the address {shared[0]} more than once"
        return ""

    def _list_targets(self, node: Node) -> list[str]:
        """Return the nodes that a node must be able to fence. Many servers cannot reach their own controller."""
        return [name for name in self.controllers if name != node.name]

    def _describe(self, *targets: str) -> str:
        names = ", ".join(f"{target} ({self.controllers[target]})" for target in targets)
        return f"the controller{'s' if len(targets) > 1 else ''} of {names}"

    def _locate(self, target: str) -> tuple[str, int]:
        """Return the host and the port of a controller, which its agent may take as HOST:PORT or [ADDRESS]."""
        if found := re.fullmatch(r"([^:]+):(\d+)", self.controllers[target]):
            return found[1], int(found[2])
        return self.controllers[target].strip("[]"), self.port

    def _check_reachable(self, node: Node) -> Iterator[Diagnostic]:
        for target in self._list_targets(node):
            address, port = self._locate(target)
            probe = ["timeout", str(PROBE_SECONDS), "bash", "-c", self.build_probe(), address, str(port)]
            if node.host.run(shlex.join(probe)).returncode:
                message = f"{node.name} gets no answer from {self._describe(target)} on port {port}"
                yield problem(message, "check the address, the route and any firewall", reason="host-unreachable")

    def _check_logins(self) -> Iterator[Diagnostic]:
        """Test each controller's login with the agent, on a peer that has it already, or else without it."""
        equipped = self.site.map_nodes(self._has_agent)
        refused: dict[str, list[str]] = {}
        unchecked = []
        for target in self.controllers:
            peers = [node for node in self.site.nodes if node.name != target and equipped[node.name]]
            failure = self._read_status(peers[0].host, target) if peers else self.try_login(target)
            if failure is None:
                unchecked.append(target)
            elif failure:
                refused.setdefault(failure, []).append(target)
        for cause, targets in refused.items():
            message = f"cannot use {self._describe(*targets)}: {cause}"
            yield problem(message, _advise(cause), reason="fencing-failed")
        if unchecked and not refused:
            message = f"the login to the controller of {', '.join(unchecked)} is checked once {self.agent} is installed"
            yield Warned(message=message)

    def _check_proved(self) -> Iterator[Diagnostic]:
        """Yield a problem for each proved controller that works, but would be replaced, as by an outdated script.

        Any running server's controller passes the tests, and the next drill would cut that server's power.
        """
        proofs = read_proofs(self.query) if self.query else {}
        for target in (name for name in self.list_recabled() if proofs.get(name) and name not in self.site.newcomers):
            present = {name: self.devices[target].get(name, "") for name in ("ip", "ipport")}
            peers = (node for node in self.site.nodes if node.name not in (target, *self.site.newcomers))
            if any(not self._read_status(peer.host, target, **present) for peer in islice(peers, 1)):
                message = f"{target} would lose its controller {present['ip']}, which is proved and still works"
                command = f"node attribute {target} set {PROOF_ATTRIBUTE} {UNPROVED}"
                yield problem(message, f"correct controllers=, or first run: {command}", reason="already-configured")

    def _read_status(self, host: Host, target: str, **overrides: str) -> str:
        """Return why the agent on a host does not find the target powered on, or ""."""
        added = {name: value for name, value in self.devices.get(target, {}).items() if not name.startswith("pcmk_")}
        options = added | self._list_parameters(target) | {"action": "status", "password": self.password} | overrides
        lines = "".join(f"{name}={value}\n" for name, value in options.items() if value)
        result = host.run(f"{SEARCH_PATH}; {self.agent} 2>&1", lines.encode())
        if result.returncode == 2 and b"OFF" in result.stdout:
            return f"it reports that its server is off, so it is not that of {target}"
        causes = (line for line in result.stdout.splitlines() if b"ERROR" in line and b"Please use '-h'" not in line)
        errors = b"\n".join(causes) or result.stdout
        reason = last_line(errors).rpartition("ERROR: ")[2].replace(self.password, "****")
        return reason if result.returncode else ""

    def _test_controller(self, target: str, host: Host) -> None:
        if failure := self._read_status(host, target):
            message = f"{host.name} cannot use {self._describe(target)}: {failure}"
            raise failed(message, _advise(failure), reason="fencing-failed")

    def list_stages(self) -> list[Stage]:
        tests = {
            node.name: [
                Call(f"test {self._describe(target)} with {self.agent}", partial(self._test_controller, target))
                for target in self._list_targets(node)
            ]
            for node in self.site.nodes
        }
        copies = dict.fromkeys(self._list_secrets(self.controllers), Copy.from_value(self.password))
        title = "store the controllers' password as a secret"
        store = Call(title, lambda host: write_copies(host, copies), self._has_secrets)
        return [tests, self.site.on_all(store)]

    def _describe_login(self, is_accepted: bool | None) -> str | None:
        if is_accepted is None:
            return None
        return "" if is_accepted else f"the login as {self.values['username']} is refused"

    def list_options(self) -> dict[str, str]:
        """Return the agent's parameters other than the address and the credentials."""
        raise NotImplementedError

    def build_probe(self) -> str:
        """Return a bash script that succeeds if the controller at $0, port $1, answers. A bare host has little else."""
        raise NotImplementedError

    def try_login(self, target: str) -> str | None:
        """Return why the login to a controller fails, "" if it succeeds, or None if only the agent can test it."""
        raise NotImplementedError


class Ipmi(PowerFencing):
    agent, default_port = "fence_ipmilan", 623

    def list_packages(self, node: Node) -> list[str]:
        return [*super().list_packages(node), "ipmitool"]

    def list_options(self) -> dict[str, str]:
        return {"lanplus": "1"}

    def build_probe(self) -> str:
        request = "".join(f"\\x{byte:02x}" for byte in _IPMI_REQUEST)
        ask = f'printf "{request}" >&3; test "$(timeout 3 head -c 1 <&3 | wc -c)" = 1'
        return f"exec 3<>/dev/udp/$0/$1 && for try in 1 2 3; do {ask} && exit; done; exit 1"

    def try_login(self, target: str) -> str | None:
        return self._describe_login(ipmi.is_accepted(*self._locate(target), self.values["username"], self.password))
