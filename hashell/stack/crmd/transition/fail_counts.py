"""Delays the scheduler until requested fail count changes have reached the CIB.

A change that arrived later would abort the new transition, which wastes seconds in a large cluster.

The wait for an update is short, because an update to the same value is never written. The wait for a deletion is
longer, because a stale fail count would stop a resource that was just started.
"""

from __future__ import annotations

from lxml import etree

# Lower and upper bound, in seconds, of the wait for a fail count update.
_LEAST, _MOST = 0.3, 2.0
# Maximum seconds to wait for a fail count deletion.
_LEAVING = 10.0


class PendingFailCounts:
    """Tracks requested fail count changes that have not reached the CIB yet. Times are monotonic seconds."""

    def __init__(self) -> None:
        self.cost = 0.0  #: seconds that the last computation took
        self._coming: dict[str, None] = {}  # names of the awaited attributes
        self._since = 0.0
        self._leaving: dict[str, float] = {}  # request time of each awaited deletion, by CIB path
        self._there: list[tuple[str, str, str]] = []  # node id, attribute and path in the last scheduler input

    def asked(self, name: str, now: float) -> None:
        """Record that an update of a fail count attribute was requested, so that the scheduler waits for it."""
        if not self._coming:
            self._since = now
        self._coming[name] = None

    def record_existing(self, cib: etree._Element) -> None:
        """Remember the fail count attributes in the scheduler input.

        When the transition clears a resource's failures, the DC then knows which CIB deletions to wait for.
        """
        self._there = [
            (state.get("id") or "", pair.get("name") or "", _patchset_path(pair))
            for state in cib.iterfind("status/node_state")
            for pair in state.iterfind("transient_attributes/instance_attributes/nvpair")
            if (pair.get("name") or "").startswith("fail-count-")
        ]

    def expect_deletion(self, node_id: str, resource: str, now: float) -> None:
        """Make the scheduler wait until a resource's fail counts on a node have been deleted from the CIB."""
        for node, name, place in self._there:
            if node == node_id and name.startswith(f"fail-count-{resource}#"):
                self._leaving[place] = now

    def changed(self, diff: etree._Element) -> None:
        """Mark the fail count updates and deletions in a CIB diff as done, so they no longer delay the scheduler."""
        if self._coming:
            for pair in diff.iter("nvpair"):
                self._coming.pop(pair.get("name") or "", None)
        if self._leaving:
            for change in diff.iterchildren("change"):
                if change.get("operation") == "delete":  # possibly of a lost node's whole state
                    gone = change.get("path") or "/"
                    self._leaving = {place: since for place, since in self._leaving.items() if not _is_in(place, gone)}

    @property
    def deadline(self) -> float:
        """The latest time until which the DC delays scheduling so that fail count changes can reach the CIB.

        A change that arrived after the scheduler had run would abort the new transition.
        """
        updates = self._since + min(max(self.cost, _LEAST), _MOST)
        return max([updates, *(since + _LEAVING for since in self._leaving.values())])

    def wait(self, now: float) -> float:
        """Return the seconds to delay the scheduler so that requested fail count changes can reach the CIB.

        Call this again after the delay. The scheduler may run once the result is 0.
        """
        left = self._since + min(max(self.cost, _LEAST), _MOST) - now
        if left <= 0:
            self._coming.clear()
        self._leaving = {place: since for place, since in self._leaving.items() if now < since + _LEAVING}
        return left if self._coming else _LEAST if self._leaving else 0.0


def _patchset_path(element: etree._Element) -> str:
    """Return an element's path in the form that CIB patchsets use."""
    steps = [element, *element.iterancestors()]
    return "".join(f"/{e.tag}" + (f"[@id='{e.get('id')}']" if e.get("id") else "") for e in reversed(steps))


def _is_in(place: str, other: str) -> bool:
    return place == other or place.startswith(f"{other}/")
