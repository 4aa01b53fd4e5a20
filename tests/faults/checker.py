"""The guarantees that are checked after each round."""

from __future__ import annotations

import collections
import contextlib
import itertools
import json
import os
import re
import subprocess
import time
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from lxml import etree

from tests.faults import client
from tests.faults.cluster import DISK, Cluster
from tests.faults.configuration import SERVICES
from tests.faults.plan import DAEMONS, Round
from tests.faults.topology import GUEST, PEER, REMOTE
from tests.faults.workload import Workload
from tests.lab.harness.oracle import uptime
from tests.lab.harness.waiting_clients import SHARED_SECONDS, Wait
from tests.lab.harness.web_service import Response, find_longest_gap
from tests.lab.lease import speakers

CONVERGENCE_SECONDS = 90
#: An idle cluster with equal CIBs needs no more time than this to agree on its attributes.
_ATTRIBUTE_SECONDS = 15
#: A longer time without an answer counts as an interruption of a virtual IP.
_GAP_SECONDS = 3
#: A waiting client must be released once another node has served its address for this long. Faults can drop tickles.
_RELEASE_SECONDS = 5
_LOGS = ("var/log/hashell/hashell.log", "var/log/hashelld.out")
_EXCLUSIVE_ROLES = {"db": "promoted", "g1": "started", "g2": "started", "vm": "started", "box": "started"}
_LEAK_MEGABYTES, _LEAK_FILES = 40, 30
_INTERNAL_ERROR = re.compile(r"^.*internal error.*$|^[\w.]+(?:Error|Exception)\b.*$", re.MULTILINE)


class RoleChange(NamedTuple):
    """A line of the Recorder agent's log. Without a resource, it is a power loss of the node."""

    time: float
    node: int
    resource: str = ""
    role: str = ""


def find_double_roles(changes: Iterable[RoleChange], since: float, exempt: Collection[str] = ()) -> Iterator[str]:
    """Describe each change from `since` on after which two nodes held an exclusive role."""
    roles: dict[tuple[str, int], str] = {}
    for when, node, name, role in sorted(changes, key=lambda change: change.time):
        if not name:
            roles = {key: value for key, value in roles.items() if key[1] != node}
            continue
        roles[name, node] = role
        holders = [key[1] for key, value in roles.items() if key[0] == name and value == _EXCLUSIVE_ROLES.get(name)]
        if len(holders) > 1 and when >= since and name not in exempt:
            yield f"{name} was {_EXCLUSIVE_ROLES[name]} on nodes {holders} at uptime {when}"


def find_unannounced(changes: Iterable[RoleChange], since: float, announced: Collection[tuple[str, int]]) -> list[str]:
    """Describe each stop and demotion from `since` on whose resource and node are not announced. Node 0 is any node."""
    roles: dict[tuple[str, int], str] = {}
    found = []
    for when, node, name, role in sorted(changes, key=lambda change: change.time):
        is_loss = role == "stopped" or (role == "started" and roles.get((name, node)) == "promoted")
        if is_loss and when >= since and (name, node) not in announced and (name, 0) not in announced:
            found.append(f"{name} was {'stopped' if role == 'stopped' else 'demoted'} on node{node} at uptime {when}")
        roles = roles | {(name, node): role} if name else {key: old for key, old in roles.items() if key[1] != node}
    return found


def is_hanging(wait: Wait, answers: Iterable[Response], since: float, releasing: Collection[str]) -> bool:
    """Return whether a waiting client was not released in time after its address moved, from `since` on.

    `answers` are those of the polling client. Only the `releasing` hosts have kept their connection lists.
    """
    if wait.opened > since - SHARED_SECONDS:
        return False
    later = sorted((answer for answer in answers if answer.asked > wait.opened), key=lambda answer: answer.answered)
    for host, group in itertools.groupby(later, key=lambda answer: answer.host):
        times = [answer.answered for answer in group]
        served_since = times[0]
        for previous, current in itertools.pairwise(times) if host != wait.host else ():
            served_since = current if current - previous > 1 else served_since
            if current - served_since >= _RELEASE_SECONDS:
                return times[0] >= since and host in releasing and (wait.ended is None or wait.ended > current)
    return False


