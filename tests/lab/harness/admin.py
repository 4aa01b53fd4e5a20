"""Hosts that are ready for `cluster init`: they have systemd, addresses, and root ssh to each other."""

from __future__ import annotations

import os
import stat
import subprocess
from pathlib import Path

from tests.lab.harness import extras, peerlab
from tests.lab.harness.peerlab import Host, wait_for

#: Networks of each host besides the lab's own, by their beginnings: those of the manual's examples.
NETWORKS = ("192.0.2", "198.51.100")


def addresses(number: int) -> list[str]:
    """Return a host's additional addresses. For example, node1 has 192.0.2.11."""
    return [f"{network}.{10 + number}" for network in NETWORKS]


def boot(count: int, *layers: Path) -> list[Host]:
    """Boot hosts without a cluster, on which root has passwordless ssh to each other host.

    `layers` are installed in addition to ssh, booth and hashell.
    """
    hosts = [Host(number) for number in range(1, count + 1)]
    for host in hosts:
        switch_on(host)
        # A booted host takes one lower layer only: the others are copied onto it.
        for layer in (extras.admin_layer(), peerlab.library_layer(), *layers):
            copy_layer(layer, host)
        # Debian enables nginx at installation, but only the cluster may start it.
        host.run("systemctl", "disable", "nginx", check=True)
    exchange_keys(hosts)
    return hosts


def start_enabled(host: Host) -> None:
    """Start the units that start at boot: ssh, and hashelld if it is enabled."""
    allow_user_logins(host)
    host.start_unit("ssh")
    if host.run("systemctl", "is-enabled", "hashelld").stdout.strip() == "enabled":
        host.run("systemctl", "start", "--no-block", "hashelld", check=True)


def allow_user_logins(host: Host) -> None:
    """Admit users other than root, as systemd does at the end of a full boot."""
    host.run("rm", "-f", "/run/nologin", check=True)


def switch_on(host: Host, image: str = "") -> None:
    """Power a host on with the files that it had before."""
    peerlab.boot(host.number, image)
    # systemd has taken the name of the image.
    host.write("/etc/hostname", f"{host.name}\n")
    host.run("hostname", host.name, check=True)
    for address in addresses(host.number):
        host.run("ip", "addr", "add", f"{address}/24", "dev", "eth0", check=True)


def shut_down(host: Host, seconds: float = 600) -> None:
    """Run `systemctl reboot` on a host, and wait until it is down. The caller switches it on again."""
    root = host.root
    host.run("systemctl", "reboot")
    wait_for(f"the shutdown of {host.name}", lambda: not root.is_dir(), seconds)
    host.kill()  # Its network namespace outlives it.


def copy_layer(layer: Path, host: Host) -> None:
    """Copy a layer onto a host, keeping file owners and applying the layer's deletions."""
    gone = [
        str(Path(folder, name).relative_to(layer))
        for folder, _, names in os.walk(layer)
        for name in names
        if _marks_deletion(Path(folder, name))
    ]
    root = str(host.root)
    # Links are followed as on the host, not as on this machine.
    if gone:
        subprocess.run(["chroot", root, "rm", "-rf", "--", *(f"/{path}" for path in gone)], check=True)
    leave = [f"--exclude=./{path}" for path in gone]
    pack = ["tar", "-C", str(layer), "--numeric-owner", "--anchored", *leave, "-c", "."]
    unpack = ["chroot", root, "tar", "-C", "/", "--numeric-owner", "--keep-directory-symlink", "-xp"]
    with subprocess.Popen(pack, stdout=subprocess.PIPE) as packed:
        subprocess.run(unpack, stdin=packed.stdout, check=True)


def _marks_deletion(path: Path) -> bool:
    """Return whether a path is an overlay whiteout, which is a character device."""
    return stat.S_ISCHR(path.lstat().st_mode)


def forbid_root_login(host: Host) -> None:
    """Create the user `admin`, and make sshd refuse root from its next start."""
    host.write("/etc/ssh/sshd_config.d/root.conf", "PermitRootLogin no\n")
    host.run("useradd", "--create-home", "--shell", "/bin/bash", "admin", check=True)
    allow_user_logins(host)


def exchange_keys(hosts: list[Host]) -> None:
    """Authorize each root's key on all hosts, and make each host key known to all."""
    for host in hosts:
        host.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "/root/.ssh/id_ed25519", check=True)
        host.run("sh", "-c", "rm -f /etc/ssh/ssh_host_*; ssh-keygen -A", check=True)
        host.start_unit("ssh")
    authorized = "".join(host.read("/root/.ssh/id_ed25519.pub") for host in hosts)
    known = "".join(f"* {host.read('/etc/ssh/ssh_host_ed25519_key.pub')}" for host in hosts)
    for host in hosts:
        host.write("/root/.ssh/authorized_keys", authorized)
        host.write("/root/.ssh/known_hosts", known)
        host.run("chmod", "600", "/root/.ssh/authorized_keys", check=True)
    for host in hosts:
        for other in hosts:
            words = ("ssh", "-o", "BatchMode=yes", other.name, "true")
            wait_for(f"ssh from {host.name} to {other.name}", lambda: host.run(*words).returncode == 0, 30)  # noqa: B023
