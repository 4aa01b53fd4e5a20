"""In-place fast path for requests that change only the status section.

Copying and comparing the whole CIB for every monitor result would dominate the load of a busy cluster. Here only the
elements that an operation can change are copied, then compared afterwards, or restored if the request fails. The result
equals that of `processing.perform`, except that the patchset has no digest, which would cost as much as a full copy.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib import acl, patchset
from hashell.model.cib.document import CallOption, Rc, attributes, copy_tree, shallow_copy, strip_text
from hashell.model.cib.limits import LEVELS, TAG_BYTES, is_too_deep, longest_tag
from hashell.model.cib.version import counter
from hashell.model.cib_requests import xml_operations
from hashell.model.cib_requests.processing import CibOutcome, CibRequest, RequestContext, perform


def execute_request(cib: etree._Element, request: CibRequest, around: RequestContext) -> CibOutcome:
    """Apply a write request to the CIB and return the outcome.

    For speed, a request that changes only the status section modifies `cib` in place. Other requests work on a copy.
    """
    return perform_in_status(cib, request, around) or perform(cib, request, around)


def perform_in_status(cib: etree._Element, request: CibRequest, around: RequestContext) -> CibOutcome | None:
    """Execute a request that changes only the CIB's status section, without copying the CIB.

    Returns None if the request needs the general path. The CIB has changed if and only if the result has a patchset and
    its code is 0.
    """
    status = cib.find("status")
    if status is None or acl.applies_to(cib, request.user):
        return None
    if request.is_update or request.options & CallOption.DRYRUN:
        return None
    if request.op == "cib_modify" and (outcome := _modify_single_path(cib, status, request)) is not None:
        return outcome
    parts = _parts(request)
    if parts is None or any(_scopes(cib, status, part) is None for part in parts):
        return None
    work = _StatusUpdate(cib, status)
    for part in parts:
        rc = work.carry_out(part)
        if rc is None or rc:
            work.undo()
            return None if rc is None else CibOutcome(rc, cib)
        if len(parts) > 1 or request.op == "cib_commit_transact":
            work.count()
    if not work.is_within_limits():
        work.undo()
        return None
    return work.finish()


def _modify_single_path(cib: etree._Element, status: etree._Element, request: CibRequest) -> CibOutcome | None:
    """Apply a CIB status update in place if no element of the update has more than one child.

    Returns None if the update cannot be applied this way. Updates that record operation results have this form. Only
    the CIB elements along that one path are examined for changes, so the update stays fast even if they have thousands
    of siblings.
    """
    data = request.data
    if data is None or request.section != "status" or data.tag in ("cib", "status"):
        return None
    if request.options & (CallOption.XPATH | CallOption.SCORE_UPDATE):
        return None
    target, parent = _find_target(status, data), status
    if target is None and not request.options & CallOption.CAN_CREATE:
        return None
    path = _PathUpdate()
    while target is not None:
        path.change(target, data)
        children = [child for child in data if isinstance(child.tag, str)]
        if len(children) != 1:
            break
        data, parent = children[0], target
        target = xml_operations.find_matching_child(parent, data)
    if target is None:
        path.add(parent, data)
    if (target is not None and children) or not path.is_within_limits():
        path.undo()
        return None
    return path.finish(cib)


def _find_target(status: etree._Element, data: etree._Element) -> etree._Element | None:
    """Return the status element that an update modifies, without searching the nodes' histories for a node state."""
    is_node_state = data.tag == "node_state" and data.get("id") is not None
    found = xml_operations.find_matching_child(status, data) if is_node_state else None
    return xml_operations.find_by_tag_and_id(status, data) if found is None else found


class _PathUpdate:
    """An in-place edit of the CIB's status section that can be undone or turned into a patchset."""

    def __init__(self) -> None:
        self._changed: list[tuple[dict[str, str], etree._Element]] = []  # with their previous attributes
        self._added: etree._Element | None = None

    def change(self, target: etree._Element, data: etree._Element) -> None:
        wanted = attributes(data)
        if differing := [(name, value) for name, value in wanted.items() if target.get(name) != value]:
            self._changed.append((attributes(target), target))
            for name, value in differing:
                target.set(name, value)

    def add(self, parent: etree._Element, data: etree._Element) -> None:
        self._added = copy_tree(data)
        strip_text(self._added)
        parent.append(self._added)

    def is_within_limits(self) -> bool:
        """Return whether the elements that this status update wrote respect the CIB's depth and tag size limits."""
        elements = [shallow_copy(target) if len(target) else target for _, target in self._changed]
        if self._added is not None:
            elements.append(self._added)
            if is_too_deep(self._added, LEVELS - sum(1 for _ in self._added.iterancestors())):
                return False
        return longest_tag(elements) <= TAG_BYTES

    def undo(self) -> None:
        if self._added is not None and (parent := self._added.getparent()) is not None:
            parent.remove(self._added)
        for before, target in self._changed:
            target.attrib.clear()
            target.attrib.update(list(before.items()))

    def finish(self, cib: etree._Element) -> CibOutcome:
        found = []
        for before, target in self._changed:
            found += patchset.compare_attributes(before, target, patchset.element_path(target))
        if self._added is not None:
            found.append(patchset.build_create_change(self._added))
        if not found:
            return CibOutcome(Rc.OK, cib)
        root = attributes(cib)
        cib.set("num_updates", str(counter(cib, "num_updates") + 1))
        found = patchset.compare_attributes(root, cib, "/cib") + found
        return CibOutcome(Rc.OK, cib, None, patchset.assemble(root, cib, found))


