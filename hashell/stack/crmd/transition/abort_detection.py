"""Analysis of CIB changes for their effect on the running transition (docs/protocols/daemons.md 3.9).

`analyze_diff` lists a patchset's operation results and deleted history entries in order, up to the first change that
aborts the transition.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from typing import Final

from lxml import etree

from hashell.model import election
from hashell.model.operation.possibly_active import UNREPORTED
from hashell.model.replica_list import PRIMARY_PREFIX, SET_ID

_NODE = re.compile(r"/node_state\[@id='([^']*)'\]")
_ENTRY = re.compile(r"/cib/(?:status/node_state|configuration/nodes/node)\[@id='([^']*)'\]")
_ENTRIES: Final = ("/cib/status", "/cib/configuration/nodes")
_RESOURCE = re.compile(r"/lrm_resource\[@id='([^']*)'\]")
_OPERATION = re.compile(r"/lrm_rsc_op\[@id='([^']*)'\]")
_HISTORY_TAGS: Final = frozenset({"cib", "status", "node_state", "lrm", "lrm_resources", "lrm_resource", "lrm_rsc_op"})


@dataclass(frozen=True, slots=True)
class AbortReason:
    """A CIB change that aborts the running transition, with a description of the reason."""

    text: str


@dataclass(frozen=True, slots=True)
class Result:
    """A resource operation's result found in a CIB diff: the node id and the new or changed `<lrm_rsc_op>`."""

    node_id: str
    record: etree._Element


@dataclass(frozen=True, slots=True)
class Removed:
    """An operation history entry that was deleted; `key` is its id."""

    node_id: str
    resource: str
    key: str


Finding = AbortReason | Result | Removed


def analyze_diff(diff: etree._Element, expected_down: Callable[[str], bool], *, busy: bool) -> list[Finding]:
    """Return the operation results and history deletions in a CIB diff (v2 patchset).

    The analysis stops at the first change that must abort the transition. The list then ends with an `AbortReason`.

    `expected_down(node_id)` returns whether a node is expected to leave the cluster. `busy` means that the transition
    has pending actions. Unless `busy` is set, changing several resources' history at once counts as a refresh, which
    causes an abort.
    """
    found: list[Finding] = []
    for change in diff.iterchildren("change"):
        for finding in _analyze_change(change, expected_down, busy):
            found.append(finding)
            if isinstance(finding, AbortReason):
                return found
    return found


def _analyze_change(change: etree._Element, expected_down: Callable[[str], bool], busy: bool) -> Iterator[Finding]:
    operation, path = change.get("operation", ""), change.get("path", "")
    element = _element(change)
    tag = element.tag if element is not None else ""
    if operation == "move" and "/resources" not in path:
        return
    subject = path if element is None else element.get("id", "")
    if f"{SET_ID}-{PRIMARY_PREFIX}" in subject or (operation == "modify" and subject.startswith(election.SET_ID)):
        return  # The transition itself records its primary, and an electing agent follows its record with its score.
    if "/cib/configuration" in path or (path == "/cib" and tag == "configuration"):
        yield AbortReason("Configuration change")
    elif "/tickets" in path or tag in ("tickets", "ticket_state"):
        yield AbortReason("Ticket attribute change")
    elif "/transient_attributes[" in path or tag == "transient_attributes":
        if operation != "delete" or not expected_down(_match(_NODE, path)):
            yield AbortReason("Transient attribute change")
    elif operation == "delete":
        yield from _analyze_deletion(path, expected_down)
    elif tag in _HISTORY_TAGS and element is not None:
        yield from _analyze_history(element, _match(_NODE, path), busy)


def _analyze_deletion(path: str, expected_down: Callable[[str], bool]) -> Iterator[Finding]:
    node_id = _match(_NODE, path)
    if "/lrm_rsc_op[" in path:
        yield Removed(node_id, _match(_RESOURCE, path), _match(_OPERATION, path))
    elif "/node_state[" in path and f"/{UNREPORTED}[" not in path and not expected_down(node_id):
        yield AbortReason("Resource operation removal")


