"""The proof that no partition will count this node as reset, which a stop with running resources needs. No I/O.

The node withdraws its watchdog timeout in a greeting. A peer acknowledges once it has the withdrawal on disk, and is
then *informed* until it next hears from this node. Informed fencers pass the withdrawal on. So the proof is complete
when this node and the informed ones have more than half of all votes: every quorate partition includes one of them.

The last nodes to stop have too few peers left. A fencer whose stop leaves no such majority therefore stores the
withdrawals of the remaining nodes in advance, and acknowledges them unasked.

Release 1.5.0 stores withdrawals in both ways, but acknowledges neither. Pacemaker ignores them. A host's
shutdown and a rolling operation do not wait for it, so their proof covers only the partitions without a Pacemaker node.
See docs/internals/timing.md.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass

from lxml import etree

from hashell.stack.effects import Effect, SendPeer
from hashell.stack.stonithd.clean_stop import StopSurvey
from hashell.stack.stonithd.self_fencing import ACKNOWLEDGES, SaveWatchdogTimeouts, SelfFencing

_REQUEST = "hashell-withdrawal"  # in a greeting: the id that an acknowledgement must repeat
_ECHO = "hashell-echo"  # beside it: the sender has already received this request itself
_STORED = "hashell-stored"  # in a greeting: the element that acknowledges a node's withdrawal
_IN_ADVANCE = "stop"  # in place of the id, from a fencer that is about to exit


@dataclass(frozen=True, slots=True)
class SaveInformed(Effect):
    """Effect: save the informed nodes until the host reboots, before any later effect.

    `is_proved` means that no partition can count this node as reset, so its watchdog may be fed without quorum.
    """

    nodes: tuple[str, ...]
    is_proved: bool


class Withdrawal:
    """Withdraws this node's watchdog timeout, collects the acknowledgements, and acknowledges those of the peers.

    `build_greeting` returns the fencer's greeting, and `mark` identifies its process.
    """

    def __init__(self, fencing: SelfFencing, build_greeting: Callable[[], SendPeer], mark: str) -> None:
        self._fencing, self._build_greeting, self._mark = fencing, build_greeting, mark
        self._local = fencing.local.lower()
        self._votes: Mapping[str, int] = {}
        self._is_quorate = False
        self._is_stopping = False  # the controller has exited, and has left resources running
        self._informed: set[str] = set()
        self._leaving: set[str] = set()  # members whose acknowledgement no later greeting can end
        self._silent: set[str] = set()  # hashell nodes that never acknowledge
        self._round = 0
        self._has_echo = False
        self._owed: dict[str, str] = {}  # by node, the id to acknowledge after the next write
        self._saved = SaveInformed((), is_proved=False)

    def restore(self, saved: SaveInformed) -> None:
        """Adopt the informed nodes that an earlier fencer has saved since the host booted."""
        self._informed, self._saved = set(saved.nodes), saved

    # --- inputs

    def set_votes(self, votes: Mapping[str, int]) -> list[Effect]:
        """Record all votes of the cluster by node id. A quorum device has the id 0."""
        self._votes = votes
        return self._update()

    def handle_quorum(self, *, is_quorate: bool) -> list[Effect]:
        self._is_quorate = is_quorate
        return self._update()

    def handle_members(self, members: Collection[str], joined: Collection[str]) -> list[Effect]:
        """Handle a change of the fencers' group, before the greeting that follows a join."""
        before = self._fencing.members
        self._fencing.record_members(members)
        names = {name.lower() for name in joined}
        if names:
            self._informed -= names
            self._leaving -= names
            self._begin_round()
        effects = self._update()
        # The peers ignored this fencer's report while the node was a member. It may have left without meeting this one.
        if any(map(self._fencing.is_disarmed, before - self._fencing.members)):
            effects.append(self._build_greeting())
        return effects

    def handle_greeting(self, sender: str, greeting: etree._Element) -> list[Effect]:
        """Handle the requests and acknowledgements in a greeting that `SelfFencing` has recorded."""
        name, request = sender.lower(), greeting.get(_REQUEST)
        if name == self._local:
            return self._handle_echo(greeting) if request and request == self._request else []
        self._silent.discard(name)
        if not greeting.get(ACKNOWLEDGES):
            self._silent.add(name)
        for stored in greeting.iterchildren(_STORED):
            if stored.get("uname") == self._local and stored.get("id") in (_IN_ADVANCE, self._request):
                self._informed.add(name)
                if stored.get("id") == _IN_ADVANCE:
                    self._leaving.add(name)
        if not request:
            return self._update()
        self._owed[name] = request
        return [*self._update(), self._fencing.save()]

    def handle_saved(self, saved: SaveWatchdogTimeouts) -> list[Effect]:
        """Acknowledge the withdrawals that have reached the disk. Call it only if no later write is pending."""
        owed = self._owed | dict.fromkeys(self._fencing.distrusted, _IN_ADVANCE)
        owed = {name: request for name, request in owed.items() if name != self._local and saved.withdraws(name)}
        self._owed = {}
        if not owed:
            return []
        greeting = self._build_greeting()
        for name, request in owed.items():
            etree.SubElement(greeting.element, _STORED, uname=name, id=request)
        return [greeting]

    def add_request(self, greeting: etree._Element) -> etree._Element:
        """Add the request for acknowledgements to a greeting, if the timeout is withdrawn."""
        if self._request:
            greeting.set(_REQUEST, self._request)
            if self._has_echo:
                greeting.set(_ECHO, "true")
        return greeting

    # --- the stop of this node

    def find_obstacle(self, survey: StopSurvey) -> str:
        """Return why a stop that begins now could not get its proof, or '' if it can or needs none.

        A host's shutdown cannot be cancelled, so it stops the managed resources first, and awaits the proof afterwards.
        """
        if not self._needs_proof(survey) or (survey.is_host_stopping and self._is_quorate):
            return ""
        return self._explain(self._informed | self._list_reachable(), survey)

    def withdraw(self, survey: StopSurvey) -> list[Effect]:
        """Ask the peers to acknowledge, after the controller has exited. Repeat it until `find_missing` returns ''."""
        if not self._needs_proof(survey):
            return []
        self._is_stopping = True
        return self._update() or [self._build_greeting()]

    def find_missing(self, survey: StopSurvey) -> str:
        """Return why the watchdog must stay armed although the controller has exited, or ''."""
        if not self._needs_proof(survey):
            return ""
        return self._explain(self._informed, survey)

    def list_distrusted(self, survey: StopSurvey) -> list[str]:
        """Return the nodes whose withdrawals this fencer must store before it exits."""
        staying = self._list_reachable() & survey.staying
        if self._is_enough(staying) and not survey.ignores_quorum:
            return [name for name in survey.left_running if name.lower() not in staying]
        # An idle node needs no proof to stop, but would be reset if it lost quorum in a maintenance.
        idle = [name for name in survey.maintained if name.lower() != self._local]
        return list(dict.fromkeys([*survey.left_running, *idle]))

    # --- rules

    @property
    def _request(self) -> str | None:
        return f"{self._mark}#{self._round}" if self._fencing.is_withdrawn else None

    def _begin_round(self) -> None:
        self._round += 1
        self._has_echo = False

    def _handle_echo(self, greeting: etree._Element) -> list[Effect]:
        """Count the members that never acknowledge, once the token has visited them after the request.

        The first echo proves nothing, because a node that is cut off while it holds the token delivers to itself.
        """
        silent = self._silent & self._list_reachable()
        if greeting.get(_ECHO):
            self._informed |= silent
            return self._update()
        if self._has_echo or not silent:
            return []
        self._has_echo = True
        return [self._build_greeting()]

    def _update(self) -> list[Effect]:
        """Withdraw or announce the timeout as needed, and save the informed nodes before the peers hear of it."""
        # If the stops of other nodes have cost this one its quorum, the proof spares it the reset.
        is_left_behind = bool(self._informed) and not self._is_quorate
        is_withdrawn = self._is_stopping or (is_left_behind and self._proves(self._informed | self._list_reachable()))
        has_changed = is_withdrawn != self._fencing.is_withdrawn
        if has_changed:
            self._fencing.is_withdrawn = is_withdrawn
            self._begin_round()
        if not is_withdrawn:
            self._informed -= self._fencing.members - self._leaving
        effects: list[Effect] = []
        saved = SaveInformed(tuple(sorted(self._informed)), bool(self._informed) and self._proves(self._informed))
        if saved != self._saved:
            self._saved = saved
            effects.append(saved)
        return [*effects, self._build_greeting()] if has_changed and self._fencing.members else effects

    def _needs_proof(self, survey: StopSurvey) -> bool:
        return survey.relies_on_reset and self._local in map(str.lower, survey.left_running)

    def _list_reachable(self) -> set[str]:
        """Return the other members that run hashell's fencer."""
        return {name for name in self._fencing.members - {self._local} if self._fencing.runs_hashell(name)}

    def _proves(self, informed: set[str]) -> bool:
        return not self._fencing.list_pacemaker_nodes() and self._is_enough(informed | {self._local})

    def _is_enough(self, names: set[str]) -> bool:
        """Return whether every partition that can fence includes one of these nodes."""
        nodes = self._fencing.nodes
        votes = sum(self._votes.get(nodes[name], 0) for name in names if name in nodes)
        return bool(nodes) and (names.issuperset(nodes) or 2 * votes > sum(self._votes.values()))

    def _explain(self, informed: set[str], survey: StopSurvey) -> str:
        """Return why these informed nodes are no proof, or ''."""
        informed = informed | (self._silent & survey.stopped)
        pacemaker = self._fencing.list_pacemaker_nodes()
        if (survey.is_rolling or survey.is_host_stopping) and self._is_quorate:
            # Pacemaker greets only when a node appears, which can be before this fencer has joined the group.
            informed |= {*pacemaker, *(self._fencing.members - self._list_reachable())}
        elif pacemaker:
            return _describe(pacemaker, "Pacemaker cannot be notified of such a stop")
        missing = sorted(self._fencing.nodes.keys() - informed - {self._local})
        if self._is_enough(informed | {self._local}) and not (survey.ignores_quorum and missing):
            return ""
        return _describe(missing, "the stop lacks an acknowledgement")


def _describe(nodes: Sequence[str], cause: str) -> str:
    return (
        f"resources would keep running here, but {' '.join(nodes) or 'other nodes'} could count this node as reset "
        f"and start them a second time: {cause}"
    )
