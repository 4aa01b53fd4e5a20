"""Debian's `fence_virsh` fences a node through real libvirt, and the cluster never resumes a guest that was saved.

A third host is the hypervisor. Its empty guest stands for node2, whose own host dies whenever the guest stops running.
"""

from __future__ import annotations

import re
import time
from collections.abc import Iterator

import pytest

from tests.lab.harness import extras, peerlab
from tests.lab.harness.fencing import STATE, WEB, mon
from tests.lab.harness.peerlab import NET, Host, wait_for

pytestmark = pytest.mark.timeout(900)

SURVIVOR, VICTIM, HYPERVISOR = Host(1), Host(2), Host(3)
#: Longer than the first two attempts to switch a node on.
QUIET_SECONDS = 15
DOMAIN = f"""<domain type='qemu'><name>{VICTIM.name}</name><memory unit='MiB'>32</memory>
<os><type arch='x86_64' machine='pc'>hvm</type></os>
<devices><controller type='usb' model='none'/><memballoon model='none'/></devices></domain>
"""
QEMU_CONF = """user = "root"
group = "root"
namespaces = []
cgroup_controllers = []
security_driver = "none"
remember_owner = 0
stdio_handler = "file"
"""
CONFIGURATION = f"""property stonith-enabled=true
{WEB}location home web 100: {VICTIM.name}
primitive virt stonith:fence_virsh params ip={NET}.{HYPERVISOR.number} username=root identity_file=/root/key \
    pcmk_host_list={VICTIM.name} login_timeout=30 shell_timeout=30
location beside virt -inf: {VICTIM.name}
"""


def virsh(verb: str) -> str:
    return HYPERVISOR.run("virsh", verb, VICTIM.name, timeout=120, check=True).stdout.strip()


def is_saved() -> bool:
    return bool(re.search(r"Managed save: +yes", virsh("dominfo"))) and virsh("domstate") == "shut off"


def find_remedy() -> str:
    """Return the command that `status` suggests for a node that the cluster leaves off, or ''."""
    found = re.search(r"does not switch it on.*`(hashell [^`]+)`", SURVIVOR.run("hashell", "status").stdout)
    return found[1] if found else ""


def start_hypervisor(public_key: str) -> None:
    HYPERVISOR.write("/etc/libvirt/qemu.conf", QEMU_CONF)
    HYPERVISOR.write("/etc/libvirt/libvirtd.conf", 'auth_unix_ro = "none"\nauth_unix_rw = "none"\n')
    HYPERVISOR.write("/root/.ssh/authorized_keys", public_key)
    HYPERVISOR.write("/root/guest.xml", DOMAIN)
    daemons = "mkdir -p /run/sshd && /usr/sbin/sshd && libvirtd --daemon"
    HYPERVISOR.run("sh", "-c", f"({daemons}) >/var/log/daemons.out 2>&1", check=True)
    wait_for("libvirt", lambda: HYPERVISOR.run("virsh", "define", "/root/guest.xml", timeout=120).returncode == 0)


@pytest.fixture(scope="module")
def image(lab: None) -> str:
    """Start the hypervisor and both nodes, and return the hosts' image."""
    lower = f"{extras.virsh_layer()}:{peerlab._image()}"
    peerlab.peerlab("host", str(HYPERVISOR.number), lower)
    for host in (SURVIVOR, VICTIM):
        peerlab.boot_ours(host, 2, image=lower)
    SURVIVOR.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "/root/key", check=True)
    start_hypervisor(SURVIVOR.read("/root/key.pub"))
    virsh("start")
    wait_for("both nodes", lambda: "Online: [ node1 node2 ]" in mon(SURVIVOR))
    SURVIVOR.write("/root/config.crm", CONFIGURATION)
    SURVIVOR.run("hashell", "-F", "configure", "load", "update", "/root/config.crm", timeout=120, check=True)
    return lower


@pytest.fixture(autouse=True)
def _restore_victim(image: str) -> Iterator[None]:
    """Run the service on the victim, and afterwards boot that node as `status` advises."""
    wait_for("web and the device", lambda: VICTIM.place(STATE).exists() and mon(SURVIVOR).count("Started node") == 2)
    yield
    if is_saved():
        virsh("managedsave-remove")
        virsh("start")
    peerlab.boot_ours(VICTIM, 2, image=image)
    wait_for("both nodes", lambda: "Online: [ node1 node2 ]" in mon(SURVIVOR))
    assert not find_remedy()


def lose_victim() -> None:
    VICTIM.kill()
    wait_for("web on the survivor", SURVIVOR.place(STATE).exists)


def test_saved_guest_is_not_resumed_after_its_fencing() -> None:
    virsh("managedsave")
    lose_victim()
    time.sleep(QUIET_SECONDS)
    assert is_saved() and find_remedy()


def test_confirmation_ends_the_problem() -> None:
    virsh("managedsave")
    lose_victim()
    program, *words = wait_for("the problem", find_remedy).split()
    SURVIVOR.run(program, "--force", *words, check=True, timeout=120)
    wait_for("the end of the problem", lambda: not find_remedy())
    assert is_saved()


@pytest.mark.parametrize("is_paused", [False, True], ids=["running", "paused"])
def test_guest_that_the_fencing_has_destroyed_boots_again(is_paused: bool) -> None:
    former = virsh("domid")
    if is_paused:
        virsh("suspend")
    lose_victim()
    wait_for("a new guest", lambda: virsh("domid") not in (former, "-") and virsh("domstate") == "running")
    assert not find_remedy()
