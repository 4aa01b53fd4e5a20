"""What an operator does in a combined run: every declared action, and the daemons' side of some procedures.

An operation continues in the background, so that faults and other operations can overlap it. The operator heeds the
warnings that a resource could run twice or lose data, and accepts every other risk.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from copy import deepcopy
from functools import partial

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.resource_history import check_nothing_left
from hashell.client.tickets import VERBS as TICKET_VERBS
from hashell.client.transition_progress import POLL_SECONDS
from hashell.grammar.edit import nodes as edit_nodes
from hashell.grammar.edit import nvpairs
from hashell.grammar.edit.node_references import delete_node_references
from hashell.grammar.edit.relocation import ban_for_restart, end_restart_ban
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.data_records import DRBD_BAN_PREFIX
from hashell.model.diagnostics import HashellError
from hashell.model.values.ids import base_name
from hashell.operations.actions import DECLARATIONS, Action, Edit, edit_copy
from hashell.operations.harm import Harm, Risk
from hashell.operations.node_loss import find_members, without_nodes
from hashell.operations.restart import build_stop_check, predict_stops
from hashell.operations.risks import find_risks
from hashell.operations.runner import find_action_risks
from hashell.prediction.forecast import forecast_of
from hashell.prediction.outages import predict_stop_outage
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.stack.supervisor.state_machine import Phase
from hashell.status.dashboard.board_builder import build_board
from tests.simulation import intent
from tests.simulation.choices import Choices, step
from tests.simulation.cluster import Cluster
from tests.simulation.consistency import MARK
from tests.simulation.judge import Disruption
from tests.simulation.node import Node
from tests.simulation.script import COMBINED, MOST_HOSTS, Signature
from tests.simulation.session import Session, Waits
from tests.simulation.sites import JOB, PAIRED_NODES, REPLICATED, TICKET, TICKETED, Site
from tests.simulation.terminal import History
from tests.simulation.waivers import Check
from tests.support.combinations import TOKENS

ACTION_SIGNATURE = Signature(("instance", "node", "subject", "through", "ticket_verb", "wait"), {"site": COMBINED})
_POLL_SECONDS, _PATIENCE = 0.1, 150.0
_JOIN_SECONDS = 120.0
#: The agents' actions that each kind of planned change permits on the resource's present node.
_PERMITTED = {
    **dict.fromkeys(("Stop", "Move", "Restart", "Recover"), ("stop", "demote")),
    **dict.fromkeys(("Demote", "Re-promote"), ("demote",)),
    "Migrate": ("migrate_to",),
}


def _has_instance(cib: etree._Element, action: Action) -> bool:
    """Return whether an action's subject is cloned, and runs on the action's node."""
    is_cloned = cib.xpath("configuration/resources/clone/descendant-or-self::*[@id=$name]", name=action.subject)
    return bool(is_cloned) and action.argument in build_board(cib).places(action.subject)


class Operator:
    """Each public method with a `step`, and `act`, is an `operation` of scripts."""

    def __init__(self, cluster: Cluster, site: Site, choices: Choices, *, fewest_nodes: int) -> None:
        self._cluster, self._site, self._pick = cluster, site, choices
        self._fewest_nodes = fewest_nodes
        self._baseline: etree._Element | None = None
        self._last_subject = ""
        self._history = History()
        self.exports: list[etree._Element] = []  #: the CIB when all was calm, and then before each operation
        self.running = 0  #: operations that have not ended
        self.begun: list[str] = []  #: the operations that were not refused, since all was calm
        self.announced: set[Disruption] = set()  #: by their plans

    def remember_configuration(self, cib: etree._Element) -> None:
        self._baseline = deepcopy(cib)

    def forget_operations(self, cib: etree._Element) -> None:
        self.exports[:1] = [cib]
        self.begun.clear()
        self.announced.clear()

    def _begin(self, name: str, procedure: Callable[[Session], Waits], node: Node | None = None) -> None:
        """Run a procedure on a node up to its first wait, and continue it in the background."""
        cluster = self._cluster
        node = node or self._pick.node("through", [node for node in cluster.nodes.values() if node.up])
        if node is None:
            return
        waits, boot = procedure(Session(node, self._history)), node.started
        self.running += 1

        def advance(condition: Callable[[], object], deadline: float) -> None:
            try:
                while node.started == boot:
                    if not condition() and cluster.now < deadline:
                        cluster.at(_POLL_SECONDS, partial(advance, condition, deadline))
                        return
                    condition, seconds = next(waits)
                    deadline = cluster.now + seconds
            except HashellError as error:
                cluster.note(f"OPERATION {name} fails: {error.diagnostics[0].text()}")
            except StopIteration:
                cluster.note(f"OPERATION {name} has ended")
            self.running -= 1

        cluster.note(f"OPERATION {name} through {node.name}")
        advance(lambda: True, 0.0)

    def _announce(
        self, name: str, before: etree._Element, predicted: etree._Element, *, is_node_loss: bool = False
    ) -> None:
        """Record that an operation begins, and what the plan for its predicted CIB would disrupt.

        The prediction of a node's loss has settings that are never committed.
        """
        self._announce_transition(predicted)
        self._waive_changed(name, before, before if is_node_loss else predicted)
        self.exports.append(before)
        self.begun.append(name)

    def _announce_transition(self, predicted: etree._Element) -> None:
        plan = forecast_of(predicted).plan
        self._cluster.note(f"PLAN {'; '.join(step.text for step in plan.steps())}")
        self.announced.update(Disruption("fence", "", node) for node in plan.fencing)
        for change in plan.changes:
            actions = _PERMITTED.get(change.kind, ())
            self.announced.update(Disruption(action, base_name(change.id), change.origin) for action in actions)

    def _waive_changed(self, name: str, before: etree._Element, after: etree._Element) -> None:
        """Waive the checks for the services and nodes whose settings change. A plan alone excuses nothing."""
        cluster, waivers = self._cluster, self._cluster.judge.waivers
        resources = (*self._site.single, *self._site.cloned, JOB)
        changed = [each for each in resources if intent.summarize(before, each) != intent.summarize(after, each)]
        waivers.grant(Check.KEEPS_RUNNING, f"{name} changes its service", resources=changed)
        waivers.grant(Check.KEEPS_RUNNING, "it is in standby", nodes=intent.list_nodes_in(after, "standby"))
        unmanaged = [each for each in resources if intent.is_unmanaged(after, each)]
        waivers.grant(Check.CLEAN_STOP, "it is unmanaged", resources=unmanaged)
        waivers.grant(Check.CLEAN_STOP, "it is in maintenance", nodes=intent.list_nodes_in(after, "maintenance"))
        cluster.ledger.record_replacement(before, after)
        mark = f"configuration/crm_config//nvpair[@name='{MARK}']/@value"
        if before.xpath(mark) != after.xpath(mark):
            cluster.kept = 0
        if REPLICATED in changed and not after.xpath("//constraints/*[@id='beside' or @id='after']"):
            cluster.judge.covered |= {"b"}  # Without its database, it is a free virtual IP.

    # -- declared actions ------------------------------------------------------------------------------------

    def act(self, verb: str) -> None:
        """Run one of `DECLARATIONS`. Its subject is often that of the previous action, which it may undo."""
        declaration, nodes = DECLARATIONS[verb], list(self._cluster.nodes.values())
        argument = ""
        if verb == "ticket":
            subjects, argument = [TICKET], self._pick.choice("ticket_verb", list(TICKET_VERBS))
        elif declaration.on_node:
            subjects = [node.name for node in nodes if verb != "confirm" or not node.up]
        elif verb in ("promote", "demote", "force-promote"):
            subjects = ["database"] * (REPLICATED in self._site.cloned)
        else:
            subjects = self._site.list_ids() + ["cluster"] * 2 * verb.startswith("maintenance")
        if not subjects:
            return
        subject = self._last_subject = self._choose_subject(subjects)
        if declaration.takes_node and (node := self._choose_target(verb, [each.name for each in nodes])):
            argument = node
        if subject in subjects:
            action = Action(verb, "" if subject == "cluster" else subject, argument, keep=True)
            self._begin(str(action), partial(self._act, action))

    def _choose_target(self, verb: str, names: Sequence[str]) -> str:
        if verb == "restart" and not self._pick.chance("instance", 0.5):
            return ""
        if verb == "move":  # The focus is on the node that the resource is to leave.
            return self._pick.draw("node", lambda dice: dice.choice(names))
        return self._pick.choice("node", names)

    def _choose_subject(self, subjects: Sequence[str]) -> str:
        focus, self._pick.focus = self._pick.focus, self._pick.focus or [self._last_subject]
        subject = self._pick.choice("subject", subjects)
        self._pick.focus = focus
        return subject

    def _act(self, action: Action, session: Session, *, has_checked: bool = False) -> Waits:
        cluster, before = self._cluster, session.read()
        if action.verb == "restart" and not _has_instance(before, action):
            action = replace(action, argument="")
        after = action.predict(before)
        risks = find_action_risks([action], before, after, None)
        if action.verb == "force-promote":
            heed(risks, (Harm.DUPLICATE,))
            cluster.writer.forced.add(action.argument)
        elif not has_checked:
            heed(risks)
        self._announce(action.verb, before, after, is_node_loss=action.declaration.is_fencing)
        if action.declaration.is_fencing:
            victim = next(node for node in cluster.nodes.values() if node.name == action.subject)
            cluster.judge.touch(victim.id, reason="the operator fences it")
            self.announced.add(Disruption("fence", "", victim.name))
            if action.verb == "confirm":
                victim.power_off()
        if action.verb == "node-maintenance":
            cluster.judge.ordered_maintenance.add(action.subject)
        edit: Edit = action.edit
        if action.verb == "restart":
            stop = Action("stop", action.subject).edit
            if action.argument:
                stop = partial(ban_for_restart, name=action.subject, node=action.argument)
                edit = partial(end_restart_ban, name=action.subject, node=action.argument)
            # As in `hashell.api.actions`, the plan has a second transition, which starts from the result of the stop.
            self._announce_transition(edit_copy(cib_after_transition(after), edit))
            yield from self._stop_for_restart(action, stop, session)
        if action.declaration.edit is not None:
            yield from session.commit(edit)
        if (request := action.declaration.request) is not None:
            with suppress(StopIteration):
                request(session, action).send(None)

    def _stop_for_restart(self, action: Action, stop: Edit, session: Session) -> Waits:
        """Stop a resource, and wait as `hashell.operations.restart` does."""
        cluster, before = self._cluster, session.read()
        has_stopped = build_stop_check(
            [action.subject], predict_stops(before, edit_copy(before, stop)), action.argument
        )
        yield from session.commit(stop)
        deadline = cluster.now + _PATIENCE
        while cluster.now < deadline:
            yield lambda: False, POLL_SECONDS
            with suppress(HashellError):  # The real command waits for a CIB manager that is frozen.
                if cluster.is_idle() or has_stopped(session.read()):
                    return

    # -- procedures ------------------------------------------------------------------------------------------

    @step("subject through", site=COMBINED)
    def apply(self) -> None:
        """Change a parameter of a resource, which restarts it."""
        name, value = self._pick.choice("subject", self._site.single + self._site.cloned), str(self._cluster.number())
        self._begin(f"apply to {name}", partial(self._edit, "apply", partial(_set_parameter, name, value)))

    def _edit(self, name: str, edit: Callable[[Cib], object], session: Session) -> Waits:
        self._announce(name, session.read(), edit_copy(session.read(), edit))
        yield from session.commit(edit)

    @step("through", site=COMBINED)
    def undo(self) -> None:
        """Take back the actions so far, as an operator does who sees trouble."""
        self._begin("undo", self._undo)

    def _undo(self, session: Session) -> Waits:
        before = session.read()
        after = edit_copy(before, self._restore)
        heed(find_risks(before, after, None))
        self._announce("undo", before, after)
        yield from session.commit(self._restore)

    @step("node", site=COMBINED)
    def restart_node(self) -> None:
        if node := self._pick.node("node", [node for node in self._cluster.nodes.values() if node.up]):
            self._begin(f"restart of {node.name}", self._restart_node, node)

    def _restart_node(self, session: Session) -> Waits:
        if "join" in self.begun and self.running > 1:
            raise failed("the manual says to let a join finish first", reason="locked")
        self._announce_stops("restart_node", session, [session.node])
        yield from self._stop(session.node)
        session.node.boot()

    def _announce_stops(self, name: str, session: Session, nodes: Sequence[Node]) -> None:
        cib, names = session.read(), [node.name for node in nodes]
        after = without_nodes(cib, names, None, killed=False)
        self._announce(name, cib, after, is_node_loss=True)
        if after.get("have-quorum") == "0" and predict_stop_outage(cib, names, quorum_lost=True).is_fatal:
            self.announced.update(Disruption("fence", "", other) for other in find_members(cib).difference(names))

    def _stop(self, node: Node) -> Waits:
        self._cluster.judge.allow_shutdown(node)
        boot = node.started
        node.stop()
        yield lambda: not node.up or node.started != boot, 4 * _PATIENCE

    @step("through token", site=COMBINED)
    def token(self) -> None:
        self._begin("token change", partial(self._change_token, self._pick.choice("token", TOKENS[:3] * 3 + TOKENS)))

    def _change_token(self, token: int, session: Session) -> Waits:
        self._announce("token", session.read(), session.read())
        yield from self._reload(session, token)

    def _reload(self, session: Session, token: int = 0) -> Waits:
        cluster = self._cluster
        if not session.node.ring_is_up:
            raise failed("the membership daemon is not running", reason="not-connected")
        cluster.reload(session.node.id, token or cluster.token_ms)
        yield lambda: False, 0.5

    def _require_all_reachable(self, *but: Node) -> None:
        """Raise HashellError unless a procedure could log in to all other hosts, and none holds the lock."""
        cluster = self._cluster
        hosts = [host for host in cluster.hosts.values() if host not in but]
        if len({cluster.net.cells[host.id] for host in hosts}) > 1 or not all(host.ring_is_up for host in hosts):
            raise failed("a host is unreachable", reason="host-unreachable")
        if any(host.supervisor.phase is Phase.STOPPING for host in hosts):
            raise failed("the manual says to let a stop finish first", reason="node-active")
        if {"join", "remove"} & {*self.begun} and self.running > 1:
            raise failed("another procedure changes the node list", reason="locked")

    @step("through", site=COMBINED)
    def join(self) -> None:
        self._begin("join", self._join)

    def _join(self, session: Session) -> Waits:
        cluster = self._cluster
        self._require_all_reachable()
        if len(cluster.hosts) < MOST_HOSTS - 1:
            self._announce("join", session.read(), session.read())
            node = cluster.add_node(min(set(range(1, MOST_HOSTS + 1)) - cluster.hosts.keys()))
            cluster.judge.touch(node.id, reason="it is in the node list before it has started")
            yield from self._reload(session)
            node.boot()
            # The real command runs on that node, and holds the lock of the node list until the cluster is idle.
            yield lambda: not node.up or cluster.is_idle(), _JOIN_SECONDS

    @step("node other stopped", site=COMBINED)
    def remove(self) -> None:
        """Remove one or two nodes, which the operator may have stopped before. The first node stays."""
        nodes = list(self._cluster.nodes.values())
        gone: list[Node] = []
        for argument in ("node", "other")[: len(nodes) - self._fewest_nodes]:
            name = self._pick.draw(argument, lambda dice: dice.choice(nodes[1:]).name)
            gone += [node for node in nodes[1:] if node.name == name and node not in gone]
        gone = [node for node in gone if not (self._site.is_paired and node.name in PAIRED_NODES)]
        if gone and nodes[0].up:
            procedure = partial(self._remove, gone, self._pick.chance("stopped", 0.5))
            self._begin(f"removal of {[node.name for node in gone]}", procedure, nodes[0])

    def _remove(self, gone: list[Node], are_stopped: bool, session: Session) -> Waits:
        """Follow `hashell.deploy.node_removal`: all stopped nodes in one turn, and then one running node at a time."""
        cluster = self._cluster
        self._require_all_reachable(*gone)
        if are_stopped:
            for count, node in enumerate(gone, 1):
                self._announce_stops("remove", session, gone[:count])
                yield from self._stop(node)
            yield cluster.is_idle, _PATIENCE
        else:
            self._announce("remove", session.read(), edit_copy(session.read(), partial(_drain, gone)))
        self._require_all_reachable(*gone)
        stopped = [node for node in gone if not node.up]
        for turn in filter(None, [stopped, *([node] for node in gone if node.up)]):
            if turn is not stopped:
                yield from session.commit(partial(_drain, [node for node in gone if node.up]))
                yield from self._stop(turn[0])
                yield lambda: False, 1.0
            states = {node.name: node.state for node in build_board(session.read()).nodes}
            if any(node.up or states.get(node.name) != "offline" for node in turn):
                raise failed(f"not all nodes are offline: {states}", reason="node-unclean")
            for node in turn:
                check_nothing_left(session.read(), node.name)
            for node in turn:
                cluster.remove_node(node)
            yield from self._reload(session)
        for node in gone:
            session.forget_node(node.name)
        yield from session.commit(self._delete_removed)

    # -- the end of a round ----------------------------------------------------------------------------------

    def has_changed_intent(self, cib: etree._Element) -> bool:
        """Return whether a CIB differs from the initial one in a way that may keep a resource from running."""
        restored = edit_copy(cib, self._restore_fully)
        is_changed = etree.tostring(restored, method="c14n") != etree.tostring(cib, method="c14n")
        return is_changed or (TICKETED in self._site.single and not intent.holds_ticket(cib))

    def roll_back(self, node: Node) -> None:
        """Restore the initial configuration, delete removed nodes, and grant the ticket."""
        self._begin("rollback", self._roll_back, node)

    def _roll_back(self, session: Session) -> Waits:
        before = session.read()
        after = edit_copy(before, self._restore_fully)
        if TICKETED in self._site.single and not intent.holds_ticket(before):
            values = {"granted": "true", "standby": "false"}
            with suppress(StopIteration):
                session.set_ticket(TICKET, values).send(None)
        self._announce("rollback", before, after)
        for name in self._list_removed(Cib(before)):
            session.forget_node(name)
        yield from session.commit(self._restore_fully)

    def refresh(self, node: Node, resource: str, where: str = "") -> None:
        """Have a resource probed again, which ends its shutdown lock and what its `on-fail` has blocked."""
        self._begin(f"refresh {resource}", partial(self._act, Action("refresh", resource, where)), node)

    def confirm_loss(self, node: Node, lost: Node) -> None:
        """Confirm the loss of a node that the operator has seen to be off, which is what a warning would ask for."""
        self._begin(f"confirm {lost.name}", partial(self._act, Action("confirm", lost.name), has_checked=True), node)

    def force_promotion(self, node: Node) -> None:
        self._begin(
            f"force-promote {node.name}", partial(self._act, Action("force-promote", "database", node.name)), node
        )

    def _list_removed(self, cib: Cib) -> list[str]:
        names = [node.name for node in self._cluster.nodes.values()]
        return [name for name in cib.member_names() if name not in names]

    def _delete_removed(self, cib: Cib) -> None:
        for name in self._list_removed(cib):
            delete_node_references(cib, name)
            edit_nodes.delete_node(cib, name)

    def _restore_fully(self, cib: Cib) -> None:
        self._delete_removed(cib)
        self._restore(cib)

    def _restore(self, cib: Cib) -> None:
        bans = [each for each in cib.section("constraints") if each.get("id").startswith(DRBD_BAN_PREFIX)]
        for section in ("resources", "constraints"):
            cib.section(section)[:] = deepcopy(Cib(self._baseline).section(section))
        cib.section("constraints").extend(bans)
        modes = "//nvpair[@name='standby' or @name='maintenance' or @name='maintenance-mode']"
        for pair in cib.root.xpath(modes):
            pair.getparent().remove(pair)


def heed(risks: Iterable[Risk], harms: Sequence[Harm] = (Harm.DUPLICATE, Harm.DATA_LOSS)) -> None:
    """Raise HashellError if a risk has one of these kinds of harm."""
    for risk in risks:
        if risk.harm in harms:
            raise failed(risk.message, reason="review-required")


def _set_parameter(resource: str, value: str, cib: Cib) -> None:
    nvpairs.set_parameter(cib, resource, "revision", value)


def _drain(nodes: Sequence[Node], cib: Cib) -> None:
    for node in nodes:
        edit_nodes.set_node_attribute(cib, node.name, "standby", "on")
