"""Debian hosts as an installer leaves them: systemd, sshd without root login, and the sudo account `admin`.

They have no cluster software, no services and no Python. apt installs from a partial copy of Debian's archive on their
disk. As on any Debian host, it adds recommended packages and starts the services that it installs.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from tests.lab.harness import admin, debian_images, extras, packaged
from tests.lab.harness.peerlab import HOME, Host, LabError
from tools.packages import repository
from tools.packages.contents import Release

ACCOUNT = "admin"
_INSTALLED = ("systemd", "systemd-sysv", "libpam-systemd", "dbus", "openssh-server", "sudo", "iproute2", "procps")
#: What the archive offers besides hashell's dependencies. Pacemaker is there so that apt can choose it by mistake.
_OFFERED = ("nginx", "curl", "postgresql", "resource-agents-paf", "ipmitool", "iputils-arping", "iputils-ping",
            "pacemaker", "python3", "rsync")  # fmt: skip
#: The fence agents of each release. A minus withholds a recommended package: the agents of all clouds, and settings
#: that would reach this machine's kernel.
_BY_RELEASE = {
    "debian12": ("fence-agents",),
    "debian13": ("fence-agents-redfish", "fence-agents-ipmilan", "fence-agents-", "linux-sysctl-defaults-"),
}
_ARCHIVE = "srv/debian"
_DOWNLOAD = """
set -e
image=$1 scratch=$2; shift 2
mkdir -p "$scratch/upper" "$scratch/work" "$scratch/root"
mount -t overlay overlay -o "lowerdir=$image,upperdir=$scratch/upper,workdir=$scratch/work" "$scratch/root"
mount --rbind /dev "$scratch/root/dev"
mkdir -p "$scratch/root/downloads/partial"
chroot "$scratch/root" apt-get update -q
chroot "$scratch/root" apt-get install -y --download-only -o Dir::Cache::archives=/downloads "$@"
"""
#: What an idle host or a login writes. dpkg's log is compared nevertheless.
_VOLATILE = ("var/log/", "var/tmp/", "var/lib/systemd/", "var/lib/wtmpdb/", "var/lib/lastlog/", "var/lib/sudo/",
             f"home/{ACCOUNT}/.sudo_as_admin_successful")  # fmt: skip
_DPKG_LOG = "var/log/dpkg.log"


def create(host: Host, names: Mapping[Host, str], system: str) -> None:
    """Boot a new host. `names` has the name of every host of its site."""
    admin.switch_on(host, _build_image(system))
    # The image was built with this machine's apt settings, and without starting services.
    host.run("sh", "-c", "rm -rf /usr/sbin/policy-rc.d /etc/apt/apt.conf.d/* /var/lib/apt/lists/*", check=True)
    suite = extras.packages_release(system).suite
    host.write("/etc/apt/sources.list", f"deb [trusted=yes] file:/{_ARCHIVE} {suite} main\n")
    host.write("/etc/resolv.conf", "")
    host.write("/etc/dpkg/dpkg.cfg.d/lab", "force-unsafe-io\n")  # The hosts lose no unsynced writes anyway.
    host.run("sh", "-c", "rm /etc/ssh/ssh_host_*; ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key")
    admin.forbid_root_login(host)
    host.write(f"/etc/sudoers.d/{ACCOUNT}", f"{ACCOUNT} ALL=(ALL) NOPASSWD: ALL\n")
    _finish_boot(host, names)


def switch_on(host: Host, names: Mapping[Host, str], system: str) -> None:
    """Power a host on again, and start all its enabled units."""
    admin.switch_on(host, _build_image(system))
    _finish_boot(host, names)


def _finish_boot(host: Host, names: Mapping[Host, str]) -> None:
    entries = "".join(f"{admin.addresses(each.number)[0]} {name}\n" for each, name in names.items())
    host.write("/etc/hosts", f"127.0.0.1 localhost\n{entries}")
    host.write("/etc/hostname", f"{names[host]}\n")
    host.run("hostname", names[host], check=True)
    host.run("systemctl", "start", "--no-block", "multi-user.target", check=True)
    host.run("systemctl", "start", "ssh", "systemd-user-sessions", check=True)


def authorize(source: Host, user: str, names: Mapping[Host, str], *, trusts: bool = True) -> None:
    """Give a user of `source` a key for the sudo account of the named hosts, as ssh-keygen and ssh-copy-id would.

    Unless the user `trusts` the hosts' own keys, the known hosts stay as they are.
    """
    generate = "test -e ~/.ssh/id_ed25519 || ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519"
    key = _run_as(source, user, f"{generate} && cat ~/.ssh/id_ed25519.pub")
    for host, name in names.items():
        _run_as(host, ACCOUNT, f"umask 077; mkdir -p ~/.ssh; printf %s '{key}' >>~/.ssh/authorized_keys")
        if trusts:
            host_key = host.read("/etc/ssh/ssh_host_ed25519_key.pub")
            _run_as(source, user, f"printf %s '{name} {host_key}' >>~/.ssh/known_hosts")


def install_hashell(host: Host, system: str) -> None:
    """Install hashell from package files in the sudo account's home directory."""
    for package in ("hashell", "hashelld", "hashell-tools"):
        (file,) = packaged.build_for(system).glob(f"pool/*/{package}_*.deb")
        shutil.copy(file, host.place(f"/home/{ACCOUNT}"))
    install(host, *(f"/home/{ACCOUNT}/{file.name}" for file in host.place(f"/home/{ACCOUNT}").glob("*.deb")))


