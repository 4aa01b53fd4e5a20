"""Tracking of stops, migrations and role changes that were still in progress when their node joined the DC.

An inquorate node stops its resources, and may rejoin before a slow one has stopped. The history shows that resource as
running, so the scheduler would place an address with it. Similarly, a new DC could promote another instance next to the
one that its predecessor chose. The joining node therefore marks such operations in the last history entry that it
reports. Any later update of that entry invalidates the mark. Pacemaker nodes set no marks, so a hashell DC derives them
from the node's previous state in the CIB. See docs/reference/daemons.md 3.4.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple, cast

from lxml import etree

from hashell.model.agent_codes import ExecStatus
from hashell.model.cib.document import shallow_copy
from hashell.model.operation.history import MIGRATIONS, was_active
from hashell.model.values.scalars import integer_of

if TYPE_CHECKING:
    from lxml.etree import _Element

TASKS: Final = ("stop", "demote", "promote", "migrate_to")
# The crm-debug-origin of the entries that a node reports when it joins.
AT_JOIN: Final = "build_active_RAs"
_MARK: Final = "under-way"
# Without these, a pending promotion would appear to have different parameters and cause a restart.
_DIGESTS: Final = ("op-digest", "op-force-restart", "op-restart-digest")
_PENDING: Final = str(int(ExecStatus.PENDING))
_HISTORIES: Final = "lrm/lrm_resources/lrm_resource"
_MARKED = etree.XPath(
    "status/node_state[@in_ccm!='0' and @in_ccm!='false' and @crmd!='0' and @crmd!='offline']"
    f"/lrm/lrm_resources/lrm_resource/lrm_rsc_op[@{_MARK}][@crm-debug-origin='{AT_JOIN}']"
)


class UnfinishedOperation(NamedTuple):
    """An operation in progress at a join. `resource` is the id in the history, and `record` its last entry."""

    node: str
    resource: str
    task: str
    record: _Element

    @property
    def history(self) -> _Element:
        return next(self.record.iterancestors("lrm_resource"))

    @property
    def is_role_change(self) -> bool:
        """Whether this is a promotion or demotion, after which the resource stays on its node."""
        return self.task in ("demote", "promote")

    @property
    def counts_as_down(self) -> bool:
        """Whether the resource is reported as stopped because the lease blocks it.

        It may already run elsewhere, and only its own node waits for the stop.
        """
        return (self.record.get("operation"), self.record.get("rc-code")) == ("stop", "0")


def mark_in_progress(history: _Element, task: str) -> None:
    """Mark `task` as in progress in an `<lrm_resource>` that is reported at a join."""
    if (last := _last(history)) is not None:
        last.set(_MARK, task)


def _last(history: _Element) -> _Element | None:
    return next((record for record in history if record.get("id") == f"{history.get('id')}_last_0"), None)


def carry_over(known: _Element, told: _Element) -> None:
    """Add in-progress operations to the `<node_state>` of a joining Pacemaker node, which reports only results.

    known: the node's state in the CIB, which the reported state `told` is about to replace.
    """
    histories = {history.get("id"): history for history in told.iterfind(_HISTORIES)}
    results = _result_keys(known)
    is_anew = results.isdisjoint(_result_keys(told)) if results else known.get("join") != "member"
    for before in known.iterfind(_HISTORIES):
        if (history := histories.get(before.get("id"))) is not None:
            _carry_over(before, history)
        elif not is_anew:  # without probes, a pending start can be a resource's first operation
            _carry_over(before, history := shallow_copy(before))
            for resources in told.iterfind("lrm/lrm_resources") if len(history) else ():
                resources.append(history)


def _carry_over(before: _Element, history: _Element) -> None:
    migration = next((record for record in history if record.get("operation") in MIGRATIONS), None)
    last = migration if _last(history) is None else _last(history)
    is_down = (migration is None or last is not migration) and not was_active(history)
    for record in before:
        task = record.get("operation", "") if _is_outstanding(record, history) else _still_marked(record, last)
        if task == "start" or (task == "stop" and is_down):
            history[:] = [*(result for result in history if result is not last), _as_start(record, history)]
            return
        if last is not None and task in TASKS:
            # With a migration's id, no later result would overwrite the mark.
            last.attrib.update({"id": f"{history.get('id')}_last_0", _MARK: task})


def _as_start(pending: _Element, history: _Element) -> _Element:
    """Copy a pending entry as a start. A stop that is queued behind a start has overwritten the start's entry."""
    start = shallow_copy(pending)
    if start.get("operation") == "stop":
        start.attrib.update({"operation": "start", "operation_key": f"{history.get('id')}_start_0"})
        start.attrib.update({"crm-debug-origin": AT_JOIN, _MARK: "stop"})
    return start


