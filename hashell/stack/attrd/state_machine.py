"""The attribute manager of one node, without any I/O.

Design (docs/protocols/daemons.md 4):

- An update of a local client is broadcast and takes effect when it comes back, on every node alike. A value lives
  in memory on all nodes; one elected *writer* writes changed values to the CIB, one transaction per attribute.
- Dampening delays a write until the value has been stable for that long.
- Each node is authoritative for its own values, and corrects a peer that syncs different ones.
- The writer sends all values when a node joins. When it is lost the others elect a new one, which sends all
  values to all and writes them all. The values of a node that leaves are forgotten.
- A deletion that was meant for a lost node may reach the CIB when the node is back, as may values from before
  its restart. Its controller sees that and asks for a `refresh` with the node's name. A writer whose write has
  outlasted the absence of a node tells that node, which alone knows whether the value is still its own.
- A sync message can be stale on arrival, because updates may be delivered ahead of it. Its sender therefore
  notes what changed meanwhile and, seeing its own list come back, sends those values after it.

Input methods, all returning effects in order; `now` is seconds since 1970:

    resume(found)                           before `start`, if only this daemon restarted
    start(now)                              once, before any of the following
    client_request(client_id, request_id, element, now)     element has a `task`
    client_closed(client_id, now)
    peer_message(sender, element, now)      from the group in total order, our own messages included
    peers(members, now)                     active members as (name, node id), ourselves among them
    cib_connected(now)                      the CIB manager can be written to (again)
    cib_reply(call_id, rc, output, now)     the answer to an AskCib
    timer(name, now)                        a timer has expired
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence

from lxml import etree

from hashell.model.cib.document import Rc, copy_tree, rc_text
from hashell.model.cib.feature_set import PURGED_BY_ATTRD, is_feature_set_at_least
from hashell.model.diagnostics import quote_for_log
from hashell.model.exit_codes import ExitCode
from hashell.model.faults import RECURRING
from hashell.model.values.scalars import is_true
from hashell.stack.attrd import messages, restart_recovery
from hashell.stack.attrd.attributes import (
    Attribute,
    AttributeTable,
    Value,
    expand,
    failure_pattern,
    is_failure_attribute,
    parse_dampening,
)
from hashell.stack.attrd.cib_writes import CibWrites
from hashell.stack.attrd.failure_cleanup import FailureCleanup
from hashell.stack.attrd.waitlist import Waitlist
from hashell.stack.effects import AckClient, CancelTimer, Effect, LogLine, ReplyClient, SendPeer, SetTimer
from hashell.stack.election.state_machine import TIMER as ELECTION_TIMER
from hashell.stack.election.state_machine import Age, Election, ElectionOutcome, ElectionState, Outcome
from hashell.stack.wire.attrd.messages import FEATURE_SET_ATTRIBUTE, query_reply

_RETRY_SECONDS = 2.0
_LONGEST_VALUE = 100_000  # limited because every node and every full CIB query carries it
_CONFIRM_PROTOCOL = 5
_DAMPENING = "dampening:"
_SECOND_LOOK, _SWEEP = "second look", "sweep"
_WRITER_TIMER = "writer"
_WRITER_WAIT = 0.5  # seconds per member for which a loser waits for the winner of an election to announce itself
_WRITER = str(int(ElectionState.WON))
_UPDATES = ("update", "update-both", "update-delay")


class AttrdCore:
    """The attribute manager's state machine.

    `cpu()` returns the process's CPU time as (seconds, microseconds), for elections. `known` maps the names of all
    cluster nodes, including absent ones, to their ids.
    """

    def __init__(self, node: str, node_id: str, cpu: Callable[[], Age], known: Mapping[str, str] | None = None) -> None:
        self.node, self.node_id = node, node_id
        self.set_node_ids(known or {})
        self._remotes: dict[str, str] = {}  #: their names are their ids
        self.table = AttributeTable()
        self.members: dict[str, str] = {}  #: node id by name of the active members
        self.writer: str | None = None
        self.stopping = False  # while shutting down, only election messages are handled
        self.election = Election(node_id, node, "attrd", self._reference)
        self._cpu = cpu
        self._writes = CibWrites(self.table, node_id)
        self._waitlist = Waitlist()
        self._lists_under_way = 0
        self._changed_meanwhile: dict[tuple[str, str], None] = {}
        self._lost_values: set[tuple[str, str]] = set()  # attribute and node of the values that left with their node
        self._messages = 0
        self._awaits_writer = False
        self._looks_until = 0.0
        self._look_pause = restart_recovery.FIRST_PAUSE
        self._handlers: dict[str, Callable[[AckClient, etree._Element, float], list[Effect]]] = {
            **dict.fromkeys(_UPDATES, self._client_update),
            "query": self._client_query,
            "clear-failure": self._client_clear_failure,
            "peer-remove": self._client_remove,
            "refresh": self._client_refresh,
        }

    def set_node_ids(self, known: Mapping[str, str]) -> None:
        """Update the mapping of configured node names to ids."""
        self.known = {name.lower(): ident for name, ident in known.items()}

    def _reference(self, task: str, now: float) -> str:
        self._messages += 1
        return f"{task}-attrd-{int(now)}-{self._messages - 1}"

    def resume(self, found: etree._Element | None) -> list[Effect]:
        """Take over the values that the previous process left in the CIB. `found` is None if none could be read."""
        self.table.resumed, self.table.complete = True, False
        if found is not None:
            restart_recovery.recover_values(self.table, self.node, self.node_id, found)
        if self.table.complete:
            return []
        return [LogLine("notice", "this node's attributes will be recovered once the CIB has synchronized")]

    def start(self, now: float) -> list[Effect]:
        """Broadcast this node's attrd protocol version."""
        return [self._send(messages.protocol_broadcast(self.node, self.node_id))]

    # -- clients ---------------------------------------------------------------------------------------------

    def client_request(self, client_id: str, request_id: int, element: etree._Element, now: float) -> list[Effect]:
        """Handle a local client's request, taking ownership of `element`."""
        task = element.get("task", "")
        handler = self._handlers.get(task)
        if handler is None:
            text = f"refused an attribute request with the unknown task {quote_for_log(task)}"
            return [LogLine("warning", text), AckClient(client_id, request_id, ExitCode.INVALID_PARAM)]
        return handler(AckClient(client_id, request_id, ExitCode.INDETERMINATE), element, now)

    def _client_refresh(self, ack: AckClient, element: etree._Element, now: float) -> list[Effect]:
        own = element.get("attr_host") == self.node
        return [
            ack,
            *(self._writes.delete_stale_values(self.node) if own else self._recheck_own_values(now)),
            *self._refresh(now, wiped=own),
        ]

    def _recheck_own_values(self, now: float) -> list[Effect]:
        is_recovering = not self.table.complete or now < self._looks_until
        return [self._writes.ask_for_values(self.node)] if is_recovering else []

    def _schedule_look(self) -> Effect:
        """Set the timer for the next read of this node's values."""
        pause = restart_recovery.SECOND_LOOK if self.table.complete else self._look_pause
        self._look_pause = min(2 * pause, restart_recovery.SECOND_LOOK)
        return SetTimer(_SECOND_LOOK, pause)

    def _client_clear_failure(self, ack: AckClient, element: etree._Element, _now: float) -> list[Effect]:
        return [ack, self._clear_in_cib(_read_failure_pattern(element), element), self._send(element)]

    def _clear_in_cib(self, pattern: str, request: etree._Element) -> Effect:
        """Begin to delete the matching failure attributes that are only in the CIB."""
        host, user = request.get("attr_host"), request.get("attr_user", "")
        return self._writes.begin_cleanup(FailureCleanup(self.table, pattern, host, user, self._ids()))

    def _refresh(self, now: float, *, wiped: bool) -> list[Effect]:
        """Trigger a rewrite of all transient node attributes to the CIB.

        Set `wiped` if this node's attributes were erased from the CIB. Only one elected node writes attributes, and the
        protocol has no message to request a rewrite from it. This node therefore starts a new election, because the
        winner rewrites all attributes, whether it runs hashell or Pacemaker.
        """
        busy = self.election.state in (ElectionState.WON, ElectionState.IN_PROGRESS)
        return self._start_election(now) if wiped and not busy else self._write_all()

    def _client_query(self, ack: AckClient, element: etree._Element, _now: float) -> list[Effect]:
        host = element.get("attr_host")
        host = self.node if host == "localhost" else host
        attribute = self.table.get(element.get("attr_name", ""))
        known = attribute.values.values() if attribute else ()
        values = [(v.host, v.text) for v in known if host is None or v.host.lower() == host.lower()]
        return [ReplyClient(ack.client_id, ack.request_id, query_reply(attribute.name if attribute else None, values))]

    def client_closed(self, client_id: str, now: float) -> list[Effect]:
        self._waitlist.forget(client_id)
        return []

    def _client_update(self, ack: AckClient, element: etree._Element, _now: float) -> list[Effect]:
        parts = list(element.iterchildren("op")) if len(element) else [element]
        updates: list[etree._Element] = []
        effects: list[Effect] = []
        for part in parts:
            for name in element.attrib if part is not element else ():
                if name not in part.attrib:
                    part.set(str(name), element.get(name) or "")
            if len(part.get("attr_value", "")) > _LONGEST_VALUE:
                text = f"refused an update: the value is longer than {_LONGEST_VALUE} characters"
                return [LogLine("warning", text), AckClient(ack.client_id, ack.request_id, ExitCode.INVALID_PARAM)]
            if part.get("task") not in _UPDATES:
                effects.append(
                    LogLine(
                        "error", f"ignored unsupported task {quote_for_log(part.get('task', ''))} in an attribute batch"
                    )
                )
            elif part.get("attr_regex") or part.get("attr_name"):
                updates += expand_update(part, self.table, self.node, self._ids())
            else:
                effects.append(LogLine("error", "ignored an attribute update that has neither a name nor a pattern"))
        for update in updates:
            if is_failure_attribute(name := update.get("attr_name", "")) and update.get("attr_value") is None:
                effects.append(self._clear_in_cib(f"^{re.escape(name)}$", update))
        point = element.get("attr_sync_point", "")
        if not updates or point not in ("local", "cluster") or self.table.protocol() < _CONFIRM_PROTOCOL:
            return [ack, *effects, *(self._send(update) for update in updates)]
        call = self._waitlist.add(ack, point, tuple(self.members))
        for update in updates:
            update.set("call-id", str(call))
        sends = [self._send(u, confirm=u is updates[-1]) for u in updates]
        return [*effects, *sends]

    def _client_remove(self, ack: AckClient, element: etree._Element, _now: float) -> list[Effect]:
        wanted = element.get("attr_host_id")
        if not element.get("attr_host") and wanted:
            host = next((name for name, ident in self.members.items() if ident == wanted), None)
            values = (v for a in self.table for v in a.values.values() if v.node_id == wanted)
            host = host or next((value.host for value in values), None)
            if host is None:
                return [
                    ack,
                    LogLine("info", f"ignored a request to remove the attributes of node id {wanted}: none are known"),
                ]
            element.set("attr_host", host)
        return [ack, self._send(element)]

    # -- peers -----------------------------------------------------------------------------------------------

    def peers(self, members: Sequence[tuple[str, str]], now: float) -> list[Effect]:
        """Handle a membership change of the process group, processing departures first."""
        before, self.members = self.members, dict(members)
        self._writes.removed.difference_update(self.members)
        effects: list[Effect] = []
        for name in before:
            if name not in self.members:
                effects += self._peer_lost(name, now)
        if self._is_writer() and any(name not in before and name != self.node for name in self.members):
            effects.append(self._send_list(messages.sync_response(list(self.table))))
        if self.table.resumed and self.node in self.members and self.node not in before:
            self._looks_until = now + restart_recovery.LAST_LOOK
            effects.append(self._schedule_look())
        effects += self._write_deferred()
        return effects + self._apply_election_effects(self.election.check(list(self.members)), now)

    def _peer_lost(self, name: str, now: float) -> list[Effect]:
        self._lost_values |= {(each.name, name.lower()) for each in self.table if each.text(name) is not None}
        self._drop_host(name)
        was_writer = self.writer == name
        self.election.peer_lost(name, was_owner=was_writer)
        effects: list[Effect] = [LogLine("info", f"removed the attributes of {name}, which left the cluster")]
        effects += self._waitlist.peer_lost(name)
        if was_writer:
            self.writer = None
        if self.writer is None and self.election.state is not ElectionState.IN_PROGRESS:
            effects += self._start_election(now)
        return effects

    def _remove_node(self, sender: str, host: str) -> list[Effect]:
        """Forget a node's values, and have them erased from the CIB if the sender's controller does not do that."""
        self._drop_host(host)
        feature_sets = self.table.get(FEATURE_SET_ATTRIBUTE)
        feature_set = feature_sets.text(sender) if feature_sets else None
        if host not in self.members and is_feature_set_at_least(feature_set or "", PURGED_BY_ATTRD):
            self._writes.removed.add(host)
        return self._writes.erase_removed_nodes() if self._is_writer() else []

    def _drop_host(self, host: str) -> None:
        for attribute in self.table:
            if attribute.text(host) is not None:
                self._note_change(attribute, host)
        self.table.drop_host(host)

    def peer_message(self, sender: str, element: etree._Element, now: float) -> list[Effect]:
        """Handle a message from the process group, including this node's own."""
        if element.get("crm_task"):
            active = list(self.members)
            # Others concede to our vote. If we conceded to theirs too, there would be no writer.
            can_win = self.election.state is ElectionState.IN_PROGRESS or not self._should_concede()
            effects = self.election.message(sender, element, now, self._cpu(), active, can_win=can_win)
            return self._apply_election_effects(effects, now)
        if self.stopping:
            return []
        task = element.get("task", "")
        if task == "confirm":
            return self._waitlist.confirmed(element.get("call-id", ""), sender)
        effects = self._note_writer(sender, element, now)
        if task in ("", *_UPDATES):
            effects += self._update_message(sender, element, now)
        elif task == "sync-response":
            effects += self._sync_response(sender, element, now)
        elif task == "clear-failure":
            effects += self._clear_failure(element, now)
        elif task == "peer-remove":
            effects += self._remove_node(sender, element.get("attr_host", ""))
        else:
            effects.append(
                LogLine("error", f"ignored an attrd message from {sender} with the unknown task {quote_for_log(task)}")
            )
        return effects

    def _note_writer(self, sender: str, element: etree._Element, now: float) -> list[Effect]:
        if sender == self.node or element.get("attr_writer") != _WRITER:
            return []
        if self._is_writer():
            return [
                LogLine("notice", f"{sender} also claims to be the attribute writer; starting an election"),
                *self._start_election(now),
            ]
        if self.writer != sender:
            self.writer = sender
            return [LogLine("info", f"{sender} is the attribute writer")]
        return []

    def _update_message(self, sender: str, element: etree._Element, now: float) -> list[Effect]:
        effects: list[Effect] = []
        parts = list(element.iterchildren("op")) or [element]
        for part in parts:
            effects += self._apply(part, element, now)
        call = element.get("call-id")
        if call and is_true(element.get("confirm")):
            if sender == self.node:
                effects += self._waitlist.mark_applied(call)
            if element.get("attr_sync_point") == "cluster":
                effects.append(self._send(messages.confirmation(call), sender))
        return effects

    def _apply(self, part: etree._Element, outer: etree._Element, now: float) -> list[Effect]:
        """Apply a peer's attribute update to the node that it names, or to all nodes if it names none."""
        name = part.get("attr_name") or outer.get("attr_name")
        task = part.get("task") or outer.get("task", "")
        if not name:
            return [LogLine("warning", "ignored an attribute update from a peer: it has no attribute name")]
        attribute = self.table.get(name)
        if attribute is None:
            if task == "update-delay":
                return [LogLine("error", f"cannot change the dampening of attribute {name}: it does not exist")]
            attribute = self.table.get_or_create(name, part)
        # ACLs apply to the user who last changed the attribute, not to its creator.
        attribute.user = part.get("attr_user") or outer.get("attr_user") or attribute.user
        effects: list[Effect] = []
        if task in ("update-both", "update-delay"):
            attribute.dampening = parse_dampening(part.get("attr_dampening"))
        if task == "update-delay":
            return effects
        host = part.get("attr_host") or outer.get("attr_host")
        if name == FEATURE_SET_ATTRIBUTE and host == self.node and attribute.text(host) is None:
            attribute.entry(host)  # it has joined, so its CIB is the cluster's
            effects += self._writes.delete_stale_values(host)
        changed = False
        for target in [host] if host else self.table.hosts():
            changed = self._store(attribute, target, part) or changed
        if changed and host and (name, host.lower()) in self._lost_values:
            # The node has returned. Dampening would let the scheduler see it without the value and stop its resources.
            self._lost_values.remove((name, host.lower()))
            attribute.changed = True
            return effects + self._write_or_elect(attribute, now)
        return effects + (self._write_later(attribute, now) if changed else [])

    def _store(self, attribute: Attribute, host: str, part: etree._Element) -> bool:
        """Store a node's attribute value in memory, and return whether it changed."""
        value = attribute.entry(host)
        node_id = part.get("attr_host_id") or self.members.get(host, "")
        value.node_id = node_id or value.node_id
        value.is_remote = is_true(part.get("attr_is_remote")) if "attr_is_remote" in part.attrib else value.is_remote
        text = part.get("attr_value")
        if (text or "").lower() == (value.text or "").lower() and (text is None) == (value.text is None):
            return False
        value.text = text
        # A later writer must not send alerts for changes made under an earlier one.
        value.untold = self.writer in (None, self.node)
        self._note_change(attribute, host)
        return True

    def _sync_response(self, sender: str, element: etree._Element, now: float) -> list[Effect]:
        if doubted := element.get(messages.LEFTOVER):
            return self._recheck_own_values(now) or self._writes.delete_stale_values(self.node, doubted)
        if sender == self.node:
            return self._send_sync_corrections()
        effects: list[Effect] = []
        mentioned: dict[tuple[str, str], None] = {}
        # As in `_write_all`, the feature set goes last.
        children = element.iterchildren(etree.Element)
        for child in sorted(children, key=lambda child: child.get("attr_name") == FEATURE_SET_ATTRIBUTE):
            name, host = child.get("attr_name", ""), child.get("attr_host", "")
            mentioned[(name, host.lower())] = None
            if name and host.lower() == self.node.lower():
                attribute = self.table.get_or_create(name, child)
                ours = attribute.text(self.node)
                if ours != child.get("attr_value"):
                    effects.append(self._send(messages.own_value(attribute, self.node, self.node_id, ours)))
                continue
            effects += self._apply(child, element, now)
        if element.get("attr_writer") == _WRITER:
            unseen = messages.sync_response_without(list(self.table), mentioned)
            if len(unseen):
                effects.append(self._send_list(unseen))
        return effects

    def _note_change(self, attribute: Attribute, host: str) -> None:
        if self._lists_under_way:
            self._changed_meanwhile[attribute.name, host] = None

    def _send_list(self, response: etree._Element) -> SendPeer:
        self._lists_under_way += 1
        return self._send(response)

    def _send_sync_corrections(self) -> list[Effect]:
        """Send peers the attribute values that changed while this node's sync message to them was in transit."""
        self._lists_under_way = max(0, self._lists_under_way - 1)
        if self._lists_under_way or not self._changed_meanwhile:
            return []
        response = etree.Element("attrd_peer_sync", task="sync-response")
        for name, host in self._changed_meanwhile:
            attribute = self.table.get(name)
            if attribute is not None:
                response.append(messages.entry(attribute, attribute.value(host) or Value(host)))
        self._changed_meanwhile.clear()
        sent = self._send_list(response)
        sent.element.set("attr_writer", "0")
        return [sent]

    def _clear_failure(self, element: etree._Element, now: float) -> list[Effect]:
        host = element.get("attr_host")
        effects: list[Effect] = []
        for attribute in self.table.matching(_read_failure_pattern(element)):
            changed = False
            for key, value in attribute.values.items():
                if (host is None or host.lower() == key) and value.text is not None:
                    value.text, changed = None, True
                    self._note_change(attribute, value.host)
            if changed:
                effects += self._write_later(attribute, now)
        return effects

    # -- the writer ------------------------------------------------------------------------------------------

    def _is_writer(self) -> bool:
        return self.election.state is ElectionState.WON

    def _should_concede(self) -> bool:
        """Return whether this node should let a peer win the election for writing attributes to the CIB.

        This node concedes if its attribute manager is exiting. It also concedes if it is shutting down while at least
        one other node stays in the cluster.
        """
        others = [name for name in self.members if name.lower() != self.node.lower()]
        return self.stopping or (not self.table.stays(self.node) and any(map(self.table.stays, others)))

    def _start_election(self, now: float) -> list[Effect]:
        return self._apply_election_effects(self.election.start(now, self._cpu()), now)

    def _apply_election_effects(self, effects: Sequence[Effect], now: float) -> list[Effect]:
        """Update this node's role after an attribute writer election, and return the I/O to perform.

        If this node won, it sends all attributes to its peers and writes them to the CIB. If it is a better candidate
        than the peer that called the election, it starts a new one.
        """
        result: list[Effect] = []
        for effect in effects:
            if not isinstance(effect, ElectionOutcome):
                result.append(effect)
            elif effect.outcome is Outcome.WON:
                self.writer = self.node
                result.append(LogLine("notice", f"{self.node} is now the attribute writer"))
                result.append(self._send_list(messages.sync_response(list(self.table))))
                result += self._write_all()
            elif effect.outcome is Outcome.CHALLENGE:
                result += self._start_election(now)
            elif self.writer == self.node:
                self.writer = None
        return result

    def _write_later(self, attribute: Attribute, now: float) -> list[Effect]:
        attribute.changed = True
        if attribute.dampening > 0:
            attribute.waiting = True
            return [SetTimer(_DAMPENING + attribute.name, attribute.dampening)]
        return self._write_or_elect(attribute, now)

    def _write_or_elect(self, attribute: Attribute, now: float) -> list[Effect]:
        if self._is_writer():
            return self._write(attribute)
        if not self._needs_election():
            return []
        if self.election.state is not ElectionState.LOST:
            return self._start_election(now)
        # The winner will write all attributes. A new round for each update would keep it from winning.
        was_waiting, self._awaits_writer = self._awaits_writer, True
        return [] if was_waiting else [SetTimer(_WRITER_TIMER, _WRITER_WAIT * len(self.members))]

    def _needs_election(self) -> bool:
        is_candidate = self.election.state is ElectionState.IN_PROGRESS
        return self.writer is None and not is_candidate and not self._should_concede()

    def _write_all(self) -> list[Effect]:
        effects = self._writes.erase_removed_nodes() if self._is_writer() else []
        # The feature set goes last, because the DC takes it as proof that all are written.
        for attribute in sorted(self.table, key=lambda attribute: attribute.name == FEATURE_SET_ATTRIBUTE):
            attribute.changed = True
            effects += self._write(attribute)
        return effects

    def _write(self, attribute: Attribute) -> list[Effect]:
        if attribute.private:
            attribute.changed = False
        if attribute.private or not self._is_writer():
            return []
        return self._writes.write(attribute, self._ids())

    def _ids(self) -> dict[str, str]:
        return {**self._remotes, **self.known, **{name.lower(): ident for name, ident in self.members.items()}}

    def _write_deferred(self) -> list[Effect]:
        """Write to the CIB the attributes that were deferred for a missing node id that is now known."""
        effects: list[Effect] = []
        for attribute in self._writes.pop_writable_attributes(self._ids()):
            if self._is_writer():
                attribute.changed = True
                effects += self._write(attribute)
        return effects

    def cib_connected(self, now: float) -> list[Effect]:
        """Resume CIB writes after a connect, rewriting all attributes if this node is the writer."""
        return self._writes.connected() + (self._write_all() if self._is_writer() else [])

    def cib_lost(self, now: float) -> list[Effect]:
        self._writes.lost()
        return []

    def cib_reply(self, call_id: int, rc: int, output: etree._Element | None, now: float) -> list[Effect]:
        """Handle the CIB manager's reply to a write or query."""
        if (remotes := self._writes.remotes(call_id, output)) is not None:
            self._remotes = {name.lower(): name for name in remotes}
            return self._write_deferred()
        if self._writes.asked_for_values(call_id):
            return self._adopt_late_values(rc, output, now)
        if (deletions := self._writes.finish_cleanup(call_id, output, self._ids())) is not None:
            return deletions
        if self._writes.has_sweep_failed(call_id, rc):
            text = f"cannot delete this node's stale attributes from the CIB: {rc_text(rc)} ({rc}); trying again"
            return [LogLine("warning", text, fault=RECURRING), SetTimer(_SWEEP, _RETRY_SECONDS)]
        if self._writes.may_have_deleted_new_value(call_id, rc):
            return self._refresh(now, wiped=True)
        attribute = self._writes.finished(call_id)
        if attribute is None:
            return []
        back = [host for host in attribute.list_departed_hosts() if host in self.members]
        effects: list[Effect] = [self._send(messages.build_stale_value_notice(attribute), host) for host in back]
        if rc == Rc.EACCES:
            text = f"cannot write attribute {attribute.name} to the CIB: ACLs deny it to user {attribute.user}"
            effects.append(LogLine("warning", text))
        elif rc:
            attribute.changed = attribute.waiting = True
            text = f"the attribute {attribute.name} could not be written: {rc_text(rc)} ({rc}); trying again"
            delay = attribute.dampening or _RETRY_SECONDS
            return [*effects, LogLine("warning", text, fault=RECURRING), SetTimer(_DAMPENING + attribute.name, delay)]
        if attribute.changed and not attribute.waiting:
            effects += self._write(attribute)
        return effects

    def _adopt_late_values(self, rc: int, found: etree._Element | None, now: float) -> list[Effect]:
        if rc or found is None:
            is_done = self.table.complete and rc in (0, Rc.ENXIO)
            return [] if is_done else [self._schedule_look()]
        was_complete = self.table.complete
        new = restart_recovery.recover_values(self.table, self.node, self.node_id, found)
        effects: list[Effect] = [self._send_list(messages.sync_response(new))] if new else []
        if not was_complete:
            self._looks_until = now + restart_recovery.LAST_LOOK
            effects.append(self._schedule_look())
        if self.table.complete and restart_recovery.has_deleted(self.table, self.node, found):
            effects += self._refresh(now, wiped=True)
        return effects

    def timer(self, name: str, now: float) -> list[Effect]:
        """Handle the expiry of one of the attribute manager's timers.

        A timer ends a writer election or the wait for its winner, ends an attribute's dampening delay, rereads this
        node's attributes from the CIB after a daemon restart, or repeats the deletion of stale ones.
        """
        if name == _SECOND_LOOK:
            return [self._writes.ask_for_values(self.node)]
        if name == _SWEEP:
            return self._writes.delete_stale_values(self.node)
        if name == _WRITER_TIMER:
            self._awaits_writer = False
            return self._start_election(now) if self._needs_election() else []
        if name == ELECTION_TIMER:
            return self._apply_election_effects(self.election.timeout(), now)
        attribute = self.table.get(name.removeprefix(_DAMPENING))
        if attribute is None or not attribute.waiting:
            return []
        attribute.waiting = False
        return self._write_or_elect(attribute, now)

    def shutdown(self, now: float) -> list[Effect]:
        """Stop processing attribute updates and cancel the election timer."""
        self.stopping = True
        return [CancelTimer(ELECTION_TIMER)]

    def _send(self, element: etree._Element, to: str | None = None, *, confirm: bool = False) -> SendPeer:
        return SendPeer(messages.stamp(element, int(self.election.state), confirm), to)

    def check_invariants(self) -> None:
        """Raise AssertionError if the attribute manager's state is inconsistent."""
        self.election.check_invariants()
        self._writes.check_invariants()
        assert not self._is_writer() or self.writer == self.node, "writer and election disagree"
        for attribute in self.table:
            assert all(key == value.host.lower() for key, value in attribute.values.items())


