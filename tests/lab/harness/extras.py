"""Overlay layers with programs that the lab's image lacks, each built once."""

from __future__ import annotations

import shutil
import subprocess
import sys
from functools import cache
from pathlib import Path

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HOME, LabError
from tools.packages import contents

PROGRAMS = ("usr/bin/corosync-qnetd", "usr/sbin/corosync-qdevice", "usr/sbin/corosync-notifyd")
_RING_PACKAGES = ("corosync-qnetd", "corosync-qdevice", "corosync-notifyd")
#: What an administrator's machine has besides: ssh between hosts, and the ticket manager of sites.
_ADMIN_PACKAGES = ("openssh-server", "openssh-client", "booth", "booth-pacemaker", "corosync-qnetd")
#: What the administrator's guide installs, and a server that can be reached.
_GUIDE_PACKAGES = ("python3-venv", "resource-agents", "fence-agents-redfish", "nginx", "curl", "e2fsprogs", "kmod",
                   "corosync-qnetd", "openssh-server", "openssh-client")  # fmt: skip
#: What hashell's packages need or recommend besides Python's libraries.
_PACKAGES_BESIDE = ("openssh-server", "openssh-client", "logrotate", "libgnutls30t64", "resource-agents")
#: What the recipes for a database, for nginx and for IPMI ask for.
_RECIPE_PACKAGES = ("postgresql", "rsync", "kmod", "e2fsprogs", "nginx", "curl", "fence-agents-ipmilan")
#: What a server's recipe installs with it. Otherwise libvirt would get the emulators of all architectures.
_SERVER_COMPANIONS = {"libvirt-daemon-system": ("libvirt-clients", "qemu-system-x86")}
_CLUSTER_PACKAGES = ("corosync", "crmsh", "pcs", "pacemaker*")
_INSTALL = """
set -e
image=$1 layer=$2 packages=$3 removed=$4 suite=$5
mkdir -p "$layer/upper" "$layer/work" "$layer/root"
mount -t overlay overlay -o "lowerdir=$image,upperdir=$layer/upper,workdir=$layer/work" "$layer/root"
mount -t proc proc "$layer/root/proc"
mount --rbind /dev "$layer/root/dev"
cp /etc/resolv.conf "$layer/root/etc/resolv.conf"
[ -z "$suite" ] || sed -i -E "s/^(deb [^ ]+) [^ ]+/\\1 $suite/" "$layer/root/etc/apt/sources.list"
chroot "$layer/root" apt-get update -q
export DEBIAN_FRONTEND=noninteractive
chroot "$layer/root" apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io $packages
[ -z "$removed" ] || chroot "$layer/root" apt-get purge -y $removed
touch "$layer/.ready"
"""


def image() -> str:
    """Return the lower directories of a host with Corosync's extra programs, or raise LabError."""
    plain = peerlab._image()
    if all((Path(plain) / program).exists() for program in PROGRAMS):
        return plain
    return f"{_layer('extras', _RING_PACKAGES)}:{plain}"


def fence_agents() -> str:
    """Return the lower directories of a host with Debian's Redfish fence agent."""
    return f"{fence_layer()}:{peerlab._image()}"


def fence_layer() -> Path:
    """Return a layer with the Redfish fence agent."""
    return _layer("fence-agents", ("fence-agents-redfish",))


def faketime() -> Path:
    """Return a layer with libfaketime, which gives programs their own wall clock."""
    return _layer("faketime", ("libfaketime",))


def admin_layer() -> Path:
    """Return a layer with ssh and booth. Raise LabError if they cannot be installed."""
    return _layer("admin", _ADMIN_PACKAGES)


def shells_layer() -> Path:
    """Return a layer with a login shell that is not POSIX."""
    return _layer("tcsh", ("tcsh",))


def sudo_layer() -> Path:
    """Return a layer with sudo."""
    return _layer("sudo", ("sudo",))


def disk_layer() -> Path:
    """Return a layer with the programs that the Filesystem agent calls: modprobe and the ext4 tools."""
    return _layer("disk", ("kmod", "e2fsprogs"))


def sbd_layer() -> Path:
    """Return a layer with sbd and its fence agent."""
    return _layer("sbd", ("sbd", "fence-agents-sbd", "kmod"))


def remote_layer() -> Path:
    """Return a layer that replaces the cluster daemons with pacemaker-remote."""
    return _layer("remote", ("pacemaker-remote",))


def pacemaker_layer(suite: str) -> Path:
    """Return a layer that upgrades Pacemaker to the release in another Debian suite."""
    return _layer(f"pacemaker-{suite}", ("pacemaker", "pacemaker-cli-utils"), suite=suite)


def exporter_layer() -> Path:
    """Return a layer with ha_cluster_exporter."""
    return _layer("ha-cluster-exporter", ("prometheus-hacluster-exporter",))


def keepalived_layer() -> Path:
    """Return a layer with keepalived."""
    return _layer("keepalived", ("keepalived",))


def podman_layer() -> Path:
    """Return a layer with podman and its networking helpers."""
    return _layer("podman", ("podman", "netavark", "aardvark-dns", "nftables", "iptables", "crun", "conmon"))


def docker_layer() -> Path:
    """Return a layer with Docker."""
    return _layer("docker", ("docker.io", "docker-cli", "iptables"))


def redis_layer() -> Path:
    """Return a layer with Redis."""
    return _layer("redis", ("redis-server", "redis-tools"))


def ipmi_layer() -> Path:
    """Return a layer with the IPMI fence agent and an IPMI simulator."""
    return _layer("ipmi", ("fence-agents-ipmilan", "ipmitool", "openipmi"))


