"""Containers on lab hosts: podman, a proper root mount, and an image built from the host's files.

A lab host's root is a directory of this machine. A process that podman starts in a container enters the mount namespace
at its root and would see this machine's files, so the host's directory is made the namespace's root.
"""

from __future__ import annotations

import shutil
import subprocess
from functools import cache
from pathlib import Path

from tests.lab.harness import extras, peerlab
from tests.lab.harness.peerlab import HOME, Host, LabError, wait_for

#: The name that bundles give for their containers.
IMAGE = "localhost/cluster:1"
#: A directory that all hosts share. It is also their additional image store.
SHARED = "/var/lib/images"
_TURN = """
set -e
mkdir -p "$1/.machine" "$1/var/lib/images" "$2"
mount --bind "$2" "$1/var/lib/images"
cd "$1"
pivot_root . .machine
exec chroot . sh -c 'umount -l /.machine && rmdir /.machine'
"""
#: There are no control groups to manage, and layers over a host's own layers need another file system. A real machine
#: that had no power has an empty /run, and no address rules of the containers that it had.
_PODMAN = """
rm -rf /run/containers /run/crun /run/runc /run/libpod /run/netns
nft delete table inet netavark 2>/dev/null || true
mkdir -p /etc/containers /var/lib/containers
mount -t tmpfs tmpfs /var/lib/containers
cat >/etc/containers/storage.conf <<END
[storage]
driver = "overlay"
runroot = "/run/containers/storage"
graphroot = "/var/lib/containers/storage"
[storage.options]
additionalimagestores = ["/var/lib/images"]
END
cat >/etc/containers/containers.conf <<END
[containers]
cgroups = "disabled"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
END
"""
#: It needs no rules of the kernel's packet filter: a program of its own passes on what comes for a container.
_DOCKER = """
mkdir -p /var/lib/docker
mount -t tmpfs tmpfs /var/lib/docker
setsid dockerd --iptables=false --ip6tables=false >/var/log/dockerd.out 2>&1 </dev/null &
"""
#: What a remote node needs to run agents, with the libraries, and nothing else. Whoever names no command has it sleep.
_SMALL = f"""
for name in sh bash sleep true cat mkdir rm touch ls grep sed awk id date env basename dirname expr head tail tr cut \\
    stat uname hostname readlink mktemp sort wc kill ps chown chmod crm_attribute attrd_updater pacemaker-remoted
do which $name; done >/tmp/programs
{{ cat /tmp/programs; xargs ldd </tmp/programs | grep -o '/[^ :)]*'; }} | sort -u | while read -r file; do
  echo "$(cd "$(dirname "$file")" && pwd -P)/$(basename "$file")"; realpath "$file"
done | sort -u >/tmp/files
tar -C / -c --no-recursion bin sbin lib lib64 tmp run var var/run var/lib var/lib/pacemaker --recursion \\
  etc/passwd etc/group usr/lib/ocf usr/share/pacemaker -T /tmp/files |
  docker import --change 'CMD ["sleep", "infinity"]' - {IMAGE}
"""
_NOT_NEEDED = (
    "./var/lib/images",
    "./usr/bin/podman",
    "./usr/lib/systemd",
    "./usr/share/perl",
    "./boot",
    "./usr/share/doc",
    "./usr/share/man",
    "./usr/share/locale",
    "./var/lib/apt",
    "./var/cache",
    "./var/log/*",
)


def lower() -> str:
    """Return the overlay's lower directories for a host with podman."""
    return f"{extras.podman_layer()}:{peerlab._image()}"


def prepare(host: Host) -> None:
    """Set up podman and the image on an idle host.

    The first host builds the image with the current code, and the others share its store.
    """
    _give_root(host)
    host.run("sh", "-ec", _PODMAN, check=True)
    if IMAGE not in host.run("podman", "images", "--format", "{{.Repository}}:{{.Tag}}", check=True).stdout:
        left_out = " ".join(f"--exclude='{path}'" for path in _NOT_NEEDED)
        make = f"tar -C / --one-file-system {left_out} -c . | podman --root /var/lib/images import -q - {IMAGE}"
        host.run("sh", "-ec", make, timeout=600, check=True)


def prepare_booted(host: Host) -> None:
    """Set up podman on a host with systemd, which gets each container as a scope."""
    _give_root(host)
    host.run("sh", "-ec", _PODMAN, check=True)
    # The machine's unified hierarchy may have no controllers.
    host.write("/etc/containers/containers.conf", "[containers]\npids_limit = 0\n")


def prepare_docker(host: Host) -> None:
    """Set up and start docker, with a small image that contains Debian's pacemaker-remoted."""
    _give_root(host)
    shutil.copy(extras.remote_layer() / "usr/sbin/pacemaker-remoted", host.place("/usr/sbin"))
    host.run("sh", "-ec", _DOCKER, check=True)
    wait_for("docker", lambda: host.run("docker", "info").returncode == 0)
    host.run("sh", "-ec", _SMALL, timeout=300, check=True)


def _give_root(host: Host) -> None:
    node = HOME / "nodes" / str(host.number)
    into = ["nsenter", "-t", (node / "init.pid").read_text().strip(), "-m", "-p", "--", "sh", "-c", _TURN, "turn"]
    turned = subprocess.run([*into, str(node / "root"), str(_store())], capture_output=True, text=True, check=False)
    if turned.returncode:
        raise LabError(f"{host.name} got no root of its own: {turned.stderr}")


@cache
def _store() -> Path:
    """Return an empty image store."""
    store = HOME / "images"
    shutil.rmtree(store, ignore_errors=True)
    return store
