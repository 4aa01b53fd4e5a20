"""The CIB as a tree: its sections, call options, result codes and the empty document.

docs/protocols/daemons.md 2.1 (empty CIB), 2.2 (options and codes) and 2.5 (section lookup).
"""

from __future__ import annotations

import re
from copy import deepcopy
from enum import IntEnum, IntFlag

from lxml import etree

from hashell.model.cib.sections import CONFIGURATION_SECTIONS, HIGHEST_SCHEMA
from hashell.model.release import FEATURE_SET
from hashell.model.values.scores import add_scores, score


class CallOption(IntFlag):
    """The option flags of a CIB request, as sent in its `cib_callopt` attribute."""

    NONE = 0
    VERBOSE = 1
    XPATH = 2
    MULTIPLE = 4
    CAN_CREATE = 8
    DISCARD_REPLY = 16
    NO_CHILDREN = 32
    XPATH_ADDRESS = 64
    SCOPE_LOCAL = 256
    DRYRUN = 512
    TRANSACTION = 1024
    SCORE_UPDATE = 2048
    SYNC_CALL = 4096
    NO_MTIME = 8192
    INHIBIT_NOTIFY = 65536
    FORCE_DIFF = 1 << 28


class Rc(IntEnum):
    """Wire result codes of CIB operations: 0, a negative errno or a negative legacy code."""

    OK = 0
    EPERM = -1
    ENXIO = -6
    EACCES = -13
    EEXIST = -17
    EINVAL = -22
    EPROTO = -71
    EPROTONOSUPPORT = -93
    EOPNOTSUPP = -95
    ENOTCONN = -107
    ETIMEDOUT = -110
    GENERIC = -201
    NO_QUORUM = -202
    SCHEMA_VALIDATION = -203
    TRANSFORM_FAILED = -204
    OLD_DATA = -205
    DIFF_FAILED = -206
    DIFF_RESYNC = -207
    CIB_MODIFIED = -208
    CIB_SAVE = -210
    SCHEMA_UNCHANGED = -211
    CIB_CORRUPT = -212
    UNKNOWN_FORMAT = -217


_RC_TEXT = {
    -1: "Operation not permitted",
    -6: "No such device or address",
    -13: "Permission denied",
    -17: "File exists",
    -22: "Invalid argument",
    -71: "Protocol error",
    -93: "Protocol not supported",
    -95: "Operation not supported",
    -107: "Not connected",
    -110: "Timed out",
    -201: "Generic Pacemaker error",
    -202: "Operation requires quorum",
    -203: "Update does not conform to the configured schema",
    -204: "Schema transform failed",
    -205: "Update was older than existing configuration",
    -206: "Application of update diff failed",
    -207: "Application of update diff failed, requesting full refresh",
    -208: "On-disk configuration was manually modified",
    -210: "Could not save new configuration to disk",
    -211: "Schema is already the latest available",
    -212: "On-disk configuration is corrupt",
    -217: "Unknown output format",
}


def rc_text(rc: int) -> str:
    """Return the message for a CIB result code."""
    return "OK" if rc == 0 else _RC_TEXT.get(rc, f"Error {rc}")


_NO_SECTION = ("", "all")


def section_path(section: str | None) -> str | None:
    """Return the absolute path of a section, `/cib` if no section is given, or None for an unknown name."""
    if section is None or section in _NO_SECTION or section == "cib":
        return "/cib"
    if section in ("configuration", "status"):
        return f"/cib/{section}"
    return f"/cib/configuration/{section}" if section in CONFIGURATION_SECTIONS else None


def find_section(cib: etree._Element, section: str | None) -> etree._Element | None:
    """Return a section's element, or None if the name is unknown or the section is missing."""
    path = section_path(section)
    if path is None:
        return None
    below = path.removeprefix("/cib").lstrip("/")
    return cib.find(below) if below else cib


def ensure_section(cib: etree._Element, section: str | None) -> etree._Element | None:
    """Return a section's element, creating it if it is missing. Return None for an unknown name."""
    path = section_path(section)
    if path is None:
        return None
    node = cib
    for name in path.split("/")[2:]:
        child = node.find(name)
        node = etree.SubElement(node, name) if child is None else child
    return node


