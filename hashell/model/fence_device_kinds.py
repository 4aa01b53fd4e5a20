"""What each fence agent does to a node, and therefore what its "off" proves and how it may reboot. Pure.

The table follows the sources of ClusterLabs/fence-agents 4.17 and cluster-glue. Their metadata does not show the
differences. The library of fence-agents skips `off` if `status` says "off", and its `reboot` is then only an `on`.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from types import MappingProxyType

from hashell.model.values.scalars import is_true

#: The device parameter that overrides the table. An agent can declare it, with a default, in its metadata.
KIND_PARAMETER = "hashell_device_kind"


class DeviceKind(StrEnum):
    """The behaviour of a fence device."""

    POWER = "power"  #: "off" proves a power loss, and a reboot is `off` and `on`
    CYCLE = "cycle"  #: "off" proves a power loss, but only the agent's own `reboot` restarts the node correctly
    HYPERVISOR = (
        "hypervisor"  #: `off` destroys a running node, but "off" also covers a suspended one, which `on` resumes
    )
    RESET = "reset"  #: the agent's own `reboot` is safe, but its "off" proves nothing and its `on` may resume the node
    FABRIC = "fabric"  #: `off` disconnects a node that keeps running, and `on` reconnects it
    INDIRECT = "indirect"  #: it switches nothing; a `status` describes a message slot, a lease or the like
    UNKNOWN = "unknown"  #: it may be any of these

    @property
    def may_switch_power(self) -> bool:
        """Whether the answer "on" can mean that the node is running."""
        return self not in (DeviceKind.FABRIC, DeviceKind.INDIRECT)

    @property
    def proves_power_loss(self) -> bool:
        """Whether the answer "off" shows that the node has lost its state."""
        return self in (DeviceKind.POWER, DeviceKind.CYCLE)


# For each kind, the agents of fence-agents and hashell without their prefix, and the plugins of cluster-glue.
_TABLE = {
    DeviceKind.POWER: (
        """alom amt_ws apc apc_snmp bladecenter cdu cyberpower_ssh docker drac drac5 eaton_snmp eaton_ssh emerson eps
        epsr2 gce hds_cb hpblade ibmblade idrac ilo ilo2 ilo3 ilo3_ssh ilo4 ilo4_ssh ilo5 ilo5_ssh ilo_moonshot ilo_mp
        ilo_ssh imm intelmodular ipdu ipmilan ipmilanplus ironic kubevirt lindypdu netio openstack powerman raritan
        raritan_px3 redfish rsa rsb shelly_gen2 tripplite_snmp wti xenapi""",
        "",
    ),
    # Every plugin claims `off` and `on`, although many can only reset.
    DeviceKind.CYCLE: (
        "embedded ovh",
        """apcmaster apcmastersnmp apcsmart baytech bladehpi cyclades drac3 ibmhmc ipmilan nw_rpc100s riloe rps10 vacm
        wti_mpc wti_nps external/drac5 external/dracmc-telnet external/hetzner external/hmchttp external/ibmrsa
        external/ibmrsa-telnet external/ipmi external/ippower9258 external/nut external/rackpdu external/riloe""",
    ),
    # `amt` calls a sleeping host off. `cisco_ucs`, `lpar`, `rhevm` and `zvmip` do so for states that they do not know.
    DeviceKind.HYPERVISOR: (
        """aliyun amt aws azure_arm cisco_ucs ecloud hetzner_cloud ibm_powervs ibm_vpc ibmz ldom lpar nutanix_ahv ovm
        pve rhevm skalar vbox virsh vmware vmware_rest vmware_soap vmware_vcloud zvmip""",
        "",
    ),
    # The `reboot` of `virt` and `xvm` recreates a transient guest, and leaves a saved one off.
    DeviceKind.RESET: ("rcd_serial virt xvm", "rcd_serial ssh suicide external/ssh"),
    DeviceKind.FABRIC: ("aws_vpc_net brocade cisco_mds ifmib mpath sanbox2 scsi", ""),
    DeviceKind.INDIRECT: (
        "compute dummy evacuate heuristics_ping kdump lease sbd watchdog",
        "meatware null external/kdumpcheck external/sbd",
    ),
    # `crosslink` calls a node off that does not answer a ping. The plugins' `reboot` can start a suspended guest.
    DeviceKind.UNKNOWN: (
        "crosslink",
        "external/ec2 external/libvirt external/vcenter external/vmware external/xen0 external/xen0-ha",
    ),
}
_KINDS = MappingProxyType(
    {
        name: kind
        for kind, (agents, plugins) in _TABLE.items()
        for name in (*(f"fence_{agent}" for agent in agents.split()), *plugins.split())
    }
)


def find_device_kind(agent: str, params: Mapping[str, str], default: str | None = None) -> DeviceKind:
    """Return the kind of a fence device. `default` is that of `KIND_PARAMETER` in the agent's metadata.

    A declared kind overrides the table, except for an agent that is known to leave the node running.
    """
    kind = _KINDS.get(params.get("plugin", "") if agent == "fence_legacy" else agent, DeviceKind.UNKNOWN)
    if kind is DeviceKind.FABRIC or (agent == "fence_azure_arm" and _is_set(params, "network_fencing")):
        return DeviceKind.FABRIC
    if declared := params.get(KIND_PARAMETER) or default:
        return next((each for each in DeviceKind if each == declared.lower()), DeviceKind.UNKNOWN)
    if kind is DeviceKind.POWER and _is_set(params, "missing_as_off"):
        return DeviceKind.HYPERVISOR  # The node may be running in another slot.
    return kind


def is_listed(agent: str) -> bool:
    """Return whether the table has an agent, whose metadata then declares no kind."""
    return agent in _KINDS


def has_destroyed_state(kind: DeviceKind, off_output: str) -> bool:
    """Return whether a successful `off` with this output has left nothing that an `on` could resume or reconnect."""
    if kind is DeviceKind.HYPERVISOR:
        return "Success: Powered OFF" in off_output  # The library prints "Already OFF" if it has skipped the action.
    return kind.proves_power_loss


def _is_set(params: Mapping[str, str], name: str) -> bool:
    """Return whether a flag of the agents' library is set, under its name or under the older one with hyphens."""
    return any(is_true(params.get(each, "")) for each in (name, name.replace("_", "-")))
