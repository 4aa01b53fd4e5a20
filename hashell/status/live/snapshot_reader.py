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

from hashell.client.fencing.history import FencingEvent
from hashell.lightclass import replace
from hashell.model.cib.version import CibVersion
from hashell.model.query import CibQuery
from hashell.model.query.fencing import find_fence_devices
from hashell.status.dashboard.board import Board, ResourceView
from hashell.status.dashboard.board_builder import build_board, with_daemon_state
from hashell.status.dashboard.config_warnings import with_warnings
from hashell.status.dashboard.daemon_state import daemon_state_from_ring
from hashell.status.dashboard.pending_starts import with_pending_starts
from hashell.status.dashboard.snapshot import Snapshot, snapshot_of
from hashell.status.diagnosis import with_diagnoses
from hashell.status.membership.lease_view import LeaseView
from hashell.status.membership.ring_status import RingView

# The fraction of changed histories above which a full read is just as fast.
_MANY = 0.2
_RESOURCES = ("primitive", "group", "clone", "master", "bundle")

Histories = dict[tuple[str, str], bytes]  # serialized history by (node id, resource)


class Reader:
    """Builds successive status snapshots of one cluster, incrementally where possible.

    `whole` counts how often the entire CIB had to be processed.
    """

    def __init__(self) -> None:
        self._shot: Snapshot | None = None
        self._rest = b""
        self._histories: Histories = {}
        self._tops: dict[str, etree._Element] = {}
        self._forgotten = 0.0
        self._configured: tuple[int, ...] = ()
        self.whole = 0

    def read(
        self,
        cib: etree._Element,
        fencing: tuple[FencingEvent, ...] = (),
        ring: RingView | None = None,
        when: float | None = None,
        lease: LeaseView | None = None,
    ) -> Snapshot:
        """Build a cluster status snapshot from a CIB. The caller must not modify the CIB afterwards."""
        moment = time.time() if when is None else when
        rest, histories = _fingerprint(cib)
        shot = self._update_incrementally(cib, rest, histories, moment) if self._shot is not None else None
        version = CibVersion.of(cib)[:2]
        if shot is None:
            self.whole += 1
            old = self._shot.board.warnings if self._shot is not None and self._configured == version else None
            shot = snapshot_of(cib, fencing, when=moment, ring=ring, lease=lease)
            shot = replace(shot, board=with_warnings(shot.board, cib, old))
            self._tops = _map_top_level_resources(cib)
            for device in find_fence_devices(CibQuery(cib)):  # their status depends on constraints
                self._tops.pop(device.id, None)
        else:
            shot = replace(
                shot,
                board=with_daemon_state(shot.board, cib, daemon_state_from_ring(fencing, ring, lease), moment),
                ring=ring,
            )
        if self._histories.keys() - histories.keys():
            self._forgotten = moment
        board = with_pending_starts(shot.board, cib, moment, self._forgotten)
        last = self._shot.board if self._shot is not None and rest == self._rest else None
        if last is not None and (last.resources, last.failures) == (board.resources, board.failures):
            shot = replace(shot, board=replace(board, diagnoses=last.diagnoses))
        else:
            shot = replace(shot, board=with_diagnoses(board, cib, moment))
        self._shot, self._rest, self._histories, self._configured = shot, rest, histories, version
        return shot

    def _update_incrementally(
        self, cib: etree._Element, rest: bytes, histories: Histories, moment: float
    ) -> Snapshot | None:
        """Return the previous snapshot with the changed resources updated, or None if a full read is needed."""
        old = self._shot
        assert old is not None
        if rest != self._rest or old.board.failures or any(node.kind != "member" for node in old.board.nodes):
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
    root = etree.Element("cib", _attributes(cib))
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
        copy = etree.SubElement(status, "node_state", _attributes(state))
        for child in state:
            if child.tag != "lrm":
                copy.append(deepcopy(child))
                continue
            place = etree.SubElement(etree.SubElement(copy, "lrm", _attributes(child)), "lrm_resources")
            for lrm in child.iterfind("lrm_resources/lrm_resource"):
                if (lrm.get("id") or "").partition(":")[0] in names:
                    place.append(deepcopy(lrm))
    return root


def _attributes(element: etree._Element) -> dict[str, str]:
    return {str(key): str(value) for key, value in element.attrib.items()}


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
