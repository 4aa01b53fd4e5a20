"""Classification of resource agents by whether they can safely fail over on a fencing lease alone.

A lease stops a lost node from sending from a virtual IP, but not from writing to shared storage, so agents are
classified by the state that they keep. The names are those in Debian's `resource-agents`, `pacemaker-resource-agents`
and `drbd-utils`.
"""

from __future__ import annotations

from enum import StrEnum
from types import MappingProxyType

from hashell.model.query import Agent
from hashell.model.workloads import profile_of


class Trait(StrEnum):
    """An agent's category, which decides whether it may fail over on lease expiry, before fencing."""

    ADDRESS = "address"  # a virtual IP that the lease filter can block
    HARMLESS = "harmless"  # stateless: may run on two nodes if only one is reachable
    DATA = "data"  #: storage, or data that two nodes must not write at once
    UNKNOWN = "unknown"


# The ocf:heartbeat agents that add a virtual IP, with their address parameter.
ADDRESSES = MappingProxyType({"IPaddr2": "ip", "IPaddr": "ip", "IPv6addr": "ipv6addr"})
NAMESPACE = "network_namespace"  # selects another namespace, whose interfaces have no lease filter

# Stateless agents of ocf:heartbeat and ocf:pacemaker, and systemd units. Web servers and proxies write only local logs
# and caches.
_HARMLESS = """
    apache Delay Dummy IPsrcaddr MailTo nginx pound portblock Route SendArp varnish
    ClusterMon ethmonitor HealthCPU HealthIOWait HealthSMART ifspeed ping pingd SysInfo
"""
_HARMLESS_UNITS = "apache2 caddy envoy haproxy hitch httpd lighttpd nginx pound traefik varnish"
_OWN = "webserver"

#: Disks, file systems, targets and exports, databases and virtual machines that have no profile.
_DATA = """
    AoEtarget clvm controld crypt Evmsd EvmsSCC Filesystem gcp-pd-move ICP iscsi iSCSILogicalUnit iSCSITarget LinuxSCSI
    LVM LVM-activate lvmlockd ManageRAID mdraid minio mpathpersist nvmet-namespace nvmet-port nvmet-subsystem
    openstack-cinder-volume oraasm Raid1 scsi2reservation ServeRAID sfex sg_persist smb-share vdo-vol ZFS
    db2 oracle rabbitmq-cluster rabbitmq-server-ha SAPDatabase SAPHana SAPHanaController slapd sybaseASE vmware Xen
"""
_DATA_UNITS = """
    etcd influxdb iscsi minio mongod mongodb open-iscsi rabbitmq-server rtslib-fb-targetctl slapd smb smbd target
    tgt tgtd
"""
_MOUNTS = (".mount", ".automount", ".swap")


def _table() -> dict[tuple[str, str], Trait]:
    """Map each known (provider, agent) pair to its category: stateless, virtual IP or stateful.

    Stateless systemd units are listed under the provider `systemd`. Stateful agents are listed under an empty provider,
    which stands for any provider.
    """
    harmless = {"heartbeat": _HARMLESS, "pacemaker": _HARMLESS, "hashell": _OWN, "systemd": _HARMLESS_UNITS}
    table = {(provider, name): Trait.HARMLESS for provider, names in harmless.items() for name in names.split()}
    table |= {("heartbeat", name): Trait.ADDRESS for name in ADDRESSES}
    return table | {("", name): Trait.DATA for name in _DATA.split()}


_TRAITS = MappingProxyType(_table())


def trait_of(agent: Agent) -> Trait:
    """Classify an agent by whether it may safely fail over on lease expiry, before fencing."""
    if profile_of(agent).workload:
        return Trait.DATA
    kind, provider, name = agent
    if kind == "ocf":
        return _TRAITS.get(("", name)) or _TRAITS.get((provider, name), Trait.UNKNOWN)
    if kind in ("systemd", "service", "lsb"):
        unit = name.removesuffix(".service").partition("@")[0]
        if name.endswith(_MOUNTS) or unit.rstrip("-.0123456789") in _DATA_UNITS.split():
            return Trait.DATA
        return _TRAITS.get(("systemd", unit), Trait.UNKNOWN)
    return Trait.UNKNOWN
