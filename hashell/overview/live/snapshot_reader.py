"""Builds status snapshots incrementally, for clusters that change often.

Most CIB updates change only the operation history of a few resources. Their status is then computed from a small CIB
that contains only those resources, and is merged into the previous snapshot.

The whole CIB is processed if an update can have wider effects. That applies to failures, node changes, remote nodes,
bundles, lost tickets and many simultaneous changes.
"""

from __future__ import annotations

import time
from copy import deepcopy

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.client.sources import FileSource, LiveSource, Source, find_present
from hashell.lightclass import replace
from hashell.model.cib.document import attributes
from hashell.model.cib.version import CibVersion
from hashell.model.query import CibQuery
from hashell.model.query.fencing import find_fence_devices
from hashell.overview.assembly import Origin, assemble_status
from hashell.overview.failure_rate import FailureRateTracker
from hashell.status.daemon_queries import query_daemon_state
from hashell.status.dashboard.acl_filter import is_partial
from hashell.status.dashboard.board import Board, ResourceView
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.snapshot import Snapshot, snapshot_of

# The fraction of changed histories above which a full read is just as fast.
_MANY = 0.2
_RESOURCES = ("primitive", "group", "clone", "master", "bundle")

Histories = dict[tuple[str, str], bytes]  # serialized history by (node id, resource)


class Reader:
    """Builds successive status snapshots of one cluster, incrementally where possible.

    It measures failure rates if it is given the live `source`. `whole` counts how often the entire CIB was processed.
    """

    def __init__(self, source: Source | None = None) -> None:
        self._origin: Origin = "file" if isinstance(source, FileSource) else "live"
        self._rates = FailureRateTracker(source) if isinstance(source, LiveSource) else None
        self._shot: Snapshot | None = None  # from the CIB alone
        self._board = Board()
        self._rest = b""
        self._histories: Histories = {}
        self._tops: dict[str, etree._Element] = {}
        self._erased_at = 0.0
        self.whole = 0

    def read(self, cib: etree._Element, daemons: DaemonState | None = None, when: float | None = None) -> Snapshot:
        """Build a cluster status snapshot from a CIB. The caller must not modify the CIB afterwards."""
        moment, daemons = time.time() if when is None else when, daemons or DaemonState()
        rest, histories = _fingerprint(cib)
        shot = self._update_incrementally(cib, rest, histories, moment) if self._shot is not None else None
        if shot is None:
            self.whole += 1
            shot = snapshot_of(cib, when=moment)
            self._tops = _map_top_level_resources(cib)
            for device in find_fence_devices(CibQuery(cib)):  # their status depends on constraints
                self._tops.pop(device.id, None)
        if self._histories.keys() - histories.keys():
            self._erased_at = moment
        if self._rates is not None:
            daemons = self._rates.add_rates(daemons, shot.board, moment)
        # A file can be edited without a new version.
        is_same = (
            self._shot is not None and self._origin == "live" and self._board.version[:2] == shot.board.version[:2]
        )
        self._board = assemble_status(
            shot.board,
            cib,
            daemons,
            moment,
            self._origin,
            warnings=self._board.warnings if is_same else None,
            previous=self._board if rest == self._rest else None,
            erased_at=self._erased_at,
        )
        self._shot, self._rest, self._histories = shot, rest, histories
        return replace(shot, board=self._board, daemons=daemons)

    def _update_incrementally(
        self, cib: etree._Element, rest: bytes, histories: Histories, moment: float
    ) -> Snapshot | None:
        """Return the previous snapshot with the changed resources updated, or None if a full read is needed."""
        old = self._shot
        assert old is not None
        if rest != self._rest or old.board.failures or any(node.kind != "member" for node in old.board.nodes):
            return None
        if old.board.partial or is_partial(cib):
            return None
        if any(ticket.standby or not ticket.granted for ticket in old.tickets):
            return None
        keys = dict.fromkeys((*self._histories, *histories))
        changed = [key for key in keys if self._histories.get(key) != histories.get(key)]
        if len(changed) > max(len(keys) * _MANY, 4):
            return None
        tops: dict[str, etree._Element] = {}
        for _, name in changed:
            top = self._tops.get(name) if name in self._tops else self._tops.get(name.partition(":")[0])
            if top is None or top.tag == "bundle" or top.find(".//*[@id-ref]") is not None:
                return None
            tops[top.get("id") or ""] = top
        part = build_board(_reduce_cib(cib, tops), now=moment) if tops else None
        board = old.board if part is None else _merge_boards(old.board, part, list(tops))
        if board is None:
            return None
        version = CibVersion.of(cib)
        return replace(old, board=replace(board, version=version), cib=cib, when=moment, changed=frozenset(changed))


async def read_current_status(cluster: Cluster) -> Board:
    """Return the complete status of a live cluster or a file. Raises HashellError."""
    daemons, cib = await query_daemon_state(cluster)
    return Reader(cluster.source).read(cib, daemons, find_present(cluster.source)).board


