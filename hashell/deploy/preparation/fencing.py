"""Preparation of the nodes for fencing through management controllers, or with SBD."""

from __future__ import annotations

import base64
import http.client
import os
import re
import shlex
import ssl
from collections.abc import Iterator
from functools import partial

from hashell.client.diagnostics import Warned, failed
from hashell.client.fencing.targets import normalize_address
from hashell.client.host import Host, last_line
from hashell.client.secrets.files import Copy, read_copies, write_copies
from hashell.client.secrets.value_reader import STDIN, read_value, validate_value
from hashell.deploy.preparation import ipmi
from hashell.deploy.preparation.site import Facts, Node, Preparation, check_unused_disk, problem, read_disk
from hashell.deploy.preparation.tasks import SEARCH_PATH, Call, Command, File, Stage
from hashell.deploy.sbd import host_operations
from hashell.deploy.sbd.settings import parse_devices
from hashell.model.cib.secret_references import Secret
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.secrets import PLACEHOLDER
from hashell.model.text.decoding import decode_text
from hashell.model.values.scalars import is_true
from hashell.system.limited_reads import read_file

_SECONDS = 10
_CREDENTIALS = "check username= and the content of password_file="
_CERTIFICATE = (
    "give it a certificate for its address, and name the issuer's certificate with ca_file=; "
    "or accept any certificate with ssl_insecure=1 in place of ca_file="
)
_PEM_CERTIFICATE = r"-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----"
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


def _read_certificates(name: str) -> str:
    """Return the certificates of a PEM or DER file as PEM, without any private key. Raises HashellError."""
    try:
        data = read_file(os.path.expanduser(name))
        found = re.findall(_PEM_CERTIFICATE, decode_text(data)) or [ssl.DER_cert_to_PEM_cert(data).strip()]
        text = "".join(f"{certificate}\n" for certificate in found)
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=text)
    except (OSError, ValueError, TypeError) as error:
        cause = error.strerror if type(error) is not ssl.SSLError and isinstance(error, OSError) else ""
        raise failed(f"cannot read {name}: {cause or 'it is not a certificate'}", reason="cannot-read") from None
    return text


def _advise(failure: str) -> str:
    return _CERTIFICATE if "certificate" in failure.lower() else _CREDENTIALS


class PowerFencing(Preparation):
    """Installs a fence agent, stores its password as a secret, and tests each controller from the other nodes."""

    page = "docs/recipes/fencing.md"
    provides_fencing = True
    agent = ""
    default_port = 0
    #: Certificates that the nodes must trust before the agent can log in.
    authority = ""

    def inspect(self) -> None:
        pairs = (item.partition("=") for item in self.values["controllers"].replace(",", " ").split())
        self.controllers = {node: address for node, _, address in pairs}
        self.port = int(self.values["port"] or self.default_port)
        self.password, self._password_problem = "", ""
        try:
            self.password = _read_password(self.values["password_file"])
        except HashellError as error:
            self._password_problem = error.diagnostics[0].text()

    def list_packages(self) -> list[str]:
        return [self.agent.replace("fence_", "fence-agents-")]

    def derive_values(self) -> dict[str, str]:
        # With a third vote, the majority decides a partition, and a delay would only slow the recovery.
        return {"password": PLACEHOLDER, "delay": "" if self.site.has_third_vote else "10s"}

    def check(self) -> Iterator[Diagnostic]:
        if found := list(self._check_parameters()):
            yield from found
            return
        for problems in self.site.map_nodes(lambda node: list(self._check_reachable(node))).values():
            found += problems
        yield from found or self._check_logins()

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

    def _check_reachable(self, node: Node) -> Iterator[Diagnostic]:
        for target in self._list_targets(node):
            probe = ["timeout", str(_SECONDS), "bash", "-c", self.build_probe(), self.controllers[target]]
            if node.host.run(shlex.join(probe)).returncode:
                message = f"{node.name} gets no answer from {self._describe(target)} on port {self.port}"
                yield problem(message, "check the address, the route and any firewall", reason="host-unreachable")

    def _check_logins(self) -> Iterator[Diagnostic]:
        """Test each controller's login with the agent, on a peer that has it already, or else without it."""
        equipped = self.site.map_nodes(lambda node: Facts.read(node.host, f"echo agent $(command -v {self.agent})"))
        refused: dict[str, list[str]] = {}
        unchecked = []
        for target in self.controllers:
            peers = [node for node in self.site.nodes if node.name != target and equipped[node.name].get("agent")]
            uses_agent = peers and not self.authority
            failure = self._read_status(peers[0].host, target) if uses_agent else self.try_login(target)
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

    def _read_status(self, host: Host, target: str) -> str:
        """Return why the agent on a host does not find the target powered on, or ""."""
        options = {"action": "status", "ip": self.controllers[target], "ipport": self.port, **self.list_options()}
        options |= {"username": self.values["username"], "password": self.password}
        lines = "".join(f"{name}={value}\n" for name, value in options.items())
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
        copy = Copy.from_value(self.password)
        copies = {Secret(f"{self.values['id']}-{target}", "password"): copy for target in self.controllers}
        store = Call(
            "store the controllers' password as a secret",
            lambda host: write_copies(host, copies),
            lambda host: read_copies(host, copies) == copies,
        )
        return [tests, self.site.on_all(store)]

    def _describe_login(self, is_accepted: bool | None) -> str | None:
        if is_accepted is None:
            return None
        return "" if is_accepted else f"the login as {self.values['username']} is refused"

    def list_options(self) -> dict[str, str]:
        """Return the agent's parameters other than the address and the credentials."""
        raise NotImplementedError

    def build_probe(self) -> str:
        """Return a bash script that succeeds if the controller at $0 answers. A bare host has little else."""
        raise NotImplementedError

    def try_login(self, target: str) -> str | None:
        """Return why the login to a controller fails, "" if it succeeds, or None if only the agent can test it."""
        raise NotImplementedError


