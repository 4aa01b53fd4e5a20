"""The administrator's operations, and how a seed draws them. No I/O."""

from __future__ import annotations

from dataclasses import dataclass, replace
from random import Random

from hashell.operations.actions import DECLARATIONS
from hashell.stack.corosyncconf.timing import FAST_TOKEN_MS, SAFE_TOKEN_MS, TOLERANT_TOKEN_MS
from tests.faults.configuration import TICKET
from tests.faults.topology import GUEST, PEER, Topology
from tests.support.combinations import DRAWN_ACTIONS

#: `Administrator` has a method for each of these.
PROCEDURES = ("apply", "join", "remove", "replace", "rotate-key", "backup", "token", "restart-node")
VERBS = (*DRAWN_ACTIONS, *PROCEDURES)
#: The action that ends the effect of another one. An interrupted restart or move leaves a setting behind too.
UNDO = {
    "stop": "start",
    "restart": "start",
    "move": "clear",
    "ban": "clear",
    "demote": "promote",
    "unmanage": "manage",
    "standby": "online",
    "standby-until-reboot": "online",
    "maintenance-on": "maintenance-off",
    "node-maintenance": "node-ready",
}
#: These take a node out of the membership or add one. Two at once could cost quorum, which no single plan announces.
MEMBERSHIP_VERBS = ("fence", "confirm", "join", "remove", "replace", "restart-node")
#: These need a sound cluster, so they precede the faults.
CALM_VERBS = ("confirm", "join", "remove", "replace")


@dataclass(frozen=True)
class Operation:
    """A declared action or a procedure, which begins `at` seconds into its phase of the round."""

    verb: str
    subject: str = ""  #: a resource or a ticket; for `token`, the new timeout; for `remove`, "stopped" or nothing
    nodes: tuple[int, ...] = ()
    at: float = 0.0

    def __str__(self) -> str:
        return " ".join(filter(None, (self.verb, self.subject, *(f"node{node}" for node in self.nodes))))

    def reshape(self, topology: Topology) -> Topology:
        """Return the topology as it is after this operation."""
        if self.verb == "join":
            return replace(topology, members=(*topology.members, *self.nodes), spare=0)
        if self.verb == "remove":
            members = tuple(node for node in topology.members if node not in self.nodes)
            return replace(topology, members=members)
        return replace(topology, token=int(self.subject)) if self.verb == "token" else topology


def draw_operation(dice: Random, topology: Topology, verb: str, at: float) -> Operation | None:
    """Draw the arguments of an operation. Return None if the topology has nothing to apply it to."""
    if verb in PROCEDURES:
        return _draw_procedure(dice, topology, verb, at)
    declaration, workload = DECLARATIONS[verb], topology.workload
    if declaration.is_fencing:  # The commands run on node1.
        return Operation(verb, "", (dice.choice([node for node in topology.nodes if node not in (1, GUEST)]),), at)
    if declaration.on_node:
        return Operation(verb, "", (dice.choice(topology.nodes),), at)
    resources = ["g", *topology.addresses, *["vm"] * ("migration" in workload), *["dbs"] * ("promotable" in workload)]
    resources += ["box"] * (GUEST in topology.remotes) + ["webs"] * (verb != "move")
    if verb in ("promote", "demote"):
        resources = ["dbs"] * ("promotable" in workload)
    elif verb == "ticket":
        resources = [TICKET] * ("ticket" in workload)
    elif verb.startswith("maintenance") and dice.random() < 0.5:
        resources = [""]  # the whole cluster
    nodes = (dice.choice(topology.members),) if declaration.takes_node else ()
    if not resources:
        return None
    subject = dice.choice(resources)
    if verb == "restart" and (subject not in ("webs", "dbs") or dice.random() < 0.5):
        nodes = ()  # A node selects one instance of a clone.
    return Operation(verb, subject, nodes, at)


def _draw_procedure(dice: Random, topology: Topology, verb: str, at: float) -> Operation | None:
    # Procedures start and stop Pacemaker through systemd, which these hosts do not run.
    others = [node for node in topology.members[1:] if not topology.runs_pacemaker(node)]
    if verb == "apply":
        return Operation(verb, dice.choice(["g1", "web", *["db"] * ("promotable" in topology.workload)]), at=at)
    if verb == "token":
        tokens = [token for token in (FAST_TOKEN_MS, SAFE_TOKEN_MS, TOLERANT_TOKEN_MS) if token != topology.token]
        return Operation(verb, str(dice.choice(tokens)), at=at)
    if verb == "join":
        return Operation(verb, "", (len(topology.ring) + 1,), at) if len(topology.members) < 5 else None
    if verb == "remove":
        removable = [node for node in others if node != PEER]
        # Watchdog fencing needs three votes.
        most = len(removable) - (topology.fencing == "watchdog")
        if most < 1:
            return None
        nodes = dice.sample(removable, dice.choice((most, dice.randint(1, most))))
        return Operation(verb, dice.choice(("", "", "stopped")), tuple(nodes), at)
    if verb in ("replace", "restart-node"):
        return Operation(verb, "", (dice.choice(others),), at) if others else None
    return Operation(verb, at=at)
