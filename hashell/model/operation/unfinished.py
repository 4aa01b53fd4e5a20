"""Tracking of stops, migrations and role changes that were still in progress when their node joined the DC.

For example, a node loses quorum, begins to stop a database, and rejoins before the stop ends. The history still shows
the database as running, so the scheduler would start its virtual IP there. Similarly, a new DC that is unaware of a
running promotion could promote a second instance.

The joining node therefore marks the running operation in the resource's last history entry. Any later update of that
entry invalidates the mark. Pacemaker nodes set no marks, so a hashell DC derives them from the node's previous state in
the CIB. See docs/protocols/daemons.md 3.4.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple, cast

from lxml import etree

from hashell.model.result_codes import ExecStatus
from hashell.model.values.scalars import integer_of

if TYPE_CHECKING:
    from lxml.etree import _Element

TASKS: Final = ("stop", "demote", "promote", "migrate_to")
# The crm-debug-origin of the entries that a node reports when it joins.
AT_JOIN: Final = "build_active_RAs"
# The attribute of a history entry that names the task in progress.
IN_PROGRESS: Final = "under-way"
# Without these, a pending promotion would appear to have different parameters and cause a restart.
_DIGESTS: Final = ("op-digest", "op-force-restart", "op-restart-digest")
_PENDING: Final = str(int(ExecStatus.PENDING))
_MARKED = etree.XPath(
    "status/node_state[@in_ccm!='0' and @in_ccm!='false' and @crmd!='0' and @crmd!='offline']"
    f"/lrm/lrm_resources/lrm_resource/lrm_rsc_op[@{IN_PROGRESS}][@crm-debug-origin='{AT_JOIN}']"
)


class UnfinishedOperation(NamedTuple):
    """A resource operation that was still running when its node joined the DC.

    `resource` is the id in the operation history, and `record` its last entry there.
    """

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
    def is_reported_stopped(self) -> bool:
        """Whether the operation history already shows the resource as stopped, although its stop is still running.

        A node reports a stop early when the fencing lease blocks the resource's traffic. The resource may then already
        run on another node. Only the node that executes the stop waits for it to finish.
        """
        return (self.record.get("operation"), self.record.get("rc-code")) == ("stop", "0")


def mark_in_progress(history: _Element, task: str) -> None:
    """Mark an action as still running in the resource history that a node reports when it joins the DC."""
    if (last := find_last_entry(history)) is not None:
        last.set(IN_PROGRESS, task)


def find_last_entry(history: _Element) -> _Element | None:
    """Return the entry of an `<lrm_resource>` that records its last non-recurring operation."""
    return next((record for record in history if record.get("id") == f"{history.get('id')}_last_0"), None)


def find_unfinished_operations(cib: _Element) -> list[UnfinishedOperation]:
    """Return the operations that were in progress when their node joined the DC and have no result in the CIB.

    Nodes whose controller is offline are skipped, because they will report no result.
    """
    found = []
    for record in cast("list[_Element]", _MARKED(cib)):
        history, state = record.iterancestors("lrm_resource", "node_state")
        if (task := record.get(IN_PROGRESS, "")) in TASKS and not has_ended(record, task):
            found.append(UnfinishedOperation(state.get("uname", ""), history.get("id", ""), task, record))
    return found


def has_ended(marked: _Element, task: str) -> bool:
    """Return whether a live migration that the operation history marks as in progress has since finished.

    `marked` is the history entry with the in-progress mark, and `task` is the marked action. A migration's result goes
    into a separate entry, so it does not clear the mark. Returns False for any action other than `migrate_to`.
    """
    records = next(marked.iterancestors()).iterchildren("lrm_rsc_op")
    calls = (integer_of(record, "call-id", -1) for record in records if record.get("operation") == task)
    return task == "migrate_to" and max(calls, default=-1) > integer_of(marked, "call-id", -1)


def find_stops_delaying_join(cib: _Element, node: str) -> tuple[str, ...]:
    """Return the resources that must finish stopping on a node before it can join the DC.

    The CIB shows them as stopped although their stop operations are still running. That is safe because the node's
    expired fencing lease already blocks their traffic.
    """
    return tuple(
        one.resource for one in find_unfinished_operations(cib) if one.node == node and one.is_reported_stopped
    )


def add_pending_entries(cib: _Element) -> list[UnfinishedOperation]:
    """Record the operations that are still running as pending in a CIB copy's history, and return them."""
    found = [one for one in find_unfinished_operations(cib) if not one.is_reported_stopped]
    for one in found:
        key = f"{one.resource}_{one.task}_0"
        pending = etree.Element("lrm_rsc_op", id=key, operation_key=key, operation=one.task, interval="0")
        pending.attrib.update({"call-id": "-1", "rc-code": "193", "op-status": _PENDING})
        pending.set("transition-key", transition := one.record.get("transition-key", ""))
        pending.set("transition-magic", f"-1:193;{transition}")  # makes it sort as the newest entry
        pending.attrib.update({name: text for name, text in one.record.items() if name in _DIGESTS})
        one.record.addnext(pending)
    return found
