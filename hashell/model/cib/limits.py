"""Size and depth limits that keep a CIB readable by Pacemaker's tools.

By default libxml2 accepts 256 levels of elements and start tags of 10 MB. A CIB is embedded in messages, so it must
stay below these limits. Once a larger one is stored, the tools cannot read any part of it.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache

from lxml import etree

from hashell.model.cib.version import COUNTERS, CibVersion
from hashell.model.text.input_limits import MAX_XML_LEVELS
from hashell.model.values.scalars import integer

LEVELS = MAX_XML_LEVELS  # including the CIB root; a message adds up to five more
MESSAGE_LEVELS = 256
TAG_BYTES = 8_000_000
MESSAGE_BYTES = 500_000
_PACKING = 4
# Pacemaker stores version counters in 31 bits. After a wraparound the CIB would lose against every older copy.
COUNTER_LIMIT = 1_000_000_000
_USUAL_LEVELS = 16


@cache
def _depth_xpath(levels: int) -> etree.XPath:
    return etree.XPath(f"boolean({'/'.join(['*'] * levels)})")


def is_too_deep(element: etree._Element, levels: int = LEVELS) -> bool:
    """Return whether the tree has more than `levels` levels, including `element`."""
    return bool(_depth_xpath(min(levels, _USUAL_LEVELS))(element)) and bool(_depth_xpath(levels)(element))


def depth(element: etree._Element) -> int:
    """Return the number of levels in the tree, including `element`."""
    levels, row = 0, [element]
    while row:
        levels, row = levels + 1, [child for node in row for child in node if isinstance(child.tag, str)]
    return levels


def longest_tag(elements: Iterable[etree._Element]) -> int:
    """Return the size of the largest XML start tag in these trees, for comparison with the limit TAG_BYTES.

    A tag's size is the total length of its attribute names and values. For speed, a tree that fits within the limit as
    a whole is not examined, and its total size is used instead. The result is therefore exact only if it exceeds the
    limit.
    """
    longest = 0
    for root in elements:
        text = len(etree.tostring(root))
        if text > TAG_BYTES:
            text = max(sum(len(k) + len(v) for k, v in node.items()) for node in root.iter(etree.Element))
        longest = max(longest, text)
    return longest


def find_limit_violation(
    cib: etree._Element, changed: Iterable[etree._Element] | None = None, before: CibVersion | None = None
) -> str:
    """Return an error text if a CIB's version counters, nesting depth or element sizes are too large, else ''.

    If `changed` is given, sizes are checked only in those subtrees. A counter that has not grown since the version
    `before` is accepted.
    """
    for name, old, new in zip(COUNTERS, before or (0, 0, 0), CibVersion.of(cib), strict=True):
        text = cib.get(name, "")
        if new > max(old, COUNTER_LIMIT) or (not new and integer(text) > 0):
            return f"its {name} is {text[:40]}, which could overflow: the limit is {COUNTER_LIMIT}"
    if is_too_deep(cib):
        return f"it is nested {depth(cib)} levels deep, and the limit is {LEVELS}"
    return _find_length_violation([cib] if changed is None else changed)


def _configuration(cib: etree._Element) -> bytes:
    found = cib.find("configuration")
    return etree.tostring(found) if found is not None else b""


def find_size_violation(old: etree._Element, new: etree._Element) -> str:
    """Return an error text if the configuration grows beyond the size limit, else ''. Shrinking is always allowed.

    Pacemaker's tools receive the CIB in one compressed message of at most half a megabyte.
    """
    text = _configuration(new)
    if len(text) <= MESSAGE_BYTES or len(text) <= len(_configuration(old)):
        return ""
    import bz2  # rarely needed

    size = len(bz2.compress(text, _PACKING))
    if size <= MESSAGE_BYTES:
        return ""
    return f"its configuration would be {size} bytes when compressed, and the limit is {MESSAGE_BYTES}"


def find_message_violation(message: etree._Element) -> str:
    """Describe the depth or element size limit that a message exceeds, or return ''."""
    if is_too_deep(message, MESSAGE_LEVELS):
        return f"it is nested {depth(message)} levels deep, and the limit is {MESSAGE_LEVELS}"
    return _find_length_violation([message])


def _find_length_violation(elements: Iterable[etree._Element]) -> str:
    length = longest_tag(elements)
    return f"it has an element of {length} bytes, and the limit is {TAG_BYTES}" if length > TAG_BYTES else ""
