"""The in-place CIB operations: query, create, modify, delete, replace, erase and bump.

Element and attribute order matter, because every node repeats the operation on its own copy and the copies are compared
by digest (docs/protocols/daemons.md 2.5). The functions return an `Rc` code, and change the tree only if it is 0.
Version counters and checks are handled in `processing`.
"""

from __future__ import annotations

from lxml import etree

from hashell.lightclass import dataclass
from hashell.model.cib.digest import digest_v2
from hashell.model.cib.document import (
    CallOption,
    Rc,
    attributes,
    copy_tree,
    empty_cib,
    ensure_section,
    expand_score,
    find_section,
    nodes_matching,
    rc_text,
    section_path,
    shallow_copy,
)
from hashell.model.cib.patchset import element_path
from hashell.model.cib.version import CibVersion, counter
from hashell.model.schema import schema_rank

Result = tuple[int, etree._Element | None]


def extract_section(data: etree._Element | None, section: str | None) -> etree._Element | None:
    """Return a request's XML payload or, if that is a whole `<cib>`, the requested section (None if absent)."""
    if data is None or data.tag != "cib" or section_path(section) in (None, "/cib"):
        return data
    return find_section(data, section)


def query(cib: etree._Element, section: str | None, options: CallOption) -> Result:
    """Return a copy of the CIB, a section or the matches of an XPath. The code is ENXIO if nothing matches."""
    if options & CallOption.XPATH:
        return _query_xpath(cib, section or "", options)
    found = find_section(cib, section)
    if found is None:
        return Rc.ENXIO, None
    if options & CallOption.NO_CHILDREN:
        return Rc.OK, shallow_copy(found)
    return Rc.OK, copy_tree(found)


def _query_xpath(cib: etree._Element, expression: str, options: CallOption) -> Result:
    matches = matches_of(cib, expression)
    if not matches:
        return Rc.ENXIO, None
    if options & CallOption.XPATH_ADDRESS:
        listing = etree.Element("xpath-query")
        for match in matches:
            etree.SubElement(listing, "xpath-query-path", id=element_path(match))
        return Rc.OK, listing
    copies = [shallow_copy(m) if options & CallOption.NO_CHILDREN else copy_tree(m) for m in matches]
    if len(copies) == 1:
        return Rc.OK, copies[0]
    listing = etree.Element("xpath-query")
    listing.extend(copies)
    return Rc.OK, listing


def modify(cib: etree._Element, section: str | None, options: CallOption, data: etree._Element | None) -> Result:
    """Merge a request's XML payload into the first element of a CIB section that has the same tag and id."""
    if options & CallOption.XPATH:
        return _modify_xpath(cib, section or "", options, data)
    payload = extract_section(data, section)
    if payload is None:
        return Rc.EINVAL, None
    where = ensure_section(cib, section)
    if where is None:
        return Rc.EINVAL, None
    target = find_by_tag_and_id(where, payload)
    if target is not None:
        merge(target, payload, options)
        return Rc.OK, None
    if not options & CallOption.CAN_CREATE:
        return Rc.ENXIO, None
    where.append(copy_tree(payload))
    return Rc.OK, None


def _modify_xpath(cib: etree._Element, path: str, options: CallOption, data: etree._Element | None) -> Result:
    if data is None:
        return Rc.EINVAL, None
    matches = matches_of(cib, path)
    if not matches:
        return Rc.ENXIO, None
    for match in matches if options & CallOption.MULTIPLE else matches[:1]:
        target = find_by_tag_and_id(match, data)
        if target is None:
            return Rc.ENXIO, None
        merge(target, data, options)
    return Rc.OK, None


def matches_of(cib: etree._Element, path: str) -> list[etree._Element]:
    try:
        return nodes_matching(cib, path)
    except ValueError:
        return []


def find_by_tag_and_id(where: etree._Element, payload: etree._Element) -> etree._Element | None:
    """Return the first element in a subtree with the same tag and id as the request's payload, or None.

    A payload without an id matches only elements without one.
    """
    wanted = payload.get("id")
    return next((node for node in where.iter(payload.tag) if node.get("id") == wanted), None)