def virsh_layer() -> Path:
    """Return a layer with `fence_virsh`, and with what it needs on a hypervisor."""
    libvirt = ("libvirt-daemon", "libvirt-daemon-driver-qemu", "libvirt-clients", "qemu-system-x86")
    return _layer("virsh", ("fence-agents-virsh", "openssh-client", "openssh-server", *libvirt))


def bare_layer() -> Path:
    """Return a layer without cluster packages, and with those that the administrator's guide names."""
    return _layer("bare", _GUIDE_PACKAGES, _CLUSTER_PACKAGES)


def guide_layer() -> Path:
    """Return a layer like `bare_layer`, with sudo."""
    return _layer("bare-sudo", (*_GUIDE_PACKAGES, "sudo"), _CLUSTER_PACKAGES)


def packages_layer() -> Path:
    """Return a layer with the Debian 13 dependencies of hashell's packages, so that apt needs no network."""
    return _layer("packages", _needed_by_packages())


def rpm_layer() -> Path:
    """Return a layer with `rpm`, and with what hashell's RPMs need."""
    return _layer("rpm", ("rpm", "openssh-client", "libgnutls30t64"))


def bare_packages_layer() -> Path:
    """Return a layer like `packages_layer`, but without cluster packages."""
    return _layer("bare-packages", _needed_by_packages(), _CLUSTER_PACKAGES)


def recipe_layer() -> Path:
    """Return a layer like `bare_packages_layer`, with the packages that the recipes name."""
    return _layer("recipes", (*_needed_by_packages(), *_RECIPE_PACKAGES), _CLUSTER_PACKAGES)


def server_image(server: str) -> str:
    """Return the lower directories of a host with the package `server`, hashell's dependencies and no Pacemaker."""
    packages = (*_needed_by_packages(), "fence-agents-redfish", server, *_SERVER_COMPANIONS.get(server, ()))
    return f"{_layer(f'bare-{server}', packages, _CLUSTER_PACKAGES)}:{peerlab._image()}"


def paf_image() -> str:
    """Return the lower directories of a host with Pacemaker, PostgreSQL, PAF and the Redfish fence agent."""
    packages = ("postgresql", "resource-agents-paf", "fence-agents-redfish", *_needed_by_packages())
    return f"{_layer('paf', packages)}:{peerlab._image()}"


def patroni_image() -> str:
    """Return the lower directories of a host with PostgreSQL, Patroni and etcd."""
    return f"{_layer('patroni', ('postgresql', 'patroni', 'etcd-server', 'python3-etcd'))}:{peerlab._image()}"


def postgresql_client_image() -> str:
    """Return the lower directories of a host with psycopg2 and pgbench, which is in the server's package."""
    return f"{_layer('pgbench', ('postgresql', 'python3-psycopg2'))}:{peerlab._image()}"


def workstation_image() -> str:
    """Return the lower directories of a host with clients for SSH, HTTP and PostgreSQL."""
    return f"{_layer('workstation', ('openssh-client', 'curl', 'postgresql-client'))}:{peerlab._image()}"


def rebuild_layer(name: str, packages: tuple[str, ...], lower: str) -> Path:
    """Install packages over the directories `lower`, discarding the layer of an earlier run, and return the layer."""
    shutil.rmtree(HOME / name, ignore_errors=True)
    return _layer(name, packages, lower=lower)


def packages_release(system: str = "debian13") -> contents.Release:
    """Return the packaging data for a Debian release, by default that of the lab's hosts."""
    return contents.releases(peerlab.REPO)[system]


def _needed_by_packages(system: str = "debian13") -> tuple[str, ...]:
    beside = [name.removesuffix("t64") if system == "debian12" else name for name in _PACKAGES_BESIDE]
    return (*sorted({package for _, package in packages_release(system).provided.values()}), *beside)


@cache
def wheels() -> Path:
    """Return a directory of wheels for hashell's libraries and build tools, which is created once."""
    version = next((Path(peerlab._image()) / "usr/lib").glob("python3.[0-9]*")).name.removeprefix("python")
    folder = HOME / f"wheels-{version}"
    wanted = [*peerlab._requirements(version), "setuptools>=69", "wheel"]
    stamp = folder / ".wanted"
    if not stamp.exists() or stamp.read_text() != "\n".join(wanted):
        shutil.rmtree(folder, ignore_errors=True)
        words = [
            sys.executable,
            "-m",
            "pip",
            "download",
            "-qq",
            "--disable-pip-version-check",
            "--only-binary=:all:",
            "--python-version",
            version,
            "--dest",
            str(folder),
            *wanted,
        ]
        done = subprocess.run(words, capture_output=True, text=True, check=False, timeout=600)
        if done.returncode:
            raise LabError(f"the libraries cannot be downloaded: {done.stderr.strip().splitlines()[-1:]}")
        stamp.write_text("\n".join(wanted))
    return folder


def _layer(
    name: str, packages: tuple[str, ...], removed: tuple[str, ...] = (), suite: str = "", lower: str = ""
) -> Path:
    layer = HOME / name
    if not (layer / ".ready").exists():
        words = [
            "unshare",
            "-m",
            "--propagation",
            "private",
            "bash",
            "-c",
            _INSTALL,
            "install",
            lower or peerlab._image(),
            str(layer),
            " ".join(packages),
            " ".join(removed),
            suite,
        ]
        done = subprocess.run(words, capture_output=True, text=True, check=False, timeout=600)
        if done.returncode:
            raise LabError(f"{' '.join(packages)} cannot be installed: {done.stderr.strip().splitlines()[-1:]}")
    return layer / "upper"