def install(host: Host, *packages: str) -> None:
    packaged.apt(host, "update")
    packaged.apt(host, "install", *packages)


def list_files(host: Host, *ignored: str) -> dict[str, str]:
    """Return the owner, mode and digest of each file that differs from the image, by path.

    Logs are left out, and so are the paths that begin with one of `ignored`, which have no leading slash.
    """
    upper = HOME / "nodes" / str(host.number) / "upper"
    paths = (Path(directory, name) for directory, _, names in os.walk(upper) for name in names)
    files = {str(path.relative_to(upper)): path for path in paths}
    skipped = (*_VOLATILE, *ignored)
    return {name: _describe(path) for name, path in files.items() if name == _DPKG_LOG or not name.startswith(skipped)}


def _describe(path: Path) -> str:
    status = path.lstat()
    if path.is_symlink():
        return f"link to {path.readlink()}"
    digest = hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else ""
    return f"{status.st_uid}:{status.st_gid} {status.st_mode:o} {digest}"


def _run_as(host: Host, user: str, command: str) -> str:
    return host.run("runuser", "-u", user, "--", "sh", "-c", command, check=True).stdout


@cache
def _build_image(system: str) -> str:
    """Return the lower directories of a host: the archive and the installed system."""
    release = extras.packages_release(system)
    image = debian_images.build(f"{release.suite}-bare", release.suite, _INSTALLED)
    layer = HOME / f"{release.suite}-archive"
    wanted = (*_OFFERED, *extras._needed_by_packages(system), *_BY_RELEASE[system])
    stamp = layer / _ARCHIVE / "wanted"
    if not stamp.exists() or stamp.read_text() != " ".join(wanted):
        shutil.rmtree(layer, ignore_errors=True)
        _download(image, release, wanted, layer / _ARCHIVE)
        stamp.write_text(" ".join(wanted))
    return f"{layer}:{image}"


def _download(image: str, release: Release, packages: tuple[str, ...], archive: Path) -> None:
    """Build an apt repository of `packages` and of all that apt would install with them on `image`."""
    scratch = HOME / "debian-downloads"
    shutil.rmtree(scratch, ignore_errors=True)
    words = ["unshare", "-m", "--propagation", "private", "bash", "-c", _DOWNLOAD, "download", image, str(scratch)]
    done = subprocess.run([*words, *packages], capture_output=True, text=True, check=False, timeout=1800)
    if done.returncode:
        raise LabError(f"Debian's packages cannot be downloaded: {done.stderr.strip().splitlines()[-1:]}")
    repository.build(archive, {release: sorted((scratch / "upper/downloads").glob("*.deb"))})
    index = archive / f"dists/{release.suite}/Release"  # hashell recognizes its own repository by the origin
    index.write_text(index.read_text().replace("hashell", "Debian"))
    shutil.rmtree(scratch)
