"""Clients that use the cluster during a round and remember what it acknowledged."""

from __future__ import annotations

import contextlib
import random
import threading
from collections.abc import Iterator

from tests.faults.cluster import Cluster
from tests.faults.plan import Round
from tests.faults.topology import REMOTE
from tests.lab.harness.oracle import uptime

#: The ids of the added configuration entries begin with this.
ENTRY_PREFIX = "entry-"


class Workload:
    """A client on up to three members, which adds configuration entries, sets an attribute and moves resources."""

    def __init__(self, cluster: Cluster, round_: Round) -> None:
        self._cluster, self._round = cluster, round_
        self._done = threading.Event()
        self.entries: dict[str, int] = {}  #: the node that acknowledged each entry
        self.counters: dict[int, tuple[int, float]] = {}  #: each node's last acknowledged `counter`, and its time
        self.constant = _make_value()  #: of the attribute `constant`, which is set only before the faults

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        for node in self._cluster.members:
            self._set_attribute(node, "constant", self.constant)
        nodes = self._cluster.members[:3] if self._round.has_clients else ()
        threads = [threading.Thread(target=self._work, args=(node,)) for node in nodes]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            self._done.set()
            for thread in threads:
                thread.join()

    def _work(self, node: int) -> None:
        dice = random.Random(self._round.seed * 10 + node)
        while not self._done.wait(dice.uniform(0.3, 1.7)):
            choice = dice.random()
            if choice < 0.4:
                began, value = uptime(), _make_value()
                if self._set_attribute(node, "counter", value):
                    self.counters[node] = value, began
            elif choice < 0.55 and not self._round.is_still:
                self._move_resource(node, dice)
            else:
                self._add_entry(node)

    def _set_attribute(self, node: int, name: str, value: int) -> bool:
        # Pacemaker's attribute manager crashes if a peer leaves while it waits for the cluster's confirmation.
        wait = "--wait=local" if self._cluster.topology.runs_pacemaker(node) else "--wait=cluster"
        return self._cluster.run(node, "attrd_updater", "-n", name, "-U", str(value), wait, timeout=10)[0]

    def _move_resource(self, node: int, dice: random.Random) -> None:
        topology = self._cluster.topology
        events = {"migration" if fault.kind == "cut_in_migration" else fault.on for fault in self._round.faults}
        movable = {
            "g": True,
            "db": "promotable" in topology.workload and "promotion" not in events,
            "vm": "migration" in topology.workload and "migration" not in events,
            "free-ip": "free-ip" in topology.workload,
            f"node{REMOTE}": REMOTE in topology.remotes,
        }
        name = dice.choice([name for name in movable if movable[name]])
        self._cluster.move(name, dice.choice(topology.nodes if name in ("g", "vm") else topology.members), node)

    def _add_entry(self, node: int) -> None:
        name = f"{ENTRY_PREFIX}{node}-{_make_value()}"
        create = f"""cibadmin --create -o crm_config -X '<cluster_property_set id="{name}"/>'"""
        # A change without quorum may be discarded, and cibadmin does not warn about that.
        script = f'q() {{ [ "$(crm_node -q)" = 1 ]; }}; q && {create} && q'
        if self._cluster.run(node, "sh", "-c", script, timeout=15)[0]:
            self.entries[name] = node


def _make_value() -> int:
    """Return a number that grows over time."""
    return int(uptime() * 10)