def _fingerprint(cib: etree._Element) -> tuple[bytes, Histories]:
    """Serialize a CIB in parts, to detect whether only resource operation histories have changed.

    Return the CIB without histories and update counters, and the histories by (node id, resource).
    """
    histories: Histories = {}
    rest = [etree.tostring(child) for child in cib if child.tag != "status"]
    rest += [repr(pair).encode() for pair in cib.attrib.items() if pair[0] not in _COUNTERS]
    for child in cib.iterfind("status/*"):
        if child.tag != "node_state":
            rest.append(etree.tostring(child))
            continue
        rest.append(repr([pair for pair in child.attrib.items() if pair[0] != "crm-debug-origin"]).encode())
        rest += [etree.tostring(part) for part in child if part.tag != "lrm"]
        id = child.get("id") or ""
        for lrm in child.iterfind("lrm/lrm_resources/lrm_resource"):
            histories[id, lrm.get("id") or ""] = etree.tostring(lrm)
    return b"\0".join(rest), histories


_COUNTERS = frozenset({"num_updates", "cib-last-written", "update-origin", "update-client", "update-user"})


def _map_top_level_resources(cib: etree._Element) -> dict[str, etree._Element]:
    """Map each primitive's id to its top-level resource element."""
    found: dict[str, etree._Element] = {}
    for top in cib.iterfind("configuration/resources/*"):
        if top.tag in _RESOURCES:
            for primitive in top.iter("primitive"):
                found[primitive.get("id") or ""] = top
    return found


def _reduce_cib(cib: etree._Element, tops: dict[str, etree._Element]) -> etree._Element:
    """Return a copy of the CIB that has only the top-level resources in `tops` and no constraints.

    The status of a few changed resources can then be recomputed without processing the whole CIB.
    """
    root = etree.Element("cib", attributes(cib))
    configuration = etree.SubElement(root, "configuration")
    for section in cib.iterfind("configuration/*"):
        if section.tag not in ("resources", "constraints", "fencing-topology", "acls", "alerts", "tags"):
            configuration.append(deepcopy(section))
    resources = etree.SubElement(configuration, "resources")
    for section in cib.iterfind("configuration/resources/*"):
        if section.tag == "template" or section.get("id") in tops:
            resources.append(deepcopy(section))
    etree.SubElement(configuration, "constraints")
    names = {p.get("id") for top in tops.values() for p in top.iter("primitive")}
    status = etree.SubElement(root, "status")
    for state in cib.iterfind("status/node_state"):
        copy = etree.SubElement(status, "node_state", attributes(state))
        for child in state:
            if child.tag != "lrm":
                copy.append(deepcopy(child))
                continue
            place = etree.SubElement(etree.SubElement(copy, "lrm", attributes(child)), "lrm_resources")
            for lrm in child.iterfind("lrm_resources/lrm_resource"):
                if (lrm.get("id") or "").partition(":")[0] in names:
                    place.append(deepcopy(lrm))
    return root


def _merge_boards(old: Board, part: Board, tops: list[str]) -> Board | None:
    """Merge the recomputed status of some top-level resources into the previous cluster status.

    Return None if the change may affect other resources or nodes.
    """
    if part.failures or [(n.name, n.state) for n in part.nodes] != [(n.name, n.state) for n in old.nodes]:
        return None
    if any(view.inactive for view in part.resources) and any(
        view.disabled_by or view.demoted for view in old.resources
    ):
        return None  # it may depend on a disabled resource outside `part`
    if any(view.inactive or view.ticket for view in part.resources) and any(view.ticket for view in old.resources):
        return None  # a missing ticket also keeps dependent resources stopped
    fresh = _blocks(part.resources)
    known = _blocks(old.resources)
    if any(top not in fresh or top not in known for top in tops) or len(fresh) != len(tops):
        return None
    running = {node.name: node.running for node in old.nodes}
    resources: list[ResourceView] = []
    for key, block in known.items():
        new = fresh.get(key, block)
        resources += new
        if new is not block:
            for views, sign in ((block, -1), (new, 1)):
                for view in views:
                    for node in view.nodes if view.kind == "primitive" else ():
                        running[node] += sign
    nodes = tuple(n if n.running == running[n.name] else replace(n, running=running[n.name]) for n in old.nodes)
    return replace(old, nodes=nodes, resources=tuple(resources))


def _blocks(views: tuple[ResourceView, ...]) -> dict[str, list[ResourceView]]:
    """Split the flat list of resource status rows into one list per top-level resource and its members.

    The result is indexed by the `key` of each top-level row.
    """
    found: dict[str, list[ResourceView]] = {}
    block: list[ResourceView] = []
    for view in views:
        if view.depth == 0:
            block = found[view.key] = []
        block.append(view)
    return found
