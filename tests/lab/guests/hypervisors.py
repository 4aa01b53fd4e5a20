"""Two hosts with libvirt, a bridge and shared storage, as the virtual machine recipe requires."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from tests.lab.databases.cluster import Cluster
from tests.lab.guests.guest import SERIAL_LOG
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import HOME, PREFIX, Host

#: The shared storage, on this machine and on the hosts. It is in memory, so that a busy disk does not pause the guest.
STORAGE, MOUNT_POINT = Path(f"/dev/shm/{PREFIX}-guest-storage"), "/srv/shared"
DISK, BRIDGE = "guest.img", "br0"
#: `shareable` turns off QEMU's image lock, which would prevent a second copy only because the hosts share a kernel.
DOMAIN = f"""<domain type='qemu'>
  <name>guest</name>
  <memory unit='MiB'>64</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <features><acpi/></features>
  <devices>
    <disk type='file' device='disk'>
      <driver name='qemu' type='raw' cache='writeback'/>
      <source file='{MOUNT_POINT}/{DISK}'/>
      <target dev='vda' bus='virtio'/>
      <shareable/>
    </disk>
    <interface type='bridge'><source bridge='{BRIDGE}'/><model type='virtio'/><rom enabled='no'/></interface>
    <serial type='file'><source path='{SERIAL_LOG}' append='on'/></serial>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
</domain>
"""
# The hosts share one kernel. QEMU writes the serial log itself, so that the file's times are the guest's.
_QEMU_CONF = f"""namespaces = []
security_driver = "none"
remember_owner = 0
dynamic_ownership = 0
shared_filesystems = ["{MOUNT_POINT}"]
stdio_handler = "file"
"""
# libvirt depends on udev, which would act on this machine's devices.
_MASKED = (
    "systemd-udevd.service",
    "systemd-udevd-control.socket",
    "systemd-udevd-kernel.socket",
    "systemd-udev-trigger.service",
    "systemd-modules-load.service",
)


def build_hypervisor_image() -> str:
    """Return the lower directories of a host with hashell's packages, and libvirt with the lab's settings."""
    layer = HOME / "libvirt-settings"
    shutil.rmtree(layer, ignore_errors=True)
    units, hooks = layer / "etc/systemd/system", layer / "etc/libvirt/hooks"
    for directory in (units, hooks, layer / MOUNT_POINT.lstrip("/")):
        directory.mkdir(parents=True)
    for unit in _MASKED:
        (units / unit).symlink_to("/dev/null")
    shutil.copy(Path(__file__).with_name("qemu-hook"), hooks / "qemu")
    (layer / "etc/libvirt/qemu.conf").write_text(_QEMU_CONF)
    return f"{layer}:{build_image('libvirt-daemon-system', ('hashell', 'hashelld'))}"


def mount_storage(host: Host) -> None:
    """Mount the shared storage on a host, from outside its root directory."""
    pid, root = host.root.parent.name, HOME / "nodes" / str(host.number) / "root"
    subprocess.run(["nsenter", "-t", pid, "-m", "mount", "--bind", STORAGE, f"{root}{MOUNT_POINT}"], check=True)


def add_bridge(host: Host) -> None:
    host.run("ip", "link", "add", BRIDGE, "up", "type", "bridge", check=True)


class Hypervisors(Cluster):
    """A cluster whose hosts start libvirt's units at boot, as Debian has enabled them."""

    def _boot(self, host: Host) -> None:
        super()._boot(host)
        mount_storage(host)
        add_bridge(host)
        host.run("mknod", "/dev/net/tun", "c", "10", "200", check=True)
        # libvirt refuses a migration between hosts with the same id.
        host.write("/etc/libvirt/libvirtd.conf", f'host_uuid = "0b5f1c2e-6d0a-4c57-9a11-{host.number:012}"\n')
        for unit in ("libvirtd", "libvirt-guests"):
            assert host.run("systemctl", "is-enabled", unit).stdout.strip() == "enabled"
            host.start_unit(unit)
