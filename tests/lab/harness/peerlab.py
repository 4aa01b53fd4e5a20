"""Lab hosts that run Corosync and Pacemaker or hashell in Linux namespaces, driven through tools/peerlab."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import TypeVar

from tests.support.patience import WaitTimeout, wait_until
from tests.support.prerequisites import describe_missing

HARNESS = Path(__file__).resolve().parent
REPO = HARNESS.parents[2]
PEERLAB = REPO / "tools" / "peerlab" / "peerlab"
HOME = Path(os.environ.get("PEERLAB_HOME", "/var/tmp/peerlab"))
#: Of the names of the hosts' network namespaces and cards.
PREFIX = os.environ.get("PEERLAB_PREFIX", "pl")
#: Bridges that some tests add: for a second link, and for the hosts on the other side of a partition.
SECOND_BRIDGE = f"{PREFIX}link1"
PARTITION_BRIDGE = f"{PREFIX}split"
#: The first three numbers of the hosts' addresses, and the bridge that joins them.
NET = os.environ.get("PEERLAB_NET", "10.78.0")
BRIDGE = os.environ.get("PEERLAB_BRIDGE", "plbr0")
#: Where our package and its libraries are on a lab host.
HOST_LIB = "/opt/hashell"
_PROGRAMS = {
    "hashell": "hashell.cli",
    "hashelld": "hashell.stack.hashelld",
    "hashell-remoted": "hashell.stack.remoted.main",
}
#: Programs that peerlab and the harness run on this machine, each with its Debian package.
REQUIRED_PROGRAMS = {
    "debootstrap": "debootstrap",
    "git": "git",
    "ip": "iproute2",
    "mkfs.ext4": "e2fsprogs",
    "mount": "mount",
    "nsenter": "util-linux",
    "openssl": "openssl",
    "pgrep": "procps",
}
T = TypeVar("T")


class LabError(RuntimeError):
    """The lab itself failed: a host did not start or a state was not reached in time."""


def missing() -> str:
    """Return the reason why the lab cannot run here, or '' if it can."""
    return describe_missing(REQUIRED_PROGRAMS)


def peerlab(*args: str, timeout: float = 600) -> str:
    """Run one peerlab command and return its output, or raise LabError with its message."""
    result = subprocess.run([str(PEERLAB), *args], capture_output=True, text=True, timeout=timeout, check=False)
    if result.returncode:
        raise LabError(f"peerlab {' '.join(args)}: {result.stderr.strip() or result.stdout.strip()}")
    return result.stdout


def boot(number: int, image: str = "") -> None:
    """Start a host with its own systemd, which manages only its own control groups.

    `image` replaces the Debian 13 image.

    Hosts that shared control groups would kill each other's daemons, because units have the same names everywhere.
    """
    mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    top = next(mount[1] for mount in mounts if mount[2] == "cgroup2")
    group = f"{top}/{PREFIX}{number}"
    enter = f"mkdir -p {group} && echo $$ >{group}/cgroup.procs && exec {PEERLAB} boot {number} {image}"
    result = subprocess.run(["sh", "-c", enter], capture_output=True, text=True, timeout=600, check=False)
    if result.returncode:
        raise LabError(f"peerlab boot {number}: {result.stderr.strip() or result.stdout.strip()}")


def wait_for(what: str, probe: Callable[[], T | None], seconds: float = 120.0, step: float = 0.2) -> T:
    """Return the first true value of `probe()`, or raise LabError with `what` at the deadline."""
    try:
        return wait_until(probe, what, interval=step, timeout=seconds)
    except WaitTimeout as error:
        raise LabError(str(error)) from None


def _compile(layer: Path, folder: Path) -> None:
    """Byte-compile a layer as an installation does, so that start-up time and memory match installed hosts."""
    words = ["python3", "-m", "compileall", "-q", "-j2", "-s", "/w", "-p", "/", f"/w/{folder.relative_to(layer)}"]
    subprocess.run([str(PEERLAB), "tool", *words], cwd=layer, capture_output=True, check=False)


def library_layer(image: str = "") -> Path:
    """Return an overlay directory with hashell and its libraries for an image's Python (default: Debian 13)."""
    return _build_library_layer(image)


