"""Delaying the scheduler until requested fail count changes have reached the CIB.

The change would abort a transition computed earlier, which wastes seconds in a large cluster. An unchanged value is
never written, so an update is awaited no longer than a scheduler run takes. A deletion always arrives and is awaited
longer: a stale count would stop a resource that was just started.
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
        """Remember which fail count attributes the scheduler input contains."""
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
        """Stop waiting for the pending fail count changes that a CIB diff shows as done."""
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
        """The time at which the scheduler stops waiting for fail count changes to reach the CIB."""
        updates = self._since + min(max(self.cost, _LEAST), _MOST)
        return max([updates, *(since + _LEAVING for since in self._leaving.values())])

    def wait(self, now: float) -> float:
        """Return the seconds to wait before checking pending fail counts again, or 0 if the scheduler may run."""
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
