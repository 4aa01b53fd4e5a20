"""Tracking the peers whose configuration was newer than the local one when they joined the group. Pure.

From then on, all nodes apply the same changes to their own copies. A change can modify an old copy and be a no-op in a
newer one, so the old copy's epoch could overtake. A copy known to be outdated therefore does not increment its epoch
until it has been replaced.
"""

from __future__ import annotations

from collections.abc import Sequence

from hashell.model.cib.version import CibVersion


class PeerVersions:
    def __init__(self) -> None:
        self._met: dict[str, CibVersion] = {}  # by peer, the local version when it joined
        self._ahead: dict[str, CibVersion] = {}  # the peer's version, if that was newer

    @property
    def behind(self) -> bool:
        return bool(self._ahead)

    def members(self, peers: Sequence[str], ours: CibVersion) -> list[str]:
        """Record the local CIB version for each newly joined peer, forget departed peers, and return the new ones."""
        new = [name for name in peers if name not in self._met]
        self._met = {name: self._met.get(name, ours) for name in peers}
        self._ahead = {name: version for name, version in self._ahead.items() if name in self._met}
        return new

    def get_version_at_join(self, peer: str) -> CibVersion | None:
        """Return the local CIB version at the time the peer joined, or None if it has left."""
        return self._met.get(peer)

    def mark_newer(self, peer: str, version: CibVersion) -> None:
        """Record that a peer's CIB has a newer epoch than the local one."""
        self._ahead[peer] = version

    def taken(self, version: CibVersion, before: CibVersion) -> None:
        """Recompute which peers have a newer CIB, after the local CIB was replaced.

        A replacement with the same epoch does not alter the versions recorded when each peer joined, because it has
        counted the same changes since.
        """
        if version[:2] > before[:2]:
            self._met = {name: max(ours, version) for name, ours in self._met.items()}
        self._ahead = {name: theirs for name, theirs in self._ahead.items() if theirs[:2] > version[:2]}
