"""CIB subscriptions without operation history, a hashell extension (docs/protocols/ipc.md 3.2). No I/O.

Nearly all CIB changes record resource operations, which the fencer and the alert dispatchers do not read. The CIB
manager omits those notifications on request. The next one says where the gap began, so that a subscriber can still
detect a change that it has missed.
"""

from __future__ import annotations

import re

from lxml import etree

from hashell.model.cib import patchset
from hashell.model.cib.version import CibVersion, counter

#: On a subscription: omit changes that only concern operation history. Pacemaker ignores it.
SKIP_HISTORY = "cib_skip_history"
# On a notification: the `num_updates` since which only operation history has changed.
_SKIPPED_SINCE = "cib_skipped_since"
_HISTORY_PATH = re.compile(r"/cib/status/node_state\[@id='[^']*'\]/lrm\[@id='[^']*'\]/lrm_resources(?=/|$)")
_BOOKKEEPING = ("num_updates", "crm-debug-origin")


class HistoryFilter:
    """Selects the notifications that a CIB manager sends to the subscribers that skip operation history."""

    def __init__(self) -> None:
        self._version: CibVersion | None = None  # after the previous notification
        self._skipped_since: int | None = None

    def admit(self, notification: etree._Element, patch: etree._Element) -> bool:
        """Return whether to send the notification of a successful change, and mark it if it ends a gap."""
        source, target = map(CibVersion.of, patch.iterfind("version/*"))
        is_consecutive, self._version = source == self._version, target
        if is_consecutive and _changes_only_history(patch):
            if self._skipped_since is None:
                self._skipped_since = source.num_updates
            return False
        if is_consecutive and self._skipped_since is not None:
            notification.set(_SKIPPED_SINCE, str(self._skipped_since))
        self._skipped_since = None
        return True


def remove_history(cib: etree._Element) -> None:
    """Empty every node's `<lrm_resources>` in a copy of the CIB."""
    for resources in cib.iterfind("status/node_state[@id]/lrm[@id]/lrm_resources"):
        del resources[:]


def apply_without_history(cib: etree._Element, notification: etree._Element, patch: etree._Element) -> int:
    """Apply a notification's patchset to a CIB that has no operation history, and return the result code.

    The patchset loses its history changes and its digest, which covers the whole CIB.
    """
    source, version = patch.find("version/source"), CibVersion.of(cib)
    if source is not None:
        end = CibVersion.of(source)
        if end._replace(num_updates=counter(notification, _SKIPPED_SINCE, end.num_updates)) <= version < end:
            cib.set("num_updates", str(end.num_updates))
    for change in list(filter(_is_history_change, patch.iterchildren("change"))):
        patch.remove(change)
    patch.attrib.pop("digest", "")
    rc = patchset.apply(cib, patch)
    remove_history(cib)
    return rc


def _changes_only_history(patch: etree._Element) -> bool:
    changes = list(patch.iterchildren("change"))
    others = [change for change in changes if not _is_history_change(change)]
    return len(others) < len(changes) and all(map(_is_bookkeeping, others))


def _is_history_change(change: etree._Element) -> bool:
    path = change.get("path", "")
    match = _HISTORY_PATH.match(path)
    return match is not None and (match.end() < len(path) or change.get("operation") == "create")


def _is_bookkeeping(change: etree._Element) -> bool:
    names = (each.get("name") for each in change.iter("change-attr"))
    return change.get("operation") == "modify" and all(name in _BOOKKEEPING for name in names)