def merge(target: etree._Element, payload: etree._Element, options: CallOption) -> None:
    """Recursively merge a request's XML into a CIB element, without removing attributes or children.

    With the SCORE_UPDATE option, an expression such as `value++` increments the attribute of an existing element. In a
    new element it is stored literally, as in Pacemaker.
    """
    scores = bool(options & CallOption.SCORE_UPDATE)
    for name, value in attributes(payload).items():
        target.set(name, expand_score(name, target.get(name), value) if scores else value)
    for child in payload:
        if isinstance(child, etree._Comment):
            _comment(target, child)
        if not isinstance(child.tag, str):
            continue
        match = find_matching_child(target, child)
        if match is None:
            target.append(copy_tree(child))
        else:
            merge(match, child, options)


def _comment(target: etree._Element, comment: etree._Comment) -> None:
    """Append a copy of an XML comment to `target`, unless it has a comment with the same text, ignoring case."""
    wanted = (comment.text or "").lower()
    if not any((found.text or "").lower() == wanted for found in target.iterchildren(etree.Comment)):
        target.append(copy_tree(comment))


def find_matching_child(parent: etree._Element, child: etree._Element) -> etree._Element | None:
    key = "id" if child.get("id") is not None else "id-ref"
    wanted = child.get(key)
    for candidate in parent.iterchildren(child.tag):
        if wanted is None or candidate.get(key) == wanted:
            return candidate
    return None


def create(cib: etree._Element, section: str | None, options: CallOption, data: etree._Element | None) -> Result:
    """Execute a CIB create request: append its XML to the given section.

    Returns EEXIST with a `<failed>` listing if an element already exists. As in Pacemaker, the XPath option is ignored,
    and an unknown section name means the root.
    """
    payload = extract_section(data, section)
    if section in (None, "", "all", "cib") or (payload is not None and payload.tag == "cib"):
        return modify(cib, section, options, data)
    where = find_section(cib, section) if section_path(section) else cib
    if payload is None or where is None:
        return Rc.EINVAL, None
    additions = [c for c in payload if isinstance(c.tag, str)] if payload.tag == section else [payload]
    failed = etree.Element("failed")
    fresh: list[etree._Element] = []
    for addition in additions:
        ident = addition.get("id")
        siblings = [*where.iterchildren(addition.tag), *(f for f in fresh if f.tag == addition.tag)]
        if any(ident is None or sibling.get("id") == ident for sibling in siblings):
            failed.append(_failed_update(addition, "cib_create", Rc.EEXIST))
        else:
            fresh.append(copy_tree(addition))
    if len(failed):
        return Rc.EEXIST, failed
    where.extend(fresh)
    return Rc.OK, None


def _failed_update(element: etree._Element, operation: str, rc: int) -> etree._Element:
    entry = etree.Element("failed_update")
    if element.get("id") is not None:
        entry.set("id", element.get("id", ""))
    entry.set("object-type", element.tag)
    entry.set("operation", operation)
    entry.set("reason", rc_text(rc))
    entry.append(copy_tree(element))
    return entry


def delete(cib: etree._Element, section: str | None, options: CallOption, data: etree._Element | None) -> Result:
    """Execute a CIB delete request: remove the first element that matches its XML in tag and attributes.

    The request succeeds even if nothing matches.
    """
    if options & CallOption.XPATH:
        return _delete_xpath(cib, section or "", options)
    payload = extract_section(data, section)
    if payload is None:
        return Rc.EINVAL, None
    where = find_section(cib, section)
    if where is None:
        return (Rc.EINVAL if section_path(section) is None else Rc.OK), None
    same = payload.tag == where.tag and (payload.tag != "cib" or section == "cib")
    for criterion in [c for c in payload if isinstance(c.tag, str)] if same else [payload]:
        target = find_by_attributes(where, criterion)
        if target is not None:
            remove(target)
    return Rc.OK, None