def _read_failure_pattern(request: etree._Element) -> str:
    """Return a regular expression for the attribute names that a `clear-failure` request selects."""
    return failure_pattern(*map(request.get, ("attr_resource", "attr_clear_operation", "attr_clear_interval")))


def expand_update(
    part: etree._Element, table: AttributeTable, node: str, ids: Mapping[str, str]
) -> list[etree._Element]:
    """Expand a client's attrd request into one update per node attribute that matches its name or regex.

    A name pattern becomes one update per matching attribute. A missing node name becomes the local node. An increment
    such as `value++` becomes the resulting number.

    The request element `part` may be modified and returned as an update. `node` is used if the request names no node.
    `ids` maps lower-case node names to node ids.
    """
    updates = _expand_pattern(part, table) if part.get("attr_regex") else [part]
    return [_resolve_node_and_value(update, table, node, ids) for update in updates]


def _expand_pattern(part: etree._Element, table: AttributeTable) -> list[etree._Element]:
    updates = []
    for attribute in table.matching(part.get("attr_regex", "")):
        update = copy_tree(part)
        del update.attrib["attr_regex"]
        update.set("attr_name", attribute.name)
        updates.append(update)
    return updates


def _resolve_node_and_value(
    update: etree._Element, table: AttributeTable, node: str, ids: Mapping[str, str]
) -> etree._Element:
    host = update.get("attr_host")
    if host is None or host == "localhost":
        host = node
        update.set("attr_host", host)
    if ident := ids.get(host.lower()):
        update.set("attr_host_id", ident)  # overrides any id from the client
    attribute = table.get(update.get("attr_name", ""))
    value = expand(attribute.text(host) if attribute else None, update.get("attr_value"))
    if value is not None:
        update.set("attr_value", value)
    for child in list(update):
        update.remove(child)
    return update