@cache  # Rebuilding would remove the files under running hosts.
def _build_library_layer(image: str) -> Path:
    version = min(p.name for p in (Path(image or _image()) / "usr/lib").glob("python3.[0-9]*"))
    layer = HOME / f"hashell-{version}"
    target = layer / HOST_LIB.lstrip("/")
    stamp = layer / ".libraries"
    requirements = _requirements(version.removeprefix("python"))
    wanted = "\n".join(requirements)
    if not stamp.exists() or stamp.read_text() != wanted:
        shutil.rmtree(layer, ignore_errors=True)
        target.mkdir(parents=True)
        subprocess.run(
            [
                sys.executable,
                "-m",
                "pip",
                "install",
                "-qq",
                "--disable-pip-version-check",
                "--only-binary=:all:",
                "--python-version",
                version.removeprefix("python"),
                "--target",
                str(target),
                *requirements,
            ],
            check=True,
        )
        if not image:
            _compile(layer, target)
        stamp.write_text(wanted)
    shutil.rmtree(target / "hashell", ignore_errors=True)
    shutil.copytree(REPO / "hashell", target / "hashell", ignore=shutil.ignore_patterns("__pycache__"))
    if not image:
        _compile(layer, target / "hashell")
    for name, module in _PROGRAMS.items():
        script = layer / "usr/local/bin" / name
        script.parent.mkdir(parents=True, exist_ok=True)
        script.write_text(f'#!/bin/sh\nPYTHONPATH={HOST_LIB} exec python3 -P -m {module} "$@"\n')
        script.chmod(0o755)
    return layer


def _requirements(python: str) -> list[str]:
    import tomllib

    from tools.packages.libraries import select_requirements

    project = tomllib.loads((REPO / "pyproject.toml").read_text())["project"]
    return select_requirements([*project["dependencies"], *project["optional-dependencies"]["exporter"]], python)


@dataclass(frozen=True)
class Host:
    """One lab host, by its number; its address ends in that number and its name is `nodeN`."""

    number: int

    @property
    def name(self) -> str:
        return f"node{self.number}"

    def run(self, *command: str, timeout: float = 60, check: bool = False) -> subprocess.CompletedProcess[str]:
        result = subprocess.run(
            [str(PEERLAB), "run", str(self.number), *command],
            capture_output=True,
            text=True,
            errors="replace",
            timeout=timeout,
            stdin=subprocess.DEVNULL,
            check=False,
        )
        if check and result.returncode:
            raise LabError(f"{self.name}: {' '.join(command)}: {result.stderr.strip() or result.stdout.strip()}")
        return result

    def start_unit(self, unit: str) -> None:
        """Start a unit with retries, because systemd in a namespace sometimes refuses one that has just stopped."""
        wait_for(f"{unit} on {self.name}", lambda: self.run("systemctl", "start", unit).returncode == 0, 60, 1)

    @property
    def root(self) -> Path:
        """The live file tree of the host."""
        return Path(f"/proc/{(HOME / 'nodes' / str(self.number) / 'init.pid').read_text().strip()}/root")

    def place(self, path: str) -> Path:
        """Return the outer path of a path on the host, resolving its links from the host's root."""
        left, here = list(Path(path).parts), Path("/")
        while left:
            step = left.pop(0)
            if step in ("/", ".."):
                here = Path("/") if step == "/" else here.parent
                continue
            real = self.root / str(here / step).lstrip("/")
            if real.is_symlink():
                left = [*real.readlink().parts, *left]
            else:
                here = here / step
        return self.root / str(here).lstrip("/")

    def write(self, path: str, text: str) -> None:
        target = self.place(path)
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text)

    def read(self, path: str) -> str:
        try:
            return self.place(path).read_text(errors="replace")
        except OSError:
            return ""

    def kill(self) -> None:
        """Simulate a power loss. The host's peers receive no FIN or RST."""
        peerlab("kill", str(self.number))


def up_real(count: int, token: int = 1000, transport: str = "udpu") -> list[Host]:
    """Start `count` hosts with Corosync and Pacemaker."""
    peerlab("up", str(count), transport, str(token))
    return [Host(n) for n in range(1, count + 1)]


def up_real_with_shell(count: int, token: int = 1000, image: str = "") -> list[Host]:
    """Start hosts with an image's Corosync and Pacemaker (default: Debian 13), and hashell's shell beside them."""
    lower = f"{library_layer(image)}:{image or _image()}"
    conf = HOME / "corosync-shell.conf"
    conf.write_text(peerlab("conf", str(count), "udpu", str(token)))
    hosts = [Host(n) for n in range(1, count + 1)]
    for host in hosts:
        peerlab("host", str(host.number), lower)
    for host in hosts:
        peerlab("start", str(host.number), str(conf))
    return hosts


def up_ours(count: int, token: int = 1000, image: str = "") -> list[Host]:
    """Start `count` hosts with hashelld and Pacemaker's command-line tools."""
    hosts = [Host(n) for n in range(1, count + 1)]
    for host in hosts:
        boot_ours(host, count, token, image)
    return hosts