class Redfish(PowerFencing):
    """Verifies the controllers' certificates, unless the user declines.

    fence_redfish has no parameter for a CA or a fingerprint. It needs a certificate that names the controller's
    address, from an issuer in the node's trust store.
    """

    agent, default_port = "fence_redfish", 443

    def inspect(self) -> None:
        super().inspect()
        self._authority_problem = ""
        try:
            if self.values["ca_file"]:
                self.authority = _read_certificates(self.values["ca_file"])
        except HashellError as error:
            self._authority_problem = error.diagnostics[0].text()

    def _check_parameters(self) -> Iterator[Diagnostic]:
        yield from super()._check_parameters()
        if self.values["ca_file"] and self.list_options():
            message = "ca_file= has no effect with ssl_insecure=1"
            yield problem(message, "leave out one of them", reason="conflicting-arguments")
        elif self._authority_problem:
            hint = "name the certificate of the controllers' CA, or replace ca_file= with ssl_insecure=1 to accept any"
            yield problem(f"ca_file: {self._authority_problem}", hint, reason="cannot-read")

    def list_stages(self) -> list[Stage]:
        if not self.authority:
            return super().list_stages()
        file = File(f"/usr/local/share/ca-certificates/hashell-{self.values['id']}.crt", self.authority)
        trust = Command("trust the controllers' certificates", "update-ca-certificates")
        return [self.site.on_all(file, trust), *super().list_stages()]

    def list_options(self) -> dict[str, str]:
        return {"ssl_insecure": "1"} if is_true(self.values["ssl_insecure"]) else {}

    def build_probe(self) -> str:
        return f"exec 3<>/dev/tcp/$0/{self.port}"

    def try_login(self, target: str) -> str | None:
        context = ssl.create_default_context()
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # whether the agent is as strict depends on its libraries
        if self.authority:
            context.load_verify_locations(cadata=self.authority)
        if self.list_options():
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        login = base64.b64encode(f"{self.values['username']}:{self.password}".encode()).decode()
        connection = http.client.HTTPSConnection(self.controllers[target], self.port, timeout=_SECONDS, context=context)
        try:
            connection.request("GET", "/redfish/v1/Systems", headers={"Authorization": f"Basic {login}"})
            status = connection.getresponse().status
        except ssl.SSLCertVerificationError as error:
            return f"its certificate is not trusted: {error.verify_message.rstrip('.')}"
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()
        verdicts: dict[int, bool] = {
            http.client.OK: True,
            http.client.UNAUTHORIZED: False,
            http.client.FORBIDDEN: False,
        }
        return self._describe_login(verdicts.get(status))


class Ipmi(PowerFencing):
    agent, default_port = "fence_ipmilan", 623

    def list_options(self) -> dict[str, str]:
        return {"lanplus": "1"}

    def build_probe(self) -> str:
        request = "".join(f"\\x{byte:02x}" for byte in _IPMI_REQUEST)
        ask = f'printf "{request}" >&3; test "$(timeout 3 head -c 1 <&3 | wc -c)" = 1'
        return f"exec 3<>/dev/udp/$0/{self.port} && for try in 1 2 3; do {ask} && exit; done; exit 1"

    def try_login(self, target: str) -> str | None:
        address, user = self.controllers[target], self.values["username"]
        return self._describe_login(ipmi.is_accepted(address, self.port, user, self.password))


class Sbd(Preparation):
    """Installs sbd, and leaves the disks, the watchdog and the timeouts to `cluster init sbd`."""

    page = "docs/operate/fencing.md"
    provides_fencing = True

    def inspect(self) -> None:
        self._devices = list(parse_devices(self.values["devices"].split(",")))

    def list_packages(self) -> list[str]:
        return ["sbd", "fence-agents-sbd", "pacemaker-common"]

    def check(self) -> Iterator[Diagnostic]:
        for problems in self.site.map_nodes(lambda node: list(self._check_node(node))).values():
            yield from problems

    def _check_node(self, node: Node) -> Iterator[Diagnostic]:
        for path in self._devices:
            # `cluster init sbd` keeps the header of a disk that other clusters use.
            if node.host.run(f"head -c 8 {shlex.quote(path)}").stdout != b"SBD_SBD_":
                yield from check_unused_disk(node.name, path, read_disk(node.host, path), self._erased)
        watchdog = self.values["watchdog"]
        device, driver = (watchdog, "") if watchdog.startswith("/") else (host_operations.WATCHDOG, watchdog)
        try:
            host_operations.check_watchdog(node.host, device, driver)
        except HashellError as error:
            yield problem(error.diagnostics[0].text(), "name a device or driver with watchdog=", reason="no-watchdog")

    def list_stages(self) -> list[Stage]:
        erased = [shlex.quote(path) for path in self._devices if path in self._erased]
        return [{self.site.nodes[0].name: [Command(f"erase {path}", f"wipefs --all {path}") for path in erased]}]

    def list_command(self) -> list[str]:
        watchdog = ["-w", self.values["watchdog"]] if self.values["watchdog"] else []
        return ["cluster", "init", "sbd", *(word for path in self._devices for word in ("-s", path)), *watchdog]
