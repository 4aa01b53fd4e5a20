"""Parsing and chronological sorting of `lrm_rsc_op` history entries (docs/protocols/scheduler-model.md 11.3, 12.1)."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from hashell.model.operation import TransitionKey
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.values.durations import history_interval
from hashell.model.values.scalars import integer
from hashell.stack.pengine.merge_sort import merge_sort

if TYPE_CHECKING:
    from lxml.etree import _Element

_MAGIC = re.compile(r"(-?\d+):(-?\d+);(.*)", re.ASCII | re.DOTALL)
_TASKS = frozenset({"monitor", "start", "stop", "promote", "demote", "migrate_to", "migrate_from", "asyncmon"})
_CANNOT_RUN = (OcfCode.NOT_INSTALLED, OcfCode.INVALID_PARAM)


class Entry:
    """One operation result (`<lrm_rsc_op>`) from the CIB's resource history.

    The scheduler may change `status` and `rc` as it interprets the result. `xml_status` and `xml_rc` keep the values
    from the CIB.
    """

    __slots__ = (
        "xml",
        "id",
        "key",
        "task",
        "interval",
        "status",
        "rc",
        "call_id",
        "expected",
        "xml_rc",
        "xml_status",
        "last_change",
        "on_node",
    )

    def __init__(self, xml: _Element) -> None:
        get = xml.get
        self.xml = xml
        self.id = get("id") or ""
        self.key = get("operation_key") or self.id
        self.task = get("operation") or ""
        self.interval = history_interval(get("interval"))  #: ms
        self.xml_status = self.status = integer(get("op-status"), ExecStatus.UNKNOWN)
        self.xml_rc = self.rc = integer(get("rc-code"), -1)
        self.call_id = integer(get("call-id"), -1)
        self.last_change = integer(get("last-rc-change"), -1)  #: epoch seconds
        self.on_node = (get("on_node") or "").lower()
        key = TransitionKey.parse(get("transition-key"))
        self.expected = key.target_rc if key is not None else -1

    def usable(self) -> bool:
        """Return whether the recorded status and return code are valid and the operation was not cancelled."""
        known = ExecStatus.PENDING <= self.xml_status <= ExecStatus.NO_SECRETS
        return known and self.xml_status != ExecStatus.CANCELLED and 0 <= self.xml_rc <= 255

    def relevant(self) -> bool:
        return self.task in _TASKS

    def is_probe(self) -> bool:
        return self.task == "monitor" and self.interval == 0

    def is_masked_probe(self) -> bool:
        """Return whether this is a failed probe that is treated as having found the resource stopped.

        That applies to the results "not installed" and "invalid parameter".
        """
        return (self.xml_rc in _CANNOT_RUN or self.xml_status == ExecStatus.NOT_INSTALLED) and self.is_probe()


def compare_entries(a: Entry, b: Entry) -> int:
    """Compare two operation history entries by time: -1 if the first is older, 1 if newer, 0 if unknown.

    This is not a total order.
    """
    same_node = a.on_node == b.on_node
    if same_node and a.id == b.id:
        return 0
    if a.call_id == -1 and b.call_id == -1:
        return 0
    if same_node and a.call_id >= 0 and a.call_id < b.call_id:
        return -1
    if same_node and b.call_id >= 0 and a.call_id > b.call_id:
        return 1
    if a.call_id >= 0 and b.call_id >= 0 and (not same_node or a.call_id == b.call_id):
        if a.last_change >= 0 and a.last_change < b.last_change:
            return -1
        if b.last_change >= 0 and a.last_change > b.last_change:
            return 1
        return 0
    return _compare_pending(a, b)


def _compare_pending(a: Entry, b: Entry) -> int:
    first, second = _magic_key(a), _magic_key(b)
    if first is None or second is None:
        return 0
    if first.uuid.lower() != second.uuid.lower() or first.transition == second.transition:
        if b.call_id == -1:
            return -1
        return 1 if a.call_id == -1 else 0
    if (0 <= first.transition < second.transition) or second.transition == -1:
        return -1
    if (0 <= second.transition < first.transition) or first.transition == -1:
        return 1
    return 0


def _magic_key(entry: Entry) -> TransitionKey | None:
    magic = entry.xml.get("transition-magic")
    match = _MAGIC.match(magic) if magic else None
    return TransitionKey.parse(match[3]) if match else None


def sorted_entries(lrm_resource: _Element) -> list[Entry]:
    """Return the history entries of an `lrm_resource`, oldest first."""
    entries = [Entry(xml) for xml in lrm_resource.iterchildren("lrm_rsc_op")]
    if len(entries) < 2:
        return entries
    entries.reverse()
    return merge_sort(entries, compare_entries)


def active_range(entries: list[Entry]) -> tuple[int, int]:
    """Return the indexes of the last start and last stop in a resource's operation history, -1 if absent.

    An entry that implies a start counts as one. See docs/protocols/scheduler-model.md 11.7.
    """
    start = stop = monitor = promote = -1
    for index, entry in enumerate(entries):
        if entry.task == "stop" and entry.xml.get("op-status") == "0":
            stop = index
        elif entry.task in ("start", "migrate_from"):
            start = index
        elif monitor <= stop and entry.task == "monitor":
            if entry.xml.get("rc-code") in ("0", "8"):
                monitor = index
        elif entry.task in ("promote", "demote"):
            promote = index
    if start == -1:
        start = promote if promote != -1 else monitor
    return start, stop
