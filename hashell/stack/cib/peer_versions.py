"""Tracks the peers whose configuration was newer than the local one when they joined. No I/O.

After a peer joins, every node applies the same requests to its own CIB. A request may change an outdated CIB but have
no effect on a newer one, so the outdated CIB could end up with the higher epoch. To prevent this, a node that knows its
CIB is outdated stops incrementing the epoch until that CIB is replaced.
"""

from __future__ import annotations

from collections.abc import Sequence

from lxml import etree

from hashell.model.cib.version import CibVersion


class PeerVersions:
    def __init__(self) -> None:
        self._met: dict[str, CibVersion] = {}  # by peer, the local version when it joined
        self._ahead: dict[str, CibVersion] = {}  # the peer's version, if that was newer
        self._awaited: dict[str, tuple[int, int]] = {}  # the `admin_epoch` and `epoch` with which to catch up
        self._has_caught_up = False

    @property
    def behind(self) -> bool:
        return bool(self._ahead)

    def members(self, peers: Sequence[str], ours: CibVersion) -> list[str]:
        """Update the tracked peers after a membership change, and return the names of those that just joined.

        The local CIB version (`ours`) is saved for each new peer, to determine later whether the peer joined with a
        newer CIB.
        """
        new = [name for name in peers if name not in self._met]
        self._met = {name: self._met.get(name, ours) for name in peers}
        self._ahead = {name: version for name, version in self._ahead.items() if name in self._met}
        self._awaited = {name: version for name, version in self._awaited.items() if name in self._met}
        return new

    def await_version(self, peer: str, version: CibVersion) -> None:
        """Record the version that a peer has announced, which the local CIB must reach to have caught up."""
        if peer in self._met:
            self._awaited[peer] = version[:2]

    def check_caught_up(self, cib: etree._Element) -> bool:
        """Return True once: when the local CIB is first known to be at least as new as that of a present peer."""
        if self._has_caught_up or self.behind or not self._awaited:
            return False
        self._has_caught_up = CibVersion.of(cib)[:2] >= min(self._awaited.values())
        return self._has_caught_up

    def get_version_at_join(self, peer: str) -> CibVersion | None:
        """Return the local CIB version at the time the peer joined, or None if it has left."""
        return self._met.get(peer)

    def mark_newer(self, peer: str, version: CibVersion) -> None:
        """Record that a peer's CIB has a newer epoch than the local one."""
        self._ahead[peer] = version

    def taken(self, version: CibVersion, before: CibVersion) -> None:
        """Recompute which peers have a newer CIB, after the local CIB's version went from `before` to `version`.

        A joining peer's CIB is compared with a baseline: the local version when that peer joined. If `admin_epoch` or
        `epoch` increased, the baselines are raised to `version`. A peer's delayed version report could otherwise bring
        back an older CIB.
        """
        if version[:2] > before[:2]:
            self._met = {name: max(ours, version) for name, ours in self._met.items()}
        self._ahead = {name: theirs for name, theirs in self._ahead.items() if theirs[:2] > version[:2]}
