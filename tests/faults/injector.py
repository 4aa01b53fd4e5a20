"""The implementation of each kind of fault."""

from __future__ import annotations

import contextlib
import errno
import os
import re
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from hashell.model.events import EventId
from tests.faults.cluster import DISK, Cluster
from tests.faults.configuration import SERVICES
from tests.faults.plan import KINDS, Fault
from tests.lab.harness import stalls
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import NET, Host, LabError, wait_for

_SUCCESSOR_SECONDS = 15
_SHUTDOWN_SECONDS = 120
# Thaws when its input ends, so that not even a killed driver leaves a file system frozen.
_FREEZER = "fsfreeze -f . || exit; read -r _; fsfreeze -u ."
_REACTION_SECONDS = 90
_EVENT_SECONDS = 15  # for which faults wait for their event, besides the time to exclude a node
_HELD_SECONDS = 0.1  # for which an event is prolonged, so that it outlasts the beginning of its faults
# The default of `stonith-max-attempts`, and more time than one failing attempt takes.
_MAX_ATTEMPTS, _ATTEMPT_SECONDS = 10, 20
_LOOP_MAJOR = 7
_NOTICE_SECONDS = 10  # more than the interval of a monitor
_BURST_ATTRIBUTES, _BURST_UPDATES = 100, 100


