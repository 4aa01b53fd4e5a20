"""Recognizes the CIB requests that could overwrite records about data, and merges those into their result. No I/O."""

from __future__ import annotations

import re

from lxml import etree

from hashell.grammar.record_merge import MergedRecords, merge_records, without_elections
from hashell.model import election, replica_list
from hashell.model.cib.document import CallOption
from hashell.model.cib.merge import are_elements_equal
from hashell.model.cib_requests.processing import CibRequest
from hashell.model.cib_requests.xml_operations import extract_section, matches_of
from hashell.model.data_records import RecordKey, RecordReader, list_void_elections
from hashell.model.query import CibQuery
from hashell.model.quorum.start_alone import list_replicated

_RECORD_TAGS = ("nvpair", "rsc_location")
_RECORD_SECTIONS = ("crm_config", "nodes", "constraints")
_HOLDER_TAGS = ("cib", "configuration", *_RECORD_SECTIONS, "cluster_property_set", "node", "instance_attributes")
_RESOURCE_TAGS = ("resources", "clone", "master", "group", "primitive")
_LITERAL = re.compile(r"""(['"])(.+?)\1""")


def may_overwrite_records(cib: etree._Element, request: CibRequest) -> bool:
    """Return whether a client's request could change data records that it does not name, now or when it is executed."""
    if request.options & CallOption.DRYRUN or not _is_wholesale(cib, request):
        return False
    pairs = () if request.data is None else request.data.iter("nvpair")
    if any(pair.get("name", "").startswith((replica_list.PREFIX, election.PREFIX)) for pair in pairs):
        return True
    return any(True for _ in list_replicated(CibQuery(cib))) or bool(RecordReader(cib).read(cib))


def _is_wholesale(cib: etree._Element, request: CibRequest) -> bool:
    """Return whether a request is aimed at more than a single attribute, property or constraint, where records are.

    Agents and DRBD's handlers write one record at a time.
    """
    op, data = request.op, request.data
    if op == "cib_commit_transact":
        return any(_is_wholesale(cib, part) for part in map(request.part, request.commands or ()) if part is not None)
    if op == "cib_apply_diff":
        # A patch with a version was made from the present records. crm-fence-peer.9.sh writes its constraint so.
        return data is not None and data.find("version/source") is None
    if op not in ("cib_replace", "cib_delete", "cib_modify", "cib_create"):
        return op == "cib_erase"
    if _may_void_election(cib, request):
        return True
    if request.options & CallOption.XPATH:
        targets = [each for each in matches_of(cib, request.section or "") if _may_hold_records(each)]
    elif request.section in (None, "", "all", "cib", "configuration", *_RECORD_SECTIONS):
        payload = extract_section(data, request.section)
        targets = [] if payload is None else [payload]
    else:
        return False
    if op in ("cib_modify", "cib_create"):
        return bool(targets) and data is not None and _count_possible_records(data) > 1
    if request.options & CallOption.XPATH and request.options & CallOption.MULTIPLE:
        return any(each.tag != "node" or op == "cib_replace" for each in targets)
    if op == "cib_delete" and not request.options & CallOption.XPATH:  # a section lists the elements to delete
        targets = [each for one in targets for each in (one if one.tag == request.section else [one])]
    # The removal of a node includes its records.
    return any(each.tag in _HOLDER_TAGS and (op, each.tag) != ("cib_delete", "node") for each in targets)


def _may_void_election(cib: etree._Element, request: CibRequest) -> bool:
    """Return whether a request could add, delete or replace a primitive, whose election record is then void."""
    if request.section == "status" or not election.list_recorded(cib):
        return False
    is_selected = request.op == "cib_delete" and request.options & CallOption.XPATH
    targets = matches_of(cib, request.section or "") if is_selected else [request.data]
    return any(each is not None and each.tag in _RESOURCE_TAGS for each in targets)


def _may_hold_records(element: etree._Element) -> bool:
    tags = {each.tag for each in (element, *element.iterancestors())}
    return element.tag in ("cib", "configuration") or not tags.isdisjoint(_RECORD_SECTIONS)


def _count_possible_records(data: etree._Element) -> int:
    return sum(1 for _ in data.iter(*_RECORD_TAGS))


def merge_into_result(cib: etree._Element, request: CibRequest, result: etree._Element) -> MergedRecords:
    """Return the `result` of a request with the records of `cib`, except for those that the request's XPath names."""
    merged = merge_records(cib, result, _list_named_records(cib, request))
    merged.root = without_elections(merged.root, list_void_elections(cib, merged.root))
    return merged


def is_futile(cib: etree._Element, request: CibRequest, merged: MergedRecords) -> bool:
    """Return whether a deletion or patch would have changed only records, so that it must not report a success."""
    if request.op not in ("cib_delete", "cib_apply_diff") or not (merged.kept or merged.ignored):
        return False
    return are_elements_equal(cib.find("configuration"), merged.root.find("configuration"))


def _list_named_records(cib: etree._Element, request: CibRequest) -> list[RecordKey]:
    """Return the records that a request's XPath selects by their name or id, or by the beginning of one."""
    if not request.options & CallOption.XPATH:
        return []
    literals = tuple(match[2] for match in _LITERAL.finditer(request.section or ""))
    selected = set(matches_of(cib, request.section or ""))
    return [
        key
        for key, record in RecordReader(cib).read(cib).items()
        if selected.intersection(record.element.iter())
        and (key.name.startswith(literals) or record.element.get("id") in literals)
    ]
