"""What the agent of a resource may do on a lost node that is silent: speak, write data, or nothing that matters.

A lease keeps a lost node from answering at a floating address. It does not keep it from writing to a disk that others
can reach, so the agents are told apart by what they leave behind. The names are those of Debian's packages
`resource-agents`, `pacemaker-resource-agents` and `drbd-utils`.
"""

from __future__ import annotations

from enum import StrEnum
from types import MappingProxyType

from hashell.model.query import Agent


class Trait(StrEnum):
    """What matters of an agent."""

    ADDRESS = "address"  #: a floating address that the lease's filter knows
    HARMLESS = "harmless"  #: keeps nothing: it may run on two nodes, if only one of them is heard
    DATA = "data"  #: storage, or data that two nodes must not write at once
    UNKNOWN = "unknown"


#: Those of ocf:heartbeat that put a floating address on a card, with the parameter that names it.
ADDRESSES = MappingProxyType({"IPaddr2": "ip", "IPaddr": "ip", "IPv6addr": "ipv6addr"})
NAMESPACE = "network_namespace"  #: with this parameter they use the cards of another one, which have no filter

#: Of ocf:heartbeat and ocf:pacemaker, and units of systemd. Web servers and proxies serve what is there; what they
#: write are logs and caches of their own machine.
_HARMLESS = """
    apache Delay Dummy IPsrcaddr MailTo nginx pound portblock Route SendArp varnish
    ClusterMon ethmonitor HealthCPU HealthIOWait HealthSMART ifspeed ping pingd SysInfo
"""
_HARMLESS_UNITS = "apache2 caddy envoy haproxy hitch httpd lighttpd nginx pound traefik varnish"
_OWN = "webserver"

#: Disks, file systems, targets and exports, databases and virtual machines, wherever they keep their files.
_DATA = """
    AoEtarget clvm controld crypt drbd Evmsd EvmsSCC exportfs Filesystem gcp-pd-move ICP iscsi
    iSCSILogicalUnit iSCSITarget LinuxSCSI LVM LVM-activate lvmlockd ManageRAID mdraid minio mpathpersist nfsnotify
    nfsserver nvmet-namespace nvmet-port nvmet-subsystem openstack-cinder-volume oraasm Raid1 scsi2reservation
    ServeRAID sfex sg_persist smb-share vdo-vol ZFS
    db2 galera mariadb mysql oracle pgsql rabbitmq-cluster rabbitmq-server-ha redis SAPDatabase slapd sybaseASE
    pgsqlms SAPHana SAPHanaController VirtualDomain vmware Xen
"""
_DATA_UNITS = """
    drbd etcd influxdb iscsi mariadb minio mongod mongodb mysql mysqld nfs-kernel-server nfs-server open-iscsi
    postgresql rabbitmq-server redis redis-server rtslib-fb-targetctl slapd smb smbd target tgt tgtd
    valkey valkey-server
"""
_MOUNTS = (".mount", ".automount", ".swap")


def _table() -> dict[tuple[str, str], Trait]:
    """By provider and name; units have the provider `systemd`. What keeps data does so under every provider's name."""
    harmless = {"heartbeat": _HARMLESS, "pacemaker": _HARMLESS, "hashell": _OWN, "systemd": _HARMLESS_UNITS}
    table = {(provider, name): Trait.HARMLESS for provider, names in harmless.items() for name in names.split()}
    table |= {("heartbeat", name): Trait.ADDRESS for name in ADDRESSES}
    return table | {("", name): Trait.DATA for name in _DATA.split()}


_TRAITS = MappingProxyType(_table())


def trait_of(agent: Agent) -> Trait:
    """Return what is known about the agent's safety under a lease."""
    kind, provider, name = agent
    if kind == "ocf":
        return _TRAITS.get(("", name)) or _TRAITS.get((provider, name), Trait.UNKNOWN)
    if kind in ("systemd", "service", "lsb"):
        unit = name.removesuffix(".service").partition("@")[0]
        if name.endswith(_MOUNTS) or unit.rstrip("-.0123456789") in _DATA_UNITS.split():  # as postgresql-16
            return Trait.DATA
        return _TRAITS.get(("systemd", unit), Trait.UNKNOWN)
    return Trait.UNKNOWN