def is_wrongly_reset(wait: Wait, owners: Iterable[tuple[float, str]], since: float) -> bool:
    """Return whether a waiting client lost its connection from `since` on, although its address had not moved.

    `owners` has the times at which a host was seen to use the address.
    """
    if wait.ended is None or wait.ended < since:
        return False
    return all(host == wait.host for when, host in owners if wait.opened < when < wait.ended + 1)


class Checker:
    """Checks one cluster over all of its rounds."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._log_offsets: dict[tuple[int, str], int] = collections.defaultdict(int)
        self._first_usage: dict[str, tuple[int, int]] = {}
        self.waits: dict[str, list[Wait]] = {name: [] for name in cluster.topology.addresses}  #: see `client.waiting`

    def wait_for_convergence(self, workload: Workload | None = None) -> str:
        """Return "" once everything runs and is served, or the reason why that is not so by the deadline."""
        deadline, settled = uptime() + self._allowed_seconds, None
        while True:
            served = self._cluster.topology.addresses
            if reason := self._find_inactive() or self._find_restless(served) or self._find_missing_lease():
                settled = None
            else:
                reason, settled = self._find_wrong_attribute(workload), settled or uptime()
            if not reason or uptime() > (settled + _ATTRIBUTE_SECONDS if settled else deadline):
                return reason
            time.sleep(0.5)

    def wait_for_rest(self, served: Collection[str] = ()) -> str:
        """Return "" once the cluster is idle and these virtual IPs are served, or else the reason by the deadline.

        Resources may be stopped, but `hashell status` must show what really runs.
        """
        deadline = uptime() + self._allowed_seconds
        while (reason := self._find_restless(served) or self._find_wrong_status("hashell", "status")) and (
            uptime() < deadline
        ):
            time.sleep(0.5)
        return reason

    @property
    def _allowed_seconds(self) -> float:
        return CONVERGENCE_SECONDS + 2 * self._cluster.topology.absence

    def list_daemons(self) -> dict[str, int | None]:
        """Return the process id of each daemon of the cluster. A guest node's daemon ends with its resource."""
        topology = self._cluster.topology
        daemons = {node: (*DAEMONS, "tickle") for node in topology.members if not topology.runs_pacemaker(node)}
        daemons |= dict.fromkeys(topology.voters, ("membership",))
        daemons |= {REMOTE: ("remoted",)} if REMOTE in topology.remotes else {}
        find = self._cluster.find_daemon
        return {f"{daemon} on node{node}": find(node, daemon) for node, names in daemons.items() for daemon in names}

    def find_violations(
        self, round_: Round, workload: Workload, began: float, daemons: dict[str, int | None]
    ) -> Iterator[str]:
        """Describe each guarantee that was broken since the faults `began`, when `list_daemons` returned `daemons`."""
        topology, changes = self._cluster.topology, self._read_role_changes()
        # These may start elsewhere without fencing, and other stacks forget an interrupted migration.
        exempt = ["g1", "g2"] * ("meta.requires" in topology.options) + ["vm"] * bool(topology.peer)
        yield from self.find_duplicates(began, exempt)
        if round_.is_still and (moved := [change for change in changes if change.time >= began]):
            yield f"resources changed their roles: {moved}"
        fenced = [node for when, node in self._cluster.fencings if when >= began]
        if round_.fencing != "allowed" and len(fenced) != (round_.fencing == "once"):
            yield f"fencing is expected to be {round_.fencing}, but the fenced nodes are {fenced}"
        if not fenced:
            yield from self._find_side_effects(round_, workload, daemons)
        yield from self.find_wrong_waits(began, daemons)
        yield from self._find_lost_entries(round_, workload)
        yield from self._find_internal_errors()
        yield from self._find_leaks()

    def find_duplicates(self, since: float, exempt: Collection[str] = ()) -> Iterator[str]:
        """Describe exclusive roles that two nodes held, and virtual IPs from which two nodes transmitted."""
        cluster = self._cluster
        yield from find_double_roles(self._read_role_changes(), since, exempt)
        if not self._has_fabric_fencing(since):
            for name in cluster.topology.addresses:
                for clash in speakers.clashes(speakers.speeches(speakers.frames(SERVICES[name][0]))):
                    when = time.strftime("%H:%M:%S", time.gmtime(clash.at))
                    yield f"nodes {clash.hosts} both transmitted from {name} for {clash.seconds:.3f} s at {when}"

    def _has_fabric_fencing(self, since: float) -> bool:
        """Return whether a node was fenced in the storage fabric, which leaves it on the network with its addresses."""
        return any(when >= since and not is_connected for when, _, is_connected in self._cluster.fabric)

    def find_wrong_waits(self, since: float, daemons: Mapping[str, int | None]) -> Iterator[str]:
        """Describe the waiting clients that hung after a move, or were reset without one, from `since` on.

        `daemons` is the result of `list_daemons` at that time.
        """
        offset, epoch = time.monotonic() - uptime(), time.monotonic() - time.time()
        sharing = {name.removeprefix("tickle on "): pid for name, pid in daemons.items() if name.startswith("tickle")}
        current = self.list_daemons()
        releasing = [host for host, pid in sharing.items() if current.get(f"tickle on {host}") == pid]
        if self._has_fabric_fencing(since):
            releasing = []
        for name, waits in self.waits.items():
            answers = client.read_answers(name, 0)
            owners = [(answer.answered, answer.host) for answer in answers]
            owners += [(when + epoch, f"node{node}") for when, node in speakers.frames(SERVICES[name][0])]
            for wait in list(waits):
                losses = [when for when, node in self._cluster.power_losses if f"node{node}" == wait.host]
                losses = [when for when in losses if when + offset > wait.opened]
                client_name = f"a client of {name} that {wait.host} accepted at uptime {wait.opened - offset:.1f}"
                is_shared = wait.host in sharing and all(when >= since for when in losses)
                if is_shared and is_hanging(wait, answers, since + offset, releasing):
                    yield f"{client_name} was not released after the address had moved"
                if not losses and is_wrongly_reset(wait, owners, since + offset):
                    yield f"{client_name} lost its connection, although the address had not moved"

    def find_surprises(self, steps: Sequence[Mapping[str, Any]], since: float, *, is_exact: bool) -> Iterator[str]:
        """Describe the stops, moves and fencings from `since` on that no step of a plan has announced.

        Without `is_exact`, a resource that a plan names may be disrupted on any node. That applies to several plans,
        which cannot know each other's moves.
        """
        cluster, disruptive = self._cluster, [step for step in steps if step["disruption"]]
        places = [(step["resource"], int((step["origin"] or step["node"]).removeprefix("node"))) for step in disruptive]
        announced = {(name, node if is_exact else 0) for name, node in places}
        surprises = find_unannounced(self._read_role_changes(), since, announced)
        surprises += [f"node{n} was fenced" for when, n in cluster.fencings if when >= since and ("", n) not in places]
        start = time.monotonic() - (uptime() - since)
        for name in set(cluster.topology.addresses) - {step["resource"] for step in steps}:
            answers = client.read_answers(name, start)
            if len({answer.host for answer in answers}) != 1 or find_longest_gap(answers, start) > _GAP_SECONDS:
                surprises.append(f"{name} was moved or interrupted")
        yield from (f"{surprise}, but the plans were {[step['text'] for step in steps]}" for surprise in surprises)

    def find_blind_health(self) -> list[str]:
        """Describe it if `cluster health` passes while a client is not served."""
        if self.list_unserved() and self._check_health().returncode == 0 and (unserved := self.list_unserved()):
            return [f"cluster health passes, although {' '.join(unserved)} is not served"]
        return []

    def find_false_alarms(self, round_: Round) -> Iterator[str]:
        """Describe what `cluster health` objects to in a sound cluster, apart from its real weaknesses and history."""
        topology, targets = self._cluster.topology, {fault.target for fault in round_.faults}
        has_split = bool(targets & {"network", "host"}) or any(fault.daemon == "membership" for fault in round_.faults)
        weaknesses = {
            "safeguards": topology.options.get("no-quorum-policy") == "ignore",
            "fence-devices": bool(self._cluster.dead_outlets),
            "releases": bool(topology.peer),
        }
        history = ["keeps exiting"] * ("daemon" in targets)
        history += ["keeps dropping out", "keeps losing quorum", "were discarded"] * has_split
        history += [f"the DC node{PEER} runs Pacemaker"] * topology.runs_pacemaker(PEER)
        for check in json.loads(self._check_health().stdout)["checks"]:
            is_true = weaknesses.get(check["id"]) or any(words in check["message"] for words in history)
            if check["state"] not in ("ok", "note") and not is_true:
                yield f"cluster health of a sound cluster: {check['id']}: {check['message']}"

    def _check_health(self) -> subprocess.CompletedProcess[str]:
        # Devices that report no power state would fail the check, and only after all retries.
        words = ("cluster", "health", *["--no-devices"] * ("stateless" in self._cluster.topology.device))
        return self._cluster.execute(1, "hashell", "--output-as=json", *words, timeout=120)

    def list_unserved(self) -> list[str]:
        return [name for name in self._cluster.topology.addresses if not client.find_server(name)]

    # Convergence

    def _find_inactive(self) -> str:
        topology, roles = self._cluster.topology, self._cluster.read_roles()
        counts = collections.Counter(f"{name} {role}" for (name, _), role in roles.items())
        wanted = {"g1 started": 1, "g2 started": 1, "web started": len(topology.nodes)}
        wanted |= (
            {"db promoted": 1, "db started": len(topology.members) - 1} if "promotable" in topology.workload else {}
        )
        wanted |= {"vm started": 1} if "migration" in topology.workload else {}
        wanted |= {"box started": 1} if GUEST in topology.remotes else {}
        return f"the active resources are {dict(counts)}" if counts != wanted else ""

    def _find_restless(self, served: Collection[str]) -> str:
        """Return the first reason why the cluster is not at rest, or "". Cheap checks come first."""
        if self._cluster.reboot_times:
            return "a fenced host is about to be rebooted"
        if absent := [name for name, pid in self.list_daemons().items() if not pid]:
            return f"not running: {', '.join(absent)}"
        if unserved := [name for name in self.list_unserved() if name in served]:
            return f"the client of {' '.join(unserved)} is not served"
        return self._find_wrong_cib() or self._find_wrong_status("crm_mon")

    def _find_wrong_cib(self) -> str:
        cluster, contents = self._cluster, set()
        for node in cluster.members:
            if (cib := cluster.query_cib(node)) is None:
                return f"node{node} has no CIB"
            states = {state.get("uname"): state for state in cib.iter("node_state") if state.get("crmd") != "0"}
            if any(states.get(f"node{member}", {}).get("join") != "member" for member in cluster.members):
                return "not all nodes have joined"
            state = cluster.ask(node, "crmadmin", "-S", f"node{node}", "-t", "5s")
            if ("S_IDLE" if cib.get("dc-uuid") == states[f"node{node}"].get("id") else "S_NOT_DC") not in state:
                return f"the controller of node{node} is not at rest: {state.strip()}"
            if self._read_stored_epoch(node) != cib.get("epoch"):
                return f"node{node} has not stored epoch {cib.get('epoch')}"
            contents.add("".join(etree.canonicalize(part, strip_text=True) for part in cib))
        return "the CIBs differ" if len(contents) > 1 else ""

    def _read_stored_epoch(self, node: int) -> str | None:
        with contextlib.suppress(OSError):
            return etree.fromstring(self._cluster.locate(node, f"{DISK}/cib/cib.xml").read_bytes()).get("epoch")
        return None

    def _find_wrong_status(self, *command: str) -> str:
        """Return how a status command differs from the agents' state files and the hosts' addresses, or ""."""
        cluster = self._cluster
        status = etree.fromstring((cluster.ask(1, *command, "--output-as=xml") or "<none/>").encode())
        shown = {
            (item.get("id").partition(":")[0], int(node.get("name").removeprefix("node"))): item.get("role").lower()
            for item in status.iter("resource")
            for node in item.iter("node")
            if item.get("resource_agent").endswith(("Recorder", "IPaddr2"))
        }
        shown = {key: "started" if role == "unpromoted" else role for key, role in shown.items()}
        roles = cluster.read_roles()
        for node in cluster.members if cluster.topology.addresses else ():
            assigned = cluster.ask(node, "ip", "-o", "address")
            roles |= {(name, node): "started" for name, (ip, _) in SERVICES.items() if f" {ip}/" in assigned}
        if shown != roles:
            wrong, missing = sorted(shown.items() - roles.items()), sorted(roles.items() - shown.items())
            return f"{' '.join(command)} shows {wrong}, not {missing}"
        online = {node.get("name") for node in status.iterfind("nodes/node[@online='true']")}
        expected = {f"node{node}" for node in cluster.nodes if cluster.find_init(node)}
        return f"{' '.join(command)} shows the nodes {sorted(online)} as online" if online != expected else ""

    def _find_missing_lease(self) -> str:
        cluster = self._cluster
        for node in cluster.members if cluster.topology.has_lease else ():
            if "held" not in (state := cluster.ask(node, "corosync-cmapctl", "-g", "runtime.lease.state")):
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
            for node in cluster.members:
                if (held := self._query_attribute(node, name)) != stored[name]:
                    return f"attribute {name}: attrd on node{node} has {held}, the CIB has {stored[name]}"
        if "promotable" in cluster.topology.workload and len(stored["master-db"]) < len(cluster.members):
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
        """Return the role changes of all nodes. A node that the fabric has cut off holds no role."""
        cluster, changes = self._cluster, []
        for when, source, target in cluster.handovers:
            changes += [RoleChange(when, source, "vm", "stopped"), RoleChange(when, target, "vm", "started")]
        for node in cluster.hosts:
            lines = map(str.split, cluster.read_stored(node, "var/log/roles").splitlines())
            changes += [RoleChange(float(when), node, name, role) for when, name, role in lines]

        def is_connected(change: RoleChange) -> bool:
            return [
                True,
                *(is_on for when, node, is_on in cluster.fabric if node == change.node and when < change.time),
            ][-1]

        losses = cluster.power_losses + [(when, node) for when, node, is_on in cluster.fabric if not is_on]
        return [*filter(is_connected, changes), *(RoleChange(when, node) for when, node in losses)]

    def _find_side_effects(self, round_: Round, workload: Workload, daemons: dict[str, int | None]) -> Iterator[str]:
        """Describe lost attributes and restarted daemons, unless a node may have left the membership."""
        if any(fault.target in ("network", "host") or fault.daemon == "membership" for fault in round_.faults):
            return
        if any(operation.verb == "restart-node" for operation in round_.during):
            return
        members = self._cluster.members
        if list((held := self._query_attribute(1, "constant")).values()) != [str(workload.constant)] * len(members):
            yield f"attribute constant={workload.constant} is lost: {held}"
        if all(fault.target != "daemon" for fault in round_.faults):
            yield from (f"{name} was restarted" for name, pid in self.list_daemons().items() if pid != daemons[name])

    def _find_lost_entries(self, round_: Round, workload: Workload) -> Iterator[str]:
        """Describe acknowledged entries that a node lacks.

        Quorum can vanish and return between the client's two checks. The acknowledging node then keeps the entry in a
        discarded configuration, which is all that the manual promises. Pacemaker keeps no such configuration.
        """
        cluster = self._cluster
        can_split = any(fault.target in ("network", "host", "daemon") for fault in round_.faults)
        if cluster.topology.runs_pacemaker(PEER) and can_split:
            return
        discarded = {
            node: "".join(file.read_text() for file in cluster.locate(node, f"{DISK}/cib").glob("discarded-*.xml"))
            for node in cluster.members
        }
        promised = {name for name, node in workload.entries.items() if f'"{name}"' not in discarded[node]}
        for node in cluster.members:
            if (cib := cluster.query_cib(node)) is not None and (lost := promised - set(cib.xpath("//@id"))):
                yield f"node{node} lacks acknowledged changes: {sorted(lost)}"

    def _find_internal_errors(self) -> Iterator[str]:
        for node in self._cluster.hosts:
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
