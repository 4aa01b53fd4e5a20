"""Lets the recovery of a lost node proceed beside the slow actions of an aborted transition.

The DC normally computes no transition until all running actions have ended, which can take as long as their timeouts.
After a node loss, it supersedes the transition instead. The running actions keep their timers, and their results and
notifications are processed as usual.

The scheduler cannot plan around a running action. For example, it may take a resource with a pending stop for stopped.
The next transitions therefore hold back everything that is related to such a resource, but not the fencing.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.fencing_lease_policy.chains import Chains
from hashell.model.values.ids import base_name
from hashell.model.wait_reasons import Expiry, WaitReason
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.graph.in_flight import InFlightTable, SentAction
from hashell.stack.crmd.graph.transition import Action, Completion, Transition
from hashell.stack.crmd.holds.rule import Hold, HoldRule
from hashell.stack.effects import SetTimer

TIMER = "overlap"
# Seconds after which an action counts as slow. Quicker ones are awaited, so that the recovery takes fewer transitions.
_SLOW = 1.0
# Seconds. A timer that fires a moment early is set again for at least this long.
_SHORTEST_TIMER = 0.001
# Dependencies that chains do not show: resources inside another resource, and constraints on clone instances.
_HIDDEN_TIES = etree.XPath(
    "boolean(resources//nvpair[@name='container']"
    " | constraints/*[self::rsc_order or self::rsc_colocation]/descendant-or-self::*/@*[contains(., ':')])"
)


class Overlap(HoldRule):
    """Decides when a transition is superseded, and holds back what conflicts with its running actions."""

    def __init__(self, context: Context, in_flight: InFlightTable) -> None:
        super().__init__(context)
        self._in_flight = in_flight
        self._configuration: etree._Element | None = None
        self.graphs: list[Transition] = []
        #: From the loss or fencing of a node until a transition completes without an abort.
        self.is_recovering = False

    def read(self, cib: etree._Element) -> None:
        self._configuration = cib.find("configuration")

    def apply(self, graph: Transition, second: Transition | None) -> None:
        self._current = []
        running = self.list_running()
        if not running or self._configuration is None:
            return
        conflicts = Conflicts(self._configuration)
        for sent in running:
            actions, key = conflicts.find(graph, sent.action), sent.action.key
            self._current.append(Hold(WaitReason.ACTION, Expiry.FAIL, sent.period, sent.node, actions, key))
            self._hold(graph, actions, f"{key} on {sent.node}")

    def is_due(self, graph: Transition) -> bool:
        """Return whether to supersede a transition that awaits results. If it is too early, set a timer."""
        ctx = self._ctx
        may_recover = self.is_recovering and (ctx.have_quorum or ctx.options.no_quorum_policy == "ignore")
        if not may_recover or graph.completion not in (Completion.WAIT, Completion.RESTART):
            return False
        # An unfencing that ended after a later transition's fencing could undo it.
        if any(action.task == "stonith" and not action.removes_node for action in graph.pending()):
            return False
        began = min((sent.period.since for sent in self._list_awaited(graph)), default=None)
        if began is None:
            return False
        if ctx.now < began + _SLOW:
            ctx.emit(SetTimer(TIMER, max(_SHORTEST_TIMER, began + _SLOW - ctx.now)))
            return False
        return True

    def _list_awaited(self, graph: Transition) -> list[SentAction]:
        rows = map(self._in_flight[SentAction].get, graph.pending())
        return [sent for sent in rows if sent is not None and sent.awaited]

    def list_running(self) -> list[SentAction]:
        """Return the actions of superseded transitions whose results the DC still awaits."""
        return [sent for graph in self.graphs for sent in self._list_awaited(graph)]

    def find_graph(self, action: Action) -> Transition | None:
        """Return the superseded transition that contains an action, or None."""
        return next((graph for graph in self.graphs if graph.actions.get(action.id) is action), None)

    def forget_finished(self) -> None:
        self.graphs = [graph for graph in self.graphs if self._list_awaited(graph)]

    def stop(self) -> None:
        """Forget the superseded transitions, because this node is no longer the DC."""
        super().stop()
        self.graphs, self.is_recovering = [], False


class Conflicts:
    """Finds the actions of a transition that must wait for a running action of a superseded one."""

    def __init__(self, configuration: etree._Element) -> None:
        self._chains = Chains(configuration, loosely=True)
        self._has_hidden_ties = bool(_HIDDEN_TIES(configuration))
        strategies = self._chains.query.options().possible("placement-strategy")
        self._uses_capacity = any(strategy.lower() != "default" for strategy in strategies)
        self._bundles = [bundle.get("id", "") for bundle in configuration.iterfind("resources/bundle")]
        self._launchers = {  # by guest node
            name: id
            for id, primitive in self._chains.primitives.items()
            for name in self._chains.query.attributes(primitive, "meta_attributes").possible("remote-node")
        }

    def find(self, graph: Transition, running: Action) -> list[Action]:
        """Return the actions in `graph` that conflict with the action `running`."""
        related = self._find_related(running)
        takes_capacity = self._uses_capacity and (running.task == "stop" or running.is_migration)
        full_nodes = set(running.charged_nodes if takes_capacity else ())

        def conflicts(action: Action) -> bool:
            if action.task == "do_shutdown":
                return True
            if action.task == "stonith":
                # The scheduler misjudges a remote node whose connection is changing, and a guest that is stopping.
                is_guest = action.kind == "pseudo_event"
                return action.node == running.resource_id or (is_guest and is_related(action.node))
            if action.kind == "pseudo_event" or not action.resource_id:
                return False
            needs_capacity = action.task == "start" or action.is_migration
            return is_related(action.resource_id) or (
                needs_capacity and not full_nodes.isdisjoint(action.charged_nodes)
            )

        def is_related(name: str) -> bool:
            owners = self._resolve(name)
            return related is None or not owners or not related.isdisjoint(owners)

        return list(filter(conflicts, graph.actions.values()))

    def _find_related(self, running: Action) -> set[str] | None:
        """Return the primitives and bundles that are tied to an action's resource or remote node, or None for all.

        Any resource may be on a remote node that the action connects or stops.
        """
        own = self._resolve(running.resource_id)
        host = self._resolve(running.node) if running.router else own
        is_launcher = any(id in self._bundles or id in self._launchers.values() for id in own)
        changes_node = running.counted_as == "connection" or (is_launcher and running.task == "stop")
        if not own or not host or changes_node or self._has_hidden_ties:
            return None
        return self._chains.find_connected([*own, *host])

    def _resolve(self, name: str) -> list[str]:
        """Return the configured primitives or bundles behind a resource or remote node. A deleted one has none."""
        if known := self._chains.named(base_name(name)):
            return known
        if name in self._launchers:
            return [self._launchers[name]]
        return [bundle for bundle in self._bundles if name.startswith(f"{bundle}-")]
