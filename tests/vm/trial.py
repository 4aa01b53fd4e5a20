"""The faults that a storage recipe must survive, each applied to a running pair under the write checker."""

from __future__ import annotations

import secrets
import socket
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from itertools import pairwise

from tests.support.patience import wait_until
from tests.vm.guests import PORT
from tests.vm.pair import NODES, POWER_SWITCH, RECOVERY_TIMEOUT, REPLICATION_NET, WITNESS, Pair, find_peer
from tests.vm.workloads import GFS2, VIRTUAL_IP
from tests.writecheck.client import Client
from tests.writecheck.ext4 import Ext4Store
from tests.writecheck.history import Attempt, Failover
from tests.writecheck.verdict import find_violations

_WRITES_PER_STEP = 5
#: For how long a stale node is watched after it has become DC. A node that may start alone does so at once.
_STALE_SECONDS = 60


def _find_longest_pause(writes: Iterable[Attempt]) -> float:
    return max(later - earlier for earlier, later in pairwise(sorted(a.answered for a in writes)))


class Trial:
    """Holds the expected outcome of the faults so far. Each fault returns once writes are acknowledged again."""

    def __init__(self, pair: Pair, client: Client) -> None:
        self.pair = pair
        self.client = client
        self.failovers: list[Failover] = []
        #: The longest pause of each writer on the client's guest during the last fault, in seconds.
        self.pauses: dict[str, float] = {}
        self._fenced: list[str] = []
        self._victim = ""

    def apply(self, fault: Callable[[Trial], None]) -> float:
        """Apply a fault, check all writes so far, and return the longest pause between writes in seconds."""
        start = time.monotonic()
        self._wait_for_writes()
        fault(self)
        self._check()
        writes = [a for a in self.client.history if a.acknowledged and a.answered > start]
        self.pauses = {
            name: _find_longest_pause(a for a in writes if a.node == name) for name in self.pair.list_clients()
        }
        return max(self.pauses.values(), default=_find_longest_pause(writes))

    def switch_over(self) -> None:
        """Put the owner in standby and bring it back."""
        node = self._choose_victim()
        self.pair.run(f"hashell -y node standby {node}")
        self.pair.wait_until_idle()
        assert self.pair.list_owners() == [find_peer(node)]
        self._wait_for_writes(find_peer(node))
        self.pair.run(f"hashell -y node online {node}")
        self.pair.wait_until_redundant()

    def move(self) -> None:
        """Move the service to the other node, which leaves the replicas connected."""
        target = find_peer(self._choose_victim())
        group = self.pair.run("cibadmin -Q --xpath //group --no-children").split('"')[1]
        self.pair.run(f"hashell -y resource move {group} {target}")
        self.pair.wait_until_idle()
        self._wait_for_writes(target)
        self.pair.run(f"hashell -y resource clear {group}")
        self.pair.wait_until_idle()

    def lose_power(self) -> None:
        """Cut the power of the owner."""
        self._fail_over("kill", self._choose_victim())

    def reboot(self) -> None:
        """Run `systemctl reboot` on the owner, which must hand over without a failed operation."""
        node, failures = self._choose_victim(), self.pair.list_failed_operations()
        self.pair.shut_down_for_reboot(node)
        self._wait_for_writes(find_peer(node))
        assert self.pair.list_fenced() == self._fenced
        self.pair.power_on(node)
        self.pair.wait_until_redundant()
        self._wait_for_writes()
        assert not set(self.pair.list_failed_operations()) - set(failures)

    def lose_secondary(self) -> None:
        """Cut the power of the node that is not the owner."""
        primary = self._choose_victim()
        self._victim = find_peer(primary)
        self.pair.inject("kill", self._victim)
        self._fenced.append(self._victim)
        self._wait_for_writes(primary)
        self.pair.wait_until_idle()

    def partition(self) -> None:
        """Isolate the owner and let it lose the fence race, so that any write it acknowledged alone would be lost."""
        node = self._choose_victim()
        self._set_power_switch(node, reachable=False)
        self._fail_over("cut", node)

    def rejoin(self) -> None:
        """Boot the node that was lost."""
        if self.failovers:
            self.failovers[-1] = replace(self.failovers[-1], readmitted=time.monotonic())
        self.pair.power_on(self._victim)
        self.pair.wait_until_redundant()
        self._wait_for_writes()

    def restart_all(self) -> None:
        """Stop the cluster and boot both hosts."""
        self.pair.run("hashell -y cluster stop --all")
        assert not self.pair.list_owners()
        for node in NODES:
            self.pair.run("sync", node)
            self.pair.inject("kill", node)
        self.pair.power_on(*NODES)
        self.pair.wait_until_redundant()
        self._wait_for_writes()

    def lose_all_power(self) -> None:
        """Cut the power of both hosts right after a configuration commit, which must survive like any write."""
        value = secrets.token_hex(8)
        self.pair.run(f"hashell node attribute node1 set marker {value}")
        self.pair.power_off(*NODES)
        self.pair.power_on(*NODES)
        self.pair.wait_until_redundant()
        for node in NODES:
            assert value in self.pair.run("cibadmin -Q -o nodes", node), "an acknowledged commit was lost"
        self._wait_for_writes()

    def _boot_stale_node(self, explanation: str = "newer data") -> None:
        """Cut the power of the survivor and boot only the node that it fenced, which must neither fence nor start."""
        pair, stale = self.pair, self._victim
        pair.power_off(find_peer(stale))
        pair.power_on(stale)
        pair.wait_for("cibadmin -Q -o status | grep -q 'join=.member'", stale)
        time.sleep(_STALE_SECONDS)
        assert explanation in pair.run("hashell status", stale)
        assert pair.list_fenced() == self._fenced
        assert not pair.succeeds(f"{pair.workload.drbd_state} | grep -q ro:Primary", stale)
        assert not pair.list_owners()

    def _boot_survivor(self) -> None:
        """Boot only the node that ran last, which must fence its peer and resume without any command."""
        survivor = find_peer(self._victim)
        self.pair.power_on(survivor)
        self._fenced.append(self._victim)
        self._wait_for_writes(survivor)
        self.pair.wait_until_idle()

    def restart_alone(self) -> None:
        """After a failover, cut the survivor's power too, and boot first the stale node alone, then the survivor."""
        self._boot_stale_node()
        self.pair.power_off(self._victim)
        self._boot_survivor()

    def restart_stale_node_first(self) -> None:
        """After a failover with a voter, cut the survivor's power too, and boot it beside the waiting stale node."""
        survivor = find_peer(self._victim)
        self._boot_stale_node(f"waits for {survivor}")
        self.failovers[-1] = replace(self.failovers[-1], readmitted=time.monotonic())
        self.pair.power_on(survivor)
        self._wait_for_writes(survivor)
        self.pair.wait_until_redundant()

    def restart_survivor(self) -> None:
        """After a failover with a voter, cut the survivor's power too, and boot only that node."""
        self.pair.power_off(find_peer(self._victim))
        self._boot_survivor()

    def cut_replication(self) -> None:
        """Cut only DRBD's link. The primary continues, and the stale replica is not promoted even without it."""
        primary = self._choose_victim()
        stale = find_peer(primary)
        with self._block_replication(primary):
            self.pair.run(f"hashell -y -F node standby {primary}")
            self.pair.wait_until_idle()
            assert self.pair.succeeds(f"{self.pair.workload.drbd_state} | grep -q ro:Secondary/", stale)
            assert not self.pair.list_owners()
        self.pair.run(f"hashell -y node online {primary}", stale)
        self.pair.wait_until_redundant()
        self._wait_for_writes()

    def cut_replication_without_witness(self) -> None:
        """Cut DRBD's link while the host of the third vote is off. The handler must not wait for that host."""
        self.pair.power_off(WITNESS)
        primary = self._choose_victim()
        with self._block_replication(primary):
            assert self.pair.list_owners() == [primary]
        self.pair.power_on(WITNESS)
        self.pair.wait_until_redundant()

    def lose_secondary_and_fencing(self) -> None:
        """Lose DRBD's secondary together with its fence device. Writes wait until it is confirmed to be off.

        drbdadm has stopped waiting for the handler by then.
        """
        pair, primary = self.pair, self._choose_victim()
        self._victim = find_peer(primary)
        pair.run("sed -i '/^global {/a cmd-timeout-long 20;' /etc/drbd.d/global_common.conf", primary)
        self._set_power_switch(primary, reachable=False)
        pair.inject("kill", self._victim)
        lost = time.monotonic()
        pair.wait_for("pgrep -f 'agenttools drbd_fence_pee[r]' && ! pgrep drbdadm", primary)
        assert "drbd-peer" in pair.run("attrd_updater -Q -n '#handler-faults'")
        assert "r0" in pair.run("hashell status | grep 'without its peer'")
        assert not [a for a in self.client.history if a.acknowledged and a.sent > lost]
        pair.run(f"hashell -y -F node clearstate {self._victim}")
        self._wait_for_writes(primary)
        self._set_power_switch(primary, reachable=True)
        pair.run("sed -i /cmd-timeout-long/d /etc/drbd.d/global_common.conf")
        pair.run("stonith_admin --history '*' --cleanup; hashell resource cleanup power")
        pair.wait_until_idle()

    def confirm_fencing(self) -> None:
        """Lose a node together with its fence device. DLM waits until the administrator confirms that it is off."""
        node = self._choose_victim()
        survivor = find_peer(node)
        self._set_power_switch(survivor, reachable=False)
        self.pair.inject("kill", node)
        self.pair.wait_for(f"stonith_admin --history {node} --verbose | grep -q 'dlm_stonith.* failed'", survivor)
        assert "wait fencing" in self.pair.run("dlm_tool ls")
        self.pair.run(f"hashell -y -F node clearstate {node}")
        self.pair.wait_for("! dlm_tool ls | grep -q wait", survivor)
        self._wait_for_writes(survivor)
        self._set_power_switch(survivor, reachable=True)
        self.pair.run("stonith_admin --history '*' --cleanup; hashell resource cleanup power")
        self.pair.wait_until_idle()

    def kill_dlm(self) -> None:
        """Kill dlm_controld, which leaves a lockspace that only fencing can release."""
        node = self._choose_victim()
        self.pair.run("kill -KILL $(cat /run/dlm_controld/dlm_controld.pid)", node)
        wait_until(lambda: self.pair.has_been_reset(node), f"{node} to be fenced", interval=0.5)
        self.pair.inject("kill", node)
        self._fenced.append(node)
        self._wait_for_writes(find_peer(node))
        self.pair.wait_until_idle()

    def _choose_victim(self) -> str:
        """Return the owner of the file system; where both nodes mount it, they take turns."""
        self._victim = min(self.pair.list_owners(), key=lambda node: node == self._victim)
        return self._victim

    @contextmanager
    def _block_replication(self, primary: str) -> Iterator[None]:
        """Cut DRBD's link for the block, which begins when the primary writes alone."""
        route = f"blackhole {REPLICATION_NET}.{NODES[primary]}"
        self.pair.run(f"ip route add {route}", find_peer(primary))
        self.pair.wait_for(f"{self.pair.workload.drbd_state} | grep -q ds:UpToDate/Outdated", primary)
        self._wait_for_writes(primary)
        yield
        self.pair.run(f"ip route del {route}", find_peer(primary))

    def _set_power_switch(self, node: str, *, reachable: bool) -> None:
        address = POWER_SWITCH if reachable else "127.0.0.1"
        self.pair.run(f"sed -i 's/.* power-switch$/{address} power-switch/' /etc/hosts", node)

    def _fail_over(self, fault: str, node: str) -> None:
        self.pair.inject(fault, node)
        injected = time.monotonic()
        self._fenced.append(node)
        wait_until(lambda: len(self.pair.list_fenced()) >= len(self._fenced), f"{node} to be fenced", interval=0.5)
        self._wait_for_writes(find_peer(node))
        self.pair.wait_until_idle()
        self.failovers.append(Failover(node, injected, self.pair.find_fencing_time(node, since=injected)))

    def _wait_for_writes(self, *nodes: str) -> None:
        """Wait for new writes through each of `nodes`, by default those that have the file system mounted."""
        writers = self.pair.list_clients() or nodes or self.pair.list_owners()
        assert writers, "no node has the file system mounted"
        since = time.monotonic()

        def have_written() -> bool:
            recent = [a.node for a in self.client.history if a.acknowledged and a.sent > since]
            return all(recent.count(node) >= _WRITES_PER_STEP for node in writers)

        wait_until(have_written, f"writes through {' and '.join(writers)}", interval=0.5, timeout=RECOVERY_TIMEOUT)

    def _check(self) -> None:
        pair, history, owners = self.pair, self.client.history, self.pair.list_owners()
        contents = pair.read_files(owners[0])
        if pair.workload is not GFS2 and not pair.workload.mount:
            violations = find_violations(history, self.failovers, contents, "")
        else:  # GFS2 allows concurrent writers, and a client cannot tell the servers apart.
            violations = find_violations([replace(a, node="any") for a in history], [], contents, "")
        assert not violations, "\n".join(map(str, violations))
        assert pair.list_fenced() == self._fenced
        for name in pair.list_clients():
            attempts = [a for a in history if a.node == name]
            numbers = [int(a.key.rpartition("-")[2]) for a in attempts if a.acknowledged]
            assert numbers == list(range(len(attempts))), f"the writer {name} got an I/O error"
        if pair.workload.exports:
            assert len(owners) == 1
            addresses = pair.run("ip -brief address show eth0", owners[0])
            assert all(export.address in addresses for export in pair.workload.exports)
        elif pair.workload is not GFS2:
            assert len(owners) == 1
            assert VIRTUAL_IP in pair.run("ip -brief address show eth0", owners[0])
            pair.lab.connect(VIRTUAL_IP, PORT).close()
        assert "fail-count=" not in pair.lab.run(NODES[owners[0]], "hashell status xml"), "a resource has failed"


@contextmanager
def open_trial(pair: Pair, interval: float = 1) -> Iterator[Trial]:
    """Yield a trial whose client writes every `interval` seconds until the end of the block."""

    def connect(node: str) -> socket.socket:
        connection = pair.connect(node)
        if node in pair.list_clients():  # A write to a hard mount waits for the failover.
            connection.settimeout(RECOVERY_TIMEOUT)
        return connection

    writers = pair.list_clients() or list(NODES)
    with closing(Ext4Store(pair.lab.shared_disk, connect)) as store, Client(store, writers, interval) as client:
        try:
            yield Trial(pair, client)
        finally:
            (pair.logs / "writes.log").write_text("".join(f"{attempt}\n" for attempt in client.history))
