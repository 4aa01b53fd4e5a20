"""The profiles of the NFS server, its exports and its reboot notifications."""

from hashell.model.workloads.profile import Profile

_SERVER = Profile("nfs", ("nfs-server", "nfs-kernel-server"), grants_delegations=True)
PROFILES = {
    "nfsserver": _SERVER._replace(exclusive_parameter="nfs_shared_infodir"),
    **dict.fromkeys(("exportfs", "nfsnotify"), Profile("nfs")),
}
