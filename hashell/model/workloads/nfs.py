"""The profiles of the NFS server, its exports and its reboot notifications."""

from hashell.model.workloads.profile import Profile

_SERVICES = ("nfs-server", "nfs-kernel-server")
_SERVER = Profile("nfs", _SERVICES, grants_delegations=True, exclusive_parameter="nfs_shared_infodir")
PROFILES = {"nfsserver": _SERVER, "exportfs": Profile("nfs"), "nfsnotify": Profile("nfs")}