def _analyze_history(element: etree._Element, node_id: str, busy: bool) -> Iterator[Finding]:
    resources = [element] if element.tag == "lrm_resource" else list(element.iter("lrm_resource"))
    if len(resources) > 1 and not busy:
        yield AbortReason("History refresh")
        return
    for record in element.iter("lrm_rsc_op"):
        owner = next((a.get("id", "") for a in record.iterancestors("node_state")), node_id)
        yield Result(owner, record)
    if element.tag in ("cib", "status", "node_state") and next(element.iter("transient_attributes"), None) is not None:
        yield AbortReason("Transient attribute change")


def _element(change: etree._Element) -> etree._Element | None:
    """Return the XML element that a CIB patchset entry creates or modifies, in its new state, or None."""
    if change.get("operation") == "create":
        return change[0] if len(change) else None
    result = change.find("change-result")
    return result[0] if result is not None and len(result) else None


def _match(pattern: re.Pattern[str], path: str) -> str:
    match = pattern.search(path)
    return match.group(1) if match else ""


def list_written_attributes(diff: etree._Element) -> Iterator[tuple[str, str, str]]:
    """Yield the node id, name and value of each permanent or transient node attribute that the diff sets."""
    for change in diff.iterchildren("change"):
        entry, element = _ENTRY.match(change.get("path", "")), _element(change)
        if entry and element is not None:
            yield from ((entry[1], pair.get("name", ""), pair.get("value", "")) for pair in element.iter("nvpair"))


def removes_nodes(diff: etree._Element, node_ids: Collection[str]) -> bool:
    """Return whether the diff deletes the `<node>` or `<node_state>` of any of these nodes."""
    removed = [c.get("path", "") for c in diff.iterchildren("change") if c.get("operation") == "delete"]
    found = filter(None, map(_ENTRY.fullmatch, removed))
    return any(path in _ENTRIES for path in removed) or any(entry[1] in node_ids for entry in found)


def wipes_attributes(diff: etree._Element, node_id: str) -> bool:
    """Return whether the diff deletes all transient attributes of a node."""
    state = f"/cib/status/node_state[@id='{node_id}']"
    wholes = ("/cib/status", state, f"{state}/transient_attributes[@id='{node_id}']")
    return any(c.get("operation") == "delete" and c.get("path") in wholes for c in diff.iterchildren("change"))


def creates_attributes(diff: etree._Element, node_id: str) -> bool:
    """Return whether the diff creates transient attributes for a node."""
    for change in diff.iterchildren("change"):
        path, element = change.get("path", ""), _element(change)
        if change.get("operation") != "create" or element is None:
            continue
        if within := _NODE.search(path):
            if within[1] == node_id and "/transient_attributes" in f"{path}/{element.tag}":
                return True
        elif element.xpath("descendant-or-self::node_state[@id=$id]/transient_attributes", id=node_id):
            return True
    return False


def touches_history(diff: etree._Element, node_id: str) -> bool:
    """Return whether the diff changes a node's operation history."""
    for change in diff.iterchildren("change"):
        path, element = change.get("path", ""), _element(change)
        within = _NODE.search(path)
        if within is None or within[1] != node_id:
            continue
        inner = path[within.end() :]
        if inner.startswith("/lrm") or (not inner and (element is None or element.tag == "lrm")):
            return True
    return False


def touches(diff: etree._Element, *sections: str) -> bool:
    """Return whether the diff creates, changes or deletes any of the named CIB sections."""
    for change in diff.iterchildren("change"):
        path = change.get("path", "")
        if any(f"/{section}" in path for section in sections):
            return True
        if change.get("operation") != "create" or (element := _element(change)) is None:
            continue
        if any(next(element.iter(section), None) is not None for section in sections):
            return True
    return False