class Injector:
    """Injects faults into a cluster. Each public method but `inject` applies one kind and removes it again."""

    def __init__(self, cluster: Cluster, nodes: Mapping[str, int], is_served: Callable[[], bool]) -> None:
        self._cluster = cluster
        self._nodes = nodes  #: by role
        self._is_served = is_served
        self._others_ended = threading.Event()  # all faults but stuck disks

    def inject(self, faults: Sequence[Fault]) -> list[str]:
        """Apply each fault at its time. When all are over, return the labels of those that took effect."""
        labels = [f"fault:{fault.kind}" for fault in faults if not self._is_void(fault)]
        with ThreadPoolExecutor(len(faults) + 1) as pool:
            tasks = {pool.submit(self._apply, fault): fault for fault in faults if not fault.on}
            try:
                for event in dict.fromkeys(fault.on for fault in faults if fault.on):
                    timed = [fault for fault in faults if fault.on == event]
                    with self._hold_event(event, self._nodes.get(timed[0].node, 1)) as has_occurred:
                        tasks |= {pool.submit(self._apply, fault): fault for fault in timed}
                        time.sleep(_HELD_SECONDS)
                    labels += [f"event:{event}"] * has_occurred
                for task, fault in tasks.items():
                    if fault.kind != "stuck_disk":
                        task.result()
            finally:
                self._others_ended.set()
            for task in tasks:
                task.result()
        return labels

    def _is_void(self, fault: Fault) -> bool:
        """Return whether a fault would hit Pacemaker's daemons, which are not under test."""
        is_foreign = self._cluster.topology.runs_pacemaker(self._nodes.get(fault.node, 0))
        return is_foreign and (fault.target == "daemon" or fault.kind == "restart")

    def _apply(self, fault: Fault) -> None:
        time.sleep(fault.at)
        options = {name: getattr(fault, name) for name in KINDS[fault.kind].options}
        options |= {name: self._nodes[options[name]] for name in ("node", "peer") if name in options}
        if not self._is_void(fault):
            getattr(self, fault.kind)(**options)

    @contextlib.contextmanager
    def _hold_event(self, event: str, node: int) -> Iterator[bool]:
        """Provoke an event, prolong it for the duration of the block, and yield whether it has occurred in time.

        The guest or the promoted role moves to the node, or away from it if it is there.
        """
        cluster = self._cluster
        if event == "fencing":
            flag, has_occurred = "run/fencing-hangs", self._has_fencing_begun
        else:
            name, role, action = (
                ("vm", "started", "migrate_to") if event == "migration" else ("db", "promoted", "promote")
            )
            is_usable = node in cluster.members and cluster.read_roles().get((name, node)) != role
            target = node if is_usable else cluster.find_next(node)
            flag, has_occurred = f"run/hang.{action}", lambda: cluster.read_roles().get((name, target)) == role
        for member in cluster.members:
            cluster.locate(member, "run/fencing-began").unlink(missing_ok=True)
        with self._flag(cluster.nodes, flag):
            if event != "fencing":
                cluster.move(name, target, 1)
            try:
                wait_for(event, has_occurred, _EVENT_SECONDS + cluster.topology.absence * (event == "fencing"), 0.02)
            except LabError:  # Another fault or an operation may prevent the event.
                yield False
            else:
                yield True

    def _has_fencing_begun(self) -> bool:
        return any(self._cluster.locate(node, "run/fencing-began").exists() for node in self._cluster.members)

    # Daemons

    def kill(self, node: int, daemon: str) -> None:
        self._signal(node, daemon, signal.SIGKILL)

    def kill_twice(self, node: int, daemon: str, gap: float) -> None:
        """Kill a daemon, and its successor after `gap` seconds or as soon as it exists."""
        first = self._signal(node, daemon, signal.SIGKILL)
        time.sleep(gap)
        self._signal(node, daemon, signal.SIGKILL, first)

    def kill_in_start(self, node: int, daemon: str) -> None:
        """Kill a daemon while its node starts a resource."""
        cluster = self._cluster
        with self._flag((node,), "run/hang.start"):
            with contextlib.suppress(OSError):
                cluster.locate(node, "run/role.web").unlink()
            cluster.run(node, "crm_resource", "--refresh", "-r", "web", "-N", f"node{node}", timeout=5)
            with contextlib.suppress(LabError):  # Another fault may prevent the start.
                wait_for("the start", lambda: ("web", node) in cluster.read_roles(), 8, 0.05)
            self.kill(node, daemon)
            time.sleep(1)

    def crash_loop(self, node: int, daemon: str, times: float) -> None:
        """Kill a daemon and each of its successors, which the supervisor starts later and later."""
        pid = None
        for _ in range(int(times)):
            if not (pid := self._signal(node, daemon, signal.SIGKILL, pid)):
                return

    def return_in_fencing(self, node: int, daemon: str) -> None:
        """Kill a daemon, and let its successor start only while the device is fencing the node."""
        cluster, events = self._cluster, stalls.EventLog(map(Host, self._cluster.members))
        peer = cluster.find_next(node)

        def is_online() -> bool:
            cib = cluster.query_cib(peer)
            return cib is not None and bool(cib.xpath(f"status/node_state[@id={node} and @crmd!='0']"))

        with self._flag(self._cluster.members, "run/fencing-hangs"):
            self._signal(node, "supervisor", signal.SIGSTOP)
            self.kill(node, daemon)
            wait_for("a fencing request", lambda: events.find(EventId.FENCING_REQUESTED, Host(node)), _REACTION_SECONDS)
            wait_for("the fence agent", self._is_fence_agent_running, _REACTION_SECONDS)
            self._signal(node, "supervisor", signal.SIGCONT)
            wait_for(f"the return of {daemon}", is_online, _REACTION_SECONDS)
            # The host stays off, so that its return cannot hide a fencing that the DC has discarded.
            cluster.kept_off.add(node)
        self._wait_for_recovery(node)

    def _is_fence_agent_running(self) -> bool:
        return any(self._cluster.find_daemon(node, "fence agent") for node in self._cluster.members)

    def _wait_for_recovery(self, node: int) -> None:
        """Wait until a host that is kept off has been fenced and its resources run elsewhere, and then let it boot."""
        self._wait_for_takeover(node, ("db", "promoted"))
        self._cluster.kept_off.discard(node)

    def _wait_for_takeover(self, node: int, *more: tuple[str, str]) -> None:
        """Wait until a host has been fenced, the group and the guest run elsewhere, and `more` roles are taken."""
        cluster = self._cluster

        def is_recovered() -> bool:
            cib = cluster.query_cib(cluster.find_next(node))
            is_down = cib is not None and cib.xpath(f"status/node_state[@id={node} and @expected='down']")
            roles = {(name, role) for (name, _), role in cluster.read_roles().items()}
            return bool(is_down) and roles >= {("g2", "started"), ("vm", "started"), *more}

        wait_for(f"the recovery from the loss of node{node}", is_recovered, _REACTION_SECONDS, 0.5)

    def kill_everywhere(self, daemon: str) -> None:
        for node in self._cluster.members:
            self.kill(node, daemon)

    def stop(self, node: int, daemon: str, seconds: float, other_than: int | None = None) -> None:
        pid = self._signal(node, daemon, signal.SIGSTOP, other_than)
        time.sleep(seconds)
        if pid and pid == self._cluster.find_daemon(node, daemon):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)

    def stop_starting(self, node: int, daemon: str, seconds: float, gap: float) -> None:
        """Kill a daemon, and stop its successor after `gap` seconds or as soon as it exists."""
        first = self._signal(node, daemon, signal.SIGKILL)
        time.sleep(gap)
        self.stop(node, daemon, seconds, first)

    def no_descriptors(self, node: int, daemon: str, seconds: float) -> None:
        """Lower a daemon's limit of open files so that it can open no more."""
        if not (pid := self._cluster.find_daemon(node, daemon)):
            return
        with contextlib.suppress(ProcessLookupError, FileNotFoundError):
            used = set(map(int, os.listdir(f"/proc/{pid}/fd")))
            _limit_open_files(pid, min(set(range(len(used) + 1)) - used))
            time.sleep(seconds)
            if pid == self._cluster.find_daemon(node, daemon):
                # Not the earlier soft limit, which an overlapping fault may have lowered.
                _limit_open_files(pid, None)

    def _signal(self, node: int, daemon: str, number: int, other_than: int | None = None) -> int | None:
        """Signal a daemon once it exists, and return its process id. Give up if it stays absent."""
        if self._cluster.topology.runs_pacemaker(node):
            return None
        deadline = uptime() + _SUCCESSOR_SECONDS
        while uptime() < deadline:
            if (pid := self._cluster.find_daemon(node, daemon)) and pid != other_than:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)
                    if (daemon, number) == ("membership", signal.SIGKILL):
                        self._cluster.restarts.append((uptime(), node))
                    return pid
            time.sleep(0.03)
        return None

    # Network

    def one_way(self, node: int, peer: int, seconds: float) -> None:
        self._drop(seconds, {node: f"ip saddr {NET}.{peer}"})

    def partial(self, node: int, peer: int, seconds: float) -> None:
        self._drop(seconds, {node: f"ip saddr {NET}.{peer}", peer: f"ip saddr {NET}.{node}"})

    def deaf(self, node: int, seconds: float) -> None:
        self._drop(seconds, {node: "iifname eth0"})

    def loss(self, percent: float, seconds: float) -> None:
        self._drop(seconds, dict.fromkeys(self._cluster.hosts, f"iifname eth0 numgen random mod 100 < {percent:.0f}"))

    def _drop(self, seconds: float, rules: Mapping[int, str]) -> None:
        """Drop the incoming packets that match each node's nftables rule."""
        table = f"fault{threading.get_native_id()}"
        for node, rule in rules.items():
            text = f"table ip {table} {{\nchain c {{\ntype filter hook input priority 0;\n{rule} drop\n}}\n}}\n"
            self._cluster.run_in_network(node, "nft", "-f", "-", text=text)
        time.sleep(seconds)
        for node in rules:
            self._cluster.run_in_network(node, "nft", "delete", "table", "ip", table)

    # Hosts

    def freeze(self, node: int, seconds: float) -> None:
        with stalls.freeze(Host(node)):
            time.sleep(seconds)

    def cut(self, node: int, seconds: float) -> None:
        with stalls.cut(Host(node)):
            time.sleep(seconds)

    def cut_in_migration(self, node: int, seconds: float) -> None:
        """Migrate the guest to a node, and cut that node off between the handover and the end of `migrate_to`."""
        cluster, source = self._cluster, self._cluster.find_next(node)
        cluster.move("vm", source, source)
        wait_for("the guest on its source", lambda: ("vm", source) in cluster.read_roles(), _REACTION_SECONDS)
        with contextlib.ExitStack() as outage:
            with self._flag((source,), "run/hang.migrate_to"):
                cluster.move("vm", node, source)
                wait_for("the handover", lambda: ("vm", node) in cluster.read_roles(), _REACTION_SECONDS)
                cluster.move("vm", source, source)  # A start on the target would hide a forgotten copy.
                outage.enter_context(stalls.cut(Host(node)))
            time.sleep(seconds)

    def flap(self, node: int, seconds: float, gap: float, times: float) -> None:
        """Cut a node off `times` times, with `gap` seconds in between, or until it is fenced."""
        cluster = self._cluster
        boot = cluster.find_init(node)
        for _ in range(int(times)):
            if cluster.find_init(node) != boot:
                return
            self._drop(seconds, dict.fromkeys(self._cluster.members, f"ip saddr {NET}.{node}") | {node: "iifname eth0"})
            time.sleep(gap)

    def reboot(self, node: int) -> None:
        self._cluster.cycle_power(node, 1)

    def blackout(self, node: int, seconds: float) -> None:
        """Cut the power of all members. The node returns `seconds` after the others."""
        cluster = self._cluster
        cluster.kept_off.add(node)
        with ThreadPoolExecutor() as pool:
            list(pool.map(self.reboot, cluster.members))
        time.sleep(seconds)
        cluster.kept_off.discard(node)

    def restart(self, node: int) -> None:
        """Stop the cluster services gracefully and start them again."""
        cluster, daemon = self._cluster, "remoted" if node in self._cluster.topology.remotes else "supervisor"
        with cluster.switches[node]:
            boot = cluster.find_init(node)
        pid = self._signal(node, daemon, signal.SIGTERM)
        if pid:
            wait_for(f"the shutdown of node{node}", lambda: cluster.find_daemon(node, daemon) != pid, _SHUTDOWN_SECONDS)
            cluster.restarts.append((uptime(), node))
        with cluster.switches[node]:
            if pid and cluster.find_init(node) == boot:
                cluster.start_stack(node)

    # Disks

    def slow_disk(self, node: int, seconds: float, gap: float) -> None:
        """Block all writes to the node's disk, letting the waiting ones through every `gap` seconds."""
        deadline = uptime() + seconds
        while uptime() < deadline:
            with self._freeze_disk(node) as boot:
                # A process that waits for a frozen disk cannot be killed, so a power loss must end the freeze.
                end = min(deadline, uptime() + gap)
                while uptime() < end and self._cluster.find_init(node) == boot:
                    time.sleep(0.05)
            time.sleep(0.05)

    def stuck_disk(self, node: int) -> None:
        """Block all writes to the node's disk until it is fenced, or the client is served after the other faults."""
        cluster = self._cluster
        with self._freeze_disk(node) as boot:

            def is_over() -> bool:
                return cluster.find_init(node) != boot

            wait_for("the end of the other faults", lambda: is_over() or self._others_ended.is_set(), 600, 0.05)
            seconds = _REACTION_SECONDS + 2 * cluster.topology.absence
            wait_for(f"service despite the disk of node{node}", lambda: is_over() or self._is_served(), seconds, 0.05)

    def hung_disk(self, node: int, peer: int) -> None:
        """Block all writes to the node's disk until the cluster has recovered a resource of `peer`, and then `peer`.

        A promotion must follow when the disk works again: one disk of three cannot commit the list of current replicas.
        """
        cluster = self._cluster
        with self._freeze_disk(node):
            cluster.locate(peer, "run/role.web").unlink()
            wait_for("the restart of web", lambda: ("web", peer) in cluster.read_roles(), _REACTION_SECONDS)
            cluster.kept_off.add(peer)
            self.reboot(peer)
            self._wait_for_takeover(peer)
        self._wait_for_recovery(peer)

    @contextlib.contextmanager
    def _freeze_disk(self, node: int) -> Iterator[int | None]:
        """Block all writes to the node's disk for the duration of the block, and yield the id of its boot."""
        with self._open_disk(node) as (disk, boot):
            freezer = subprocess.Popen(
                ["sh", "-c", _FREEZER],
                cwd=f"/proc/{os.getpid()}/fd/{disk}",
                env={**os.environ, "LC_ALL": "C"},
                stdin=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
                start_new_session=True,
            )
        try:
            yield boot
        finally:
            error = freezer.communicate()[1]
        if freezer.returncode and os.strerror(errno.EBUSY) not in error:  # EBUSY: an overlapping fault froze it
            raise LabError(f"cannot freeze the disk of node{node}: {error}")

    def full_disk(self, node: int, seconds: float) -> None:
        """Keep the node's disk full, taking any space that becomes free."""
        name, deadline = f"filler{threading.get_native_id()}", uptime() + seconds
        while uptime() < deadline:
            with self._open_disk(node) as (disk, _):
                _fill(disk, name)
            time.sleep(0.5)
        with self._open_disk(node) as (disk, _), contextlib.suppress(FileNotFoundError):
            os.unlink(name, dir_fd=disk)

    @contextlib.contextmanager
    def _open_disk(self, node: int) -> Iterator[tuple[int, int | None]]:
        """Wait until a host is on, and yield a descriptor of its disk's root and the id of its boot.

        The descriptor refers to that disk even after a power loss, and never to a file system of this machine.
        """
        with self._cluster.keeping_power(node):
            disk = os.open(self._cluster.locate(node, DISK), os.O_RDONLY)
            boot = self._cluster.find_init(node)
        try:
            if os.major(os.fstat(disk).st_dev) != _LOOP_MAJOR:
                raise LabError(f"the disk of node{node} is not mounted")
            yield disk, boot
        finally:
            os.close(disk)

    # Services

    def kill_service(self, node: int, times: float) -> None:
        """Kill the daemons of the node's resources, and again a second after each restart, `times` times in all."""
        cluster = self._cluster

        def read_pid() -> str:
            with contextlib.suppress(OSError):
                return cluster.locate(node, "run/daemon.web").read_text()
            return ""

        for _ in range(int(times)):
            pid = read_pid()
            cluster.run(node, "sh", "-c", "kill -KILL $(cat /run/daemon.*)", timeout=5)
            try:
                wait_for("a restart", lambda pid=pid: read_pid() not in ("", pid), _NOTICE_SECONDS)
            except LabError:  # Another fault or `on-fail` may prevent it.
                return
            time.sleep(1)

    def remove_address(self) -> None:
        """Remove the virtual IPs from the nodes that have them. The checker waits for their return."""
        for node in self._cluster.members:
            for name in self._cluster.topology.addresses:
                self._cluster.run(node, "ip", "address", "del", f"{SERVICES[name][0]}/24", "dev", "eth0", timeout=5)

    # Agents and clients

    def hung_agent(self, node: int, action: str, seconds: float) -> None:
        with self._flag((node,), f"run/hang.{action}"):
            time.sleep(seconds)

    def hung_fencing(self, seconds: float) -> None:
        with self._flag(self._cluster.members, "run/fencing-hangs"):
            time.sleep(seconds)

    def failing_fencing(self, seconds: float) -> None:
        with self._flag(self._cluster.members, "run/fencing-fails"):
            time.sleep(seconds)

    def fencing_outage(self, node: int) -> None:
        """Cut a node's power, and let the fence device fail until the DC has used up `stonith-max-attempts`."""
        cluster, events = self._cluster, stalls.EventLog(map(Host, self._cluster.members))

        def count_attempts() -> int:
            return len(events.find(EventId.FENCING_REQUESTED, Host(node)))

        with self._flag(self._cluster.members, "run/fencing-fails"):
            cluster.kept_off.add(node)
            self.reboot(node)
            wait_for("the last quick attempt", lambda: count_attempts() >= _MAX_ATTEMPTS, 2 * _REACTION_SECONDS, 1)
            time.sleep(_ATTEMPT_SECONDS)
        self._wait_for_recovery(node)

    def hung_clients(self, node: int, seconds: float) -> None:
        """Connect clients that subscribe to notifications and then stop reading."""
        script = f"""crm_mon --daemonize --output-as=html --output-to=/tmp/mon$$.html --pid-file=/tmp/mon$$.pid
        corosync-quorumtool -m >/dev/null & a=$!; sleep 1; b=$(cat /tmp/mon$$.pid)
        kill -STOP $a $b; sleep {seconds}; kill -KILL $a $b"""
        self._cluster.run(node, "sh", "-c", script, timeout=seconds + 20)

    def attribute_burst(self, node: int, seconds: float) -> None:
        """Have a peer send thousands of attribute updates while the node's attrd runs only in short slices."""
        cluster, sender = self._cluster, self._cluster.find_next(node)
        create = f"for n in $(seq {_BURST_ATTRIBUTES}); do attrd_updater -p -n burst$n -U 0; done"
        update = f"for n in $(seq {_BURST_UPDATES}); do attrd_updater -p -P ^burst -U $n; done"
        Host(sender).run("sh", "-ec", create, timeout=120, check=True)
        pid = self._signal(node, "attrd", signal.SIGSTOP)
        burst = threading.Thread(target=cluster.run, args=(sender, "sh", "-c", update))
        burst.start()
        deadline = float("inf")
        with contextlib.suppress(ProcessLookupError):
            while pid and uptime() < deadline:
                os.kill(pid, signal.SIGSTOP)
                time.sleep(0.5)
                os.kill(pid, signal.SIGCONT)
                time.sleep(0.002)
                if not burst.is_alive():
                    deadline = min(deadline, uptime() + seconds)
        burst.join()

    @contextlib.contextmanager
    def _flag(self, nodes: Sequence[int], name: str) -> Iterator[None]:
        """Create a file on the nodes that are on, for the duration of the block."""
        for node in nodes:
            with contextlib.suppress(OSError):
                self._cluster.locate(node, name).touch()
        yield
        for node in nodes:
            with contextlib.suppress(OSError):
                self._cluster.locate(node, name).unlink()


