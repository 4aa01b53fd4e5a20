"""Options of `cluster init` and `cluster join`, and their validation."""

from __future__ import annotations

from collections.abc import Callable
from ipaddress import ip_address

from hashell.client.diagnostics import failed
from hashell.deploy.sbd.settings import parse_devices
from hashell.lightclass import dataclass, field

TRANSPORTS = ("knet", "udpu")
_DEVICE = {"algorithm": ("ffsplit", "lms"), "tls": ("on", "off", "required")}


@dataclass
class Options:
    """The options of `cluster init` and `cluster join`."""

    yes: bool = False
    quiet: bool = False
    name: str = ""
    hosts: list[str] = field(default_factory=list)
    voters: list[str] = field(default_factory=list)  # the hosts that a new cluster gets as voters
    addresses: list[str] = field(default_factory=list)
    transport: str = ""
    admin: str = ""
    contact: str = ""
    ipv6: bool = False
    voter: bool = False  # join as a voter, which runs membership but no resources
    replaces: bool = False  # join in place of the node of the same name, possibly with other addresses
    agent: bool = True  # also authorize the keys held by ssh-agent
    install: bool = False  # install the hashell packages on hosts that lack them
    disks: list[str] = field(default_factory=list)  # shared disks for SBD
    watchdog: str = ""  #: a device, or the name of its driver
    stage: str = ""  # run only this stage
    #: the quorum device's sections `net` and `heuristics` of corosync.conf
    device: dict[str, str] = field(default_factory=dict)
    heuristics: dict[str, str] = field(default_factory=dict)
    terminal: bool = False  # ssh may prompt for a password
    #: decides whether to trust a host's changed SSH keys, given its name and their fingerprints
    trusts_key: Callable[[str, str], bool] | None = None
    force: bool = False
    accepts_timing: bool = False  # the user has accepted the risk of unsafe timeouts
    expects_fencing: bool = False  # a later line of the script configures fencing

    @property
    def cluster(self) -> str:
        """The name for the cluster being created: the one that the user gave, or `hacluster`."""
        return self.name or "hacluster"

    def set_option(self, name: str, value: str) -> None:
        """Store the value of a `cluster init` or `cluster join` option. Raises HashellError if it is invalid.

        A name of the form `section.key` sets a dictionary entry. Values of list options accumulate.
        """
        section, _, key = name.partition(".")
        old = getattr(self, section)
        if isinstance(old, dict):
            old[key] = value
        elif isinstance(old, list):
            old += value.split()
        else:
            setattr(self, name, value)
        if name == "name":
            check_name(value)

    def settle(self) -> None:
        """Validate the options of `cluster init` or `cluster join`, and fill in defaults. Raises HashellError."""
        if self.transport not in ("", *TRANSPORTS):
            raise failed(
                f"hashell does not support multicast transports ({self.transport})",
                "use -t udpu, or the default, knet, which is also encrypted",
                reason="unsupported-feature",
            )
        self.heuristics = _heuristics(self.heuristics.get("commands", ""), self.heuristics.get("mode", ""))
        if self.heuristics and not self.device:
            raise failed(
                "quorum device heuristics require a quorum server",
                "add --qnetd-hostname HOST",
                reason="missing-argument",
            )
        _finalize_device(self.device)
        if self.stage == "qdevice" and not self.device:
            raise failed(
                "missing quorum server", "cluster init qdevice --qnetd-hostname HOST", reason="missing-argument"
            )
        if self.stage == "admin" and not self.admin:
            raise failed(
                "missing administration IP address (a virtual IP for managing the cluster)",
                "cluster init admin -A ADDRESS",
                reason="missing-argument",
            )
        if self.stage == "sbd" and not self.disks:
            raise failed(
                "missing SBD device",
                "specify a disk that all nodes share: cluster init sbd -s DEVICE",
                reason="missing-argument",
            )
        self.disks = list(parse_devices(self.disks))
        try:
            ip_address(self.admin or "::")
        except ValueError:
            raise failed(
                f"-A {self.admin} is not an address", "for example: -A 192.0.2.100", reason="invalid-address"
            ) from None


def check_name(name: str) -> None:
    """Raise HashellError if `name` is not a valid cluster name."""
    if not name or any(c.isspace() or c in "{}:#" for c in name):
        raise failed(f"invalid cluster name '{name}'", "use letters, digits, . _ -", reason="invalid-name")


def _heuristics(commands: str, mode: str) -> dict[str, str]:
    """Return the quorum device's `heuristics` section. Raises HashellError for an invalid command or mode."""
    found: dict[str, str] = {}
    for number, command in enumerate(filter(None, map(str.strip, commands.split(";")))):
        if not command.startswith("/"):
            raise failed(
                f"heuristics command '{command}' needs an absolute path",
                'for example: --qdevice-heuristics "/usr/bin/ping -c 1 192.0.2.1"',
                reason="invalid-value",
            )
        program = command.split()[0].rpartition("/")[2]
        found[f"exec_{''.join(c for c in program if c.isalnum())}{number}"] = command
    if mode not in ("", "on", "sync", "off"):
        raise failed(f"invalid heuristics mode '{mode}'", "use on, sync or off", reason="invalid-value")
    if mode and not found:
        raise failed(
            "a heuristics mode requires heuristics commands",
            "add --qdevice-heuristics COMMAND",
            reason="missing-argument",
        )
    return {"mode": mode or "sync", **found} if found else {}


def _finalize_device(device: dict[str, str]) -> None:
    """Fill in the defaults of the quorum device options. Raises HashellError if they are invalid."""
    if not device:
        return
    if "host" not in device:
        raise failed(
            "quorum device options require a quorum server", "add --qnetd-hostname HOST", reason="missing-argument"
        )
    for key, allowed in _DEVICE.items():
        if device.setdefault(key, allowed[0]) not in allowed:
            raise failed(
                f"invalid quorum device {key} '{device[key]}'", f"one of {', '.join(allowed)}", reason="invalid-value"
            )
    breaker = device.get("tie_breaker", "lowest")
    if breaker not in ("lowest", "highest") and not breaker.isdigit():
        raise failed(f"'{breaker}' is not a valid tie breaker", "lowest, highest or a node id", reason="invalid-value")
    port = device.get("port", "5403")
    if not port.isdigit() or not 0 < int(port) < 65536:
        raise failed(f"'{port}' is not a port", "for example: --qdevice-port 5403", reason="invalid-value")
