"""The guarantees that are checked after each round."""

from __future__ import annotations

import collections
import contextlib
import os
import re
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from lxml import etree

from tests.faults.cluster import DISK, MEMBERS, REMOTE, Cluster
from tests.faults.plan import DAEMONS, Round
from tests.faults.workload import Workload
from tests.lab.harness.oracle import uptime
from tests.lab.harness.web_service import ADDRESS
from tests.lab.lease import speakers

CONVERGENCE_SECONDS = 90
#: An idle cluster with equal CIBs needs no more time than this to agree on its attributes.
_ATTRIBUTE_SECONDS = 15
_LOGS = ("var/log/hashell/hashell.log", "var/log/hashelld.out")
_EXCLUSIVE_ROLES = {"db": "promoted", "g1": "started", "g2": "started", "vm": "started"}
_LEAK_MEGABYTES, _LEAK_FILES = 40, 30
_INTERNAL_ERROR = re.compile(r"^.*internal error.*$|^[\w.]+(?:Error|Exception)\b.*$", re.MULTILINE)


class RoleChange(NamedTuple):
    """A line of the Recorder agent's log. Without a resource, it is a power loss of the node."""

    time: float
    node: int
    resource: str = ""
    role: str = ""


def find_double_roles(changes: Iterable[RoleChange], since: float) -> Iterator[str]:
    """Describe each change from `since` on after which two nodes held an exclusive role."""
    roles: dict[tuple[str, int], str] = {}
    for when, node, name, role in sorted(changes, key=lambda change: change.time):
        if not name:
            roles = {key: value for key, value in roles.items() if key[1] != node}
            continue
        roles[name, node] = role
        holders = [key[1] for key, value in roles.items() if key[0] == name and value == _EXCLUSIVE_ROLES.get(name)]
        if len(holders) > 1 and when >= since:
            yield f"{name} was {_EXCLUSIVE_ROLES[name]} on nodes {holders} at uptime {when}"


