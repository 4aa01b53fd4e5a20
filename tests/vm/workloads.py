"""The storage recipes under test, each with the commands that a user types to set it up."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace

from tests.vm.lab import REPO

VIRTUAL_IP = "192.0.2.105"
#: The file server writes here, on the nodes or on the NFS client.
MOUNTPOINT = "/srv/data"


@dataclass(frozen=True)
class Export:
    """A file or device that the client's guest writes block by block."""

    name: str
    address: str  #: the virtual IP that serves it
    port: int  #: of its block server on the client's guest
    client_path: str
    server_path: str


@dataclass(frozen=True)
class Workload:
    example: str  #: the configuration, which is loaded unchanged
    prepare: str  #: runs on each node of the running cluster
    format: str  #: runs on one node afterwards
    is_ready: str  #: succeeds on a node that could take over
    fsck: str  #: succeeds on a stopped node whose disk is undamaged
    drbd_state: str = "cat /proc/drbd"  #: prints the role and the disk states as DRBD 8.4 does
    directory: str = MOUNTPOINT  #: where the nodes have the written files
    mount: str = ""  #: runs on a third guest, which then does all the writing
    packages: tuple[str, ...] = ()
    additions: str = ""  #: to the example's configuration
    exports: tuple[Export, ...] = ()  #: written instead of files in `directory`
    health_options: str = ""  #: for `cluster health`

    def with_drbd_utils_handler(self) -> Workload:
        """Return this workload with the handlers that the DRBD recipe gives for nodes that run Pacemaker."""
        handlers = _read_commands("drbd.md", "With drbd-utils' handler", "none")
        prepare = re.sub(r" *fence-peer .*\n *unfence-peer .*\n", handlers, self.prepare)
        additions = "".join(f"node {node} attributes drbd-host={node}\n" for node in ("node1", "node2"))
        return replace(self, prepare=prepare, additions=additions)


def _read_commands(recipe: str, heading: str, language: str = "sh") -> str:
    """Return the first code block in a language after a heading in a recipe."""
    section = (REPO / "docs/recipes" / recipe).read_text().split(f"## {heading}\n")[1]
    return section.split(f"```{language}\n")[1].partition("```")[0]


_FORMAT_DRBD = """
    drbdadm wait-connect r0
    drbdadm new-current-uuid --clear-bitmap r0/0
    drbdadm primary r0
    mkfs.ext4 -q -E nodiscard /dev/drbd0
"""

# Losing a node can leave an inode allocated but neither written nor linked. Any finding beyond such a leak, and the
# counters that follow from it, fails the check.
_CHECK_GFS2 = """
fsck.gfs2 -n /dev/mapper/shared 2>/run/findings && exit
cat /run/findings
grep -q "was 'DINODE', should be FREE" /run/findings
! grep -vE "^$|^Found invalid inode at block|was 'DINODE', should be FREE|says 3 .inode. but FSCK saw 0
inconsistency was ignored|left inconsistent|^RG .* count inconsistent|statfs|^(blocks|free|dinodes):" /run/findings
"""

DRBD = Workload(
    "drbd-filesystem",
    prepare=f"""
        command -v cibadmin || dpkg -i /root/hashell-tools.deb
        cat >/etc/drbd.d/r0.res <<'END'\n{(REPO / "examples/drbd-r0.res").read_text()}END
        drbdadm create-md r0
        drbdadm up r0
    """,
    format=f"{_FORMAT_DRBD} drbdadm secondary r0",
    is_ready="grep -qs 'cs:Connected .* ds:UpToDate/UpToDate' /proc/drbd",
    fsck="e2fsck -fn /dev/vg0/r0",
)
NFS = replace(
    DRBD,
    example="nfs-drbd",
    packages=("nfs-kernel-server",),
    prepare=DRBD.prepare + _read_commands("nfs.md", "Prerequisites"),
    format=f"""{_FORMAT_DRBD}
        mount /dev/drbd0 /mnt
        install -d -o nobody /mnt/share
        umount /mnt
        drbdadm secondary r0
    """,
    directory="/srv/nfs/share",
    mount=_read_commands("nfs.md", "Clients"),
)
GFS2 = Workload(
    "gfs2",
    # One node has the unit enabled, as if the package had been installed before the cluster was set up.
    prepare="""
        DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /root/hashell-tools.deb dlm-controld
        [ $(hostname -s) = node1 ] || systemctl enable --no-reload dlm
    """,
    format="mkfs.gfs2 -q -O -K -p lock_dlm -t lab:data -j 2 /dev/mapper/shared",
    is_ready=f"mountpoint -q {MOUNTPOINT}",
    fsck=_CHECK_GFS2,
)

# LVM ignores UML's disks unless their type is listed, and UML has no IPv4 tables in nf_tables.
_ADAPT_TO_UML = """
    echo 'devices { types = [ "ubd", 16 ] }' >>/etc/lvm/lvmlocal.conf
    update-alternatives --set iptables /usr/sbin/iptables-legacy
    echo udevadm trigger -s block -c add >>/root/customize
    udevadm trigger -s block -c add
"""
_DISK = "/dev/disk/by-id/DISK"
#: The Samba and the iSCSI recipe on one cluster. The colocation makes every fault hit both.
LVM = Workload(
    "lvm-samba",
    additions=(REPO / "examples/lvm-iscsi.crm").read_text() + "colocation together inf: iscsi samba\n",
    packages=("lvm2", "samba", "targetcli-fb", "iptables", "open-iscsi", "cifs-utils", "fdisk"),
    prepare=f"""{_ADAPT_TO_UML}
        sed -i 's/^global {{/&\\n system_id_source = "uname"/' /etc/lvm/lvm.conf
        mkdir /srv/share
        cat >>/etc/samba/smb.conf <<END\n{_read_commands("lvm.md", "Samba", "ini")}END
        systemctl disable --now smbd
        useradd -u 1500 alice
        printf 'lab\\nlab\\n' | smbpasswd -s -a alice
    """,
    format=f"""
        printf ',240M\\n,\\n' | sfdisk -q /dev/ubdc
        ssh node2 blockdev --rereadpt /dev/ubdc
        {_read_commands("lvm.md", "Samba").replace(_DISK, "/dev/ubdc1")}
        {_read_commands("lvm.md", "iSCSI").replace(_DISK, "/dev/ubdc2")}
        vgchange -ay files
        mount /dev/files/share /mnt
        install -o alice /dev/null /mnt/blocks
        umount /mnt
        vgchange -an files
    """,
    is_ready="journalctl -b -u hashelld | grep -q 'result of iscsi-unblock_monitor_0'",
    # Only the last owner sees the volume group.
    fsck="if vgs files; then vgchange -ay files; e2fsck -fn /dev/files/share; else vgs --foreign files; fi",
    directory="/srv/share",
    mount=f"""
        export PASSWD=lab
        {_read_commands("lvm.md", "Samba clients")}
        echo InitiatorName=iqn.2026-01.org.example:client >/etc/iscsi/initiatorname.iscsi
        modprobe -a iscsi_tcp sd_mod
        systemctl restart iscsid
        {_read_commands("lvm.md", "iSCSI clients")}
        udevadm wait --timeout 120 --initialized=no /dev/sda
    """,
    exports=(
        Export("samba", "192.0.2.107", 7001, f"{MOUNTPOINT}/blocks", "/srv/share/blocks"),
        Export("iscsi", "192.0.2.108", 7002, "/dev/sda", "/dev/luns/disk"),
    ),
    # In a guest, these agents can exceed health's time limit, and killing them can panic UML.
    health_options="--no-agents",
)
