"""The risks for which a change is refused unless the user accepts them by name."""

from __future__ import annotations

from enum import StrEnum


class Hazard(StrEnum):
    """A way in which a change can lose data, run a resource twice or fence the wrong server.

    The value is the name that a user gives to accept it, so it is part of the stable interface.
    """

    UNFENCED_DATA = "unfenced-data"  #: shared or replicated data would be recovered without fencing
    OUTDATED_REPLICA = "outdated-replica"  #: a data record is overridden, or an outdated replica is promoted
    DOUBLE_START = "double-start"  #: a resource would be started while it may still run elsewhere
    NO_QUORUM = "no-quorum"  #: the change is made without quorum, so a merge may discard it
    UNSAFE_CLONE = "unsafe-clone"  #: a clone or bundle would run single-writer storage, a guest or an address twice
    NO_HOST_LIST = "no-host-list"  #: a fence device for one server would be used for every node
    SAME_FENCE_TARGET = "same-fence-target"  #: the fencing of different nodes would switch the same server
    IGNORED_QUORUM = "ignored-quorum"  #: `no-quorum-policy=ignore` applies to data
    NO_STARTUP_FENCING = "no-startup-fencing"  #: `startup-fencing=false` applies to data
    NO_PROBES = "no-probes"  #: `enable-startup-probes=false` applies to data
    UNSAFE_TIMING = "unsafe-timing"  #: a lost node could still run or write when its resources are recovered
    STARTS_AT_BOOT = "starts-at-boot"  #: a host starts a unit or mounts a file system that the cluster moves
    UNFIT_TARGET = "unfit-target"  #: a guest would move to a node that cannot run it, which reboots the guest
    NFS_DELEGATIONS = "nfs-delegations"  #: after a failover, two NFS clients could hold the same lock
    SAMBA_SYNC = "samba-sync"  #: Samba would acknowledge writes that a failover loses
    DUPLICATE_RESOURCE = "duplicate-resource"  #: two resources could use one address, disk or guest on different nodes
    IGNORED_STOP_FAILURE = "ignored-stop-failure"  #: `on-fail=ignore` applies to the stop or demotion of data
    OVERWRITTEN_DISK = "overwritten-disk"  #: a disk that holds data would become an SBD disk
    DELETED_MEMBER = "deleted-member"  #: a reload of corosync.conf would expel a node that is running
    MISREAD_VALUE = (
        "misread-value"  #: a setting is stored as it is written, although the cluster misreads or ignores it
    )
