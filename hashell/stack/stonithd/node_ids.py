"""Translation between node ids and node names in the fencer. Pure.

DLM knows nodes by id only, so libstonithd lets a request name its target that way. Such a request is rewritten when it
arrives: operations, the history and messages to peers hold names only.
"""

from __future__ import annotations

from collections.abc import Mapping

from lxml import etree

from hashell.model.values.scalars import integer_of
from hashell.stack.wire.stonithd.messages import CallOption, find_data


class NodeIds:
    """The nodes known from the membership layer or the CIB. Lost and removed nodes stay known."""

    def __init__(self) -> None:
        self.by_name: dict[str, str] = {}  #: by lower-case name; the id of a remote node is its name
        self.votes: Mapping[str, int] = {}  #: by node id, if known; a quorum device has the id 0
        self._from_membership: dict[str, str] = {}
        self._from_cib: dict[str, str] = {}

    def update_from_membership(self, names: Mapping[int, str]) -> None:
        """Record the node ids and names reported by the membership layer.

        They take precedence over those in the CIB, which lags behind when an id is reused.
        """
        for nodeid, name in names.items():
            if name:
                self._from_membership[str(nodeid)] = name
                self.by_name.setdefault(name.lower(), str(nodeid))

    def update_from_cib(self, ids: Mapping[str, str]) -> None:
        """Record the node ids and names listed in the CIB."""
        for name, nodeid in ids.items():
            self._from_cib[nodeid] = name
            self.by_name[name.lower()] = nodeid

    def set_votes(self, votes: Mapping[str, int]) -> None:
        self.votes = votes

    def cluster_id(self, name: str) -> str:
        """Return the id of a cluster node, or "" for a remote or unknown node."""
        nodeid = self.by_name.get(name.lower(), "")
        return nodeid if nodeid.isdecimal() else ""

    def resolve_target(self, request: etree._Element) -> None:
        """Replace a node id given as a fencing request's target with the node's name.

        The request's NODEID flag stays set only if the id is unknown.
        """
        options, data = integer_of(request, "st_callopt"), find_data(request, "st_target")
        if not options & CallOption.NODEID or data is None:
            return
        target = data.get("st_target", "")
        name = self._from_membership.get(target) or self._from_cib.get(target)
        if name or not target.isdecimal():
            data.set("st_target", name or target)
            request.set("st_callopt", str(options & ~CallOption.NODEID.value))
