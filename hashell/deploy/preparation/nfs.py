"""Preparation of two nodes for NFS on DRBD."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from functools import partial
from ipaddress import ip_network
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.preparation.base import TOOLS, Preparation
from hashell.deploy.preparation.site import Facts, Node, check_unused_disk, list_addresses_beside, problem, read_disk
from hashell.deploy.preparation.tasks import SEARCH_PATH, Call, Command, File, Stage, Task, copy_files
from hashell.model.diagnostics import Diagnostic

_READ_HOST = """
echo "module $(cat /sys/module/drbd/version 2>/dev/null || modinfo -F version drbd)"
grep -lsE '/dev/drbd{minor}\\b|minor +{minor}\\b|:{port}\\b' /etc/drbd.d/*.res | sed 's/^/conflict /'
grep -lsvE '^\\s*(#|$)' /etc/exports /etc/exports.d/*.exports | sed 's/^/exports /'
test -n "$(ls -A {directory})" && echo "occupied yes"
"""
_FENCING = """\
        # Suspend writes when the peer is lost, until the fence-peer handler returns.
        fencing resource-and-stonith;
"""
_ONLY_THE_CLUSTER_PROMOTES = """\
    options {
        # Only the cluster promotes. By default, mounting the device would.
        auto-promote no;
    }
"""
_RESOURCE = """\
resource {resource} {{
    device /dev/drbd{minor};
    disk {disk};
    meta-disk internal;

{options}\
    disk {{
{disk_fencing}\
        # Give a resynchronization 20 MiB/s even under load, because there is no failover until it has finished.
        c-min-rate 20M;
        c-fill-target 1M;
    }}
    net {{
        protocol C;
{net_fencing}\
        # Notice a lost peer within 2 + 5 seconds, but tolerate a stall of 5. The timeout is in tenths of a second.
        ping-int 2;
        ping-timeout 50;
    }}
    handlers {{
        fence-peer "/usr/sbin/drbd_fence_peer";
        unfence-peer "/usr/sbin/drbd_fence_peer --unfence";
    }}

    # The names are those that `uname -n` prints.
{hosts}\
}}
"""
_SET_UP_NFS = """
systemctl disable --now nfs-server
nfsconf --set nfsd scope {id}
nfsconf --set nfsd lease-time 15
nfsconf --set nfsd grace-time 20
sysctl -p {sysctl}
systemctl daemon-reload
"""
_SYSCTL = "/etc/sysctl.d/90-nfs-cluster.conf"
# The test is repeated here, so that no failure of the task's `done` can lead to the erasure of a replica.
_CREATE_METADATA = """
signatures=$(wipefs --no-act --output TYPE {disk})
case $signatures in *drbd*) exit;; esac
{erasure}drbdadm create-md {force}{resource} </dev/null
"""
# Only two new disks skip the initial synchronization. A new disk beside one with data is synchronized from it.
_SYNCHRONIZE = """
timeout 120 drbdadm wait-connect {resource} </dev/null || {{ echo "DRBD does not connect; see dmesg"; exit 1; }}
if test "$(drbdadm dstate {resource})" = Inconsistent/Inconsistent; then
    drbdadm new-current-uuid --clear-bitmap {resource}/0
fi
until test "$(drbdadm dstate {resource})" = UpToDate/UpToDate; do
    drbdadm cstate {resource} | grep -qE 'Connected|Sync|WFBitMap' || {{ echo "DRBD has lost its peer"; exit 1; }}
    sleep 1
done
"""
# mkfs writes the superblock last, so an interrupted run leaves no signature.
_FORMAT = """
drbdadm primary {resource}
signatures=$(wipefs --no-act /dev/drbd{minor})
if test -z "$signatures"; then
    content=$(mktemp -d)
    chmod 755 $content
    install -d -o nobody -g nogroup $content/share
    mkfs.ext4 -q -d $content /dev/drbd{minor}
    rm -r $content
fi
udevadm settle || true
drbdadm secondary {resource}
"""


class NfsDrbd(Preparation):
    """Replicates an unused disk, creates a file system on it, and configures the NFS server for failovers.

    A reinstalled node gets only an empty replica. The cluster starts it, and DRBD then fills it from the other node.
    """

    page = "docs/recipes/nfs.md"
    service_agents = ("nfsserver", "nfs-server", "nfs-kernel-server")
    needs_fencing = has_replicas = True
    exempt = ("nfs_server_scope",)

    def inspect(self) -> None:
        self.facts = self.site.map_nodes(lambda node: Facts.read(node.host, self._fill(_READ_HOST)))

    def _fill(self, template: str, **more: str) -> str:
        return template.format(**{name: shlex.quote(value) for name, value in self.values.items()}, **more)

    @property
    def _path(self) -> str:
        return f"/etc/drbd.d/{self.values['resource']}.res"

    def _list_addresses(self) -> dict[str, str]:
        """Return each node's address for the replication."""
        if network := self.values["network"]:
            return list_addresses_beside(self.site, str(ip_network(network, strict=False).network_address))
        return {node.name: node.address for node in self.site.nodes}

    def lacks_service(self, node: Node) -> bool:
        return node.host.read_optional(Path(self._path)) is None

    def derive_values(self) -> dict[str, str]:
        # The rpc.nfsd of Debian 12 ignores the scope in nfs.conf.
        scope = "-".join(re.findall("[A-Za-z0-9]+", self.values["id"][:60])) or "nfs"  # it becomes a host name
        return {"scope": scope} if any(node.is_debian_12 for node in self.site.nodes) else {}

    def describe_copy(self) -> str:
        script = self._fill("drbdsetup status {resource} | sed -n 's/.*replication:Sync.* done:/done /p'")
        done = next(filter(None, (Facts.read(node.host, script).get("done") for node in self.site.nodes)), "")
        return f"DRBD has copied {done}%" if done else ""

    def list_packages(self, node: Node) -> list[str]:
        return ["drbd-utils", "e2fsprogs", "nfs-kernel-server", "procps", "resource-agents", TOOLS]

    def check(self) -> Iterator[Diagnostic]:
        site = self.site
        if len(site.nodes) != 2 and site.is_complete:
            message = f"nfs-drbd needs two nodes, but the cluster has {len(site.nodes)}"
            yield problem(message, "a third host can be a voter: cluster init --voter", reason="unsupported-feature")
            return
        if found := list(self.check_source()):
            yield from found
            return
        yield from self.check_address()
        yield from self.check_service_port(list_addresses_beside(site, self.values["ip"]), 2049, "")
        yield from self.check_service_port(self._list_addresses(), int(self.values["port"]), "")
        checked = self.targets.map_nodes(lambda node: [*self._check_host(node), *self._check_disk(node)])
        for problems in checked.values():
            yield from problems

    def _check_host(self, node: Node) -> Iterator[Diagnostic]:
        facts, network = self.facts[node.name], self.values["network"]
        if network and node.find_interface(str(ip_network(network, strict=False).network_address)) is None:
            yield problem(f"{node.name} has no address in {network}", "correct network=", reason="wrong-network")
        if not facts.get("module"):
            hint = "boot a kernel that has it, such as Debian's standard one, or install LINBIT's module"
            yield problem(f"{node.name}: the running kernel has no DRBD module", hint, reason="not-installed")
        for path in (path for path in facts.list_values("conflict") if path != self._path):
            message = f"{node.name}: {path} uses DRBD's minor {self.values['minor']} or port {self.values['port']}"
            yield problem(message, "choose others with minor= and port=", reason="id-in-use")
        for path in facts.list_values("exports"):
            message = f"{node.name}: {path} has exports, but the cluster will start and stop the whole NFS server"
            yield problem(message, "move those exports to another host", reason="conflicting-arguments")
        if facts.get("occupied"):
            message = f"{node.name}: {self.values['directory']} has files, which the new file system would hide"
            yield problem(message, "name an empty directory with directory=", reason="file-exists")

    def _check_disk(self, node: Node) -> Iterator[Diagnostic]:
        path = self.values["disk"]
        disk, written = read_disk(node.host, path), node.host.read_optional(Path(self._path))
        if written is not None and written.decode(errors="replace") != self.build_resource_file(node):
            message = f"{node.name}: {self._path} exists with other settings"
            yield problem(message, "choose another name with resource=, or remove the file", reason="file-exists")
        elif "drbd" not in disk.list_values("signature"):
            yield from check_unused_disk(node.name, path, disk, self._erased)
        elif self.source and (users := disk.list_values("user")):
            yield problem(f"{node.name}: {path} is in use: {', '.join(users)}", "release it", reason="disk-in-use")
        elif written is None and not self.source:  # otherwise, a task compares it with the source's
            # erase= does not count, because it stays in the script after the replica has received data.
            message = f"{node.name}: {path} holds a replica of another DRBD resource"
            yield problem(message, f"name another disk, or destroy it: wipefs --all {path}", reason="disk-in-use")
        if self.source and disk.get("size"):
            yield from self._compare_with_source(node, int(disk.get("size")), self.source)

    def _compare_with_source(self, node: Node, size: int, source: Node) -> Iterator[Diagnostic]:
        """Yield a problem if a reinstalled node could not connect to the remaining replica."""
        path, address, text = self.values["disk"], self._list_addresses()[node.name], self.build_resource_file(node)
        if size < (needed := int(read_disk(source.host, path).get("size") or 0)):
            message = f"{node.name}: {path} has {size} bytes, but that of {source.name} has {needed}"
            yield problem(message, "enlarge it", reason="invalid-value")
        for word in (node.facts.get("uname"), address, path):
            if not re.search(rf'[\s\["]{re.escape(word)}[\s\]":;{{]', text):
                message = f"{node.name} would use {word}, which {self._path} on {source.name} does not name"
                hint = f"give {node.name} its former name, address and disk, or edit that file"
                yield problem(message, hint, reason="conflicting-arguments")

    def build_resource_file(self, node: Node) -> str:
        """Return the source's configuration of the resource, or else a new one for a node's DRBD module."""
        if self.source:
            return self.source.host.read(Path(self._path)).decode()
        is_modern = not self.facts[node.name].get("module").startswith("8.")
        addresses, lines = self._list_addresses(), []
        for number, each in enumerate(self.site.nodes):
            address = addresses[each.name]
            lines += [f"on {each.facts.get('uname')} {{"]
            lines += [f"    node-id {number};"] if is_modern else []
            lines += [f"    address {f'ipv6 [{address}]' if ':' in address else address}:{self.values['port']};", "}"]
        if is_modern:
            names = " ".join(each.facts.get("uname") for each in self.site.nodes)
            lines += ["connection-mesh {", f"    hosts {names};", "}"]
        return _RESOURCE.format(
            **self.values,
            options=_ONLY_THE_CLUSTER_PROMOTES if is_modern else "",
            disk_fencing="" if is_modern else _FENCING,
            net_fencing=_FENCING if is_modern else "",
            hosts="".join(f"    {line}\n" for line in lines),
        )

    def list_stages(self) -> list[Stage]:
        resource, disk = self.values["resource"], self.values["disk"]
        has_metadata = self._fill("wipefs --no-act --output TYPE {disk} | grep -qx drbd")
        if disk in self._erased:
            create = self._fill(_CREATE_METADATA, erasure=self._fill("wipefs --all {disk}\n"), force="--force ")
        else:  # drbdadm itself then refuses a disk with data
            create = self._fill(_CREATE_METADATA, erasure="", force="")
        # Debian's agent would leave these helpers running, with their databases open on the replicated file system.
        helpers = [f"/etc/systemd/system/{unit}.service.d/cluster.conf" for unit in ("nfsdcld", "fsidd")]
        server: list[Task] = [
            File(_SYSCTL, "fs.leases-enable=0\n"),
            *(File(path, "[Unit]\nPartOf=nfs-server.service\n") for path in helpers),
            Command(
                "configure the NFS server, and leave its start to the cluster", self._fill(_SET_UP_NFS, sysctl=_SYSCTL)
            ),
        ]
        replica = [
            Command(f"create DRBD's metadata on {disk}", create, has_metadata),
            Command("leave the start of DRBD to the cluster", "systemctl disable drbd\nmodprobe drbd"),
        ]
        prepared = {node.name: [*server, self._build_file_task(node), *replica] for node in self.targets.nodes}
        if source := self.source:
            test = Call(f"check that any replica descends from that of {source.name}", partial(self._test_kin, source))
            return [prepared, self.targets.on_all(test)]
        first = [
            Command("wait until both replicas are up to date", self._fill(_SYNCHRONIZE)),
            Command("create the file system, unless there is one", self._fill(_FORMAT)),
        ]
        start = Command(f"start {resource}", self._fill("drbdadm adjust {resource}"))
        return [prepared, self.site.on_all(start), {self.site.nodes[0].name: first}]

    def _test_kin(self, source: Node, host: Host) -> None:
        """Raise HashellError if a replica has data that DRBD would not connect, but might get promoted."""
        own, others = (self._read_generations(each) for each in (host, source.host))
        if own and own.isdisjoint(others):
            path = self.values["disk"]
            message = f"{host.name}: {path} holds a replica whose data is unrelated to that of {source.name}"
            raise failed(message, f"use another disk, or destroy it: wipefs --all {path}", reason="disk-in-use")

    def _read_generations(self, host: Host) -> set[int]:
        """Return a replica's generation identifiers, without the bit for the role. New metadata has none."""
        result = host.run(self._fill(f"{SEARCH_PATH}; drbdadm get-gi {{resource}}"))
        if result.returncode:
            message = f"{host.name}: cannot read DRBD's metadata: {last_line(result.stderr)}"
            raise failed(message, "correct that, then repeat the command", reason="program-failed")
        return {int(word, 16) >> 1 for word in re.findall(rb"\b[0-9A-F]{16}\b", result.stdout)} - {0, 2}

    def _build_file_task(self, node: Node) -> Task:
        if self.source:  # it may have a shared secret by now
            copy = partial(copy_files, self.source.host, [self._path], packing="--dereference")
            return Call(f"copy {self._path} from {self.source.name}", copy)
        return File(self._path, self.build_resource_file(node))