def up_mixed(real: int, ours: int, token: int = 1000, *, later: bool = False) -> list[Host]:
    """Start Pacemaker nodes and then hashell nodes on one ring. With `later`, a Pacemaker node becomes DC first."""
    total = real + ours
    conf = HOME / "corosync-mixed.conf"
    conf.write_text(peerlab("conf", str(total), "udpu", str(token)))
    hosts = [Host(n) for n in range(1, total + 1)]
    for host in hosts[:real]:
        peerlab("host", str(host.number), _image())
        peerlab("start", str(host.number), str(conf))
    if later:
        wait_for("a DC", lambda: "node" in hosts[0].run("crmadmin", "-D").stdout)
    for host in hosts[real:]:
        boot_ours(host, total, token)
    return hosts


def up_pacemaker_on_our_ring(count: int, token: int = 1000) -> list[Host]:
    """Start `count` hosts that run Pacemaker on hashell's membership daemon."""
    hosts = [Host(n) for n in range(1, count + 1)]
    for host in hosts:
        boot_pacemaker_on_our_ring(host, count, token)
    return hosts


def boot_ours(host: Host, count: int, token: int = 1000, image: str = "") -> None:
    """Create and start one hashell host of `count`, on other lower directories if `image` is given."""
    make_ours(host, count, token, image)
    start_ours(host)


def boot_pacemaker_on_our_ring(host: Host, count: int, token: int = 1000) -> None:
    """Create and start one host of `count` that runs Pacemaker on hashell's membership daemon."""
    make_ours(host, count, token)
    host.run("hashelld", "--only-ring", timeout=120, check=True)
    start_pacemaker(host)


def start_pacemaker(host: Host) -> None:
    """Start Pacemaker's pacemakerd on a running ring."""
    command = """mkdir -p /run/crm /var/log/pacemaker && chown hacluster:haclient /run/crm /var/log/pacemaker
    chmod 750 /run/crm; setsid pacemakerd -f >/var/log/pacemakerd.out 2>&1 </dev/null &"""
    host.run("sh", "-c", command, check=True)


def boot_ours_with_systemd(host: Host, count: int, token: int = 1000) -> None:
    """Create one host of `count` with systemd as its first process, and start hashelld as a service."""
    make_ours_with_systemd(host, count, token)
    host.run("systemctl", "start", "hashelld", timeout=180, check=True)


def make_ours_with_systemd(host: Host, count: int, token: int = 1000, image: str = "") -> None:
    """Create one host of `count` with systemd and the hashelld unit, without starting the unit."""
    boot(host.number, image)
    # A booted host takes one lower layer only: hashell's is copied onto it.
    shutil.copytree(library_layer(), host.root, symlinks=True, dirs_exist_ok=True)
    host.write("/etc/corosync/corosync.conf", peerlab("conf", str(count), "udpu", str(token)))
    host.write(
        "/etc/systemd/system/hashelld.service", (REPO / "hashell/deploy/host_setup/hashelld.service").read_text()
    )
    host.run("systemctl", "daemon-reload", check=True)


def make_ours(host: Host, count: int, token: int = 1000, image: str = "", release: str = "") -> None:
    """Create one hashell host of `count` without starting it. `release` is another Debian's image, for its Python."""
    peerlab("host", str(host.number), f"{library_layer(release)}:{image or release or _image()}")
    host.write("/etc/corosync/corosync.conf", peerlab("conf", str(count), "udpu", str(token)))


def _image() -> str:
    return peerlab("image", timeout=1800).strip().splitlines()[-1]


def start_ours(host: Host, *environment: str) -> None:
    """Start hashelld on a host, with additional NAME=VALUE environment variables."""
    words = " ".join(f"'{word}'" for word in environment)
    command = f"setsid env {words} hashelld --foreground >>/var/log/hashelld.out 2>&1 </dev/null &"
    host.run("sh", "-c", command, check=True)


def own_table() -> str:
    """Return the number of the routing table for this lab's bridge, or "" if there is no bridge."""
    try:
        return str(1000 + socket.if_nametoindex(BRIDGE))
    except OSError:
        return ""


def down() -> None:
    """Remove every host and bridge of the lab, and the outer host's routing rules for them."""
    one_rule = ["ip", "rule", "del", "lookup", own_table()]
    while own_table() and not subprocess.run(one_rule, capture_output=True, check=False).returncode:
        pass
    subprocess.run([str(PEERLAB), "down"], capture_output=True, timeout=600, check=False)
    for bridge in (SECOND_BRIDGE, PARTITION_BRIDGE):
        subprocess.run(["ip", "link", "del", bridge], capture_output=True, check=False)