def _result_keys(state: _Element) -> set[str | None]:
    return {record.get("transition-key") for record in state.iter("lrm_rsc_op") if record.get("op-status") != _PENDING}


def _is_outstanding(record: _Element, told: _Element) -> bool:
    """Return whether an entry is pending, and the history `told` has no result for it or for a later operation."""
    key, begun = record.get("transition-key"), integer_of(record, "last-rc-change")
    single = (result for result in told if not integer_of(result, "interval"))
    return record.get("op-status") == _PENDING and not any(
        result.get("transition-key") == key or integer_of(result, "last-rc-change") > begun for result in single
    )


def _still_marked(record: _Element, last: _Element | None) -> str:
    """Return the task marked at the previous join if the last result has not changed since, else ''."""
    task = record.get(_MARK, "") if record.get("crm-debug-origin") == AT_JOIN else ""
    if last is None or any(record.get(name) != last.get(name) for name in ("transition-key", "call-id")):
        return ""
    return "" if _has_ended(last, task) else task


def find_unfinished_operations(cib: _Element) -> list[UnfinishedOperation]:
    """Return the marked operations of nodes whose controller is online; other nodes will report no result."""
    found = []
    for record in cast("list[_Element]", _MARKED(cib)):
        history, state = record.iterancestors("lrm_resource", "node_state")
        if (task := record.get(_MARK, "")) in TASKS and not _has_ended(record, task):
            found.append(UnfinishedOperation(state.get("uname", ""), history.get("id", ""), task, record))
    return found


def _has_ended(marked: _Element, task: str) -> bool:
    """Return whether a marked migration has finished. Its result is a separate entry, so the mark remains."""
    records = next(marked.iterancestors()).iterchildren("lrm_rsc_op")
    calls = (integer_of(record, "call-id", -1) for record in records if record.get("operation") == task)
    return task == "migrate_to" and max(calls, default=-1) > integer_of(marked, "call-id", -1)


def find_stops_delaying_join(cib: _Element, node: str) -> tuple[str, ...]:
    """Return the lease-blocked resources whose unfinished stops delay a node's join."""
    return tuple(one.resource for one in find_unfinished_operations(cib) if one.node == node and one.counts_as_down)


def add_pending_entries(cib: _Element) -> list[UnfinishedOperation]:
    """Add a pending history entry to a CIB copy for each unfinished operation, and return those operations."""
    found = [one for one in find_unfinished_operations(cib) if not one.counts_as_down]
    for one in found:
        key = f"{one.resource}_{one.task}_0"
        pending = etree.Element("lrm_rsc_op", id=key, operation_key=key, operation=one.task, interval="0")
        pending.attrib.update({"call-id": "-1", "rc-code": "193", "op-status": _PENDING})
        pending.set("transition-key", transition := one.record.get("transition-key", ""))
        pending.set("transition-magic", f"-1:193;{transition}")  # makes it sort as the newest entry
        pending.attrib.update({name: text for name, text in one.record.items() if name in _DIGESTS})
        one.record.addnext(pending)
    return found
