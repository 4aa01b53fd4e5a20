"""Peers that had a newer configuration than ours when we met them. Pure.

Since then all carry out the same changes, each on its own copy. What is news to an old copy is none to a newer one: the
old one would count more changes, and in the end pass for the newer of the two. So a copy that is known to be behind
counts no changes of the configuration until a newer one has taken its place.
"""

from __future__ import annotations

from collections.abc import Sequence

from hashell.model.version import CibVersion


class Meetings:
    def __init__(self) -> None:
        self._met: dict[str, CibVersion] = {}  #: by peer the version that ours had when we met
        self._ahead: dict[str, CibVersion] = {}  #: and that of theirs, where it was newer

    @property
    def behind(self) -> bool:
        return bool(self._ahead)

    def members(self, peers: Sequence[str], ours: CibVersion) -> list[str]:
        """These are here now; returns those that were not. Nobody waits for the CIB of one that has gone."""
        new = [name for name in peers if name not in self._met]
        self._met = {name: self._met.get(name, ours) for name in peers}
        self._ahead = {name: version for name, version in self._ahead.items() if name in self._met}
        return new

    def ours(self, peer: str) -> CibVersion | None:
        """The version that our CIB had when we met this peer; None when it has gone."""
        return self._met.get(peer)

    def is_newer(self, peer: str, version: CibVersion) -> None:
        """The CIB of this peer had a later epoch than ours; it had this version."""
        self._ahead[peer] = version

    def taken(self, version: CibVersion, before: CibVersion) -> None:
        """A peer's CIB has taken the place of ours, which had the version `before`.

        One of the same epoch has counted the same changes since a meeting, and knew no more then than ours.
        """
        if version[:2] > before[:2]:
            self._met = {name: max(ours, version) for name, ours in self._met.items()}
        self._ahead = {name: theirs for name, theirs in self._ahead.items() if theirs[:2] > version[:2]}