class Checker:
    """Checks one cluster over all of its rounds."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._log_offsets: dict[tuple[int, str], int] = collections.defaultdict(int)
        self._first_usage: dict[str, tuple[int, int]] = {}

    def wait_for_convergence(self, workload: Workload | None = None) -> str:
        """Return "" once the cluster has converged, or the reason why it has not by the deadline."""
        deadline, settled = uptime() + CONVERGENCE_SECONDS, None
        while True:
            if reason := self._find_unsettled():
                settled = None
            else:
                reason, settled = self._find_wrong_attribute(workload), settled or uptime()
            if not reason or uptime() > (settled + _ATTRIBUTE_SECONDS if settled else deadline):
                return reason
            time.sleep(0.5)

    def list_daemons(self) -> dict[str, int | None]:
        """Return the process id of each daemon of the cluster."""
        return {
            f"{daemon} on node{node}": self._cluster.find_daemon(node, daemon)
            for node in self._cluster.nodes
            for daemon in (("remoted",) if node == REMOTE else DAEMONS)
        }

    def find_violations(
        self, round_: Round, workload: Workload, began: float, daemons: dict[str, int | None]
    ) -> Iterator[str]:
        """Describe each guarantee that was broken since `began`, when `list_daemons` returned `daemons`."""
        changes = self._read_role_changes()
        yield from find_double_roles(changes, began)
        if round_.is_still and (moved := [change for change in changes if change.time >= began]):
            yield f"resources changed their roles: {moved}"
        if self._cluster.topology.has_address:
            for clash in speakers.clashes(speakers.speeches(speakers.frames())):
                yield f"nodes {clash.hosts} both transmitted from the virtual IP for {clash.seconds:.3f} s"
        fenced = [node for when, node in self._cluster.fencings if when >= began]
        if round_.fencing != "allowed" and len(fenced) != (round_.fencing == "once"):
            yield f"fencing is expected to be {round_.fencing}, but the fenced nodes are {fenced}"
        if not fenced:
            yield from self._find_side_effects(round_, workload, daemons)
        yield from self._find_lost_entries(workload)
        yield from self._find_internal_errors()
        yield from self._find_leaks()

    # Convergence

    def _find_unsettled(self) -> str:
        """Return the first reason why the cluster has not converged, or "". Cheap checks come first."""
        cluster = self._cluster
        roles = cluster.read_roles()
        counts = collections.Counter(f"{name} {role}" for (name, _), role in roles.items())
        wanted = {"db promoted": 1, "db started": 2, "g1 started": 1, "g2 started": 1, "vm started": 1}
        if counts != wanted | {"web started": len(cluster.nodes)}:
            return f"the active resources are {dict(counts)}"
        if absent := [name for name, pid in self.list_daemons().items() if not pid]:
            return f"not running: {', '.join(absent)}"
        return self._find_wrong_cib() or self._find_wrong_status(roles) or self._find_missing_lease()

    def _find_wrong_cib(self) -> str:
        cluster, contents = self._cluster, set()
        for node in MEMBERS:
            if (cib := cluster.query_cib(node)) is None:
                return f"node{node} has no CIB"
            if sum(state.get("join") == "member" and state.get("crmd") != "0" for state in cib.iter("node_state")) < 3:
                return "not all nodes have joined"
            state = cluster.ask(node, "crmadmin", "-S", f"node{node}", "-t", "5s")
            if ("S_IDLE" if cib.get("dc-uuid") == str(node) else "S_NOT_DC") not in state:
                return f"the controller of node{node} is not at rest: {state.strip()}"
            if self._read_stored_epoch(node) != cib.get("epoch"):
                return f"node{node} has not stored epoch {cib.get('epoch')}"
            contents.add("".join(etree.canonicalize(part, strip_text=True) for part in cib))
        return "the CIBs differ" if len(contents) > 1 else ""

    def _read_stored_epoch(self, node: int) -> str | None:
        with contextlib.suppress(OSError):
            return etree.fromstring(self._cluster.locate(node, f"{DISK}/cib/cib.xml").read_bytes()).get("epoch")
        return None

    def _find_wrong_status(self, roles: dict[tuple[str, int], str]) -> str:
        cluster = self._cluster
        status = etree.fromstring(cluster.ask(1, "crm_mon", "--output-as=xml") or "<none/>")
        shown = {
            (item.get("id"), int(node.get("name").removeprefix("node"))): item.get("role").lower()
            for item in status.iter("resource")
            for node in item.iter("node")
            if item.get("id") not in ("power", "node4")
        }
        shown = {key: "started" if role == "unpromoted" else role for key, role in shown.items()}
        if cluster.topology.has_address:
            owners = [node for node in MEMBERS if f" {ADDRESS}/" in cluster.ask(node, "ip", "-o", "address")]
            if len(owners) != 1:
                return f"the virtual IP is on nodes {owners}"
            if not any(node == owners[0] and when > time.time() - 1 for when, node in speakers.frames()):
                return f"the virtual IP on node{owners[0]} is blocked"
            roles = roles | {("ip", owners[0]): "started"}
        if shown != roles:
            return f"crm_mon shows {sorted(shown.items() - roles.items())}, not {sorted(roles.items() - shown.items())}"
        return ""

    def _find_missing_lease(self) -> str:
        for node in MEMBERS if self._cluster.topology.has_address else ():
            if "held" not in (state := self._cluster.ask(node, "corosync-cmapctl", "-g", "runtime.lease.state")):
                return f"node{node} has no lease: {state.strip()}"
        return ""

    def _find_wrong_attribute(self, workload: Workload | None) -> str:
        cluster = self._cluster
        if (cib := cluster.query_cib(1)) is None:
            return "node1 has no CIB"
        stored = {}
        for name in ("counter", "master-db", "constant"):
            stored[name] = {
                state.get("uname"): pair.get("value")
                for state in cib.iter("node_state")
                for pair in state.iterfind(f"transient_attributes//nvpair[@name='{name}']")
            }
            for node in MEMBERS:
                if (held := self._query_attribute(node, name)) != stored[name]:
                    return f"attribute {name}: attrd on node{node} has {held}, the CIB has {stored[name]}"
        if len(stored["master-db"]) < len(MEMBERS):
            return f"attribute master-db is lost: {stored['master-db']}"
        for node, (value, when) in workload.counters.items() if workload else ():
            has_restarted = any(lost > when and host == node for lost, host in cluster.power_losses + cluster.restarts)
            if not has_restarted and int(stored["counter"].get(f"node{node}", 0)) < value:
                return f"attribute counter={value} of node{node} was acknowledged, the CIB has {stored['counter']}"
        return ""

    def _query_attribute(self, node: int, name: str) -> dict[str, str]:
        text = self._cluster.ask(node, "attrd_updater", "-Q", "-A", "-n", name)
        return dict(re.findall(r'host="(\w+)" value="(\w+)"', text))

    # Guarantees

    def _read_role_changes(self) -> list[RoleChange]:
        changes = []
        for when, source, target in self._cluster.handovers:
            changes += [RoleChange(when, source, "vm", "stopped"), RoleChange(when, target, "vm", "started")]
        changes += [RoleChange(when, node) for when, node in self._cluster.power_losses]
        for node in self._cluster.nodes:
            lines = map(str.split, self._cluster.read_stored(node, "var/log/roles").splitlines())
            changes += [RoleChange(float(when), node, name, role) for when, name, role in lines]
        return changes

    def _find_side_effects(self, round_: Round, workload: Workload, daemons: dict[str, int | None]) -> Iterator[str]:
        """Describe lost attributes and restarted daemons, unless a node may have left the membership."""
        if any(fault.target in ("network", "host") or fault.daemon == "membership" for fault in round_.faults):
            return
        if list((held := self._query_attribute(1, "constant")).values()) != [str(workload.constant)] * len(MEMBERS):
            yield f"attribute constant={workload.constant} is lost: {held}"
        if all(fault.target != "daemon" for fault in round_.faults):
            yield from (f"{name} was restarted" for name, pid in self.list_daemons().items() if pid != daemons[name])

    def _find_lost_entries(self, workload: Workload) -> Iterator[str]:
        """Describe acknowledged entries that a node lacks.

        Quorum can vanish and return between the client's two checks. The acknowledging node then keeps the entry in a
        discarded configuration, which is all that the manual promises.
        """
        cluster = self._cluster
        discarded = {
            node: "".join(file.read_text() for file in cluster.locate(node, f"{DISK}/cib").glob("discarded-*.xml"))
            for node in MEMBERS
        }
        promised = {name for name, node in workload.entries.items() if f'"{name}"' not in discarded[node]}
        for node in MEMBERS:
            if (cib := cluster.query_cib(node)) is not None and (lost := promised - set(cib.xpath("//@id"))):
                yield f"node{node} lacks acknowledged changes: {sorted(lost)}"

    def _find_internal_errors(self) -> Iterator[str]:
        for node in self._cluster.nodes:
            for name in _LOGS:
                text = self._cluster.read_stored(node, name)
                errors = _INTERNAL_ERROR.findall(text, self._log_offsets[node, name])
                self._log_offsets[node, name] = len(text)
                yield from (f"log of node{node}: {line[:200]}" for line in list(dict.fromkeys(errors))[:3])

    def _find_leaks(self) -> Iterator[str]:
        for name, pid in self.list_daemons().items():
            with contextlib.suppress(OSError):
                pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1])
                usage = pages * os.sysconf("SC_PAGE_SIZE") >> 20, len(os.listdir(f"/proc/{pid}/fd"))
                # Process ids wrap around within a long run, so the start time identifies the process.
                started = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19]
                first = self._first_usage.setdefault(f"{pid}@{started}", usage)
                if usage[0] > first[0] + _LEAK_MEGABYTES or usage[1] > first[1] + _LEAK_FILES:
                    yield f"{name} grew from {first} to {usage} (MB, open files)"
