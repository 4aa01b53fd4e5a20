"""The resources that are safe on only one node at a time, and those whose data only fencing protects. Pure."""

from __future__ import annotations

import ipaddress
from typing import TYPE_CHECKING

from hashell.model.fencing_lease_policy.agent_traits import ADDRESSES, NAMESPACE, Trait, trait_of
from hashell.model.query.dlm import uses_dlm
from hashell.model.quorum.start_alone import list_replicated
from hashell.model.values.scalars import boolean, integer, is_true
from hashell.model.workloads import PROFILES, profile_of

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.query import CibQuery
    from hashell.model.query.attributes import Attributes

#: The types of `Filesystem` that hold no data of their own, or whose server coordinates the nodes that mount them.
_SERVED = frozenset({
    "9p", "aznfs", "beegfs", "ceph", "cifs", "davfs", "efs", "fuse.ceph", "fuse.glusterfs", "fuse.s3fs", "fuse.sshfs",
    "gcsfuse", "glusterfs", "lustre", "moosefs", "nfs", "nfs4", "none", "overlay", "overlayfs", "rozofs", "smb3",
    "smbfs", "tmpfs", "virtiofs",
})  # fmt: skip
#: The types that several nodes can mount from one disk, because they take cluster-wide locks or cannot be written.
_SHAREABLE = frozenset({"cramfs", "cvfs", "erofs", "gfs", "gfs2", "gpfs", "iso9660", "ocfs2", "squashfs"})
#: The promotable agents that hold no data.
_DEMONSTRATIONS = (("ocf", "pacemaker", "Stateful"), ("ocf", "heartbeat", "Stateful"))
_GUESTS = ("lxc", "ManageVE", "vmware", "Xen")
_EXCLUSIVE_STORAGE = (
    "gcp-pd-move", "ICP", "LinuxSCSI", "ManageRAID", "openstack-cinder-volume", "scsi2reservation", "ServeRAID", "sfex",
    "vdo-vol", "ZFS",
)  # fmt: skip
#: The parameters of IPaddr2 with which an address is meant to be on several nodes.
_SHARED_ADDRESS = ("clusterip_hash", "unique_clone_address", "lvs_support")
#: Agent type -> the parameters that together name its disk or guest. The first one is required.
_SUBJECTS = {
    "Filesystem": ("device",),
    "LVM": ("volgrpname",),
    "LVM-activate": ("vgname", "lvname"),
    "Xen": ("xmfile",),
    "ZFS": ("pool",),
    **{name: (profile.guest_parameter,) for name, profile in PROFILES.items() if profile.guest_parameter},
}


def list_data_resources(query: CibQuery) -> list[_Element]:
    """Return the primitives with shared or replicated data, which two nodes must not write independently."""
    replicated = {each for each in list_replicated(query) if query.agent(each) not in _DEMONSTRATIONS}
    return [each for each in query.primitives() if each in replicated or _has_own_data(query, each)]


def _has_own_data(query: CibQuery, primitive: _Element) -> bool:
    agent = query.agent(primitive)
    if agent.type == "Filesystem":
        return not _SERVED.issuperset(_list_values(query.parameters(primitive), "fstype"))
    return trait_of(agent) is Trait.DATA


def find_multiplier(query: CibQuery, primitive: _Element) -> _Element | None:
    """Return the clone or bundle that may run several instances of a primitive, if there is one."""
    parent = next(primitive.iterancestors("clone", "master", "bundle"), None)
    if parent is None:
        return None
    if parent.tag == "bundle":
        containers = parent.iterchildren("docker", "podman", "rkt")
        counts = [each.get("replicas") or each.get("promoted-max") or each.get("masters") or "1" for each in containers]
    else:
        counts = _list_values(query.meta(parent), "clone-max")
    return None if all(integer(count, -1) in (0, 1) for count in counts) else parent