def _limit_open_files(pid: int, limit: int | None) -> None:
    """Set a process's soft limit of open files, to its hard limit for None.

    prlimit runs as the process's own user, because root in a container may lack CAP_SYS_RESOURCE.
    """
    status, limits = (Path(f"/proc/{pid}/{name}").read_text() for name in ("status", "limits"))
    user, group = (int(number) for number in re.findall(r"^[UG]id:\s+(\d+)", status, re.MULTILINE))
    if not (hard := re.search(r"Max open files +\S+ +(\S+)", limits)):
        raise ProcessLookupError(pid)
    words = ["prlimit", f"--pid={pid}", f"--nofile={hard[1] if limit is None else limit}:"]
    done = subprocess.run(words, user=user, group=group, capture_output=True, text=True, check=False)
    if done.returncode and Path(f"/proc/{pid}").exists():
        raise LabError(f"{' '.join(words)}: {done.stderr.strip()}")


def _fill(directory: int, name: str) -> None:
    """Extend a file until its file system has no free block."""
    file = os.open(name, os.O_WRONLY | os.O_CREAT, dir_fd=directory)
    try:
        for size in (1 << 20, 1 << 10):
            with contextlib.suppress(OSError):
                while True:
                    os.posix_fallocate(file, os.fstat(file).st_size, size)
    finally:
        os.close(file)
