"""Host images with the cluster stacks of Debian releases other than 13, each built once.

Debian 12 has Corosync 3.1.7, Pacemaker 2.1.5 and crmsh 4.4; Debian's unstable suite has their newest releases.
"""

from __future__ import annotations

import shutil
import subprocess
from functools import cache

from tests.lab.harness.peerlab import HOME, LabError, peerlab

_PACKAGES = (
    "pacemaker",
    "pacemaker-cli-utils",
    "corosync",
    "crmsh",
    "resource-agents",
    "iproute2",
    "procps",
    "python3",
)
#: What a server has besides, on which systemd runs a website and its cluster.
_SERVER_PACKAGES = ("systemd", "systemd-sysv", "dbus", "openssh-server", "openssh-client", "nginx-light", "curl",
                    "iputils-ping")  # fmt: skip
_ADD = """
set -e
image=$1 server=$2; shift 2
rm -rf "$server"
cp -a "$image" "$server"
rm -f "$server/.ready"
mount -t proc proc "$server/proc"
mount --rbind /dev "$server/dev"
export DEBIAN_FRONTEND=noninteractive
chroot "$server" apt-get install -y --no-install-recommends "$@"
touch "$server/.ready"
"""
_BUILD = """
set -e
image=$1 suite=$2 mirror=$3; shift 3
debootstrap --variant=minbase "$suite" "$image" ${mirror:+"$mirror"}
cp /etc/apt/apt.conf.d/* "$image/etc/apt/apt.conf.d/" 2>/dev/null || true
cp /etc/resolv.conf "$image/etc/resolv.conf"
printf '#!/bin/sh\\nexit 101\\n' >"$image/usr/sbin/policy-rc.d"; chmod +x "$image/usr/sbin/policy-rc.d"
mount -t proc proc "$image/proc"
mount --rbind /dev "$image/dev"
chroot "$image" apt-get update -q
export DEBIAN_FRONTEND=noninteractive
chroot "$image" apt-get install -y --no-install-recommends "$@"
mkdir -p "$image/var/lib/corosync" # which a systemd makes in newer ones
touch "$image/.ready"
"""


def image() -> str:
    """Return the lower directory of a Debian 12 host. Raise LabError if it cannot be built."""
    return build("bookworm", "bookworm", _PACKAGES)


def newest() -> str:
    """Return the lower directory of a host with Debian unstable's releases."""
    return build("sid", "sid", _PACKAGES)


@cache
def build(name: str, suite: str, packages: tuple[str, ...]) -> str:
    """Return the directory of a minimal Debian system with `packages`. Raise LabError if it cannot be built."""
    folder = HOME / f"image-{name}"
    if (folder / ".ready").exists():
        return str(folder)
    shutil.rmtree(folder, ignore_errors=True)
    HOME.mkdir(parents=True, exist_ok=True)
    words = [
        "unshare",
        "-m",
        "--propagation",
        "private",
        "bash",
        "-c",
        _BUILD,
        "build",
        str(folder),
        suite,
        peerlab("mirror").strip(),
        *packages,
    ]
    done = subprocess.run(words, capture_output=True, text=True, check=False, timeout=1800)
    if done.returncode:
        said = (done.stderr.strip() or done.stdout.strip()).splitlines()[-1:]
        raise LabError(f"Debian's {suite} cannot be installed: {said}")
    return str(folder)


@cache
def server_image() -> str:
    """Return a bootable Debian 12 directory with systemd and ssh. Raise LabError if it cannot be built."""
    folder = HOME / "image-bookworm-server"
    if not (folder / ".ready").exists():
        words = ["unshare", "-m", "--propagation", "private", "bash", "-c", _ADD, "add", f"{image()}/.", str(folder)]
        done = subprocess.run([*words, *_SERVER_PACKAGES], capture_output=True, text=True, check=False, timeout=1800)
        if done.returncode:
            raise LabError(f"Debian 12 cannot be a server: {(done.stderr or done.stdout).strip().splitlines()[-1:]}")
    return str(folder)
