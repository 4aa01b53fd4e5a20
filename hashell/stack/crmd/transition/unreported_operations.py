"""Keeps the CIB's records of operations that can activate a resource without an entry in its node's history.

`migrate_to` runs on the source but activates a guest on the target, and a start outlives the controller that requested
it. The scheduler probes or fences the node before it starts such a resource elsewhere.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.fencing_lease_policy.unclean_nodes import has_lost_controller, is_joining, is_member
from hashell.model.migration_records import OUTCOME, SOURCE, SOURCE_BOOT, Outcome, judge_outcome
from hashell.model.operation import effective_rc, possibly_active
from hashell.model.result_codes import OcfCode
from hashell.model.values.scalars import integer_of
from hashell.stack.crmd.context import CibCallback, Context
from hashell.stack.crmd.graph.transition import Action, Transition


class UnreportedOperations:
    """Writes a record for each such operation, and deletes it once its node has reported the resource's state."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self._open: set[tuple[str, str]] = set()  # (node id, resource) of the records that this transition can end
        self._migrations: set[tuple[str, str]] = set()  # the same, of the records that name a migration's source
        self._call_ids: dict[str, int] = {}  # the highest of each node in this transition's input, by node id
        self._known: dict[tuple[str, str], dict[str, str]] = {}  # what the records in the CIB say about migrations

    def read(self, cib: etree._Element) -> None:
        """Find the records in a scheduler input that a result of the next transition can end."""
        self._open = possibly_active.find_unreported(cib, filter(self._is_unheard, cib.iterfind("status/node_state")))
        self._call_ids = possibly_active.read_highest_call_ids(cib)
        self._migrations = set()
        for state in cib.iterfind("status/node_state"):
            for record in state.iterfind(possibly_active.UNREPORTED):
                if record.get(SOURCE):
                    self._migrations.add((state.get("id", ""), record.get("id", "")))
                    self._update_outcome(state.get("id", ""), record)
                if record.get("call-id"):
                    self._review(state.get("id", ""), record)

    def _update_outcome(self, node_id: str, record: etree._Element) -> None:
        """Note a migration's outcome in the scheduler input and the CIB. A reboot of its source interrupts it too."""
        outcome, boots = judge_outcome(record), (record.get(SOURCE_BOOT), self._get_boot(record.get(SOURCE, "")))
        if outcome is Outcome.OPEN and all(boots) and boots[0] != boots[1]:
            outcome = Outcome.INTERRUPTED
        if outcome != record.get(OUTCOME, ""):
            record.set(OUTCOME, outcome.value)
            self._write_outcome(node_id, record.get("id", ""), outcome)

    def _get_boot(self, node: str) -> str:
        """Return the id of a cluster node's last known boot, or ''."""
        if node == self._ctx.name:
            return self._ctx.boot
        peer = self._ctx.peers.get(node)
        return peer.boot.id if peer is not None else ""

    def _write_outcome(self, node_id: str, resource: str, outcome: Outcome) -> None:
        update = etree.Element(possibly_active.UNREPORTED, {"id": resource, OUTCOME: outcome.value})
        self._ctx.cib("cib_modify", possibly_active.build_record_path(node_id, resource), update, CallOption.XPATH)

    def _review(self, node_id: str, record: etree._Element) -> None:
        """Delete a migration's record if a stop has ended it, or remove its call id if a stop would come too early."""
        resource = record.get("id", "")
        if possibly_active.has_stop_ended(record):
            self._ctx.cib("cib_delete", possibly_active.build_stopped_path(node_id, resource), None, CallOption.XPATH)
        elif possibly_active.may_still_arrive(record):
            self._ctx.cib("cib_modify", "status", possibly_active.build_unreported(node_id, resource))

    def _is_unheard(self, state: etree._Element) -> bool:
        """Return whether a node may be running a migration that no probe would wait for."""
        return is_joining(state) or has_lost_controller(state) or not (is_member(state) or self._ctx.have_quorum)

    def record_migration(self, node_id: str, departure: Action, graph: Transition, done: CibCallback) -> None:
        """Write to the CIB that a migration may activate a resource on a node, until it is next stopped there."""
        resource = departure.resource_id
        stops = (action for action in graph.actions.values() if action.task == "stop")
        has_earlier_stop = any((stop.node_id, stop.resource_id) == (node_id, resource) for stop in stops)
        self.record(node_id, resource, done, None if has_earlier_stop else self._call_ids.get(node_id), departure.node)

    def record(
        self, node_id: str, resource: str, done: CibCallback | None = None, call_id: int | None = None, source: str = ""
    ) -> None:
        """Write to the CIB that a resource may be active on a node, after a migration if there is a `source`."""
        self._open.add((node_id, resource))
        migration = {SOURCE: source, SOURCE_BOOT: self._get_boot(source), OUTCOME: ""}
        update = possibly_active.build_unreported(node_id, resource, call_id, **migration)
        self._ctx.cib("cib_modify", "status", update, CallOption.CAN_CREATE, done)

    def handle_change(self, diff: etree._Element, *, is_replacement: bool) -> None:
        """Follow the CIB's records, and rewrite those that a merge has removed."""
        for node_id, resource in possibly_active.find_deleted_unreported(diff):
            migration = self._known.pop((node_id, resource), {})
            if is_replacement:
                self._restore(node_id, resource, migration)
        for node_id, record in possibly_active.find_written_unreported(diff):
            migration = {name: record.get(name, "") for name in (SOURCE, SOURCE_BOOT)}
            # Only an arrival is a fact. An interruption may be the guess of a partition that had lost the source.
            migration |= {OUTCOME: Outcome.ARRIVED.value} if record.get(OUTCOME) == Outcome.ARRIVED else {}
            self._known[node_id, record.get("id", "")] = migration if record.get(SOURCE) else {}

    def _restore(self, node_id: str, resource: str, migration: dict[str, str]) -> None:
        """Rewrite a record unless its node is known to be down.

        Without the migration's source, a probe would take a paused copy for the guest. A controller that does not know
        the source leaves what the others write.
        """
        peer, remote = self._ctx.peers.by_id(node_id), self._ctx.remote(node_id)
        if (peer and (peer.member or peer.expected != "down")) or (remote and remote.here):
            self._open.add((node_id, resource))
            update = possibly_active.build_unreported(node_id, resource, None, **migration)
            self._ctx.cib("cib_modify", "status", update, CallOption.CAN_CREATE)

    def resolve(self, action: Action, result: etree._Element, graph: Transition) -> None:
        """Delete a record if the successful action has put the resource's true state into the node's history.

        A successful `migrate_to` only notes the guest's arrival.
        """
        key = (action.node_id, action.resource_id)
        is_departure = action.task == "migrate_to" and not action.counted_as
        if is_departure and (target := self._ctx.identity(action.attributes.get("CRM_meta_migrate_target", ""))):
            self._write_outcome(target.id, action.resource_id, Outcome.ARRIVED)
        if key not in self._open or not (action.is_probe or action.task in ("stop", "migrate_from")):
            return
        if any(a.is_probe and not a.confirmed and (a.node_id, a.resource_id) == key for a in graph.actions.values()):
            return  # unlike a stop, the probe is ordered after the fencing of the migration's source
        paths = [possibly_active.build_obsolete_path(*key, result)] if action.is_probe else []
        if action.is_probe and key in self._migrations and effective_rc(integer_of(result, "rc-code")) == OcfCode.OK:
            self._write_outcome(*key, Outcome.ARRIVED)  # the record stays, because `migrate_from` is still due
        else:
            self._open.remove(key)
            paths.append(possibly_active.build_record_path(*key))
        self._ctx.cib("cib_delete", " | ".join(paths), None, CallOption.XPATH | CallOption.MULTIPLE)
