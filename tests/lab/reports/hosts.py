"""A Pacemaker cluster on lab hosts with a system log, SSH and a power switch, for recording reports."""

from __future__ import annotations

import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

from tests.lab.harness.peerlab import HOME, NET, peerlab, wait_for

_LAYER = """
set -e
image=$1 layer=$2; shift 2
rm -rf "$layer" "$layer.work" "$layer.root"; mkdir -p "$layer" "$layer.work" "$layer.root"
mount -t overlay overlay -o "lowerdir=$image,upperdir=$layer,workdir=$layer.work" "$layer.root"
mount -t proc proc "$layer.root/proc"; mount --rbind /dev "$layer.root/dev"
DEBIAN_FRONTEND=noninteractive chroot "$layer.root" sh -ec "
    apt-get update -q; apt-get install -y --no-install-recommends $*
    mkdir -p /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
    cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
    echo 'StrictHostKeyChecking accept-new' >/root/.ssh/config"
touch "$layer/.layer-ready"
"""
_SERVICE_AGENT = """#!/bin/sh
. "$OCF_ROOT/lib/heartbeat/ocf-shellfuncs"
state=/run/resource-agents/$OCF_RESOURCE_INSTANCE
case $1 in
meta-data) echo '<resource-agent name="Service" version="1"><version>1.0</version><parameters/><actions>
<action name="start" timeout="20s"/><action name="stop" timeout="20s"/>
<action name="monitor" timeout="10s" interval="3s"/></actions></resource-agent>' ;;
start)
    check_binary "$OCF_RESOURCE_INSTANCE-server"
    [ ! -e "$state.corrupt" ] || { ocf_exit_reason "The spool directory is corrupt"; exit 1; }
    sleep 1; touch "$state" ;;
stop)
    [ ! -e "$state.busy" ] || { ocf_exit_reason "Could not unmount /srv/data: target is busy"; exit 1; }
    rm -f "$state" ;;
monitor)
    [ -e "$state" ] || exit 7
    check_binary "$OCF_RESOURCE_INSTANCE-server"
    [ ! -e "$state.hang" ] || { rm "$state.hang"; sleep 100; } ;;
*) exit 3 ;;
esac
"""
_FENCE_AGENT = """#!/bin/sh
while IFS== read -r name value; do
    case $name in action) action=$value ;; nodename|port|plug) node=$value ;; esac
done
case $action in
metadata) echo '<resource-agent name="fence_switch"><parameters><parameter name="password"><content type="string"/>
</parameter></parameters><actions><action name="reboot"/><action name="off"/><action name="monitor"/></actions>
</resource-agent>' ;;
reboot|off)
    [ ! -e /run/switch.broken ] || { echo "Failed: Unable to connect/login to fencing device" >&2; exit 1; }
    touch "/run/switch.$node"
    while [ -e "/run/switch.$node" ]; do sleep 0.2; done ;;
esac
"""
_PRIMITIVE = """<primitive id="{0}" class="ocf" provider="site" type="Service"><operations>
<op id="{0}-monitor" name="monitor" interval="3s" timeout="10s"/></operations></primitive>"""
_CIB = """<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options">
<nvpair id="deadtime" name="dc-deadtime" value="8s"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="switch" class="stonith" type="fence_switch"><instance_attributes id="switch-params">
<nvpair id="switch-hosts" name="pcmk_host_list" value="{nodes}"/>
<nvpair id="switch-password" name="password" value="recorded-secret"/></instance_attributes></primitive>
<group id="erp">{data}{app}</group>{backup}</resources>
<constraints><rsc_location id="erp-prefers" rsc="erp" node="{preferred}" score="50"/>
<rsc_location id="backup-prefers" rsc="backup" node="db1" score="50"/></constraints>
<rsc_defaults><meta_attributes id="defaults"><nvpair id="sticky" name="resource-stickiness" value="100"/>
</meta_attributes></rsc_defaults></configuration><status/></cib>"""
_BOOT = """
hostname {name}; echo {name} >/etc/hostname; ln -sf /usr/share/zoneinfo/{zone} /etc/localtime
mkdir -p /run/sshd; /usr/sbin/sshd
if [ -x /usr/sbin/rsyslogd ]; then sed -i /imklog/d /etc/rsyslog.conf; rsyslogd; exit; fi
[ -e /var/log/journal/.made ] || {{ rm -rf /etc/machine-id /var/log/journal; systemd-id128 new >/etc/machine-id; }}
mkdir -p /var/log/journal /run/systemd/journal; touch /var/log/journal/.made /run/systemd/journal/flushed
printf '[Journal]\\nStorage=persistent\\nReadKMsg=no\\nAudit=no\\nSystemMaxFileSize=8M\\n' >/etc/systemd/journald.conf
ln -s /run/systemd/journal/dev-log /dev/log
setsid /lib/systemd/systemd-journald >/dev/null 2>&1 </dev/null &
until [ -e /dev/log ]; do sleep 0.1; done
"""
_TOKEN_MS = 6000
RESOURCES = ("data", "app", "backup")


