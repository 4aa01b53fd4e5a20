"""Whole clusters in virtual time: nodes with the real cores of all daemons, over the network of `network.py`.

All jitter comes from the network's random stream, so a seed and the injected faults determine the run.
"""

from __future__ import annotations

import itertools
import random
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import NamedTuple, NoReturn

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.cib.version import CibVersion
from hashell.model.election import ORDER_PREFIX
from hashell.model.faults import Fault, FaultId
from hashell.stack.cib.state_machine import CibCore
from hashell.stack.corosyncconf.timing import totem_timing_lines
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import Effect, LogLine
from hashell.stack.membership.effects import CpgConfchg, DeliverCpg, QuorumChanged, ReloadConfig
from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.votequorum.calculation import VoteConfig
from hashell.stack.stonithd.configuration import FencingConfiguration, read_configuration
from hashell.stack.wire.attrd import messages as messages_of_attributes
from hashell.stack.wire.cib import messages
from hashell.stack.wire.stonithd import messages as fencer_messages
from tests.simulation.cib_cache import CibCache
from tests.simulation.consistency import MARK
from tests.simulation.daemons.membership import RingProcess
from tests.simulation.daemons.peers import PeerLink
from tests.simulation.daemons.process import Client
from tests.simulation.judge import Judge, Violation
from tests.simulation.ledger import Ledger
from tests.simulation.network import RingNetwork, converged
from tests.simulation.node import Node
from tests.simulation.power import Power
from tests.simulation.quorum_log import QuorumLog
from tests.simulation.remote_node import RemoteNode
from tests.simulation.replicas.writer import ElectionWriter, Writer
from tests.simulation.script import Settings
from tests.simulation.sites import ELECTING
from tests.support.ring_config import derive_totem

SLOW = 0.3
#: Lower seeds start each daemon in one step.
FIRST_SLOW_START_SEED = 240_000
_SLOW_STEPS = 0.3
#: One cluster of so many passes its token on as often as the product. In the others an idle ring does not hurry for
#: the leases, for most of the computing would be for tokens that bring nothing.
_TRUE_PACE = 10
_IDLE_HOLD, _IDLE_MERGE = 1.0, 1.0
_HOLDS = 9  #: token holds per token timeout; a sender retransmits the token after an eighth of it


@dataclass(frozen=True)
class Layout:
    """The numbers of nodes and of voters, which run only the membership daemon. Two votes use `two_node`."""

    nodes: int
    voters: int = 0
    has_remote: bool = False


def choose_timing(seed: int) -> Settings:
    """Return settings with the seed's token timeout, token pace and start-up speed."""
    token = 1000 if seed % 3 else 300
    return Settings(token=token, true_pace=not seed % _TRUE_PACE, slow_starts=seed >= FIRST_SLOW_START_SEED)


class Event(NamedTuple):
    """One of `script.EVENTS`, with the names of the nodes that it concerns. A target comes first."""

    name: str
    nodes: tuple[str, ...]
    time: float


class Configurations:
    """A cache of the fencers' configuration by CIB, because deriving it runs the scheduler."""

    def __init__(self) -> None:
        self._read: dict[tuple[str, bytes], FencingConfiguration] = {}

    def read(self, manager: CibCore, local: str, wall: float) -> FencingConfiguration:
        configuration = manager.document.find("configuration")
        key = (local, etree.tostring(configuration) if configuration is not None else b"")
        if key not in self._read:
            self._read[key] = read_configuration(manager.document, local, wall)
        return self._read[key]


class User:
    """A client that sends a change to a CIB manager and waits for the reply."""

    def __init__(self) -> None:
        self.answers: list[etree._Element] = []

    def answer(self, element: etree._Element) -> None:
        self.answers.append(element)

    def server_gone(self) -> None:
        """Handle the exit of the CIB manager."""


class ClusterNetwork(RingNetwork):
    """A ring network that notifies the membership daemon's process after each packet."""

    after: Callable[[int], None] = staticmethod(lambda _node_id: None)

    def start(self, node_id: int) -> None:
        self.hosts[node_id].rotations = 0
        super().start(node_id)

    def apply(self, node_id: int, effects: list[Effect]) -> None:
        super().apply(node_id, effects)
        host = self.hosts[node_id]
        if host.node is not None and host.rotations != host.node.totem.rotations:
            host.rotations = host.node.totem.rotations
            self.after(node_id)


