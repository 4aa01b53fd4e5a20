"""Stops, migrations and changes of role that were under way when their node joined, unordered by the present DC.

A node without quorum stops its services, and may be back before a slow one is down. By its history that one runs, so
the policy engine would put an address on it. And a new DC would promote another instance beside the one that its
predecessor has chosen. The node marks them therefore, in the last record that it tells. The mark is void as soon as
anything else is written into that record. For a node of Pacemaker, which knows no marks, our DC makes them from what
the CIB had of it. See docs/reference/daemons.md 3.4.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple, cast

from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.model.document import shallow
from hashell.model.operation.history import MIGRATIONS, was_active
from hashell.model.values import integer_of

if TYPE_CHECKING:
    from lxml.etree import _Element

TASKS: Final = ("stop", "demote", "promote", "migrate_to")
#: The origin of the records that a node tells when it joins.
AT_JOIN: Final = "build_active_RAs"
_MARK: Final = "under-way"
#: Without them a promotion would look as if it had had other parameters, and its resource be restarted.
_DIGESTS: Final = ("op-digest", "op-force-restart", "op-restart-digest")
_PENDING: Final = str(int(ExecStatus.PENDING))
_HISTORIES: Final = "lrm/lrm_resources/lrm_resource"
_MARKED = etree.XPath(
    "status/node_state[@in_ccm!='0' and @in_ccm!='false' and @crmd!='0' and @crmd!='offline']"
    f"/lrm/lrm_resources/lrm_resource/lrm_rsc_op[@{_MARK}][@crm-debug-origin='{AT_JOIN}']"
)


class Unfinished(NamedTuple):
    """`resource` is its name in the history, `record` the last one there."""

    node: str
    resource: str
    task: str
    record: _Element

    @property
    def history(self) -> _Element:
        return next(self.record.iterancestors("lrm_resource"))

    @property
    def is_of_role(self) -> bool:
        """The resource stays on its node."""
        return self.task in ("demote", "promote")

    @property
    def counts_as_down(self) -> bool:
        """It is mute, and may run elsewhere by now: nobody waits for it but its own node."""
        return (self.record.get("operation"), self.record.get("rc-code")) == ("stop", "0")


def mark(history: _Element, task: str) -> None:
    """Have an `<lrm_resource>` that is told at a join say that this is being done with it."""
    if (last := _last(history)) is not None:
        last.set(_MARK, task)


def _last(history: _Element) -> _Element | None:
    return next((record for record in history if record.get("id") == f"{history.get('id')}_last_0"), None)


def carry_over(known: _Element, told: _Element) -> None:
    """Have the `<node_state>` that Pacemaker tells at a join, which has only results, say what ours would.

    known: the state of that node in the CIB, which `told` is about to replace.
    """
    histories = {history.get("id"): history for history in told.iterfind(_HISTORIES)}
    results = _result_keys(known)
    is_anew = results.isdisjoint(_result_keys(told)) if results else known.get("join") != "member"
    for before in known.iterfind(_HISTORIES):
        if (history := histories.get(before.get("id"))) is not None:
            _carry_over(before, history)
        elif not is_anew:  # where nothing is probed, a start is the first that a controller has of a resource
            _carry_over(before, history := shallow(before))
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
            # Under the id of a migration no later result would take the place of the mark.
            last.attrib.update({"id": f"{history.get('id')}_last_0", _MARK: task})


def _as_start(pending: _Element, history: _Element) -> _Element:
    """The stop of what does not run yet is queued behind its start, and has taken the place of that one's record."""
    start = shallow(pending)
    if start.get("operation") == "stop":
        start.attrib.update({"operation": "start", "operation_key": f"{history.get('id')}_start_0"})
        start.attrib.update({"crm-debug-origin": AT_JOIN, _MARK: "stop"})
    return start


def _result_keys(state: _Element) -> set[str | None]:
    return {record.get("transition-key") for record in state.iter("lrm_rsc_op") if record.get("op-status") != _PENDING}


def _is_outstanding(record: _Element, told: _Element) -> bool:
    """A pending record of which a history has no result, nor of anything that was begun later."""
    key, begun = record.get("transition-key"), integer_of(record, "last-rc-change")
    single = (result for result in told if not integer_of(result, "interval"))
    return record.get("op-status") == _PENDING and not any(
        result.get("transition-key") == key or integer_of(result, "last-rc-change") > begun for result in single
    )


def _still_marked(record: _Element, last: _Element | None) -> str:
    """The task of a mark from the join before, if the last result is the same as then."""
    task = record.get(_MARK, "") if record.get("crm-debug-origin") == AT_JOIN else ""
    if last is None or any(record.get(name) != last.get(name) for name in ("transition-key", "call-id")):
        return ""
    return "" if _has_ended(last, task) else task


def unfinished(cib: _Element) -> list[Unfinished]:
    """Those of the nodes whose controllers are there: of any other no result will come."""
    found = []
    for record in cast("list[_Element]", _MARKED(cib)):
        history, state = record.iterancestors("lrm_resource", "node_state")
        if (task := record.get(_MARK, "")) in TASKS and not _has_ended(record, task):
            found.append(Unfinished(state.get("uname", ""), history.get("id", ""), task, record))
    return found


def _has_ended(marked: _Element, task: str) -> bool:
    """The result of a migration has a record of its own, and leaves the mark where it is."""
    records = next(marked.iterancestors()).iterchildren("lrm_rsc_op")
    calls = (integer_of(record, "call-id", -1) for record in records if record.get("operation") == task)
    return task == "migrate_to" and max(calls, default=-1) > integer_of(marked, "call-id", -1)


def put_down_on(cib: _Element, node: str) -> tuple[str, ...]:
    """The mute services that keep a node from joining."""
    return tuple(one.resource for one in unfinished(cib) if one.node == node and one.counts_as_down)


def show_as_pending(cib: _Element) -> list[Unfinished]:
    """Give a copy of the CIB the records that such an action has while it lasts, if it was ordered; says which."""
    found = [one for one in unfinished(cib) if not one.counts_as_down]
    for one in found:
        key = f"{one.resource}_{one.task}_0"
        pending = etree.Element("lrm_rsc_op", id=key, operation_key=key, operation=one.task, interval="0")
        pending.attrib.update({"call-id": "-1", "rc-code": "193", "op-status": _PENDING})
        pending.set("transition-key", transition := one.record.get("transition-key", ""))
        pending.set("transition-magic", f"-1:193;{transition}")  # by which it counts as the newest
        pending.attrib.update({name: text for name, text in one.record.items() if name in _DIGESTS})
        one.record.addnext(pending)
    return found