def build_layer(image: Path, packages: list[str]) -> str:
    """Install packages in a layer beside an image, once, and return the lower directories of a host."""
    layer = image.resolve().with_name(f"reports-on-{image.name}")
    if not (layer / ".layer-ready").exists():
        script = ["bash", "-c", _LAYER, "layer", str(image.resolve()), str(layer), *packages]
        subprocess.run(["unshare", "-m", "--propagation", "private", *script], check=True, stdout=subprocess.DEVNULL)
    return f"{layer}:{image.resolve()}"


class Cluster:
    """The nodes db1, db2 and so on, on consecutive lab hosts. db1 always survives."""

    _creating = threading.Lock()  # the first host creates the bridge

    def __init__(self, first_host: int, size: int, lower: str, zone: str) -> None:
        self.hosts = {f"db{n + 1}": str(first_host + n) for n in range(size)}
        self.addresses = {name: f"{NET}.{host}" for name, host in self.hosts.items()}
        self._lower, self._zone = lower, zone
        self.powered: set[str] = set()

    def path(self, node: str, name: str) -> Path:
        """Return the path at which this host sees a file of a node."""
        pid = (HOME / "nodes" / self.hosts[node] / "init.pid").read_text().strip()
        return Path(f"/proc/{pid}/root{name}")

    def run(self, node: str, script: str) -> str:
        """Run a shell script on a node and return its output, whatever its exit status."""
        return peerlab("run", self.hosts[node], "bash", "-c", f"{script}\ntrue", timeout=800)

    def control(self, verb: str, node: str) -> None:
        """Apply a peerlab command, such as `cut`, to a node."""
        peerlab(verb, self.hosts[node])
        if verb == "kill":
            self.powered.discard(node)

    def boot(self, node: str) -> None:
        """Power a node on, without starting the cluster."""
        with self._creating:
            peerlab("host", self.hosts[node], self._lower)
        self.control("heal", node)
        names = "".join(f"{address} {name}\n" for name, address in self.addresses.items())
        self.path(node, "/etc/hosts").write_text(f"127.0.0.1 localhost\n{names}")
        self.run(node, _BOOT.format(name=node, zone=self._zone))
        self.powered.add(node)

    def start(self, node: str) -> None:
        """Start Corosync and Pacemaker on a node."""
        nodes = "".join(
            f"    node {{\n        ring0_addr: {address}\n        name: {name}\n        nodeid: {name[2:]}\n    }}\n"
            for name, address in self.addresses.items()
        )
        conf = HOME / "nodes" / self.hosts[node] / "corosync.conf"
        conf.write_text(
            f"totem {{\n    version: 2\n    cluster_name: erp\n    transport: knet\n    token: {_TOKEN_MS}\n}}\n"
            f"nodelist {{\n{nodes}}}\n"
            f"quorum {{\n    provider: corosync_votequorum\n    two_node: {int(len(self.hosts) == 2)}\n}}\n"
            "logging {\n    to_logfile: yes\n    logfile: /var/log/corosync/corosync.log\n    to_syslog: yes\n"
            "    timestamp: on\n}\n"
        )
        self.run(node, "mkdir -p /var/log/corosync /var/lib/corosync")
        peerlab("start", self.hosts[node], str(conf))

    def create(self) -> None:
        """Start a new cluster and wait until its resources run."""
        primitives = {name: _PRIMITIVE.format(name) for name in RESOURCES}
        cib = _CIB.format(nodes=" ".join(self.hosts), preferred="db2" if len(self.hosts) == 2 else "db1", **primitives)
        for node in self.hosts:
            self.boot(node)
            self.path(node, "/usr/lib/ocf/resource.d/site").mkdir()
            programs = {"/usr/lib/ocf/resource.d/site/Service": _SERVICE_AGENT, "/usr/sbin/fence_switch": _FENCE_AGENT}
            for name, text in {**programs, **{f"/usr/bin/{one}-server": "#!/bin/sh\n" for one in RESOURCES}}.items():
                self.path(node, name).write_text(text)
                self.path(node, name).chmod(0o755)
            self.path(node, "/var/lib/pacemaker/cib/cib.xml").write_text(cib)
            self.run(node, "chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml")
        for node in self.hosts:
            self.start(node)
        self.await_status("app\t(ocf:site:Service):\t Started")
        self.settle()

    def await_status(self, text: str) -> None:
        """Wait until db1's crm_mon prints the text."""
        wait_for(text, lambda: text in self.run("db1", "crm_mon -1r"), 300, step=2)

    def settle(self) -> None:
        """Wait until the scheduler has nothing left to do."""
        self.run("db1", "sleep 2; crm_resource --wait --timeout 60s; sleep 2")

    def fence(self, node: str, before: Callable[[], object] = lambda: None) -> None:
        """Act as the power switch for db1's next request, then let the node rejoin."""
        request = self.path("db1", f"/run/switch.{node}")
        wait_for(f"the request to fence {node}", request.exists, 300, step=2)
        before()
        time.sleep(3)
        if node in self.powered:
            self.control("kill", node)
        request.unlink()
        self.settle()
        self.boot(node)
        self.start(node)
        self.await_status("Online: [ db1 db2 ]")
        self.settle()

    def remove(self) -> None:
        """Remove the hosts."""
        for host in self.hosts.values():
            peerlab("down", host)