def find_by_attributes(where: etree._Element, criterion: etree._Element) -> etree._Element | None:
    """Return the first descendant that matches a sample element's tag and attributes, ignoring case in values."""
    wanted = [(name, value.lower()) for name, value in attributes(criterion).items()]
    for node in where.iterdescendants(criterion.tag):
        if all(node.get(name, "").lower() == value and name in node.attrib for name, value in wanted):
            return node
    return None


def _delete_xpath(cib: etree._Element, path: str, options: CallOption) -> Result:
    matches = matches_of(cib, path)
    if options & CallOption.MULTIPLE:
        chosen = dict.fromkeys(matches)
        matches = [m for m in matches if not any(above in chosen for above in m.iterancestors())]
    else:
        matches = matches[:1]
    if any(match.getparent() is None for match in matches):
        return Rc.EINVAL, None
    for match in matches:
        remove(match)
    return Rc.OK, None


def remove(element: etree._Element) -> None:
    """Remove an element and its tail text from the tree."""
    parent = element.getparent()
    if parent is not None:
        element.tail = None
        parent.remove(element)


@dataclass(frozen=True, slots=True)
class ReplaceResult:
    """The result of a CIB replace operation: the new tree and the path of the replaced element.

    A replacement counts as a change of its section even if the new element equals the old one.
    """

    rc: int
    root: etree._Element
    touched: str = ""


def replace(
    cib: etree._Element, section: str | None, options: CallOption, data: etree._Element | None, digest: str | None
) -> ReplaceResult:
    """Execute a CIB replace request, which replaces either the whole CIB or one matching element.

    A whole `<cib>` is rejected with the code OLD_DATA in two cases: its version is older than the current CIB's, or its
    content does not match `digest` (a digest in Pacemaker's version 2 format).
    """
    if options & CallOption.XPATH:
        return _replace_xpath(cib, section or "", options, data)
    payload = extract_section(data, section)
    if payload is None:
        return ReplaceResult(Rc.EINVAL, cib)
    if payload.tag == "cib":
        if (digest and digest != digest_v2(payload)) or CibVersion.of(payload) < CibVersion.of(cib):
            return ReplaceResult(Rc.OLD_DATA, cib)
        return ReplaceResult(Rc.OK, copy_tree(payload))
    where = find_section(cib, section)
    if where is None:
        return ReplaceResult(Rc.EINVAL, cib)
    target = _find_replace_target(where, payload)
    if target is None:
        return ReplaceResult(Rc.ENXIO, cib)
    parent = target.getparent()
    assert parent is not None  # only `<cib>` is the root
    touched = element_path(target)
    parent.replace(target, copy_tree(payload))
    return ReplaceResult(Rc.OK, cib, touched)


def _replace_xpath(cib: etree._Element, path: str, options: CallOption, data: etree._Element | None) -> ReplaceResult:
    matches = matches_of(cib, path)
    if data is None or not matches:
        return ReplaceResult(Rc.EINVAL if data is None else Rc.ENXIO, cib)
    touched = ""
    for match in matches if options & CallOption.MULTIPLE else matches[:1]:
        parent = match.getparent()
        if parent is None:
            return ReplaceResult(Rc.EINVAL, cib)
        touched = element_path(match)
        remove(match)
        parent.append(copy_tree(data))
    return ReplaceResult(Rc.OK, cib, touched)


def _find_replace_target(where: etree._Element, payload: etree._Element) -> etree._Element | None:
    wanted = payload.get("id")
    for node in where.iter(payload.tag):
        if node.getparent() is not None and (wanted is None or node.get("id") == wanted):
            return node
    return None


def erase(cib: etree._Element) -> etree._Element:
    """Return an empty CIB that keeps the old root attributes, with admin_epoch incremented.

    An unknown `validate-with` schema is not kept.
    """
    fresh = empty_cib()
    for name, value in attributes(cib).items():
        if name != "validate-with" or value == "none" or schema_rank(value) >= 0:
            fresh.set(name, value)
    fresh.set("admin_epoch", str(counter(cib, "admin_epoch") + 1))
    return fresh


def bump(cib: etree._Element) -> None:
    cib.set("epoch", str(counter(cib, "epoch") + 1))
