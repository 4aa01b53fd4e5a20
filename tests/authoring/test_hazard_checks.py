"""The hazards that a configuration shows, and which of them a change introduces."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.authoring.hazard_checks import find_hazards
from hashell.grammar.agent_metadata import AgentInfo, NoAgents, Parameter
from hashell.model.agent_metadata import Action
from tests.grammar.constraint_text.constraints import configured
from tests.support.examples import CONFIGURATIONS

NODES = "node 1: n1\nnode 2: n2\n"
VIP = "primitive r IPaddr2 params ip=192.0.2.9"
DISK = "primitive r Filesystem params device=/dev/sdb1 directory=/srv"
GUEST = "primitive r VirtualDomain params config=/etc/r.xml"
VOLUME = "primitive r LVM-activate params vgname=v vg_access_mode"
DLM = "primitive dlm ocf:pacemaker:controld"


def list_hazards(after: str, before: str | None = None) -> list[str]:
    return [each.hazard for each in find_hazards(None if before is None else configured(before), configured(after))]


@pytest.mark.parametrize(
    ("resource", "is_unsafe"),
    [
        (VIP, True),
        (f"{VIP} lvs_support=false", True),
        (f"{VIP} nic=lo", False),
        (f"{VIP} clusterip_hash=sourceip", False),
        ("primitive r IPv6addr params ipv6addr=2001:db8::9", True),
        ("primitive r nginx", False),
        (DISK, True),
        (f"{DISK} fstype=auto", True),
        (f"{DISK} fstype=f2fs", True),
        (f"{DISK} fstype=xfs options=ro,rw", True),
        (f"{DISK} fstype=xfs options=errors=remount-ro", True),
        (f"{DISK} params rule #uname eq n1 fstype=gfs2", True),
        (f"{DISK} fstype=xfs options=ro,noatime", False),
        (f"{DISK} fstype=ext4 force_clones=true", False),
        (f"{DISK} options=bind", False),
        (f"{DISK} fstype=ocfs2", False),
        (f"{DISK} fstype=nfs4", False),
        (f"{DISK} fstype=fuse.s3fs", False),
        (f"{DISK} fstype=gfs2 options=noatime,lockproto=lock_dlm", False),
        (f"{DISK} fstype=gfs2 options=noatime,lockproto=lock_nolock", True),
        ("primitive r systemd:srv.mount", True),
        (GUEST, True),
        ("rsc_template t Xen\nprimitive r @t", True),
        (f"{VOLUME}=system_id activation_mode=shared", True),
        (f"{VOLUME}=lvmlockd", True),
        (f"{VOLUME}=lvmlockd activation_mode=shared", False),
        ("primitive r LVM params volgrpname=v", True),
        (f"{DLM}\nprimitive r LVM params volgrpname=v", False),
        ("primitive r mdraid", True),
        ("primitive r ZFS params pool=p", True),
        ("primitive r nfsserver params nfs_shared_infodir=/srv", True),
        ("primitive r iscsi", False),
        ("primitive r ocf:linbit:drbd", False),
    ],
)
def test_clone_of_a_single_writer_is_unsafe(resource: str, is_unsafe: bool) -> None:
    assert list_hazards(f"{resource}\nclone c r", resource) == ["unsafe-clone"] * is_unsafe


@pytest.mark.parametrize(
    ("parent", "is_unsafe"),
    [
        ("primitive web nginx\ngroup g web r\nclone c g", True),
        ("clone c r meta promotable=true", True),
        ("clone c r meta globally-unique=true", True),
        ("clone c r meta clone-max=1", False),
        ("clone c r meta rule date lt 2020-01-01 clone-max=1", True),
        ("clone c r\nrsc_defaults clone-max=1", False),
        ("bundle b podman image=i replicas=2 network control-port=3121 primitive r", True),
        ("bundle b podman image=i promoted-max=2 network control-port=3121 primitive r", True),
        ("bundle b podman image=i network control-port=3121 primitive r", False),
    ],
)
def test_only_several_instances_are_unsafe(parent: str, is_unsafe: bool) -> None:
    assert list_hazards(f"{GUEST}\n{parent}", GUEST) == ["unsafe-clone"] * is_unsafe


def pair(first: str, second: str) -> str:
    """Return one device for each of two nodes, from `AGENT PARAMETER…`."""
    devices = (text.replace(" ", " params ", 1) for text in (first, second))
    return "".join(f"primitive f{n} stonith:fence_{text} pcmk_host_list=n{n}\n" for n, text in enumerate(devices, 1))


IPMI = "primitive f stonith:fence_ipmilan params"
PDU = "primitive f stonith:fence_apc params ip=192.0.2.1"


@pytest.mark.parametrize("nodes", [NODES, ""])
@pytest.mark.parametrize(
    ("devices", "is_same"),
    [
        (pair("ipmilan ip=192.0.2.1", "ipmilan ip=192.0.2.2"), False),
        (pair("ipmilan ip=192.0.2.1", "ipmilan ipaddr=192.0.2.1 ipport=623"), True),
        (pair("ipmilan ip=192.0.2.1", "redfish ip=192.0.2.001 ipport=443"), True),
        (pair("ipmilan ip=2001:db8::1", 'redfish ip="[2001:DB8:0::01]"'), True),
        (pair("ipmilan ip=BMC", "idrac ip=bmc.example.com."), True),
        (pair("ipmilan ip=bmc.a.example.com", "ipmilan ip=bmc.b.example.com"), False),
        (pair("ipmilan ip=192.0.2.1 plug=1", "ipmilan ip=192.0.2.1 plug=2"), True),
        (pair("ipmilan ip=192.0.2.1", "ipmilan port_as_ip=1 port=192.0.2.1"), True),
        (pair("ipmilan ip=192.0.2.1 ipport=6231", "ipmilan ip=192.0.2.1 ipport=6232"), False),
        (pair("ipmilan ip=192.0.2.1 target=0x82", "ipmilan ip=192.0.2.1 target=0x84"), False),
        (pair("ipmilan ip=lrm://", "ipmilan ip=lrm://"), False),
        (pair("redfish ip=bmc systems_uri=/s/1", "redfish ip=bmc systems_uri=/s/2"), False),
        (pair("redfish ip=bmc systems_uri=/s/1", "redfish ip=bmc systems_uri=/s/1/"), True),
        (pair("redfish ip=bmc systems_uri=/s/1", "redfish ip=bmc"), True),
        (pair("apc ip=pdu plug=1", "apc_snmp ip=pdu port=01"), True),
        (pair("apc ip=pdu plug=1 switch=1", "apc ip=pdu plug=1 switch=2"), False),
        (pair("apc ip=left plug=1", "apc ip=right plug=1"), False),
        (pair("aws plug=i-1", "aws plug=i-1"), True),
        (pair("gce plug=vm zone=a", "gce plug=vm zone=b"), False),
        (pair("virsh ip=host", "virsh ip=host"), False),
        (f'{IPMI} ip=192.0.2.1 pcmk_host_list="n1 n2"', True),
        (f'{IPMI} ip=192.0.2.1 pcmk_host_list="n1 n1.example.com 192.0.2.7"', False),
        (f'{IPMI} ip=192.0.2.1 pcmk_host_map="n1:1;n2:2"', True),
        (f'{IPMI} port_as_ip=1 pcmk_host_map="n1:192.0.2.1;n2:192.0.2.2"', False),
        (f'{PDU} pcmk_host_map="n1:1,2;n2:2,3"', True),
        (f'{PDU} pcmk_host_map="n1:1,2;n2:3,4"', False),
        (f'{PDU} plug=1 pcmk_host_map="n1:1;n2:2"', True),
        (
            "rsc_template t stonith:fence_ipmilan params ip=bmc\n"
            "primitive f1 @t params pcmk_host_list=n1\nprimitive f2 @t params pcmk_host_list=n2",
            True,
        ),
        (
            "primitive f1 stonith:external/ipmi params hostname=n1 ipaddr=bmc\n"
            "primitive f2 stonith:external/ipmi params hostname=n2 ipaddr=bmc",
            True,
        ),
    ],
)
def test_nodes_must_not_share_a_server(nodes: str, devices: str, is_same: bool) -> None:
    assert list_hazards(nodes + devices) == ["same-fence-target"] * is_same


@pytest.mark.parametrize(
    ("text", "is_unsafe"),
    [
        (f"{IPMI} ip=bmc", True),
        (f"{IPMI} ipaddr=bmc", True),
        (f'{IPMI} ip=bmc pcmk_host_list=""', True),
        (f"{IPMI} ip=bmc pcmk_host_list=n1 pcmk_host_check=none", True),
        (f"{IPMI} ip=bmc pcmk_host_list=n1", False),
        (f"{IPMI} ip=bmc\nprimitive g stonith:fence_sbd\nfencing_topology n1: f n2: g", False),
        (f"{IPMI} ip=bmc\nfencing_topology n1: f", True),
        (f"{IPMI} rule #uname eq n1 ip=b pcmk_host_list=n2 params rule #uname eq n2 ip=a pcmk_host_list=n1", False),
        (PDU, False),
        (f"{PDU} plug=3", True),
        ("primitive f stonith:fence_scsi params devices=/dev/sdb", False),
    ],
)
def test_device_for_one_server_needs_a_host_list(text: str, is_unsafe: bool) -> None:
    assert list_hazards(NODES + text) == ["no-host-list"] * is_unsafe


def test_installed_metadata_decides_for_an_agent_that_the_catalogue_lacks() -> None:
    class Installed(NoAgents):
        def info(self, standard: str, provider: str, agent: str) -> AgentInfo:
            return AgentInfo({"ip": Parameter("ip")}, (Action(name="off"),))

    config = configured(f"{NODES}primitive f stonith:fence_own params ip=bmc")
    assert [each.hazard for each in find_hazards(None, config, Installed())] == ["no-host-list"]
    assert not list(find_hazards(None, config))


@pytest.mark.parametrize(
    ("option", "hazard"),
    [
        ("no-quorum-policy=ignore", "ignored-quorum"),
        ("late: rule date gt 2040-01-01 no-quorum-policy=ignore", "ignored-quorum"),
        ("startup-fencing=off", "no-startup-fencing"),
        ("enable-startup-probes=0", "no-probes"),
        ("stonith-enabled=false", "unfenced-data"),
        ("late: rule date gt 2040-01-01 stonith-enabled=false", "unfenced-data"),
    ],
)
def test_option_is_a_hazard_only_together_with_data(option: str, hazard: str) -> None:
    stateless, both = f"{VIP}\nproperty {option}", f"{GUEST}\nproperty {option}"
    assert not list_hazards(stateless)
    assert list_hazards(both, GUEST) == list_hazards(both, stateless) == [hazard]
    assert list_hazards(f"{both}\nprimitive other Xen", both) == [hazard]


@pytest.mark.parametrize(
    ("agent", "has_data"),
    [("pacemaker:Stateful", False), ("heartbeat:Stateful", False), ("site:Stateful", True), ("site:ledger", True)],
)
def test_every_promotable_agent_but_stateful_counts_as_data(agent: str, has_data: bool) -> None:
    clone = f"primitive r ocf:{agent} op stop on-fail=ignore\nclone c r meta promotable=true"
    options = "stonith-enabled=false no-quorum-policy=ignore startup-fencing=false enable-startup-probes=false"
    hazards = ["unfenced-data", "ignored-quorum", "no-startup-fencing", "no-probes", "ignored-stop-failure"]
    assert list_hazards(f"{clone}\nproperty {options}") == hazards * has_data


def test_watchdog_cannot_fence_a_node_that_ignores_quorum() -> None:
    before = "property stonith-watchdog-timeout=10s"
    after = f"{before} no-quorum-policy=ignore"
    assert list_hazards(after, before) == ["unsafe-timing"]
    assert not list_hazards(after, after) and not list_hazards(f"{after} stonith-enabled=no")


#: A cluster with every hazard, whose ids contain an `X`.
UNSAFE = f"""{NODES}primitive diskX Filesystem params device=/dev/sdb directory=/srv fstype=ext4
clone cloneX diskX
primitive anyX stonith:fence_ipmilan params ip=192.0.2.1
primitive bothX stonith:fence_ipmilan params ip=192.0.2.2 pcmk_host_list="n1 n2"
property stonith-enabled=false no-quorum-policy=ignore startup-fencing=false
"""


@pytest.mark.parametrize(
    "after",
    [
        UNSAFE.replace("X", "Y"),
        UNSAFE.replace("n2", "second"),
        UNSAFE.replace("fstype=ext4", "fstype=ext4 options=noatime meta target-role=Stopped"),
        UNSAFE.replace("clone cloneX diskX", "group g diskX\nclone cloneX g"),
        UNSAFE.replace("192.0.2.1", "192.0.2.1 pcmk_host_list=n1"),
        f"{UNSAFE}node 3: n3\nprimitive web nginx",
    ],
)
def test_hazards_that_exist_already_block_no_change(after: str) -> None:
    assert len(set(list_hazards(UNSAFE))) == 6
    assert not list_hazards(after, UNSAFE)


@pytest.mark.parametrize(
    ("before", "old", "new", "hazard"),
    [
        (f"node 1: n1\n{IPMI} ip=bmc", "n1", "n1\nnode 2: n2", "no-host-list"),
        (f'node 1: n1\nnode 2: x\n{IPMI} ip=bmc pcmk_host_list="n1 n2"', ": x", ": n2", "same-fence-target"),
        ("rsc_template t Filesystem params fstype=gfs2\nprimitive r @t\nclone c r", "gfs2", "xfs", "unsafe-clone"),
        (f"{GUEST}\nclone c r\nrsc_defaults clone-max=1", "=1", "=2", "unsafe-clone"),
        (f"{VIP}\nclone c r", VIP, GUEST, "unsafe-clone"),
        (f"{GUEST}\nrsc_defaults requires=fencing", "fencing", "quorum", "unfenced-data"),
    ],
)
def test_indirect_change_introduces_a_hazard(before: str, old: str, new: str, hazard: str) -> None:
    assert list_hazards(before.replace(old, new), before) == [hazard]


@pytest.mark.parametrize("path", CONFIGURATIONS, ids=lambda path: path.name)
def test_example_has_no_hazard(path: Path) -> None:
    assert not list_hazards(path.read_text(encoding="utf-8"))


TWIN = DISK.replace("primitive r", "primitive s")
DISKS = f"{NODES}{DISK}\n{TWIN}\n"
BASE = "primitive base ocf:pacemaker:Dummy\nclone bases base"
FOLLOWING = "colocation a inf: r bases{0}\ncolocation b inf: s bases{0}"


@pytest.mark.parametrize(
    ("text", "is_unsafe"),
    [
        (DISKS, True),
        (f"{DISKS}group g r s", False),
        (f"{DISKS}colocation c inf: r s", False),
        (f"{DISKS}colocation c 100: r s", True),
        (f"{DISKS}colocation c -inf: r s", True),
        (f"{DISKS}{BASE}\n{FOLLOWING.format('')}", True),
        (f"{DISKS}{BASE} meta promotable=true\n{FOLLOWING.format(':Promoted')}", False),
        (f"{DISKS}location a r -inf: n1\nlocation b s -inf: n2", False),
        (f"{DISKS}location a r rule -inf: #uname ne n1\nlocation b s rule -inf: #uname ne n2", False),
        (f"{DISKS}location a r -inf: n1\nlocation b s -inf: n1", True),
        (f"{DISKS}location a r rule -inf: pingd lt 1\nlocation b s rule -inf: pingd lt 1", True),
        (f"{DISKS}location a r 100: n1\nlocation b s 100: n2", True),
        (f"{DISK}\n{TWIN} meta target-role=Stopped", False),
        (f"{DISK} fstype=gfs2\n{TWIN} fstype=gfs2", False),
        (f"{DISK}\n{TWIN}".replace("/dev/sdb1", "filer:/srv"), False),
        (f"{GUEST}\nrsc_template t VirtualDomain params config=/etc/r.xml\nprimitive s @t", True),
        (f"{VIP}\nprimitive s IPaddr params ip=192.0.2.9", True),
        (f"{VIP}\nprimitive s IPaddr2 params ip=192.0.2.9 network_namespace=blue", False),
        ("primitive r IPaddr2 params ip=2001:db8::9\nprimitive s IPv6addr params ipv6addr=2001:DB8:0::9", True),
        ("primitive r IPaddr2 params ip=fe80::1 nic=a\nprimitive s IPaddr2 params ip=fe80::1 nic=b", False),
        ("primitive r LVM-activate params vgname=v\nprimitive s LVM-activate params vgname=v", True),
        (f"{VOLUME}=lvmlockd lvname=a\nprimitive s LVM-activate params vgname=v lvname=b", False),
    ],
)
def test_two_resources_for_one_thing_must_stay_on_one_node(text: str, is_unsafe: bool) -> None:
    assert ("duplicate-resource" in list_hazards(text)) is is_unsafe


def test_only_a_further_duplicate_is_new() -> None:
    third = DISK.replace("primitive r", "primitive t")
    assert not list_hazards(f"{DISK}\n{third}", before=DISKS)
    assert list_hazards(f"{DISKS}{third}", before=DISKS) == ["duplicate-resource"]
    assert list_hazards(DISKS, before=f"{DISKS}group g r s") == ["duplicate-resource"]


@pytest.mark.parametrize(
    ("text", "is_unsafe"),
    [
        (f"{DISK} op stop on-fail=ignore", True),
        (f"{DISK}\nop_defaults on-fail=ignore", True),
        (f"{DISK} op stop on-fail=block\nop_defaults on-fail=ignore", False),
        (f"{DISK} op monitor interval=10s on-fail=ignore", False),
        ("primitive r ocf:site:ledger op demote on-fail=ignore\nclone c r meta promotable=true", True),
        ("primitive r nginx op stop on-fail=ignore", False),
    ],
)
def test_failed_stop_of_data_may_not_be_ignored(text: str, is_unsafe: bool) -> None:
    assert ("ignored-stop-failure" in list_hazards(text)) is is_unsafe
    assert not list_hazards(text, before=text)