class Cluster:
    """The simulated nodes and their environment. With `verbose`, all log messages of the daemons are recorded."""

    def __init__(
        self,
        seed: int,
        size: int,
        *,
        covered: frozenset[str] = frozenset(),
        drift: float = 0.0,
        verbose: bool = False,
        voters: int = 0,
        has_remote: bool = False,
        timing: Settings | None = None,
    ) -> None:
        timing = timing or choose_timing(seed)
        self.seed, self.verbose, self.settings = seed, verbose, timing
        self.log: list[str] = []
        self.token_ms = timing.token  #: what corosync.conf says now
        self._true_pace = timing.true_pace
        members = tuple(range(1, size + 1))
        voter_ids = tuple(range(size + 1, size + voters + 1))
        self.net = ClusterNetwork(seed, members + voter_ids, self._config, on_effect=self._ring_effect)
        self.net.check = False
        self.random: random.Random = self.net.random
        self._numbers = itertools.count(1)
        self.hosts: dict[int, Node] = {}  #: nodes and voters
        for n in self.net.members:
            rate = 1.0 + self.random.uniform(-drift, drift)
            self.net.hosts[n].rate = rate
            self.hosts[n] = Node(self, n, rate, is_voter=n in voter_ids)
        self.nodes = {n: self.hosts[n] for n in members}
        self.voters = {n: self.hosts[n] for n in voter_ids}
        self.power = Power(self)
        self.judge = Judge(self, covered)
        self.configurations = Configurations()
        self.ledger = Ledger(self)
        self.quorum_log = QuorumLog()
        self.writer = (ElectionWriter if timing.replication == ELECTING else Writer)(self)
        self.remote = RemoteNode(self) if has_remote else None
        self.copies = CibCache()
        self.heard: list[tuple[str, list[int]]] = []  #: by life of a CIB manager, what it heard in which order
        self.events: list[Event] = []
        self.faults: dict[FaultId, Fault] = {}  #: the latest that a daemon has reported of each kind
        self.commit_waits: dict[str, float] = {}  #: by node, since when its `pgsql` has been waiting for a commit
        self.longest_action = 5.0  #: seconds
        self.slow = SLOW  #: the part of all actions that take seconds
        self.has_slow_starts = timing.slow_starts
        self.changes = 0  #: by users, each with its number
        self.kept = 0  #: the last change of the CIB that must not be lost any more
        self.net.after = self._after_packet

    def _config(self, node_id: int) -> RingConfig:
        """Return the ring configuration: a fixed token timeout as in new clusters, and a token that is soon held when
        idle.
        """
        count = len(self.net.members)
        totem = derive_totem(node_id, self.net.members, self.token_ms, 0)
        totem = replace(totem, seqno_unchanged_const=2)
        for line in totem_timing_lines(self.token_ms, count):
            if tries := line.partition("token_retransmits_before_loss_const: ")[2]:
                retransmit = totem.token / (int(tries) + 0.2)
                totem = replace(totem, token_retransmit=retransmit, hold=0.8 * retransmit - 0.01)
        if not self._true_pace:
            hold = min(totem.hold, totem.token / _HOLDS)
            totem = replace(totem, hold=hold, brisk_hold=_IDLE_HOLD, merge=_IDLE_MERGE)
        votes = VoteConfig(node_id, expected=count, node_count=count, two_node=count == 2)
        return RingConfig(totem, votes, voters=tuple(self.voters))

    # -- the world -------------------------------------------------------------------------------------------

    @property
    def now(self) -> float:
        return self.net.now

    def number(self) -> int:
        """Return a number that has not been used before."""
        return next(self._numbers)

    def at(self, delay: float, action: Callable[[], None]) -> None:
        self.net.at(delay, action)

    def latency(self) -> float:
        """Return the time that a message takes between two processes of a node."""
        return 0.0002 + self.random.random() * 0.002

    def operation_time(self, action: str = "monitor", *, recurring: bool = False) -> float:
        """Return the duration of an agent's action: usually a moment, sometimes seconds."""
        if (action == "monitor" and not recurring) or self.random.random() >= self.slow:
            return self.random.uniform(0.02, 0.1)
        return self.random.uniform(0.5, self.longest_action if action in ("start", "stop") else 5.0)

    def start_up_time(self, daemon: str, step: str) -> float:
        """Return the seconds that a step of a daemon's start-up takes."""
        if not self.has_slow_starts:
            return 0.0
        # The DC fences a node whose controller stays out of its group for three seconds.
        is_urgent = daemon == "crmd" and step in ("cib", "executor")
        longest = 0.02 if self.random.random() >= _SLOW_STEPS else 0.3 if is_urgent else 3.0
        return self.random.uniform(0.0, longest)

    def note(self, text: str) -> None:
        self.log.append(f"{self.net.now:.3f} {text}")

    def report_event(self, name: str, *nodes: str) -> None:
        self.events.append(Event(name, nodes, self.now))

    def violated(self, text: str) -> NoReturn:
        raise Violation(f"seed {self.seed}: {text} at {self.net.now:.3f}")

    # -- the ring --------------------------------------------------------------------------------------------

    def _ring_daemon(self, node_id: int) -> RingProcess | None:
        found = self.hosts[node_id].processes.get(RingProcess.name)
        return found if isinstance(found, RingProcess) else None

    def _after_packet(self, node_id: int) -> None:
        if daemon := self._ring_daemon(node_id):
            daemon.after_packet()

    def _ring_effect(self, node_id: int, effect: Effect) -> None:
        if isinstance(effect, LogLine):
            return
        if daemon := self._ring_daemon(node_id):
            daemon.effect(effect)
        if isinstance(effect, ReloadConfig):
            self.at(0.001, lambda: self._reload(node_id))
            return
        if not isinstance(effect, DeliverCpg | CpgConfchg | QuorumChanged) or node_id in self.voters:
            return
        if isinstance(effect, QuorumChanged):
            self.judge.record_membership(self.nodes[node_id], effect.members, is_quorate=effect.quorate)
        if isinstance(effect, QuorumChanged) and effect.quorate:
            self.report_event("membership", *(node.name for node in self.nodes.values()))
            self.judge.membership(self.nodes[node_id], tuple(n for n in effect.members if n in self.nodes))
        for process in self.nodes[node_id].processes.values():
            link: PeerLink | None = getattr(process, "link", None)
            if link is None:
                continue
            if isinstance(effect, QuorumChanged):
                link.quorum(effect)
            elif process.number in effect.clients:
                link.delivered(effect) if isinstance(effect, DeliverCpg) else link.changed(effect)

    def _reload(self, node_id: int) -> None:
        if node_id in self.hosts and self.hosts[node_id].ring_is_up:
            config, before = self._config(node_id), self.net.node(node_id).config.totem.members
            self.net.do(node_id, lambda ring: ring.call(lambda: ring.reconfigure(config)))
            for process in self.hosts[node_id].processes.values() if config.totem.members != before else ():
                process.receive("ring", process.node_list_changed)

    def reload(self, through: int, token_ms: int) -> None:
        """Change corosync.conf on all nodes, and have one node announce the reload to the ring."""
        self.token_ms = token_ms
        self.net.do(through, lambda ring: ring.call(lambda: ring.cfg.reload(through)))

    def repeat_missed_reloads(self) -> None:
        """Reload corosync.conf on the hosts that were cut off from an earlier reload, as `cluster health` advises."""
        for n, host in self.hosts.items():
            if host.ring_is_up and self.net.node(n).config != self._config(n):
                self._reload(n)

    def add_node(self, node_id: int) -> Node:
        """Add a new host to corosync.conf on all nodes, without a reload."""
        self.net.add_host(node_id)
        node = self.hosts[node_id] = self.nodes[node_id] = Node(self, node_id)
        return node

    def remove_node(self, node: Node) -> None:
        """Delete a stopped node from corosync.conf on all nodes, without a reload. Its host never starts again."""
        node.power_off()
        del self.hosts[node.id], self.nodes[node.id]
        self.net.members = tuple(sorted(self.hosts))

    # -- what users do ---------------------------------------------------------------------------------------

    def up(self) -> list[int]:
        return [n for n, node in self.nodes.items() if node.up]

    def configure(self, node_id: int, section: str, text: str, options: int = CallOption.CAN_CREATE) -> User:
        """Change the configuration through one node, as a user does."""
        command = messages.command("cib_modify", section=section, data=etree.fromstring(text), options=options)
        return self.ask_cib(node_id, command)

    def ask_cib(self, node_id: int, command: etree._Element) -> User:
        """Send a user's request to the CIB manager of one node."""
        user = User()
        self.send_to_cib(node_id, command, user)
        return user

    def send_to_cib(self, node_id: int, command: etree._Element, user: Client) -> None:
        """Send a request over a connection of its own: replies may come in any order."""
        manager, name = self.nodes[node_id].processes.get("cib"), f"user-{self.number()}"
        if manager is not None and manager.ready:
            self.ledger.record_edit(self.nodes[node_id])
            manager.clients[name] = user
            manager.core.client_opened(name)
            manager.receive("user", lambda: manager.perform(manager.core.client_request(name, 0, command, 0.0)))

    def fence(self, victim: Node, through: Node) -> None:
        """Request the fencing of a node, as a user does."""
        fencer = through.processes.get("stonithd")
        if fencer is None or not fencer.ready:
            return
        self.note(f"a user has {victim.name} fenced through {through.name}")
        fencer.clients["user"] = User()
        fencer.core.client_opened("user", 0)
        data = etree.Element("stonith_api_fence", st_target=victim.name, st_device_action="reboot")
        request = fencer_messages.command("st_fence", "1", fencer_messages.CallOption.ALLOW_SELF, 60.0, data)
        fencer.receive("user", lambda: fencer.perform(fencer.core.client_request("user", 0, request, fencer.now())))

    def change(self, node_id: int) -> None:
        """Make a configuration change that has no effect but is distinguishable from all others."""
        self.changes += 1
        self.note(f"change {self.changes} of the CIB through n{node_id}")
        self.set_option(node_id, MARK, str(self.changes))
        self.ledger.commit(self.nodes[node_id])

    def set_option(self, through: int, name: str, value: str) -> None:
        pair = f'<nvpair id="options-{name}" name="{name}" value="{value}"/>'
        text = f'<crm_config><cluster_property_set id="options">{pair}</cluster_property_set></crm_config>'
        self.configure(through, "crm_config", text)

    def set_attribute(self, through: Node, of: Node) -> None:
        """Give the test attribute a new value, as a user does."""
        manager = through.processes.get("attrd")
        if manager is not None and manager.ready:
            self.changes += 1
            self.note(f"attribute {self.changes} of {of.name} through {through.name}")
            self.update_attribute(through, of, MARK, str(self.changes))

    def update_attribute(self, through: Node, of: Node, name: str, value: str | None) -> None:
        """Update an attribute as a command-line tool does; None deletes it. It is lost if attrd is not running."""
        manager = through.processes.get("attrd")
        if manager is None or not manager.ready:
            return
        request = messages_of_attributes.request("update", "user", attr_name=name, attr_value=value)
        if name.startswith(ORDER_PREFIX):
            request.set("attr_is_private", "1")
        messages_of_attributes.set_all(request, {"attr_host": of.name, "attr_set_type": "instance_attributes"})
        manager.receive("user", lambda: manager.perform(manager.core.client_request("user", 0, request, manager.now())))

    def set_standby(self, node: Node, standby: bool, through: int = 0) -> None:
        """Put a node in standby, or end its standby."""
        pair = f'<nvpair id="nodes-{node.id}-standby" name="standby" value="{"on" if standby else "off"}"/>'
        text = f'<instance_attributes id="nodes-{node.id}">{pair}</instance_attributes>'
        through = through or next((n for n in self.up() if n != node.id), node.id)
        self.configure(through, "nodes", f'<nodes><node id="{node.id}" uname="{node.name}">{text}</node></nodes>')

    def in_standby(self) -> list[Node]:
        """Return the nodes in standby, according to the first running CIB manager."""
        managers = [m for n in self.up() if (m := self.nodes[n].processes.get("cib")) and m.ready]
        pairs = managers[0].core.document.iterfind("configuration/nodes//nvpair[@value='on']") if managers else ()
        names = {pair.getparent().getparent().get("uname") for pair in pairs}
        return [node for node in self.nodes.values() if node.name in names]

    def end_standby(self) -> None:
        """End the standby of all nodes."""
        for node in self.in_standby():
            self.set_standby(node, False)

    # -- how it is -------------------------------------------------------------------------------------------

    def controllers(self, members: list[int]) -> list:  # type: ignore[type-arg]
        """Return the cores of the running controllers on these nodes."""
        found = [self.nodes[n].processes.get("crmd") for n in members]
        return [process.core for process in found if process is not None and process.ready]

    def holders(self, resource: str) -> list[str]:
        """Return the nodes on which a resource may be active."""
        remote = [self.remote.name] if self.remote and resource in self.remote.active else []
        return [node.name for node in self.nodes.values() if resource in node.machine.active] + remote

    def cells(self) -> list[list[int]]:
        """Return the running nodes, grouped by network partition."""
        found: dict[int, list[int]] = {}
        for n in self.up():
            found.setdefault(self.net.cells[n], []).append(n)
        return list(found.values())

    def settled(self, members: list[int]) -> bool:
        """Return whether `members` have one idle DC, have all joined it, and have equal CIBs."""
        if not members or not converged(self.net, [*members, *self.voters]):
            return False
        cores = self.controllers(members)
        states = [core.ctx.state for core in cores]
        if len(states) != len(members) or states.count(State.IDLE) != 1 or states.count(State.NDC) != len(states) - 1:
            return False
        if len({core.ctx.dc for core in cores}) != 1:
            return False
        managers = [self.nodes[n].processes.get("cib") for n in members]
        if any(m is None or not m.ready for m in managers) or len({m.core.digest() for m in managers if m}) != 1:
            return False
        states_of = managers[0].core.document.iterfind("status/node_state") if managers[0] else []
        joined = {s.get("uname") for s in states_of if s.get("join") == "member" and s.get("crmd", "0") != "0"}
        return joined == {self.nodes[n].name for n in members}

    def is_idle(self) -> bool:
        """Return whether all running nodes have a controller and follow one idle DC, and no fencing is under way."""
        states = [core.ctx.state for core in self.controllers(self.up())]
        return states.count(State.IDLE) == 1 and states.count(State.NDC) == len(self.up()) - 1 and not self.is_fencing()

    def is_fencing(self) -> bool:
        """Return whether a fencer coordinates an operation, or runs an agent for one."""
        fencers = [node.processes.get("stonithd") for node in self.nodes.values()]
        return any(fencer.core._owned for fencer in fencers if fencer and fencer.ready) or self.power.acting > 0

    def check_invariants(self) -> None:
        """Check each daemon's internal invariants, which must hold after any fault."""
        for node in self.nodes.values():
            for process in node.processes.values():
                if process.ready and process.core is not None:
                    try:
                        process.core.check_invariants()
                    except AssertionError as error:
                        self.violated(f"{process.name} of {node.name} contradicts itself: {error}")

    def report(self) -> str:
        lines = []
        for node in self.nodes.values():
            controller, manager = node.processes.get("crmd"), node.processes.get("cib")
            if controller is None or manager is None or not controller.ready or not manager.ready:
                lines.append(f"{node.name} {'not ready' if node.up else 'down'}")
                continue
            ctx = controller.core.ctx
            lines.append(
                f"{node.name} {ctx.state} dc={ctx.dc} cib={CibVersion.of(manager.core.document)} "
                f"{manager.core.digest()[:6]} active={list(node.machine.active)} pending={len(ctx.pending_cib)}"
            )
        return "; ".join(lines)


__all__ = ["Cluster", "Layout", "Violation"]
