"""The corosync.conf and the cluster configuration of a topology."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.deploy.cluster_init import conf_text
from hashell.deploy.setup_options import Options
from hashell.stack.corosyncconf.editor import CorosyncEditor
from tests.faults.topology import GUEST, QNETD, REMOTE, Topology
from tests.lab.harness.peerlab import NET

#: The operation timeout of the recorded resources, in seconds.
AGENT_TIMEOUT = 15
#: The address of each virtual IP, and the port of its service.
SERVICES = {"free-ip": (f"{NET}.100", 80), "tied-ip": (f"{NET}.101", 8080)}
TICKET = "site"
#: The seconds after which a watchdog resets its host.
WATCHDOG_SECONDS = 5
_SLOW_SECONDS = 1.5


def format_corosync_conf(topology: Topology) -> str:
    """Return the file that `cluster init` and `cluster join --voter` write."""
    device = (
        {"host": f"{NET}.{QNETD}", "algorithm": "ffsplit", "tls": "off"} if topology.third_vote == "qdevice" else {}
    )
    addresses = {f"node{node}": f"{NET}.{node}" for node in topology.members}
    text = CorosyncEditor(conf_text([addresses], Options(transport=topology.transport, device=device), topology.token))
    if device:
        text.set("quorum.wait_for_all", "0")  # the expectations assume that a majority suffices after a restart
    for node in topology.voters:
        text.add_node(f"node{node}", f"{NET}.{node}", only_ring=True)
    for name, value in topology.options.items():
        if name.startswith("totem."):
            text.set(name, value)
    return str(text)


def format_configuration(topology: Topology) -> str:
    """Return the properties, resources and constraints in the crm language."""
    properties = " ".join(f"{name}={value}" for name, value in topology.options.items() if "." not in name)
    defaults = {name: topology.options.get(f"meta.{name}") for name in ("monitor-on-event", "track-replicas")}
    lines = [
        f"property stonith-enabled=true start-failure-is-fatal=false load-threshold=5000% dc-deadtime=10s {properties}",
        "rsc_defaults resource-stickiness=10"
        + "".join(f" {name}={value}" for name, value in defaults.items() if value),
        f"op_defaults timeout={AGENT_TIMEOUT}s",
        *_list_fencing(topology),
        *_list_workload(topology),
        *_list_remotes(topology),
    ]
    return "\n".join(lines) + "\n"


def format_recorder(topology: Topology, name: str, revision: int = 0) -> str:
    """Return the definition of a recorded resource. Another `revision` restarts it."""
    options = topology.options
    parameters = f"revision={revision}" + f" takes={_SLOW_SECONDS}" * ("slow" in topology.workload)
    meta = {"vm": "allow-migrate=true", "box": f"remote-node=node{GUEST} remote-addr={NET}.{GUEST}"}.get(name, "")
    if name in ("g1", "g2") and "meta.requires" in options:
        meta = f"requires={options['meta.requires']}"
    if name in ("g1", "db") and "priority-fencing-delay" in options:
        meta += " priority=10"
    if name == "web" and options.get("meta.fencing-lease") == "yes":
        meta = "fencing-lease=yes"
    monitors = "op monitor interval=5s" + " role=Promoted" * (name == "db")
    if (policy := options.get("op.on-fail")) and (name == "db" or (name in ("g2", "web") and policy != "demote")):
        monitors += f" on-fail={policy}"
    if name == "db":
        monitors += " op monitor interval=6s role=Unpromoted"
    return f"primitive {name} ocf:lab:Recorder params {parameters} {f'meta {meta} ' * bool(meta)}{monitors}"


def _list_fencing(topology: Topology) -> Iterator[str]:
    if topology.fencing == "watchdog":
        yield f"property stonith-watchdog-timeout={2 * WATCHDOG_SECONDS}s"
        return
    # A guest node is fenced through its resource, but it needs a device for its unfencing.
    nodes = [node for node in topology.nodes if node != GUEST or topology.fencing == "fabric"]
    targets = [f"node{node}" for node in (*nodes, topology.spare) if node]
    traits = {"delayed": "pcmk_delay_base=3s", "slow": "takes=4", "stateless": "stateless=1"}
    common = f'pcmk_host_list="{" ".join(targets)}" ' + " ".join(traits.get(trait, "") for trait in topology.device)
    is_failing = "failing" in topology.device
    failing = "fails=alternately" * is_failing
    devices = {
        "device": {"power": failing},
        "levels": {"power": "fails=always" * is_failing, "reserve": ""},
        "supplies": {"power": "outlet=a", "reserve": f"outlet=b {failing}"},
        "fabric": {"power": f"outlet=fabric pcmk_reboot_action=off {failing} meta provides=unfencing"},
    }[topology.fencing]
    for name, parameters in devices.items():
        yield f"primitive {name} stonith:fence_driver params {common} {parameters} op monitor interval=60s"
    if len(devices) > 1:
        levels = ("," if topology.fencing == "supplies" else " ").join(devices)
        yield "fencing_topology " + " ".join(f"{target}: {levels}" for target in targets)


def _list_workload(topology: Topology) -> Iterator[str]:
    workload, lease = topology.workload, topology.options.get("meta.fencing-lease")
    yield from (format_recorder(topology, name) for name in ("g1", "g2", "web"))
    yield from ("group g g1 g2", "location home-g g 100: node1", "clone webs web meta interleave=true")
    if "promotable" in workload:
        yield format_recorder(topology, "db")
        yield "clone dbs db meta promotable=true" + " notify=true" * ("notifications" in workload)
        yield "location home-db dbs role=Promoted 100: node2"
    if "migration" in workload:
        yield format_recorder(topology, "vm")
        yield f"location home-vm vm 100: node{topology.members[-1]}"
    for name in topology.addresses:
        meta = "meta fencing-lease=no" if (name, lease) == ("free-ip", "no") else ""
        parameters = f"ip={SERVICES[name][0]} cidr_netmask=24 nic=eth0"
        yield f"primitive {name} ocf:heartbeat:IPaddr2 params {parameters} {meta} op monitor interval=5s"
    if "free-ip" in workload:
        yield "location home-free-ip free-ip 100: node2"
    if lease == "yes":
        yield from ("colocation ip-with-web inf: free-ip webs", "order web-then-ip Mandatory: webs free-ip")
    if "tied-ip" in workload:
        yield "colocation ip-with-primary inf: tied-ip dbs:Promoted"
        yield "order primary-then-ip Mandatory: dbs:promote tied-ip:start"
    if "ticket" in workload:
        yield f"rsc_ticket g-with-ticket {TICKET}: g loss-policy=stop"


def _list_remotes(topology: Topology) -> Iterator[str]:
    last = topology.members[-1]
    if REMOTE in topology.remotes:
        operations = "op monitor interval=5s timeout=10s op start interval=0 timeout=30s"
        yield f"primitive node{REMOTE} ocf:pacemaker:remote params server={NET}.{REMOTE} {operations}"
        yield f"location home-node{REMOTE} node{REMOTE} 100: node{last}"
    if GUEST in topology.remotes:
        yield format_recorder(topology, "box")
        yield f"location home-box box 100: node{last}"
    for node in topology.remotes:
        for name in (*topology.addresses, *["dbs"] * ("promotable" in topology.workload)):
            yield f"location no-{name}-on-{node} {name} resource-discovery=never -inf: node{node}"