def _parts(request: CibRequest) -> list[CibRequest] | None:
    """Return the modify and delete operations that make up a CIB request or transaction.

    Return None if it contains anything else, because the fast path for status updates supports only those two.
    """
    if request.op in ("cib_modify", "cib_delete"):
        return [request] if request.data is not None or request.options & CallOption.XPATH else None
    parts = []
    for part in map(request.part, request.commands or ()):
        if part is None or part.op not in ("cib_modify", "cib_delete"):
            return None
        parts.append(part)
    return parts or None


def _scopes(cib: etree._Element, status: etree._Element, part: CibRequest) -> list[etree._Element] | None:
    """Return the subtrees of the CIB status section to back up before a request edits them in place.

    Return None if the request does not qualify for in-place editing, for example because it affects another section.
    """
    if part.options & CallOption.XPATH:
        if part.op != "cib_delete":
            return None
        matches = xml_operations.matches_of(cib, part.section or "")
        if not part.options & CallOption.MULTIPLE:
            matches = matches[:1]
        parents = [parent for match in matches if (parent := match.getparent()) is not None]
        inside = len(parents) == len(matches) and all(_is_within(status, parent) for parent in parents)
        return list(dict.fromkeys(parents)) if inside else None
    data = part.data
    if part.section != "status" or data is None or data.tag in ("cib", "status"):
        return None
    if part.op == "cib_delete":
        target = xml_operations.find_by_attributes(status, data)
        parent = target.getparent() if target is not None else None
        return [parent] if parent is not None else []
    target = _find_target(status, data)
    return [status if target is None else _narrow(target, data)]


def _narrow(target: etree._Element, data: etree._Element) -> etree._Element:
    """Return the smallest subtree of a CIB element that contains every change a modify request would make."""
    while True:
        children = [child for child in data if isinstance(child.tag, str)]
        if len(children) != 1 or any(target.get(k) != v for k, v in attributes(data).items()):
            return target
        match = xml_operations.find_matching_child(target, children[0])
        if match is None:
            return target
        target, data = match, children[0]


def _is_within(status: etree._Element, element: etree._Element) -> bool:
    return element is status or any(above is status for above in element.iterancestors())


class _StatusUpdate:
    """An update that edits the CIB's status section in place, to avoid copying the whole CIB.

    Each affected subtree is backed up first, so that the update can be rolled back. The backups never overlap.
    """

    def __init__(self, cib: etree._Element, status: etree._Element) -> None:
        self._cib, self._status = cib, status
        self._root = attributes(cib)
        self._saved: dict[etree._Element, etree._Element] = {}
        self._effective = False

    def carry_out(self, part: CibRequest) -> int | None:
        """Apply one modify or delete request directly to the CIB's status section, and return its result code.

        Return None without changing anything if the request cannot be applied in place. For example, its XPath may
        match outside the status section after earlier requests of the same transaction.
        """
        scopes = _scopes(self._cib, self._status, part)
        if scopes is None:
            return None
        for scope in scopes:
            self._save(scope)
        before = [_text(scope) for scope in scopes]
        if part.op == "cib_modify":
            rc, _ = xml_operations.modify(self._cib, part.section, part.options, part.data)
        else:
            rc, _ = xml_operations.delete(self._cib, part.section, part.options, part.data)
        for scope in scopes:
            strip_text(scope)
        self._effective = before != [_text(scope) for scope in scopes]
        return rc

    def count(self) -> None:
        """Increment the CIB's `num_updates` version counter if the transaction's latest request changed anything."""
        if self._effective:
            self._cib.set("num_updates", str(counter(self._cib, "num_updates") + 1))

    def _save(self, scope: etree._Element) -> None:
        if any(above in self._saved for above in (scope, *scope.iterancestors())):
            return
        copy = copy_tree(scope)
        for inner in [e for e in self._saved if any(above is scope for above in e.iterancestors())]:
            node = copy
            for index in _index_path(scope, inner):
                node = node[index]
            parent = node.getparent()
            assert parent is not None  # `inner` lies below `scope`
            parent.replace(node, self._saved.pop(inner))
        self._saved[scope] = copy

    def is_within_limits(self) -> bool:
        """Return whether the subtrees that this status update changed respect the CIB's depth and tag size limits."""
        for scope in self._saved:
            if is_too_deep(scope, LEVELS - sum(1 for _ in scope.iterancestors())):
                return False
        return longest_tag(self._saved) <= TAG_BYTES

    def undo(self) -> None:
        for scope, old in self._saved.items():
            parent = scope.getparent()
            if parent is not None:
                parent.replace(scope, old)
        self._cib.set("num_updates", self._root.get("num_updates", "0"))

    def finish(self) -> CibOutcome:
        order = {element: index for index, element in enumerate(self._cib.iter())} if len(self._saved) > 1 else {}
        pairs = [(old, scope) for scope, old in self._saved.items() if scope.getparent() is not None]
        pairs.sort(key=lambda pair: order.get(pair[1], 0))
        found = patchset.changes_within(pairs)
        if not found and self._cib.get("num_updates") == self._root.get("num_updates"):
            return CibOutcome(Rc.OK, self._cib)
        self._cib.set("num_updates", str(counter(self._cib, "num_updates") + 1))
        deletes = [change for change in found if change.get("operation") == "delete"]
        rest = found[len(deletes) :]
        found = deletes + patchset.compare_attributes(self._root, self._cib, "/cib") + rest
        return CibOutcome(Rc.OK, self._cib, None, patchset.assemble(self._root, self._cib, found))


def _text(element: etree._Element) -> bytes:
    return etree.tostring(element, with_tail=False)


def _index_path(above: etree._Element, below: etree._Element) -> list[int]:
    """Return the child indices that lead from an element to its descendant."""
    way: list[int] = []
    node = below
    while node is not above:
        parent = node.getparent()
        assert parent is not None  # `above` is an ancestor
        way.append(parent.index(node))
        node = parent
    return way[::-1]