def empty_cib(schema: str = HIGHEST_SCHEMA, admin_epoch: int = 0) -> etree._Element:
    """Create the initial CIB of a new cluster. The attribute order matters for digests."""
    cib = etree.Element("cib")
    for name, value in (
        ("crm_feature_set", FEATURE_SET),
        ("validate-with", schema),
        ("epoch", "0"),
        ("num_updates", "0"),
        ("admin_epoch", str(admin_epoch)),
    ):
        cib.set(name, value)
    configuration = etree.SubElement(cib, "configuration")
    for name in ("crm_config", "nodes", "resources", "constraints"):
        etree.SubElement(configuration, name)
    etree.SubElement(cib, "status")
    return cib


def copy_tree(element: etree._Element) -> etree._Element:
    """Return a deep copy of an element without its tail text."""
    copy = deepcopy(element)
    copy.tail = None
    return copy


def copy_without_status(cib: etree._Element) -> etree._Element:
    """Return a deep copy of a CIB without its status section, which is usually most of it."""
    root = shallow_copy(cib)
    root.extend(copy_tree(section) for section in cib if section.tag != "status")
    return root


def move_to_new_document(element: etree._Element) -> etree._Element:
    """Move an XML element's contents into a new document and return its root. This is cheaper than copying."""
    root = shallow_copy(element)
    root.text = element.text
    root.extend(list(element))
    return root


def shallow_copy(element: etree._Element) -> etree._Element:
    """Return a copy of an element with its attributes but no children."""
    return etree.Element(element.tag, attributes(element))


def attributes(element: etree._Element) -> dict[str, str]:
    """Return an element's attributes as a dictionary in document order."""
    return dict(element.items())  # type: ignore[arg-type]  # the stubs allow bytes, which lxml never returns


_HAS_TEXT = etree.XPath("boolean(.//text())")


def strip_text(root: etree._Element) -> None:
    """Remove text nodes: a CIB has only elements, attributes and comments."""
    if not _HAS_TEXT(root):
        return
    for node in root.iter():
        if isinstance(node.tag, str):
            node.text = None
        if node is not root:
            node.tail = None


def evaluate_xpath(root: etree._Element, expression: str) -> list[object]:
    """Return the nodes that an XPath selects, in document order. Raises ValueError for an invalid XPath.

    As in Pacemaker, a relative expression starts at the document: `cib/status` means `/cib/status`.
    """
    if expression[:1].isalpha() or expression[:1] in ("*", "_"):
        expression = "/" + expression
    try:
        found = root.getroottree().xpath(expression)
    except etree.XPathError as error:
        raise ValueError(f"not an XPath expression: {expression!r}: {error}") from error
    return list(found) if isinstance(found, list) else []


def nodes_matching(root: etree._Element, expression: str) -> list[etree._Element]:
    """Return the result of `evaluate_xpath`, with each attribute replaced by its element."""
    return [_element_of(node) for node in evaluate_xpath(root, expression) if hasattr(node, "getparent")]


def _element_of(node: object) -> etree._Element:
    return node if isinstance(node, etree._Element) else node.getparent()  # type: ignore[attr-defined]


_SCORE_PLUS = re.compile(r"\+=(.*)\Z", re.DOTALL)


def expand_score(name: str, old: str | None, value: str) -> str:
    """Evaluate a score increment, `NAME++` or `NAME+=N`, against an attribute's previous value.

    A value that is not an increment is returned unchanged.
    """
    if not value.startswith(name):
        return value
    rest = value[len(name) :]
    if rest == "++":
        amount = 1
    elif match := _SCORE_PLUS.match(rest):
        amount = score(match.group(1))
    else:
        return value
    return str(add_scores(score(old), amount))


def requests_in(request: etree._Element) -> list[etree._Element]:
    """Return a CIB request followed by the sub-requests of its transaction, if it has one.

    Every child of the transaction counts, whatever its tag.
    """
    return [request, *request.iterfind(".//cib_transaction/*")]
