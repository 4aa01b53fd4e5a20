"""The profiles of the NFS server, its exports and its reboot notifications."""

from hashell.model.workloads.profile import Profile

_SERVICES = ("nfs-server", "nfs-kernel-server")
#: nfs-server requires nfs-mountd and fsidd, and its stop removes all exports. rpc-statd is part of nfs-utils.
_NAMES = "fsidd nfs-idmapd nfs-mountd nfs-server nfs-utils nfsdcld rpc-statd rpc-svcgssd rpcbind"
_UNITS = tuple(f"{name}.service" for name in _NAMES.split())
_SERVER = Profile("nfs", _SERVICES, _UNITS, grants_delegations=True, exclusive_parameter="nfs_shared_infodir")
PROFILES = {"nfsserver": _SERVER, "exportfs": Profile("nfs"), "nfsnotify": Profile("nfs")}