def describe_second_instance(query: CibQuery, primitive: _Element) -> str:
    """Return the damage that two instances of a primitive would do, or "" if none is known."""
    agent, name = query.agent(primitive), primitive.get("id")
    if agent.klass != "ocf":
        is_mount = agent.klass in ("systemd", "service") and agent.type.endswith(".mount")
        return f"{name} would be mounted on several nodes at once, which destroys a local file system" * is_mount
    given = query.parameters(primitive)
    if agent.type in ADDRESSES and not _is_shared_address(query, primitive, given):
        return f"the address of {name} would be on several nodes at once, and none would be reached reliably"
    if agent.type == "Filesystem" and not _is_shared_mount(given):
        if {"", "auto"}.isdisjoint(_list_values(given, "fstype")):
            return f"{name} would be mounted on several nodes at once, which destroys its data"
        return f"{name} would be mounted on several nodes at once, and its fstype names no cluster file system"
    if agent.type in _GUESTS or profile_of(agent).guest_parameter:
        return f"the guest {name} would run on several nodes at once, which destroys the data on its disks"
    if _is_exclusive_storage(query, agent.type, given):
        return f"the storage of {name} would be active on several nodes at once, which destroys its data"
    return ""


def describe_claim(query: CibQuery, primitive: _Element) -> str:
    """Return the address, disk or guest that a primitive needs for itself, as parameters, or "" if none is known."""
    agent = query.agent(primitive).type
    names = (ADDRESSES[agent], NAMESPACE) if agent in ADDRESSES else _SUBJECTS.get(agent, ())
    if not names:
        return ""
    given = query.parameters(primitive)
    value = given.get(names[0], "")
    if not value or set(names) & set(given.conditional_names()) or not describe_second_instance(query, primitive):
        return ""
    if agent == "Filesystem" and (":/" in value or value.startswith("//")):  # a network share without an fstype
        return ""
    subject = f"{names[0]}={value}"
    if agent in ADDRESSES:
        try:
            address = ipaddress.ip_address(value)
        except ValueError:
            return ""
        subject = f"ip={address}"
        if address.is_link_local:  # it is unique only on its link
            names = (*names, "nic")
    return " ".join([subject, *(f"{name}={given[name]}" for name in names[1:] if given.get(name))])


def _is_shared_address(query: CibQuery, primitive: _Element, given: Attributes) -> bool:
    if any(all(value and boolean(value) is not False for value in _list_values(given, n)) for n in _SHARED_ADDRESS):
        return True
    is_loopback = all(nic.partition(":")[0] == "lo" for nic in _list_values(given, "nic"))
    return is_loopback or query.meta(primitive).flag("globally-unique")


def _is_shared_mount(given: Attributes) -> bool:
    options = _list_values(given, "options")
    has_locks = not any("lockproto=lock_nolock" in each.split(",") for each in options)  # GFS2 as a local file system
    is_shared_type = has_locks and (_SERVED | _SHAREABLE).issuperset(_list_values(given, "fstype"))
    return is_shared_type or _is_always_true(given, "force_clones") or all(map(_writes_no_disk, options))


def _writes_no_disk(options: str) -> bool:
    """Return whether mount options select a bind mount or, by the last of `ro` and `rw`, a read-only one."""
    words = options.split(",")
    modes = [word for word in words if word in ("ro", "rw")]
    return modes[-1:] == ["ro"] or "bind" in words or "rbind" in words


def _is_exclusive_storage(query: CibQuery, agent: str, given: Attributes) -> bool:
    if agent == "LVM-activate":  # The mode applies only to a volume group with a lock manager.
        has_locks = {"lvmlockd", "clvmd"}.issuperset(_list_values(given, "vg_access_mode"))
        return not has_locks or set(_list_values(given, "activation_mode")) != {"shared"}
    if agent == "LVM":
        return any(map(is_true, given.possible("exclusive"))) or not uses_dlm(query)
    if agent in ("Raid1", "mdraid"):  # A clustered array needs DLM.
        return not uses_dlm(query) and not _is_always_true(given, "force_clones")
    if agent in PROFILES:
        return any(given.possible(PROFILES[agent].exclusive_parameter))
    return agent in _EXCLUSIVE_STORAGE


def _is_always_true(given: Attributes, name: str) -> bool:
    return all(map(is_true, _list_values(given, name)))


def _list_values(given: Attributes, name: str) -> list[str]:
    """Return every value that an attribute can have, in lower case, including "" if it can be unset."""
    values = [value.lower() for value in given.possible(name)]
    return [*values, ""] if given.unconditional(name) is None else values
